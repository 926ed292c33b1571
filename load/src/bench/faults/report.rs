//! The figures of a fault, whether they are within the limits, and their tables.

use super::kinds::Fault;
use super::monitor::{Readiness, Signs, Warning};
use super::players::{Audit, Sent};
use super::stage::Gateway;
use super::viewer::Viewer;
use generator::table::Table;
use generator::{Failure, Missed, WrongAnswer};
use serde::Serialize;
use std::time::Duration;
use tokio::time::Instant;

/// The time that a cluster has to react to a fault.
const GRACE: Duration = Duration::from_secs(5);
/// After that, the limit for a command to succeed, and then for its change to reach a viewer.
const LIMIT: Duration = Duration::from_secs(2);

/// All that a run has recorded.
pub struct Observations {
    /// When the fault began.
    pub began: Instant,
    pub before: Vec<Sent>,
    pub during: Vec<Sent>,
    pub healed: Vec<Sent>,
    pub audit: Audit,
    pub gateways: Vec<Gateway>,
    /// In the order of the gateways.
    pub viewers: Vec<Viewer>,
    pub signs: Signs,
}

#[derive(Debug, Serialize)]
pub struct Report {
    fault: &'static str,
    /// Whether `overall` is within the limits.
    met: bool,
    #[serde(flatten)]
    audit: Audit,
    /// Of the gateways that have a majority.
    overall: Experience,
    gateways: Vec<AtGateway>,
    warnings: Vec<Warning>,
}

#[derive(Debug, Serialize)]
struct AtGateway {
    gateway: String,
    has_majority: bool,
    #[serde(flatten)]
    experience: Experience,
    readyz: Readiness,
}

/// What the players and viewers of some gateways have noticed.
#[derive(Debug, Serialize)]
struct Experience {
    before: Span,
    during: Span,
    /// The part of `during` that follows [`GRACE`].
    from_5_s: Span,
    healed: Span,
    /// When the last command was due that failed or was slow during the fault.
    good_after_s: f64,
}

/// The commands that were due in a span of time.
#[derive(Debug, Default, PartialEq, Serialize)]
struct Span {
    sent: u32,
    failed: u32,
    /// Those that succeeded, but not within [`LIMIT`].
    slow: u32,
    longest_s: f64,
    /// The longest time from an acknowledgement at any gateway until a viewer had the change.
    view_delay_s: f64,
    /// Changes that a viewer never got.
    unseen: u32,
}

impl Span {
    fn note_command(&mut self, sent: &Sent) {
        self.sent += 1;
        self.failed += u32::from(!sent.is_acknowledged);
        self.slow += u32::from(sent.is_acknowledged && sent.wait > LIMIT);
        self.longest_s = self.longest_s.max(sent.wait.as_secs_f64());
    }

    fn note_change(&mut self, sent: &Sent, seen: Option<Instant>) {
        let delay = seen.map(|seen| seen.saturating_duration_since(sent.due + sent.wait));
        self.unseen += u32::from(delay.is_none());
        self.view_delay_s = self.view_delay_s.max(delay.unwrap_or_default().as_secs_f64());
    }

    fn is_within_limits(&self) -> bool {
        self.failed + self.slow + self.unseen == 0 && self.view_delay_s <= LIMIT.as_secs_f64()
    }
}

impl Experience {
    /// `gateways` are positions.
    fn new(observed: &Observations, gateways: &[usize]) -> Self {
        let span = |commands: &[Sent]| {
            let mut span = Span::default();
            for sent in commands {
                if gateways.contains(&sent.gateway) {
                    span.note_command(sent);
                }
                for viewer in gateways.iter().filter(|_| sent.must_be_seen()).map(|nth| &observed.viewers[*nth]) {
                    span.note_change(sent, viewer.saw(sent.field));
                }
            }
            span
        };
        let Observations { began, before, during, healed, .. } = observed;
        let is_bad = |sent: &&Sent| gateways.contains(&sent.gateway) && (!sent.is_acknowledged || sent.wait > LIMIT);
        Self {
            before: span(before),
            during: span(during),
            from_5_s: span(&during[during.partition_point(|sent| sent.due < *began + GRACE)..]),
            healed: span(healed),
            good_after_s: during.iter().rfind(is_bad).map_or(0.0, |sent| (sent.due - *began).as_secs_f64()),
        }
    }

    const HEADINGS: [&str; 10] = [
        "sent",
        "failed",
        "longest s",
        "from 5 s: failed",
        "slow",
        "longest s",
        "view delay s",
        "good after s",
        "healed: failed",
        "longest s",
    ];

    fn cells(&self) -> [String; 10] {
        let Self { during, from_5_s: late, healed, .. } = self;
        let seconds = |seconds: f64| format!("{seconds:.2}");
        [
            during.sent.to_string(),
            during.failed.to_string(),
            seconds(during.longest_s),
            late.failed.to_string(),
            late.slow.to_string(),
            seconds(late.longest_s),
            if late.unseen > 0 { format!("{} unseen", late.unseen) } else { seconds(late.view_delay_s) },
            seconds(self.good_after_s),
            healed.failed.to_string(),
            seconds(healed.longest_s),
        ]
    }
}

