//! The benchmarks. Each measures one thing, where possible beside a baseline such as an echo or a sync.
//!
//! | module | what it measures |
//! |---|---|
//! | `claims` | durable claims in a closed loop |
//! | `scale` | claims with more shards, more voters and more owned land |
//! | `reads` | reads with and without a lease |
//! | `trades` | purchases and trades, beside claims |
//! | `calls` | what a call adds to the game server and its change |
//! | `gateway` | claims, farming and reads over HTTP and WebSocket beside the SDK; two builds in turn |
//! | `crowd` | what a player of the web page costs the servers, and how long it waits |
//! | `sockets` | tens of thousands of such players from several generators, while a node dies |
//! | `slice` | one server of each kind at its share of millions of them, and the machines that they need |
//! | `split` | how long the split of a large shard delays claims |
//! | `sizing` | the disks and the traffic for any number of players (no cluster is started) |
//! | `viewers` | viewers that watch land through a gateway |
//! | `fanout` | a gateway's fan-out beside nats-server and Nchan |
//! | `growth` | what players notice while all nodes are exchanged |
//! | `regions` | claims and reads from regions that are far apart |
//! | `sites` | how newcomers settle at suggested sites |
//! | `failover`, `restart`, `rebuild`, `slow_disk` | what a fault costs, and how soon the cluster recovers |
//! | `backup` | the cost of a continuous backup; time and memory of a restore |
//! | `events` | the delay of events, and the cost of the history service and its queries |
//! | `rounds` | the rounds of the history service and the archiver in five regions, with few and many shards |
//! | `soak`, `memory` | whether disk and memory level off, and where |
//! | `memory_limit` | a node with less memory than documents, and with registrations without end |
//! | `partitions` | three ways to distribute chunks over shards (no cluster is started) |
//! | `workers` | one node in this process, with one worker and with several |
//! | `paths` | the hot pure paths alone: nanoseconds, and instructions for CI |
//! | `floors` | baselines that no system can beat on this machine |
//! | `open_loop` | (claims at a fixed rate, as background load) |
//! | `game_server` | (a game server with one answer) |
//! | `deployment` | (nine nodes for players in three regions) |
//! | `packets` | (the traffic at a cluster's ports) |
//! | `follower` | (a process of the history service or the archiver) |
//! | `program` | (a build of `icefarm`, which may have to be unpacked) |
//! | `verbs`, `args`, `table` | (the list of benchmarks, their arguments, and their tables) |
//! | `claims_report` | (the report of `claims`) |

mod args;
pub mod backup;
pub mod calls;
pub mod claims;
mod claims_report;
pub mod crowd;
mod deployment;
pub mod events;
pub mod failover;
pub mod fanout;
pub mod floors;
mod follower;
mod game_server;
pub mod gateway;
pub mod growth;
pub mod memory;
pub mod memory_limit;
mod open_loop;
mod packets;
pub mod partitions;
pub mod paths;
mod program;
pub mod reads;
pub mod rebuild;
pub mod regions;
pub mod restart;
pub mod rounds;
pub mod scale;
pub mod sites;
pub mod sizing;
pub mod slice;
pub mod slow_disk;
pub mod soak;
pub mod sockets;
pub mod split;
mod table;
pub mod trades;
mod verbs;
pub mod viewers;
pub mod workers;

use generator::protocol::dialer::raise_open_file_limit;
use generator::wait::wait_until;
pub use verbs::Benchmark;
