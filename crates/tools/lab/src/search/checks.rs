//! The famous mistakes, and the bounds within which the sound protocols are checked.
//!
//! Each search must end within ten seconds. A protocol's bound contains only the faults that the protocol
//! claims to tolerate. 1PC and lazy replication with updates anywhere promise no agreement, so they have none.

use super::{Bound, Check};
use crate::Outcome::{self, Block, Deadlock, Diverge};

/// Three nodes, anna at n1 and ben at n2, and no fault other than the network's.
const TWO: Bound = Bound {
    nodes: 3,
    asked: &[1, 2],
    requests_first: false,
    timeouts: 0,
    timers_at: &[],
    ballots: 0,
    crashes: 0,
    restarts: 0,
    partitions: 0,
    liars: 0,
    liars_speak: false,
    progress: false,
    uniform: true,
};
const ONE: Bound = Bound { asked: &[1], ..TWO };
/// A lying primary needs two signed requests.
const BOTH_AT_PRIMARY: Bound = Bound { nodes: 4, asked: &[1, 1], requests_first: true, ..TWO };

const fn mistake(
    name: &'static str,
    protocol: &'static str,
    bound: Bound,
    fault: Outcome,
    lesson: &'static str,
) -> Check {
    Check { name, mistake: Some((fault, lesson)), protocol, bound }
}

const fn sound(protocol: &'static str, bound: Bound) -> Check {
    Check { name: protocol, mistake: None, protocol, bound }
}

#[rustfmt::skip]
pub const CHECKS: &[Check] = &[
    mistake("one-acceptor", "one-acceptor", Bound { asked: &[2], crashes: 1, progress: true, ..TWO }, Block,
        "A single acceptor is a single point of failure. Paxos asks a majority."),
    mistake("accept-first", "accept-first", Bound { asked: &[1, 2, 3], progress: true, ..TWO }, Deadlock,
        "If acceptors take only their first proposal, the votes can split. Paxos lets them accept again."),
    mistake("accept-all", "accept-all", TWO, Diverge,
        "If acceptors take every proposal, two values can be chosen. A Paxos proposer first asks what has been accepted."),
    mistake("check-first", "check-first", TWO, Diverge,
        "Two proposers can both find nothing accepted. In Paxos, the check is also a promise to refuse lower ballots."),
    mistake("forgetful-acceptor", "forgetful-paxos", Bound { restarts: 1, ..TWO }, Diverge,
        "An acceptor that forgets its promise in a restart accepts an older ballot. It must sync before it answers."),
    mistake("2pc-crash", "2pc", Bound { timeouts: 2, crashes: 1, progress: true, ..ONE }, Block,
        "Prepared participants cannot know whether a dead coordinator has decided. Paxos Commit replicates the decision."),
    mistake("3pc-partition", "3pc", Bound { partitions: 1, ..ONE }, Diverge,
        "Each side of a partition takes the other side for dead, and finishes alone. Paxos finishes only with a majority."),
    mistake("three-generals", "oral-messages", Bound { liars: 1, liars_speak: true, ..ONE }, Diverge,
        "A lieutenant who hears two orders cannot tell who lies. Here n2 is the traitor, but to n3 it could as well be n1. \
         One traitor needs four generals, or signatures."),
    mistake("pbft-two-liars", "pbft", Bound { liars: 2, ..BOTH_AT_PRIMARY }, Diverge,
        "Two quorums of three among four replicas share two replicas. If both lie, the quorums can commit different values."),

    sound("basic-paxos", Bound { timeouts: 1, timers_at: &[1], ..TWO }),
    sound("basic-paxos", Bound { restarts: 1, ..TWO }),
    sound("multi-paxos", Bound { requests_first: true, timeouts: 1, timers_at: &[2], ballots: 2, ..TWO }),
    sound("weighted-paxos", Bound { nodes: 4, ..TWO }),
    sound("weighted-multi-paxos", Bound { requests_first: true, timeouts: 1, timers_at: &[2], ballots: 2, ..TWO }),
    sound("flexible-paxos", Bound { nodes: 4, ..TWO }),
    sound("fast-paxos", Bound { nodes: 4, timeouts: 1, ..TWO }),
    sound("cheap-paxos", Bound { timeouts: 1, restarts: 1, ..TWO }),
    sound("raft", Bound { timeouts: 1, timers_at: &[2], restarts: 1, ..TWO }),
    sound("raft", Bound { timeouts: 2, ..TWO }),
    sound("flooding", Bound { crashes: 2, uniform: false, progress: true, ..TWO }),
    sound("flood-set", Bound { crashes: 1, progress: true, ..TWO }),
    sound("2pc", Bound { timeouts: 2, restarts: 1, ..TWO }),
    sound("2pc-no-locks", Bound { timeouts: 1, restarts: 1, ..TWO }),
    sound("2pc-no-locks", Bound { progress: true, ..TWO }),
    sound("3pc", Bound { timeouts: 1, crashes: 2, progress: true, ..ONE }),
    sound("3pc", Bound { asked: &[2], timeouts: 2, restarts: 1, progress: true, ..TWO }),
    sound("paxos-commit", Bound { timeouts: 2, ..ONE }),
    sound("paxos-commit", Bound { timeouts: 1, restarts: 1, ..ONE }),
    sound("paxos-commit", Bound { timeouts: 1, ..TWO }),
    sound("oral-messages", Bound { nodes: 4, liars: 1, progress: true, ..ONE }),
    sound("dolev-strong", Bound { liars: 1, progress: true, ..ONE }),
    sound("pbft", Bound { liars: 1, ..BOTH_AT_PRIMARY }),
    sound("pbft", Bound { nodes: 4, requests_first: true, timeouts: 2, timers_at: &[2, 3], ..TWO }),
    sound("bully", Bound { timeouts: 1, crashes: 1, progress: true, ..TWO }),
    sound("ring", Bound { crashes: 1, progress: true, ..TWO }),
    sound("mutex-coordinator", Bound { nodes: 4, asked: &[1, 2, 3, 4], progress: true, ..TWO }),
    sound("token-ring", Bound { nodes: 4, asked: &[1, 2, 3, 4], timeouts: 8, progress: true, ..TWO }),
    sound("ricart-agrawala", Bound { asked: &[1, 2, 3], progress: true, ..TWO }),
    sound("eager-primary", Bound { timeouts: 1, crashes: 2, progress: true, ..TWO }),
    sound("lazy-primary", Bound { timeouts: 2, progress: true, ..TWO }),
    sound("eager-anywhere", Bound { timeouts: 2, progress: true, ..TWO }),
];
