//! A real node with its gateway, in this process, so that inputs meet the real parsers on the real threads.

use crate::scratch;
use auth::secrets::PlayerKeys;
use auth::{Permission, Service, Subject, Token, TokenKey};
use paxos::NodeId;
use settings::{Http, Layout, LiveSettings, NodeConfig, NodeFile, NodeRow, Storage, Threads, Timing};
use std::error::Error;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Mutex, Once};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{fs, panic, process};
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;
use transport::{ClientConnection, ClientEndpoint, ClusterCa, ClusterId};
use wire::{Greeting, Hello, codec};
use world::json::Tree;
use world::{FeatureLevel, Millis};

pub const WORLD_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/world.toml");
pub const SHARDS: u32 = 2;
const NODE: NodeId = NodeId(1);
const CLUSTER: ClusterId = ClusterId(0x1ce);
/// No outgoing connection has this loopback address, so none takes the node's port between its choice and its use.
const HOST: Ipv4Addr = Ipv4Addr::new(127, 70, 85, 90);
/// Inputs use up acorns and land, so the world is replaced after this many.
const INPUTS_PER_WORLD: u64 = 4_000;
/// A node that does not serve a valid request within this time hangs.
const PATIENCE: Duration = Duration::from_mins(1);

pub struct Server {
    address: SocketAddr,
    /// The token of the player `sid`.
    player: String,
    /// The token of a service with every permission. An operator's would let inputs point the node at other hosts.
    service: String,
    inputs: u64,
    runtime: Runtime,
    endpoint: ClientEndpoint,
    connection: Option<ClientConnection>,
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

/// Calls `send` with the process's server.
pub fn with<T>(send: impl FnOnce(&mut Server) -> T) -> T {
    static SERVER: Mutex<Option<Server>> = Mutex::new(None);
    let mut server = SERVER.lock().expect("a panic aborts");
    if let Some(old) = server.take_if(|server| server.inputs >= INPUTS_PER_WORLD) {
        old.insist("-GET /v1/fields/1/0");
        drop(old.stop);
        old.thread.join().expect("a panic aborts");
    }
    let server = server.get_or_insert_with(|| Server::start().expect("the node starts"));
    server.inputs += 1;
    send(server)
}

impl Server {
    fn start() -> Result<Self, Box<dyn Error>> {
        abort_on_panic();
        let (folder, address) = (scratch::empty(), TcpListener::bind((HOST, 0))?.local_addr()?);
        let (authority, operator, players) = (ClusterCa::create(CLUSTER)?, TokenKey::create()?, PlayerKeys::create()?);
        let issue = |subject| operator.issue(&Token::new(CLUSTER, subject, Millis(0)));
        fs::create_dir(folder.join("keys"))?;
        authority.issue_node(NODE)?.save(&folder.join("keys"))?;
        players.save(&folder.join("keys"), Some(&issue(Subject::Gateway(Some(NODE)))))?;

        let file = NodeFile {
            former: Vec::new(),
            node: NODE.to_string(),
            cluster: CLUSTER.to_string(),
            data: "data".into(),
            keys: "keys".into(),
            world: WORLD_FILE.into(),
            token_key: operator.public(),
            player_key: players.signing.public(),
            wan: None,
            nodes_per_machine: None,
            more_nodes: None,
            layout: Layout { shards: SHARDS, voters: 1, founders: Vec::new() },
            timing: Timing::default(),
            storage: Storage { segment_mib: 1, ..Storage::default() },
            http: Http { commands_per_s: 1_000_000, requests_per_s: 1_000_000, ..Http::default() },
            threads: Threads::default(),
            nodes: vec![NodeRow {
                node: NODE.to_string(),
                region: "VA".to_owned(),
                zone: String::new(),
                machine: String::new(),
                quic: address.to_string().parse()?,
                http: address.to_string().parse()?,
            }],
        };
        fs::write(folder.join("node.toml"), file.render())?;
        // A busy machine must not make the gateway turn inputs away.
        fs::write(folder.join("live.toml"), "[http]\noverload_lag_ms = 0\ndrain_s = 0\nhandover_s = 0\n")?;
        let config = NodeConfig::load(&folder.join("node.toml"))?;

        let runtime = || Builder::new_current_thread().enable_all().build();
        let (stop, stopped) = oneshot::channel();
        let (opened, is_open) = oneshot::channel();
        let run = async move || {
            // Under libFuzzer's `main`, nothing else keeps a write to a closed socket from ending the process.
            drop(signal(SignalKind::pipe()));
            let live = LiveSettings::start(&config.public);
            let node = node::Node::open(config, live).await?;
            let _ = opened.send(());
            node.run(Box::pin(async { _ = stopped.await })).await
        };
        let own = runtime()?;
        let thread = thread::spawn(move || own.block_on(run()).expect("the node survives"));
        is_open.blocking_recv()?;

        let permissions = Permission::WORDS.map(|(permission, _)| permission);
        let service = issue(Subject::Service(Box::new(Service::new("shop".to_owned(), &permissions, 500)))).to_hex();
        let runtime = runtime()?;
        let endpoint = runtime.block_on(async { ClientEndpoint::new(authority.cert()) })?;
        let player = String::new();
        let mut server =
            Self { address, player, service, inputs: 0, runtime, endpoint, connection: None, stop, thread };
        for name in ["manny", "scrat", "sid"] {
            let entered = server.insist(&format!("-POST /v1/players\n\n{{\"name\": \"{name}\"}}"));
            entered["token"].as_str().ok_or("no token")?.clone_into(&mut server.player);
        }
        // Channels work only once the new cluster has raised its feature level.
        server.insist("pPOST /v1/chunks/0/0/channels/a\n\n{\"value\": 1}");
        server.insist("pPOST /v1/fields/1/0/build\n\n{\"building\": \"camp\"}");
        Ok(server)
    }

