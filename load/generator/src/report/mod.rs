//! The report of a run: `report.json` for scripts, `report.html` for people, and the raw histograms.

pub mod compare;
#[cfg(test)]
mod example;
mod histograms;
mod html;
pub mod merge;
pub mod plots;
mod text;

use crate::common::hardware;
use crate::common::stats::Distribution;
use crate::packed::Packed;
use crate::profile::{ActionKind, Profile};
use crate::progress::share;
use crate::run::Plan;
use crate::run::results::{Checked, FaultMark, Results, RunOutcome, Second};
use crate::run::servers::Server;
use crate::run::sla_ranks::SlaRanks;
use crate::{Failure, Missed, NoAnswer, WrongAnswer};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The names of the files.
const JSON: &str = "report.json";
const HTML: &str = "report.html";
const HDR: &str = "latency.hdr";
/// Other histograms, which `merge` needs: adding up all histograms of the file above gives all actions that began.
const MORE: &str = "more.hdr";
/// The tag of the histogram of actions that never began.
const NOT_BEGUN: &str = "not_begun";

/// If 1 of 100 actions begins later than this because earlier answers are missing, the players did less than they were to do.
const HELD_UP_MS: f64 = 1_000.0;
/// The same for a profile with faults: until other nodes have taken over, players wait, and the latencies say how long.
const HELD_UP_BY_FAULTS_MS: f64 = 2_000.0;

/// Everything that scripts may read. Existing fields stay; new ones may be added.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The profile's name.
    pub profile: String,
    /// The purpose of the profile.
    pub about: String,
    /// The seed of all random choices.
    pub seed: u64,
    /// Which of how many generators this was, counted from 1; `null` in older reports, and for all of them together.
    #[serde(default)]
    pub part: Option<(u32, u32)>,
    /// The measured time, without the warm-up.
    pub duration_s: f64,
    /// The number of players.
    pub players: u32,
    /// Answers per second in the measured time.
    pub throughput_per_s: f64,
    /// The latency from when an action was due to its answer: for `all`, and for each kind of action that took place.
    pub latency_ms: BTreeMap<String, Latency>,
    /// Actions that were never answered, by reason.
    pub errors: BTreeMap<String, u64>,
    /// Commands that the rules of the game rejected in the measured time, by action.
    pub rejected: BTreeMap<String, u64>,
    /// Attempts that were repeated in the measured time because a node was overloaded.
    pub retries: u64,
    /// Answers that cannot be true.
    pub wrong_answers: u64,
    /// Descriptions of the first wrong answers.
    pub wrong: Vec<String>,
    /// How stale the answers to weaker reads were when the reads were sent; `null` if there were none.
    pub staleness_ms: Option<Staleness>,
    /// Which ranks the reads have met; `null` if the profile has no SLA.
    #[serde(default)]
    pub sla: Option<SlaRanks>,
    /// The CPU of all servers (divided by the number of generators, if several share a run), and of this generator.
    pub cpu_s_per_1000: Cpu,
    /// Log syncs of all servers per command, of which a claim is one; `null` if there were no commands, or a server was down.
    pub syncs_per_claim: Option<f64>,
    /// What was checked again at the end.
    pub checked: Checked,
    /// Why nothing could be checked again, if the cluster did not answer any more.
    #[serde(default)]
    pub unchecked: Option<String>,
    /// The 99th percentile of the generator's own delay in starting an action, which is part of the latencies.
    pub generator_late_p99_ms: f64,
    /// The 99th percentile of the delay in starting an action because earlier answers were missing, which is part of the latencies.
    #[serde(default)]
    pub held_up_p99_ms: f64,
    /// What the average player did; `null` in older reports.
    #[serde(default)]
    pub per_player: Option<PerPlayer>,
    /// Whether the generator could not keep up; then the figures reflect its limits and not the cluster's.
    pub saturated: bool,
    /// Whether the run was ended early.
    pub interrupted: bool,
    /// When the players began, in Unix milliseconds; `null` in older reports.
    #[serde(default)]
    pub began_ms: Option<u64>,
    /// The generator's memory per player.
    pub bytes_per_player: u64,
    /// The faults that were injected, and when.
    pub faults: Vec<FaultMark>,
    /// The results second by second, including the warm-up.
    pub seconds: Vec<Second>,
    /// The results of each group of players; none if the profile has no groups.
    #[serde(default)]
    pub groups: Vec<GroupRow>,
    /// The moments at which all connections of a group broke.
    #[serde(default)]
    pub storms: Vec<StormRow>,
    /// The length of the warm-up in seconds.
    pub warm_up_s: f64,
    /// The machine that the generator ran on.
    pub hardware: hardware::Hardware,
    /// Whether all servers ran there too; `null` in older reports.
    #[serde(default)]
    pub servers_beside: Option<bool>,
    /// The versions of the programs.
    pub versions: BTreeMap<String, String>,
    /// The command that repeats the run.
    pub command: String,
    /// The profile's demands that were missed.
    pub missed: Vec<String>,
    /// Latency in milliseconds by quantile, for plots.
    pub quantiles: Vec<(f64, f64)>,
    /// Staleness in milliseconds by quantile, for plots.
    pub staleness_quantiles: Vec<(f64, f64)>,
    /// What only a crowd has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crowd: Option<CrowdFigures>,
    /// The histograms by tag, in the report of one of several parts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub histograms: BTreeMap<String, Packed>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CrowdFigures {
    /// From a command to the screen of each neighbour whom the same generator plays.
    pub neighbour_ms: Latency,
    /// All requests, by kind.
    pub requests: BTreeMap<String, u64>,
    /// Failed attempts and lost sockets, by reason, whether or not a retry has succeeded.
    pub failed_attempts: BTreeMap<String, u64>,
}

