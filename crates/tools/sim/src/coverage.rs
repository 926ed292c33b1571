//! Coverage of a campaign: a run in which no fault or message occurred proves nothing.
//!
//! Each counter of [`Stats`], and each kind of message by its receiver's role, is expected within some number of seeds. A campaign of that
//! length fails if the count is still zero.

use crate::stats::Stats;
use paxos::{Message, Replica};
use std::fmt;

use wire::peer::PeerMessage;

/// The role that a replica had in its shard when a message reached it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A voter that neither leads nor campaigns.
    Follower,
    /// Campaigning for leadership.
    Candidate,
    /// The leader.
    Leader,
    /// A non-voting member.
    Standby,
    /// No longer a member.
    Former,
    /// Not yet caught up to the configuration that added it.
    Joining,
    /// There is no replica, or the message is about all shards.
    NoReplica,
}

impl Role {
    /// How many roles there are.
    pub const COUNT: usize = 7;

    /// The role of a replica, if there is one.
    pub fn of(replica: Option<&Replica>) -> Self {
        let Some(replica) = replica else { return Self::NoReplica };
        if replica.is_leader() {
            Self::Leader
        } else if replica.is_campaigning() {
            Self::Candidate
        } else if !replica.has_joined() {
            Self::Joining
        } else if !replica.is_member() {
            Self::Former
        } else if replica.configuration().standbys.contains(&replica.me()) {
            Self::Standby
        } else {
            Self::Follower
        }
    }
}

/// Counts of received messages, by kind and by the receiver's role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Received(pub [[u64; Role::COUNT]; KINDS.len()]);

impl Default for Received {
    fn default() -> Self {
        Self([[0; Role::COUNT]; KINDS.len()])
    }
}

/// Within how many seeds an event is expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Expected {
    /// Within a CI run.
    Constantly,
    /// Within `cargo xtask test --all`.
    Often,
    /// Within a nightly run.
    Rarely,
    /// Not required.
    Never,
}

impl Expected {
    fn within(self) -> u64 {
        match self {
            Self::Constantly => 200,
            Self::Often => 1_000,
            Self::Rarely => 50_000,
            Self::Never => u64::MAX,
        }
    }
}

/// Each kind of message, in the order of [`kind`], and when each [`Role`] is expected to receive it: `o` often, `r` rarely, `.` never.
const KINDS: [(&str, &str); 42] = [
    ("PreVote", "ooooorr"),
    ("PreVoted", "ooo.r.."),
    ("Prepare", "oooorrr"),
    ("Promise", "ooo.r.r"),
    ("Accept", "ooooooo"),
    ("Ack", "ooororo"),
    ("Refuse", "ooo...."),
    ("Watermark", "ooooooo"),
    ("Fetch", "oooooro"),
    ("Learn", "ooooooo"),
    ("Confirm", "ooor..."),
    ("Confirmed", "ooo.r.."),
    ("TakeOver", "orr...."),
    ("Ahead", "oooooro"),
    ("Trimmed", "ooroooo"),
    ("Probe", "......o"),
    ("Heard", "......o"),
    ("Members", "or.roro"),
    ("MembersHeard", "ooo...."),
    ("Pull", "ooo.rrr"),
    ("Part", "ooro.oo"),
    ("NoPart", "r....r."),
    ("Pay", "ooorr.."),
    ("Paid", "roo.r.."),
    ("Standing", "......o"),
    ("Started", "......o"),
    ("Remembered", "......o"),
    ("Checksums", "......o"),
    ("Origin", "......o"),
    ("Survey", "......o"),
    ("Roster", "......o"),
    ("Change", "..o...."),
    ("Errand", "ooorr.."),
    ("Report", "roo.r.."),
    ("Introduction", "......o"),
    ("Health", "......o"),
    ("Cheer", "......o"),
    ("Access", "......o"),
    ("Estate", "roo.r.."),
    ("EstateAck", "rro.r.."),
    ("Profile", "......o"),
    ("Forward", "......o"),
];

