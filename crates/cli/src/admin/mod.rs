//! `icefarm admin`: inspects and manages a cluster.
//!
//! | module | contents |
//! |---|---|
//! | `status`, `shards`, `top`, `gateways`, `regions`, `why`, `consistency` | reports on nodes, shards, placement and reads |
//! | `hot` | the busiest shards, chunks, players and keys |
//! | `settings`, `balancing` | the stored settings; pins, and the pause of balancing |
//! | `ok_to_stop`, `rolling_restart` | whether nodes may stop; restarting them all |
//! | `vitals` | warnings about clocks, keys and services |
//! | `jobs`, `machines` | drain, remove, rebalance, split and merge; the same for a whole machine, zone or region |
//! | `simulate` | rehearses a loss, more nodes or another policy |
//! | `replica`, `repair` | membership changes of single shards, and the repair of a wiped node |
//! | `policy`, `rules`, `upgrade` | the placement policy, the game's rules and the feature level |
//! | `players`, `keyed`, `audit_log` | moderation and tokens; grant, charge, take and spoil; the audit log |
//! | `rotate` | key rotation |
//! | `backup` | backup, restore, and recovery without a majority |
//! | `rollback` | announces that the cluster has gone back to a copy of its disks |
//! | `verify_replicas` | compares the replicas of a running cluster |
//! | `verify_data`, `adopt` | work on the data directories of stopped nodes |
//! | `query`, `node_health`, `places`, `diff`, `consequences` | helpers of the above |

mod adopt;
mod audit_log;
mod backup;
mod balancing;
mod consequences;
mod consistency;
mod diff;
mod gateways;
mod hot;
mod jobs;
mod keyed;
mod machines;
mod node_health;
mod ok_to_stop;
mod places;
mod players;
mod policy;
mod query;
mod regions;
mod repair;
mod replica;
mod rollback;
mod rolling_restart;
mod rotate;
mod rules;
mod settings;
mod shards;
mod simulate;
mod status;
mod top;
mod upgrade;
mod verify_data;
mod verify_replicas;
mod vitals;
mod why;

use crate::args::{Globals, parse_shard, parse_time};
use crate::output::Failure;
use crate::session::{Session, with_session};
use backup::{BackupVerb, RecoverArgs, RestoreArgs};
use clap::Subcommand;
use paxos::NodeId;
use placement::directory::Task;
use placement::{JobId, ShardId};
use policy::PolicyVerb;
use replica::ReplicaVerb;
use rules::RulesVerb;
use std::path::PathBuf;
use std::time::Duration;
use upgrade::UpgradeVerb;

