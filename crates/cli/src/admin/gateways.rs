//! `icefarm admin gateways`: lists the gateways that run without a node.

use crate::cluster::files::gateway_dirs;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::{Gateway, Gateways};
use paxos::NodeId;
use std::collections::BTreeSet;

pub async fn list(session: &Session<'_>) -> Result<(), Failure> {
    let all =
        Gateways::from(session.client.gateways().await.map_err(|error| session.explain("admin gateways", &error))?);
    if session.globals.json {
        return stdout::json(&all);
    }
    if all.gateways.is_empty() {
        return stdout::text(
            "no standalone gateway is running; every node has a gateway of its own, and `icefarm cluster add-gateway` adds more\n",
        );
    }

    let head = ["gateway", "HTTP", "region", "process", "sockets", "state", "version"].map(str::to_owned).to_vec();
    let row = |Gateway { name, http, region, pid, sockets, state, version }| {
        vec![name, http, region, pid.to_string(), sockets.to_string(), state, version]
    };
    stdout::text(&text::table(&std::iter::once(head).chain(all.gateways.into_iter().map(row)).collect::<Vec<_>>()))
}

/// Tells the operator of a cluster with standalone gateways that their files may name the `removed` nodes.
pub async fn warn_of_seeds(session: &Session<'_>, removed: &BTreeSet<NodeId>) {
    let has_folder = gateway_dirs(&session.globals.cluster.with_file_name(".")).is_ok_and(|all| !all.is_empty());
    if has_folder || session.client.gateways().await.is_ok_and(|all| !all.is_empty()) {
        stdout::note(format_args!(
            "warning: a standalone gateway starts only if a node answers at an address in its gateway.toml: replace {} under [[nodes]] there",
            text::list(removed)
        ));
    }
}
