//! The variants side by side, and their latencies beside the thresholds.

use super::traffic::Traffic;
use crate::bench::deployment::Variant;
use generator::common::grouped_rate;
use generator::common::stats::Distribution;
use generator::crowd::Layout;
use generator::crowd::tally::Wait;
use generator::table::{Table, list};
use generator::{Failure, Missed};
use placement::Regions;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The aim for whatever stays within its region.
const LOCAL_AIM_MS: f64 = 5.0;
const LOOKS: [Wait; 4] = [Wait::Look, Wait::LookOtherGateway, Wait::LookAbroad, Wait::LookAbroadOtherGateway];
/// What stays within its region if the wallets are local: answers, and pushes.
const SPENDING: [Wait; 4] = [Wait::Paid, Wait::Purchase, Wait::KeyedCommand, Wait::Call];
const PUSHES: [Wait; 2] = [Wait::Wallet, Wait::Neighbour];

#[derive(Debug, Serialize)]
pub struct Run {
    pub variant: Variant,
    pub players: u32,
    pub local_wallets: bool,
    pub towns: usize,
    pub layout: Layout,
    pub polls: bool,
    pub waits: Vec<Waited>,
    pub traffic: Traffic,
    /// The share of this machine's CPU time in use. Near 1, the latencies are those of its scheduler.
    pub machine_busy: f64,
    pub errors: BTreeMap<String, u64>,
}

#[derive(Debug, Serialize)]
pub struct Waited {
    what: Wait,
    region: String,
    count: u64,
    p50_ms: f64,
    p99_ms: f64,
}

impl Waited {
    pub fn new(what: Wait, region: &str, times: &Distribution) -> Self {
        let count = times.histogram().len();
        Self { what, region: region.to_owned(), count, p50_ms: times.ms(0.5), p99_ms: times.ms(0.99) }
    }
}

fn find<'a>(waits: &'a [Waited], what: Wait, region: &str) -> Option<&'a Waited> {
    waits.iter().find(|waited| waited.what == what && waited.region == region)
}

#[derive(Debug, Serialize)]
struct Threshold {
    variant: Variant,
    what: Wait,
    region: String,
    /// `None` without samples, which misses both limits.
    p50_ms: Option<f64>,
    /// If it is present, the limits apply to it instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    p99_ms: Option<f64>,
    must: Limit,
    aim: Limit,
}

impl Threshold {
    fn describe(&self) -> String {
        let measured = self.p99_ms.or(self.p50_ms).map_or("no samples".to_owned(), |ms| format!("{ms:.0} ms"));
        let (variant, what) = (self.variant, title(self.what));
        format!("{what} in {} ({variant}) has {measured}, and may take {:.0} ms", self.region, self.must.ms)
    }
}

#[derive(Debug, Serialize)]
struct Limit {
    ms: f64,
    met: bool,
}

/// Only the variants with homes have thresholds. They follow from the round trip to the nearest other region.
fn thresholds(variant: Variant, local_wallets: bool, waits: &[Waited], regions: &Regions) -> Vec<Threshold> {
    let mut all = Vec::new();
    let of_wallets = SPENDING.into_iter().chain(PUSHES).filter(|_| local_wallets && variant == Variant::Zone);
    for what in [Wait::Farming].into_iter().chain(of_wallets).chain(LOOKS) {
        for (region, _) in regions.iter() {
            let others = regions.iter().filter(|(other, _)| *other != region);
            let rtt = others.flat_map(|(other, _)| regions.rtt_ms(region, other)).fold(f64::INFINITY, f64::min);
            let (must, aim) = match (variant, what) {
                (Variant::Baseline | Variant::Virginia, _) => continue,
                (Variant::Region, Wait::Farming) => (1.25 * rtt, 1.05 * rtt),
                _ if SPENDING.contains(&what) => (rtt / 4.0, rtt / 10.0),
                _ if PUSHES.contains(&what) => (rtt, 0.4 * rtt),
                (Variant::Zone | Variant::Region, _) => (rtt / 4.0, LOCAL_AIM_MS),
            };

            let waited = find(waits, what, region.as_str());
            let p50_ms = waited.map(|waited| waited.p50_ms);
            let p99_ms = waited.filter(|_| PUSHES.contains(&what)).map(|waited| waited.p99_ms);
            let limit = |ms| Limit { ms, met: p99_ms.or(p50_ms).is_some_and(|measured| measured <= ms) };
            all.push(Threshold {
                variant,
                what,
                region: region.to_string(),
                p50_ms,
                p99_ms,
                must: limit(must),
                aim: limit(aim),
            });
        }
    }
    all
}

#[derive(Debug, Serialize)]
pub struct Report {
    runs: Vec<Run>,
    thresholds: Vec<Threshold>,
}

impl Report {
    pub fn new(runs: Vec<Run>, regions: &Regions) -> Self {
        Self {
            thresholds: runs
                .iter()
                .flat_map(|run| thresholds(run.variant, run.local_wallets, &run.waits, regions))
                .collect(),
            runs,
        }
    }