/// The operators' subcommands.
#[derive(Clone, Debug, Subcommand)]
pub enum AdminVerb {
    /// Show the state of the cluster on one screen
    Status,
    /// List the nodes, and how many shards they lead
    Nodes,
    /// List the shards and their leaders
    Shards,
    /// Show one shard, replica by replica
    Shard {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        id: ShardId,
    },
    /// Show how busy the nodes are, refreshed until interrupted
    #[command(after_help = "Examples:\n  icefarm admin top\n  icefarm admin top --every 5s --rounds 3 --json")]
    Top {
        /// Time between refreshes
        #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_time)]
        every: Duration,
        /// Stop after this many refreshes
        #[arg(long, value_name = "N")]
        rounds: Option<u32>,
    },
    /// Show the busiest shards, chunks, players and keys
    Hot,
    /// Show or change the settings that the cluster stores for all nodes and gateways
    #[command(subcommand)]
    Settings(settings::SettingsVerb),
    /// Say whether every shard would keep its quorum without some nodes; the exit status is 0 for yes, and 3 for no
    #[command(name = "ok-to-stop", after_help = "Example:\n  icefarm admin ok-to-stop m2 && ssh m2 sudo reboot")]
    OkToStop {
        /// Nodes, machines, zones or regions
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
    },
    /// Restart or upgrade all nodes while players play, by running a command for each
    #[command(name = "rolling-restart")]
    RollingRestart(rolling_restart::RestartArgs),
    /// Pause or resume automatic balancing
    #[command(subcommand)]
    Balancing(balancing::BalancingVerb),
    /// Keep automatic balancing from moving shards; moving a replica or a leader by hand does that too
    Pin {
        /// The shards' numbers
        #[arg(value_name = "SHARD", value_parser = parse_shard, required = true)]
        shards: Vec<ShardId>,
    },
    /// Let automatic balancing move shards again
    Unpin {
        /// The shards' numbers
        #[arg(value_name = "SHARD", value_parser = parse_shard, required = true)]
        shards: Vec<ShardId>,
    },
    /// Show, ban, unban, revoke, export or delete an account
    #[command(subcommand)]
    Player(players::PlayerVerb),
    #[command(flatten)]
    Keyed(keyed::KeyedVerb),
    /// Revoke a token
    #[command(subcommand)]
    Token(players::TokenVerb),
    /// Show what operators and services have done, the latest first
    Audit(audit_log::AuditArgs),
    /// Replace the cluster's authority or its token keys while players play
    Rotate(rotate::RotateArgs),
    /// End the warnings about a service, or about gateways, that will not come back
    Retire {
        /// The service
        service: vitals::ServiceArg,
    },
    /// Change which nodes hold a shard
    #[command(subcommand)]
    Replica(ReplicaVerb),
    /// Restore all shards of a node whose disk was wiped; if interrupted, run it again to continue
    #[command(after_help = "Example:\n  icefarm admin repair n3 --dry-run\n  icefarm admin repair n3")]
    Repair {
        /// The node: it must be up, with an empty disk
        node: NodeId,
        /// Only print what would be done
        #[arg(long)]
        dry_run: bool,
    },
    /// Copy the running world to a directory or an S3-compatible store, and manage such archives
    #[command(subcommand)]
    Backup(BackupVerb),
    /// Create a new cluster from an archive
    Restore(RestoreArgs),
    /// Go on without nodes that are lost for good, even if shards have lost their majority; acknowledged changes may be lost
    Recover(RecoverArgs),
    /// Check all data of stopped nodes for damage, or compare the replicas of a running cluster; nothing is changed
    #[command(
        after_help = "Examples:\n  icefarm admin verify icefarm-data/n2     # one stopped node\n  icefarm admin verify icefarm-data        # all nodes of a stopped local cluster\n  icefarm admin verify --cluster           # a running cluster"
    )]
    Verify {
        /// A node's data directory, its home, or the directory of a local cluster; with --cluster and no path, the running cluster is checked
        #[arg(required_unless_present = "cluster")]
        data: Option<PathBuf>,
    },
    /// Accept the data of stopped nodes as the newest there is, though other nodes remember more: for use after all data directories were
    /// put back from copies
    #[command(
        after_help = "Examples:\n  icefarm admin adopt icefarm-data/n2     # one node\n  icefarm admin adopt icefarm-data        # all nodes of a local cluster\n\nIf a majority is put back from copies, what other nodes decided with newer data is lost: read \"Copies of data directories\" in docs/operations.md first."
    )]
    Adopt {
        /// A node's data directory, its home, or the directory of a local cluster
        data: PathBuf,
        /// Adopt the nodes of a local cluster even if their disks are of different moments
        #[arg(long)]
        yes: bool,
    },
    /// Tell the running cluster that it has gone back to a copy of all its disks, so that no number is used twice and clients start over
    #[command(
        after_help = "Example:\n  icefarm admin announce-rollback\n\nSee \"Copies of data directories\" in docs/operations.md."
    )]
    AnnounceRollback,
    /// Change the rules of the running world
    #[command(subcommand)]
    Rules(RulesVerb),
    /// Show or change the default read levels, and where replicas and leaders should be
    #[command(subcommand)]
    Policy(PolicyVerb),
    /// Show the feature level of the cluster's data and the versions of its nodes, or raise the level
    #[command(subcommand)]
    Upgrade(UpgradeVerb),
    /// Move all shards off a node, or only their leaders, before it is stopped; if interrupted, the cluster carries on
    #[command(
        after_help = "Examples:\n  icefarm admin drain n2 --leaders   # for a short maintenance: its replicas stay\n  icefarm admin drain n2\n  icefarm admin undrain n2"
    )]
    Drain {
        /// The node, or a machine, a zone or a region with all its nodes
        #[arg(value_name = "NODE|MACHINE|ZONE|REGION")]
        node: String,
        /// Only let other nodes lead, and leave the replicas
        #[arg(long)]
        leaders: bool,
        /// Do not wait until it is done
        #[arg(long)]
        detach: bool,
    },
    /// Let a drained node hold and lead shards again
    Undrain {
        /// The node, or a machine, a zone or a region with all its nodes
        #[arg(value_name = "NODE|MACHINE|ZONE|REGION")]
        node: String,
    },
    /// Move all shards off a node, and take it out of the cluster for good
    #[command(
        name = "remove-node",
        after_help = "Until it is done, `icefarm admin undrain n1` calls it off.\n\nExample:\n  icefarm admin remove-node n1"
    )]
    RemoveNode {
        /// The node, or a machine, a zone or a region with all its nodes; they may be dead
        #[arg(value_name = "NODE|MACHINE|ZONE|REGION")]
        node: String,
        /// Do not wait until it is done
        #[arg(long)]
        detach: bool,
    },
    /// Unpin all shards, and even out what the nodes hold and lead; the cluster does this by itself where the difference is large
    #[command(after_help = "Examples:\n  icefarm admin rebalance --dry-run\n  icefarm admin rebalance")]
    Rebalance {
        /// Only show what would move, and what that leads to
        #[arg(long)]
        dry_run: bool,
        /// Do not wait until it is done
        #[arg(long, conflicts_with = "dry_run")]
        detach: bool,
    },
    /// Split a shard in two, so that another node can lead one of them
    ///
    /// The upper half of its buckets becomes a new shard on the same nodes. Players are not interrupted.
    #[command(after_help = "Example:\n  icefarm admin split 3")]
    Split {
        /// The shard (see `icefarm admin shards`)
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// Do not wait until it is done
        #[arg(long)]
        detach: bool,
    },
    /// Merge two neighbouring shards, the second of which was split off
    ///
    /// The first one keeps its number. The shards that the world was founded with stay.
    #[command(after_help = "Example:\n  icefarm admin merge 3 68097")]
    Merge {
        /// One of the shards (see `icefarm admin shards`)
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The other one
        #[arg(value_parser = parse_shard)]
        other: ShardId,
        /// Do not wait until it is done
        #[arg(long)]
        detach: bool,
    },
    /// List the changes under way, and the last ones
    Jobs,
    /// Pause a job
    Pause {
        /// The job's number (see `icefarm admin jobs`)
        job: JobId,
    },
    /// Let a paused job go on
    Resume {
        /// The job's number (see `icefarm admin jobs`)
        job: JobId,
    },
    /// Rehearse a loss, more nodes or another policy on the cluster as it is now; nothing is changed
    Simulate(simulate::SimulateArgs),
    /// Say why a shard is where it is, and why it is split or not
    #[command(after_help = "Example:\n  icefarm admin why 7")]
    Why {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
    },
    /// List the gateways that run without a node
    Gateways,
    /// List the regions, what is led from there, and the milliseconds between them
    Regions,
    /// Show what each read level costs and how stale its answers are, from an audit of live traffic
    Consistency,
    /// Have the leader of a shard stay in a region, wherever its players are
    #[command(name = "move-home", after_help = "Example:\n  icefarm admin move-home 7 VA")]
    MoveHome {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The region (see `icefarm admin regions`)
        #[arg(value_name = "REGION")]
        home: String,
    },
    /// Make another voter the leader of a shard, and pin the shard
    #[command(name = "transfer-leader", after_help = "Example:\n  icefarm admin transfer-leader 7 n2")]
    TransferLeader {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The new leader
        node: NodeId,
    },
}

