//! Tests of the node's metadata: slow writes do not block the node, dependent work waits for them, and the marker outlasts a wipe.
//! Also the probes of a node whose thread is blocked.

use super::metadata::MetadataWriter;
use super::*;
use crate::metadata_thread::{MetadataBatch, MetadataThread};
use auth::secrets::PlayerKeys;
use auth::{Subject, Token, TokenKey};
use host::Now;
use paxos::Incarnation;
use paxos::NodeId;
use placement::{Boot, KeyId};
use settings::{Http, Layout, NodeConfig, NodeFile, NodeRow, Storage, Threads, Timing};
use std::fs;
use std::future::pending;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use storage::DataDir;
use transport::{ClusterCa, ClusterId, draw_cluster_id};
use wire::peer::{Epoch, Frame, PeerMessage};
use wire::{Hold, NodeVersion, Roster};
use world::FeatureLevel;

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// A node's folder, which is removed when dropped.
struct NodeDir(PathBuf, ClusterId);

impl NodeDir {
    fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let name = format!("icefarm-node-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let dir = std::env::temp_dir().join(name);
        fs::create_dir_all(dir.join("keys")).expect("a folder can be made");
        Self(dir, draw_cluster_id().expect("randomness"))
    }

    /// The only node of a new cluster.
    async fn node(&self) -> Node {
        let authority = ClusterCa::create(self.1).expect("randomness");
        authority.issue_node(N1).expect("randomness").save(&self.0.join("keys")).expect("room");
        let (operator, players) = (TokenKey::create().expect("randomness"), PlayerKeys::create().expect("randomness"));
        let gateway = operator.issue(&Token::new(self.1, Subject::Gateway(Some(N1)), world::Millis(0)));
        players.save(&self.0.join("keys"), Some(&gateway)).expect("room");
        let here = || "127.0.0.1:0".parse().expect("an address");
        let file = NodeFile {
            former: Vec::new(),
            node: N1.to_string(),
            cluster: self.1.to_string(),
            data: "data".into(),
            keys: "keys".into(),
            world: Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../maps/worlds/ice-age.toml"),
            token_key: operator.public(),
            player_key: players.signing.public(),
            wan: None,
            nodes_per_machine: None,
            more_nodes: None,
            layout: Layout { shards: 1, voters: 1, founders: Vec::new() },
            timing: Timing::default(),
            storage: Storage { segment_mib: 1, ..Storage::default() },
            http: Http::default(),
            threads: Threads::default(),
            nodes: vec![NodeRow {
                node: N1.to_string(),
                region: "VA".to_owned(),
                zone: String::new(),
                machine: String::new(),
                quic: here(),
                http: here(),
            }],
        };
        fs::write(self.0.join("node.toml"), file.render()).expect("room");
        self.open().await
    }

    async fn open(&self) -> Node {
        let config = NodeConfig::load(&self.0.join("node.toml")).expect("sound");
        let live = settings::LiveSettings::start(&config.public);
        Node::open(config, live).await.expect("a new node")
    }
}

