//! The history service's store in PostgreSQL: the feed, the checkpoints of its replay, and the lease of the one process that writes.
//!
//! All calls block. A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `tls`, `url` | whom to trust; where the server is |
//! | `statement`, `pool` | SQL with its parameters and rows; connections, time-outs and errors |
//! | `migrations` | applies the files in `migrations/`, which define the tables |
//! | `lease` | the right to write |
//! | `blocks`, `postings`, `points` | events, their index, and the scores |
//! | `world` | the checkpoints |
//! | `database` | the store as a whole, and the import of a file |
//!
//! # Invariants
//!
//! * The text of every statement is a constant. Values are parameters.
//! * Every write to the feed or the world checks the lease's epoch in its own transaction.

mod blocks;
mod database;
mod lease;
mod migrations;
mod points;
mod pool;
mod postings;
mod statement;
mod tls;
mod url;
mod world;

pub use database::Database;
pub use lease::Lease;
pub use url::DatabaseUrl;
