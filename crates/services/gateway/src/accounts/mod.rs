//! The life of an account, whether a request comes over HTTP or from a client of the node.
//!
//! | module | contents |
//! |---|---|
//! | `credentials` | issuing and renewing tokens; recovery codes; signing out everywhere |
//! | `registration` | new players |
//! | `logins` | external identities |
//! | `notes` | entries in the audit log for what no action records |
//! | `deletion` | the job that removes deleted players' land and wallets |
//! | `node_calls` | the node's requests |

pub mod credentials;
pub mod deletion;
pub mod logins;
pub mod node_calls;
pub mod notes;
pub mod registration;
