//! The plans side by side, and the measurements from which they follow, as Markdown.

use super::plan::{Limit, Plan};
use crate::bench::crowd::footprint::{Footprint, Measure, quantity, rough};
use generator::common::grouped;
use generator::common::hardware::Hardware;
use std::fmt;

pub struct Tables<'a> {
    pub measured: &'a Footprint,
    /// The runs in several regions.
    pub regional: &'a [Footprint],
    pub plans: &'a [Plan<'a>],
}

impl fmt::Display for Tables<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machines(f)?;
        self.limits(f)?;
        self.traffic(f)?;

        let Hardware { cpu, cores, kernel, .. } = &self.measured.hardware;
        writeln!(f, "\nAll of that is computed from these measurements, on {cores} cores ({cpu}, Linux {kernel}):\n")?;
        write!(f, "{}", self.measured)?;
        for run in self.regional {
            let [each, idle] = [run.each(Measure::RegionBytes), run.idle(Measure::RegionBytes)].map(rate);
            let Footprint { players, nodes, gateways, .. } = *run;
            let size = format!("{} players, {nodes} nodes, {gateways} gateways", grouped(players.into()));
            writeln!(f, "| {} ({size}) | {each} | {idle} |", between_regions(run))?;
        }
        Ok(())
    }
}

impl Tables<'_> {
    fn machines(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.head(f, "machines")?;
        self.row(f, "**gateways**", |plan| grouped(plan.gateways.into()))?;
        self.row(f, "each: cores, memory", |plan| format!("{}, {}", plan.gateway_cores, size(plan.gateway_memory())))?;
        self.row(f, "**nodes**; shards", |plan| {
            format!("{}; {}", grouped(plan.nodes.into()), grouped(plan.shards().into()))
        })?;
        self.row(f, "each: busy cores, memory, disk", |plan| {
            format!("{}, {}, {}", rough(plan.node_cores()), size(plan.node_memory()), size(plan.node_disk()))
        })?;
        self.row(f, "each: writes, syncs", |plan| {
            format!("{}, {}/s", rate(plan.node_writes()), rough(plan.node_syncs()))
        })?;
        self.row(f, "the default `log_mib` is written in", |plan| duration(plan.log_seconds()))?;
        self.row(f, "**history service**: busy cores, memory, disk", |plan| {
            let cores = rough(plan.total(Measure::HistoryCores));
            format!("{cores}, {}, {}", size(plan.history_memory()), size(plan.history_disk()))
        })?;
        self.row(f, "events; the default `--keep-events` is reached in", |plan| {
            format!("{}/s; {}", rough(plan.total(Measure::Events)), duration(plan.feed_seconds()))
        })
    }

    fn limits(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f)?;
        self.head(f, "use of each limit")?;
        for limit in [Limit::GatewayCpu, Limit::Sockets, Limit::HistoryWriter, Limit::ConsensusThread] {
            self.row(f, name(limit), |plan| percent(plan.share(limit)))?;
        }
        self.row(f, "its heartbeats alone", |plan| percent(plan.heartbeat_cores()))?;
        self.row(f, "**first bottleneck**", |plan| name(plan.bottleneck().0).to_owned())?;
        self.row(f, "players at which these machines reach it", |plan| rough(plan.bottleneck().1))?;
        self.row(f, "newcomers for whom CPU is left", |plan| format!("{}/s", rough(plan.newcomers_per_s())))
    }

    fn traffic(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f)?;
        self.head(f, "traffic in all")?;
        self.row(f, "to browsers", |plan| rate(plan.total(Measure::ToBrowsers)))?;
        self.row(f, "from browsers", |plan| rate(plan.total(Measure::FromBrowsers)))?;
        self.row(f, "between gateways and nodes", |plan| rate(plan.gateway_traffic()))?;
        self.row(f, "between nodes", |plan| rate(plan.peer_traffic()))?;
        self.row(f, "between nodes and the history service", |plan| rate(plan.total(Measure::HistoryBytes)))?;
        for run in self.regional {
            self.row(f, &between_regions(run), |plan| rate(plan.region_traffic(run)))?;
        }
        Ok(())
    }

    fn head(&self, f: &mut fmt::Formatter<'_>, title: &str) -> fmt::Result {
        self.row(f, title, |plan| format!("{} players", grouped(plan.players.into())))?;
        writeln!(f, "|---|{}", "---|".repeat(self.plans.len()))
    }

    fn row(&self, f: &mut fmt::Formatter<'_>, name: &str, cell: impl Fn(&Plan<'_>) -> String) -> fmt::Result {
        writeln!(f, "| {name} | {} |", self.plans.iter().map(cell).collect::<Vec<_>>().join(" | "))
    }
}

fn name(limit: Limit) -> &'static str {
    match limit {
        Limit::GatewayCpu => "the gateways' cores",
        Limit::Sockets => "the gateways' `sockets`",
        Limit::ConsensusThread => "the busiest consensus thread",
        Limit::HistoryWriter => "the history service's writer",
    }
}

fn between_regions(run: &Footprint) -> String {
    let policy = run.survive.as_ref().map_or_else(|| "no homes".to_owned(), |what| format!("`survive = \"{what}\"`"));
    format!("between {} regions, {policy}", run.regions)
}

fn size(bytes: f64) -> String {
    quantity(bytes, "B")
}

fn rate(bytes: f64) -> String {
    quantity(bytes, "B/s")
}

fn percent(share: f64) -> String {
    if share < 0.01 { "under 1 %".to_owned() } else { format!("{:.0} %", 100.0 * share) }
}

fn duration(seconds: f64) -> String {
    match seconds / 3_600.0 {
        hours @ 48.0.. => format!("{} days", rough(hours / 24.0)),
        hours @ 1.0.. => format!("{} h", rough(hours)),
        hours => format!("{} min", rough(hours * 60.0)),
    }
}