/// How much the players did in the measured time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct PerPlayer {
    /// The fraction of players that did anything.
    pub active: f64,
    /// The mean number of actions.
    pub mean: f64,
    /// The median number of actions.
    pub p50: u64,
    /// The highest number of actions.
    pub max: u64,
}

/// Latencies in milliseconds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Latency {
    /// The number of actions.
    pub count: u64,
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The 99.9th percentile.
    pub p999: f64,
    /// The maximum.
    pub max: f64,
}

/// Staleness in milliseconds, and the number of reads.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Staleness {
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The maximum.
    pub max: f64,
    /// The fraction of answers that lacked a write acknowledged before the read was sent.
    pub stale_share: f64,
    /// The 99th percentile of the bounds in the receipts; `null` if no receipt had one.
    pub bound_p99: Option<f64>,
    /// The number of reads.
    pub reads: u64,
}

/// CPU seconds per 1,000 answered actions.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Cpu {
    /// All servers together, by their own count; `null` if a server was down.
    pub servers: Option<f64>,
    /// This process.
    pub client: f64,
}

/// The results of a group of players.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GroupRow {
    /// The group's name.
    pub name: String,
    /// The number of players.
    pub players: u32,
    /// Answers per second in the measured time.
    pub throughput_per_s: f64,
    /// The latency of all their actions.
    pub latency_ms: Latency,
    /// Their actions that were never answered.
    pub errors: u64,
}

/// All connections of a group's players broke at once.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StormRow {
    /// When it happened, in seconds from the end of the warm-up.
    pub at_s: f64,
    /// The number of players who had been connected.
    pub players: u32,
    /// How long it took until each was connected again; those who gave up are not counted.
    pub back_ms: Latency,
}

