//! The consistency audit: the reports of all nodes, merged and summarized.

use crate::schemas;
use paxos::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::audit::{AuditReport, AuditedAnswer, AuditedLevel, Freshness, RegionPair};

/// What the audit of live traffic has found in the last ten minutes.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Consistency {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// The reads of each level, in all regions.
    pub levels: Vec<AuditedReads>,
    /// The reads of each level, by the regions of the reader and of the leader.
    pub reads: Vec<AuditedReads>,
    /// How long replicas take to show an acknowledged write.
    pub convergence: Vec<Convergence>,
    /// How many answers were older than their receipts allow, since the nodes started. It must be 0.
    #[ts(type = "number")]
    pub false_receipts: u64,
    /// The latest of these answers.
    pub alarms: Vec<Alarm>,
    /// The nodes that did not report.
    pub missing: Vec<String>,
}

/// The audited reads of one level.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct AuditedReads {
    /// `strong`, `bounded`, `session` or `eventual`.
    pub level: &'static str,
    /// The reader's region.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub region: Option<String>,
    /// The region of the shard's leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub leader_region: Option<String>,
    /// How many reads were audited.
    pub samples: usize,
    /// How many of them were answered within a second.
    pub answered: usize,
    /// Answers with every write to their shard that was acknowledged before the read began.
    pub fresh: usize,
    /// Answers without one of these writes.
    pub stale: usize,
    /// Answers that overlapped a write, or that no leader could be compared with.
    pub undetermined: usize,
    /// How long the answers took.
    pub latency_ms: Option<Spread>,
    /// The staleness bounds that their receipts stated.
    pub bound_ms: Option<Spread>,
    /// How stale the stale answers were, at least.
    pub staleness_ms: Option<Spread>,
}

/// How long the replicas in one region take to show writes that were acknowledged in another, or in the same.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Convergence {
    /// The region of the shard's leader.
    pub leader_region: String,
    /// The replica's region.
    pub region: String,
    /// How many times a replica was asked for a write.
    pub samples: usize,
    /// How many times it did not show the write within three seconds.
    pub timed_out: usize,
    /// The times of the others.
    pub time_ms: Option<Spread>,
}

/// A distribution of milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Spread {
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The maximum.
    pub max: f64,
}

/// A false receipt.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Alarm {
    /// The node that gave the receipt.
    pub node: String,
    /// The node whose auditor found it.
    pub found_by: String,
    /// The receipt's shard.
    pub shard: u32,
    /// The receipt's slot.
    #[ts(type = "number")]
    pub slot: u64,
    /// The receipt's level.
    pub level: String,
    /// The bound that the receipt stated.
    #[ts(type = "number")]
    pub bound_ms: u64,
    /// How stale the answer was, at least.
    pub staleness_ms: f64,
}

type Answers = Vec<Option<AuditedAnswer>>;

impl Consistency {
    /// Merges the nodes' reports; an error stands for a node that did not report.
    pub fn new<E>(reports: &BTreeMap<NodeId, Result<AuditReport, E>>) -> Self {
        let mut levels = BTreeMap::<AuditedLevel, Answers>::new();
        let mut reads = BTreeMap::<&(AuditedLevel, RegionPair), Answers>::new();
        let mut convergence = BTreeMap::<&RegionPair, Vec<Option<u32>>>::new();
        let (mut false_receipts, mut alarms, mut missing) = (0, Vec::new(), Vec::new());
        for (node, report) in reports {
            let Ok(report) = report else {
                missing.push(node.to_string());
                continue;
            };
            for (row, answers) in &report.reads {
                levels.entry(row.0).or_default().extend(answers);
                reads.entry(row).or_default().extend(answers);
            }
            for (regions, times) in &report.convergence {
                convergence.entry(regions).or_default().extend(times);
            }
            false_receipts += report.false_receipts;
            alarms.extend(report.alarms.iter().map(|alarm| Alarm::new(*node, alarm)));
        }
        Self {
            outcome: "ok",
            levels: levels.iter().map(|(level, answers)| AuditedReads::new(*level, None, answers)).collect(),
            reads: reads
                .iter()
                .map(|((level, regions), answers)| AuditedReads::new(*level, Some(regions), answers))
                .collect(),
            convergence: convergence.iter().map(|(regions, times)| Convergence::new(regions, times)).collect(),
            false_receipts,
            alarms,
            missing,
        }
    }
}