pub fn run(globals: &Globals, verb: AdminVerb) -> Result<(), Failure> {
    match &verb {
        AdminVerb::Verify { data: Some(data) } => verify_data::run(globals, data),
        AdminVerb::Adopt { data, yes } => adopt::run(globals, data, *yes),
        AdminVerb::Backup(verb) => backup::run(globals, verb),
        AdminVerb::Restore(args) => backup::restore::run(globals, args),
        AdminVerb::Recover(args) => backup::recover::run(globals, args),
        AdminVerb::Rotate(args) => rotate::run(globals, args),
        // Its own `--region` also fills the global one, which would ask for an emulated network.
        AdminVerb::Simulate(args) => {
            with_session(&Globals { region: None, ..globals.clone() }, false, async |session| {
                simulate::run(session, args).await
            })
        }
        _ => with_session(globals, false, async |session| run_connected(session, verb).await),
    }
}

async fn run_connected(session: &Session<'_>, verb: AdminVerb) -> Result<(), Failure> {
    if let AdminVerb::Drain { leaders: false, .. }
    | AdminVerb::RemoveNode { .. }
    | AdminVerb::Rebalance { .. }
    | AdminVerb::Policy(PolicyVerb::Apply { .. }) = verb
    {
        vitals::warn_of_lagging_feed(session).await;
    }

    match verb {
        AdminVerb::Status => status::status(session).await,
        AdminVerb::Nodes => status::nodes(session).await,
        AdminVerb::Shards => shards::list(session).await,
        AdminVerb::Shard { id } => shards::show(session, id).await,
        AdminVerb::Top { every, rounds } => top::run(session, every, rounds).await,
        AdminVerb::Hot => hot::run(session).await,
        AdminVerb::Settings(verb) => settings::run(session, verb).await,
        AdminVerb::OkToStop { names } => ok_to_stop::run(session, &names).await,
        AdminVerb::RollingRestart(args) => rolling_restart::run(session, args).await,
        AdminVerb::Balancing(verb) => balancing::pause(session, verb).await,
        AdminVerb::Pin { shards } => balancing::pin(session, shards, true).await,
        AdminVerb::Unpin { shards } => balancing::pin(session, shards, false).await,
        AdminVerb::Replica(verb) => replica::run(session, verb).await,
        AdminVerb::Repair { node, dry_run } => repair::run(session, node, dry_run).await,
        AdminVerb::Rules(RulesVerb::Apply { file, dry_run }) => rules::apply(session, &file, dry_run).await,
        AdminVerb::Policy(PolicyVerb::Show) => policy::show(session).await,
        AdminVerb::Policy(PolicyVerb::Apply { file, dry_run }) => policy::apply(session, &file, dry_run).await,
        AdminVerb::AnnounceRollback => rollback::announce(session).await,
        AdminVerb::Upgrade(verb) => upgrade::run(session, verb).await,
        AdminVerb::Verify { data: None } => verify_replicas::run(session).await,
        AdminVerb::Verify { .. }
        | AdminVerb::Adopt { .. }
        | AdminVerb::Backup(_)
        | AdminVerb::Restore(_)
        | AdminVerb::Rotate(_)
        | AdminVerb::Simulate(_)
        | AdminVerb::Recover(_) => unreachable!("`run` handles the verbs that work on files, or connect by themselves"),
        AdminVerb::Player(verb) => players::run(session, verb).await,
        AdminVerb::Keyed(verb) => keyed::run(session, verb).await,
        AdminVerb::Token(verb) => players::revoke_token(session, verb).await,
        AdminVerb::Audit(args) => audit_log::run(session, args).await,
        AdminVerb::Drain { node, leaders, detach } => machines::drain(session, &node, leaders, detach).await,
        AdminVerb::Undrain { node } => machines::undrain(session, &node).await,
        AdminVerb::RemoveNode { node, detach } => machines::remove(session, &node, detach).await,
        AdminVerb::Rebalance { dry_run: true, .. } => jobs::plan(session).await,
        AdminVerb::Rebalance { detach, .. } => jobs::begin(session, Task::Rebalance, detach).await,
        AdminVerb::Split { shard, detach } => jobs::split(session, shard, detach).await,
        AdminVerb::Merge { shard, other, detach } => jobs::merge(session, [shard, other], detach).await,
        AdminVerb::Retire { service } => vitals::retire(session, service).await,
        AdminVerb::Jobs => jobs::list(session).await,
        AdminVerb::Pause { job } => jobs::pause(session, job, true).await,
        AdminVerb::Resume { job } => jobs::pause(session, job, false).await,
        AdminVerb::Why { shard } => why::run(session, shard).await,
        AdminVerb::Gateways => gateways::list(session).await,
        AdminVerb::Regions => regions::list(session).await,
        AdminVerb::Consistency => consistency::show(session).await,
        AdminVerb::MoveHome { shard, home } => regions::move_home(session, shard, &home).await,
        AdminVerb::TransferLeader { shard, node } => replica::transfer(session, shard, node).await,
    }
}
