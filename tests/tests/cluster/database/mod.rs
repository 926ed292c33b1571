//! The history service on PostgreSQL, with real processes and a real server.
//!
//! | module | content |
//! |---|---|
//! | `site` | a node, a database and a player, and what the feed must contain |
//! | `takeovers` | a holder of the lease that is killed, paused or stopped |
//! | `outages` | a database that is down, full, or has gone back in time |
//! | `configuration` | wrong URLs and databases, and TLS |
//! | `imports` | directories that move into the database |
//! | `settings` | processes whose webhooks or retention differ, and retention that is delayed |

mod configuration;
mod imports;
mod outages;
mod settings;
mod site;
mod takeovers;
