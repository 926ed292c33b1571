//! The life of an account, whether a request comes over HTTP or from a client of the node.
//!
//! | module | contents |
//! |---|---|
//! | `credentials` | issuing and renewing tokens; recovery codes; signing out everywhere |
//! | `registration` | new players |
//! | `local_names` | names whose wallets are in a region |
//! | `logins` | entering by an external identity |
//! | `first_login` | registering or linking an identity, exactly once |
//! | `identities` | which account an identity belongs to; removing logins |
//! | `notes` | entries in the audit log for what no action records |
//! | `cleanup` | the job that finishes deletions and removals of logins |
//! | `node_calls` | the node's requests |

pub mod cleanup;
pub mod credentials;
mod first_login;
mod identities;
pub mod local_names;
pub mod logins;
pub mod node_calls;
pub mod notes;
pub mod registration;
