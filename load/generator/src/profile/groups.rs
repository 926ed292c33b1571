//! The `[[groups]]` of a profile: each group's size, arrival, mix of actions and phases.

use super::arrival::{Arrival, Curve};
use super::{MAX_PLAYERS, Period, Rate, Timing, Weight, within};
use serde::Deserialize;
use std::time::Duration;

/// The most groups that a profile may have: as many lines as a plot can show.
pub const MAX_GROUPS: usize = 8;
/// The most players of a group that can come through gateways, each with a connection of its own.
const MAX_THROUGH: u32 = 20_000;
/// The longest name of a group, so that tables stay narrow.
const MAX_NAME: usize = 16;

/// Players with the same behaviour.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    /// The name that reports use. It is empty if the profile has no groups, so that all players are in this one.
    pub name: String,
    /// The number of players.
    pub players: u32,
    /// For newcomers: when they join. Other players are there from the beginning.
    #[serde(default)]
    pub join: Option<Join>,
    /// How they reach the cluster; with the SDK if this is left out.
    #[serde(default)]
    pub through: Option<Through>,
    /// For players who come through a gateway: when all their connections break at once, from the end of the warm-up.
    #[serde(default)]
    pub storms: Vec<Period>,
    /// When the players act.
    pub arrival: Arrival,
    /// What the players do.
    pub mix: Mix,
    /// How that changes during the run.
    #[serde(default)]
    pub phases: Vec<Phase>,
}

/// How players reach the cluster if they do not use the SDK. Each has a connection of its own to a node's gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Through {
    /// One request after the other, as scripts do.
    Http,
    /// A WebSocket that stays open, as in a web page.
    Websocket,
}

/// When newcomers join: one after the other, at random moments.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Join {
    /// When the first of them may come, from the end of the warm-up.
    #[serde(default = "Period::none")]
    pub at: Period,
    /// How long it takes until all are there.
    #[serde(default = "Period::none")]
    pub over: Period,
}

/// A change of rate or mix that lasts until the next phase.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    /// When the phase begins, from the end of the warm-up.
    pub at: Period,
    /// How often the players act, as a multiple of what their arrival says.
    #[serde(default = "Phase::once")]
    pub times: Rate,
    /// What the players do; the group's own mix if it is left out.
    #[serde(default)]
    pub mix: Option<Mix>,
}

/// What players do, and how often relative to the other actions. A player that cannot do what its turn calls for (because it has no land
/// yet, or nothing is ripe) does what has to come first: it claims land, or looks around.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Mix {
    /// Claim a field.
    pub claim: Weight,
    /// Plant, tend, harvest or build on the player's own land, whichever is due.
    pub farm: Weight,
    /// Read one of the player's own fields.
    pub look: Weight,
    /// View a neighbour's home.
    pub visit: Weight,
    /// Watch a neighbour's home until something changes there, or until the wait ends.
    pub watch: Weight,
    /// Abandon a field.
    pub abandon: Weight,
    /// Claim a contested field, or give back the one that the player holds.
    pub contest: Weight,
    /// Sell the contested field that the player holds, or else buy or claim one.
    pub market: Weight,
}

impl Phase {
    fn once() -> Rate {
        Rate(1.0)
    }
}

impl Group {
    /// All players of a profile that has no groups.
    pub(super) fn of_all(players: u32, arrival: Arrival, mix: Mix) -> Self {
        Self {
            name: String::new(),
            players,
            join: None,
            through: None,
            storms: Vec::new(),
            arrival,
            mix,
            phases: Vec::new(),
        }
    }

    /// The mixes of all phases, the group's own first.
    pub fn mixes(&self) -> impl Iterator<Item = Mix> {
        std::iter::once(self.mix).chain(self.phases.iter().filter_map(|phase| phase.mix))
    }

    /// How many actions a second the players take together, as a function of time; `None` if they form a closed loop.
    pub fn curve(&self) -> Option<Curve> {
        self.arrival.curve(self.players, &self.phases)
    }

    /// Validates the group; the error names it.
    pub(super) fn check(&self, run: Timing) -> Result<(), String> {
        let wrong = self.problem(run).err();
        match wrong {
            None => Ok(()),
            Some(problem) if self.name.is_empty() => Err(problem),
            Some(problem) => Err(format!("groups, {}: {problem}", self.name)),
        }
    }

    fn problem(&self, run: Timing) -> Result<(), String> {
        if !self.name.is_empty() {
            within("players", self.players, 1, MAX_PLAYERS)?;
        }
        if self.name.len() > MAX_NAME {
            return Err(format!("the name has {} bytes: at most {MAX_NAME}", self.name.len()));
        }
        self.arrival.check()?;
        if let Some(in_flight) = self.arrival.in_flight {
            if in_flight > self.players as usize {
                let players = self.players;
                return Err(format!(
                    "arrival.in_flight = {in_flight}, but {players} players do one thing each at a time"
                ));
            }
            if self.join.is_some() || self.phases.iter().any(|phase| phase.times != Phase::once()) {
                return Err(
                    "join, and times in phases, need arrival.rate or every: in_flight is a closed loop".to_owned()
                );
            }
        }
        if self.mixes().any(|mix| mix.weights().iter().all(|(_, weight)| weight.0 == 0.0)) {
            return Err("mix: nothing is done; give at least one of its entries a weight".to_owned());
        }
        match self.through {
            None if !self.storms.is_empty() => {
                return Err("storms are for players who come through a gateway: add through = \"websocket\"".to_owned());
            }
            Some(_) if self.players > MAX_THROUGH => {
                return Err(format!("{} players need a connection each: at most {MAX_THROUGH}", self.players));
            }
            Some(_) if self.mixes().any(|mix| mix.watch.0 > 0.0) => {
                return Err(
                    "mix.watch is for players of the SDK: a WebSocket watches what it looks at anyway".to_owned()
                );
            }
            _ => {}
        }
        let storms = self.storms.iter().map(|at| ("storms", at.0));
        let phases = self.phases.iter().map(|phase| ("phases", phase.at.0)).chain(storms);
        let join = self.join.iter().map(|join| ("join", join.at.0 + join.over.0));
        let ramps = self.arrival.ramps.iter().map(|ramp| ("arrival.ramps", ramp.at.0));
        let spikes = self.arrival.spikes.iter().map(|spike| ("arrival.spikes", spike.at.0));
        match phases.chain(join).chain(ramps).chain(spikes).find(|(_, at)| *at >= run.duration.0) {
            Some((what, at)) => Err(format!("{what}: {} is when the run has ended ({})", Period(at), run.duration)),
            None => Ok(()),
        }
    }
}

impl Mix {
    /// Each weight with its name.
    pub fn weights(&self) -> [(&'static str, Weight); 8] {
        let Self { claim, farm, look, visit, watch, abandon, contest, market } = *self;
        [
            ("claim", claim),
            ("farm", farm),
            ("look", look),
            ("visit", visit),
            ("watch", watch),
            ("abandon", abandon),
            ("contest", contest),
            ("market", market),
        ]
    }
}

/// The factor of the phase that holds at this time.
pub(super) fn times(phases: &[Phase], time: Duration) -> f64 {
    phases.iter().rev().find(|phase| phase.at.0 <= time).map_or(1.0, |phase| phase.times.0)
}
