//! The life of an account, whether a request comes over HTTP or from a client of the node. [`gateway_proto`] has the protocols.
//!
//! | module | contents |
//! |---|---|
//! | `request` | what those protocols need of the gateway |
//! | `credentials` | issuing and renewing tokens; recovery codes; signing out everywhere |
//! | `registration` | new players |
//! | `logins` | entering by an external identity |
//! | `notes` | entries in the audit log for what no action records |
//! | `cleanup` | the job that finishes deletions and removals of logins |
//! | `node_calls` | the node's requests |

pub mod cleanup;
pub mod credentials;
pub mod logins;
pub mod node_calls;
pub mod notes;
pub mod registration;
mod request;

use crate::access::limits::Limits;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::cluster::reservations::Reservations;
use settings::ReloadableSettings;
use std::sync::Arc;
use tokio::sync::watch;

/// What the operations on accounts work with. The fields are private, so a route that has this can only call those operations.
#[derive(Debug)]
pub struct Accounts {
    cluster: Arc<Cluster>,
    auth: Arc<Authenticator>,
    limits: Arc<Limits>,
    settings: watch::Receiver<ReloadableSettings>,
    reservations: Arc<Reservations>,
}

impl Accounts {
    /// Also starts the task that releases unused reservations of names.
    pub fn spawn(
        cluster: Arc<Cluster>,
        auth: Arc<Authenticator>,
        limits: Arc<Limits>,
        settings: watch::Receiver<ReloadableSettings>,
    ) -> Self {
        let reservations = Arc::<Reservations>::default();
        tokio::spawn(reservations.clone().release_unused(cluster.slow_link.clone()));
        Self { cluster, auth, limits, settings, reservations }
    }

    /// The settings in force. A reload waits while the guard is held.
    pub fn settings(&self) -> watch::Ref<'_, ReloadableSettings> {
        self.settings.borrow()
    }
}
