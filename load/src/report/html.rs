//! The report as a web page: a single file with no script, which loads nothing from elsewhere.

use super::plots::{self, Axes, Series, at_quantiles, over_time};
use super::{Report, Second};
use crate::Failure;
use crate::common::{escaped, grouped, grouped_rate};
use std::fmt::Write;

const STYLE: &str = "
body { font: 15px/1.5 system-ui, sans-serif; color: #1f2328; margin: 2rem auto; max-width: 900px; padding: 0 1rem; }
h1 { font-size: 1.6rem; margin-bottom: 0; } h2 { font-size: 1.1rem; margin: 2rem 0 .3rem; }
table { border-collapse: collapse; margin: .6rem 0; } td, th { padding: .2rem .9rem .2rem 0; text-align: right; }
th { font-weight: 600; border-bottom: 1px solid #d0d7de; } td:first-child, th:first-child { text-align: left; }
.good { color: #1a7f37; } .bad { color: #b3261e; font-weight: 600; } .dim { color: #656d76; }
code { background: #f6f8fa; padding: .15rem .35rem; border-radius: 4px; word-break: break-all; }
.tiles { display: flex; flex-wrap: wrap; gap: .8rem; margin: 1rem 0; }
.tile { border: 1px solid #d0d7de; border-radius: 8px; padding: .6rem 1rem; min-width: 8rem; }
.tile b { display: block; font-size: 1.35rem; } svg { max-width: 100%; height: auto; }";

/// Renders the page.
pub fn page(report: &Report) -> Result<String, Failure> {
    let mut page = String::new();
    write!(
        page,
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>\
         <title>{} · icefarm-load</title><style>{STYLE}</style><h1>{}</h1><p>{}</p><p class=dim>{} players, {:.1} s measured \
         behind {:.0} s of warm-up, seed {}</p>",
        escaped(&report.profile),
        escaped(&report.profile),
        escaped(&report.about),
        grouped(report.players.into()),
        report.duration_s,
        report.warm_up_s,
        report.seed
    )?;
    verdict(&mut page, report)?;
    tiles(&mut page, report)?;
    latencies(&mut page, report)?;
    charts(&mut page, report)?;
    counts(&mut page, report)?;
    origin(&mut page, report)?;
    Ok(page)
}

fn verdict(page: &mut String, report: &Report) -> Result<(), Failure> {
    let checked = report.checked;
    if report.wrong_answers == 0 {
        write!(
            page,
            "<p class=good>No wrong answer. Every one was held against what the generator knew; in the end {} fields were \
             read again, and an order was found for {} operations on contested fields.</p>",
            grouped(checked.fields as u64),
            grouped(checked.contested_operations as u64)
        )?;
    } else {
        write!(
            page,
            "<p class=bad>{} WRONG ANSWERS. The figures below are worth nothing.</p><ul>",
            report.wrong_answers
        )?;
        for description in &report.wrong {
            write!(page, "<li><pre>{}</pre>", escaped(description))?;
        }
        page.push_str("</ul>");
    }
    for missed in &report.missed {
        write!(page, "<p class=bad>Missed: {}</p>", escaped(missed))?;
    }
    if report.saturated {
        write!(
            page,
            "<p class=bad>The generator could not keep up (it began {:.1} ms late, p99): this measures it, not the \
             cluster.</p>",
            report.generator_late_p99_ms
        )?;
    }
    if let Some(why) = &report.unchecked {
        write!(page, "<p class=bad>What was claimed could not be looked at again: {}</p>", escaped(why))?;
    }
    if report.interrupted {
        page.push_str("<p class=bad>Ended early.</p>");
    }
    Ok(())
}

fn tiles(page: &mut String, report: &Report) -> Result<(), Failure> {
    page.push_str("<div class=tiles>");
    let mut tile = |name: &str, value: String| write!(page, "<div class=tile><b>{value}</b>{name}</div>");
    let all = report.latency_ms.get("all");
    let (p50, p99) = all.map_or((0.0, 0.0), |all| (all.p50, all.p99));
    let unanswered: u64 = report.errors.values().sum();
    tile("answered a second", grouped_rate(report.throughput_per_s))?;
    tile("p50", format!("{p50:.2} ms"))?;
    tile("p99", format!("{p99:.2} ms"))?;
    tile("unanswered", grouped(unanswered))?;
    if let Some(staleness) = &report.staleness_ms {
        tile("of weaker reads stale", format!("{:.2} %", staleness.stale_share * 1e2))?;
    }
    if let Some(servers) = report.cpu_s_per_1000.servers {
        tile("CPU s per 1,000, servers", format!("{servers:.4}"))?;
    }
    page.push_str("</div>");
    Ok(())
}

fn latencies(page: &mut String, report: &Report) -> Result<(), Failure> {
    page.push_str(
        "<h2>Latency</h2><p class=dim>Milliseconds from when a player was due to act, whether or not the generator or the \
         cluster was ready for it.</p><table><tr><th><th>count<th>p50<th>p99<th>p99.9<th>max</tr>",
    );
    for (word, latency) in &report.latency_ms {
        write!(
            page,
            "<tr><td>{word}<td>{}<td>{:.2}<td>{:.2}<td>{:.2}<td>{:.2}</tr>",
            grouped(latency.count),
            latency.p50,
            latency.p99,
            latency.p999,
            latency.max
        )?;
    }
    page.push_str("</table>");
    if report.groups.is_empty() {
        return Ok(());
    }
    page.push_str(
        "<h2>Groups</h2><table><tr><th><th>players<th>answered a second<th>p50<th>p99<th>p99.9<th>unanswered</tr>",
    );
    for group in &report.groups {
        write!(
            page,
            "<tr><td>{}<td>{}<td>{:.0}<td>{:.2}<td>{:.2}<td>{:.2}<td>{}</tr>",
            escaped(&group.name),
            grouped(group.players.into()),
            group.throughput_per_s,
            group.latency_ms.p50,
            group.latency_ms.p99,
            group.latency_ms.p999,
            grouped(group.errors)
        )?;
    }
    page.push_str("</table>");
    Ok(())
}

fn charts(page: &mut String, report: &Report) -> Result<(), Failure> {
    let line = |of: &dyn Fn(&Second) -> f64| -> Vec<(f64, f64)> {
        let seconds = report.seconds.iter().enumerate();
        seconds.map(|(nth, second)| (nth as f64 + 1.0 - report.warm_up_s, of(second))).collect()
    };
    let mut chart = |title: &str, svg: String| write!(page, "<h2>{title}</h2>{svg}");
    let done = vec![
        Series { name: "answered", points: line(&|second| second.done as f64) },
        Series { name: "unanswered", points: line(&|second| second.errors as f64) },
    ];
    let axes = Axes { x: "seconds", y: "a second", log: false };
    chart("Throughput over time", over_time(report, &axes, &done)?)?;
    if !report.groups.is_empty() {
        let done = |nth: usize| line(&|second| second.groups.get(nth).map_or(0.0, |done| *done as f64));
        let groups = report.groups.iter().enumerate();
        let groups: Vec<_> = groups.map(|(nth, group)| Series { name: &group.name, points: done(nth) }).collect();
        chart("Throughput of each group over time", over_time(report, &axes, &groups)?)?;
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
    chart("Latency over time", over_time(report, &axes, &times)?)?;
    chart("Latency distribution", at_quantiles("ms", "all", &report.quantiles)?)?;
    if report.staleness_ms.is_some() {
        let stale = [Series { name: "stale", points: line(&|second| second.stale_share * 1e2) }];
        let axes = Axes { x: "seconds", y: "% of weaker reads", log: false };
        chart("Stale share over time", over_time(report, &axes, &stale)?)?;
        chart("Staleness distribution", at_quantiles("ms stale", "weaker reads", &report.staleness_quantiles)?)?;
    }
    Ok(())
}

fn counts(page: &mut String, report: &Report) -> Result<(), Failure> {
    page.push_str("<h2>What else was counted</h2><table>");
    let mut row = |name: &str, value: String| write!(page, "<tr><td>{}<td>{value}</tr>", escaped(name));
    for (reason, count) in &report.errors {
        row(&format!("unanswered: {reason}"), grouped(*count))?;
    }
    for (word, count) in &report.rejected {
        row(&format!("rejected by the rules: {word}"), grouped(*count))?;
    }
    row("attempts repeated since a node was overloaded", grouped(report.retries))?;
    if let Some(syncs) = report.syncs_per_claim {
        row("syncs per command, all servers", format!("{syncs:.5}"))?;
    }
    row("generator's CPU s per 1,000", format!("{:.4}", report.cpu_s_per_1000.client))?;
    row("generator began late, p99", format!("{:.3} ms", report.generator_late_p99_ms))?;
    row("generator's memory for each player", format!("{} B", report.bytes_per_player))?;
    if let Some(staleness) = &report.staleness_ms {
        row(
            "staleness p50 / p99 / max",
            format!("{:.1} / {:.1} / {:.1} ms", staleness.p50, staleness.p99, staleness.max),
        )?;
        if let Some(bound) = staleness.bound_p99 {
            row("bound in receipts, p99", format!("{bound:.1} ms"))?;
        }
    }
    if let Some(sla) = &report.sla {
        row("ranks of the SLA", escaped(&sla.describe()))?;
    }
    for mark in &report.faults {
        row(&format!("at {:.1} s", mark.at_s), escaped(&mark.what))?;
    }
    page.push_str("</table>");
    Ok(())
}

fn origin(page: &mut String, report: &Report) -> Result<(), Failure> {
    let hardware = &report.hardware;
    let versions: Vec<String> = report.versions.iter().map(|(what, version)| format!("{what} {version}")).collect();
    let memory = hardware.memory_bytes as f64 / f64::from(1_u32 << 30);
    let shared = match report.servers_beside {
        Some(true) => " Servers and generator shared it.",
        Some(false) => " That is the generator's machine; servers ran elsewhere.",
        None => "",
    };
    write!(
        page,
        "<h2>Where, and how again</h2><p>{} × {}, {memory:.0} GiB, Linux {}; {}.{shared}</p>\
         <p><code>{}</code></p></html>",
        hardware.cores,
        escaped(&hardware.cpu),
        escaped(&hardware.kernel),
        escaped(&versions.join(", ")),
        escaped(&report.command)
    )?;
    Ok(())
}