/// Counters that are expected only in long campaigns.
const RARE_COUNTERS: [&str; 2] = ["damage met", "starts part-way"];
/// Counters that only a few of CI's seeds reach.
const OCCASIONAL_COUNTERS: [&str; 18] = [
    "restricted replicas created",
    "declared scores",
    "waits for space",
    "copies trusted",
    "nodes taught",
    "members replaced",
    "nodes removed",
    "replicas merged",
    "half-torn tails",
    "trades seen whole",
    "outdated purchases",
    "deals refused during a ban",
    "whole feeds",
    "archivers fenced",
    "slots adopted",
    "players concerned",
    "expired",
    "forgotten",
];
/// Counters that may stay zero: so few players overload no node, and clients' clocks are never far ahead of the log.
const OPTIONAL_COUNTERS: [&str; 2] = ["overloaded", "too far ahead"];

/// The kind of a message, as an index into a [`Received`].
pub fn kind(message: &PeerMessage) -> usize {
    match message {
        PeerMessage::Paxos { message, .. } => match message {
            Message::PreVote { .. } => 0,
            Message::PreVoted { .. } => 1,
            Message::Prepare { .. } => 2,
            Message::Promise { .. } => 3,
            Message::Accept { .. } => 4,
            Message::Ack { .. } => 5,
            Message::Refuse { .. } => 6,
            Message::Watermark { .. } => 7,
            Message::Fetch { .. } => 8,
            Message::Learn { .. } => 9,
            Message::Confirm { .. } => 10,
            Message::Confirmed { .. } => 11,
            Message::TakeOver { .. } => 12,
            Message::Ahead { .. } => 13,
            Message::Trimmed { .. } => 14,
        },
        PeerMessage::Probe(_) => 15,
        PeerMessage::ProbeReply(_) => 16,
        PeerMessage::Members { .. } => 17,
        PeerMessage::MembersHeard { .. } => 18,
        PeerMessage::Pull { .. } => 19,
        PeerMessage::Part(_) | PeerMessage::Fragment(_) => 20,
        PeerMessage::NoPart { .. } => 21,
        PeerMessage::Pay { .. } | PeerMessage::ForwardedPay { .. } => 22,
        PeerMessage::Paid { .. } => 23,
        PeerMessage::Version(_) => 24,
        PeerMessage::Booted(_) => 25,
        PeerMessage::KnownBoots { .. } => 26,
        PeerMessage::Checksums(_) => 27,
        PeerMessage::Origin { .. } => 28,
        PeerMessage::StatusPoll | PeerMessage::StatusReport(_) => 29,
        PeerMessage::Roster(_) | PeerMessage::RosterCheck(_) => 30,
        PeerMessage::Change { .. } => 31,
        PeerMessage::Errand { .. } => 32,
        PeerMessage::Report { .. } => 33,
        PeerMessage::Introduction(_) | PeerMessage::Refused(_) => 34,
        PeerMessage::Health(_) | PeerMessage::LogTime(_) | PeerMessage::Services(_) | PeerMessage::Expectations(_) => {
            35
        }
        PeerMessage::Cheer(_) => 36,
        PeerMessage::Access(_) => 37,
        PeerMessage::Estate { .. } | PeerMessage::Estates { .. } => 38,
        PeerMessage::EstateAck { .. } | PeerMessage::EstateAcks { .. } => 39,
        PeerMessage::Profile(_) => 40,
        PeerMessage::Forward(_) => 41,
    }
}

/// The name of a [`kind`].
pub fn name(kind: usize) -> &'static str {
    KINDS[kind].0
}

/// The shard that a message is about; `None` if it is about all.
pub fn shard(message: &PeerMessage) -> Option<placement::ShardId> {
    match message {
        PeerMessage::Paxos { shard, .. }
        | PeerMessage::Members { shard, .. }
        | PeerMessage::MembersHeard { shard, .. }
        | PeerMessage::Pull { shard, .. }
        | PeerMessage::NoPart { shard, .. }
        | PeerMessage::Change { shard, .. } => Some(*shard),
        PeerMessage::Part(part) => Some(part.shard),
        PeerMessage::Fragment(fragment) => Some(fragment.shard),
        PeerMessage::Pay { to, .. }
        | PeerMessage::Paid { to, .. }
        | PeerMessage::Estate { to, .. }
        | PeerMessage::EstateAck { to, .. }
        | PeerMessage::Estates { to, .. }
        | PeerMessage::EstateAcks { to, .. }
        | PeerMessage::ForwardedPay { to, .. }
        | PeerMessage::Errand { to, .. }
        | PeerMessage::Report { to, .. } => Some(*to),
        PeerMessage::Probe(_)
        | PeerMessage::ProbeReply(_)
        | PeerMessage::Version(_)
        | PeerMessage::Booted(_)
        | PeerMessage::KnownBoots { .. }
        | PeerMessage::Origin { .. }
        | PeerMessage::Checksums(_)
        | PeerMessage::StatusPoll
        | PeerMessage::StatusReport(_)
        | PeerMessage::Profile(_)
        | PeerMessage::Forward(_)
        | PeerMessage::Roster(_)
        | PeerMessage::RosterCheck(_)
        | PeerMessage::Introduction(_)
        | PeerMessage::Refused(_)
        | PeerMessage::Cheer(_)
        | PeerMessage::LogTime(_)
        | PeerMessage::Services(_)
        | PeerMessage::Expectations(_)
        | PeerMessage::Access(_)
        | PeerMessage::Health(_) => None,
    }
}

