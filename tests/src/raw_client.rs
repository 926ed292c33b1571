//! A QUIC client without the SDK: it completes the TLS handshake, and then writes arbitrary bytes.

use bytes::Bytes;
use client::{NodeEntry, Profile};
use paxos::Slot;
use placement::ShardId;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, RecvStream, SendStream};
use rustls::RootCertStore;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use wire::codec::{encode, encode_named};
use wire::{Answer, Greeting, Hello, Level, Query, Request, RequestBody};
use world::FeatureLevel;

/// Five times the limit for the slowest answer.
const IO_TIMEOUT: Duration = Duration::from_secs(15);

/// A connection to one node.
#[derive(Debug)]
pub struct RawClient {
    connection: Connection,
    send: SendStream,
    receive: RecvStream,
    // Keeps the socket open.
    _endpoint: Endpoint,
}

impl RawClient {
    /// Connects as a client, and so far only announces the protocol.
    pub async fn connect(profile: &Profile, node: &NodeEntry) -> Self {
        let mut roots = RootCertStore::empty();
        roots
            .add(CertificateDer::from_pem_file(&profile.ca).expect("the profile's certificate"))
            .expect("an authority");
        let mut tls = rustls::ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_protocol_versions(&[&rustls::version::TLS13])
            .expect("ring has TLS 1.3")
            .with_root_certificates(roots)
            .with_no_client_auth();
        tls.alpn_protocols = vec![format!("icefarm-client/{}", wire::client::VERSION).into_bytes()];
        let config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).expect("fit for QUIC")));
        let endpoint = Endpoint::client(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).expect("a free port");
        let name = format!("{}.{}.icefarm", node.id, profile.cluster);
        let addr = node.quic.parse().expect("the profile has addresses");
        let connecting = endpoint.connect_with(config, addr, &name).expect("a name fit for TLS");
        let connection = in_time("a connection", connecting).await.expect("the node takes connections");
        let (mut send, mut receive) = in_time("a stream", connection.open_bi()).await.expect("a stream");
        // Both directions start with an empty frame.
        send.write_all(&[0; 4]).await.expect("an open stream");
        let mut opening = [1; 4];
        in_time("the opening", receive.read_exact(&mut opening)).await.expect("four bytes");
        assert_eq!(opening, [0; 4]);
        Self { connection, send, receive, _endpoint: endpoint }
    }

    /// Connects and completes the greeting.
    pub async fn welcomed(profile: &Profile, node: &NodeEntry) -> Self {
        let mut raw = Self::connect(profile, node).await;
        match raw.hello(profile.token.as_bytes()).await {
            Greeting::Welcome(_) => raw,
            Greeting::Goodbye { reason, .. } => panic!("the profile's own token was refused: {reason}"),
        }
    }

    /// Writes raw bytes. The node may already have closed the connection; [`RawClient::until_closed`] shows how it reacted.
    pub async fn write(&mut self, bytes: &[u8]) {
        let _ = timeout(IO_TIMEOUT, self.send.write_all(bytes)).await;
    }

    /// Writes a frame.
    pub async fn frame(&mut self, body: &[u8]) {
        let len = u32::try_from(body.len()).expect("a frame's length").to_le_bytes();
        self.write(&[&len, body].concat()).await;
    }

    /// Ends this side of the stream, even in the middle of a frame.
    pub fn finish(&mut self) {
        // An error means that the node has already closed the connection.
        let _ = self.send.finish();
    }

    /// Presents a token; returns the node's greeting.
    pub async fn hello(&mut self, token: &[u8]) -> Greeting {
        self.frame(&encode_named(&hello(token))).await;
        let frame = self.read().await;
        Greeting::decode(&frame).expect("a greeting")
    }

    /// Sends requests and waits for the next frame of answers.
    pub async fn ask(&mut self, requests: &[Request]) -> Vec<Answer> {
        self.frame(&encode(requests)).await;
        let frame = self.read().await;
        Answer::decode_list(&frame).expect("answers")
    }

    /// Reads the next frame.
    pub async fn read(&mut self) -> Bytes {
        let mut len = [0; 4];
        in_time("a frame", self.receive.read_exact(&mut len)).await.expect("a length");
        let mut body = vec![0; u32::from_le_bytes(len) as usize];
        in_time("a frame", self.receive.read_exact(&mut body)).await.expect("a body");
        body.into()
    }

    /// Waits until the node closes the connection; returns the reason that it gives.
    pub async fn until_closed(self) -> String {
        match in_time("the end of the connection", self.connection.closed()).await {
            ConnectionError::ApplicationClosed(close) => String::from_utf8_lossy(&close.reason).into_owned(),
            other => panic!("the connection did not end by the node's own decision: {other}"),
        }
    }
}

/// The greeting of a client that knows only the first feature level.
pub fn hello(token: &[u8]) -> Hello {
    Hello {
        client: None,
        version: wire::client::VERSION,
        token: token.to_vec(),
        reads: FeatureLevel::FIRST,
        near: None,
        reason: None,
    }
}

/// A read request without a session.
pub fn read_request(id: u64, shard: ShardId, query: Query, level: Level) -> Request {
    Request::new(id, RequestBody::Read { shard, query, level, after: Slot::ZERO, past: Vec::new() })
}

async fn in_time<T>(what: &str, work: impl Future<Output = T>) -> T {
    timeout(IO_TIMEOUT, work).await.unwrap_or_else(|_| panic!("waited {IO_TIMEOUT:?} in vain for {what}"))
}
