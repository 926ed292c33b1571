//! The profile: the TOML file that describes a run. `load/profiles` has examples with comments.
//!
//! Errors name the line and the values that are allowed there.
//!
//! | module | what it holds |
//! |---|---|
//! | `arrival` | when players act |
//! | `action_kind` | the actions that are counted and measured |
//! | `crowd` | players who do what the web page does |
//! | `groups` | groups of players |
//! | `values` | validated value types |

mod action_kind;
mod arrival;
mod crowd;
mod groups;
mod values;

pub use action_kind::ActionKind;
pub use arrival::{Arrival, Curve};
pub use crowd::{CrowdProfile, GreedyProfile, Intention};
pub use groups::{Group, Join, MAX_GROUPS, Mix, Through};
pub use values::{Period, Rate, Share, Weight};

use paxos::NodeId;
use placement::RegionName;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::PathBuf;
use wire::{Level, Sla};
use world::FieldId;

/// The most players that one run may have: a 32-bit index can address them, and a machine can hold them.
pub const MAX_PLAYERS: u32 = 50_000_000;

/// What a run does.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The purpose of the profile, in a sentence or two.
    pub about: String,
    /// The players and where they live.
    #[serde(default)]
    pub players: Players,
    /// A crowd, in place of scripted players and their tables.
    #[serde(default)]
    pub crowd: Option<CrowdProfile>,
    /// The short form of a single group: when all players act,
    #[serde(default)]
    arrival: Option<Arrival>,
    /// and what they do.
    #[serde(default)]
    mix: Option<Mix>,
    /// The players' groups. Once a profile has been read, there is at least one, unless it has a crowd.
    #[serde(default)]
    pub groups: Vec<Group>,
    /// Land that all players want.
    #[serde(default)]
    pub contest: Option<Contest>,
    /// The consistency levels of the players' reads.
    #[serde(default)]
    pub reads: Reads,
    /// How long the run takes.
    #[serde(default)]
    pub run: Timing,
    /// The cluster that is started if the command line names none.
    #[serde(default)]
    pub cluster: LocalCluster,
    /// Faults to inject during the run.
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// The results that the run must reach.
    #[serde(default)]
    pub pass: Pass,
}

/// The players and where they live.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Players {
    /// The number of players, which is the sum of the groups' if there are groups.
    pub count: u32,
    /// Where they live.
    pub homes: Homes,
    /// The number of cities, if the players live in cities.
    pub cities: u32,
    /// How fast the sizes of cities fall: a city's size is proportional to its rank to the power of minus this (Zipf).
    pub exponent: Weight,
    /// The number of fields that a player wants; once it has them, it claims no more.
    pub land: u32,
    /// The number of fields claimed in each chunk visited, if the claims are on fresh land.
    pub per_chunk: u32,
    /// The number of fields that each player has claimed before the run begins; such players have entered the world already.
    pub settled: u32,
    /// Whether players enter the world and look around before anything else.
    pub enter: bool,
    /// Names are padded to this many bytes.
    pub name_bytes: usize,
    /// The number of connections that the players share.
    pub connections: u32,
    /// The regions in which the players live: the connections are spread over them, and keep the distances of the cluster's region file.
    pub regions: Vec<RegionName>,
}

impl Default for Players {
    fn default() -> Self {
        Self {
            count: 0,
            homes: Homes::Uniform,
            cities: 64,
            exponent: Weight(1.0),
            land: 16,
            per_chunk: 32,
            settled: 0,
            enter: true,
            name_bytes: 0,
            connections: 1,
            regions: Vec::new(),
        }
    }
}

/// Where players live.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Homes {
    /// All over the world, each player in its own home of 8 x 8 fields.
    #[default]
    Uniform,
    /// On adjacent homes, in cities of very different sizes.
    Cities,
    /// Nowhere: each claim is on land that no player has visited yet.
    Fresh,
}

/// Land that all players want.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contest {
    /// The number of adjacent fields.
    pub fields: u16,
    /// The first field; if it is left out, the seed decides.
    #[serde(default, deserialize_with = "values::field")]
    pub at: Option<FieldId>,
}

