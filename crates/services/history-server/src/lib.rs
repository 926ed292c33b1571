//! The process of the history service. It gives the crate `history` a cluster, a clock and threads, and sends the webhooks.
//!
//! | module | contents |
//! |---|---|
//! | `webhook_file`, `directory` | `webhooks.toml`; the files in `--data` |
//! | `shared` | what the service's tasks share: the feed, and how far it has got |
//! | `publishing` | the thread that follows the cluster |
//! | `queries` | polling the nodes for clients' queries, and answering them |
//! | `delivery`, `webhooks` | a signed request; cursors and retries |
//! | `election`, `database` | standing by, and holding the lease; connecting, the import, and storing `webhooks.toml` |
//! | `process` | the start and the stop |
//! | `error` | why the service ends |

mod database;
mod delivery;
mod directory;
mod election;
mod error;
mod process;
mod publishing;
mod queries;
mod shared;
mod webhook_file;
mod webhooks;

pub use error::ServiceError;
pub use process::{Config, run};
