//! `icefarm admin restore`: creates the folder of a new cluster from an archive.
//!
//! The nodes' data is written first, and their keys and configurations last. So an interrupted restore leaves nothing that can start.

use super::destination::Destination;
use super::keys::KeyArgs;
use super::present::{self, audit_json, audit_text, point_json};
use super::reapplied::{self, SkipArgs};
use super::scratch::{self, random};
use crate::admin::policy;
use crate::args::Globals;
use crate::cluster::files::NodeAddress;
use crate::cluster::inheritance::{Inheritance, OldKeys};
use crate::cluster::init::{self, Plan, TokenSecrets, WorldText};
use crate::cluster::key_files::KeyFiles;
use crate::cluster::machines::MachineArgs;
use crate::cluster::up::local_addresses;
use crate::output::text::moment;
use crate::output::{Failure, stdout, text};
use crate::runtime::block_on;
use api_json::times::parse_moment;
use archive::{Audit, Catalog, Error, NewCluster, Point, Replay, Source, Store};
use archive_io::Target;
use paxos::{Incarnation, NodeId};
use placement::{ClusterId, ClusterRecord, Founding, KeyKind, Keyring};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use storage::{DataDir, DataError, StoreOptions};
use world::{Millis, RuleBook, World};

/// `icefarm admin restore`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Examples:
  icefarm admin restore /mnt/backups/farm --key-file backup.key --data restored --keys icefarm-data && icefarm up --data restored
  icefarm admin restore s3://backups/farm --key-file backup.key --data restored --keys farm --at 2026-12-24T18:00:00Z \\
      --node 10.0.0.1:4400,8080 --node 10.0.0.2:4400,8080 --node 10.0.0.3:4400,8080")]
pub struct RestoreArgs {
    /// The archive: a directory, or `s3://BUCKET/PREFIX`
    pub target: Target,
    #[command(flatten)]
    pub archive_keys: KeyArgs,
    /// Where to put the new cluster's files (must not exist, or be empty)
    #[arg(long, value_name = "NEW")]
    pub data: PathBuf,
    /// Number of nodes on this machine, for `icefarm up` [default: 3]
    #[arg(long, value_parser = clap::value_parser!(u32).range(..=1_000))]
    pub nodes: Option<u32>,
    /// A node's address, as for `icefarm cluster init`; once for each node
    #[arg(long = "node", value_name = "HOST:PORT,HTTP-PORT[,REGION[,ZONE]]", conflicts_with = "nodes")]
    pub addresses: Vec<String>,
    #[command(flatten)]
    pub machines: MachineArgs,
    /// Voters in each shard, an odd number [default: 3, or 1 with fewer than 3 nodes]
    #[arg(long)]
    pub voters: Option<usize>,
    /// Restore the last point before this time, for example 2026-12-24T18:00:00Z [default: the last point]
    #[arg(long, value_name = "TIME", value_parser = parse_moment)]
    pub at: Option<Millis>,
    /// The old cluster's folder, or one of its nodes', so that players keep their tokens and recovery codes, and nodes their settings
    #[arg(long, value_name = "DIR")]
    pub keys: Option<PathBuf>,
    /// Restore the last point even if some shards did not answer; what other shards had from them since is settled as in `recover`
    #[arg(long, conflicts_with = "at")]
    pub partial: bool,
    /// Change the archived policy as `icefarm admin policy apply` would, for instance to lift an `only_in` that the new nodes cannot meet
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    #[command(flatten)]
    pub skip: SkipArgs,
}

pub fn run(globals: &Globals, args: &RestoreArgs) -> Result<(), Failure> {
    let addresses = match &args.addresses[..] {
        [] if args.machines.nodes_per_machine.is_some() => {
            return Err(Failure::usage("--nodes-per-machine needs a --node for each machine"));
        }
        [] => local_addresses(args.nodes.unwrap_or(3), (None, None), &["local".to_owned()])?,
        named => init::parse_node_addresses(named, args.machines)?,
    };
    let is_inside = |keys: &PathBuf| Some(keys.canonicalize().ok()?.starts_with(args.data.canonicalize().ok()?));
    if args.keys.as_ref().and_then(is_inside) == Some(true) && !args.data.join("cluster.toml").exists() {
        return Err(Failure::usage("--keys is inside --data, where it would be replaced").hint("name another --data"));
    }

    let (point, audit, cluster) = block_on(restore(globals, args, addresses))?;
    if args.keys.is_none() {
        stdout::note(
            "without --keys, the players' tokens and recovery codes are void: `icefarm cluster token NAME` issues new ones",
        );
        stdout::note(
            "the files have default settings, so registration is open unless the stored settings close it: add the old live.toml, and the old edits of node.toml",
        );
    }
    let data = text::quoted(&args.data.display().to_string());
    let start = if args.addresses.is_empty() {
        format!("Start it with: icefarm up --data {data}")
    } else {
        format!(
            "Copy each node's folder and {data}/world.toml to its machine, and start it there: icefarm node --config n1/node.toml"
        )
    };
    let text =
        format!("restored the point {} as cluster {cluster}: {}\n{start}\n", moment(point.ended), audit_text(&audit));
    let json = json!({ "outcome": "restored", "cluster": cluster.to_string(), "point": point_json(&point), "world": audit_json(&audit) });
    present::result(globals, &json, &text)
}

