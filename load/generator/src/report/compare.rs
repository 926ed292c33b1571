//! The command `compare`: two reports side by side, optionally as a regression check.

use super::Report;
use crate::args::CompareArgs;
use crate::profile::{Rate, Share};
use crate::progress::share;
use crate::{Failure, Missed, Usage};
use serde::Serialize;

/// Names of figures that have limits.
const THROUGHPUT: &str = "answered a second";
const CPU: &str = "servers CPU s per 1,000";
const P99: &str = " p99 ms";
const ALL_P99: &str = "all p99 ms";
/// The row counts the syncs of all commands; scripts rely on this name.
const SYNCS: &str = "syncs per claim";
const UNANSWERED: &str = "unanswered share";

/// One figure of both runs.
#[derive(Debug, Serialize)]
struct Row {
    what: String,
    a: Option<f64>,
    b: Option<f64>,
    /// The ratio of b to a.
    ratio: Option<f64>,
}

/// Prints the figures of both runs, and their ratios. If there are limits, both runs must be worth comparing.
pub fn run(args: &CompareArgs) -> Result<(), Failure> {
    let read = |path| Report::read(path).map_err(|error| Failure::from(Usage(error.to_string())));
    let (a, b) = (read(&args.a)?, read(&args.b)?);
    let rows = rows(&a, &b);
    show(args, &a, &b, &rows)?;
    let mut worse = worse(args, &rows);
    if is_check(args) {
        worse.extend(flaws("A", &a).chain(flaws("B", &b)));
    }
    if worse.is_empty() { Ok(()) } else { Err(Missed(worse.join("; ")).into()) }
}

fn show(args: &CompareArgs, a: &Report, b: &Report, rows: &[Row]) -> Result<(), Failure> {
    if args.json {
        say!("{}", serde_json::json!({ "a": a.command, "b": b.command, "rows": serde_json::to_value(rows)? }));
        return Ok(());
    }
    say!("A: {}\nB: {}", a.command, b.command);
    if a.profile != b.profile || a.hardware.cpu != b.hardware.cpu || a.hardware.cores != b.hardware.cores {
        say!("(not the same profile on the same machine: the ratios say little)");
    }
    say!("{:<26} {:>14} {:>14} {:>9}", "", "A", "B", "B / A");
    let cell = |value: Option<f64>| value.map_or("-".to_owned(), |value| format!("{value:.4}"));
    for Row { what, a, b, ratio } in rows {
        let what = if what == SYNCS { "syncs per command" } else { what };
        say!("{what:<26} {:>14} {:>14} {:>9}", cell(*a), cell(*b), cell(*ratio));
    }
    Ok(())
}

/// Whether there are any limits.
fn is_check(args: &CompareArgs) -> bool {
    let CompareArgs { min_throughput, max_p99, max_cpu, max_unanswered, .. } = args;
    [min_throughput, max_p99, max_cpu].into_iter().any(Option::is_some) || max_unanswered.is_some()
}

/// The reasons why a report is not a valid measurement of its cluster.
fn flaws(name: &str, report: &Report) -> impl Iterator<Item = String> {
    let Report { wrong_answers, saturated, interrupted, ref unchecked, .. } = *report;
    let flaws = [
        (wrong_answers > 0).then(|| format!("{name} has wrong answers: {wrong_answers}")),
        saturated.then(|| format!("{name} is of a generator that could not keep up")),
        interrupted.then(|| format!("{name} was ended early")),
        unchecked.as_ref().map(|why| format!("{name} could not be checked at its end: {why}")),
    ];
    flaws.into_iter().flatten()
}

/// The figures that are beyond the limits on the command line.
fn worse(args: &CompareArgs, rows: &[Row]) -> Vec<String> {
    let beyond = |Row { what, ratio, b, .. }: &Row| {
        if what == UNANSWERED {
            let Share(most) = args.max_unanswered?;
            return match *b {
                Some(share) if share <= most => None,
                Some(share) => Some(format!("{what}: {share:.6}, and the limit is {most}")),
                None => Some(format!("{what}: nothing was asked, and there is a limit")),
            };
        }
        let limit = |limit: Option<Rate>| limit.map(|limit| limit.0);
        let (least, most) = match what.as_str() {
            THROUGHPUT => (limit(args.min_throughput), None),
            CPU => (None, limit(args.max_cpu)),
            what if what.ends_with(P99) && !what.starts_with("staleness") => (None, limit(args.max_p99)),
            _ => (None, None),
        };
        let limited = least.or(most).is_some();
        let Some(ratio) = *ratio else {
            // A rare action may be missing from a short run. Without these figures nothing is known to be good.
            let needed = limited && matches!(what.as_str(), THROUGHPUT | CPU | ALL_P99);
            return needed.then(|| format!("{what}: a report has no such figure, and there is a limit"));
        };
        let beyond = least.filter(|least| ratio < *least).or(most.filter(|most| ratio > *most))?;
        Some(format!("{what}: {ratio:.2} times, and the limit is {beyond}"))
    };
    rows.iter().filter_map(beyond).collect()
}

