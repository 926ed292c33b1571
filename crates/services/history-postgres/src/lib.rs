//! The history service's store in PostgreSQL: the feed, the checkpoints of its replay, and the lease of the one process that writes.
//!
//! All calls block. A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `libpq` | connection strings, `PG*` variables, and their files |
//! | `verifier`, `tls`, `url` | whom to trust; where the server is |
//! | `statement` | SQL with its parameters and rows |
//! | `connection`, `pool` | connections, poolers, time-outs and errors; their blocking interface |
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
//! * No statement leaves a lock, a setting or a table in its session, which a pooler may give to another client.

mod blocks;
mod connection;
mod database;
mod lease;
mod libpq;
mod migrations;
mod points;
mod pool;
mod postings;
mod statement;
mod tls;
mod url;
mod verifier;
mod world;

pub use database::Database;
pub use lease::Lease;
pub use libpq::SettingsError;
pub use url::DatabaseUrl;
