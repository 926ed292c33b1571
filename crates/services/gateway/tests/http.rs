//! Tests the HTTP server with raw requests over loopback: limits, time-outs, monitoring routes and shutdown.
#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

use axum::routing::any;
use axum::{body::Body, extract::Request};
use gateway::server::connection_limits::{ConnectionLimiter, ConnectionLimits};
use gateway::server::http::{Service, at_capacity_routes, serve, timed_out_routes, with_fallbacks};
use gateway::{BindError, MetricsSource, Missing, Readiness, Rendering, Timeouts, bind, monitoring_routes};
use hyper_util::rt::TokioIo;
use metrics::Counter;
use serde_json::{Value, json};
use std::{
    io::Write,
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::oneshot,
    task::{JoinHandle, JoinSet},
    time::timeout,
};
use tungstenite::handshake::server::create_response_with_body;

const ANY_PORT: &str = "127.0.0.1:0";

/// A node whose readiness the test decides.
#[derive(Default)]
struct Node(Mutex<Vec<Missing>>);

impl Readiness for Node {
    fn missing(&self) -> Vec<Missing> {
        self.0.lock().unwrap().clone()
    }
}

impl MetricsSource for Node {
    fn render(&self, per_shard: bool) -> Rendering {
        let stopping = !self.0.lock().unwrap().is_empty();
        Box::pin(async move { (!stopping).then(|| format!("shards {per_shard}\n")) })
    }
}

struct Server {
    addr: SocketAddr,
    node: Arc<Node>,
    /// How many connections were refused.
    refused: Arc<AtomicU64>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<std::io::Result<()>>,
}

impl Server {
    fn start() -> Self {
        Self::with(Timeouts::default())
    }

    fn with(timeouts: Timeouts) -> Self {
        Self::with_limits(timeouts, ConnectionLimits { served: 1_024, refused: 64, files: 2_048 })
    }

    fn with_limits(timeouts: Timeouts, limits: ConnectionLimits) -> Self {
        let listener = tokio::net::TcpListener::from_std(bind(ANY_PORT.parse().unwrap()).unwrap()).unwrap();
        let addr = listener.local_addr().unwrap();
        let node = Arc::new(Node::default());
        let (stop, stopped) = oneshot::channel::<()>();
        let state: Arc<dyn Readiness> = node.clone();
        let open = |request: Request| async move {
            let response = create_response_with_body(&request, Body::empty).expect("a handshake");
            tokio::spawn(async move {
                let mut socket = TokioIo::new(hyper::upgrade::on(request).await.expect("an upgrade"));
                tokio::io::copy(&mut socket, &mut tokio::io::sink()).await
            });
            response
        };
        let routes = with_fallbacks(monitoring_routes(state, node.clone()).route("/socket", any(open)));
        let refused = Arc::new(AtomicU64::new(0));
        let limiter = ConnectionLimiter::new(limits, Counter::from_arc(refused.clone()), Arc::default());
        let service = Service {
            routes: Arc::new(routes),
            at_capacity: at_capacity_routes(),
            timed_out: timed_out_routes(),
            slow_log: Arc::default(),
        };
        let task = tokio::spawn(serve(listener, service, None, timeouts, limiter, async {
            let _ = stopped.await;
        }));
        Self { addr, node, refused, stop, task }
    }

    /// Opens a connection that is kept for more requests, and sends one.
    async fn open(&self, path: &str, headers: &str) -> (TcpStream, u16) {
        let mut stream = TcpStream::connect(self.addr).await.unwrap();
        let head = format!("GET {path} HTTP/1.1\r\nHost: test\r\n{headers}\r\n");
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut line = [0; 12];
        stream.read_exact(&mut line).await.unwrap();
        (stream, String::from_utf8_lossy(&line[9..]).parse().unwrap())
    }

    /// Opens connections until one is served, and keeps it. A permit is free a moment after its connection has ended.
    async fn open_one(&self, path: &str, headers: &str, served: u16) -> TcpStream {
        let opened = async {
            loop {
                match self.open(path, headers).await {
                    (stream, status) if status == served => return stream,
                    (_, status) => assert_eq!(status, 503),
                }
            }
        };
        timeout(Duration::from_secs(20), opened).await.expect("a permit is released")
    }