/// The consistency levels of reads.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Reads {
    /// The level of reads of a player's own fields.
    #[serde(deserialize_with = "values::level")]
    pub look: Level,
    /// The level of reads of a neighbour's land.
    #[serde(deserialize_with = "values::level")]
    pub visit: Level,
    /// The side length of a view in fields: 8 for a home, 32 for 1,024 fields.
    pub view: u32,
    /// The SLA of looks and visits, in place of their levels. Watches keep the level of `visit`.
    #[serde(deserialize_with = "values::sla")]
    pub sla: Option<Sla>,
}

impl Default for Reads {
    fn default() -> Self {
        Self { look: Level::Strong, visit: Level::Eventual, view: 8, sla: None }
    }
}

/// How long a run takes.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Timing {
    /// The time before measuring begins, in which connections, caches and batches reach their final size.
    pub warm_up: Period,
    /// The time that is measured.
    pub duration: Period,
    /// An action that is not answered within this time counts as an error.
    pub timeout: Period,
}

impl Default for Timing {
    fn default() -> Self {
        Self { warm_up: Period::seconds(5), duration: Period::seconds(60), timeout: Period::seconds(10) }
    }
}

/// The cluster that is started if the command line names none.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LocalCluster {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of voters of each shard.
    pub voters: u32,
    /// The number of shards, a power of two.
    pub shards: u32,
    /// The number of standalone gateways, for a crowd.
    pub gateways: u32,
    /// A region file over whose regions the nodes spread, relative to the working directory.
    pub regions: Option<PathBuf>,
    /// A follower whose syncs are delayed.
    pub slow_disk: Option<SlowDisk>,
}

impl Default for LocalCluster {
    fn default() -> Self {
        Self { nodes: 3, voters: 3, shards: 64, gateways: 0, regions: None, slow_disk: None }
    }
}

/// A node whose every sync takes `sync_delay` longer.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlowDisk {
    #[serde(deserialize_with = "values::node")]
    pub node: NodeId,
    pub sync_delay: Period,
}

/// A fault to inject or to repair.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// When it happens, from the end of the warm-up.
    pub at: Period,
    /// What happens.
    #[serde(rename = "do")]
    pub kind: FaultKind,
    /// The node that it happens to.
    #[serde(deserialize_with = "values::node")]
    pub node: NodeId,
}

/// What can happen to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, strum::Display)]
#[strum(serialize_all = "lowercase")]
#[serde(rename_all = "lowercase")]
pub enum FaultKind {
    /// The node is killed (SIGKILL).
    Kill,
    /// The node is started again after it was killed or stopped.
    Restart,
    /// The node is paused (SIGSTOP).
    Pause,
    /// The node continues (SIGCONT).
    Resume,
}

/// The results that a run must reach. A result without a limit here may have any value.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Pass {
    /// The lowest acceptable number of answers per second.
    pub throughput_per_s: Option<Rate>,
    /// The highest acceptable p99 latency in milliseconds, by action; `all` covers all actions together.
    pub p99_ms: BTreeMap<String, Rate>,
    /// The largest acceptable fraction of actions that are never answered.
    pub errors: Option<Share>,
    /// The highest acceptable p99 staleness in milliseconds, for reads that need not be fresh.
    pub staleness_p99_ms: Option<Rate>,
}

/// The reason why a profile cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}: {problem}")]
pub struct ProfileError {
    /// The file, as it was named.
    pub file: String,
    /// What is wrong, where, and what is allowed there.
    pub problem: String,
}

/// Changes that the command line makes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Changes {
    /// The number of all players; groups keep their proportions.
    pub players: Option<u32>,
    /// The time that is measured.
    pub duration: Option<Period>,
    /// The time before that.
    pub warm_up: Option<Period>,
    /// The actions in flight of the closed loop.
    pub in_flight: Option<usize>,
}

impl Profile {
    /// Reads a profile; `file` appears only in error messages.
    pub fn parse(file: &str, text: &str) -> Result<Self, ProfileError> {
        let error = |problem: String| ProfileError { file: file.to_owned(), problem };
        let profile: Self = toml::from_str(text).map_err(|wrong| error(wrong.to_string().trim_end().to_owned()))?;
        let profile =
            if profile.crowd.is_some() { profile.with_crowd(text) } else { profile.in_groups() }.map_err(error)?;
        profile.check().map_err(error)?;
        Ok(profile)
    }

