//! The contents of `report.html`.

use super::plots::{self, Axes, Series, at_quantiles, over_time};
use super::{Report, Second};
use crate::Failure;
use crate::common::html::Html;
use crate::common::{grouped, grouped_rate};

/// Renders the page.
pub fn page(report: &Report) -> Result<String, Failure> {
    let Report { duration_s, warm_up_s, seed, .. } = report;
    let times = format!("{duration_s:.1} s measured after {warm_up_s:.0} s of warm-up");
    let mut page = Html::default();
    page.add("p", &report.about);
    page.add("p.dim", format!("{} players, {times}, seed {seed}", grouped(report.players.into())));

    verdict(&mut page, report);
    page.add("div.tiles", tiles(report));
    page.add("h2", "Latency").add("p.dim", "Milliseconds from when a player was due to act.");
    page.add("table", report.latencies().html());
    if !report.groups.is_empty() {
        page.add("h2", "Groups").add("table", report.group_latencies().html());
    }
    charts(&mut page, report)?;
    page.add("h2", "Other counts").add("table", counts(report));
    page.add("h2", "Machine and command").add("p", machine(report)).add("code", &report.command);
    Ok(page.into_page(&report.profile))
}

fn verdict(page: &mut Html, report: &Report) {
    if report.wrong_answers == 0 && report.crowd.is_some() {
        let fields = grouped(report.checked.fields as u64);
        page.add("p.good", format!("No command was lost or doubled on the {fields} fields that were read again."));
    } else if report.wrong_answers == 0 {
        let [fields, contested] =
            [report.checked.fields, report.checked.contested_operations].map(|count| grouped(count as u64));
        let checked = format!("{fields} fields were read again, and {contested} contested operations were linearized");
        page.add("p.good", format!("No wrong answer. Each one was checked; at the end, {checked}."));
    } else {
        page.add("p.bad", format!("{} WRONG ANSWERS. The figures below are worth nothing.", report.wrong_answers));
        page.add("ul", Html::each("li", &report.wrong));
    }

    for missed in &report.missed {
        page.add("p.bad", format!("Missed: {missed}"));
    }
    if report.saturated {
        let late = format!("it began {:.1} ms late, p99", report.generator_late_p99_ms);
        page.add("p.bad", format!("The generator could not keep up ({late}): this measures it, not the cluster."));
    }
    if let Some(why) = &report.unchecked {
        page.add("p.bad", format!("What was claimed could not be looked at again: {why}"));
    }
    if report.interrupted {
        page.add("p.bad", "Ended early.");
    }
}

fn tiles(report: &Report) -> Html {
    let mut tiles = Html::default();
    let mut tile = |name: &str, value: String| {
        let mut tile = Html::default();
        tile.add("b", value).add("span", name);
        tiles.add("div.tile", tile);
    };

    let all = report.latency_ms.get("all");
    let (p50, p99) = all.map_or((0.0, 0.0), |all| (all.p50, all.p99));
    let unanswered: u64 = report.errors.values().sum();
    tile("answered a second", grouped_rate(report.throughput_per_s));
    tile("p50", format!("{p50:.2} ms"));
    tile("p99", format!("{p99:.2} ms"));
    tile("unanswered", grouped(unanswered));
    if let Some(staleness) = &report.staleness_ms {
        tile("of weaker reads stale", format!("{:.2} %", staleness.stale_share * 1e2));
    }
    if let Some(servers) = report.cpu_s_per_1000.servers {
        tile("CPU s per 1,000, servers", format!("{servers:.4}"));
    }
    tiles
}

