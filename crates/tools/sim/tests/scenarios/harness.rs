//! Helpers that set up simulated clusters, issue operations and admin requests, and check the results. With `SIM_TRACE` set, [`fail`]
//! prints the trace.

use client_proto::{Failure, OpId, Read, Success};
use paxos::{Ballot, Configuration, Slot};
use placement::ShardId;
use sim::oracle::PlayerNo;
use sim::player::{Operation, Player};
use sim::releases::Releases;
use sim::test_world::{SEED, bucket_of};
use wire::backup::ShardRead;
use wire::peer::{Frame, PeerMessage};
use wire::{BackupAsk, RequestBody};
use wire::{Change, DirectoryAsk};
use world::{Bucket, CharacterId, Command, Deed, FeatureLevel, FieldId, Outcome, PlayerName};

// Nearly every scenario needs these.
pub use paxos::NodeId;
pub use sim::clock::{MS, Micros, SECOND};
pub use sim::cluster::Cluster;
pub use sim::interceptor::Delivery;
pub use sim::network::Partition;
pub use sim::plan::Plan;
pub use sim::sabotage::Sabotage;
pub use wire::Level;

/// The only shard of most scenarios.
pub const SHARD: ShardId = ShardId(1);
pub const N1: NodeId = NodeId(1);
pub const N2: NodeId = NodeId(2);
pub const N3: NodeId = NodeId(3);
pub const N4: NodeId = NodeId(4);
pub const N5: NodeId = NodeId(5);

/// A plan without faults, with a client near every node.
pub fn quiet(seed: u64, nodes: u32, voters: usize, shards: u32) -> Plan {
    Plan::quiet(seed, nodes, voters, shards).with(|plan| plan.workload.players = nodes as usize)
}

/// A quiet cluster of one shard, led by n1, with a client near every node.
pub fn cluster(nodes: u32) -> Cluster {
    cluster_of(quiet(7, nodes, nodes as usize, 1))
}

/// A cluster with this plan, once all nodes are ready and all clients connected.
pub fn cluster_of(plan: Plan) -> Cluster {
    let mut cluster = Cluster::new(plan, std::env::var_os("SIM_TRACE").is_some());
    let ready = cluster.run_until(10 * SECOND, |cluster| {
        let nodes_ready = cluster.machines().iter().all(|m| m.host().is_some_and(host::Host::is_ready));
        nodes_ready && cluster.players().iter().all(Player::is_connected)
    });
    assert!(ready, "the cluster never got ready: {:?}", cluster.recovery_blocker());
    // Lets the watermarks and checkpoints of the start settle.
    cluster.run_for(SECOND);
    cluster
}

/// A quiet cluster with three voters per shard, whose controller has listed every node in the directory.
pub fn managed_cluster(seed: u64, nodes: u32, shards: u32) -> Cluster {
    managed_cluster_of(quiet(seed, nodes, 3, shards))
}

/// The same for any plan.
pub fn managed_cluster_of(plan: Plan) -> Cluster {
    let nodes = plan.nodes as usize;
    let mut cluster = cluster_of(Plan { releases: Releases::Newest, ..plan });
    let lists_all = |cluster: &Cluster| {
        let replica = cluster.controller_replica();
        replica.is_some_and(|replica| replica.state().directory().nodes().len() == nodes)
    };
    assert!(cluster.run_until(20 * SECOND, lists_all), "the directory does not list every node");
    cluster
}

/// Sends the directory an order, once there is a controller and it has had time to catch up.
pub fn order(cluster: &mut Cluster, ask: DirectoryAsk) {
    cluster.run_for(300 * MS);
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.controller().is_some()), "there is no controller");
    assert!(cluster.ask_directory(ask));
}

/// Repeats an order until `done` holds, because a new controller may have missed it.
fn carry_out(cluster: &mut Cluster, ask: &DirectoryAsk, done: impl Fn(&Cluster) -> bool) {
    let is_busy = |cluster: &Cluster| {
        let replica = cluster.controller_replica();
        replica.is_some_and(|replica| replica.state().directory().jobs_under_way().next().is_some())
    };
    for _ in 0..30 {
        if !is_busy(cluster) {
            order(cluster, ask.clone());
        }
        if cluster.run_until(SECOND, &done) {
            return;
        }
        assert_no_violation(cluster);
    }
    fail(cluster, &format!("{ask:?} had no effect"));
}

