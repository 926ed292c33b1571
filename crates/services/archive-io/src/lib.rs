//! What the crate `archive` leaves to its caller: real stores, a real cluster and a real clock. The history service uses the latter two.
//!
//! | module | content |
//! |---|---|
//! | `target` | an archive's location |
//! | `directory`, `bucket` | the two kinds of store |
//! | `keys`, `keyed_store` | the encryption of files with age; a store with its keys |
//! | `cluster_nodes` | the nodes, through the SDK |
//! | `heartbeat` | a service's reports to the nodes, and their clock |
//! | `error` | why a store cannot be opened |

mod bucket;
mod cluster_nodes;
mod directory;
mod error;
mod heartbeat;
mod keyed_store;
mod keys;
mod target;

pub use cluster_nodes::ClusterNodes;
pub use error::{InvalidTarget, OpenError};
pub use heartbeat::Heartbeat;
pub use keys::{KeyError, Keys};
pub use target::{RetryObserver, Target};
