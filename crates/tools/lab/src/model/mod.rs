//! The system model that all protocols share: nodes that take atomic steps, messages, timers, a failure detector and a disk.
//!
//! | module | job |
//! |---|---|
//! | [`agreement`] | the properties that every run is checked for |
//! | [`decision`] | what nodes decide, and which decisions contradict each other |
//! | [`machine`] | one protocol behind a non-generic interface, with interned states and messages |
//! | [`node_set`] | a small set of nodes |
//! | [`player`] | the players and their names |
//! | [`protocol`] | the trait that a protocol implements, and the context of a step |

pub mod agreement;
pub mod decision;
pub mod machine;
pub mod node_set;
pub mod player;
pub mod protocol;

pub use decision::{Decision, Owner};
pub use node_set::{NodeSet, index};
pub use paxos::NodeId;
pub use player::{Field, Player};
pub use protocol::{Cluster, Context, FIRST, Message, Protocol, Status, Timer, Variables, View, list, optional};
