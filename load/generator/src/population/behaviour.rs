//! The behaviour that a group's players share: when they join, and the weights of their intents in each phase.

use super::rng::Rng;
use super::{Intent, Part};
use crate::profile::{Group, Join, Mix, Profile};
use std::ops::Range;

/// The behaviour of one group.
#[derive(Debug)]
pub struct Behaviour {
    /// The group's players, by their index.
    pub players: Range<u32>,
    /// Whether they own land before the run begins.
    pub settled: bool,
    /// When they join; `None` if they are there from the beginning.
    pub join: Option<Join>,
    /// The intents of each phase, and the millisecond of the run in which it begins; the first begins at 0.
    phases: Vec<(u32, WeightedIntents)>,
}

/// Each possible intent, with the cumulative weight up to it.
type WeightedIntents = Vec<(Intent, f64)>;

impl Behaviour {
    /// The behaviour of a profile's groups. Each generator has its part of every group.
    pub fn of(profile: &Profile, part: Part) -> Vec<Self> {
        // Players are assigned to generators round-robin. This counts the generator's own players below `number`.
        let own = |number: u32| (number + part.of - 1 - part.nth) / part.of;
        let warm_up = profile.run.warm_up.0;
        let mut first = 0;
        let behaviour = profile.groups.iter().map(|group: &Group| {
            let players = own(first)..own(first + group.players);
            first += group.players;
            let mut phases: Vec<(u32, WeightedIntents)> = vec![(0, intents(group.mix))];
            phases.extend(group.phases.iter().map(|phase| {
                let begin = u32::try_from((warm_up + phase.at.0).as_millis()).unwrap_or(u32::MAX);
                (begin, intents(phase.mix.unwrap_or(group.mix)))
            }));
            phases.sort_by_key(|(begin, _)| *begin);
            let settled = profile.players.settled > 0 && group.join.is_none();
            Self { players, settled, join: group.join, phases }
        });
        behaviour.collect()
    }

    /// Whether the players ever have this intent.
    pub fn includes(&self, intent: Intent) -> bool {
        self.phases.iter().flat_map(|(_, intents)| intents).any(|(other, _)| *other == intent)
    }

    /// What a player wants to do next, `now_ms` milliseconds into the run.
    pub fn intent(&self, now_ms: u32, rng: &mut Rng) -> Intent {
        let begun = self.phases.partition_point(|(begin, _)| *begin <= now_ms);
        let intents = &self.phases[begun - 1].1;
        let all = intents.last().expect("a profile has at least one").1;
        let drawn = rng.unit() * all;
        let place = intents.partition_point(|(_, sum)| *sum <= drawn);
        intents[place.min(intents.len() - 1)].0
    }
}

fn intents(mix: Mix) -> WeightedIntents {
    let intents = [
        Intent::Claim,
        Intent::Farm,
        Intent::Look,
        Intent::Visit,
        Intent::Watch,
        Intent::Abandon,
        Intent::Contest,
        Intent::Market,
    ];
    let mut sum = 0.0;
    let weighed = intents.into_iter().zip(mix.weights()).filter_map(|(intent, (_, weight))| {
        sum += weight.0;
        (weight.0 > 0.0).then_some((intent, sum))
    });
    weighed.collect()
}