    /// Sends `head`, asks to close, and returns everything that comes back.
    async fn send(&self, head: &str) -> Reply {
        let mut stream = TcpStream::connect(self.addr).await.unwrap();
        stream.write_all(format!("{head}\r\nHost: test\r\nConnection: close\r\n\r\n").as_bytes()).await.unwrap();
        Reply::read(&mut stream).await
    }

    async fn get(&self, path: &str) -> Reply {
        self.send(&format!("GET {path} HTTP/1.1")).await
    }
}

/// A response, taken apart.
#[derive(Debug)]
struct Reply {
    status: u16,
    header: String,
    body: String,
}

impl Reply {
    async fn read(stream: &mut TcpStream) -> Self {
        let mut bytes = Vec::new();
        timeout(Duration::from_secs(20), stream.read_to_end(&mut bytes)).await.expect("the server closes").unwrap();
        let text = String::from_utf8(bytes).unwrap();
        let (header, body) = text.split_once("\r\n\r\n").unwrap_or((text.as_str(), ""));
        let status = header.split(' ').nth(1).and_then(|word| word.parse().ok()).unwrap_or(0);
        Self { status, header: header.to_ascii_lowercase(), body: body.to_owned() }
    }

    fn problem(&self) -> Value {
        assert!(self.header.contains("\r\ncontent-type: application/problem+json"), "{self:?}");
        let problem: Value = serde_json::from_str(&self.body).unwrap();
        assert_eq!(problem["status"], json!(self.status), "the body repeats the status");
        problem
    }
}

#[tokio::test]
async fn a_living_process_is_healthy_even_while_it_is_not_ready() {
    let server = Server::start();
    server.node.0.lock().unwrap().push(Missing { what: "leader", detail: "shard 7".into() });
    let reply = server.get("/healthz").await;
    assert_eq!((reply.status, reply.body.as_str()), (200, "ok\n"));
    assert!(reply.header.contains("cache-control: no-store"), "{reply:?}");
}

#[tokio::test]
async fn readiness_follows_the_node_and_says_what_is_missing() {
    let server = Server::start();
    assert_eq!(server.get("/readyz").await.status, 200);
    server.node.0.lock().unwrap().push(Missing { what: "leader", detail: "shard 7 has no leader".into() });
    let reply = server.get("/readyz").await;
    let problem = reply.problem();
    assert_eq!(reply.status, 503);
    assert_eq!(problem["type"], "urn:icefarm:problem:not-ready");
    assert_eq!(problem["missing"], json!([{ "what": "leader", "detail": "shard 7 has no leader" }]));
    server.node.0.lock().unwrap().clear();
    assert_eq!(server.get("/readyz").await.status, 200);
}

#[tokio::test]
async fn an_unknown_path_is_a_404_with_problem_details_that_name_it() {
    let reply = Server::start().get("/v9/fields").await;
    let problem = reply.problem();
    assert_eq!((reply.status, &problem["type"]), (404, &json!("urn:icefarm:problem:no-such-path")));
    assert!(problem["detail"].as_str().unwrap().contains("/v9/fields"), "{problem}");
}

#[tokio::test]
async fn a_wrong_method_is_a_405_that_says_which_are_right() {
    let reply = Server::start().send("DELETE /healthz HTTP/1.1").await;
    assert_eq!((reply.status, &reply.problem()["type"]), (405, &json!("urn:icefarm:problem:method-not-allowed")));
    assert!(reply.header.contains("\r\nallow: get,head"), "{reply:?}");
}

#[tokio::test]
async fn too_many_header_fields_and_too_long_a_header_are_refused_and_the_next_client_is_served() {
    let server = Server::start();
    let fields = ["\r\nx-many: 1"; 65].concat();
    let reply = server.send(&format!("GET /healthz HTTP/1.1{fields}")).await;
    assert_eq!(reply.status, 431, "{reply:?}");
    let reply = server.send(&format!("GET /healthz HTTP/1.1\r\nx-long: {}", "a".repeat(20 << 10))).await;
    assert_eq!(reply.status, 431, "{reply:?}");
    assert_eq!(server.get("/healthz").await.status, 200);
}

