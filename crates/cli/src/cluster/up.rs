//! `icefarm up`: runs a whole cluster on this machine, with every node in a process of its own.

use super::add_gateway::{self, AddGatewayArgs};
use super::add_node::own_rows;
use super::erase::Contents;
use super::files::{ClusterFile, NodeAddress};
use super::init::{Plan, TokenSecrets};
use super::supervisor::{Extras, Supervisor};
use super::{files, init, live_tables, ports, sizing, wan};
use crate::args::parse_listen;
use crate::output::log::{self, LogArgs};
use crate::output::{Failure, stdout, text};
use crate::runtime;
use clap::builder::RangedU64ValueParser;
use settings::NodeConfig;
use std::fs::{self, File, TryLockError};
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// Where the first node of a new cluster serves players.
const DEFAULT_HTTP: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8080);

/// `icefarm up`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Everything is kept under --data: run `icefarm up` again to continue where it stopped. Ctrl-C or SIGTERM stops all nodes.
A node, a gateway or a history service that ends is reported and not restarted; to see the others carry on without a node:
  kill -9 $(cat icefarm-data/n2/pid)
  icefarm node --config icefarm-data/n2/node.toml     # bring it back")]
pub struct UpArgs {
    /// Number of nodes, each in its own process [default: 3, or one in each region]
    #[arg(long, value_parser = clap::value_parser!(u32).range(..=1_000))]
    pub nodes: Option<u32>,
    /// Spread the nodes over the regions of this file, each in a zone of its own, and emulate the distances
    #[arg(long, value_name = "FILE")]
    pub regions: Option<PathBuf>,
    /// Voters in each shard, an odd number [default: 3, or 1 with fewer than 3 nodes]
    #[arg(long)]
    pub voters: Option<usize>,
    /// Number of shards, a power of two [default: 64]
    #[arg(long)]
    pub shards: Option<u32>,
    /// The world file [default: the ice age]
    #[arg(long, value_name = "FILE")]
    pub world: Option<PathBuf>,
    /// Where data, logs, process ids and the client's profile are kept
    #[arg(long, value_name = "DIR", default_value = "./icefarm-data")]
    pub data: PathBuf,
    /// HTTP address of n1; the others use the ports after it; port 0 picks free ones [default: as before, or 127.0.0.1:8080]
    #[arg(long, value_parser = parse_listen, value_name = "ADDR")]
    pub http: Option<SocketAddr>,
    /// QUIC port of n1 in a new cluster; the others use the ports after it [default: free ones]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub quic_port: Option<u16>,
    /// Let N players roam and farm, so that there is something to see
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = RangedU64ValueParser::<usize>::new().range(..=1_000_000))]
    pub bots: usize,
    /// Also run N standalone gateways, on free ports; they take turns in the regions
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = RangedU64ValueParser::<usize>::new().range(..=1_000))]
    pub gateways: usize,
    /// Also run the history service, for events, rankings and webhooks
    #[arg(long, overrides_with = "history")]
    pub history: bool,
    /// Send calls, timers and guards to this server, signed with the secret in `ICEFARM_GAME_SECRET`; it is kept in each live.toml
    #[arg(long, value_name = "URL")]
    pub game_server: Option<String>,
    /// Serve the pictures that the world file names from this directory; it is kept in each live.toml
    #[arg(long, value_name = "DIR")]
    pub pictures: Option<PathBuf>,
    /// Give new players names like Anna.4821, whose wallets are in their own region; it is kept in each live.toml
    #[arg(long)]
    pub local_wallets: bool,
    /// Delete the cluster in --data first, unless it is running; other files there stay
    #[arg(long)]
    pub fresh: bool,
    #[command(flatten)]
    pub logging: LogArgs,
}