impl Report {
    /// Builds the report.
    pub fn new(name: &str, plan: &Plan, outcome: &RunOutcome, servers: &[Server], command: String) -> Self {
        let (results, steps) = (&outcome.results, outcome.steps.histogram());
        let done = results.done.max(1) as f64;
        let per_s = |done: u64| done as f64 / outcome.time.as_secs_f64().max(f64::MIN_POSITIVE);
        let mut latency_ms = BTreeMap::from([("all".to_owned(), latency(&results.all))]);
        latency_ms.extend(kinds(outcome).map(|(kind, times)| (kind.word().to_owned(), latency(times))));
        let counts =
            |map: &BTreeMap<&'static str, u64>| map.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect();
        let mut versions: BTreeMap<String, String> =
            servers.iter().map(|server| (server.node.to_string(), server.version.clone())).collect();
        versions.insert("icefarm-load".to_owned(), env!("CARGO_PKG_VERSION").to_owned());
        let mut report = Self {
            profile: name.to_owned(),
            about: plan.profile.about.clone(),
            seed: plan.seed,
            part: Some((plan.part.nth + 1, plan.part.of)),
            duration_s: outcome.time.as_secs_f64(),
            players: plan.profile.players.count,
            throughput_per_s: per_s(results.done),
            latency_ms,
            errors: results.errors.clone(),
            rejected: results.rejected.clone(),
            retries: outcome.retries,
            wrong_answers: results.wrong,
            wrong: results.violations.clone(),
            staleness_ms: (results.weak_reads > 0).then(|| {
                let stale_share = share(results.stale_reads, results.weak_reads);
                staleness(&results.staleness, &results.bounds, stale_share, results.weak_reads)
            }),
            sla: outcome.sla.clone(),
            cpu_s_per_1000: Cpu {
                servers: outcome.servers.map(|usage| usage.cpu_s * 1e3 / done),
                client: outcome.client_cpu_s * 1e3 / done,
            },
            syncs_per_claim: outcome
                .servers
                .filter(|_| results.writes > 0)
                .map(|usage| usage.syncs / results.writes as f64),
            checked: outcome.checked,
            unchecked: outcome.unchecked.clone(),
            generator_late_p99_ms: results.late.ms(0.99),
            held_up_p99_ms: results.held_up.ms(0.99),
            per_player: Some(PerPlayer {
                active: 1.0 - steps.count_at(0) as f64 / steps.len().max(1) as f64,
                mean: steps.mean(),
                p50: steps.value_at_quantile(0.5),
                max: steps.max(),
            }),
            saturated: outcome.saturated,
            interrupted: outcome.interrupted.is_some(),
            began_ms: outcome.began_ms,
            bytes_per_player: outcome.bytes_per_player,
            faults: outcome.faults.clone(),
            seconds: results.seconds.clone(),
            groups: (results.groups.iter())
                .map(|group| GroupRow {
                    name: group.name.clone(),
                    players: group.players,
                    throughput_per_s: per_s(group.done),
                    latency_ms: latency(&group.latency),
                    errors: group.errors,
                })
                .collect(),
            storms: (results.storms.iter())
                .map(|storm| StormRow {
                    at_s: storm.at.saturating_sub(plan.profile.run.warm_up.0).as_secs_f64(),
                    players: storm.players,
                    back_ms: latency(&storm.back),
                })
                .collect(),
            warm_up_s: plan.profile.run.warm_up.0.as_secs_f64(),
            hardware: hardware::hardware(),
            servers_beside: (!servers.is_empty()).then(|| servers.iter().all(|server| server.is_local)),
            versions,
            command,
            missed: Vec::new(),
            quantiles: quantiles(&results.all),
            staleness_quantiles: stale_quantiles(&results.staleness),
            crowd: outcome.crowd.as_ref().map(|tally| CrowdFigures {
                neighbour_ms: latency(&tally.on_screen),
                requests: counts(&tally.requests),
                failed_attempts: tally.errors.clone(),
            }),
            histograms: BTreeMap::new(),
        };

        if plan.part.of > 1 {
            let all =
                kinds(outcome).map(|(kind, times)| (kind.word().to_owned(), times)).chain(other_histograms(outcome));
            report.histograms = all.map(|(tag, times)| (tag, Packed::new(times))).collect();
        } else {
            report.seconds.iter_mut().for_each(|second| second.histogram = None);
        }
        report.missed = report.misses(&plan.profile, plan.part.of);
        report
    }

