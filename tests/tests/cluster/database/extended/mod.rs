//! The tests that only `cargo xtask test --all` runs.
//!
//! | module | content |
//! |---|---|
//! | `libpq` | connection settings, compared with `psql` |
//! | `poolers` | `pgbouncer` in each of its modes |

mod libpq;
mod poolers;
