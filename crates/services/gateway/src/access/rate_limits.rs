//! Token-bucket rate limits: per client address, per player, and per connection.

use super::proxies;
use crate::config::ReloadableSettings;
use crate::protocol::problem::Problem;
use crate::shares::network;
use axum::http::HeaderMap;
use governor::clock::Clock;
use governor::{DefaultDirectRateLimiter, DefaultKeyedRateLimiter, Quota, RateLimiter};
use std::hash::Hash;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;
use world::PlayerName;

/// The fewest checks between two sweeps for idle keys.
const MIN_SWEEP_INTERVAL: usize = 65_536;
/// The most commands in one request.
pub const MAX_BATCH: NonZeroU32 = NonZeroU32::new(256).unwrap();

/// The share of an address while memory is short, unless the operator has set one.
const SCARCE_REGISTRATIONS_PER_HOUR: NonZeroU32 = NonZeroU32::new(600).unwrap();

/// How many commands a write or a call with this many bytes counts as.
pub fn payload_cost(bytes: usize) -> usize {
    1 + bytes / 1_024
}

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

    /// Replaces the limits, if they have changed.
    pub fn set(&self, settings: ReloadableSettings) {
        if self.current().settings != settings {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = Limiters::new(settings);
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

    /// Whether the operator limits registrations per address.
    pub fn limits_registrations(&self) -> bool {
        self.current().settings.accounts.registrations_per_hour.is_some()
    }

    /// Charges an address for a new player.
    pub fn registration(&self, from: IpAddr) -> Result<(), Problem> {
        self.current().registrations.take(&network(from), 1).map_err(Problem::too_many_registrations)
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
        let commands = quota(settings.commands_per_s);
        Self {
            addresses: KeyedLimit::new(quota(settings.requests_per_s)),
            players: KeyedLimit::new(commands),
            batches: (commands.burst_size() < MAX_BATCH).then(|| KeyedLimit::new(commands.allow_burst(MAX_BATCH))),
            registrations: KeyedLimit::new(Quota::per_hour(
                settings.accounts.registrations_per_hour.unwrap_or(SCARCE_REGISTRATIONS_PER_HOUR),
            )),
            settings,
        }
    }
}

/// One allowance for each key.
#[derive(Debug)]
pub struct KeyedLimit<K: Hash + Eq + Clone> {
    limiter: DefaultKeyedRateLimiter<K>,
    /// The checks until idle keys are evicted. A sweep visits every key, so the interval is at least the number of keys that the last
    /// sweep has left. That keeps the cost per check constant.
    until_sweep: AtomicUsize,
}

impl<K: Hash + Eq + Clone> KeyedLimit<K> {
    fn new(quota: Quota) -> Self {
        Self { limiter: RateLimiter::keyed(quota), until_sweep: AtomicUsize::new(MIN_SWEEP_INTERVAL) }
    }

    /// A limit of `per_s` a second. A burst may have twice as many, or as many as one batch.
    pub fn with_batches(per_s: u32) -> Self {
        let quota = quota(per_s);
        Self::new(quota.allow_burst(quota.burst_size().max(MAX_BATCH)))
    }

    /// Takes `cost` from the allowance of `key`, or returns after how many milliseconds the caller may try again.
    pub fn take(&self, key: &K, cost: u32) -> Result<(), u64> {
        if self.until_sweep.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.limiter.retain_recent();
            self.until_sweep.store(self.limiter.len().max(MIN_SWEEP_INTERVAL), Ordering::Relaxed);
        }
        match self.limiter.check_key_n(key, NonZeroU32::new(cost).unwrap_or(NonZeroU32::MIN)) {
            Ok(taken) => taken.map_err(|early| millis(early.wait_time_from(self.limiter.clock().now()))),
            Err(capacity) => self.take(key, capacity.0),
        }
    }
}

/// The limit of a single connection. It allows a burst of twice its rate.
#[derive(Debug)]
pub struct RateLimit(DefaultDirectRateLimiter);

impl RateLimit {
    /// A limit of `per_s` a second, with its whole burst available.
    pub fn new(per_s: u32) -> Self {
        Self(RateLimiter::direct(quota(per_s)))
    }

    /// Takes `cost` from the allowance, or returns after how many milliseconds the client may try again. A cost above the largest burst
    /// takes the whole burst.
    pub fn take(&self, cost: u32) -> Result<(), u64> {
        let cost = NonZeroU32::new(cost).unwrap_or(NonZeroU32::MIN);
        match self.0.check_n(cost) {
            Ok(taken) => taken.map_err(|early| millis(early.wait_time_from(self.0.clock().now()))),
            Err(capacity) => self.take(capacity.0),
        }
    }
}

fn millis(wait: Duration) -> u64 {
    u64::try_from(wait.as_millis()).unwrap_or(u64::MAX).max(1)
}

fn quota(per_s: u32) -> Quota {
    let per_s = NonZeroU32::new(per_s).unwrap_or(NonZeroU32::MIN);
    Quota::per_second(per_s).allow_burst(per_s.saturating_mul(NonZeroU32::MIN.saturating_add(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_keys_are_evicted_and_busy_ones_keep_their_debt() {
        // At this rate an allowance is whole again after a nanosecond; at the other, not within this test.
        let (idle, busy) = (KeyedLimit::new(quota(1_000_000_000)), KeyedLimit::new(quota(1)));
        assert_eq!(busy.take(&0, 2), Ok(()));
        busy.until_sweep.store(1, Ordering::Relaxed);
        assert!(busy.take(&0, 2).is_err());
        for key in 0..3 * MIN_SWEEP_INTERVAL {
            assert_eq!(idle.take(&key, 1), Ok(()));
        }
        assert!(idle.limiter.len() < MIN_SWEEP_INTERVAL, "{}", idle.limiter.len());
    }

    fn settings() -> ReloadableSettings {
        ReloadableSettings {
            game_server: None,
            certificate: None,
            commands_per_s: 2,
            is_command_rate_set: true,
            memory_limit: usize::MAX,
            requests_per_s: 5,
            trusted_proxies: Vec::new(),
            operators_only: false,
            overload_lag: None,
            slow_request: None,
            accounts: crate::config::AccountSettings::default(),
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
    fn a_caller_that_exceeds_the_limit_is_told_how_long_to_wait() {
        let limit = RateLimit::new(100);
        assert_eq!((0..10).filter(|_| limit.take(30).is_ok()).count(), 6, "twice as much at once");
        assert!((1..=300).contains(&limit.take(30).unwrap_err()));
        assert!(RateLimit::new(100).take(1_000).is_ok(), "an excessive cost takes the whole burst");
    }

    #[test]
    fn an_ipv6_prefix_counts_as_one_address() {
        let one = |text: &str| network(text.parse().unwrap());
        assert_eq!(one("2001:db8:1:2:3::4"), one("2001:db8:1:2:ffff::1"));
        assert_ne!(one("2001:db8:1:2::1"), one("2001:db8:1:3::1"));
        assert_eq!(one("::ffff:10.0.0.1"), one("10.0.0.1"));
    }
}
