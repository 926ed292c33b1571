//! The options and value parsers that all subcommands share.

use actions::MAX_REASON;
use clap::Args;
use paxos::NodeId;
use placement::ShardId;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::time::Duration;
use wire::{Level, Sla};
use world::PlayerName;

/// For every verb that talks to a cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Talking to a cluster")]
pub struct Globals {
    /// The cluster's profile
    #[arg(
        long,
        value_name = "FILE",
        global = true,
        env = "ICEFARM_CLUSTER",
        default_value = DEFAULT_PROFILE
    )]
    pub cluster: PathBuf,
    /// Play as this player [default: the profile's player]; a new name is registered on first use
    #[arg(long = "as", value_name = "PLAYER", global = true, value_parser = names::parse)]
    pub player: Option<PlayerName>,
    /// Print one JSON object on stdout
    #[arg(long, global = true)]
    pub json: bool,
    /// Give up after this long, for example 10s or 500ms
    #[arg(long, value_name = "TIME", global = true, default_value = "10s", value_parser = parse_time)]
    pub timeout: Duration,
    /// Read from this node's replica, for example n2
    #[arg(long, value_name = "NODE", global = true)]
    pub from: Option<NodeId>,
    /// How fresh a read must be: strong, bounded:MS, session or eventual [default: what the world file sets for the shard;
    /// otherwise strong, or eventual for view and watch; session with --session]
    #[arg(long, value_name = "LEVEL", global = true)]
    pub read: Option<Level>,
    /// In place of --read, for field, view and player: ranks of LEVEL@LATENCY=UTILITY, best first, for example
    /// strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2
    #[arg(long, value_name = "SLA", global = true)]
    pub sla: Option<Sla>,
    /// Keep a session in this file: later reads show at least what was seen and written before
    #[arg(long, value_name = "FILE", global = true)]
    pub session: Option<PathBuf>,
    /// Play from this region's distance, in a cluster of `icefarm up --regions` [default: next to every node]
    #[arg(long, value_name = "NAME", global = true)]
    pub region: Option<String>,
    /// Why an operator does this, for the audit log
    #[arg(long, value_name = "TEXT", global = true, value_parser = parse_reason)]
    pub reason: Option<String>,
}

/// The profile of a cluster that `icefarm up` runs in this folder.
pub const DEFAULT_PROFILE: &str = "./icefarm-data/client.toml";

/// Parses a listen address: `127.0.0.1:8080`, `localhost:8080` or `8080`.
pub fn parse_listen(text: &str) -> Result<SocketAddr, String> {
    if let Ok(port) = text.trim_start_matches(':').parse() {
        return Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    }
    let found: Vec<SocketAddr> = text.to_socket_addrs().map_err(|_| "write HOST:PORT or PORT")?.collect();
    found.iter().find(|addr| addr.is_ipv4()).or(found.first()).copied().ok_or_else(|| "this host has no address".into())
}

/// An address to advertise, so a name stays a name. It may have been copied from a browser.
pub fn parse_http(text: &str) -> Result<transport::Address, String> {
    let text = text.trim().trim_start_matches("http://").trim_end_matches('/');
    if let Ok(port) = text.trim_start_matches(':').parse() {
        return Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into());
    }
    text.parse().map_err(|_| "write HOST:PORT or PORT, like 10.0.1.1:8080".to_owned())
}

fn parse_reason(text: &str) -> Result<String, String> {
    (text.len() <= MAX_REASON)
        .then(|| text.to_owned())
        .ok_or_else(|| format!("it has {} bytes: at most {MAX_REASON} are allowed", text.len()))
}

pub fn parse_shard(text: &str) -> Result<ShardId, String> {
    text.parse().map(ShardId).map_err(|_| "shards are numbered 1, 2, ... (see `icefarm admin shards`)".into())
}

pub fn parse_size(text: &str) -> Result<(u32, u32), String> {
    let wrong = || "write width x height, for example 64x32".to_owned();
    let (w, h) = text.split_once('x').ok_or_else(wrong)?;
    Ok((w.parse().map_err(|_| wrong())?, h.parse().map_err(|_| wrong())?))
}

/// The longest duration. Its microseconds are below 2^53, and adding it to a clock cannot overflow.
const MAX_DAYS: u64 = 100_000;

pub fn parse_time(text: &str) -> Result<Duration, String> {
    let time = api_json::times::parse_duration(text).map_err(|error| error.to_string())?;
    if time > Duration::from_hours(24 * MAX_DAYS) {
        return Err(format!("the time must be at most {MAX_DAYS}d"));
    }
    if time.is_zero() { Err("the time must be longer than 0".into()) } else { Ok(time) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_sizes_are_read() {
        assert_eq!(parse_time("500ms"), Ok(Duration::from_millis(500)));
        let local = SocketAddr::from((Ipv4Addr::LOCALHOST, 8080));
        for text in ["127.0.0.1:8080", "localhost:8080", "8080", ":8080"] {
            assert_eq!(parse_listen(text), Ok(local), "{text}");
        }
        assert!(parse_listen("localhost").is_err() && parse_listen("nowhere.invalid:1").is_err());
        assert_eq!(parse_time("2min"), Ok(Duration::from_mins(2)));
        assert_eq!(parse_size("100x40"), Ok((100, 40)));
    }
}