    /// Whether the players did less than they were to do, because earlier answers were missing.
    pub fn kept_players_waiting(&self, profile: &Profile) -> bool {
        self.held_up_p99_ms > if profile.faults.is_empty() { HELD_UP_MS } else { HELD_UP_BY_FAULTS_MS }
    }

    /// The profile's demands that the run did not meet. Each of several generators has to bring its part.
    fn misses(&self, profile: &Profile, generators: u32) -> Vec<String> {
        let pass = &profile.pass;
        let mut missed = Vec::new();
        if self.kept_players_waiting(profile) {
            missed.push(format!(
                "the cluster kept players waiting: 1 of 100 actions began {:.1} s late or later, because earlier answers were missing",
                self.held_up_p99_ms / 1e3
            ));
        }
        if let Some(least) = pass.throughput_per_s
            && self.throughput_per_s * f64::from(generators) < least.0
        {
            missed.push(format!(
                "{:.0} a second, and {} were asked for",
                self.throughput_per_s,
                least.0 / f64::from(generators)
            ));
        }
        for (word, most) in &pass.p99_ms {
            match self.latency_ms.get(word) {
                Some(latency) if latency.p99 <= most.0 => {}
                Some(latency) => {
                    missed.push(format!("p99 of {word}: {:.2} ms, and {} were asked for", latency.p99, most.0));
                }
                None => missed.push(format!("p99 of {word}: nothing of that kind was done")),
            }
        }
        if let Some(most) = pass.errors {
            let errors: u64 = self.errors.values().sum();
            let all = self.latency_ms.get("all").map_or(0, |all| all.count);
            let errors = share(errors, all);
            if errors > most.0 {
                missed.push(format!("a share of {errors:.6} went unanswered, and {} was asked for", most.0));
            }
        }
        if let Some(most) = pass.staleness_p99_ms {
            match &self.staleness_ms {
                Some(staleness) if staleness.p99 <= most.0 => {}
                Some(staleness) => {
                    missed.push(format!("p99 of staleness: {:.2} ms, and {} were asked for", staleness.p99, most.0));
                }
                None => missed.push("staleness: no read was of a weaker level".to_owned()),
            }
        }
        missed
    }

    /// The worst problem of the run, which decides the exit status. `generator` is the subject of the message about saturation.
    pub fn verdict(&self, interrupted: Option<Failure>, generator: &str) -> Result<(), Failure> {
        Err(if self.wrong_answers > 0 {
            WrongAnswer(format!("{} answers cannot be true", self.wrong_answers)).into()
        } else if let Some(failure) = interrupted {
            failure
        } else if let Some(why) = &self.unchecked {
            NoAnswer(format!("what was claimed could not be looked at again: {why}")).into()
        } else if !self.missed.is_empty() {
            Missed(format!("less than {} asks for: {}", self.profile, self.missed.join("; "))).into()
        } else if self.saturated {
            Missed(format!("{generator} could not keep up, so these figures are its own")).into()
        } else {
            return Ok(());
        })
    }

    /// Writes all files into an existing folder.
    pub fn write(&self, folder: &Path, outcome: &RunOutcome) -> Result<(), Failure> {
        let put = |name: &str, bytes: &[u8]| put(&folder.join(name), bytes);
        self.write_pages(folder)?;
        let latencies = kinds(outcome).map(|(kind, times)| (kind.word().to_owned(), times));
        put(HDR, &histograms::write(latencies, outcome.time)?)?;
        put(MORE, &histograms::write(other_histograms(outcome), outcome.time)?)
    }

    /// Writes the report for scripts and for people, without the histograms.
    fn write_pages(&self, folder: &Path) -> Result<(), Failure> {
        put(&folder.join(JSON), &serde_json::to_vec_pretty(self)?)?;
        put(&folder.join(HTML), html::page(self)?.as_bytes())
    }