/// Orders `task` until the directory has a job for it. The controller refuses it while a new shard has yet to report.
pub fn begin_job(cluster: &mut Cluster, task: placement::directory::Task) {
    carry_out(cluster, &DirectoryAsk::Begin(task), |cluster| {
        let replica = cluster.controller_replica();
        replica.is_some_and(|replica| replica.state().directory().jobs().iter().any(|(_, job)| job.task == task))
    });
}

/// Splits `shard`, and returns the child shard.
pub fn split(cluster: &mut Cluster, shard: ShardId) -> ShardId {
    let before = cluster.map().clone();
    let new = |cluster: &Cluster| {
        cluster.map().shards().iter().map(|info| info.shard).find(|shard| before.get(*shard).is_none())
    };
    carry_out(cluster, &DirectoryAsk::Split(shard), |cluster| new(cluster).is_some());
    new(cluster).expect("it was split")
}

/// Merges `child` into its parent, and returns the parent.
pub fn merge(cluster: &mut Cluster, child: ShardId) -> ShardId {
    let parent = cluster.map().left_neighbour(child).expect("it was split off");
    carry_out(cluster, &DirectoryAsk::Merge(parent, child), |cluster| cluster.map().get(child).is_none());
    parent
}

/// The `nth` field of `shard`, as it is now, that nothing else uses.
pub fn field_of(cluster: &Cluster, shard: ShardId, nth: usize) -> FieldId {
    let here = |field: &FieldId| shard_of(cluster, *field) == shard;
    let fields = cluster.pools().iter().flat_map(|pools| (100..150).filter_map(|nth| pools.field(nth)));
    fields.filter(here).nth(nth).expect("there are enough")
}

/// The `nth` field of the first shard that nothing else uses.
pub fn field(cluster: &Cluster, nth: usize) -> FieldId {
    cluster.pools()[0].field(100 + nth).expect("there are enough")
}

pub fn name(cluster: &Cluster, player: PlayerNo) -> PlayerName {
    cluster.players()[player].name()
}

pub fn shard_of(cluster: &Cluster, field: FieldId) -> ShardId {
    cluster.map().shard_of(bucket_of(field)).shard
}

/// The shard with a player's wallet.
pub fn wallet_of(cluster: &Cluster, player: PlayerNo) -> ShardId {
    cluster.map().shard_of(Bucket::of_player(SEED, &name(cluster, player))).shard
}

pub fn begin(cluster: &mut Cluster, player: PlayerNo, operation: Operation) -> OpId {
    cluster.begin(player, operation).expect("the client is connected")
}

pub fn claim(cluster: &mut Cluster, player: PlayerNo, field: FieldId) -> OpId {
    let command = Command::Claim { field, character: CharacterId(0) };
    begin(cluster, player, Operation::Command(command))
}

pub fn read(cluster: &mut Cluster, player: PlayerNo, field: FieldId, level: Level, from: Option<NodeId>) -> OpId {
    begin(cluster, player, Operation::Read(Read::Field(field), level, from))
}

/// Waits for the result of an operation, at most `seconds`.
pub fn result(cluster: &mut Cluster, player: PlayerNo, op: OpId, seconds: u64) -> Result<Success, Failure> {
    let came = cluster.run_until(seconds * SECOND, |cluster| cluster.result(player, op).is_some());
    assert_no_violation(cluster);
    assert!(came, "{op:?} has no result after {seconds} s");
    cluster.result(player, op).expect("checked above").clone()
}

/// Claims a field, and asserts that the claim succeeds.
pub fn must_claim(cluster: &mut Cluster, player: PlayerNo, field: FieldId) {
    let op = claim(cluster, player, field);
    let result = result(cluster, player, op, 20);
    if !is_claimed(&result) {
        fail(cluster, &format!("{field} for player {player}: {result:?}"));
    }
}

