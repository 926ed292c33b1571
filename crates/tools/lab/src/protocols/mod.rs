//! The protocols, one per file, and their catalogue.
//!
//! To add a protocol, implement [`crate::model::Protocol`], add an entry to `CATALOGUE` and a bound to
//! `search/checks.rs`, and name it in the stories that concern it.
//!
//! | module | problem |
//! |---|---|
//! | [`byzantine`] | agreement among nodes that may lie |
//! | [`commit`] | atomic commit |
//! | [`consensus`] | consensus among nodes that may crash |
//! | [`election`] | leader election |
//! | [`mutex`] | mutual exclusion |
//! | [`replication`] | database replication |

mod byzantine;
mod commit;
mod consensus;
mod election;
mod mutex;
mod replication;

use crate::model::{Cluster, index, list, machine::Machine};
use byzantine::{dolev_strong::DolevStrong, oral_messages::OralMessages, pbft::Pbft};
use commit::{
    one_phase::OnePhase,
    paxos_commit::PaxosCommit,
    three_phase::ThreePhase,
    two_phase::{Conflicts, TwoPhase},
};
use consensus::{
    basic_paxos::{BasicPaxos, Variant},
    fast_paxos::FastPaxos,
    flood_set::FloodSet,
    flooding::Flooding,
    multi_paxos::MultiPaxos,
    naive::{Naive, Rule},
    quorums::{flexible, majority, weighted},
    raft::Raft,
};
use election::{bully::Bully, ring::Ring};
use mutex::{coordinator::Coordinator, ricart_agrawala::RicartAgrawala, token_ring::TokenRing};
use paxos::QuorumSystem;
use replication::{
    eager_anywhere::EagerAnywhere,
    lazy_anywhere::LazyAnywhere,
    primary_backup::{PrimaryBackup, Propagation},
};
use serde::Serialize;

/// The problem that a protocol solves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Family {
    /// Consensus among nodes that may crash.
    Consensus,
    /// Atomic commit.
    Commit,
    /// Agreement among nodes that may lie.
    Byzantine,
    /// Leader election.
    Election,
    /// Mutual exclusion.
    Mutex,
    /// Database replication.
    Replication,
    /// A protocol that is broken on purpose.
    Mistake,
}

/// A protocol that the lab can run.
#[derive(Debug, Serialize)]
pub struct Entry {
    /// The name in stories and on the command line.
    pub name: &'static str,
    /// The problem that it solves.
    pub family: Family,
    /// One line about it.
    pub summary: &'static str,
    /// The size of its cluster, for a story that gives only the number of failures to tolerate.
    #[serde(skip)]
    pub(crate) size: fn(usize) -> usize,
    /// Whether it keeps a log, and so can decide several fields.
    #[serde(skip)]
    pub(crate) has_log: bool,
    #[serde(skip)]
    pub(crate) build: fn(&Cluster) -> Machine,
}

/// A name that is not in the catalogue.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{}' is not a protocol: the protocols are {}", .0.escape_debug(), list(CATALOGUE.iter().map(|it| it.name)))]
pub struct UnknownProtocol(String);

impl Entry {
    /// Every protocol, in the order of the tables.
    pub fn all() -> &'static [Self] {
        CATALOGUE
    }

    /// The protocol of this name, in any case.
    pub fn find(name: &str) -> Result<&'static Self, UnknownProtocol> {
        let found = CATALOGUE.iter().find(|entry| entry.name.eq_ignore_ascii_case(name.trim()));
        found.ok_or_else(|| UnknownProtocol(name.to_owned()))
    }

    const fn new(name: &'static str, family: Family, summary: &'static str, build: fn(&Cluster) -> Machine) -> Self {
        Self { name, family, summary, size: |f| 2 * f + 1, has_log: false, build }
    }

    const fn sized(self, size: fn(usize) -> usize) -> Self {
        Self { size, ..self }
    }

    const fn with_log(self) -> Self {
        Self { has_log: true, ..self }
    }
}

fn uniform<P: crate::model::Protocol + Default>(cluster: &Cluster) -> Machine {
    Machine::new(cluster, |_| P::default())
}

fn basic_paxos(cluster: &Cluster, quorums: &QuorumSystem, variant: Variant) -> Machine {
    Machine::new(cluster, |me| BasicPaxos::new(me, quorums.clone(), variant))
}

fn multi_paxos(cluster: &Cluster, quorums: &QuorumSystem) -> Machine {
    let nodes = MultiPaxos::elected(quorums);
    Machine::new(cluster, |me| nodes[index(me)].clone().among_liars(cluster.has_liars))
}

fn two_phase(cluster: &Cluster, conflicts: Conflicts) -> Machine {
    Machine::new(cluster, |_| TwoPhase::new(conflicts))
}

fn primary_backup(cluster: &Cluster, propagation: Propagation) -> Machine {
    Machine::new(cluster, |_| PrimaryBackup::new(propagation))
}

fn naive(cluster: &Cluster, rule: Rule) -> Machine {
    Machine::new(cluster, |_| Naive::new(rule))
}