    /// Fails if a latency is above what it must be.
    pub fn verdict(&self) -> Result<(), Failure> {
        let missed: Vec<String> =
            self.thresholds.iter().filter(|threshold| !threshold.must.met).map(Threshold::describe).collect();
        if missed.is_empty() {
            return Ok(());
        }

        let (count, all) = (missed.len(), self.thresholds.len());
        Err(Missed(format!("{count} of {all} latencies miss their must: {}", missed.join("; "))).into())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let variants = self.runs.iter().map(|run| run.variant.into());
        let mut table = Table::new(["p50 / p99 in ms (samples)", "from"].into_iter().chain(variants));
        let mut row = |name: &str, region: &str, cell: &dyn Fn(&Run) -> String| {
            table.row(name, [region.to_owned()].into_iter().chain(self.runs.iter().map(cell)));
        };

        let waits = self.runs.iter().flat_map(|run| &run.waits);
        for (what, region) in waits.map(|waited| (waited.what, &waited.region)).collect::<BTreeSet<_>>() {
            row(title(what), region, &|run| match find(&run.waits, what, region) {
                Some(Waited { p50_ms, p99_ms, count, .. }) => format!("{p50_ms:.1} / {p99_ms:.1} ({count})"),
                None => "-".to_owned(),
            });
        }

        let bytes = |rate: Option<f64>| match rate {
            None => "needs CAP_NET_RAW".to_owned(),
            Some(..0.0) => "below the noise".to_owned(),
            Some(rate) => grouped_rate(rate),
        };
        row("B/s between regions for each player, gross", "", &|run| bytes(run.traffic.gross));
        row("net of the empty cluster", "", &|run| bytes(run.traffic.net));
        row("B/s of the empty cluster", "", &|run| bytes(run.traffic.empty.quic));
        row("players", "", &|run| format!("{} ({})", run.players, if run.polls { "poll" } else { "push" }));
        row("towns", "", &|run| format!("{} ({})", run.towns, run.layout));
        row("this machine's CPU in use", "", &|run| format!("{:.0}%", 100.0 * run.machine_busy));
        row("errors", "", &|run| list(&run.errors));
        write!(f, "{table}")?;

        let mut table = Table::new(["survive", "in ms", "from", "measured", "must", "aim"]);
        for Threshold { variant, what, region, p50_ms, p99_ms, must, aim } in &self.thresholds {
            let what = format!("{}, {}", title(*what), if PUSHES.contains(what) { "p99" } else { "p50" });
            let measured = p99_ms.or(*p50_ms).map_or_else(|| "-".to_owned(), |ms| format!("{ms:.1}"));
            table.row(variant, [what, region.clone(), measured, must.to_string(), aim.to_string()]);
        }
        if self.thresholds.is_empty() { Ok(()) } else { write!(f, "\n{table}") }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} {}", self.ms, if self.met { "met" } else { "MISSED" })
    }
}

pub fn title(what: Wait) -> &'static str {
    match what {
        Wait::Farming => "claim, plant, harvest",
        Wait::Paid => "paid command",
        Wait::Purchase => "purchase from a neighbour",
        Wait::KeyedCommand => "HTTP command with a key",
        Wait::Call => "call",
        Wait::Trade => "accepting a trade",
        Wait::Delivery => "delivering an order",
        Wait::Wallet => "harvest to wallet",
        Wait::Neighbour => "neighbour's change",
        Wait::Look => "look",
        Wait::LookOtherGateway => "look, other gateway",
        Wait::LookAbroad => "look abroad",
        Wait::LookAbroadOtherGateway => "look abroad, other gateway",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::deployment::regions;

    #[test]
    fn thresholds_follow_the_nearest_region_and_need_samples() {
        // IR is 107.9 ms from its nearest region, TO 202.4 ms, and VA has no samples.
        let farming = |variant, p50_ms| {
            let waited =
                |region: &str| Waited { what: Wait::Farming, region: region.into(), count: 1, p50_ms, p99_ms: 0.0 };
            let all = thresholds(variant, false, &["IR", "TO"].map(waited), &regions().unwrap());
            all.iter().take(3).map(|threshold| (threshold.must.met, threshold.aim.met)).collect::<Vec<_>>()
        };
        assert_eq!(farming(Variant::Zone, 30.0), [(false, false), (true, false), (false, false)]);
        assert_eq!(farming(Variant::Region, 120.0), [(true, false), (true, true), (false, false)]);
        assert_eq!(farming(Variant::Virginia, 1.0), []);
    }

    #[test]
    fn with_local_wallets_an_answer_is_judged_by_its_median_and_a_push_by_its_p99() {
        let waited = |what| Waited { what, region: "IR".into(), count: 1, p50_ms: 5.0, p99_ms: 250.0 };
        let all = thresholds(Variant::Zone, true, &[Wait::Paid, Wait::Neighbour].map(waited), &regions().unwrap());
        let met: Vec<Wait> = all.iter().filter(|it| it.must.met).map(|it| it.what).collect();
        assert_eq!(met, [Wait::Paid]);
    }
}
