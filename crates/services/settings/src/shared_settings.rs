//! The settings that should be equal in all processes of a cluster, as text that `admin status` compares.
//!
//! Addresses, paths, proxies and sizes belong to a machine, and are left out. So are secrets, because the report may be public.

use super::{NodeConfig, ServingConfig};
use crate::{AccountSettings, ReloadableSettings};
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::watch;

/// The shared settings of this process.
#[derive(Debug)]
pub struct SharedSettings {
    /// Those that only a restart changes.
    fixed: Vec<(&'static str, String)>,
    live: watch::Receiver<ReloadableSettings>,
}

impl SharedSettings {
    /// The shared settings of a standalone gateway.
    pub fn of_gateway(config: &ServingConfig, live: watch::Receiver<ReloadableSettings>) -> Self {
        Self { fixed: vec![("tell_nodes", config.tell_nodes.to_string())], live }
    }

    /// The shared settings of a node, its gateway's included.
    pub fn of_node(config: &NodeConfig, live: watch::Receiver<ReloadableSettings>) -> Self {
        let mut settings = Self::of_gateway(&config.public, live);
        settings.fixed.extend([
            ("leases", config.leases.to_string()),
            ("clock_drift_ppm", config.clock_drift_ppm.to_string()),
            ("probe_ms", config.probe.as_millis().to_string()),
            ("election_timeout_ms", config.election_timeout.as_millis().to_string()),
            ("support_ms", config.lease_grant.as_millis().to_string()),
        ]);
        settings
    }

    /// The values in force, by their keys in the files.
    pub fn current(&self) -> BTreeMap<String, String> {
        let live = self.live.borrow();
        if live.awaits_stored {
            return BTreeMap::new();
        }
        let AccountSettings {
            is_registration_closed,
            registrations_per_hour,
            has_local_wallets,
            token_lifetime,
            deletion_wait,
            providers,
        } = &live.accounts;

        let reloadable = [
            ("allow_origins", set(live.allow_origins.iter())),
            ("operators_only", live.operators_only.to_string()),
            ("commands_per_s", live.commands_per_s.to_string()),
            ("requests_per_s", live.requests_per_s.to_string()),
            ("game_server", optional(live.game_server.as_ref().map(|_| "set"))),
            ("registration", if *is_registration_closed { "closed" } else { "open" }.to_owned()),
            ("registrations_per_hour", optional(*registrations_per_hour)),
            ("local_wallets", has_local_wallets.to_string()),
            ("token_days", optional(token_lifetime.map(|time| time.as_secs() / 86_400))),
            ("deletion_wait", optional(deletion_wait.map(|time| format!("{} s", time.as_secs())))),
            ("providers", set(providers.iter().map(|provider| &provider.name))),
        ];
        self.fixed.iter().cloned().chain(reloadable).map(|(key, value)| (key.to_owned(), value)).collect()
    }
}

fn optional(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "not set".to_owned(), |value| value.to_string())
}

fn set<'a>(values: impl Iterator<Item = &'a String>) -> String {
    format!("{:?}", Vec::from_iter(values.collect::<BTreeSet<_>>()))
}
