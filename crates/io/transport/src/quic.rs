//! Sockets, TLS and QUIC settings.
//!
//! Cryptography comes from ring, which is named explicitly: nothing here depends on, or installs, a process-wide
//! provider.

use crate::alpn;
use crate::cert_clock::CertificateClock;
use crate::config::Tuning;
use crate::identity::{ClusterCert, NodeIdentity};
use quinn::congestion::CubicConfig;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{
    AckFrequencyConfig, ConnectionId, ConnectionIdGenerator, EndpointConfig, IdleTimeout, MtuDiscoveryConfig, VarInt,
};
use rustls::RootCertStore;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, ring as ring_provider};
use rustls::server::WebPkiClientVerifier;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

/// The size of the kernel's buffers for a socket, as far as the system allows.
const SOCKET_BUFFER: usize = 8 << 20;
/// The most bytes that one client may have in flight in each direction.
const CLIENT_WINDOW: u32 = 1 << 20;
/// The assumed round-trip time before the first measurement. It is short, so that dialling a node that has just started
/// does not take a second.
const INITIAL_RTT: Duration = Duration::from_millis(100);
/// The initial size of datagrams, which gets through everywhere.
const INITIAL_MTU: u16 = 1_200;
/// How many packets the other side may receive before it must acknowledge them at once (otherwise it has 25 ms). Nearly
/// every packet is soon followed by an answer, which acknowledges it too. Quinn's default of 1 costs a system call for
/// about every second read.
const ACK_THRESHOLD: u32 = 15;
/// The initial congestion window: 200 packets. A connection that seldom sends much keeps this window.
///
/// While the window is full, quinn holds back acknowledgements too (RFC 9002 would let them pass). With its default of ten packets, a client
/// and a node that has stalled can each wait for the other's, until a time-out of seconds.
const INITIAL_WINDOW: u64 = 200 * INITIAL_MTU as u64;
const CONNECTION_ID: usize = 8;
/// The least time between two stateless resets. A restarted node sends one for each of its old connections: at quinn's default of 20 ms, a
/// few hundred clients would wait for seconds. A limit is still needed, so that an attacker cannot make two machines flood each other.
const RESET_INTERVAL: Duration = Duration::from_millis(1);

/// TLS could not be set up.
#[derive(Debug, thiserror::Error)]
#[error("cannot set up TLS: {0}")]
pub(crate) struct TlsError(String);

#[expect(clippy::needless_pass_by_value, reason = "so that it can be given to map_err as it is")]
fn tls(error: impl ToString) -> TlsError {
    TlsError(error.to_string())
}

/// Ring, with AES-128 first, because CPUs do that fastest.
fn provider() -> Arc<CryptoProvider> {
    let mut provider = ring_provider::default_provider();
    provider.cipher_suites = vec![
        ring_provider::cipher_suite::TLS13_AES_128_GCM_SHA256,
        ring_provider::cipher_suite::TLS13_AES_256_GCM_SHA384,
        ring_provider::cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
    ];
    Arc::new(provider)
}

fn roots(authority: &ClusterCert) -> Result<Arc<RootCertStore>, TlsError> {
    let mut roots = RootCertStore::empty();
    authority.certs().iter().try_for_each(|cert| roots.add(cert.clone())).map_err(tls)?;
    Ok(Arc::new(roots))
}

/// The server settings, for peers and clients alike. Clients have no certificate, so none is required, but one that is presented must
/// belong to the cluster.
pub(crate) fn server_config(identity: &NodeIdentity, tuning: &Tuning) -> Result<quinn::ServerConfig, TlsError> {
    let verifier = WebPkiClientVerifier::builder_with_provider(roots(identity.authority())?, provider())
        .allow_unauthenticated()
        .build()
        .map_err(tls)?;
    let mut config = rustls::ServerConfig::builder_with_details(provider(), Arc::new(CertificateClock))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(tls)?
        .with_client_cert_verifier(verifier)
        .with_single_cert(identity.chain(), identity.key())
        .map_err(tls)?;
    config.alpn_protocols = alpn::offer(alpn::NODES.iter().map(|(name, _)| *name).chain([alpn::CLIENT, alpn::ANY]));
    // Every connection must prove its identity anew, so none can be resumed.
    config.send_tls13_tickets = 0;
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(config).map_err(tls)?));
    let mut transport = transport(tuning, tuning.client_idle);
    // A connection that turns out to be a peer's gets more: see `raise_peer_windows`.
    transport.receive_window(VarInt::from_u32(CLIENT_WINDOW)).send_window(u64::from(CLIENT_WINDOW));
    transport.max_concurrent_bidi_streams(VarInt::from_u32(1));
    config.transport_config(Arc::new(transport)).migration(true);
    Ok(config)
}

/// Raises an accepted connection's limits once it has proven to be a peer's. Until then it has those of a client.
pub(crate) fn raise_peer_windows(connection: &quinn::Connection, tuning: &Tuning) {
    connection.set_receive_window(VarInt::from_u32(tuning.window));
    connection.set_send_window(u64::from(tuning.window));
}

/// The settings for dialling a peer.
pub(crate) fn peer_config(identity: &NodeIdentity, tuning: &Tuning) -> Result<quinn::ClientConfig, TlsError> {
    let mut config =
        client_tls(identity.authority())?.with_client_auth_cert(identity.chain(), identity.key()).map_err(tls)?;
    config.alpn_protocols = alpn::offer(alpn::NODES.iter().map(|(name, _)| *name).chain([alpn::ANY]));
    dialling(config, transport(tuning, tuning.peer_idle), tuning.keep_alive)
}

