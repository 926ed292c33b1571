//! A cluster that does what a test tells it.

use client_proto::{Failure, OpId, Read, Success};
use paxos::{Ballot, Configuration, NodeId, Slot};
use placement::ShardId;
use placement::directory::HOME;
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;
use sim::oracle::PlayerNo;
use sim::plan::Plan;
use sim::player::{Operation, Player};
use sim::releases::Releases;
use sim::test_world::bucket_of;
use wire::peer::{Frame, PeerMessage};
use wire::{Change, DirectoryAsk, Level};
use world::{CharacterId, Command, Deed, FeatureLevel, FieldId, Outcome, PlayerName};

/// The only shard of most scenarios.
pub const SHARD: ShardId = ShardId(1);
pub const N1: NodeId = NodeId(1);
pub const N2: NodeId = NodeId(2);
pub const N3: NodeId = NodeId(3);

/// A quiet cluster of one shard, led by n1, with a client near every node.
pub fn cluster(nodes: u32) -> Cluster {
    cluster_of(Plan { players: nodes as usize, ..Plan::quiet(7, nodes, nodes as usize, 1) })
}

/// The same for any plan.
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

/// A quiet cluster of three voters a shard, whose directory lists every node.
pub fn managed_cluster(seed: u64, nodes: u32, shards: u32) -> Cluster {
    managed_cluster_of(Plan { players: nodes as usize, ..Plan::quiet(seed, nodes, 3, shards) })
}

/// The same for any plan.
pub fn managed_cluster_of(plan: Plan) -> Cluster {
    let nodes = plan.nodes as usize;
    let mut cluster = cluster_of(Plan { releases: Releases::Newest, ..plan });
    let lists_all = |cluster: &Cluster| {
        let replica = controller(cluster).and_then(|node| cluster.machine(node).replica(home(cluster)));
        replica.is_some_and(|replica| replica.state().directory().nodes().len() == nodes)
    };
    assert!(cluster.run_until(20 * SECOND, lists_all), "the directory lists no more than some");
    cluster
}

/// The shard with the directory.
pub fn home(cluster: &Cluster) -> ShardId {
    cluster.map().shard_of(HOME).shard
}

/// The node that looks after the directory.
pub fn controller(cluster: &Cluster) -> Option<NodeId> {
    cluster.leader(home(cluster))
}

/// Gives the directory an order, as soon as somebody looks after it and has heard of everything that has happened.
pub fn order(cluster: &mut Cluster, ask: DirectoryAsk) {
    cluster.run_for(300 * MS);
    assert!(
        cluster.run_until(10 * SECOND, |cluster| controller(cluster).is_some()),
        "nobody looks after the directory"
    );
    assert!(cluster.ask_directory(ask));
}

