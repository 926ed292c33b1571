//! The history service on PostgreSQL, with real processes and a real server.
//!
//! | module | content |
//! |---|---|
//! | `site` | a node, a database and a player, and what the feed must contain |
//! | `certificates` | certificates for the database and its clients |
//! | `takeovers` | a holder of the lease that is killed, paused or stopped |
//! | `outages` | a database that is down, full, or has gone back in time |
//! | `configuration` | wrong URLs and databases, and TLS |
//! | `roles` | roles with few connections or privileges |
//! | `imports` | directories that move into the database |
//! | `settings` | processes whose webhooks or retention differ, and retention that is delayed |
//! | `extended` | poolers, and the comparison with `psql` |

mod certificates;
mod configuration;
mod extended;
mod imports;
mod outages;
mod roles;
mod settings;
mod site;
mod takeovers;