fn rows(a: &Report, b: &Report) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut row = |what: String, of: &dyn Fn(&Report) -> Option<f64>| {
        let (a, b) = (of(a), of(b));
        let ratio = a.zip(b).filter(|(a, _)| *a != 0.0).map(|(a, b)| b / a);
        rows.push(Row { what, a, b, ratio });
    };
    row(THROUGHPUT.to_owned(), &|report| Some(report.throughput_per_s));
    let mut words: Vec<&String> = a.latency_ms.keys().chain(b.latency_ms.keys()).collect();
    words.sort();
    words.dedup();
    for word in words {
        // A latency without samples must not count as zero.
        let of = |report: &Report| report.latency_ms.get(word).copied().filter(|latency| latency.count > 0);
        row(format!("{word} p50 ms"), &|report| of(report).map(|latency| latency.p50));
        row(format!("{word}{P99}"), &|report| of(report).map(|latency| latency.p99));
        row(format!("{word} p99.9 ms"), &|report| of(report).map(|latency| latency.p999));
    }
    let count = |count: u64| Some(count as f64);
    let unanswered = |report: &Report| report.errors.values().sum();
    row("unanswered".to_owned(), &|report| count(unanswered(report)));
    row(UNANSWERED.to_owned(), &|report| {
        let all = report.latency_ms.get("all").filter(|all| all.count > 0)?;
        Some(share(unanswered(report), all.count))
    });
    row("retries".to_owned(), &|report| count(report.retries));
    row("wrong answers".to_owned(), &|report| count(report.wrong_answers));
    row("stale share".to_owned(), &|report| report.staleness_ms.as_ref().map(|staleness| staleness.stale_share));
    row("staleness p99 ms".to_owned(), &|report| report.staleness_ms.as_ref().map(|staleness| staleness.p99));
    row(CPU.to_owned(), &|report| report.cpu_s_per_1000.servers);
    row("generator CPU s per 1,000".to_owned(), &|report| Some(report.cpu_s_per_1000.client));
    row(SYNCS.to_owned(), &|report| report.syncs_per_claim);
    rows
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::example::part;

    type Flaw = fn(&mut Report);

    /// Compares these reports, with limits that the figures themselves meet.
    fn compared(a: &Report, b: &Report, change: fn(&mut CompareArgs)) -> Result<(), Failure> {
        let folder = harness::TempDir::new("compare").unwrap();
        let [a, b] =
            [("a", a), ("b", b)].map(|(name, report)| folder.write(name, serde_json::to_vec(report).unwrap()).unwrap());
        let mut args =
            CompareArgs { a, b, min_throughput: None, max_p99: None, max_cpu: None, max_unanswered: None, json: true };
        change(&mut args);
        run(&args)
    }

    fn misses(ended: Result<(), Failure>, word: &str) -> bool {
        ended.is_err_and(|failure| failure.is::<Missed>() && failure.to_string().contains(word))
    }

    #[test]
    fn a_cluster_that_answers_nothing_is_not_faster_than_one_that_does() {
        let limit = |args: &mut CompareArgs| args.max_p99 = Some(Rate(1.2));
        assert!(compared(&part(1, 9, 1), &part(1, 9, 1), limit).is_ok());
        assert!(misses(compared(&part(1, 9, 1), &part(1, 0, 1), limit), "no such figure"));
    }

    #[test]
    fn a_flawed_report_meets_no_limit() {
        let good = part(1, 9, 1);
        let flawed: [(Flaw, &str); 4] = [
            (|report| report.wrong_answers = 2, "has wrong answers: 2"),
            (|report| report.saturated = true, "is of a generator that could not keep up"),
            (|report| report.interrupted = true, "was ended early"),
            (|report| report.unchecked = Some("n1 is down".to_owned()), "could not be checked at its end: n1 is down"),
        ];
        for (flaw, expected) in flawed {
            let mut bad = good.clone();
            flaw(&mut bad);
            let limit = |args: &mut CompareArgs| args.min_throughput = Some(Rate(0.5));
            for (name, ended) in [("A", compared(&bad, &good, limit)), ("B", compared(&good, &bad, limit))] {
                assert!(misses(ended, &format!("{name} {expected}")), "{name} {expected}");
            }
            assert!(compared(&good, &bad, |_| {}).is_ok(), "without a limit this only shows figures");
        }
    }

    #[test]
    fn the_second_run_may_leave_only_so_many_actions_unanswered() {
        let (good, mut bad) = (part(1, 1_000, 1), part(1, 1_000, 1));
        bad.errors.insert("timeout".to_owned(), 2);
        assert!(misses(compared(&good, &bad, |args| args.max_unanswered = Some(Share(0.001))), "0.002"));
        assert!(compared(&good, &bad, |args| args.max_unanswered = Some(Share(0.002))).is_ok());
        assert!(compared(&bad, &good, |args| args.max_unanswered = Some(Share(0.0))).is_ok());
        let silent = part(1, 0, 1);
        assert!(misses(compared(&good, &silent, |args| args.max_unanswered = Some(Share(0.5))), "nothing was asked"));
    }
}
