//! Starts one Redis server that syncs every write before it acknowledges it.

use super::{Servers, program};
use crate::Failure;
use std::process::Command;

/// Returns the address for clients.
pub fn start(servers: &mut Servers) -> Result<String, Failure> {
    let redis = program("redis-server")?;
    let [port] = servers.ports()?;
    let mut command = Command::new(redis);
    command.args(["--bind", "127.0.0.1", "--port", &port.to_string()]).arg("--dir").arg(servers.folder());
    command.args(["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--loglevel", "warning"]);
    servers.spawn(&mut command)?;
    Ok(format!("redis://127.0.0.1:{port}/?protocol=resp3"))
}
