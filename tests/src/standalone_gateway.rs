//! A process of `icefarm gateway`.

use crate::Cli;
use crate::{Api, Cluster, LONG, Program, http, until};
use std::net::SocketAddr;
use std::path::Path;

/// A standalone gateway; killed when dropped.
#[derive(Debug)]
pub struct StandaloneGateway {
    /// Its process, which logs to stderr.
    pub process: Program,
    /// Its address.
    pub http: String,
}

impl StandaloneGateway {
    /// Starts a gateway from the cluster's folder `g1`, which is created if it is missing; returns at once.
    pub fn spawn(cluster: &Cluster) -> Self {
        Self::spawn_in(&cluster.cli(), cluster.data(), cluster.spare_address())
    }

    /// Like [`StandaloneGateway::spawn`], for the cluster in `folder`.
    pub fn spawn_in(cli: &Cli, folder: &Path, address: SocketAddr) -> Self {
        let (data, http) = (folder.display(), address.to_string());
        if !folder.join("g1").exists() {
            cli.json(&format!("cluster add-gateway {data} --http {http}"), 0);
        }
        Self { process: cli.spawn(&format!("gateway --config {data}/g1/gateway.toml --http {http}")), http }
    }

    /// Like [`StandaloneGateway::spawn`], and waits until it is ready.
    pub fn start(cluster: &Cluster) -> Self {
        let gateway = Self::spawn(cluster);
        gateway.await_readiness(200);
        gateway
    }

    /// Waits until `/readyz` has this status.
    #[track_caller]
    pub fn await_readiness(&self, wanted: u16) {
        until(&format!("/readyz answers {wanted}"), LONG, || match http::get(&self.http, "/readyz")? {
            (status, _) if status == wanted => Ok(()),
            (_, body) => Err(format!("{body}\n{}", self.process.stderr())),
        });
    }

    /// The same caller at this gateway.
    pub fn serving(&self, caller: &Api) -> Api {
        Api { addr: self.http.clone(), token: caller.token.clone() }
    }
}
