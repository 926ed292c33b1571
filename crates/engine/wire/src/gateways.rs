//! The heartbeats of standalone gateways. They announce a gateway to the nodes, and their answers carry what it needs to verify tokens.

use paxos::NodeId;
use placement::{KeyKind, Keyring, StoredSettings};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use world::FeatureLevel;
use world::access::AccessRecord;

/// How often a gateway reports to every node.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// After this long without a heartbeat, a node forgets the gateway. After this long without an answer, the gateway refuses tokens.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a gateway takes players.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum GatewayState {
    /// It is fetching the access list.
    #[default]
    Starting,
    /// It takes players.
    Serving,
    /// It turns newcomers away.
    Overloaded,
    /// It hands its players over, and will stop.
    Draining,
    /// This is its last heartbeat.
    Stopped,
}

impl GatewayState {
    /// The label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Serving => "serving",
            Self::Overloaded => "overloaded",
            Self::Draining => "draining",
            Self::Stopped => "stopped",
        }
    }
}

/// A gateway's report on itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayReport {
    /// Drawn at each start, because many gateways may share one configuration.
    pub name: String,
    /// The advertised `host:port`.
    pub http: String,
    /// Whether clients reach it with TLS.
    pub is_https: bool,
    /// Its region.
    pub region: String,
    /// Its process id.
    pub pid: u32,
    /// The version of its program.
    pub version: String,
    /// The number of its open sockets.
    pub sockets: u64,
    /// Whether it takes players.
    pub state: GatewayState,
    /// How far it has followed the latest rotations.
    pub keys: BTreeMap<KeyKind, KeyProgress>,
}

/// A step of a rotation that a gateway has completed. Later steps compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyProgress {
    /// The rotation's number.
    pub rotation: u32,
    /// The step.
    pub step: KeyStep,
}

/// The steps of a rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KeyStep {
    /// The new key is trusted.
    Trusted,
    /// The new key is in use.
    InUse,
    /// The old key is no longer trusted.
    Dropped,
}

/// Orders the rosters of a cluster. A recovery may take the plain version back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RosterVersion {
    /// The recovery counter.
    pub recoveries: u32,
    /// The roster's version.
    pub version: u64,
}

/// A gateway's report, and the versions of what it knows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayHeartbeat {
    /// The report.
    pub report: GatewayReport,
    /// The version of its access list.
    pub access: u64,
    /// The version of its excerpt, once it has one.
    pub roster: Option<RosterVersion>,
}

/// The part of the roster that decides who is admitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RosterExcerpt {
    /// The roster's version.
    pub version: RosterVersion,
    /// The latest rotations.
    pub keyring: Keyring,
    /// The removed nodes.
    pub removed: BTreeSet<NodeId>,
    /// The stored settings; empty below feature level 6.
    #[serde(default, skip_serializing_if = "StoredSettings::is_empty")]
    pub settings: StoredSettings,
}

/// What a node knows beyond the versions in a heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct GatewayUpdate {
    /// The next records of the access list.
    pub records: Vec<AccessRecord>,
    /// The version of the node's access list.
    pub access: u64,
    /// The node's roster, unless the heartbeat has its version.
    pub roster: Option<RosterExcerpt>,
    /// The cluster's feature level.
    pub level: FeatureLevel,
    /// Whether the node is saturated. Only a gateway of feature level 5 is told.
    #[serde(default)]
    pub is_saturated: bool,
    /// Whether no command would succeed through the node. Only a gateway of feature level 7 is told.
    #[serde(default)]
    pub is_outage: bool,
}

primitives::serialize_trailing!(GatewayUpdate as "GatewayUpdate" { records, access, roster, level; is_saturated, is_outage });

/// A request about standalone gateways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GatewaysAsk {
    /// The sender is such a gateway.
    Heartbeat(GatewayHeartbeat),
    /// Asks for those that the node hears.
    List,
}

/// The answer to a [`GatewaysAsk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GatewaysAnswer {
    /// Answers a heartbeat.
    Update(GatewayUpdate),
    /// The latest reports.
    List(Vec<GatewayReport>),
}
