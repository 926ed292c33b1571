//! What `play`, `admin` and `history` share: a connection to the cluster, and the explanation of its errors.

mod connection;
pub mod errors;
mod every_shard;

pub use connection::{Session, with_session};
pub use every_shard::act_in_every_shard;