impl Report {
    pub fn new(fault: &Fault, observed: &Observations) -> Self {
        let all = || observed.gateways.iter().enumerate();
        let with_majority: Vec<_> = all().filter(|(_, gateway)| gateway.has_majority).map(|(nth, _)| nth).collect();
        let overall = Experience::new(observed, &with_majority);
        let gateways = all().map(|(nth, gateway)| AtGateway {
            gateway: gateway.name.clone(),
            has_majority: gateway.has_majority,
            experience: Experience::new(observed, &[nth]),
            readyz: observed.signs.readiness[nth].clone(),
        });
        Self {
            fault: fault.name,
            met: overall.from_5_s.is_within_limits(),
            audit: observed.audit,
            overall,
            gateways: gateways.collect(),
            warnings: observed.signs.warnings.clone(),
        }
    }

    /// A row for each gateway, and what the operator saw.
    pub fn details(&self) -> String {
        let mut table = Table::new([self.fault].into_iter().chain(Experience::HEADINGS).chain(["not ready"]));
        let mut notes = Vec::new();
        for AtGateway { gateway, has_majority, experience, readyz } in &self.gateways {
            let name = if *has_majority { gateway.clone() } else { format!("{gateway} (no majority)") };
            let unready = format!("{} of {} polls", readyz.unready, readyz.polls);
            table.row(name, experience.cells().into_iter().chain([unready]));
            notes.extend(readyz.first.iter().map(|first| (format!("/readyz of {gateway}"), first)));
        }
        notes.extend(self.warnings.iter().map(|warning| ("status".to_owned(), warning)));
        let notes =
            notes.iter().map(|(source, Warning { at_s, text })| format!("* {source}, at {at_s:.1} s: {text}\n"));
        [format!("{table}\n")].into_iter().chain(notes).collect()
    }
}

/// A row for each fault.
pub fn table(reports: &[Report]) -> Table {
    let headings = ["fault"].into_iter().chain(Experience::HEADINGS);
    let mut table = Table::new(headings.chain(["lost", "doubled", "status warns at s", "limits"]));
    for Report { fault, met, audit, overall, warnings, .. } in reports {
        let warned = warnings.first().map_or_else(|| "never".to_owned(), |first| format!("{:.1}", first.at_s));
        let limits = if *met { "met" } else { "missed" }.to_owned();
        table.row(
            fault,
            overall.cells().into_iter().chain([audit.lost.to_string(), audit.doubled.to_string(), warned, limits]),
        );
    }
    table
}

/// Fails if a command was lost or doubled, or else if a limit was missed.
pub fn verdict(reports: &[Report]) -> Result<(), Failure> {
    let names = |is_bad: fn(&&Report) -> bool| {
        Some(reports.iter().filter(is_bad).map(|report| report.fault).collect::<Vec<_>>().join(", "))
            .filter(|names| !names.is_empty())
    };
    if let Some(faults) = names(|report| report.audit.lost + report.audit.doubled > 0) {
        return Err(WrongAnswer(format!("commands were lost or doubled with {faults}")).into());
    }
    names(|report| !report.met).map_or(Ok(()), |faults| {
        Err(Missed(format!("commands or views failed, or took over {LIMIT:?}, from {GRACE:?} after: {faults}")).into())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::FieldId;

    /// Commands as (gateway, second after the fault, seconds of waiting, acknowledged), outside the view.
    fn observed(commands: &[(usize, u64, u64, bool)]) -> Observations {
        let (began, field) = (Instant::now(), FieldId::new(0, 0).unwrap());
        let sent = |&(gateway, due, wait, is_acknowledged)| {
            let (due, wait) = (began + Duration::from_secs(due), Duration::from_secs(wait));
            Sent { gateway, field, due, wait, is_acknowledged }
        };
        Observations {
            began,
            before: Vec::new(),
            during: commands.iter().map(sent).collect(),
            healed: Vec::new(),
            audit: Audit::default(),
            gateways: Vec::new(),
            viewers: Vec::new(),
            signs: Signs::default(),
        }
    }

    #[test]
    fn only_commands_from_five_seconds_on_at_the_chosen_gateways_count_against_the_limits() {
        let observed =
            observed(&[(0, 1, 10, false), (0, 4, 3, true), (0, 5, 2, true), (1, 5, 3, true), (2, 9, 0, false)]);
        let judged = |gateway| {
            let Experience { from_5_s, good_after_s, .. } = Experience::new(&observed, &[gateway]);
            (from_5_s.is_within_limits(), good_after_s)
        };
        assert_eq!([0, 1, 2].map(judged), [(true, 4.0), (false, 5.0), (false, 9.0)]);
        let expected = Span { sent: 5, failed: 2, slow: 2, longest_s: 10.0, ..Span::default() };
        assert_eq!(Experience::new(&observed, &[0, 1, 2]).during, expected);
    }

    #[test]
    fn a_change_that_is_seen_late_or_never_misses_the_limits() {
        let sent = observed(&[(0, 0, 1, true)]).during.remove(0);
        let is_met = |seen: Option<u64>| {
            let mut span = Span::default();
            span.note_change(&sent, seen.map(|second| sent.due + Duration::from_secs(second)));
            span.is_within_limits()
        };
        assert_eq!([Some(0), Some(3), Some(4), None].map(is_met), [true, true, false, false]);
    }
}
