//! The report as a few lines of text for the terminal.

use super::{Checked, GroupRow, Latency, PerPlayer, Report, Staleness, StormRow};
use crate::common::{grouped, grouped_rate};
use crate::table::{Table, list};

impl Report {
    /// A summary of a few lines for the terminal.
    pub fn summary(&self) -> String {
        let mut lines = vec![format!(
            "{}: {} players, {:.1} s measured, {} answered a second",
            self.profile,
            grouped(self.players.into()),
            self.duration_s,
            grouped_rate(self.throughput_per_s)
        )];
        if let Some(PerPlayer { active, mean, p50, max }) = self.per_player {
            let active = active * 1e2;
            lines.push(format!("{active:.1} % of the players did something: {mean:.1} actions on average, {p50} the median, {max} the most"));
        }
        lines.push(self.latencies().to_string());
        if !self.groups.is_empty() {
            lines.push(self.group_latencies().to_string());
        }
        for StormRow { at_s, players, back_ms: Latency { count, p50, p99, max, .. } } in &self.storms {
            let [players, back] = [u64::from(*players), *count].map(grouped);
            lines.push(format!(
                "at {at_s:.0} s {players} players lost their connections, and {back} came back: half of these after {p50:.0} ms, 99 of 100 after {p99:.0} ms, all after {max:.0} ms"
            ));
        }
        if let Some(Staleness { p99, max, stale_share, reads, .. }) = &self.staleness_ms {
            let (reads, share) = (grouped(*reads), stale_share * 1e2);
            lines.push(format!("weaker reads: {reads}, {share:.2} % of them stale, p99 {p99:.1} ms, max {max:.1} ms"));
        }
        lines.extend(self.sla.iter().map(|sla| format!("ranks of the SLA: {}", sla.describe())));
        let servers = self.cpu_s_per_1000.servers.map_or("?".to_owned(), |servers| format!("{servers:.4}"));
        lines.push(format!("CPU s per 1,000: servers {servers}, generator {:.4}", self.cpu_s_per_1000.client));
        lines.push(format!("unanswered: {}; retried: {}", list(&self.errors), self.retries));
        if let Some(crowd) = &self.crowd {
            lines.push(format!("failed attempts: {}", list(&crowd.failed_attempts)));
        }
        if !self.rejected.is_empty() {
            lines.push(format!("rejected by the rules: {}", list(&self.rejected)));
        }
        let Checked { fields, contested_operations, wallets } = self.checked;
        let counted = if wallets > 0 { format!(", counted the acorns of {wallets} players") } else { String::new() };
        lines.push(format!(
            "wrong answers: {} (looked again at {fields} fields, ordered {contested_operations} contested operations{counted})",
            self.wrong_answers
        ));
        lines.extend(self.wrong.iter().map(|description| format!("WRONG: {description}")));
        if self.saturated {
            let late = self.generator_late_p99_ms;
            lines.push(format!(
                "the generator could not keep up (it began {late:.1} ms late, p99): this measures it, not the cluster"
            ));
        }
        if let Some(why) = &self.unchecked {
            lines.push(format!("what was claimed could not be looked at again: {why}"));
        }
        if self.interrupted {
            lines.push("ended early: what was claimed has not been looked at again".to_owned());
        }
        lines.extend(self.missed.iter().map(|missed| format!("MISSED: {missed}")));
        lines.join("\n")
    }

    pub(super) fn latencies(&self) -> Table {
        let mut table = Table::new(["", "count", "p50 ms", "p99 ms", "p99.9 ms", "max ms"]);
        let neighbour = self.crowd.iter().map(|crowd| ("on a neighbour's screen", &crowd.neighbour_ms));
        for (word, times) in self.latency_ms.iter().map(|(word, times)| (word.as_str(), times)).chain(neighbour) {
            let [p50, p99, p999, max] = [times.p50, times.p99, times.p999, times.max].map(|ms| format!("{ms:.2}"));
            table.row(word, [grouped(times.count), p50, p99, p999, max]);
        }
        table
    }

    pub(super) fn group_latencies(&self) -> Table {
        let mut table = Table::new(["", "players", "answered a second", "p50 ms", "p99 ms", "p99.9 ms", "unanswered"]);
        for &GroupRow { ref name, players, throughput_per_s, latency_ms, errors } in &self.groups {
            let [p50, p99, p999] = [latency_ms.p50, latency_ms.p99, latency_ms.p999].map(|ms| format!("{ms:.2}"));
            table.row(name, [grouped(players.into()), grouped_rate(throughput_per_s), p50, p99, p999, grouped(errors)]);
        }
        table
    }
}