/// The settings for a client that connects to a node and offers `protocols`.
pub(crate) fn client_config(
    authority: &ClusterCert,
    tuning: &Tuning,
    protocols: &[&str],
) -> Result<quinn::ClientConfig, TlsError> {
    let mut config = client_tls(authority)?.with_no_client_auth();
    config.alpn_protocols = alpn::offer(protocols.iter().copied());
    dialling(config, transport(tuning, tuning.client_idle), tuning.client_keep_alive)
}

fn client_tls(
    authority: &ClusterCert,
) -> Result<rustls::ConfigBuilder<rustls::ClientConfig, rustls::client::WantsClientCert>, TlsError> {
    let verifier = WebPkiServerVerifier::builder_with_provider(roots(authority)?, provider()).build().map_err(tls)?;
    Ok(rustls::ClientConfig::builder_with_details(provider(), Arc::new(CertificateClock))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(tls)?
        .with_webpki_verifier(verifier))
}

fn dialling(
    mut config: rustls::ClientConfig,
    mut transport: quinn::TransportConfig,
    keep_alive: Duration,
) -> Result<quinn::ClientConfig, TlsError> {
    config.resumption = Resumption::disabled();
    // It is enough if one side keeps a connection alive, and the dialling side has fewer connections.
    transport.keep_alive_interval(Some(keep_alive));
    transport.max_concurrent_bidi_streams(VarInt::from_u32(0));
    let mut config = quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(config).map_err(tls)?));
    config.transport_config(Arc::new(transport));
    Ok(config)
}

/// QUIC settings for a connection. Its idle time is the shorter one of what both sides ask for.
fn transport(tuning: &Tuning, idle: Duration) -> quinn::TransportConfig {
    let mut mtu = MtuDiscoveryConfig::default();
    mtu.upper_bound(tuning.largest_datagram);
    let window = VarInt::from_u32(tuning.window);
    let mut acknowledgements = AckFrequencyConfig::default();
    acknowledgements.ack_eliciting_threshold(VarInt::from_u32(ACK_THRESHOLD));
    let mut congestion = CubicConfig::default();
    congestion.initial_window(INITIAL_WINDOW);
    let mut config = quinn::TransportConfig::default();
    config
        .max_idle_timeout(Some(IdleTimeout::try_from(idle).unwrap_or(VarInt::from_u32(u32::MAX).into())))
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .stream_receive_window(window)
        .receive_window(window)
        .send_window(u64::from(tuning.window))
        .datagram_receive_buffer_size(None)
        .initial_rtt(INITIAL_RTT)
        .initial_mtu(INITIAL_MTU)
        .mtu_discovery_config(Some(mtu))
        .ack_frequency_config(Some(acknowledgements))
        .congestion_controller_factory(Arc::new(congestion))
        .send_fairness(false);
    config
}

/// A node's endpoint settings. The reset key is the same after a restart, so a restarted node can tell the other side
/// at once that it has forgotten a connection. Otherwise the other side would have to wait for a time-out.
pub(crate) fn node_endpoint(identity: &NodeIdentity, tuning: &Tuning) -> Result<EndpointConfig, TlsError> {
    let secret = identity.derived_secret("icefarm stateless reset 1");
    endpoint(ring::hmac::Key::new(ring::hmac::HMAC_SHA256, &secret), tuning)
}

/// A client's endpoint settings.
pub(crate) fn client_endpoint(tuning: &Tuning) -> Result<EndpointConfig, TlsError> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(tls)?;
    endpoint(ring::hmac::Key::new(ring::hmac::HMAC_SHA256, &secret), tuning)
}

fn endpoint(reset_key: ring::hmac::Key, tuning: &Tuning) -> Result<EndpointConfig, TlsError> {
    let mut config = EndpointConfig::new(Arc::new(reset_key));
    config.cid_generator(|| Box::new(RandomIds));
    config.min_reset_interval(RESET_INTERVAL);
    config.max_udp_payload_size(tuning.largest_datagram).map_err(tls)?;
    Ok(config)
}

/// Random connection ids. A restarted node still accepts these as its own, so it sends the reset described above; with
/// quinn's default ids it would silently drop the packet.
struct RandomIds;

impl ConnectionIdGenerator for RandomIds {
    fn generate_cid(&mut self) -> ConnectionId {
        let mut bytes = [0; CONNECTION_ID];
        getrandom::fill(&mut bytes).expect("a system whose random generator worked at start-up keeps it");
        ConnectionId::new(&bytes)
    }

    fn cid_len(&self) -> usize {
        CONNECTION_ID
    }

    fn cid_lifetime(&self) -> Option<Duration> {
        None
    }
}

/// A UDP socket with large buffers.
pub(crate) fn socket(listen: SocketAddr) -> io::Result<UdpSocket> {
    let domain = socket2::Domain::for_address(listen);
    let socket = socket2::Socket::new(domain, socket2::Type::DGRAM, Some(socket2::Protocol::UDP))?;
    if listen.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    // The system may silently allow less; quinn then still works, but more slowly.
    socket.set_recv_buffer_size(SOCKET_BUFFER)?;
    socket.set_send_buffer_size(SOCKET_BUFFER)?;
    socket.set_nonblocking(true)?;
    socket.bind(&listen.into())?;
    if let (Ok(receive), Ok(send)) = (socket.recv_buffer_size(), socket.send_buffer_size()) {
        tracing::debug!(%listen, receive, send, wanted = SOCKET_BUFFER, "UDP socket buffers");
    }
    Ok(socket.into())
}

/// The certificate that the other side of a connection has proven to own.
pub(crate) fn peer_certificate(connection: &quinn::Connection) -> Option<rustls::pki_types::CertificateDer<'static>> {
    let chain = connection.peer_identity()?.downcast::<Vec<rustls::pki_types::CertificateDer<'static>>>().ok()?;
    chain.into_iter().next()
}
