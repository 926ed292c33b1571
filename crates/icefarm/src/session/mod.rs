//! What `play` and `admin` share: a connection to the cluster, and the explanation of its errors.
//!
//! | module | contents |
//! |---|---|
//! | `connection` | loads the profile, connects, and keeps the session file |
//! | `errors` | turns errors of the SDK into messages, hints and exit statuses |

mod connection;
pub mod errors;

pub use connection::{Session, with_session};
