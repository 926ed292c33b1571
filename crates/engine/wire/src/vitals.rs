//! What a node knows about the health of its cluster beyond the shards: clocks, keys, and the services that run beside the nodes.

use crate::memory::MemoryReport;
use crate::processes::{ProcessKind, ProcessReport, ProcessSummary};
use crate::splits::HotSpot;
use paxos::NodeId;
use placement::KeyKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use world::Millis;

/// How often a service reports to every node.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// A long-running client on which operators rely.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Service {
    /// `icefarm admin backup create --follow`.
    Archiver,
    /// `icefarm history`.
    History,
}

impl Service {
    /// Both services.
    pub const ALL: [Self; 2] = [Self::Archiver, Self::History];

    /// The word on the command line, and in metrics.
    pub fn word(self) -> &'static str {
        self.kind().word()
    }

    /// The kind of its processes.
    pub fn kind(self) -> ProcessKind {
        match self {
            Self::Archiver => ProcessKind::Archiver,
            Self::History => ProcessKind::History,
        }
    }
}

/// How often each service has begun to be expected, or was retired. An odd count means that it is expected, and the higher count wins.
pub type ServiceCounts = BTreeMap<Service, u64>;

/// A service's report on itself. The default is that of a healthy service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceReport {
    /// Why the service makes no progress.
    pub stalled: Option<String>,
    /// The webhooks whose last delivery has failed, each with the cause.
    pub failing_webhooks: BTreeMap<String, String>,
}

/// A request that is answered with the node's [`Vitals`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VitalsAsk {
    /// Changes nothing.
    Read,
    /// The sender runs this service. The node expects the service from now on.
    Heartbeat(Service, ServiceReport),
    /// The service was stopped on purpose, and is no longer expected.
    Retire(Service),
    /// The sender is this process. The answer is [`AnswerBody::Changed`](crate::AnswerBody::Changed).
    Process(ProcessReport),
    /// The standalone gateways that are down now are no longer expected.
    RetireGateways,
    /// Asks for the node's heat, with this many minutes. The answer is [`AnswerBody::Heat`](crate::AnswerBody::Heat).
    Heat(u8),
}

/// One node's view. Its size does not depend on the number of shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vitals {
    /// The median of the wall clocks that the node hears.
    pub wall: Millis,
    /// The node's own wall clock minus that median.
    pub clock_lead_ms: i64,
    /// Log time minus that median; 0 while they agree within a few seconds.
    pub log_offset_ms: i64,
    /// The age of the last restore point, if one was reported since the node started.
    pub backup_age_ms: Option<u64>,
    /// The number of the node's replicas that differ from another node's.
    pub differing: u64,
    /// The services that the node expects, each with its report unless it is silent.
    pub services: BTreeMap<Service, Option<ServiceReport>>,
    /// The keys whose rotation has begun and not finished.
    pub rotating: Vec<KeyKind>,
    /// The keys of which the node has only secrets that the cluster has dropped.
    pub stale_keys: Vec<KeyKind>,
    /// The worst few shards that no split can help, if the node runs the controller.
    pub hot_spots: Vec<HotSpot>,
    /// Only in the answer to [`VitalsAsk::Read`], from version 0.5.0 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployment: Option<Box<Deployment>>,
}

/// One node's view of the network, the placement and the processes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deployment {
    /// The node's region.
    pub region: String,
    /// Its zone; empty if it names none.
    pub zone: String,
    /// The peers that it does not hear, or whose link keeps failing; `None` while it is still connecting after its start.
    pub unheard: Option<Vec<NodeId>>,
    /// Empty unless the node runs the controller.
    pub risks: PlacementRisks,
    /// The node itself, and the processes that report to it.
    pub processes: ProcessSummary,
    /// The node's memory.
    pub memory: MemoryReport,
}

/// What a single loss would do to the shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementRisks {
    /// How many shards would lose their majority with each domain.
    pub stopped_by: BTreeMap<FailureDomain, u32>,
    /// How many shards should have a current copy outside their voters' region, and have none.
    pub without_remote_copy: u32,
}

/// Nodes that may fail together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FailureDomain {
    /// Those of `REGION/ZONE`.
    Zone(String),
    /// Those of this machine.
    Machine(String),
    /// Those that name no machine, and whose addresses have this host.
    Host(String),
}
