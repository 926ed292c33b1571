//! `icefarm cluster init`: creates a cluster's certificate authority, node identities, configurations and client profile.

use super::files::{ClusterFile, NodeAddress, read_cluster_file, visible_entries, write};
use super::labels;
use super::machines::{self, MachineArgs};
use super::sizing;
use super::template::Template;
use super::wan::{self, RegionsText};
use crate::output::{Failure, stdout};
use auth::secrets::PlayerKeys;
use auth::{Subject, Token, TokenKey};
use client::{NodeEntry, Profile};
use paxos::NodeId;
use placement::founding::interleave_places;
use placement::{Founding, Place, PolicyBook, Topology};
use settings::{FormerRow, Http, Layout, NodeFile, NodeRow, Storage, Threads, Timing, read_text};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use transport::{Address, ClusterCa, ClusterId, NodeIdentity, draw_cluster_id};
use world::Millis;
use world::rules::World;

/// The world that is used unless another one is named.
const DEFAULT_WORLD: &str = include_str!("../../../../maps/worlds/ice-age.toml");

/// `icefarm cluster init`.
#[derive(Clone, Debug, clap::Args)]
pub struct InitArgs {
    /// Where to put the cluster's files (must not exist, or be empty)
    pub dir: PathBuf,
    /// A node's address: its IP address or host name and its QUIC port, its HTTP port, and perhaps its region and its zone; once
    /// for each node
    #[arg(long = "node", value_name = "HOST:PORT,HTTP-PORT[,REGION[,ZONE]]", required = true)]
    pub nodes: Vec<String>,
    #[command(flatten)]
    pub machines: MachineArgs,
    /// Voters in each shard, an odd number [default: 3, or 1 with fewer than 3 nodes]
    #[arg(long)]
    pub voters: Option<usize>,
    /// Number of shards, a power of two; plan 8 to 16 for each node
    #[arg(long, default_value_t = 64)]
    pub shards: u32,
    /// The world file (default: the ice age)
    #[arg(long, value_name = "FILE")]
    pub world: Option<PathBuf>,
}

#[derive(Debug)]
pub struct Plan {
    /// The nodes, n1 first.
    pub addresses: Vec<NodeAddress>,
    pub voters: usize,
    pub shards: u32,
    pub world: WorldText,
    /// The regions whose distances are emulated, if they are.
    pub regions: Option<RegionsText>,
    /// The node of an earlier cluster whose settings all nodes get.
    pub template: Option<Template>,
}

/// A validated world file.
#[derive(Debug)]
pub struct WorldText {
    /// What its file is called, for errors.
    pub file: String,
    pub text: String,
    pub world: World,
}

/// Reads and checks a world file; `None`: the default world.
pub fn read_world(file: Option<&Path>) -> Result<WorldText, Failure> {
    let (file, text) = match file {
        Some(path) => {
            let text = read_text(path)
                .map_err(|error| Failure::usage(format!("cannot read the world file {}: {error}", path.display())))?;
            (path.display().to_string(), text)
        }
        None => ("the default world".to_owned(), DEFAULT_WORLD.to_owned()),
    };
    let world = World::parse(&file, &text)
        .map_err(|error| Failure::usage(error).hint("correct the file, or leave --world out for the default world"))?;
    Ok(WorldText { file, text, world })
}

impl Plan {
    fn ids(&self) -> Vec<NodeId> {
        (1..).map(NodeId).take(self.addresses.len()).collect()
    }

    /// How the world is divided among the nodes.
    pub fn founding(&self) -> Founding {
        let zones: Vec<String> = self.addresses.iter().map(NodeAddress::failure_domain).collect();
        let places = self.addresses.iter().zip(&zones).map(|(address, zone)| Place { zone, ..address.place() });
        let placed: Vec<_> = self.ids().into_iter().zip(places).collect();
        Founding {
            seed: self.world.world.seed,
            shards: self.shards,
            voters: self.voters,
            nodes: interleave_places(&placed),
        }
    }

    /// The same, as `node.toml` has it.
    fn layout(&self) -> Layout {
        let order = self.founding().nodes;
        let founders = if order == self.ids() { Vec::new() } else { order.iter().map(ToString::to_string).collect() };
        Layout { shards: self.shards, voters: self.voters, founders }
    }
}

