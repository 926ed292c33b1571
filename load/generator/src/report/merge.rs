//! The command `merge`: combines the reports of generators that shared a run.
//!
//! Latencies and staleness come from the histograms, so their quantiles are those of all players. Only a second's staleness, and the
//! generators' own delays, are the highest of any part.

use super::{
    Cpu, HDR, Latency, MORE, NOT_BEGUN, PerPlayer, Report, histograms, latency, quantiles, stale_quantiles, staleness,
};
use crate::args::MergeArgs;
use crate::common::stats::Distribution;
use crate::profile::ActionKind;
use crate::run::results::Second;
use crate::{Failure, Missed, Usage};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Reads the parts, and writes the whole.
pub fn run(args: &MergeArgs) -> Result<(), Failure> {
    let whole = whole(&args.parts)?;
    fs::create_dir_all(&args.out).map_err(|error| format!("cannot make {}: {error}", args.out.display()))?;
    whole.write_pages(&args.out)?;
    say!("{}", whole.summary());
    say!("report: {}", args.out.join("report.html").display());
    whole.verdict(whole.interrupted.then(|| Missed("a part was ended early".to_owned()).into()), "a generator")
}

fn whole(parts: &[PathBuf]) -> Result<Report, Failure> {
    // The log of a run with one part has no histograms, and needs none.
    if let [log] = parts
        && let Some(Ok([only])) = reports_in_log(log).map(<[_; 1]>::try_from)
        && only.part.is_none_or(|(_, of)| of == 1)
    {
        return Ok(only);
    }

    let mistake = |error: Failure| Failure::from(Usage(error.to_string()));
    let (mut latencies, mut more) = (BTreeMap::new(), BTreeMap::new());
    let mut reports = Vec::new();
    for part in parts {
        reports.extend(read(part, &mut latencies, &mut more).map_err(mistake)?);
    }
    Ok(merged(reports, &latencies, &more).map_err(|problem| Usage(problem.to_owned()))?)
}

/// Parts that began within this time ran together, in milliseconds: clocks may differ by a part of it.
const TOGETHER_MS: u64 = 1_000;

type Histograms = BTreeMap<String, Distribution>;

/// The reports in a folder, a report's file, or the output of several `run --json`. Adds their histograms to the known ones.
fn read(path: &Path, latencies: &mut Histograms, more: &mut Histograms) -> Result<Vec<Report>, Failure> {
    let mut reports = Report::read(path).map(|one| vec![one]).or_else(|failure| reports_in_log(path).ok_or(failure))?;
    for report in &mut reports {
        if let Some((nth, of @ 2..)) = report.part {
            report.missed.iter_mut().for_each(|missed| *missed = format!("{missed} (part {nth}/{of})"));
        }

        // Releases up to 0.4 have the histograms only in files of their own.
        if report.histograms.is_empty() {
            histograms::add(&path.join(HDR), latencies)?;
            histograms::add(&path.join(MORE), more)?;
        }

        for (tag, packed) in std::mem::take(&mut report.histograms) {
            let histogram =
                packed.unpack().ok_or_else(|| format!("{}: the histogram of {tag} is damaged", path.display()))?;
            let is_action = ActionKind::ALL.iter().any(|kind| kind.word() == tag);
            let known = if is_action { &mut *latencies } else { &mut *more };
            known.entry(tag).or_default().add(&histogram);
        }
    }
    Ok(reports)
}

/// The lines that are reports; `None` if there is none. A log has the lines of progress between them.
fn reports_in_log(path: &Path) -> Option<Vec<Report>> {
    let text = world::text::decode(fs::read(path).ok()?).ok()?;
    let reports = text.lines().filter_map(|line| serde_json::from_str(&line[line.find('{')?..]).ok());
    Some(reports.collect::<Vec<_>>()).filter(|reports| !reports.is_empty())
}

/// The p50, p99 and p99.9 of one second over all parts; `None` if a part lacks its histogram.
fn quantiles_of_second(reports: &[Report], nth: usize) -> Option<[f64; 3]> {
    let mut all = Distribution::of_times();
    for second in reports.iter().filter_map(|report| report.seconds.get(nth)) {
        all.add(&second.histogram.as_ref()?.unpack()?);
    }
    Some([0.5, 0.99, 0.999].map(|quantile| all.ms(quantile)))
}