impl AuditedReads {
    fn new(level: AuditedLevel, regions: Option<&RegionPair>, samples: &[Option<AuditedAnswer>]) -> Self {
        let answers = || samples.iter().flatten();
        let count = |freshness| answers().filter(|answer| answer.freshness == freshness).count();
        let stale =
            || answers().filter_map(|answer| if let Freshness::Stale(us) = answer.freshness { Some(us) } else { None });
        let bounds =
            answers().filter_map(|answer| answer.bound_ms).map(|ms| f64::from(u32::try_from(ms).unwrap_or(u32::MAX)));
        Self {
            level: level.word(),
            region: regions.map(|regions| regions.region.clone()),
            leader_region: regions.map(|regions| regions.leader.clone()),
            samples: samples.len(),
            answered: answers().count(),
            fresh: count(Freshness::Fresh),
            stale: stale().count(),
            undetermined: count(Freshness::Undetermined),
            latency_ms: Spread::of(answers().map(|answer| millis(answer.latency_us))),
            bound_ms: Spread::of(bounds),
            staleness_ms: Spread::of(stale().map(millis)),
        }
    }
}

impl Convergence {
    fn new(regions: &RegionPair, times: &[Option<u32>]) -> Self {
        Self {
            leader_region: regions.leader.clone(),
            region: regions.region.clone(),
            samples: times.len(),
            timed_out: times.iter().filter(|time| time.is_none()).count(),
            time_ms: Spread::of(times.iter().flatten().copied().map(millis)),
        }
    }
}

impl Spread {
    /// Nearest-rank percentiles; `None` without values.
    fn of(values: impl Iterator<Item = f64>) -> Option<Self> {
        let mut values: Vec<f64> = values.collect();
        values.sort_by(f64::total_cmp);
        let percentile = |percent: usize| values.get((values.len() * percent).div_ceil(100).checked_sub(1)?).copied();
        Some(Self { p50: percentile(50)?, p99: percentile(99)?, max: percentile(100)? })
    }
}

impl Alarm {
    fn new(found_by: NodeId, alarm: &wire::audit::Alarm) -> Self {
        let wire::Receipt { shard, node, slot, level, bound_ms } = alarm.receipt;
        Self {
            node: node.to_string(),
            found_by: found_by.to_string(),
            shard: shard.0,
            slot: slot.0,
            level: level.to_string(),
            bound_ms: bound_ms.unwrap_or(0),
            staleness_ms: millis(alarm.staleness_us),
        }
    }
}

fn millis(micros: u32) -> f64 {
    f64::from(micros) / 1_000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_are_merged_by_level_and_by_regions() {
        let answer = |latency_us, freshness| Some(AuditedAnswer { latency_us, bound_ms: Some(90), freshness });
        let report = |region: &str, answers: Answers| {
            let regions = RegionPair { region: region.to_owned(), leader: "eu".to_owned() };
            let reads = BTreeMap::from([((AuditedLevel::Eventual, regions.clone()), answers)]);
            Ok(AuditReport {
                reads,
                convergence: BTreeMap::from([(regions, vec![Some(40_000), None])]),
                ..AuditReport::default()
            })
        };
        let merged = Consistency::new(&BTreeMap::from([
            (NodeId(1), report("eu", vec![answer(1_000, Freshness::Fresh), None])),
            (
                NodeId(2),
                report("us", vec![answer(3_000, Freshness::Stale(20_500)), answer(2_000, Freshness::Undetermined)]),
            ),
            (NodeId(3), Err(())),
        ]));
        let [all] = &merged.levels[..] else { panic!("{merged:?}") };
        assert_eq!([all.samples, all.answered, all.fresh, all.stale, all.undetermined], [4, 3, 1, 1, 1]);
        assert_eq!(all.latency_ms, Some(Spread { p50: 2.0, p99: 3.0, max: 3.0 }));
        let staleness: Vec<_> = merged.reads.iter().map(|reads| reads.staleness_ms.map(|spread| spread.max)).collect();
        assert_eq!(staleness, [None, Some(20.5)]);
        assert_eq!((merged.convergence[1].samples, merged.convergence[1].timed_out), (2, 1));
        assert_eq!(merged.missing, ["n3"]);
    }
}