    /// The greedy clients beside the crowd.
    pub fn greedy(&self) -> Option<GreedyProfile> {
        self.crowd.as_ref()?.greedy
    }

    /// Refuses the tables that a crowd would ignore.
    fn with_crowd(mut self, text: &str) -> Result<Self, String> {
        let tables: toml::Table = toml::from_str(text).unwrap_or_default();
        let scripted = ["players", "arrival", "mix", "groups", "contest", "reads"];
        if let Some(table) = scripted.iter().find(|table| tables.contains_key(**table)) {
            return Err(format!(
                "[{table}] is for scripted players, and this profile has a [crowd]: remove one of them"
            ));
        }

        self.players.count = self.crowd.as_ref().map_or(0, |crowd| crowd.players);
        Ok(self)
    }

    /// Puts all players into one group, if the profile has no groups.
    fn in_groups(mut self) -> Result<Self, String> {
        let own = match (self.arrival.take(), self.mix.take(), self.groups.is_empty()) {
            (None, None, false) if self.players.count == 0 => None,
            (None, None, false) => {
                return Err("players.count is the sum of the groups' players: leave it out".to_owned());
            }
            (_, _, false) => {
                return Err("[arrival] and [mix] belong to each of the [[groups]]: move them there".to_owned());
            }
            (Some(arrival), Some(mix), true) => Some(Group::of_all(self.players.count, arrival, mix)),
            (None, _, true) => return Err("[arrival] is missing: when do the players act?".to_owned()),
            (_, None, true) => return Err("[mix] is missing: what do the players do?".to_owned()),
        };
        self.groups.extend(own);
        let count: u64 = self.groups.iter().map(|group| u64::from(group.players)).sum();
        self.players.count = u32::try_from(count).unwrap_or(u32::MAX);
        Ok(self)
    }

    /// The profile with these changes, if they make sense.
    pub fn changed(mut self, changes: &Changes) -> Result<Self, String> {
        let Changes { players, duration, warm_up, in_flight } = *changes;
        if let Some(players) = players {
            let all = u64::from(self.players.count);
            let mut others = 0;
            for group in self.groups.iter_mut().skip(1) {
                let scaled = u64::from(group.players) * u64::from(players) / all;
                group.players = u32::try_from(scaled).unwrap_or(u32::MAX).max(1);
                others += group.players;
            }
            // The first group gets the remainder.
            if let Some(first) = self.groups.first_mut() {
                first.players = players.saturating_sub(others);
            }
            self.players.count = players;
        }
        self.run.duration = duration.unwrap_or(self.run.duration);
        self.run.warm_up = warm_up.unwrap_or(self.run.warm_up);
        if let Some(in_flight) = in_flight {
            let [Group { arrival: Arrival { in_flight: Some(own), .. }, players, .. }] = &mut self.groups[..] else {
                return Err("--in-flight is for closed loops, and there is a rate, or more than one group".to_owned());
            };
            *own = in_flight;
            // There must be at least as many players as act at the same time.
            *players = (*players).max(u32::try_from(in_flight).unwrap_or(u32::MAX));
            self.players.count = *players;
        }
        self.check()?;
        Ok(self)
    }

    /// How many actions a second all players take together at first; `None` if some of them form a closed loop.
    pub fn rate(&self) -> Option<f64> {
        self.groups.iter().map(|group| group.arrival.rate_of(group.players)).sum()
    }