/// Runs the cluster until it is told to stop.
pub fn run(args: &UpArgs) -> Result<(), Failure> {
    log::name_process("up");
    args.logging.detach()?;
    log::start_if_json();
    let world = init::read_world(args.world.as_deref())?;
    let game_server = args.game_server.as_deref().map(live_tables::game_server).transpose()?;
    let pictures = args.pictures.as_deref().map(live_tables::pictures).transpose()?;
    let known = files::read_cluster_file(&args.data)?;
    if let Some(node) = known.as_ref().and_then(|_| files::first_remote_node(&args.data)) {
        let (id, data) = (node.id, args.data.display());
        return Err(Failure::machine(format!("{id} of {data} runs on another machine, {}", node.quic))
            .hint(format!("start each node on its own machine: icefarm node --config {id}/node.toml")));
    }
    let lock = known.as_ref().map(|_| lock_dir(&args.data)).transpose()?;
    let is_new = known.is_none() || args.fresh;
    let founded = match known {
        Some(_) if args.fresh => found_again(args, world)?,
        Some(founded) => {
            check_same(args, &founded, &world)?;
            founded
        }
        None => init::create(&args.data, &plan(args, world)?)?,
    };
    if is_new {
        stdout::status(format_args!("founded a cluster of {} nodes in {}", founded.nodes, args.data.display()))?;
    }

    let lock = lock.map_or_else(|| lock_dir(&args.data), Ok)?;
    if let (Some(http), false) = (args.http, is_new) {
        files::set_http(&args.data, &ports::http_addrs(http, founded.nodes as usize)?)?;
    }
    let extras = Extras { bots: args.bots, history: args.history, gateways: gateway_folders(args)? };
    for table in game_server.into_iter().chain(pictures).chain(args.local_wallets.then(live_tables::local_wallets)) {
        live_tables::install(&args.data, &table)?;
    }
    let result = runtime::block_on(Supervisor::run(&args.data, &founded, extras));
    drop(lock);
    result
}

/// The names of the first folders of gateways. Those that are missing are created, beside one node after the other.
fn gateway_folders(args: &UpArgs) -> Result<Vec<String>, Failure> {
    let mut names: Vec<String> =
        files::gateway_dirs(&args.data)?.into_iter().map(|dir| dir.name).take(args.gateways).collect();
    let nodes = own_rows(&args.data)?;
    let Some(first) = nodes.values().next().filter(|_| names.len() < args.gateways) else { return Ok(names) };

    // The nodes have not bound their ports yet.
    let mut free = ports::http_addrs(first.http.with_port(0).listen(), args.gateways - names.len() + nodes.len())?;
    free.retain(|addr| nodes.values().all(|node| node.http.port() != addr.port()));
    for (node, addr) in nodes.values().cycle().take(args.gateways).skip(names.len()).zip(free) {
        let (http, region) = (first.http.with_port(addr.port()), Some(node.region.clone()));
        names.push(add_gateway::create(&AddGatewayArgs { dir: args.data.clone(), http, region })?);
    }
    Ok(names)
}

/// Locks the directory. The lock file holds this process's id.
fn lock_dir(data: &Path) -> Result<File, Failure> {
    let path = data.join("LOCK");
    let mut file = File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path)
        .map_err(|error| Failure::io("open", &path, &error))?;
    match file.try_lock() {
        Ok(()) => {
            let named = file.set_len(0).and_then(|()| writeln!(file, "{}", std::process::id()));
            named.map_err(|error| Failure::io("write", &path, &error))?;
            Ok(file)
        }
        Err(TryLockError::WouldBlock) => {
            let mut holder = String::new();
            let _ = file.read_to_string(&mut holder);
            Err(Failure::machine(format!(
                "{} is in use by another `icefarm up` (process {})",
                data.display(),
                holder.trim()
            ))
            .hint("stop that one first, or name another --data directory"))
        }
        Err(TryLockError::Error(error)) => Err(Failure::io("lock", &path, &error)),
    }
}

/// Replaces the cluster in the locked folder, once the new one is known to be possible.
fn found_again(args: &UpArgs, world: init::WorldText) -> Result<ClusterFile, Failure> {
    // While cluster.toml is there, an interrupted `--fresh` can be repeated.
    let contents = Contents::read(&args.data, &["cluster.toml", "LOCK"])?;
    contents.check_unused()?;
    let plan = plan(args, world)?;
    init::check_new(&plan)?;

    contents.erase()?;
    if !contents.foreign().is_empty() {
        stdout::note(format_args!(
            "--fresh has kept {}",
            text::list(contents.foreign().iter().map(|path| path.display()))
        ));
    }
    init::write_files(&args.data, &plan, init::new_cluster_id()?, TokenSecrets::create()?)
}

