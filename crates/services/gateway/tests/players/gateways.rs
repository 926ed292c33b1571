//! Two gateways of one cluster, and just enough of HTTP and WebSocket to talk to them.

use crate::nodes::{Cluster, SEED, land};
use auth::secrets::PlayerKeys;
use auth::{Gate, PublicKeys, Subject, Token, TokenKey, TokenKeys};
use gateway::{
    Listeners, LocalNode, Meters, MetricsSource, Missing, NodeTap, Readiness, Rendering, Running, Secrets, Settings,
    Timeouts, bind, tap,
};
use paxos::NodeId;
use serde_json::Value;
use settings::{AccountSettings, ReloadableSettings};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;
use transport::ClusterCert;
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
        Self::start_with(Timeouts::default()).await
    }

    /// The same, with other time-outs.
    pub async fn start_with(timeouts: Timeouts) -> Self {
        let cluster = Cluster::start();
        let profile = cluster.profile();
        let keys = PlayerKeys::create().unwrap();
        let (players, authority) = (keys.signing.clone(), ClusterCert::load(&profile.ca, profile.cluster).unwrap());
        let secrets =
            Secrets { players: keys, token: profile.token.clone(), authority, authority_file: profile.ca.clone() };
        let current = PublicKeys { operator: players.public(), players: players.public() };
        let (mut addrs, mut running) = (Vec::new(), Vec::new());
        for node in [1, 2].map(NodeId) {
            let public = bind("127.0.0.1:0".parse().unwrap()).unwrap();
            addrs.push(public.local_addr().unwrap());
            let (live_in, live) = watch::channel(ReloadableSettings {
                game_server: None,
                pictures: None,
                certificate: None,
                commands_per_s: 1_000,
                is_command_rate_set: true,
                memory_limit: usize::MAX,
                requests_per_s: 1_000,
                trusted_proxies: Vec::new(),
                operators_only: false,
                awaits_stored: false,
                log: None,
                allow_origins: vec!["*".to_owned()],
                overload_lag: None,
                slow_request: None,
                accounts: AccountSettings::default(),
            });
            let settings = Settings {
                threads: std::num::NonZeroUsize::new(3).unwrap(),
                node: Some(node),
                name: node.to_string(),
                region: "local".into(),
                nodes: profile.nodes.clone(),
                gate: Arc::new(Gate::new(TokenKeys {
                    cluster: profile.cluster,
                    current,
                    retiring: None,
                    former: Vec::new(),
                })),
                secrets: watch::channel(secrets.clone()).1,
                far: None,
                local_port: None,
                live,
                behind_https: false,
                tell_nodes: false,
                sockets: 16,
                connections: 16,
                files: 64,
                timeouts,
            };
            let (tap, end) = tap(0);
            let own = LocalNode { readiness: Arc::new(Ready), metrics: Arc::new(Ready), tap, meters: Meters::noop() };
            running.push((
                gateway::start(Listeners { public, admin: None, in_memory: None }, settings, own).unwrap(),
                end,
                live_in,
            ));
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
        self.players.issue(&Token::new(cluster, subject, Millis(0))).to_hex()
    }

    /// Sends a request to a gateway; returns the status and the object that it answers.
    pub async fn request(&self, gateway: usize, what: &str, token: &str, body: &str) -> (u16, Value) {
        let mut request = self.prepare(gateway, what).body(body.to_owned());
        if !token.is_empty() {
            request = request.bearer_auth(token);
        }

        let response = request.send().await.unwrap();
        (response.status().as_u16(), serde_json::from_slice(&response.bytes().await.unwrap()).unwrap_or_default())
    }

    /// `what` is a method and a path.
    fn prepare(&self, gateway: usize, what: &str) -> reqwest::RequestBuilder {
        let _ = rustls::crypto::ring::default_provider().install_default();
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).timeout(TIMEOUT).build().unwrap();
        let (method, path) = what.split_once(' ').unwrap();
        client.request(method.parse().unwrap(), format!("http://{}{path}", self.addrs[gateway]))
    }

    /// The head of the answer to a request from another origin whose body never arrives.
    pub async fn stalled_request(&self) -> String {
        let mut stream = TcpStream::connect(self.addrs[0]).await.unwrap();
        let head =
            "POST /v1/players HTTP/1.1\r\nHost: test\r\nOrigin: https://game.example\r\nContent-Length: 9\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        read_head(&mut stream).await
    }

    /// Whether the answer to `GET path` is compressed for a client that accepts that.
    pub async fn compresses(&self, path: &str) -> bool {
        let response = self.prepare(0, &format!("GET {path}")).header("Accept-Encoding", "gzip").send().await.unwrap();
        assert_eq!(response.status(), 200);
        response.headers().get("Content-Encoding").is_some_and(|encoding| encoding == "gzip")
    }

    /// Opens a WebSocket as a player.
    pub async fn socket(&self, gateway: usize, client: &str, token: &str) -> Socket {
        let mut stream = TcpStream::connect(self.addrs[gateway]).await.unwrap();
        let head = "GET /v1/ws HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
                    Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        read_head(&mut stream).await;
        let mut socket = Socket(stream);
        socket.send(&serde_json::json!({"type": "hello", "protocol": 1, "client": client, "token": token})).await;
        socket.expect_message("welcome").await;
        socket
    }
}

async fn read_head(stream: &mut TcpStream) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(timeout(TIMEOUT, stream.read_u8()).await.expect("there is an answer").unwrap());
    }
    String::from_utf8(head).unwrap()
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

    /// Sends a Ping frame, and returns the payload of the next frame.
    pub async fn ping_frame(&mut self) -> Vec<u8> {
        self.0.write_all(&[0x89, 0x81, 0, 0, 0, 0, 7]).await.unwrap();
        timeout(TIMEOUT, self.next()).await.expect("there is a frame")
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

    /// Waits for the gateway's Ping frame, and answers it.
    pub async fn expect_ping(&mut self) {
        while timeout(TIMEOUT, self.next_or_ping()).await.expect("there is a frame").is_some() {}
    }

    async fn next(&mut self) -> Vec<u8> {
        loop {
            if let Some(bytes) = self.next_or_ping().await {
                return bytes;
            }
        }
    }

    /// `None` for a Ping frame, which is answered.
    async fn next_or_ping(&mut self) -> Option<Vec<u8>> {
        let is_ping = self.0.read_u8().await.unwrap() == 0x89;
        let short = self.0.read_u8().await.unwrap();
        let length = match short {
            126 => self.0.read_u16().await.unwrap().into(),
            127 => self.0.read_u64().await.unwrap(),
            short => short.into(),
        };
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.0.read_exact(&mut bytes).await.unwrap();
        if !is_ping {
            return Some(bytes);
        }

        // The gateway may have closed the socket since.
        let _ = self.0.write_all(&[&[0x8a, 0x80 | short, 0, 0, 0, 0], &bytes[..]].concat()).await;
        None
    }
}
