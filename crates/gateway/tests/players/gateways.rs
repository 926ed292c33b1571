//! Two gateways of one cluster, and just enough of HTTP and WebSocket to talk to them.

use crate::nodes::{Cluster, SEED, land};
use auth::{Subject, Token, TokenKey, TokenKeys};
use gateway::{
    GATEWAY_TOKEN, Listeners, LocalNode, Meters, MetricsSource, Missing, NodeTap, PLAYERS_KEY, Readiness,
    ReloadableSettings, Rendering, Running, Settings, Timeouts, bind, tap,
};
use paxos::NodeId;
use serde_json::Value;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;
use world::{Bucket, Millis};

const TIMEOUT: Duration = Duration::from_secs(20);

/// A node that is always ready.
struct Ready;

impl Readiness for Ready {
    fn missing(&self) -> Vec<Missing> {
        Vec::new()
    }
}

impl MetricsSource for Ready {
    fn render(&self, _: bool) -> Rendering {
        Box::pin(async { None })
    }
}

/// The gateways of the first two nodes.
pub struct Gateways {
    cluster: Cluster,
    players: TokenKey,
    addrs: Vec<SocketAddr>,
    /// Dropping these ends the gateways.
    _running: Vec<(Running, NodeTap, watch::Sender<ReloadableSettings>)>,
}

impl Gateways {
    /// Starts them, and waits until they have found the cluster.
    pub async fn start() -> Self {
        let cluster = Cluster::start();
        let profile = cluster.profile();
        let players = TokenKey::create().unwrap();
        players.save(&cluster.path(PLAYERS_KEY)).unwrap();
        profile.token.save(&cluster.path(GATEWAY_TOKEN)).unwrap();
        std::fs::copy(&profile.ca, cluster.path("ca.crt")).unwrap();
        let (mut addrs, mut running) = (Vec::new(), Vec::new());
        for node in [1, 2].map(NodeId) {
            let public = bind("127.0.0.1:0".parse().unwrap()).unwrap();
            addrs.push(public.local_addr().unwrap());
            let (live_in, live) = watch::channel(ReloadableSettings {
                certificate: None,
                commands_per_s: 1_000,
                requests_per_s: 1_000,
                trusted_proxies: Vec::new(),
                operators_only: false,
            });
            let settings = Settings {
                threads: std::num::NonZeroUsize::new(3).unwrap(),
                node,
                region: "local".into(),
                nodes: profile.nodes.clone(),
                tokens: TokenKeys {
                    cluster: profile.cluster,
                    operator: players.public(),
                    players: players.public(),
                    former: Vec::new(),
                },
                keys: cluster.path(""),
                far: None,
                live,
                behind_https: false,
                allow_origins: Vec::new(),
                tell_nodes: false,
                sockets: 16,
                connections: 16,
                files: 64,
                timeouts: Timeouts::default(),
            };
            let (tap, end) = tap(0);
            let own = LocalNode { readiness: Arc::new(Ready), metrics: Arc::new(Ready), tap, meters: Meters::noop() };
            running.push((gateway::start(Listeners { public, admin: None }, settings, own).unwrap(), end, live_in));
        }
        let gateways = Self { cluster, players, addrs, _running: running };
        for nth in 0..gateways.addrs.len() {
            let found = async { while gateways.request(nth, "GET /v1/rules", "", "").await.0 != 200 {} };
            timeout(TIMEOUT, found).await.expect("the gateway finds its cluster");
        }
        gateways
    }

    /// A token of this player.
    pub fn token(&self, player: &str) -> String {
        let subject = Subject::Player(player.parse().unwrap());
        let cluster = self.cluster.profile().cluster;
        self.players.issue(&Token { cluster, subject, issued: Millis(0), expires: None, birth: None }).to_hex()
    }

    /// Sends a request to a gateway; returns the status and the object that it answers.
    pub async fn request(&self, gateway: usize, what: &str, token: &str, body: &str) -> (u16, Value) {
        let mut stream = TcpStream::connect(self.addrs[gateway]).await.unwrap();
        let bearer = if token.is_empty() { String::new() } else { format!("Authorization: Bearer {token}\r\n") };
        let length = body.len();
        let head =
            format!("{what} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n{bearer}Content-Length: {length}\r\n");
        stream.write_all(format!("{head}\r\n{body}").as_bytes()).await.unwrap();
        let mut text = String::new();
        timeout(TIMEOUT, stream.read_to_string(&mut text)).await.expect("there is an answer").unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        // A long answer comes in chunks, and no test reads one.
        (head[9..12].parse().unwrap(), serde_json::from_str(body).unwrap_or_default())
    }

    /// Whether the answer to `GET path` is compressed for a client that accepts that.
    pub async fn compresses(&self, path: &str) -> bool {
        let mut stream = TcpStream::connect(self.addrs[0]).await.unwrap();
        let head = format!("GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\nAccept-Encoding: gzip\r\n\r\n");
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        timeout(TIMEOUT, stream.read_to_end(&mut answer)).await.expect("there is an answer").unwrap();
        assert!(answer.starts_with(b"HTTP/1.1 200"));
        String::from_utf8_lossy(&answer).contains("\r\ncontent-encoding: gzip\r\n")
    }

    /// Opens a WebSocket as a player.
    pub async fn socket(&self, gateway: usize, client: &str, token: &str) -> Socket {
        let mut stream = TcpStream::connect(self.addrs[gateway]).await.unwrap();
        let head = "GET /v1/ws HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
                    Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        while !answer.ends_with(b"\r\n\r\n") {
            answer.push(timeout(TIMEOUT, stream.read_u8()).await.expect("there is an answer").unwrap());
        }
        let mut socket = Socket(stream);
        socket.send(&serde_json::json!({"type": "hello", "protocol": 1, "client": client, "token": token})).await;
        socket.expect_message("welcome").await;
        socket
    }
}

/// Two fields of one shard that can be claimed.
pub fn two_fields_of_a_shard() -> ((u32, u32), (u32, u32)) {
    let (first, second) = (land(0), land(1));
    assert_eq!(Bucket::of_chunk(SEED, first.chunk()), Bucket::of_chunk(SEED, second.chunk()));
    ((first.x(), first.y()), (second.x(), second.y()))
}

/// One end of a WebSocket.
pub struct Socket(TcpStream);

impl Socket {
    /// Sends a message.
    pub async fn send(&mut self, message: &Value) {
        let bytes = rmp_serde::to_vec_named(message).unwrap();
        // A whole binary message with a length of 16 bits and a mask of zeros.
        let mut frame = vec![0x82, 0xfe];
        frame.extend_from_slice(&u16::try_from(bytes.len()).unwrap().to_be_bytes());
        frame.extend_from_slice(&[0; 4]);
        self.0.write_all(&[frame, bytes].concat()).await.unwrap();
    }

    /// The next control message, which must be of this type. Frames are skipped.
    pub async fn expect_message(&mut self, kind: &str) -> Value {
        loop {
            let bytes = timeout(TIMEOUT, self.next()).await.expect("there is a message");
            let message: Value = rmp_serde::from_slice(&bytes).unwrap();
            if message.is_object() {
                assert_eq!(message["type"], kind, "{message}");
                return message;
            }
        }
    }

    async fn next(&mut self) -> Vec<u8> {
        let (_, short) = (self.0.read_u8().await.unwrap(), self.0.read_u8().await.unwrap());
        let length = match short {
            126 => self.0.read_u16().await.unwrap().into(),
            127 => self.0.read_u64().await.unwrap(),
            short => short.into(),
        };
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.0.read_exact(&mut bytes).await.unwrap();
        bytes
    }
}
