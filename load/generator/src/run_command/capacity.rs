//! Estimates how many players a machine would carry, after a run that was too much for it.

use crate::common::{grouped, grouped_rate};
use crate::report::Report;
use crate::run::Plan;

/// An overloaded machine answers in large batches. Without a queue, it keeps up with about this part of that rate.
const HEADROOM: f64 = 0.4;

/// `None` unless the machine was overloaded, and the profile's rate follows its number of players.
pub fn advice(plan: &Plan, report: &Report) -> Option<String> {
    let follows_players = plan.profile.groups.iter().all(|group| group.arrival.every.is_some());
    let is_one_machine = plan.part.of == 1 && report.servers_beside == Some(true);
    let is_overloaded = report.saturated || report.kept_players_waiting(&plan.profile);
    let asked = plan.profile.rate().filter(|rate| *rate > 0.0 && follows_players && is_one_machine && is_overloaded)?;

    let players = carried(report.players, report.throughput_per_s / asked)?;
    Some(format!(
        "This machine answered {} of {} actions a second. It would carry about {} players:\n  {}",
        grouped_rate(report.throughput_per_s),
        grouped_rate(asked),
        grouped(players),
        with_players(std::env::args(), players)
    ))
}

/// Rounded down to two digits.
fn carried(players: u32, answered_share: f64) -> Option<u64> {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of a count")]
    let exact = (f64::from(players) * answered_share.min(1.0) * HEADROOM) as u64;
    let unit = 10_u64.pow(exact.checked_ilog10()?.saturating_sub(1));
    Some(exact / unit * unit)
}

/// The command line with another number of players, and without the options that work only once.
fn with_players(mut words: impl Iterator<Item = String>, players: u64) -> String {
    const DROPPED: [&str; 4] = ["--players", "--seed", "--data", "--start-at"];
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        if DROPPED.contains(&word.as_str()) {
            words.next();
        } else if !word.split_once('=').is_some_and(|(option, _)| DROPPED.contains(&option)) {
            let is_plain = word.chars().all(|sign| sign.is_alphanumeric() || "-_./:=,".contains(sign));
            kept.push(if is_plain { word } else { format!("'{}'", word.replace('\'', r"'\''")) });
        }
    }
    format!("{} --players {players}", kept.join(" "))
}

#[test]
fn the_advice_is_a_round_number_in_the_same_command() {
    assert_eq!([0.0, 0.777, 1.2].map(|share| carried(2_000_000, share)), [None, Some(620_000), Some(800_000)]);

    let words = ["load", "run", "my day.toml", "--players", "9", "--seed=1", "--plain"].map(str::to_owned);
    assert_eq!(with_players(words.into_iter(), 5), "load run 'my day.toml' --plain --players 5");
}