/// Has the directory do something until it is done. (A steward that has just taken over may not have heard the order.)
fn carry_out(cluster: &mut Cluster, ask: &DirectoryAsk, done: impl Fn(&Cluster) -> bool) {
    let is_busy = |cluster: &Cluster| {
        let replica = controller(cluster).and_then(|node| cluster.machine(node).replica(home(cluster)));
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
    fail(cluster, &format!("nothing has come of {ask:?}"));
}

/// Has `shard` split, and returns the half that is split off.
pub fn split(cluster: &mut Cluster, shard: ShardId) -> ShardId {
    let before = cluster.map().clone();
    let new = |cluster: &Cluster| {
        cluster.map().shards().iter().map(|info| info.shard).find(|shard| before.get(*shard).is_none())
    };
    carry_out(cluster, &DirectoryAsk::Split(shard), |cluster| new(cluster).is_some());
    new(cluster).expect("it was split")
}

/// Has `half` merged with the shard before it, which is returned.
pub fn merge(cluster: &mut Cluster, child: ShardId) -> ShardId {
    let whole = cluster.map().whole(child).expect("it was split off");
    carry_out(cluster, &DirectoryAsk::Merge(whole, child), |cluster| cluster.map().get(child).is_none());
    whole
}

/// The `nth` field of `shard`, as it is now, that nothing else uses.
pub fn field_of(cluster: &Cluster, shard: ShardId, nth: usize) -> FieldId {
    let here = |field: &FieldId| cluster.map().shard_of(bucket_of(*field)).shard == shard;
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

pub fn claim(cluster: &mut Cluster, player: PlayerNo, field: FieldId) -> OpId {
    let command = Command::Claim { field, character: CharacterId(0) };
    cluster.begin(player, Operation::Command(command)).expect("it has a connection")
}

pub fn read(cluster: &mut Cluster, player: PlayerNo, field: FieldId, level: Level, from: Option<NodeId>) -> OpId {
    cluster.begin(player, Operation::Read(Read::Field(field), level, from)).expect("it has a connection")
}

/// Waits for the result of an operation, at most `seconds`.
pub fn result(cluster: &mut Cluster, player: PlayerNo, op: OpId, seconds: u64) -> Result<Success, Failure> {
    let came = cluster.run_until(seconds * SECOND, |cluster| cluster.result(player, op).is_some());
    assert_no_violation(cluster);
    assert!(came, "nothing came of {op:?} within {seconds} s");
    cluster.result(player, op).expect("it came").clone()
}

/// Claims a field, and insists on getting it.
pub fn must_claim(cluster: &mut Cluster, player: PlayerNo, field: FieldId) {
    let op = claim(cluster, player, field);
    let result = result(cluster, player, op, 20);
    if !is_claimed(&result) {
        fail(cluster, &format!("{field} for player {player}: {result:?}"));
    }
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

/// Checks that nothing that is promised has been broken so far.
pub fn assert_no_violation(cluster: &Cluster) {
    if let Some(violation) = cluster.oracle().violation() {
        fail(cluster, &violation.to_string());
    }
}

/// Ends the test, with everything that has happened if the cluster is traced.
pub fn fail(cluster: &Cluster, what: &str) -> ! {
    for line in cluster.lines() {
        println!("{line}");
    }
    panic!("{what}");
}

/// Mends everything, waits until all is well, and lets the observer compare what is left.
pub fn recover_and_check(cluster: &mut Cluster) {
    cluster.interceptor().clear();
    cluster.repair_all();
    cluster.run_to_end();
    assert_no_violation(cluster);
}

/// Asks the leader of `shard` for a change until the observer sees that it was made.
pub fn change(cluster: &mut Cluster, shard: ShardId, change: Change, made: impl Fn(&Configuration) -> bool) {
    for _ in 0..100 {
        if made(&cluster.oracle().configuration(shard).expect("it has one")) {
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

/// Gives the place of `old` among the voters of `shard` to `new`.
pub fn replace(cluster: &mut Cluster, shard: ShardId, old: NodeId, new: NodeId) {
    change(cluster, shard, Change::Add(new), |configuration| configuration.contains(new));
    change(cluster, shard, Change::Replace { old, new }, |configuration| configuration.quorum.contains(new));
}

/// Restarts `node` until it runs the program that reads this feature level.
pub fn run_release(cluster: &mut Cluster, node: NodeId, reads: FeatureLevel) {
    let runs = |cluster: &mut Cluster| {
        cluster.crash(node);
        cluster.start(node);
        cluster.machine(node).levels().reads() == reads
    };
    assert!((0..100).any(|_| runs(cluster)), "{node} cannot start the program that reads {reads}");
    cluster.run_for(2 * SECOND);
}

pub fn leader(cluster: &Cluster) -> Option<NodeId> {
    cluster.leader(SHARD)
}

pub fn ballot(cluster: &Cluster, node: NodeId) -> Ballot {
    cluster.paxos(node, SHARD).expect("it runs").promised()
}

pub fn applied(cluster: &Cluster, node: NodeId) -> Slot {
    let host = cluster.machine(node).host().expect("it runs");
    host.replica(SHARD).expect("it votes").applied()
}

pub fn elections(cluster: &Cluster) -> u64 {
    cluster.elections(SHARD)
}

/// The messages of the shard in a frame.
pub fn paxos_of(frame: &Frame) -> impl Iterator<Item = &paxos::Message> {
    frame.messages.iter().filter_map(|message| match message {
        PeerMessage::Paxos { message, .. } => Some(message),
        _ => None,
    })
}