async fn restore(
    globals: &Globals,
    args: &RestoreArgs,
    addresses: Vec<NodeAddress>,
) -> Result<(Point, Audit, ClusterId), Failure> {
    let store = args.archive_keys.open(&args.target)?;
    let failed = |error| present::failure(&args.target, &error);
    let catalog = Catalog::read(&*store).await.map_err(failed)?;
    let policy =
        args.policy.as_deref().map(|file| policy::read_alone(file, catalog.source.founding_shards)).transpose()?;
    let point = choose_point(&*store, &catalog, args).await.map_err(failed)?;

    // Claiming erases what an interrupted restore has left, so a missing key is found first.
    let destination = Destination::claim(&args.data)?;
    let old_keys = args.keys.as_deref().map(|keys| OldKeys::read(keys, catalog.source.cluster)).transpose()?;
    let voters = args.voters.unwrap_or_else(|| init::default_voters(addresses.len()));
    let mut plan = Plan {
        addresses,
        voters,
        shards: catalog.source.founding_shards,
        world: init::read_world(None)?,
        regions: None,
        template: old_keys.as_ref().map(OldKeys::template).transpose()?,
    };
    plan.founding().map().map_err(Failure::usage)?;

    let mut world = scratch::world(Some(&args.data))?;
    replay(globals, &*store, &point, &mut world).await.map_err(failed)?;
    report_pins(globals, &world);
    if world.has_timers() {
        let text = "the timers are held: once this cluster has the right game server, run `icefarm timer release`";
        present::step(globals, &json!({ "outcome": "timers_held" }), text);
    }

    let copy = old_keys.as_ref().and_then(OldKeys::access);
    if let Some(end) = catalog.last_round() {
        stdout::note(format_args!(
            "repeat any ban, revocation, deletion or removal of a line after {}, where the archive ends, unless it is listed below",
            moment(end.ended)
        ));
    }
    let later = archive::apply_later_access(
        &*store,
        &catalog,
        &point,
        &mut world,
        &args.skip.skipped(),
        &copy.unwrap_or_default(),
    )
    .await
    .map_err(failed)?;
    reapplied::report(globals, &args.skip, &later)?;
    policy.map(|policy| world.apply_policy(policy)).transpose().map_err(failed)?;
    let audit = archive::audit(&mut world).map_err(failed)?;

    // The world's name is in no log, and so in no archive.
    let name = old_keys.as_ref().and_then(OldKeys::world_name).unwrap_or_else(|| "restored".to_owned());
    let Inheritance { secrets, rotation } = match old_keys {
        Some(keys) => keys.inherit(later.keyring.get(KeyKind::Tokens))?,
        None => Inheritance { secrets: TokenSecrets::create()?, rotation: None },
    };
    let keyring = Keyring(rotation.iter().map(|rotation| (KeyKind::Tokens, rotation.clone())).collect());

    plan.world = world_file(name, &world, catalog.source).map_err(failed)?;
    init::check(&plan)?;
    let (founding, cluster) = (plan.founding(), init::new_cluster_id()?);
    let disks = founding
        .nodes
        .iter()
        .map(|node| Ok((*node, Incarnation(random()?))))
        .collect::<Result<BTreeMap<_, _>, Failure>>()?;
    let regions =
        (1..).map(NodeId).zip(plan.addresses.iter().map(|address| address.place().region.to_owned())).collect();
    let mut new =
        NewCluster::new((world, &audit), &founding, (&disks, &regions), &keyring, init::now()).map_err(failed)?;
    for &node in disks.keys() {
        present::step(
            globals,
            &json!({ "outcome": "writing", "node": node.to_string() }),
            &format!("writing the data of {node}"),
        );
        write_data(&args.data.join(format!("{node}/data")), (cluster, node), (&founding, &disks), &mut new)?;
    }

    if let Some(rotation) = &rotation {
        KeyFiles::at(&args.data, cluster, KeyKind::Tokens).inherit(rotation, &secrets)?;
        stdout::note(
            "a rotation of the token key was under way, and continues: end it with `icefarm admin rotate token-key --finish`",
        );
    }
    init::write_files(&args.data, &plan, cluster, secrets)?;
    if let Some(template) = &plan.template {
        template.announce();
    }
    destination.keep()?;
    Ok((point, audit, cluster))
}

