//! Atomic commit. Each request is a transaction that gives the field to one player on every node. The node that the
//! player asks coordinates the transaction, and is a participant too.
//!
//! | module | protocol |
//! |---|---|
//! | [`one_phase`] | one-phase commit |
//! | [`paxos_commit`] | Paxos Commit |
//! | [`resource_manager`] | a participant's lock and transactions, shared by the protocols that vote |
//! | [`three_phase`] | three-phase commit with its termination protocol |
//! | [`two_phase`] | two-phase commit with cooperative termination |

pub mod one_phase;
pub mod paxos_commit;
pub mod resource_manager;
pub mod three_phase;
pub mod two_phase;