#[rustfmt::skip]
const CATALOGUE: &[Entry] = {
    use Family::{Byzantine, Commit, Consensus, Election, Mistake, Mutex, Replication};
    &[
        Entry::new("basic-paxos", Consensus, "single-decree Paxos, from the production crate",
            |c| basic_paxos(c, &majority(c), Variant::Classic)),
        Entry::new("multi-paxos", Consensus, "the replicated log that runs every shard",
            |c| multi_paxos(c, &majority(c))).with_log(),
        Entry::new("weighted-paxos", Consensus, "Basic Paxos with weighted quorums",
            |c| basic_paxos(c, &weighted(c), Variant::Classic)).sized(|f| 2 * f + 2),
        Entry::new("weighted-multi-paxos", Consensus, "Multi-Paxos with weighted quorums",
            |c| multi_paxos(c, &weighted(c))).sized(|f| 2 * f + 2).with_log(),
        Entry::new("flexible-paxos", Consensus, "Basic Paxos in which f + 1 nodes accept, and all but f promise",
            |c| basic_paxos(c, &flexible(c), Variant::Classic)).sized(|f| 2 * f + 2),
        Entry::new("fast-paxos", Consensus, "Paxos without a leader while no proposals collide",
            uniform::<FastPaxos>).sized(|f| 3 * f + 1),
        Entry::new("cheap-paxos", Consensus, "Paxos whose auxiliary nodes work only after a failure",
            |c| basic_paxos(c, &majority(c), Variant::Cheap)),
        Entry::new("raft", Consensus, "a replicated log with elections and log repair",
            |c| Machine::new(c, |me| Raft::new(me, c))).with_log(),
        Entry::new("flooding", Consensus, "all-to-all rounds with a perfect failure detector",
            |c| Machine::new(c, |_| Flooding::new(c))),
        Entry::new("flood-set", Consensus, "f + 1 synchronous rounds",
            uniform::<FloodSet>),
        Entry::new("1pc", Commit, "one-phase commit: the coordinator decides alone",
            uniform::<OnePhase>),
        Entry::new("2pc", Commit, "two-phase commit with locks and cooperative termination",
            |c| two_phase(c, Conflicts::Wait)),
        Entry::new("2pc-no-locks", Commit, "two-phase commit that votes no on a conflict instead of waiting",
            |c| two_phase(c, Conflicts::VoteNo)),
        Entry::new("3pc", Commit, "three-phase commit",
            uniform::<ThreePhase>),
        Entry::new("paxos-commit", Commit, "one instance of Paxos for each participant's vote",
            uniform::<PaxosCommit>),
        Entry::new("oral-messages", Byzantine, "the Byzantine generals with oral messages",
            uniform::<OralMessages>).sized(|f| 3 * f + 1),
        Entry::new("dolev-strong", Byzantine, "the Byzantine generals with signed messages",
            uniform::<DolevStrong>),
        Entry::new("pbft", Byzantine, "Practical Byzantine Fault Tolerance, with view changes",
            uniform::<Pbft>).sized(|f| 3 * f + 1),
        Entry::new("bully", Election, "the highest live node announces itself",
            |c| Machine::new(c, Bully::new)),
        Entry::new("ring", Election, "Chang-Roberts: the highest id travels around a ring",
            |c| Machine::new(c, Ring::new)),
        Entry::new("mutex-coordinator", Mutex, "n1 grants the lock",
            uniform::<Coordinator>),
        Entry::new("token-ring", Mutex, "the holder of a circulating token may enter",
            |c| Machine::new(c, TokenRing::new)),
        Entry::new("ricart-agrawala", Mutex, "a node enters with the permission of all others",
            uniform::<RicartAgrawala>),
        Entry::new("eager-primary", Replication, "the primary updates the backups, then answers",
            |c| primary_backup(c, Propagation::Eager)),
        Entry::new("lazy-primary", Replication, "the primary answers, then updates the backups",
            |c| primary_backup(c, Propagation::Lazy)),
        Entry::new("eager-anywhere", Replication, "any replica locks all copies, then writes",
            uniform::<EagerAnywhere>),
        Entry::new("lazy-anywhere", Replication, "any replica answers, and conflicts are reconciled later",
            uniform::<LazyAnywhere>),
        Entry::new("one-acceptor", Mistake, "a single acceptor takes the first proposal",
            |c| naive(c, Rule::OneAcceptor)),
        Entry::new("accept-first", Mistake, "each acceptor takes only its first proposal",
            |c| naive(c, Rule::AcceptFirst)),
        Entry::new("accept-all", Mistake, "each acceptor takes every proposal",
            |c| naive(c, Rule::AcceptAll)),
        Entry::new("check-first", Mistake, "proposers check first, but without ballot numbers",
            |c| naive(c, Rule::CheckFirst)),
        Entry::new("forgetful-paxos", Mistake, "Basic Paxos with acceptors that never sync",
            |c| basic_paxos(c, &majority(c), Variant::Forgetful)),
    ]
};
