//! Token-bucket rate limits: per client address and per player.

use super::proxies;
use crate::protocol::problem::Problem;
use axum::http::HeaderMap;
use settings::ReloadableSettings;
use shares::{KeyedLimit, MAX_BATCH, network};
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use world::PlayerName;

/// The share of an address while memory is short, unless the operator has set one.
const SCARCE_REGISTRATIONS_PER_HOUR: NonZeroU32 = NonZeroU32::new(600).unwrap();

/// The limits per address and per player. They can be replaced at run time.
#[derive(Debug)]
pub struct RateLimits(RwLock<Limiters>);

#[derive(Debug)]
struct Limiters {
    settings: ReloadableSettings,
    addresses: KeyedLimit<IpAddr>,
    players: KeyedLimit<PlayerName>,
    /// The same rate, with room for a batch beyond the burst of `players`, which can charge no more than its burst. `None` if
    /// every batch fits that burst.
    batches: Option<KeyedLimit<PlayerName>>,
    registrations: KeyedLimit<IpAddr>,
}

impl RateLimits {
    /// Each limit allows a burst of twice its rate.
    pub fn new(settings: ReloadableSettings) -> Self {
        Self(RwLock::new(Limiters::new(settings)))
    }

    /// Replaces the limits that have changed. The others keep what callers have used up.
    pub fn set(&self, settings: ReloadableSettings) {
        let mut limiters = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let old = std::mem::replace(&mut *limiters, Limiters::new(settings));

        if old.settings.requests_per_s == limiters.settings.requests_per_s {
            limiters.addresses = old.addresses;
        }
        if old.settings.commands_per_s == limiters.settings.commands_per_s {
            limiters.players = old.players;
            limiters.batches = old.batches;
        }
        if old.settings.accounts.registrations_per_hour == limiters.settings.accounts.registrations_per_hour {
            limiters.registrations = old.registrations;
        }
    }

    /// Charges an address for a request that costs as much as `cost` ordinary ones.
    pub fn request(&self, from: IpAddr, cost: u32) -> Result<(), Problem> {
        self.current()
            .addresses
            .take(&network(from), cost)
            .map_err(|wait_ms| Problem::too_many("this address", wait_ms))
    }

    /// Charges a player for every command of a batch.
    pub fn commands(&self, player: PlayerName, count: usize) -> Result<(), Problem> {
        let (limiters, count) = (self.current(), u32::try_from(count).unwrap_or(u32::MAX));
        let taken = limiters.players.take(&player, count).and_then(|()| {
            let Some(batches) = &limiters.batches else { return Ok(()) };
            // The retry must also wait for what `players` has just charged.
            let rate = limiters.settings.commands_per_s.max(1);
            let refill_ms = (u64::from(count.min(rate.saturating_mul(2))) * 1_000).div_ceil(rate.into());
            batches.take(&player, count).map_err(|wait_ms| wait_ms.max(refill_ms))
        });
        taken.map_err(|wait_ms| Problem::too_many(player.as_str(), wait_ms))
    }

    pub fn requests_per_s(&self) -> u32 {
        self.current().settings.requests_per_s
    }

    /// Whether the operator limits registrations per address.
    pub fn limits_registrations(&self) -> bool {
        self.current().settings.accounts.registrations_per_hour.is_some()
    }

    /// Charges an address for a new player. Fails with the milliseconds until it may register again.
    pub fn registration(&self, from: IpAddr) -> Result<(), u64> {
        self.current().registrations.take(&network(from), 1)
    }

    /// The address of the caller, which may be behind a proxy.
    pub fn caller(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        proxies::caller(peer, headers, &self.current().settings.trusted_proxies)
    }

    fn current(&self) -> RwLockReadGuard<'_, Limiters> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Limiters {
    fn new(settings: ReloadableSettings) -> Self {
        let is_burst_below_batch = settings.commands_per_s.saturating_mul(2) < MAX_BATCH.get();
        Self {
            addresses: KeyedLimit::per_second(settings.requests_per_s),
            players: KeyedLimit::per_second(settings.commands_per_s),
            batches: is_burst_below_batch.then(|| KeyedLimit::with_batches(settings.commands_per_s)),
            registrations: KeyedLimit::per_hour(
                settings.accounts.registrations_per_hour.unwrap_or(SCARCE_REGISTRATIONS_PER_HOUR),
            ),
            settings,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> ReloadableSettings {
        ReloadableSettings {
            awaits_stored: false,
            log: None,
            allow_origins: vec!["*".to_owned()],
            game_server: None,
            pictures: None,
            certificate: None,
            commands_per_s: 2,
            is_command_rate_set: true,
            memory_limit: usize::MAX,
            requests_per_s: 5,
            trusted_proxies: Vec::new(),
            operators_only: false,
            overload_lag: None,
            slow_request: None,
            accounts: settings::AccountSettings::default(),
        }
    }

    #[test]
    fn every_command_of_a_batch_counts() {
        let (limits, scrat) = (RateLimits::new(settings()), "scrat".parse().unwrap());
        assert!(limits.commands(scrat, 256).is_ok());
        let wait_ms = limits.current().batches.as_ref().unwrap().take(&scrat, 256).unwrap_err();
        assert!((120_000..=128_000).contains(&wait_ms), "{wait_ms} ms for 256 commands at 2 a second");
    }

    #[test]
    fn limits_apply_per_key_and_refusals_say_when_to_retry() {
        let settings = settings();
        let limits = RateLimits::new(settings.clone());
        let (home, away) = ("10.0.0.1".parse().unwrap(), "10.0.0.2".parse().unwrap());
        assert_eq!((0..20).filter(|_| limits.request(home, 1).is_ok()).count(), 10, "twice as many at once");
        assert!(limits.request(away, 1).is_ok());
        assert!(limits.request(away, 9).is_ok() && limits.request(away, 1).is_err(), "the cost is charged in full");
        let third = "10.0.0.3".parse().unwrap();
        assert!(
            limits.request(third, 1_000).is_ok() && limits.request(third, 1).is_err(),
            "an excessive cost takes the whole burst"
        );
        let scrat = "scrat".parse().unwrap();
        let refused = (0..20).find_map(|_| limits.commands(scrat, 1).err()).unwrap();
        let details = serde_json::to_value(refused.details()).unwrap();
        assert_eq!(
            (refused.status().as_u16(), &details["type"]),
            (429, &"urn:icefarm:problem:too-many-requests".into())
        );
        assert!((1..=500).contains(&details["retry_after_ms"].as_u64().unwrap()), "{details}");
        limits.set(ReloadableSettings { commands_per_s: 50, ..settings });
        assert!((0..20).all(|_| limits.commands(scrat, 1).is_ok()), "the new limit applies");
    }

    #[test]
    fn a_change_of_another_setting_does_not_refill_a_limit() {
        let mut settings = settings();
        settings.accounts.registrations_per_hour = NonZeroU32::new(1);
        let limits = RateLimits::new(settings.clone());
        let from = IpAddr::from([10, 0, 0, 1]);
        while limits.registration(from).is_ok() {}

        limits.set(ReloadableSettings { commands_per_s: 9, ..settings });
        assert!(limits.registration(from).is_err());
    }
}