impl Drop for NodeDir {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Gives the node a disk that completes a metadata batch only when the test says so.
fn slow_disk(node: &mut Node) -> SyncSender<()> {
    let (finish, finished) = sync_channel(10);
    let keep = move |metadata: MetadataBatch| {
        // (At the end of the test, the disk finishes whatever is left.)
        let _ = finished.recv();
        Ok(metadata)
    };
    node.metadata =
        MetadataWriter::with_thread(MetadataThread::start_with(keep).expect("a thread"), FeatureLevel::FIRST);
    finish
}

/// Lets the disk finish a batch.
async fn finish(node: &mut Node, disk: &SyncSender<()>) {
    disk.send(()).expect("the disk is there");
    let durable = node.metadata.done().await.expect("sound");
    node.metadata_done(durable);
}

/// Delivers a message from n2.
fn receive(node: &mut Node, now: Now, message: PeerMessage) {
    let frame = Frame { epoch: Epoch(1), incarnation: Incarnation(20), messages: vec![message] };
    node.event(now, Event::PeerFrame { from: N2, frame: frame.encode() });
}

/// Connects n2, which reports this boot number.
fn boot_peer(node: &mut Node, now: Now, boot: u64) {
    node.event(now, Event::PeerUp(N2, KeyId(2), FeatureLevel::SECOND));
    receive(node, now, PeerMessage::Booted(Boot { boot, name: boot, reached: 0 }));
}

/// Runs the next round of heartbeats, and returns the messages for n2.
fn round(node: &mut Node, now: &mut Now) -> Vec<PeerMessage> {
    now.mono = now.mono.plus(host::Micros::from_ms(250));
    node.host.handle_tick(*now);
    let turn = node.host.finish_turn(*now);
    let to_n2 = |effect: &host::Effect| {
        if let host::Effect::Send(N2, frame) = effect { frame.messages.clone() } else { Vec::new() }
    };
    let sent = turn.iter().flat_map(to_n2).collect();
    node.carry_out(turn).expect("sound");
    sent
}

/// Whether the messages include a heartbeat, and whether they still ask n2 for its boot, which means that its votes do not count.
fn probes_and_awaits_boot(sent: &[PeerMessage]) -> (bool, bool) {
    let beats = sent.iter().any(|message| matches!(message, PeerMessage::Probe(_)));
    (beats, sent.iter().any(|message| matches!(message, PeerMessage::KnownBoots { .. })))
}

#[tokio::test]
async fn a_turn_does_not_wait_for_metadata_and_a_failed_write_stops_the_node() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    // The file `PEERS` is prepared under this name.
    let taken = dir.0.join(format!("data/PEERS.{}.tmp", std::process::id()));
    fs::create_dir(&taken).expect("room");
    let (mut events, mut stop) = (Vec::new(), pin!(pending()));
    // In its first turn, a single node stores that it has met all nodes.
    let first = node.turn(&mut events, stop.as_mut()).await;
    assert!(matches!(first, Ok(true)), "the turn has waited for the disk: {first:?}");
    let error = loop {
        if let Err(error) = node.turn(&mut events, stop.as_mut()).await {
            break error.to_string();
        }
    };
    assert!(error.contains("PEERS"), "{error}");
}

#[tokio::test]
async fn heartbeats_continue_and_a_peer_counts_only_once_its_current_boot_is_durable() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    let (disk, mut now) = (slow_disk(&mut node), clock::now());
    boot_peer(&mut node, now, 1);
    for _ in 0..3 {
        assert_eq!(probes_and_awaits_boot(&round(&mut node, &mut now)), (true, true));
    }
    // n2 reboots while its previous boot is still being written.
    boot_peer(&mut node, now, 2);
    assert_eq!(probes_and_awaits_boot(&round(&mut node, &mut now)), (true, true));
    finish(&mut node, &disk).await;
    assert_eq!(probes_and_awaits_boot(&round(&mut node, &mut now)), (true, true), "only the first boot is durable");
    finish(&mut node, &disk).await;
    assert_eq!(probes_and_awaits_boot(&round(&mut node, &mut now)), (true, false));
}

#[tokio::test]
async fn a_new_disk_takes_no_events_until_it_has_stored_the_clusters_level() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    let (disk, mut now) = (slow_disk(&mut node), clock::now());
    let later = FeatureLevel::NEWEST;
    let (program, hold) = (String::new(), Hold { number: 0, on: false });
    let standing = NodeVersion { program, reads: later, data: later, oldest: later, cluster: later, hold };
    node.event(now, Event::PeerUp(N2, KeyId(2), FeatureLevel::SECOND));
    receive(&mut node, now, PeerMessage::Version(Box::new(standing)));
    round(&mut node, &mut now);
    assert!(node.metadata.is_level_raise_pending(node.host.cluster_level()));
    finish(&mut node, &disk).await;
    assert!(!node.metadata.is_level_raise_pending(node.host.cluster_level()));
}