/// Makes a cluster's files in `dir`, which must be empty or not there.
pub fn create(dir: &Path, plan: &Plan) -> Result<ClusterFile, Failure> {
    check_new(plan)?;
    check_empty(dir)?;
    write_files(dir, plan, new_cluster_id()?, TokenSecrets::create()?)
}

/// Like [`check`], for a world without a past.
pub fn check_new(plan: &Plan) -> Result<(), Failure> {
    world::rules::version::check(None, plan.world.world.rules.version)
        .map_err(|error| Failure::usage(format!("{}: {error}", plan.world.file)))?;
    check(plan)
}

pub fn new_cluster_id() -> Result<ClusterId, Failure> {
    draw_cluster_id().map_err(|error| Failure::cannot("draw random bits", error))
}

/// Reports impossible settings, and warns of unlikely ones.
pub fn check(plan: &Plan) -> Result<(), Failure> {
    plan.founding().map().map_err(Failure::usage)?;
    let policies = PolicyBook::parse(&plan.world.file, &plan.world.text, plan.shards).map_err(Failure::usage)?;
    let topology: Topology<'_> = plan.addresses.iter().map(NodeAddress::place).collect();
    for caveat in policies.caveats(&topology, (plan.shards, plan.voters)) {
        stdout::note(format_args!("{}: {caveat}", plan.world.file));
    }
    for lack in policies.obstacles(&topology, (plan.shards, plan.voters)) {
        // Only a warning, because more nodes may join later.
        stdout::note(format_args!("{}: [[policies]] {lack}", plan.world.file));
    }
    for home in policies.unknown_homes(plan.shards) {
        stdout::note(format_args!("{}: only_in restricts {home}, which is no shard's home", plan.world.file));
    }
    if machines::count(&plan.addresses) < plan.voters {
        stdout::note(format_args!(
            "with fewer than {} machines, the voters of a shard share a machine, whose loss may stop it",
            plan.voters
        ));
    }
    for (nth, address) in plan.addresses.iter().enumerate() {
        if let Some(other) = plan.addresses[..nth].iter().position(|other| other.http == address.http) {
            // Only a warning, because the address can be overridden at start-up.
            let (one, other, http) = (other + 1, nth + 1, &address.http);
            stdout::note(format_args!(
                "n{one} and n{other} have the same HTTP address, {http}: only one can run there"
            ));
            break;
        }
    }
    Ok(())
}

pub fn check_empty(dir: &Path) -> Result<(), Failure> {
    if let Some(entry) = visible_entries(dir).unwrap_or_default().first() {
        let holds = if read_cluster_file(dir)?.is_some() {
            "holds a cluster already".to_owned()
        } else {
            format!("is not empty, and does not hold a cluster: it has {}", entry.file_name().display())
        };
        return Err(Failure::machine(format!("{} {holds}", dir.display())).hint("name another directory"));
    }
    Ok(())
}

/// The token keys that a cluster is founded with.
#[derive(Debug)]
pub struct TokenSecrets {
    pub operator: TokenKey,
    pub players: PlayerKeys,
    /// The earlier clusters whose players' credentials stay valid.
    pub former: Vec<FormerRow>,
}

impl TokenSecrets {
    pub fn create() -> Result<Self, Failure> {
        Ok(Self {
            operator: TokenKey::create().map_err(|error| Failure::cannot("make the tokens' key", error))?,
            players: PlayerKeys::create().map_err(|error| Failure::cannot("make the players' key", error))?,
            former: Vec::new(),
        })
    }
}