    /// Checks what cannot be seen from a single value.
    fn check(&self) -> Result<(), String> {
        let Self { players, groups, contest, run, cluster, faults, .. } = self;
        self.crowd.iter().try_for_each(CrowdProfile::check)?;
        within(if self.crowd.is_some() { "crowd.players" } else { "players.count" }, players.count, 1, MAX_PLAYERS)?;
        within("players.cities", players.cities, 1, 4_096)?;
        within("players.land", players.land, 1, 64)?;
        within("players.settled", players.settled, 0, players.land)?;
        within("players.per_chunk", players.per_chunk, 1, 64)?;
        within("players.connections", players.connections, 1, 64)?;
        within("reads.view", self.reads.view, 1, 64)?;
        within("cluster.nodes", cluster.nodes, 1, 99)?;
        within("cluster.gateways", cluster.gateways, 0, 99)?;
        within("cluster.voters", cluster.voters, 1, cluster.nodes)?;
        if let Some(disk) = cluster.slow_disk {
            within("cluster.slow_disk.node", disk.node.0, 1, cluster.nodes)?;
            if cluster.voters < 3 {
                return Err("cluster.slow_disk needs a majority without that node: write voters = 3 or more".to_owned());
            }
        }
        if players.regions.len() > players.connections as usize {
            let (regions, connections) = (players.regions.len(), players.connections);
            return Err(format!(
                "players.connections = {connections}, and each of the {regions} regions needs one: write {regions} or more"
            ));
        }
        if players.name_bytes > world::name::MAX_NAME {
            return Err(format!("players.name_bytes = {}: a name has at most 32", players.name_bytes));
        }
        if !cluster.shards.is_power_of_two() {
            return Err(format!("cluster.shards = {}: it must be a power of two", cluster.shards));
        }
        if run.duration.0.is_zero() || run.timeout.0.is_zero() {
            return Err("run.duration and run.timeout must be longer than nothing".to_owned());
        }
        if groups.len() > MAX_GROUPS {
            return Err(format!("there are {} groups: at most {MAX_GROUPS}", groups.len()));
        }
        for (nth, group) in groups.iter().enumerate() {
            if groups.len() > 1 && group.name.is_empty() || groups[..nth].iter().any(|other| other.name == group.name) {
                return Err(format!("each of the groups needs a name of its own, and one is called '{}'", group.name));
            }
            group.check(*run)?;
        }
        if self.reads.sla.is_some() && groups.iter().any(|group| group.through.is_some()) {
            return Err("reads.sla is for players who use the SDK: remove it, or the groups' `through`".to_owned());
        }
        let wants = |level: Level| self.reads.look == level || self.reads.visit == level;
        if groups.iter().any(|group| group.through.is_some())
            && (wants(Level::Session) || self.reads.visit == Level::Strong)
        {
            return Err(
                "players who come through a gateway look without a session, and visit without strong reads: change [reads]".to_owned()
            );
        }
        let mixes = || groups.iter().flat_map(Group::mixes);
        let contests = mixes().any(|mix| mix.contest.0 > 0.0 || mix.market.0 > 0.0);
        if contests != contest.is_some_and(|contest| contest.fields > 0) {
            let problem = "mix.contest or mix.market, and [contest], belong together: what is contested, and how often";
            return Err(problem.to_owned());
        }
        if !players.enter && mixes().any(|mix| mix.market.0 > 0.0) {
            return Err(
                "mix.market takes acorns, and players have none who do not enter: leave players.enter out".to_owned()
            );
        }
        if players.homes == Homes::Fresh && players.settled > 0 {
            return Err("players.settled is for players who have a home, and players.homes is \"fresh\"".to_owned());
        }
        let other = |mix: Mix| mix.weights().iter().any(|(word, weight)| weight.0 > 0.0 && *word != "claim");
        if players.homes == Homes::Fresh && mixes().any(other) {
            return Err("players.homes = \"fresh\" is for claims alone: leave everything else out of [mix]".to_owned());
        }
        if let Some(late) = faults.iter().find(|fault| fault.at.0 >= run.duration.0) {
            return Err(format!("faults: one is due at {}, when the run has ended ({})", late.at, run.duration));
        }
        let known = |word: &String| word == "all" || ActionKind::ALL.iter().any(|kind| kind.word() == word);
        match self.pass.p99_ms.keys().find(|word| !known(word)) {
            Some(word) => {
                let words: Vec<&str> = ActionKind::ALL.iter().map(|kind| kind.word()).collect();
                Err(format!("pass.p99_ms.{word}: there is no such thing to do; name all, {}", words.join(", ")))
            }
            None => Ok(()),
        }
    }
}

fn within(what: &str, value: u32, least: u32, most: u32) -> Result<(), String> {
    if (least..=most).contains(&value) {
        return Ok(());
    }
    Err(format!("{what} = {value}: it must be {least} to {most}"))
}

#[cfg(test)]
mod tests;
