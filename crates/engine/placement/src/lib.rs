//! Which shard holds which data, and which nodes hold which shard.
//!
//! | module | content |
//! |---|---|
//! | [`cluster_id`] | the id of a cluster |
//! | [`quorum_policy`] | smaller write quorums, and the failures they tolerate |
//! | [`directory`] | the nodes of the cluster, and the changes under way |
//! | [`merged_shards`] | tombstones of merged shards |
//! | [`founding`] | a cluster's bootstrap parameters |
//! | [`homes`] | leader placement by latency |
//! | [`home_map`] | lasting homes, assigned by shares |
//! | `impairments` | cut links and void votes, and whether a quorum is left despite them |
//! | [`topology`] | the regions, zones and machines of a set of nodes |
//! | [`labels`] | names of regions and zones that are probably typing errors |
//! | [`layout`] | a compact form of the shard map |
//! | [`read_level`] | the consistency levels of reads |
//! | [`sla`] | consistency SLAs: ranked levels with latencies and utilities |
//! | [`map`] | shard ids and the shard map: bucket ranges and voters |
//! | [`membership`] | whether a node belongs to a shard |
//! | [`partition`] | how chunks spread over shards: hash, range, round robin |
//! | [`planner`] | which replicas and leaders should move, and why |
//! | `partners` | which nodes share a shard |
//! | [`policy`] | default read levels, and where replicas and leaders should be |
//! | [`residency`] | the only regions that may hold a home's shards |
//! | [`splits`] | the limits above which shards are split, and where |
//! | [`stored_settings`] | the settings that the directory stores for all processes |
//! | [`keyring`] | the public keys that rotations have introduced |
//! | [`cluster_record`] | the world's id, the nodes' keys and the policy in force |
//! | [`region`] | regions and the round-trip times between them, read from `maps/regions/*.toml` |
//! | [`boot_history`] | detection of rolled-back disks |

pub mod boot_history;
pub mod cluster_id;
pub mod cluster_record;
pub mod directory;
pub mod founding;
pub mod home_map;
pub mod homes;
mod impairments;
pub mod keyring;
pub mod labels;
pub mod layout;
pub mod map;
pub mod membership;
pub mod merged_shards;
pub mod partition;
mod partners;
pub mod planner;
pub mod policy;
pub mod quorum_policy;
pub mod read_level;
pub mod region;
pub mod residency;
pub mod sla;
pub mod splits;
pub mod stored_settings;
pub mod topology;

pub use boot_history::{Boot, BootHistory, PeerBoots};
pub use cluster_id::{ClusterId, ClusterIdError};
pub use cluster_record::{ClusterPolicy, ClusterRecord, KeyId, WorldId};
pub use directory::{Directory, JobId, Location, Order, OrderError, Roster};
pub use founding::{Founding, FoundingMismatch};
pub use home_map::HomeMap;
pub use homes::Homes;
pub use impairments::Impairments;
pub use keyring::{KeyKind, Keyring, Rotation, RotationStep};
pub use layout::Layout;
pub use map::{RECOVERY_CONFIGURATION_STEP, SKIPPED_SLOTS, ShardId, ShardInfo, ShardMap};
pub use membership::Membership;
pub use merged_shards::MergedShards;
pub use partition::Partitioner;
pub use partners::Partners;
pub use policy::{HomePolicy, Policies, Policy, PolicyBook, PolicyError, ReadLevels, Survive};
pub use quorum_policy::{FaultTolerance, QuorumPolicy};
pub use read_level::{Level, NotALevel};
pub use region::{RegionName, Regions};
pub use residency::{Allowed, Residency};
pub use sla::{NotAnSla, Rank, Sla};
pub use stored_settings::{SettingChanges, StoredSettings};
pub use topology::{Place, Topology};
