//! The benchmarks. Each measures one thing, where possible beside a baseline such as an echo or a sync.
//!
//! A benchmark starts a `Testbed`, drives `Claims` or a crowd on it, reads a `Meter`, and prints its `figures!`.
//!
//! | module | what it measures |
//! |---|---|
//! | `claims` | durable claims in a closed loop; the same with more shards, voters and owned land |
//! | `reads` | reads with and without a lease |
//! | `trades` | purchases and trades, beside claims |
//! | `calls` | what a call adds to the game server and its change |
//! | `timers` | the memory of waiting timers, their delay, and how a backlog drains beside a crowd |
//! | `gateway` | claims, farming and reads over HTTP and WebSocket beside the SDK; two builds in turn |
//! | `crowd` | what a player of the web page costs the servers, and how long it waits |
//! | `sockets` | tens of thousands of such players from several generators, while a node dies |
//! | `slice` | one server of each kind at its share of millions of them, and the machines that they need |
//! | `split` | how long the split of a large shard delays claims |
//! | `festival` | how a cluster spreads a sudden load on a few chunks, without an operator |
//! | `sizing` | the disks and the traffic for any number of players (no cluster is started) |
//! | `viewers` | viewers that watch land through a gateway |
//! | `fanout` | a gateway's fan-out beside nats-server and Nchan |
//! | `lines` | the delay of a channel's lines |
//! | `growth` | what players notice while all nodes are exchanged |
//! | `regions` | claims and reads from regions that are far apart |
//! | `sites` | how newcomers settle at suggested sites |
//! | `failover`, `rebuild`, `slow_disk` | what a fault costs, and how soon the cluster recovers |
//! | `faults` | what players notice at each gateway during a cut link, a hung disk and the like |
//! | `backup` | the cost of a continuous backup; time and memory of a restore |
//! | `events` | the delay of events, and the cost of the history service and its queries |
//! | `rounds` | the rounds of the history service and the archiver in five regions, with few and many shards |
//! | `memory` | whether disk and memory level off, and where |
//! | `memory_limit` | a node with less memory than documents, and with registrations without end |
//! | `partitions` | three ways to distribute chunks over shards (no cluster is started) |
//! | `workers` | one node in this process, with one worker and with several |
//! | `paths` | the hot pure paths alone: nanoseconds, and instructions for CI |
//! | `floors` | baselines that no system can beat on this machine |
//! | `testbed` | (a cluster with its client and its free land) |
//! | `drive` | (claims in a closed loop, or at a fixed rate during a disturbance) |
//! | `meter` | (the CPU and memory of processes) |
//! | `report` | (figures as JSON and as tables) |
//! | `game_server` | (a game server with one answer) |
//! | `deployment` | (nine nodes for players in three regions) |
//! | `packets` | (the traffic at a cluster's ports) |
//! | `follower` | (a process of the history service or the archiver) |
//! | `program` | (a build of `icefarm`, which may have to be unpacked) |
//! | `verbs`, `args` | (the list of benchmarks, and their arguments) |

mod args;
mod backup;
mod calls;
mod claims;
mod crowd;
mod deployment;
mod drive;
mod events;
mod failover;
mod fanout;
mod faults;
mod festival;
mod floors;
mod follower;
mod game_server;
mod gateway;
mod growth;
mod lines;
mod memory;
mod memory_limit;
mod meter;
mod packets;
mod partitions;
mod paths;
mod program;
mod reads;
mod rebuild;
mod regions;
mod report;
mod rounds;
mod sites;
mod sizing;
mod slice;
mod slow_disk;
mod sockets;
mod split;
mod testbed;
mod timers;
mod trades;
mod verbs;
mod viewers;
mod workers;

pub use verbs::Benchmark;