/// Claims the `nth` [`field`], asserts that the claim succeeds, and returns the field.
pub fn claim_nth(cluster: &mut Cluster, player: PlayerNo, nth: usize) -> FieldId {
    let field = field(cluster, nth);
    must_claim(cluster, player, field);
    field
}

/// Has player 0 claim the first `count` fields, one after the other.
pub fn claim_many(cluster: &mut Cluster, count: usize) {
    for nth in 0..count {
        claim_nth(cluster, 0, nth);
    }
}

/// Runs an operation, and asserts that it succeeds within ten seconds and is not rejected.
pub fn must_do(cluster: &mut Cluster, player: PlayerNo, operation: Operation) -> Success {
    let what = format!("{operation:?}");
    let op = begin(cluster, player, operation);
    let success = result(cluster, player, op, 10).unwrap_or_else(|failure| panic!("{what}: {failure:?}"));
    if let Success::Command { outcome: Outcome::Rejected(why), .. } = &success {
        panic!("{what}: {why:?}");
    }
    success
}

/// Asserts that a strong read by `reader` shows `expected` as the owner of `field`, within `seconds`.
#[track_caller]
pub fn assert_owner(cluster: &mut Cluster, reader: PlayerNo, field: FieldId, expected: PlayerNo, seconds: u64) {
    let op = read(cluster, reader, field, Level::Strong, None);
    assert_eq!(owner(result(cluster, reader, op, seconds)), Some(name(cluster, expected)), "{field}");
}

pub fn is_claimed(result: &Result<Success, Failure>) -> bool {
    matches!(result, Ok(Success::Command { outcome: Outcome::Done { deed: Deed::Claimed, .. }, .. }))
}

/// The owner that a read's answer names.
pub fn owner(result: Result<Success, Failure>) -> Option<PlayerName> {
    match result {
        Ok(Success::Field { field, .. }) => field.owner,
        other => panic!("no answer to a read: {other:?}"),
    }
}

/// Asserts that the oracle has found no violation so far.
pub fn assert_no_violation(cluster: &Cluster) {
    if let Some(violation) = cluster.oracle().violation() {
        fail(cluster, &violation.to_string());
    }
}

/// Fails the test, and prints the trace if it is enabled.
pub fn fail(cluster: &Cluster, what: &str) -> ! {
    for line in cluster.lines() {
        println!("{line}");
    }
    panic!("{what}");
}

/// Repairs all faults, waits for the cluster to recover, and runs the final checks.
pub fn recover_and_check(cluster: &mut Cluster) {
    cluster.interceptor().clear();
    cluster.repair_all();
    cluster.run_to_end();
    assert_no_violation(cluster);
}

/// Asks the leader of `shard` for a configuration change until `made` holds.
fn change(cluster: &mut Cluster, shard: ShardId, change: Change, made: impl Fn(&Configuration) -> bool) {
    for _ in 0..100 {
        if made(&configuration(cluster, shard)) {
            return;
        }
        if let Some(leader) = cluster.leader(shard) {
            cluster.ask_for(leader, shard, change);
        }
        cluster.run_for(200 * MS);
        assert_no_violation(cluster);
    }
    panic!("{change:?} was never made");
}

/// Adds `node` to [`SHARD`] as a standby.
pub fn add(cluster: &mut Cluster, node: NodeId) {
    change(cluster, SHARD, Change::Add(node), |configuration| configuration.contains(node));
}

/// Makes `node` a voter of [`SHARD`].
pub fn promote(cluster: &mut Cluster, node: NodeId) {
    change(cluster, SHARD, Change::Promote(node), |configuration| configuration.quorum.contains(node));
}

/// Removes `node` from [`SHARD`].
pub fn remove(cluster: &mut Cluster, node: NodeId) {
    change(cluster, SHARD, Change::Remove(node), |configuration| !configuration.contains(node));
}

/// Replaces the voter `old` of `shard` with `new`.
pub fn replace(cluster: &mut Cluster, shard: ShardId, old: NodeId, new: NodeId) {
    change(cluster, shard, Change::Add(new), |configuration| configuration.contains(new));
    change(cluster, shard, Change::Replace { old, new }, |configuration| configuration.quorum.contains(new));
}

