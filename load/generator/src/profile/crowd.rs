//! The table `[crowd]`: players who do what the web page does.

use super::{Period, Share, Timing, Weight};
use serde::Deserialize;
use std::time::Duration;

/// The part of the warm-up during which the players arrive.
const ARRIVAL_SHARE: f64 = 0.75;
/// A page is no script: a faster player would only meet the rate limits.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);

/// The defaults are the crowd of `bench crowd`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CrowdProfile {
    pub players: u32,
    /// The share of the players who are online when the warm-up ends.
    pub online: Share,
    pub ramps: Vec<OnlineRamp>,
    /// The share of the players who give commands. The others watch.
    pub farmers: Share,
    /// The time between two commands of a farmer.
    pub command_every: Period,
    /// The mean time after which a watcher pans, zooms out, or leaves and returns.
    pub move_every: Period,
    pub mix: CrowdMix,
    /// Names from the rule book. The crop must grow on all land, and owners must be allowed to write the collection on their fields.
    pub character: String,
    pub crop: String,
    pub collection: String,
    pub greedy: Option<GreedyProfile>,
}

/// Clients beside the crowd that take all they can.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GreedyProfile {
    /// Each gateway gets room for this many WebSockets and as many HTTP connections, and one address takes them all.
    pub room: u16,
    /// Sockets at the first gateway, each watching 128 blocks of its own.
    pub viewers: u16,
    /// The QUIC clients that share one player's token.
    pub quic_clients: u16,
    /// Players who send rejected purchases over QUIC, all over the world and without a pause.
    pub buyers: u8,
    /// Players who send commands with new idempotency keys, as fast as they may.
    pub key_senders: u8,
    /// Loops at one address that register a player and sign it out.
    pub registrars: u8,
}

/// A steady change of the share of the players who are online.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OnlineRamp {
    /// From the end of the warm-up.
    pub at: Period,
    pub to: Share,
    #[serde(default = "Period::none")]
    pub over: Period,
}

/// The weights of a farmer's commands.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CrowdMix {
    farm: Weight,
    claim: Weight,
    market: Weight,
    cheer: Weight,
    trade: Weight,
    document: Weight,
}

/// What a farmer tries to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intention {
    Claim,
    Market,
    Cheer,
    Trade,
    Document,
    Farm,
}

impl CrowdMix {
    fn weights(self) -> [(Intention, f64); 6] {
        [
            (Intention::Claim, self.claim.0),
            (Intention::Market, self.market.0),
            (Intention::Cheer, self.cheer.0),
            (Intention::Trade, self.trade.0),
            (Intention::Document, self.document.0),
            (Intention::Farm, self.farm.0),
        ]
    }

    fn total(self) -> f64 {
        self.weights().iter().map(|(_, weight)| weight).sum()
    }

    pub fn has_documents(self) -> bool {
        self.document.0 > 0.0
    }

    /// The intention for a random number from 0 to 1.
    pub fn draw(self, unit: f64) -> Intention {
        let mut rest = unit * self.total();
        for (intention, weight) in self.weights() {
            if rest < weight {
                return intention;
            }
            rest -= weight;
        }
        Intention::Farm
    }
}

impl Default for CrowdProfile {
    fn default() -> Self {
        Self {
            players: 0,
            online: Share(1.0),
            ramps: Vec::new(),
            farmers: Share(0.2),
            command_every: Period::seconds(5),
            move_every: Period::seconds(60),
            mix: CrowdMix { farm: Weight(8.0), claim: Weight(1.0), market: Weight(1.0), ..CrowdMix::default() },
            character: "mammoth".to_owned(),
            crop: "lichen".to_owned(),
            collection: "sign".to_owned(),
            greedy: None,
        }
    }
}

impl CrowdProfile {
    pub(super) fn check(&self) -> Result<(), String> {
        if self.command_every.0.min(self.move_every.0) < SHORTEST_PAUSE {
            return Err("crowd.command_every and crowd.move_every must be at least 100ms".to_owned());
        }
        if self.mix.total() <= 0.0 {
            return Err("crowd.mix has no weight above 0: for a crowd that only watches, write farmers = 0".to_owned());
        }
        match self.ramps.windows(2).find(|pair| pair[1].at.0 < pair[0].at.0 + pair[0].over.0) {
            Some(pair) => {
                Err(format!("crowd.ramps: the one at {} begins before the one above it has ended", pair[1].at))
            }
            None => Ok(()),
        }
    }

    /// The share of the players who are online, `now` after the beginning of the warm-up.
    pub fn online_at(&self, now: Duration, timing: Timing) -> f64 {
        let ramp = |from: f64, to: Share, at: Duration, over: Duration| match now.checked_sub(at) {
            None => from,
            Some(passed) if passed >= over => to.0,
            Some(passed) => from + (to.0 - from) * passed.div_duration_f64(over),
        };

        let warm_up = timing.warm_up.0;
        let arrived = ramp(0.0, self.online, Duration::ZERO, warm_up.mul_f64(ARRIVAL_SHARE));
        self.ramps.iter().fold(arrived, |from, next| ramp(from, next.to, warm_up + next.at.0, next.over.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::profile::Profile;

    const RAMPS: &str = "about = ''\nrun = { warm_up = '8s' }\n[crowd]\nplayers = 9\nonline = 0.5\n\
                         ramps = [{ at = '2s', to = 1, over = '4s' }, { at = '10s', to = 0.1 }]\n";

    #[test]
    fn players_arrive_during_the_warm_up_and_then_follow_the_ramps() {
        let Profile { crowd, run, .. } = Profile::parse("test", RAMPS).unwrap();
        let crowd = crowd.unwrap();
        let online = [0, 3, 6, 10, 12, 17, 18].map(|s| crowd.online_at(Duration::from_secs(s), run).to_string());
        assert_eq!(online, ["0", "0.25", "0.5", "0.5", "0.75", "1", "0.1"]);
    }

    #[test]
    fn overlapping_ramps_and_the_tables_of_scripted_players_are_refused() {
        let problem = |text: String| Profile::parse("test", &text).unwrap_err().problem;
        assert!(problem(RAMPS.replace("10s", "5s")).contains("at 5s begins before"));
        assert!(problem(format!("{RAMPS}[reads]")).contains("[reads] is for scripted players"));
        assert!(problem(RAMPS.replace("players = 9", "")).contains("crowd.players = 0"));
    }
}
