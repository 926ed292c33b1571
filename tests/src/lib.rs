//! Support for tests with real node processes, real QUIC, real disks and real `kill -9`. It builds on the crate `harness`, and panics
//! where that returns errors. The files of a failed test are kept, and their location is printed.
//!
//! | module | purpose |
//! |---|---|
//! | `cluster`, `admission` | a test's cluster, and which clusters may run at the same time |
//! | [`program`] | the programs under test, as child processes |
//! | [`cli`] | the command line, used as scripts use it: exit status and JSON |
//! | `standalone_gateway` | a process of `icefarm gateway` |
//! | `monitoring` | a node's `/readyz`, metrics and log |
//! | `operator` | a blocking SDK client: shard reports, and what each replica holds |
//! | [`workload`] | many concurrent clients that claim fields, and checks of their history |
//! | `api` | one node's HTTP API, used with one token |
//! | [`feed`], [`backup`] | the history service and its events; restore points and restores |
//! | [`studio`] | a world with a studio's collections and guards, its player and its services |
//! | [`http`], [`viewer`], [`raw_client`] | minimal HTTP, WebSocket and QUIC clients that can send anything |
//! | [`http_server`] | a scripted HTTP server |
//! | [`log_damage`] | torn writes and flipped bits in a node's log |
//! | [`clock`] | wrong wall clocks |
//! | [`containers`] | processes with the mounts, user and address of a container |
//! | `s3_server` | an object store for backups |

mod admission;
mod api;
pub mod backup;
pub mod cli;
pub mod clock;
mod cluster;
pub mod containers;
pub mod feed;
pub mod http;
pub mod http_server;
pub mod log_damage;
mod monitoring;
mod operator;
pub mod program;
pub mod raw_client;
mod s3_server;
mod standalone_gateway;
pub mod studio;
pub mod viewer;
pub mod workload;

pub use api::Api;
pub use cli::{Answer, Cli};
pub use cluster::{Cluster, extend_world, world_with};
pub use harness::{Network, Signal, Size, SmallDisk, TempDir};
pub use operator::Operator;
pub use program::Program;
pub use s3_server::S3Server;
pub use standalone_gateway::StandaloneGateway;

use paxos::NodeId;
use std::fmt::Display;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// The first node.
pub const N1: NodeId = NodeId(1);
/// The second node.
pub const N2: NodeId = NodeId(2);
/// The third node.
pub const N3: NodeId = NodeId(3);
/// The nodes of a cluster of three.
pub const THREE: [NodeId; 3] = [N1, N2, N3];
/// A cluster that starts quickly and still spreads its shards over three leaders.
pub const SMALL: Size = Size { nodes: 3, shards: 8 };
/// The time limit for everything that only has to finish.
pub const LONG: Duration = Duration::from_mins(1);

/// Like `unwrap`, with the error's message in place of its debug form.
#[track_caller]
pub fn must<T>(result: Result<T, impl Display>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

/// Polls `check` until it succeeds. After `timeout` this panics with the last reason that `check` gave.
#[track_caller]
pub fn until<T>(condition: &str, timeout: Duration, check: impl FnMut() -> Result<T, String>) -> T {
    must(harness::poll(condition, timeout, check))
}

/// Polls `read` until its text contains `wanted`, and returns that text.
#[track_caller]
pub fn until_contains(wanted: &str, mut read: impl FnMut() -> String) -> String {
    until(&format!("'{wanted}' appears"), LONG, || match read() {
        text if text.contains(wanted) => Ok(text),
        text => Err(text),
    })
}

/// Copies a file or a directory with its attributes, as `cp -a` does.
pub fn copy(from: &Path, to: &Path) {
    program::run_to_end("cp", Command::new("cp").arg("-a").args([from, to]));
}

/// Unpacks a `.tar.xz` into a directory. The files are dated now, because a node retains its log for the history service only while its
/// file `HISTORY` is less than a day old.
pub fn unpack(archive: &Path, to: &Path) {
    let packed = must(std::fs::read(archive));
    let mut archive = tar::Archive::new(lzma_rust2::XzReader::new(packed.as_slice(), false));
    archive.set_preserve_mtime(false);
    must(archive.unpack(to));
}
