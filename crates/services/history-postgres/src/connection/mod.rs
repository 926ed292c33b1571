//! Connections to the server, or to a pooler in front of it.
//!
//! | module | content |
//! |---|---|
//! | `faults` | which errors a retry may cure |
//! | `pooler` | whether a connection leads to a pooler |
//! | `session` | runs statements on one connection |
//! | `connector` | finds the primary, and logs in |
//! | `dispatcher` | who gets the next connection, and how many are open |

mod connector;
mod dispatcher;
mod faults;
mod pooler;
mod session;

pub(crate) use dispatcher::{Dispatcher, Job, Priority};
pub(crate) use faults::unavailable;
pub(crate) use session::{Batch, Outcome, Scope};