    /// Reads a report.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let path = if path.is_dir() { path.join(JSON) } else { path.to_owned() };
        let text = fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        serde_json::from_str(&text).map_err(|error| format!("{} is not a report: {error}", path.display()).into())
    }
}

fn put(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    fs::write(path, bytes).map_err(|error| format!("cannot write {}: {error}", path.display()).into())
}

/// The latencies of each kind of action that took place.
fn kinds(outcome: &RunOutcome) -> impl Iterator<Item = (ActionKind, &Distribution)> {
    let kinds = ActionKind::ALL.iter().copied().zip(&outcome.results.kinds);
    kinds.filter(|(_, kind)| !kind.histogram().is_empty())
}

/// The histograms of [`MORE`], each with its tag.
fn other_histograms(outcome: &RunOutcome) -> impl Iterator<Item = (String, &Distribution)> {
    let groups = outcome.results.groups.iter().enumerate().map(|(nth, group)| (format!("group{nth}"), &group.latency));
    let storms = outcome.results.storms.iter().enumerate().map(|(nth, storm)| (format!("storm{nth}"), &storm.back));
    let Results { staleness, bounds, not_begun, .. } = &outcome.results;
    let others = [("staleness", staleness), ("bounds", bounds), (NOT_BEGUN, not_begun), ("steps", &outcome.steps)];
    let others = others
        .into_iter()
        .chain(outcome.crowd.iter().map(|tally| ("neighbour", &tally.on_screen)))
        .map(|(word, times)| (word.to_owned(), times));
    groups.chain(storms).chain(others)
}

fn latency(times: &Distribution) -> Latency {
    let at = |quantile| times.ms(quantile);
    Latency { count: times.histogram().len(), p50: at(0.5), p99: at(0.99), p999: at(0.999), max: at(1.0) }
}

fn staleness(times: &Distribution, bounds: &Distribution, stale_share: f64, reads: u64) -> Staleness {
    // Fresh answers are recorded as one microsecond.
    let at = |quantile| Some(times.ms(quantile)).filter(|ms| *ms > 0.001).unwrap_or(0.0);
    let bound_p99 = (!bounds.histogram().is_empty()).then(|| bounds.ms(0.99));
    Staleness { p50: at(0.5), p99: at(0.99), max: at(1.0), stale_share, bound_p99, reads }
}

/// Quantiles of the staleness. (Fresh answers are recorded as one microsecond; on a plot in milliseconds they would hide everything else.)
fn stale_quantiles(staleness: &Distribution) -> Vec<(f64, f64)> {
    quantiles(staleness).into_iter().filter(|(_, ms)| *ms > 0.001).collect()
}

/// Quantiles from the median to the maximum, each with its milliseconds, spaced for a plot.
fn quantiles(times: &Distribution) -> Vec<(f64, f64)> {
    const NINES: i32 = 6;
    let tails = (0..NINES * 10).map(|step| 1.0 - 10_f64.powf(-f64::from(step) / 10.0));
    tails.map(|quantile| (quantile, times.ms(quantile))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn the_report_uses_the_location_recorded_while_the_servers_ran() {
        let text = "about = ''\n[players]\ncount = 1\n[mix]\nclaim = 1\n[arrival]\nrate = 1";
        let profile = Profile::parse("test", text).unwrap();
        let plan = Plan::new(profile, 7);
        let outcome = RunOutcome { time: Duration::from_secs(1), ..RunOutcome::default() };
        for is_local in [true, false] {
            // This process is not a node, as if another had taken the id of one that has ended.
            let (node, pid) = (paxos::NodeId(1), std::process::id());
            let server = Server {
                node,
                http: String::new(),
                pid,
                is_local,
                data: String::new(),
                version: String::new(),
                quic: None,
            };
            let report = Report::new("test", &plan, &outcome, &[server], String::new());
            assert_eq!(report.servers_beside, Some(is_local));
        }
    }
}
