//! Consensus among nodes that may crash.
//!
//! | module | protocol |
//! |---|---|
//! | [`basic_paxos`] | single-decree Paxos from the `paxos` crate, and Cheap Paxos |
//! | [`claims`] | the state machine that Multi-Paxos and Raft replicate |
//! | [`fast_paxos`] | Fast Paxos |
//! | [`flood_set`] | consensus in f + 1 synchronous rounds |
//! | [`flooding`] | flooding consensus with a perfect failure detector |
//! | [`multi_paxos`] | the replicated log of the `paxos` crate |
//! | [`naive`] | the four broken protocols that lead to Paxos |
//! | [`quorums`] | majority, weighted and flexible quorums for the `paxos` crate |
//! | [`raft`] | Raft |

pub mod basic_paxos;
pub mod claims;
pub mod fast_paxos;
pub mod flood_set;
pub mod flooding;
pub mod multi_paxos;
pub mod naive;
pub mod quorums;
pub mod raft;