    /// The token that the first byte of an input chooses: `p` for the player, `s` for the service, and any other for a stranger.
    pub fn token(&self, caller: u8) -> Option<&str> {
        match caller {
            b'p' => Some(&self.player),
            b's' => Some(&self.service),
            _ => None,
        }
    }

    /// A number that no earlier input of this world has had.
    pub fn serial(&self) -> u64 {
        self.inputs
    }

    /// Connects to the gateway, and writes `bytes`. Reads give up after `timeout`.
    pub fn send(&self, bytes: &[u8], timeout: Duration) -> TcpStream {
        let mut stream = TcpStream::connect(self.address).expect("the gateway listens");
        stream.set_read_timeout(Some(timeout)).expect("the time-out is not zero");
        // The gateway may refuse the input, and close, before all of it is written.
        let _ = stream.write_all(bytes);
        stream
    }

    /// Sends a request of the form `CALLER METHOD TARGET \n HEADERS \n\n BODY`. Returns the status and the body, if they arrive in time.
    pub fn request(&self, input: &[u8], timeout: Duration) -> Option<(u16, Vec<u8>)> {
        let (caller, input) = input.split_first()?;
        let (head, body) = split_once(input, b"\n\n").unwrap_or((input, &[]));
        let (line, headers) = head.split_at(head.iter().position(|byte| *byte == b'\n').unwrap_or(head.len()));
        let token = self.token(*caller).map(|token| format!("\nauthorization: Bearer {token}")).unwrap_or_default();
        let (key, length) = (xxhash_rust::xxh3::xxh3_64_with_seed(input, self.inputs), body.len());
        let ours = format!("{token}\nidempotency-key: {key:020}\ncontent-length: {length}\nconnection: close\n\n");

        let mut response = Vec::new();
        let request = [line, b" HTTP/1.1\nhost: fuzz", headers, ours.as_bytes(), body].concat();
        let _ = self.send(&request, timeout).read_to_end(&mut response);
        let (head, body) = split_once(&response, b"\r\n\r\n")?;
        Some((str::from_utf8(head.get(9..12)?).ok()?.parse().ok()?, body.to_vec()))
    }

    /// Repeats a valid request until it succeeds, and returns the answer.
    fn insist(&self, request: &str) -> serde_json::Value {
        let begun = Instant::now();
        loop {
            let (status, body) = self.request(request.as_bytes(), PATIENCE).unwrap_or_default();
            if (200..300).contains(&status) {
                return serde_json::from_slice::<Tree>(&body).expect("the answer is JSON").0;
            }
            assert!(begun.elapsed() < PATIENCE, "{request}: {status} {}", String::from_utf8_lossy(&body));
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Lets `talk` use the player's QUIC connection. If it returns `None`, the connection is lost, and the next input gets a new world.
    pub fn over_quic<T>(&mut self, talk: impl AsyncFnOnce(&mut ClientConnection) -> Option<T>) -> Option<T> {
        let result = self.runtime.block_on(async {
            if self.connection.is_none() {
                let token = self.player.parse::<auth::SignedToken>().expect("a token").as_bytes().to_vec();
                let (version, reads) = (wire::client::VERSION, FeatureLevel::NEWEST);
                let hello = Hello { version, token, reads, near: None, reason: None, client: None };
                let mut connection = self.endpoint.connect(self.address, NODE).await.ok()?;
                connection.send(codec::encode_named(&hello)).ok()?;
                let greeting = Greeting::decode(&connection.recv().await.ok()?);
                assert!(matches!(greeting, Ok(Greeting::Welcome(_))), "{greeting:?}");
                self.connection = Some(connection);
            }
            talk(self.connection.as_mut()?).await
        });
        if result.is_none() {
            self.inputs = INPUTS_PER_WORLD;
        }
        result
    }
}

/// Tokio catches the panic of a task, and the fuzzer would miss it.
fn abort_on_panic() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let report = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            report(panic);
            process::abort();
        }));
    });
}

pub fn split_once<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some((&bytes[..at], &bytes[at + separator.len()..]))
}