fn report_pins(globals: &Globals, world: &Replay) {
    let homes = world.pinned_homes();
    let others: Vec<u32> =
        world.pinned_shards().iter().filter(|shard| !homes.contains_key(shard)).map(|shard| shard.0).collect();
    if homes.is_empty() && others.is_empty() {
        return;
    }

    let json: Vec<_> = homes.iter().map(|(shard, region)| json!({ "shard": shard.0, "region": region })).collect();
    let move_homes = homes.iter().map(|(shard, region)| format!("  icefarm admin move-home {shard} {region}"));
    let commands: Vec<_> =
        move_homes.chain(others.iter().map(|shard| format!("  icefarm admin pin {shard}"))).collect();
    let text = format!("dropped the pins of operators; to pin those shards again:\n{}", commands.join("\n"));
    present::step(globals, &json!({ "outcome": "dropped_pins", "pins": json, "pinned_without_home": others }), &text);
}

async fn choose_point(store: &dyn Store, catalog: &Catalog, args: &RestoreArgs) -> Result<Point, Error> {
    if let Some(point) = catalog.last_round().filter(|_| args.partial) {
        return catalog.check_end(store).await.map(|()| point.clone());
    }

    let point = catalog.find(store, args.at).await?;
    present::note_doubts(catalog, &point, args.at);
    if let Some(later) = catalog.last_round().filter(|later| args.at.is_none() && later.record > point.record) {
        stdout::note(format!(
            "the later points, until {}, are partial: --partial restores the last",
            moment(later.ended)
        ));
    }
    Ok(point)
}

async fn replay(globals: &Globals, store: &dyn Store, point: &Point, world: &mut Replay) -> Result<(), Error> {
    let replaying = format!("replaying the archive up to {}", moment(point.ended));
    present::step(globals, &json!({ "outcome": "replaying", "point": point_json(point) }), &replaying);
    archive::restore(store, point, world).await?;

    if !point.silent.is_empty() {
        let settled = archive::recovery::settle_partial(world, &point.silent)?;
        let (players, difference) = (settled.players.len(), settled.difference);
        let text = format!(
            "reconciled the payments and trades of {}, and booked {difference} acorns",
            text::count(players as u64, "player")
        );
        present::step(globals, &json!({ "outcome": "settled", "players": players, "difference": difference }), &text);
    }
    Ok(())
}

/// The world file with the rules and the policy that were in force.
fn world_file(name: String, world: &Replay, source: Source) -> Result<WorldText, Error> {
    let rules = world.rules().cloned().ok_or_else(|| Error::Inconsistent("it has no rules".to_owned()))?;
    let policies = world.policies().map(ToString::to_string).unwrap_or_default();
    let world = World::new(name, source.seed, rules);
    Ok(WorldText { file: "the archived world".to_owned(), text: format!("{world}\n{policies}"), world })
}

fn write_data(
    path: &Path,
    (cluster, node): (ClusterId, NodeId),
    (founding, disks): (&Founding, &BTreeMap<NodeId, Incarnation>),
    new: &mut NewCluster,
) -> Result<(), Failure> {
    let prepare = || {
        let mut data = DataDir::open(path, cluster, node, disks[&node])?;
        let stores = data.open_stores(StoreOptions::default())?;
        data.raise_level(new.level())?;
        data.store_founding(founding)?;
        // Until the directory has a leader, the node would otherwise refuse the old key's tokens, and know of no restriction.
        let ClusterRecord { keyring, policy, homes, .. } = new.record();
        if !keyring.0.is_empty() || policy.only_in().is_some() {
            let mut roster = data.roster::<RuleBook>();
            roster.record = ClusterRecord { keyring, policy, homes, ..roster.record };
            data.store_roster(&roster)?;
        }
        disks.iter().try_for_each(|(other, disk)| data.meet(*other, *disk))?;
        Ok::<_, DataError>((data, stores))
    };
    let (data, mut stores) = prepare().map_err(Failure::machine)?;
    new.write_to(node, &mut stores.pages).map_err(|error| present::cluster_failure(&error))?;
    drop(stores);
    data.close_prepared().map_err(Failure::machine)
}
