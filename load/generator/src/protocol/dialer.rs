//! Opens connections to gateways: over TCP or TLS, and from each of this machine's source addresses in turn.

use crate::Usage;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::Path;
use std::str::FromStr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::sync::Mutex;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;
use url::{Position, Url};

pub type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// Where a gateway is: `HOST:PORT`, or a URL, perhaps with the path under which a proxy serves it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address(Url);

#[derive(Debug, thiserror::Error)]
#[error("'{0}' is not the address of a gateway: write HOST:PORT, or https://HOST")]
pub struct InvalidAddress(String);

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, InvalidAddress> {
        let url = if text.contains("://") { Url::parse(text) } else { Url::parse(&format!("http://{}", text.trim())) };
        let url = url.ok().filter(|url| matches!(url.scheme(), "http" | "https") && url.username().is_empty());
        url.map(Self).ok_or_else(|| InvalidAddress(text.to_owned()))
    }
}

impl Address {
    pub fn as_str(&self) -> &str {
        self.0.as_str().trim_end_matches('/')
    }

    /// The value of the header `Host`.
    pub fn authority(&self) -> &str {
        &self.0[Position::BeforeHost..Position::AfterPort]
    }

    /// What precedes the path of each request.
    pub fn prefix(&self) -> &str {
        self.0.path().trim_end_matches('/')
    }

    fn host(&self) -> &str {
        self.0.host_str().unwrap_or_default().trim_matches(['[', ']'])
    }
}

/// How long a name's addresses are used. A cloud's load balancer changes them as it grows.
const DNS_LIFETIME: Duration = Duration::from_secs(30);

#[derive(Debug)]
struct Resolved {
    at: Instant,
    targets: Arc<[SocketAddr]>,
}

/// By default, the system chooses the source address, and its authorities are trusted.
#[derive(Debug, Default)]
pub struct Dialer {
    sources: Vec<IpAddr>,
    authorities: Vec<CertificateDer<'static>>,
    tls: OnceLock<Arc<ClientConfig>>,
    /// Without this cache, every player would cost a query.
    resolved: Mutex<BTreeMap<String, Resolved>>,
    dialled: AtomicUsize,
}

impl Dialer {
    /// `ca` is a PEM file with further authorities.
    pub fn new(sources: &[IpAddr], ca: Option<&Path>) -> Result<Self, Usage> {
        for &source in sources {
            let unusable = |error| Usage(format!("--source {source} is not an address of this machine: {error}"));
            TcpListener::bind((source, 0)).map_err(unusable)?;
        }

        let authorities = ca.map(read_authorities).transpose()?.unwrap_or_default();
        Ok(Self { sources: sources.to_vec(), authorities, ..Self::default() })
    }

    pub async fn connect(&self, address: &Address) -> io::Result<Stream> {
        let stream = self.connect_tcp(address).await?;
        stream.set_nodelay(true)?;
        if address.0.scheme() == "http" {
            return Ok(Either::Left(stream));
        }

        let name = ServerName::try_from(address.host().to_owned()).map_err(io::Error::other)?;
        let handshake = TlsConnector::from(self.tls.get_or_init(|| self.tls_config()).clone()).connect(name, stream);
        Ok(Either::Right(Box::new(Box::pin(handshake).await?)))
    }

    /// Successive connections go through all pairs of a source and one of the name's addresses.
    async fn connect_tcp(&self, address: &Address) -> io::Result<TcpStream> {
        let targets = self.resolve(address).await?;
        let turn = self.dialled.fetch_add(1, Ordering::Relaxed);
        let source = turn.checked_rem(self.sources.len()).map(|nth| self.sources[nth]);
        let first = turn / self.sources.len().max(1) % targets.len().max(1);

        let mut failure = io::Error::other("the gateway has no address of the source's IP version");
        let in_turn = targets[first..].iter().chain(&targets[..first]);
        for target in in_turn.filter(|target| source.is_none_or(|source| source.is_ipv4() == target.is_ipv4())) {
            match connect_from(source, *target).await {
                Ok(stream) => return Ok(stream),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn resolve(&self, address: &Address) -> io::Result<Arc<[SocketAddr]>> {
        let mut resolved = self.resolved.lock().await;
        if let Some(known) = resolved.get(address.as_str()).filter(|known| known.at.elapsed() < DNS_LIFETIME) {
            return Ok(known.targets.clone());
        }

        let port = address.0.port_or_known_default().unwrap_or_default();
        let targets: Arc<[_]> = lookup_host((address.host(), port)).await?.collect();
        resolved.insert(address.as_str().to_owned(), Resolved { at: Instant::now(), targets: targets.clone() });
        Ok(targets)
    }

    fn tls_config(&self) -> Arc<ClientConfig> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        if roots.is_empty() {
            roots.add_parsable_certificates(webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter().cloned());
        }
        roots.add_parsable_certificates(self.authorities.iter().cloned());

        let builder = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
        let builder = builder.with_safe_default_protocol_versions().expect("ring has cipher suites for them");
        let mut config = builder.with_root_certificates(roots).with_no_client_auth();
        // Real players do not share their sessions, so each pays for a full handshake.
        config.resumption = Resumption::disabled();
        config.into()
    }
}

async fn connect_from(source: Option<IpAddr>, target: SocketAddr) -> io::Result<TcpStream> {
    let socket = if target.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    if let Some(source) = source {
        // A port in TIME_WAIT could not be bound again for a minute.
        socket.set_zero_linger()?;
        socket.bind((source, 0).into())?;
    }
    socket.connect(target).await
}

fn read_authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, Usage> {
    let refused = |why: &dyn std::fmt::Display| Usage(format!("--ca {}: {why}", path.display()));
    let bytes = std::fs::read(path).map_err(|error| refused(&error))?;
    let text = world::text::decode(bytes).map_err(|error| refused(&error))?;

    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    certificates.ok().filter(|all| !all.is_empty()).ok_or_else(|| refused(&"it has no certificate in PEM form"))
}

/// The TCP connection under a stream.
pub fn tcp(stream: &Stream) -> &TcpStream {
    match stream {
        Either::Left(plain) => plain,
        Either::Right(tls) => tls.get_ref().0,
    }
}

/// The usual soft limit of 1,024 files is too low for a socket per player. Returns the limit that then holds.
pub fn raise_open_file_limit() -> u64 {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_have_a_scheme_and_a_prefix() {
        for (text, parts) in [
            ("[::1]:8080", ["::1", "[::1]:8080", ""]),
            ("HTTPS://Farm.example/game/", ["farm.example", "farm.example", "/game"]),
        ] {
            let address: Address = text.parse().unwrap();
            assert_eq!([address.host(), address.authority(), address.prefix()], parts);
        }
        assert!(["", "wss://farm", "farm:port"].iter().all(|text| text.parse::<Address>().is_err()));
    }

    #[tokio::test]
    async fn connections_use_the_source_addresses_in_turn() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string().parse().unwrap();
        let sources = ["127.0.0.2", "127.0.0.3"].map(|source| source.parse().unwrap());
        let dialer = Dialer::new(&sources, None).unwrap();

        for expected in sources.repeat(2) {
            let _stream = dialer.connect(&address).await.unwrap();
            assert_eq!(listener.accept().unwrap().1.ip(), expected);
        }
    }
}
