//! Whole clusters in one thread under one seed: virtual time, a network that loses, duplicates, reorders and cuts off,
//! disks that tear, stall, rot, fill up and fail, clocks that drift, machines that crash and pause, an operator, and
//! clients that keep asking.
//!
//! The simulation runs the product's own code (`host` and `client-proto`); only its surroundings are simulated. A run
//! has three parts: faults strike while players claim, farm and look; then everything is repaired; then, within a
//! bound, every shard must serve and every replica must be the same. All along, an observer that sees everything checks
//! the run against the product's promises. A seed and a commit reproduce a run exactly, on any machine and any number
//! of threads.
//!
//! The idea is `FoundationDB`'s and `TigerBeetle`'s; the swarm of fault mixes is Groce's (*Swarm Testing*, 2012).
//!
//! | module | what it holds |
//! |---|---|
//! | [`campaign`] | many seeds on many threads, and the report on them |
//! | [`run`] | one seed, from its plan to the verdict |
//! | [`plan`], [`fault`] | what a seed plays, and what goes wrong in it |
//! | [`cluster`] | the event loop; knows all parts |
//! | [`machine`], [`disk`], [`network`], [`clock`] | the simulated surroundings of a node |
//! | [`releases`] | programs of different feature levels side by side |
//! | [`player`], [`test_world`] | a client, and the land where it plays |
//! | [`oracle`] | the observer, and what it knows to be on a disk |
//! | [`interceptor`] | a hook into the network, for scenarios in which one message must go astray |
//! | [`sabotage`] | broken surroundings, so that tests see the observer object |
//! | [`trace`], [`stats`], [`coverage`], [`digest`] | reports on a run, and the events that a campaign should have met |
//! | [`event_queue`], [`random`] | the events to come, and chance |

pub mod campaign;
pub mod clock;
pub mod cluster;
pub mod coverage;
pub mod digest;
pub mod disk;
pub mod event_queue;
pub mod fault;

pub mod interceptor;
pub mod machine;
pub mod network;
pub mod oracle;
pub mod plan;
pub mod player;
pub mod random;
pub mod releases;
pub mod run;
pub mod sabotage;
pub mod stats;
pub mod test_world;
pub mod trace;
