//! The cluster under load.

use crate::args::RunArgs;
use crate::cluster::{Cluster, Shape, World};
use crate::greedy;
use crate::profile::{LocalCluster, Profile};
use crate::wait::wait_until;
use crate::{Failure, Usage, run};
use client::{Client, WanSite};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The cluster under load: one that is already running, or one started for this run.
#[derive(Debug)]
pub enum TargetCluster {
    /// Only its gateways are known.
    Public,
    Running(PathBuf),
    Own(Box<Cluster>),
}

impl TargetCluster {
    pub fn find(args: &RunArgs, profile: &Profile) -> Result<Self, Failure> {
        let has_slow_disk = profile.cluster.slow_disk.is_some();
        if profile.greedy().is_some() && (args.cluster.is_some() || !args.gateway.is_empty()) {
            return Err(
                Usage("crowd.greedy needs a cluster of its own: leave --cluster and --gateway out".into()).into()
            );
        }
        if let Some(path) = &args.cluster {
            if has_slow_disk {
                return Err(Usage("cluster.slow_disk needs a cluster of its own: leave --cluster out".into()).into());
            }
            return Ok(Self::Running(path.clone()));
        }
        if !args.gateway.is_empty() {
            let needs_cluster =
                profile.crowd.is_none() || !profile.faults.is_empty() || has_slow_disk || args.prepare_only;
            return if needs_cluster {
                Err(Usage("this run needs --cluster beside --gateway".into()).into())
            } else {
                Ok(Self::Public)
            };
        }
        let usual = Path::new("icefarm-data/client.toml");
        if usual.exists() && !args.own_cluster && !has_slow_disk && profile.greedy().is_none() {
            return Ok(Self::Running(usual.to_owned()));
        }
        if args.prepare_only {
            return Err(
                Usage("--prepare-only needs a cluster that keeps running: name it with --cluster".into()).into()
            );
        }

        let mut shape = Shape::from(&profile.cluster);
        if profile.crowd.is_some() {
            shape = Shape { world: World::Commons, history: true, gateways: profile.cluster.gateways, ..shape };
        }
        eprintln!("     starting a cluster: {} nodes, {} shards", shape.nodes, shape.shards);
        let mut cluster = Cluster::start(args.data.clone(), shape)?;
        if let Some(greedy) = profile.greedy() {
            greedy::limit_room(&mut cluster, greedy)?;
        } else if profile.crowd.is_some() || profile.groups.iter().any(|group| group.through.is_some()) {
            // All players share this machine's address.
            cluster.raise_rate_limits()?;
        }
        Ok(Self::Own(Box::new(cluster)))
    }

    fn profile_file(&self) -> Option<PathBuf> {
        match self {
            Self::Public => None,
            Self::Running(file) => Some(file.clone()),
            Self::Own(cluster) => Some(cluster.profile_file()),
        }
    }

    /// The token of the client profile; empty without one.
    pub fn token(&self) -> Result<String, Usage> {
        let Some(file) = self.profile_file() else { return Ok(String::new()) };
        Ok(client::Profile::load(&file).map_err(|error| Usage(error.to_string()))?.token.to_hex())
    }

    /// The SDK's connections to the nodes.
    pub async fn connect(&self, profile: &Profile) -> Result<Vec<Client>, Failure> {
        let Some(file) = self.profile_file() else { return Ok(Vec::new()) };
        let mut clients = Vec::new();
        // Without regions, everybody is near every node.
        let mut regions = profile.players.regions.iter().cycle();
        for _ in 0..profile.players.connections {
            let mut options = client::Options::default();
            options.requests.request_timeout = profile.run.timeout.0;
            if profile.crowd.is_none() {
                options.requests.max_in_flight = run::room(profile);
            }
            let known = client::Profile::load(&file).map_err(|error| Usage(error.to_string()))?;
            clients.push(match regions.next() {
                Some(region) => {
                    let far = WanSite::new(&file.with_file_name("wan.toml"), region.as_str());
                    Client::connect_from(far.map_err(|error| Usage(error.to_string()))?, known, options).await?
                }
                None => Client::connect(known, options).await?,
            });
        }

        if let (Self::Own(_), Some(_)) = (self, &profile.crowd) {
            let has_history = async || Ok(clients[0].history().synced().end().await.is_ok());
            wait_until("the history service answers", Duration::from_mins(1), has_history).await?;
        }
        Ok(clients)
    }

    pub fn stop(self) -> Result<(), Failure> {
        match self {
            Self::Public | Self::Running(_) => Ok(()),
            Self::Own(mut cluster) => Ok(cluster.shut_down()?),
        }
    }
}

impl From<&LocalCluster> for Shape {
    fn from(cluster: &LocalCluster) -> Self {
        let LocalCluster { nodes, voters, shards, regions, .. } = cluster.clone();
        Self { nodes, voters, shards, regions, ..Self::default() }
    }
}
