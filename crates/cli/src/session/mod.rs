//! What `play`, `admin` and `history` share: a connection to the cluster, and the explanation of its errors.

mod connection;
pub mod errors;

pub use connection::{Session, with_session};
