//! The HTTP client for other people's servers: identity providers, game servers, webhooks' receivers and object stores.

mod causes;
mod masking;
mod proxy;
mod signing;

pub use causes::{TlsFault, root_cause, with_causes};
pub use masking::{is_masked_url, mask_url, mask_urls};
pub use proxy::{Proxies, with_proxy};
pub use signing::{SignedMessage, WebhookSecret};

use reqwest::Response;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rustls::pki_types::CertificateDer;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

/// Common firewall rules refuse requests without one.
const USER_AGENT: &str = concat!("icefarm/", env!("CARGO_PKG_VERSION"));

/// Mozilla's root certificates if the system has none, as in a minimal container. Otherwise the system alone decides whom to trust.
pub fn fallback_roots() -> &'static [CertificateDer<'static>] {
    static ROOTS: LazyLock<&[CertificateDer<'static>]> = LazyLock::new(|| {
        if !rustls_native_certs::load_native_certs().certs.is_empty() {
            return &[];
        }
        tracing::warn!("the system has no root certificates (the package ca-certificates): using the built-in ones");
        webpki_root_certs::TLS_SERVER_ROOT_CERTS
    });
    &ROOTS
}

/// A client whose requests end after `timeout`. It follows no redirect, which could point it at any address.
pub fn client(timeout: Duration) -> reqwest::Result<reqwest::Client> {
    // Another part of the program may have installed it.
    let _ = rustls::crypto::ring::default_provider().install_default();

    let roots = fallback_roots().iter().map(|root| reqwest::Certificate::from_der(root));
    reqwest::Client::builder()
        .tls_certs_merge(roots.collect::<Result<Vec<_>, _>>()?)
        .proxy(reqwest::Proxy::custom(|target| Proxies::of_environment().url_for(target)))
        .dns_resolver(Resolver)
        .user_agent(USER_AGENT)
        .redirect(reqwest::redirect::Policy::none())
        .timeout(timeout)
        .build()
}

/// The library's own resolver takes a thread of the blocking pool for each new connection, and keeps it beyond the request's time-out.
struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            // The library replaces the port.
            let found =
                transport::look_up(&format!("{}:0", name.as_str()), transport::Tuning::default().look_up).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// A [`client`] that is created on first use, because that loads the system's root certificates.
#[derive(Debug, Default)]
pub struct LazyClient(OnceLock<Result<reqwest::Client, String>>);

impl LazyClient {
    /// The client. The first call decides its `timeout`.
    pub fn get(&self, timeout: Duration) -> Result<&reqwest::Client, String> {
        let build = || client(timeout).map_err(|error| with_causes(&error));
        self.0.get_or_init(build).as_ref().map_err(|why| format!("no HTTP client: {why}"))
    }
}

/// The body of a response; `None` if it has more than `max_bytes`.
pub async fn body(response: &mut Response, max_bytes: usize) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

#[test]
fn a_request_to_a_host_name_needs_no_thread_of_the_blocking_pool() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(1).build().unwrap();
    let (_release, released) = std::sync::mpsc::channel::<()>();
    runtime.spawn_blocking(move || released.recv());

    runtime.block_on(async {
        let server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://localhost:{}/", server.local_addr().unwrap().port());
        tokio::select! {
            ended = client(Duration::from_mins(1)).unwrap().get(url).send() => panic!("{ended:?}"),
            accepted = server.accept() => assert!(accepted.is_ok()),
        }
    });
}