#[tokio::test]
async fn stopping_flushes_pending_metadata_and_unlocks_the_directory() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    let mut now = clock::now();
    boot_peer(&mut node, now, 7);
    round(&mut node, &mut now);
    // That round's metadata batch is still in flight.
    node.metadata.pending().roster = Some(Roster { version: 3, ..Roster::default() });
    node.metadata.stop().expect("sound");
    let data = DataDir::open(&dir.0.join("data"), dir.1, N1, Incarnation(9)).expect("nobody holds it");
    assert!(data.met().keys().eq([&N1, &N2]));
    assert!(data.peer_boots()[&N2].iter().map(|(_, start)| start.boot).eq([7]));
    assert_eq!(data.roster::<()>().version, 3);
}

#[tokio::test]
async fn stepping_down_does_not_wait_for_metadata() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    let disk = slow_disk(&mut node);
    node.step_down_and_checkpoint().await.expect("it does not wait");
    assert_eq!(node.host.leads(), 0);
    drop(disk);
    node.metadata.stop().expect("sound");
}

#[tokio::test]
async fn a_wiped_node_that_reaches_no_peer_greets_clients_only_with_the_seed_of_its_former_world() {
    let silent_peer = std::net::UdpSocket::bind("127.0.0.1:0").expect("a port");
    let address = silent_peer.local_addr().expect("bound");

    for keeps_seed in [true, false] {
        let dir = NodeDir::new();
        dir.node().await.metadata.stop().expect("sound");

        let settings = fs::read_to_string(dir.0.join("node.toml")).expect("written");
        // The threads of the first node may still use its data directory.
        let settings = settings.replace("data = \"data\"", "data = \"empty\"");
        let peer = format!("[[nodes]]\nnode = 'n2'\nregion = 'VA'\nquic = '{address}'\nhttp = '{address}'\n");
        fs::write(dir.0.join("node.toml"), format!("{settings}\n{peer}")).expect("room");
        if !keeps_seed {
            let marker = fs::read_to_string(dir.0.join("keys/founded")).expect("written");
            fs::write(dir.0.join("keys/founded"), marker.replace("seed ", "seed 1")).expect("room");
        }

        let node = dir.open().await;
        assert_eq!(node.may_welcome(clock::now().mono.plus(host::Micros::from_secs(60))), keeps_seed);
    }
}

/// Blocks this thread until the answer to `GET path` contains `wanted`.
fn await_probe(http: SocketAddr, path: &str, wanted: &str) -> String {
    let deadline = Instant::now() + Duration::from_mins(1);
    loop {
        let mut stream = TcpStream::connect(http).expect("the gateway listens");
        let mut answer = String::new();
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).expect("the gateway reads");
        stream.read_to_string(&mut answer).expect("the gateway answers");
        if answer.contains(wanted) {
            return answer;
        }
        assert!(Instant::now() < deadline, "{path}: {answer}");
        // It polls.
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[tokio::test]
async fn a_node_fails_both_probes_while_its_thread_is_blocked_and_not_while_it_waits_for_its_disk() {
    let dir = NodeDir::new();
    let mut node = dir.node().await;
    let _disk = slow_disk(&mut node);
    node.metadata.pending().lease_grant = Some(Duration::from_secs(1));
    let http = node.gateway.as_ref().expect("not started yet").listeners.public.local_addr().expect("bound");

    let probes = async {
        let probe = |wanted| tokio::task::spawn_blocking(move || await_probe(http, "/healthz", wanted));
        assert!(probe("HTTP").await.expect("an answer").contains(" 200 "));

        // The turns share this thread.
        assert!(await_probe(http, "/healthz", "stalled").contains(" 503 "));
        assert!(await_probe(http, "/readyz", "stalled").contains(" 503 "));

        probe(" 200 ").await.expect("the turns go on, and the disk has still finished nothing");
    };
    tokio::select! {
        ended = node.run(Box::pin(pending())) => panic!("{ended:?}"),
        () = probes => {}
    }
}
