//! Deterministic simulation of whole clusters: one thread, virtual time, and faults of network, disks, clocks, processes and operators, all
//! drawn from one seed.
//!
//! The production code of `host` and `client-proto` runs unchanged; only its environment is simulated. First faults are injected while
//! clients run a random workload. Then all faults are repaired, and within a time limit every shard must serve and its replicas must
//! converge. Throughout, an oracle that sees every node checks the safety properties. A seed and a commit reproduce a run exactly, on any
//! machine and any number of threads.
//!
//! The approach is `FoundationDB`'s and `TigerBeetle`'s; the varying fault mixes are Groce's (*Swarm Testing*, 2012).
//!
//! | module | what it holds |
//! |---|---|
//! | [`campaign`], [`run`] | run many seeds, and one |
//! | [`plan`], [`fault`] | a run's parameters and fault script |
//! | [`cluster`] | the event loop, which connects all parts |
//! | [`machine`], [`disk`], [`network`], [`clock`] | a node's simulated environment |
//! | [`tools`], [`object_store`] | the environment of backups and recoveries |
//! | [`auditor`] | the environment of a node's consistency audit |
//! | [`gateways`] | the gateway's protocols of several writes, with gateways that die at any step |
//! | [`releases`] | releases of different feature levels side by side |
//! | [`player`], [`test_world`] | a client with its workload, and the world it plays in |
//! | [`oracle`] | checks the safety properties |
//! | [`interceptor`] | lets a scenario drop or delay individual messages |
//! | [`sabotage`] | deliberate bugs that test the oracle |
//! | [`sla_bench`] | the utility of an SLA beside that of fixed levels |
//! | [`scale_bench`] | large clusters that are founded, grow, lose a region and repair themselves |
//! | [`trace`], [`stats`], [`coverage`], [`digest`], [`stopwatch`] | reports on a run |
//! | [`event_queue`], [`random`] | future events, and seeded randomness |

pub mod auditor;
pub mod campaign;
pub mod clock;
pub mod cluster;
pub mod coverage;
pub mod digest;
pub mod disk;
pub mod event_queue;
pub mod fault;
pub mod gateways;
pub mod interceptor;
pub mod machine;
pub mod network;
pub mod object_store;
pub mod oracle;
pub mod plan;
pub mod player;
pub mod random;
pub mod releases;
pub mod run;
pub mod sabotage;
pub mod scale_bench;
pub mod sla_bench;
pub mod stats;
pub mod stopwatch;
pub mod test_world;
pub mod tools;
pub mod trace;