fn charts(page: &mut Html, report: &Report) -> Result<(), Failure> {
    let line = |of: &dyn Fn(&Second) -> f64| -> Vec<(f64, f64)> {
        let seconds = report.seconds.iter().enumerate();
        seconds.map(|(nth, second)| (nth as f64 + 1.0 - report.warm_up_s, of(second))).collect()
    };
    let mut chart = |title: &str, svg: String| {
        page.add("h2", title).add("div", Html::raw(svg));
    };
    if report.crowd.is_some() {
        let online = [Series { name: "online", points: line(&|second| second.online.unwrap_or(0).into()) }];
        chart("Players online", over_time(report, &Axes { x: "seconds", y: "players", log: false }, &online)?);
    }
    let done = vec![
        Series { name: "answered", points: line(&|second| second.done as f64) },
        Series { name: "unanswered", points: line(&|second| second.errors as f64) },
    ];
    let axes = Axes { x: "seconds", y: "a second", log: false };
    chart("Throughput over time", over_time(report, &axes, &done)?);
    if !report.groups.is_empty() {
        let done = |nth: usize| line(&|second| second.groups.get(nth).map_or(0.0, |done| *done as f64));
        let groups = report.groups.iter().enumerate();
        let groups: Vec<_> = groups.map(|(nth, group)| Series { name: &group.name, points: done(nth) }).collect();
        chart("Throughput of each group over time", over_time(report, &axes, &groups)?);
    }
    // A second without answers or errors has no latency, so the line has a gap there.
    let waits =
        |of: fn(&Second) -> f64| line(&|second| if second.done + second.errors > 0 { of(second) } else { plots::GAP });
    let times = [
        Series { name: "p50", points: waits(|second| second.p50_ms) },
        Series { name: "p99", points: waits(|second| second.p99_ms) },
        Series { name: "p99.9", points: waits(|second| second.p999_ms) },
    ];
    let axes = Axes { x: "seconds", y: "ms", log: true };
    chart("Latency over time", over_time(report, &axes, &times)?);
    chart("Latency distribution", at_quantiles("ms", "all", &report.quantiles)?);
    if report.staleness_ms.is_some() {
        let stale = [Series { name: "stale", points: line(&|second| second.stale_share * 1e2) }];
        let axes = Axes { x: "seconds", y: "% of weaker reads", log: false };
        chart("Stale share over time", over_time(report, &axes, &stale)?);
        chart("Staleness distribution", at_quantiles("ms stale", "weaker reads", &report.staleness_quantiles)?);
    }
    Ok(())
}

fn counts(report: &Report) -> Html {
    let mut table = Html::default();
    let mut row = |name: &str, value: String| table.row([name, &value]);

    for (reason, count) in &report.errors {
        row(&format!("unanswered: {reason}"), grouped(*count));
    }
    for (word, count) in &report.rejected {
        row(&format!("rejected by the rules: {word}"), grouped(*count));
    }
    if let Some(crowd) = &report.crowd {
        for (reason, count) in &crowd.failed_attempts {
            row(&format!("failed attempt: {reason}"), grouped(*count));
        }
        for (kind, count) in &crowd.requests {
            row(&format!("requests: {kind}"), grouped(*count));
        }
    }
    row("attempts repeated since a node was overloaded", grouped(report.retries));
    if let Some(syncs) = report.syncs_per_claim {
        row("syncs per command, all servers", format!("{syncs:.5}"));
    }
    row("generator's CPU s per 1,000", format!("{:.4}", report.cpu_s_per_1000.client));
    row("generator began late, p99", format!("{:.3} ms", report.generator_late_p99_ms));
    row("generator's memory for each player", format!("{} B", report.bytes_per_player));
    if let Some(staleness) = &report.staleness_ms {
        row(
            "staleness p50 / p99 / max",
            format!("{:.1} / {:.1} / {:.1} ms", staleness.p50, staleness.p99, staleness.max),
        );
        if let Some(bound) = staleness.bound_p99 {
            row("bound in receipts, p99", format!("{bound:.1} ms"));
        }
    }
    if let Some(sla) = &report.sla {
        row("ranks of the SLA", sla.describe());
    }
    for mark in &report.faults {
        row(&format!("at {:.1} s", mark.at_s), mark.what.clone());
    }
    table
}

fn machine(report: &Report) -> String {
    let hardware = &report.hardware;
    let versions: Vec<String> = report.versions.iter().map(|(what, version)| format!("{what} {version}")).collect();
    let memory = hardware.memory_bytes as f64 / f64::from(1_u32 << 30);
    let shared = match report.servers_beside {
        Some(true) => " Servers and generator shared it.",
        Some(false) => " That is the generator's machine; servers ran elsewhere.",
        None => "",
    };
    let (cores, cpu, kernel) = (hardware.cores, &hardware.cpu, &hardware.kernel);
    format!("{cores} × {cpu}, {memory:.0} GiB, Linux {kernel}; {}.{shared}", versions.join(", "))
}