/// The events that were expected within `seeds` seeds and did not occur.
pub fn missing(stats: &Stats, seeds: u64) -> Vec<String> {
    let counters = stats.named().into_iter().map(|(name, count)| {
        let frequency = match name {
            name if OPTIONAL_COUNTERS.contains(&name) => Expected::Never,
            name if RARE_COUNTERS.contains(&name) => Expected::Rarely,
            name if OCCASIONAL_COUNTERS.contains(&name) => Expected::Often,
            _ => Expected::Constantly,
        };
        (name.to_owned(), count, frequency)
    });
    let messages = KINDS.iter().zip(stats.received.0.iter()).flat_map(|((name, frequency), counts)| {
        let cells = frequency.chars().zip(counts).zip(ROLES);
        cells.map(move |((frequency, &count), role)| {
            (format!("{name} received by a {role}"), count, expected(frequency))
        })
    });
    let kinds = KINDS.iter().zip(stats.received.0.iter()).filter(|((_, frequency), _)| frequency.contains('o'));
    let kinds =
        kinds.map(|((name, _), counts)| (format!("{name} received"), counts.iter().sum(), Expected::Constantly));

    let missed = counters
        .chain(kinds)
        .chain(messages)
        .filter(|(_, count, frequency)| *count == 0 && seeds >= frequency.within());
    missed.map(|(what, ..)| what).collect()
}

/// The names of the roles, in the order of [`Role`].
const ROLES: [&str; Role::COUNT] =
    ["follower", "candidate", "leader", "standby", "former member", "joiner", "stranger"];

fn expected(frequency: char) -> Expected {
    match frequency {
        'o' => Expected::Often,
        'r' => Expected::Rarely,
        _ => Expected::Never,
    }
}

/// The table of messages by role.
pub(crate) fn table(received: &Received, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    write!(f, "received by a ")?;
    for role in ROLES {
        write!(f, "{role:>14}")?;
    }
    writeln!(f)?;
    for ((name, _), counts) in KINDS.iter().zip(received.0.iter()) {
        write!(f, "  {name:<12}")?;
        for count in counts {
            write!(f, "{count:>14}")?;
        }
        writeln!(f)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absent_event_is_reported_once_the_campaign_is_long_enough() {
        let stats = Stats::default();
        assert_eq!(missing(&stats, 199), Vec::<String>::new());
        for (event, seeds) in [
            ("crashes", 200),
            ("Accept received", 200),
            ("nodes removed", 1_000),
            ("Accept received by a follower", 1_000),
        ] {
            let is_reported = |seeds| missing(&stats, seeds).iter().any(|what| what == event);
            assert!(is_reported(seeds) && !is_reported(seeds - 1), "{event}");
        }
    }

    #[test]
    fn an_event_that_occurred_is_not_reported() {
        let mut stats = Stats { crashes: 1, ..Stats::default() };
        stats.received.0[4][Role::Follower as usize] = 1;
        let missed = missing(&stats, u64::MAX - 1);
        assert!(!missed.iter().any(|what| what == "crashes" || what == "Accept received by a follower"), "{missed:?}");
    }

    #[test]
    fn every_kind_has_an_expectation_for_every_role() {
        for (name, frequency) in KINDS {
            assert!(
                frequency.len() == Role::COUNT && frequency.chars().all(|c| "or.".contains(c)),
                "{name}: {frequency}"
            );
        }
    }
}