#[tokio::test]
async fn garbage_is_refused_and_the_next_client_is_served() {
    let server = Server::start();
    let reply = server.send("\u{1}\u{2}not http at all").await;
    assert_eq!(reply.status, 400, "{reply:?}");
    assert_eq!(server.get("/healthz").await.status, 200);
}

#[tokio::test]
async fn a_client_that_never_finishes_its_header_is_closed() {
    let server = Server::with(Timeouts { header: Duration::from_millis(50), ..Timeouts::default() });
    let mut stream = TcpStream::connect(server.addr).await.unwrap();
    stream.write_all(b"GET /healthz HTTP/1.1\r\nHost: ").await.unwrap();
    let reply = Reply::read(&mut stream).await;
    assert!(reply.status == 408 || reply.status == 0, "{reply:?}");
}

#[tokio::test]
async fn a_client_that_never_takes_its_answers_is_closed() {
    let server = Server::with(Timeouts { write: Duration::from_millis(100), ..Timeouts::default() });
    let stream = TcpStream::connect(server.addr).await.unwrap();
    let (mut answers, mut requests) = stream.into_split();
    // The system buffers some megabytes; then neither direction moves any more.
    let ask = async move {
        let many = "GET /healthz HTTP/1.1\r\nHost: test\r\n\r\n".repeat(1_000);
        while requests.write_all(many.as_bytes()).await.is_ok() {}
    };
    timeout(Duration::from_mins(1), ask).await.expect("the connection ends");
    let mut rest = Vec::new();
    // The connection may end in an orderly way or not, but it ends.
    let _ = timeout(Duration::from_secs(20), answers.read_to_end(&mut rest)).await.expect("it is at an end");
    assert_eq!(server.get("/healthz").await.status, 200);
}

#[tokio::test]
async fn a_connection_above_the_limit_gets_503_until_another_closes() {
    let server = Server::with_limits(Timeouts::default(), ConnectionLimits { served: 2, refused: 8, files: 16 });
    let (first, _second) = (server.open("/healthz", "").await, server.open("/healthz", "").await);
    assert_eq!(first.1, 200);
    for refused in 1..=20 {
        // This caller would keep its connection.
        let (mut third, status) = server.open("/healthz", "").await;
        let mut rest = Vec::new();
        timeout(Duration::from_secs(20), third.read_to_end(&mut rest)).await.expect("it is closed").unwrap();
        let rest = String::from_utf8(rest).unwrap();
        let (head, body) = rest.split_once("\r\n\r\n").unwrap();
        let head = head.to_ascii_lowercase();
        for header in ["retry-after: 1", "connection: close", "content-type: application/problem+json"] {
            assert!(head.contains(header), "{head}");
        }
        let problem: Value = serde_json::from_str(body).unwrap();
        assert_eq!((status, &problem["type"]), (503, &json!("urn:icefarm:problem:unavailable")), "{problem}");
        assert_eq!((&problem["applied"], &problem["retry_after_ms"]), (&json!("no"), &json!(1_000)));
        assert_eq!(server.refused.load(Ordering::Relaxed), refused);
    }
    drop(first);
    server.open_one("/healthz", "", 200).await;
}

#[tokio::test]
async fn of_many_callers_at_once_none_waits_for_the_others() {
    let server =
        Arc::new(Server::with_limits(Timeouts::default(), ConnectionLimits { served: 3, refused: 256, files: 512 }));
    let mut callers = JoinSet::new();
    for _ in 0..256 {
        let server = server.clone();
        callers.spawn(async move { server.open("/healthz", "").await });
    }
    // Those who are served keep their connections, so nobody else will be.
    let answers = timeout(Duration::from_secs(20), callers.join_all()).await.expect("everybody is answered");
    assert_eq!(answers.iter().filter(|(_, status)| *status == 200).count(), 3);
    assert_eq!(answers.iter().filter(|(_, status)| *status == 503).count(), 253);
}

