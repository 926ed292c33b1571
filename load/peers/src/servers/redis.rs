//! Starts a Redis primary and its replicas. Each syncs every write before it acknowledges it.

use super::{Servers, program};
use crate::Failure;
use std::fs;
use std::process::Command;

/// Returns the primary's address for clients.
pub fn start(servers: &mut Servers, replicas: usize) -> Result<String, Failure> {
    let [primary] = servers.ports()?;
    servers.spawn(&mut server(servers, primary)?)?;

    for _ in 0..replicas {
        let [port] = servers.ports()?;
        servers.spawn(server(servers, port)?.args(["--replicaof", "127.0.0.1", &primary.to_string()]))?;
    }
    Ok(format!("redis://127.0.0.1:{primary}/?protocol=resp3"))
}

fn server(servers: &Servers, port: u16) -> Result<Command, Failure> {
    let data = servers.folder().join(port.to_string());
    fs::create_dir_all(&data)?;

    let mut command = Command::new(program("redis-server")?);
    command.args(["--bind", "127.0.0.1", "--port", &port.to_string()]).arg("--dir").arg(data);
    command.args(["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--loglevel", "warning"]);
    // By default, the first replica would wait five seconds for others, and one that lags by 256 MB would be dropped.
    command.args(["--repl-diskless-sync-delay", "0", "--client-output-buffer-limit", "replica 0 0 0"]);
    Ok(command)
}