/// Refuses options that contradict the existing cluster.
fn check_same(args: &UpArgs, founded: &ClusterFile, world: &init::WorldText) -> Result<(), Failure> {
    let differs = |what: &str, asked: String, has: String| {
        Err(Failure::usage(format!("{what} {asked}: the cluster in {} was founded with {has}", args.data.display()))
            .hint(format!("leave {what} out to continue with it, or add --fresh to delete it and start over")))
    };
    if let Some(nodes) = args.nodes.filter(|&nodes| nodes != founded.nodes) {
        return differs("--nodes", nodes.to_string(), founded.nodes.to_string());
    }
    if let Some(voters) = args.voters.filter(|&voters| voters != founded.voters) {
        return differs("--voters", voters.to_string(), founded.voters.to_string());
    }
    if let Some(shards) = args.shards.filter(|&shards| shards != founded.shards) {
        return differs("--shards", shards.to_string(), founded.shards.to_string());
    }
    if let Some(port) = args.quic_port
        && let Ok(first) = NodeConfig::load(&args.data.join("n1/node.toml"))
        && first.quic.port() != port
    {
        return differs("--quic-port", port.to_string(), first.quic.port().to_string());
    }
    if let Some(file) = &args.regions
        && !wan::is_same(&args.data, &wan::read_regions(file)?)
    {
        return differs("--regions", file.display().to_string(), "other regions, or none".to_owned());
    }
    if let Some(file) = &args.world {
        let path = args.data.join("world.toml");
        let kept = fs::read_to_string(&path).map_err(|error| Failure::io("read", &path, &error))?;
        if kept != world.text && kept != sizing::with_split_limits(&world.text) {
            let apply = format!(
                "to change its rules, raise `version` under [rules], start without --world, and run `icefarm admin rules apply {} --cluster {}`",
                file.display(),
                args.data.join("client.toml").display()
            );
            return differs("--world", file.display().to_string(), format!("the world in {}", path.display()))
                .map_err(|failure| failure.hint(format!("{apply}; --fresh would delete the world and start over")));
        }
    }
    Ok(())
}

fn plan(args: &UpArgs, world: init::WorldText) -> Result<Plan, Failure> {
    let regions = args.regions.as_deref().map(wan::read_regions).transpose()?;
    let names: Vec<String> = match &regions {
        Some(read) => read.regions.iter().map(|(name, _)| name.to_string()).collect(),
        None => vec!["local".to_owned()],
    };
    let each = u32::try_from(names.len()).unwrap_or(u32::MAX);
    let nodes = args.nodes.unwrap_or(if regions.is_some() { each } else { 3 });
    let (count, mut addresses) = (nodes as usize, local_addresses(nodes, (args.quic_port, args.http), &names)?);
    if regions.is_some() {
        for (nth, address) in addresses.iter_mut().enumerate() {
            address.zone = format!("{}-{}", address.region, nth / names.len() + 1);
        }
    }

    let voters = args.voters.unwrap_or_else(|| init::default_voters(count));
    Ok(Plan { addresses, voters, shards: args.shards.unwrap_or(64), world, regions, template: None })
}

/// Addresses on this machine for a new cluster, whose nodes take turns in `regions`.
pub fn local_addresses(
    nodes: u32,
    (quic_port, http): (Option<u16>, Option<SocketAddr>),
    regions: &[String],
) -> Result<Vec<NodeAddress>, Failure> {
    if nodes == 0 {
        return Err(Failure::usage("--nodes 0: a cluster has at least one node"));
    }
    let quic = ports::quic_addrs(quic_port, nodes as usize)?;
    let http = ports::http_addrs(http.unwrap_or(DEFAULT_HTTP), nodes as usize)?;
    // Neighbours in this order share shards, and so they are in different regions.
    let addresses = quic.into_iter().zip(http).zip(regions.iter().cycle());
    let address = |((quic, http), region): ((SocketAddr, SocketAddr), &String)| NodeAddress {
        quic: quic.into(),
        http: http.into(),
        region: region.clone(),
        zone: String::new(),
        machine: String::new(),
    };
    Ok(addresses.map(address).collect())
}
