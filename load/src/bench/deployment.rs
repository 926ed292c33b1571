//! Nine nodes for players in the regions of `maps/regions/three.toml`.

use super::testbed::Testbed;
use generator::Failure;
use generator::cluster::{Cluster, Gateway, Shape};
use generator::protocol::network::Network;
use generator::wait::wait_until;
use harness::TempDir;
use placement::Regions;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

const REGIONS: &str = include_str!("../../../maps/regions/three.toml");
const NODES: u32 = 9;
const POLICY_TIMEOUT: Duration = Duration::from_mins(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
#[serde(rename_all = "snake_case")]
pub enum Variant {
    /// Three nodes in each region, with homes and survive = "zone"
    Zone,
    /// The same with survive = "region"
    Region,
    /// The same without a policy, and with the program of --against
    Baseline,
    /// All nodes in Virginia
    Virginia,
}

pub struct Deployment {
    pub bed: Testbed,
    /// The nodes' gateways. They take turns in the regions as the players do, unless all are in Virginia.
    pub gateways: Vec<Gateway>,
    pub network: Arc<Network>,
}

pub fn regions() -> Result<Regions, Failure> {
    Ok(Regions::parse("three.toml", REGIONS)?)
}

impl Deployment {
    /// Starts the nodes, and waits until the variant's policy is met.
    pub async fn start(variant: Variant, data: Option<PathBuf>, shape: Shape) -> Result<Self, Failure> {
        eprintln!("{variant}: starting {NODES} nodes with {} shards", shape.shards);
        let folder = TempDir::new("deployment")?;
        let file = (variant != Variant::Virginia).then(|| folder.write("three.toml", REGIONS)).transpose()?;
        let bed = Testbed::start(data, Shape { nodes: NODES, regions: file, ..shape }).await?;
        bed.cluster.raise_rate_limits()?;

        let mut gateways = bed.node_gateways().await?;
        match variant {
            Variant::Zone | Variant::Region => share_homes(&bed.cluster, &gateways, variant.into()).await?,
            Variant::Virginia => gateways.iter_mut().for_each(|gateway| "VA".clone_into(&mut gateway.region)),
            Variant::Baseline => {}
        }

        let regions = regions()?;
        let places = regions.iter().map(|(name, _)| name.clone()).collect();
        let network = Arc::new(Network::new(&regions, places, &gateways).await?);
        Ok(Self { bed, gateways, network })
    }

    /// The region of a node.
    pub fn region_of(&self, node: paxos::NodeId) -> Result<&str, Failure> {
        let gateway = self.gateways.iter().find(|gateway| gateway.name == node.to_string());
        Ok(&gateway.ok_or_else(|| format!("{node} is in no region"))?.region)
    }

    /// The region in which a field's shard is led now.
    pub async fn leading_region(&self, field: world::FieldId) -> Result<&str, Failure> {
        self.region_of(self.bed.client.field(field, client::ReadOptions::strong()).await?.receipt.node)
    }
}

/// Gives the regions of `nodes` equal shares of homes, and waits until the shards have moved.
pub async fn share_homes(cluster: &Cluster, nodes: &[Gateway], survive: &str) -> Result<(), Failure> {
    let shares: BTreeSet<_> = nodes.iter().map(|node| format!("{} = 1", node.region)).collect();
    let shares = Vec::from_iter(shares).join(", ");
    let folder = TempDir::new("policy")?;
    let policy =
        folder.write("policy.toml", format!("[[policies]]\nhomes = {{ {shares} }}\nsurvive = '{survive}'\n"))?;

    cluster.run(&["admin", "policy", "apply", &policy.to_string_lossy()])?;
    wait_until("the policy is met", POLICY_TIMEOUT, async || meets_policy(cluster).await).await
}

async fn meets_policy(cluster: &Cluster) -> Result<bool, Failure> {
    #[derive(Deserialize)]
    struct Shown {
        unmet: BTreeMap<String, Vec<serde::de::IgnoredAny>>,
    }

    // Each call starts a process, which competes with the moves.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let Shown { unmet } = serde_json::from_str(&cluster.run(&["admin", "policy", "show", "--json"])?)?;
    Ok(unmet.values().all(Vec::is_empty))
}