/// Writes the keys, the configurations and the profile. No node can start before.
pub fn write_files(
    dir: &Path,
    plan: &Plan,
    cluster: ClusterId,
    TokenSecrets { operator: key, players, former }: TokenSecrets,
) -> Result<ClusterFile, Failure> {
    let ids = plan.ids();
    let ca_dir = dir.join("ca");
    fs::create_dir_all(&ca_dir).map_err(|error| Failure::io("create", &ca_dir, &error))?;
    let ca = ClusterCa::create(cluster).map_err(|error| Failure::cannot("make the cluster's authority", error))?;
    ca.save(&ca_dir).map_err(|error| Failure::cannot("save the cluster's authority", error))?;
    key.save(&ca_dir.join("token.key")).map_err(|error| Failure::cannot("save the tokens' key", error))?;
    write(&dir.join("world.toml"), &plan.world.text)?;
    if let Some(regions) = &plan.regions {
        wan::create(dir, regions, &plan.addresses)?;
    }
    let rows: Vec<NodeRow> = (plan.addresses.iter().zip(&ids)).map(|(address, id)| address.clone().row(*id)).collect();
    let keys = Keys { ca, cross_signed: None, tokens: key, players };
    for (id, address) in ids.iter().zip(&plan.addresses) {
        let on_machine = plan.addresses.iter().filter(|other| address.place().shares_machine(other.place()));
        let mut file = NodeFile {
            node: id.to_string(),
            cluster: cluster.to_string(),
            data: "data".into(),
            keys: "keys".into(),
            world: "../world.toml".into(),
            wan: plan.regions.as_ref().map(|_| Path::new("..").join(wan::FILE)),
            nodes_per_machine: machines::share(on_machine.count()),
            more_nodes: None,
            token_key: keys.tokens.public(),
            player_key: keys.players.signing.public(),
            layout: plan.layout(),
            timing: Timing::default(),
            storage: Storage::default(),
            http: Http::default(),
            threads: Threads::default(),
            nodes: rows.clone(),
            former: former.clone(),
        };
        if let Some(template) = &plan.template {
            let NodeFile { timing, storage, threads, .. } = template.file;
            file =
                NodeFile { timing, storage, threads, http: template.copy_to(&dir.join(id.to_string()), &[])?, ..file };
        }
        create_node_dir(dir, *id, cluster, &keys, &file)?;
    }
    let key = keys.tokens;
    let token = key.issue(&Token::new(cluster, Subject::LocalOperator, now()));
    let ca = dir.join("ca/ca.crt");
    let profile = Profile { cluster, ca, token, nodes: profile_nodes(&rows)?, player: None };
    profile.save(&dir.join("client.toml")).map_err(|error| Failure::cannot("save the client's profile", error))?;
    let founded = ClusterFile {
        cluster: cluster.to_string(),
        nodes: u32::try_from(ids.len()).unwrap_or(u32::MAX),
        voters: plan.voters,
        shards: plan.shards,
        world: plan.world.world.name.clone(),
    };
    // This file comes last: a directory without it was never finished.
    let text = toml::to_string(&founded).map_err(|error| Failure::cannot("write cluster.toml", error))?;
    write(&dir.join("cluster.toml"), &text)?;
    Ok(founded)
}

/// The keys that are needed to create a node.
pub struct Keys {
    pub ca: ClusterCa,
    /// During a rotation of the authority, an identity that has the cross-certificate.
    pub cross_signed: Option<NodeIdentity>,
    /// The key that signs operators' and gateways' tokens.
    pub tokens: TokenKey,
    /// The keys of players' tokens and recovery codes.
    pub players: PlayerKeys,
}

/// Makes a node's folder, ready for `icefarm node`. Its `node.toml` comes last: a folder without it was never finished.
pub fn create_node_dir(
    dir: &Path,
    id: NodeId,
    cluster: ClusterId,
    keys: &Keys,
    file: &NodeFile,
) -> Result<(), Failure> {
    let home = dir.join(id.to_string());
    let folder = home.join("keys");
    fs::create_dir_all(&folder).map_err(|error| Failure::io("create", &folder, &error))?;
    let identity = keys.ca.issue_node(id).map_err(|error| Failure::cannot("issue a node's certificate", error))?;
    let identity = keys.cross_signed.iter().fold(identity, NodeIdentity::cross_signed_like);
    identity.save(&folder).map_err(|error| Failure::cannot("save a node's identity", error))?;
    let token = keys.tokens.issue(&Token::new(cluster, Subject::Gateway(Some(id)), now()));
    keys.players.save(&folder, Some(&token)).map_err(|error| Failure::cannot("save the gateway's keys", error))?;
    write(&home.join("node.toml"), &file.render())
}

/// Three voters tolerate the loss of one node, if there are enough nodes.
pub fn default_voters(nodes: usize) -> usize {
    if nodes < 3 { 1 } else { 3 }
}