/// The report of the whole run, or why these are not the parts of one.
fn merged(reports: Vec<Report>, latencies: &Histograms, more: &Histograms) -> Result<Report, &'static str> {
    // (Older reports do not say which part they are.)
    let mut known: Vec<(u32, u32)> = reports.iter().filter_map(|report| report.part).collect();
    known.sort_unstable();
    let count = reports.len();
    let seconds = reports.iter().map(|report| report.seconds.len()).max().unwrap_or(0);
    let by_second: Vec<_> = (0..seconds).map(|nth| quantiles_of_second(&reports, nth)).collect();

    let mut parts = reports.into_iter();
    let mut whole = parts.next().ok_or("there is no report")?;
    whole.part = None;
    let mut generators = 1;
    for part in parts {
        if (&part.profile, part.seed, part.players) != (&whole.profile, whole.seed, whole.players) {
            return Err("these reports are not of the same run: its parts have the same profile, seed and players");
        }
        if part.command == whole.command {
            return Err("two of these reports are of the same part");
        }
        let apart = part.began_ms.zip(whole.began_ms).map_or(0, |(one, other)| one.abs_diff(other));
        if apart > TOGETHER_MS {
            return Err("the parts did not run together, so their rates do not add up: see --start-at");
        }
        generators += 1;
        add(&mut whole, part, f64::from(generators));
    }
    if known.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err("two of these reports are of the same part");
    }
    if known.iter().any(|(_, of)| *of as usize != count) {
        return Err("these are not all parts of the run");
    }
    let mut all = Distribution::of_times();
    // (Older parts do not say which actions never began.)
    for times in latencies.values().chain(more.get(NOT_BEGUN)) {
        all.add(times.histogram());
    }
    whole.latency_ms = latencies.iter().map(|(word, times)| (word.clone(), latency(times))).collect();
    whole.latency_ms.insert("all".to_owned(), latency(&all));
    whole.quantiles = quantiles(&all);
    let of = |word: String, known: Latency| more.get(&word).map_or(known, latency);
    for (nth, group) in whole.groups.iter_mut().enumerate() {
        group.latency_ms = of(format!("group{nth}"), group.latency_ms);
    }
    for (nth, storm) in whole.storms.iter_mut().enumerate() {
        storm.back_ms = of(format!("storm{nth}"), storm.back_ms);
    }
    if let (Some(stale), Some(times), Some(bounds)) =
        (&mut whole.staleness_ms, more.get("staleness"), more.get("bounds"))
    {
        *stale = staleness(times, bounds, stale.stale_share, stale.reads);
        whole.staleness_quantiles = stale_quantiles(times);
    }
    if let Some(crowd) = &mut whole.crowd {
        crowd.neighbour_ms = of("neighbour".to_owned(), crowd.neighbour_ms);
    }
    if let Some((per_player, steps)) = whole.per_player.as_mut().zip(more.get("steps")) {
        per_player.p50 = steps.histogram().value_at_quantile(0.5);
    }

    for (Second { p50_ms, p99_ms, p999_ms, histogram, .. }, exact) in whole.seconds.iter_mut().zip(by_second) {
        *histogram = None;
        if let Some(exact) = exact {
            [*p50_ms, *p99_ms, *p999_ms] = exact;
        }
    }
    Ok(whole)
}