#[tokio::test]
async fn keep_alive_is_disabled_when_permits_are_scarce() {
    let server = Server::with_limits(Timeouts::default(), ConnectionLimits { served: 8, refused: 8, files: 64 });
    let mut kept = Vec::new();
    for _ in 0..32 {
        kept.push(server.open_one("/healthz", "", 200).await);
    }
}

#[tokio::test]
async fn websockets_do_not_count_as_http_connections() {
    const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
                           Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    let server = Server::with_limits(Timeouts::default(), ConnectionLimits { served: 1, refused: 8, files: 32 });
    let mut sockets = Vec::new();
    for _ in 0..8 {
        sockets.push(server.open_one("/socket", UPGRADE, 101).await);
    }
    server.open_one("/healthz", "", 200).await;
}

#[tokio::test]
async fn shutdown_closes_idle_connections_and_frees_the_port() {
    let server = Server::start();
    let mut idle = TcpStream::connect(server.addr).await.unwrap();
    idle.write_all(b"GET /healthz HTTP/1.1\r\nHost: test\r\n\r\n").await.unwrap();
    let mut first = [0; 8];
    idle.read_exact(&mut first).await.unwrap();
    server.stop.send(()).unwrap();
    timeout(Duration::from_secs(10), server.task).await.expect("it ends").unwrap().unwrap();
    assert!(Reply::read(&mut idle).await.header.contains("ok"), "the rest of the answer came, then the end");
    bind(server.addr).expect("the port is free again");
}

#[tokio::test]
async fn a_port_in_use_is_an_error_of_its_own_that_names_the_address() {
    let held = tokio::net::TcpListener::from_std(bind(ANY_PORT.parse().unwrap()).unwrap()).unwrap();
    let addr = held.local_addr().unwrap();
    let error = bind(addr).unwrap_err();
    assert!(matches!(error, BindError::InUse { addr: named } if named == addr), "{error:?}");
    assert!(error.to_string().contains(&addr.to_string()), "{error}");
}

#[tokio::test]
async fn an_address_of_another_machine_is_an_error_of_its_own() {
    let addr: SocketAddr = "192.0.2.1:8080".parse().unwrap(); // TEST-NET-1: nobody's
    let error = bind(addr).unwrap_err();
    assert!(matches!(error, BindError::NotHere { addr: named } if named == addr), "{error:?}");
}

#[tokio::test]
async fn metrics_are_per_shard_only_on_request_and_unavailable_during_shutdown() {
    let server = Server::start();
    let reply = server.get("/metrics").await;
    assert_eq!((reply.status, reply.body.as_str()), (200, "shards false\n"));
    assert!(reply.header.contains("text/plain; version=0.0.4"), "{}", reply.header);
    assert_eq!(server.get("/metrics?per=shard").await.body, "shards true\n");
    let odd = server.get("/metrics?per=field").await;
    assert_eq!(odd.status, 400);
    assert!(odd.body.contains("urn:icefarm:problem:unknown-query") && odd.body.contains("per=shard"), "{}", odd.body);
    server.node.0.lock().unwrap().push(Missing { what: "node", detail: "it stops".to_owned() });
    assert_eq!(server.get("/metrics").await.status, 503);
}

#[tokio::test]
async fn connections_in_the_backlog_are_served_at_shutdown() {
    for nth in 0..5 {
        let server = Server::start();
        // The server runs only while this test waits: it finds both at once.
        let mut early = std::net::TcpStream::connect(server.addr).unwrap();
        early.write_all(b"GET /healthz HTTP/1.1\r\nHost: test\r\n\r\n").unwrap();
        server.stop.send(()).unwrap();
        early.set_nonblocking(true).unwrap();
        let reply = Reply::read(&mut TcpStream::from_std(early).unwrap()).await;
        assert_eq!(reply.status, 200, "the {nth}th time");
        server.task.await.unwrap().unwrap();
    }
}
