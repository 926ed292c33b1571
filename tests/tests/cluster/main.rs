//! Tests with clusters of real processes. They are one executable, so that clusters of different modules run concurrently. A plain
//! `cargo test` runs only those in `smoke`.
//!
//! | module | what it tests |
//! |---|---|
//! | `cli_contract`, `cli_market` | the command line as scripts use it: exit statuses, JSON, messages |
//! | `stale_offers` | offers whose field has changed |
//! | `worlds` | the optional mechanics, in both shipped worlds |
//! | `game_logic` | a studio's shared documents, payments and retries |
//! | `gateway` | HTTP and WebSocket |
//! | `accounts` | logins, names, bans, deletion, keyed commands, the audit log, key rotation |
//! | `stores` | the history's file and its database, without a cluster |
//! | `database` | the history service on PostgreSQL: takeovers, outages, TLS and imports |
//! | `processes` | starting and stopping `icefarm up` and its nodes |
//! | `json_logs` | `--log-format json` on every long-running verb |
//! | `stalled_logs` | the same verbs while nobody reads their output |
//! | `containers` | read-only mounts, empty volumes and limits; the Helm chart and the compose file |
//! | `slow_clients`, `invalid_frames` | clients that misbehave, and invalid input from the network |
//! | `shares` | who gives way when connections, memory or the nodes' time run short |
//! | `node_failures`, `trades` | claims and trades while nodes are killed or paused |
//! | `partitions`, `cut_links`, `regions`, `zones` | links that are cut, emulated distances, and a region that is lost |
//! | `consistency` | cheers, SLAs and the audit, in a region that is cut off |
//! | `damaged_disks`, `full_disks`, `restored_copies`, `repair` | damaged, full and restored data directories |
//! | `backups`, `lost_majority` | backup, restore, and recovery without a majority |
//! | `disasters` | backups, recoveries, keys, clocks, services and the cluster's folder, when their failures combine |
//! | `reconfiguration`, `growth` | replicas that move, nodes that join and leave, shards that split and merge |
//! | `self_management` | automatic splits, and rehearsals with `admin simulate` |
//! | `operating` | stored settings, rolling restarts, heat and pins |
//! | `operator_errors` | operators' mistakes |
//! | `identity` | second foundings, duplicate node ids, and nodes that join |
//! | `residency` | homes that stay in their regions, and the reserve for a later one |
//! | `policy`, `health` | the policy that the cluster stores, and what it reports of itself |
//! | `monitoring` | the alerts and the dashboard, with Prometheus |
//! | `one_node` | every operator's verb on a cluster of one node |
//! | `load`, `load_crowd` | the load generator: scripted players; the crowd as a profile |
//! | `faults` | the benchmark that cuts links and freezes disks |
//! | `machines` | several nodes on a machine |
//! | `crowd` | what a player of the web page costs, whatever the size of the cluster |
//! | `sizes` | the largest pages, requests and answers |
//! | `large_answers` | many callers who read the largest answers at once |
//! | `lab` | `icefarm lab`, which needs no cluster |
//! | `releases` | compatibility with earlier releases |

mod accounts;
mod backups;
mod cli_contract;
mod cli_market;
mod consistency;
mod containers;
mod crowd;
mod cut_links;
mod damaged_disks;
mod database;
mod disasters;
mod faults;
mod full_disks;
mod game_logic;
mod gateway;
mod growth;
mod health;
mod identity;
mod invalid_frames;
mod json_logs;
mod lab;
mod large_answers;
mod load;
mod load_crowd;
mod lost_majority;
mod machines;
mod monitoring;
mod node_failures;
mod one_node;
mod operating;
mod operator_errors;
mod partitions;
mod policy;
mod processes;
mod reconfiguration;
mod regions;
mod releases;
mod repair;
mod residency;
mod restored_copies;
mod self_management;
mod shares;
mod sizes;
mod slow_clients;
mod stale_offers;
mod stalled_logs;
mod stores;
mod trades;
mod worlds;
mod zones;