/// Adds what another generator has found. It is the one with this number, counted from 1.
fn add(whole: &mut Report, mut part: Report, nth: f64) {
    // (Not all actions: those that never began have latencies too.)
    let answers = |report: &Report| report.throughput_per_s * report.duration_s;
    let writes = |report: &Report| {
        let kinds = ActionKind::ALL.iter().filter(|kind| kind.is_write());
        kinds.filter_map(|kind| report.latency_ms.get(kind.word())).map(|latency| latency.count).sum::<u64>() as f64
    };
    // The mean of a figure that is per answer, or per command.
    let mean = |a: f64, b: f64, weigh: &dyn Fn(&Report) -> f64| {
        let (own, other) = (weigh(whole), weigh(&part));
        (a * own + b * other) / (own + other).max(1.0)
    };
    let both = |a: Option<f64>, b: Option<f64>, weigh| a.zip(b).map(|(a, b)| mean(a, b, weigh));
    let cpu = Cpu {
        servers: both(whole.cpu_s_per_1000.servers, part.cpu_s_per_1000.servers, &answers),
        client: mean(whole.cpu_s_per_1000.client, part.cpu_s_per_1000.client, &answers),
    };
    let syncs = both(whole.syncs_per_claim, part.syncs_per_claim, &writes);
    if let (Some(own), Some(other)) = (&mut whole.staleness_ms, &part.staleness_ms) {
        let stale = own.stale_share * own.reads as f64 + other.stale_share * other.reads as f64;
        own.reads += other.reads;
        own.stale_share = stale / (own.reads as f64).max(1.0);
    } else {
        whole.staleness_ms = whole.staleness_ms.or(part.staleness_ms);
    }
    (whole.cpu_s_per_1000, whole.syncs_per_claim) = (cpu, syncs);
    for (word, latency) in part.latency_ms {
        // The quantiles follow from the histograms, once all parts are there.
        whole.latency_ms.entry(word).or_insert(Latency { count: 0, ..latency }).count += latency.count;
    }

    // One part may have been shorter. The whole lasts as long as the longest, and its rates are of that time.
    let durations = [whole.duration_s, part.duration_s];
    whole.duration_s = whole.duration_s.max(part.duration_s);
    let [own_share, other_share] = durations.map(|seconds| seconds / whole.duration_s.max(f64::MIN_POSITIVE));
    let rate = |own: f64, other: f64| own * own_share + other * other_share;
    whole.throughput_per_s = rate(whole.throughput_per_s, part.throughput_per_s);

    let mut counts = vec![(&mut whole.errors, part.errors), (&mut whole.rejected, part.rejected)];
    if let Some((own, other)) = whole.crowd.as_mut().zip(part.crowd) {
        counts.extend([(&mut own.requests, other.requests), (&mut own.failed_attempts, other.failed_attempts)]);
    }
    for (sum, more) in counts {
        for (word, count) in more {
            *sum.entry(word).or_default() += count;
        }
    }
    if let (Some(own), Some(other)) = (&mut whole.sla, &part.sla) {
        own.add(other);
    }
    whole.retries += part.retries;
    whole.wrong_answers += part.wrong_answers;
    whole.wrong.extend(part.wrong);
    whole.unchecked = whole.unchecked.take().or(part.unchecked);
    whole.servers_beside = whole.servers_beside.zip(part.servers_beside).map(|(own, other)| own && other);
    whole.checked.fields += part.checked.fields;
    whole.checked.contested_operations += part.checked.contested_operations;
    whole.checked.wallets += part.checked.wallets;
    whole.generator_late_p99_ms = whole.generator_late_p99_ms.max(part.generator_late_p99_ms);
    whole.held_up_p99_ms = whole.held_up_p99_ms.max(part.held_up_p99_ms);
    if let (Some(own), Some(other)) = (&mut whole.per_player, part.per_player) {
        // Each generator plays as many players as any other.
        let so_far = |own: f64, other: f64| own + (other - own) / nth;
        *own = PerPlayer {
            active: so_far(own.active, other.active),
            mean: so_far(own.mean, other.mean),
            p50: own.p50.max(other.p50),
            max: own.max.max(other.max),
        };
    }
    whole.saturated |= part.saturated;
    whole.interrupted |= part.interrupted;
    whole.bytes_per_player = whole.bytes_per_player.max(part.bytes_per_player);
    for (own, other) in whole.groups.iter_mut().zip(part.groups) {
        own.players += other.players;
        own.throughput_per_s = rate(own.throughput_per_s, other.throughput_per_s);
        own.errors += other.errors;
    }
    for (own, other) in whole.storms.iter_mut().zip(part.storms) {
        own.players += other.players;
    }
    // One generator may have gone on for longer.
    let both = whole.seconds.len().min(part.seconds.len());
    let rest = part.seconds.split_off(both);
    for (own, other) in whole.seconds.iter_mut().zip(part.seconds) {
        own.done += other.done;
        own.errors += other.errors;
        own.online = own.online.zip(other.online).map(|(own, other)| own + other);
        own.in_flight += other.in_flight;
        own.p50_ms = own.p50_ms.max(other.p50_ms);
        own.p99_ms = own.p99_ms.max(other.p99_ms);
        own.p999_ms = own.p999_ms.max(other.p999_ms);
        own.stale_share = own.stale_share.max(other.stale_share);
        own.staleness_p99_ms = own.staleness_p99_ms.max(other.staleness_p99_ms);
        own.groups.iter_mut().zip(other.groups).for_each(|(own, other)| *own += other);
    }
    whole.seconds.extend(rest);
    whole.missed.extend(part.missed);
    whole.command = format!("{}\n{}", whole.command, part.command);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NoAnswer;
    use crate::report::example::part;
    use std::time::Duration;

    const MS: Duration = Duration::from_millis(1);

    fn merged_of(reports: Vec<Report>) -> Result<Report, &'static str> {
        let mut times = Distribution::of_times();
        times.note(MS);
        merged(reports, &[("claim".to_owned(), times)].into(), &Histograms::new())
    }

    #[test]
    fn what_only_one_generator_has_seen_is_in_the_whole() {
        let mut other = part(2, 300, 5);
        other.syncs_per_claim = Some(2.0);
        other.staleness_ms = Some(staleness(&Distribution::of_times(), &Distribution::of_times(), 0.5, 4));
        let whole = merged_of(vec![part(1, 100, 3), other]).unwrap();
        assert_eq!((whole.seconds.len(), whole.seconds[2].done, whole.seconds[4].done), (5, 2, 1));
        assert_eq!(whole.staleness_ms.map(|staleness| staleness.reads), Some(4));
        assert!((whole.syncs_per_claim.unwrap() - 1.75).abs() < 1e-9, "{:?}", whole.syncs_per_claim);
    }

    #[test]
    fn the_rate_of_the_whole_is_its_answers_over_the_longest_duration() {
        let long = Report { duration_s: 20.0, ..part(2, 10, 20) };
        let whole = merged_of(vec![Report { duration_s: 2.0, ..part(1, 10, 2) }, long]).unwrap();
        assert!((whole.throughput_per_s - 11.0).abs() < 1e-9, "{}", whole.throughput_per_s);
    }

    #[test]
    fn what_never_began_is_among_all_actions_of_the_whole() {
        let (mut claims, mut not_begun) = (Distribution::of_times(), Distribution::of_times());
        claims.note(MS);
        not_begun.note(5_000 * MS);
        let latencies = [("claim".to_owned(), claims)].into();
        let more = [(NOT_BEGUN.to_owned(), not_begun)].into();
        let whole = merged(vec![part(1, 1, 1), part(2, 1, 1)], &latencies, &more).unwrap();
        let (all, claim) = (whole.latency_ms["all"], whole.latency_ms["claim"]);
        assert_eq!((all.count, claim.count), (2, 1));
        assert!(all.max > 4_900.0 && claim.max < 2.0, "{all:?} {claim:?}");
    }

    #[test]
    fn a_merge_needs_each_part_exactly_once() {
        let mut third = part(2, 1, 1);
        third.part = Some((2, 3));
        let mut again = part(1, 1, 1);
        "elsewhere".clone_into(&mut again.command);
        for (other, expected) in [(third, "not all parts"), (again, "the same part")] {
            assert!(merged_of(vec![part(1, 1, 1), other]).is_err_and(|why| why.contains(expected)), "{expected}");
        }
    }

    #[test]
    fn a_merge_fails_like_its_unchecked_part() {
        let folder = harness::TempDir::new("merge").unwrap();
        let mut other = part(2, 1, 1);
        other.unchecked = Some("n1 is down".to_owned());
        other.missed = vec!["it was slow".to_owned()];
        let mut times = Distribution::of_times();
        times.note(MS);
        let parts = [("1", part(1, 1, 1)), ("2", other)].map(|(name, report)| {
            let own = folder.path().join(name);
            fs::create_dir_all(&own).unwrap();
            report.write_pages(&own).unwrap();
            for file in [HDR, MORE] {
                let log = histograms::write([("claim".to_owned(), &times)].into_iter(), MS).unwrap();
                fs::write(own.join(file), log).unwrap();
            }
            own
        });
        let ended = run(&MergeArgs { parts: parts.into(), out: folder.path().join("whole") });

        assert!(ended.as_ref().is_err_and(|failure| failure.is::<NoAnswer>()), "{ended:?}");
    }

    #[test]
    fn the_median_of_a_second_is_that_of_all_players_and_not_of_the_slowest_part() {
        let parts = [(1, 90, 1), (2, 10, 500)].map(|(nth, count, ms)| {
            let mut times = Distribution::of_times();
            times.note_many(std::time::Duration::from_millis(ms), count);
            let mut report = part(nth, count, 1);
            report.seconds[0].p50_ms = times.ms(0.5);
            report.seconds[0].histogram = Some(crate::packed::Packed::new(&times));
            report
        });

        let second = merged(parts.into(), &Histograms::new(), &Histograms::new()).unwrap().seconds.remove(0);
        assert!(second.p50_ms < 1.1 && second.p99_ms > 499.0, "{second:?}");
    }
}