/// Parses the values of `--node`.
pub fn parse_node_addresses(nodes: &[String], machines: MachineArgs) -> Result<Vec<NodeAddress>, Failure> {
    let addresses = machines.expand(nodes.iter().map(|text| parse_node_address(text)).collect::<Result<_, _>>()?)?;
    // HTTP addresses may collide, because they can be overridden at start-up.
    let mut taken = BTreeSet::new();
    if let Some(address) = addresses.iter().find(|address| !taken.insert(address.quic.to_string())) {
        return Err(Failure::usage(format!("--node: two nodes have the address {}", address.quic))
            .hint("nodes on the same machine need ports of their own"));
    }
    labels::check(&[], addresses.iter().map(NodeAddress::labels))?;
    Ok(addresses)
}

pub fn run(args: &InitArgs) -> Result<(), Failure> {
    let addresses = parse_node_addresses(&args.nodes, args.machines)?;
    let mut world = read_world(args.world.as_deref())?;
    world.text = sizing::with_split_limits(&world.text);
    let voters = args.voters.unwrap_or_else(|| default_voters(addresses.len()));
    let plan = Plan { addresses, voters, shards: args.shards, world, regions: None, template: None };
    check_new(&plan)?;
    check_empty(&args.dir)?;

    stdout::text(&format!("{}\n", sizing::advice(plan.addresses.len(), plan.shards)))?;
    if !sizing::has_split_limits(&plan.world.text) {
        stdout::note(format_args!(
            "{}: its `policies` set neither split_above_fields nor split_above_per_s, so shards are split only by hand",
            plan.world.file
        ));
    }

    let founded = write_files(&args.dir, &plan, new_cluster_id()?, TokenSecrets::create()?)?;
    let dir = args.dir.display();
    let folder = |(index, NodeAddress { machine, quic, .. }): (u32, &NodeAddress)| {
        let to = if machine.is_empty() { String::new() } else { format!(" to {machine} ({quic})") };
        format!("  {dir}/n{index} and {dir}/world.toml{to}, then: icefarm node --config n{index}/node.toml\n")
    };
    let node_dirs: String = (1..).zip(&plan.addresses).map(folder).collect();
    stdout::text(&format!(
        "founded cluster {} of {} nodes in {dir}\n\nCopy a node's folder and the world to each machine, and start the node there:\n\
        {node_dirs}\
        Players and operators use {dir}/client.toml. Keep {dir}/ca somewhere safe: it can make new nodes.\n",
        founded.cluster, founded.nodes
    ))
}

pub fn parse_node_address(text: &str) -> Result<NodeAddress, Failure> {
    let wrong = |what: &str| {
        Failure::usage(format!("--node {text}: {what}")).hint(
            "write HOST:QUIC-PORT,HTTP-PORT[,REGION[,ZONE]], for example 10.0.0.1:4400,8080 or n1.farm.example:4400,8080,VA",
        )
    };
    let mut parts = text.split(',');
    let quic: Address =
        parts.next().unwrap_or_default().parse().map_err(|_| wrong("the first part is not an address and port"))?;
    let port: u16 = parts
        .next()
        .ok_or_else(|| wrong("the HTTP port is missing"))?
        .parse()
        .map_err(|_| wrong("the second part is not a port"))?;
    let region = parts.next().unwrap_or("local").trim().to_owned();
    let zone = parts.next().map(str::trim);
    if parts.next().is_some() || region.is_empty() || zone == Some("") {
        return Err(wrong("there are too many parts, or an empty one"));
    }
    let http = quic.with_port(port);
    Ok(NodeAddress { quic, http, region, zone: zone.unwrap_or_default().to_owned(), machine: String::new() })
}

pub fn profile_nodes(rows: &[NodeRow]) -> Result<Vec<NodeEntry>, Failure> {
    let entry = |row: &NodeRow| {
        let id = row.node.parse().map_err(|error| Failure::cannot("name the nodes", error))?;
        let (quic, http) = (row.quic.to_string(), row.http.to_string());
        Ok(NodeEntry { id, quic, http, region: row.region.clone() })
    };
    rows.iter().map(entry).collect()
}

pub fn now() -> Millis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
