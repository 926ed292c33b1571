//! The explanation of a shard's automatic splits.

use placement::splits::{Load, PastSplit};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::splits::{SplitReport, SplitState};

/// Why a shard is split, or is not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Splits {
    /// `off`, `within_limits`, `measuring`, `waiting`, `splitting` or `indivisible`.
    state: &'static str,
    /// The same as a sentence.
    verdict: String,
    /// Its owned fields.
    #[ts(type = "number")]
    fields: u64,
    /// Its commands a second, averaged over about a minute.
    #[ts(type = "number")]
    per_s: u64,
    /// The chunk that keeps it above a limit, as `[cx, cy]`.
    hot_chunk: Option<Vec<u32>>,
    /// The last decisions to split it, or to split it off, the latest first.
    past: Vec<SplitDecision>,
}

/// A decision to split a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct SplitDecision {
    /// The shard that was split.
    shard: u32,
    /// The first bucket of the shard that was split off.
    bucket: u16,
    /// `split_above_fields` or `split_above_per_s`.
    key: &'static str,
    #[ts(type = "number")]
    limit: u64,
    #[ts(type = "number")]
    measured: u64,
    #[ts(type = "number")]
    at_ms: u64,
}

impl From<&PastSplit> for SplitDecision {
    fn from(&PastSplit { decision, time }: &PastSplit) -> Self {
        Self {
            shard: decision.shard.0,
            bucket: decision.at.0,
            key: decision.load.key(),
            limit: decision.limit,
            measured: decision.measured,
            at_ms: time.0,
        }
    }
}

impl Splits {
    /// Converts the report on a shard with this many `fields`.
    pub fn new(report: &SplitReport, fields: u64) -> Self {
        let hot_chunk = if let SplitState::Indivisible(spot) = &report.state { spot.peak.chunk } else { None };
        Self {
            state: report.state.word(),
            verdict: verdict(report, fields),
            fields,
            per_s: report.per_s,
            hot_chunk: hot_chunk.map(|chunk| vec![chunk.cx(), chunk.cy()]),
            past: report.past.iter().map(SplitDecision::from).collect(),
        }
    }

    /// The controller's verdict as a sentence.
    pub fn verdict(&self) -> &str {
        &self.verdict
    }
}

fn verdict(report: &SplitReport, fields: u64) -> String {
    let compared = |load: Load, relation: &str| {
        let measured = if load == Load::Fields { fields } else { report.per_s };
        Some(format!("{measured} {}, {relation} {} = {}", load.unit(), load.key(), report.limits.of(load)?))
    };
    let above = |load| compared(load, "above").unwrap_or_default();

    match &report.state {
        SplitState::Off => "it is split only by hand: its policy names no limit".to_owned(),
        SplitState::WithinLimits => {
            let loads: Vec<String> =
                [Load::Fields, Load::Commands].into_iter().filter_map(|load| compared(load, "within")).collect();
            format!("it needs no split: it has {}", loads.join(", and "))
        }
        SplitState::Measuring(load) => {
            format!("it has {}; its leader measures whether that lasts, and where to split", above(*load))
        }
        SplitState::Waiting(Load::Journal, reason) => {
            format!("its journal is filling; the split waits because {reason}")
        }
        SplitState::Waiting(load, reason) => format!("it has {}; the split waits because {reason}", above(*load)),
        SplitState::Splitting => "it is being split".to_owned(),
        SplitState::Indivisible(spot) => format!("it has {}, but {spot}", above(spot.load)),
    }
}