/// Restarts `node` until it draws the release that reads this feature level.
pub fn run_release(cluster: &mut Cluster, node: NodeId, reads: FeatureLevel) {
    let runs = |cluster: &mut Cluster| {
        restart(cluster, node);
        cluster.machine(node).levels().reads() == reads
    };
    assert!((0..100).any(|_| runs(cluster)), "{node} cannot boot the release that reads {reads}");
    cluster.run_for(2 * SECOND);
}

/// Waits until the data of every node is at the newest feature level.
pub fn await_newest_level(cluster: &mut Cluster) {
    let raised = |cluster: &Cluster| cluster.machines().iter().all(|m| m.levels().data() == FeatureLevel::NEWEST);
    assert!(cluster.run_until(20 * SECOND, raised), "the feature level was not raised");
}

/// Waits for a restore point whose round begins after now.
pub fn await_point(cluster: &mut Cluster) {
    let now = cluster.now();
    if !cluster.run_until(60 * SECOND, |cluster| cluster.backed_up_at() > Some(now)) {
        assert_no_violation(cluster);
        fail(cluster, "there is no new restore point");
    }
}

pub fn restart(cluster: &mut Cluster, node: NodeId) {
    cluster.crash(node);
    cluster.start(node);
}

pub fn crash_all(cluster: &mut Cluster, nodes: impl IntoIterator<Item = NodeId>) {
    nodes.into_iter().for_each(|node| cluster.crash(node));
}

pub fn start_all(cluster: &mut Cluster, nodes: impl IntoIterator<Item = NodeId>) {
    nodes.into_iter().for_each(|node| cluster.start(node));
}

pub fn configuration(cluster: &Cluster, shard: ShardId) -> Configuration {
    cluster.oracle().configuration(shard).expect("the shard exists")
}

pub fn voters(cluster: &Cluster, shard: ShardId) -> Vec<NodeId> {
    configuration(cluster, shard).quorum.voters().to_vec()
}

pub fn replica(cluster: &Cluster, node: NodeId) -> &shard::Replica {
    cluster.machine(node).replica(SHARD).expect("the node runs and has a replica")
}

pub fn leader(cluster: &Cluster) -> Option<NodeId> {
    cluster.leader(SHARD)
}

pub fn ballot(cluster: &Cluster, node: NodeId) -> Ballot {
    cluster.paxos(node, SHARD).expect("it runs").promised()
}

pub fn applied(cluster: &Cluster, node: NodeId) -> Slot {
    replica(cluster, node).applied()
}

/// A frame hook that slows down a snapshot transfer to n4, so that a fault can fall between two parts.
pub fn delay_parts_to_n4(_: NodeId, to: NodeId, frame: &Frame) -> Delivery {
    let is_part = frame.messages.iter().any(|message| matches!(message, PeerMessage::Part(_)));
    if to == N4 && is_part { Delivery::Delay(100 * MS) } else { Delivery::Normal }
}

pub fn drop_if(condition: bool) -> Delivery {
    if condition { Delivery::Drop } else { Delivery::Normal }
}

pub fn has_paxos(frame: &Frame) -> bool {
    paxos_of(frame).next().is_some()
}

/// The Paxos messages in a frame.
pub fn paxos_of(frame: &Frame) -> impl Iterator<Item = &paxos::Message> {
    frame.messages.iter().filter_map(|message| match message {
        PeerMessage::Paxos { message, .. } => Some(message),
        _ => None,
    })
}

/// Whether the request reads a log, alone or in a batch.
pub fn is_log_read(body: &RequestBody) -> bool {
    matches!(first_ask(body), Some(BackupAsk::Log { .. }))
}

/// Whether the request reads a checkpoint, alone or in a batch.
pub fn is_part(body: &RequestBody) -> bool {
    matches!(first_ask(body), Some(BackupAsk::Part { .. }))
}

fn first_ask(body: &RequestBody) -> Option<BackupAsk> {
    let RequestBody::Backup(ask) = body else { return None };
    if let BackupAsk::Batch(reads) = &**ask {
        reads.first().copied().map(ShardRead::into)
    } else {
        Some((**ask).clone())
    }
}
