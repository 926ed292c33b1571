//! The HTTP client for other people's servers: identity providers, game servers, webhooks' receivers and object stores.

mod proxy;
mod signing;

pub use proxy::{Proxies, with_proxy};
pub use signing::{SignedMessage, WebhookSecret};

use reqwest::Response;
use rustls::pki_types::CertificateDer;
use std::error::Error;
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
        .user_agent(USER_AGENT)
        .redirect(reqwest::redirect::Policy::none())
        .timeout(timeout)
        .build()
}

/// A [`client`] that is created on first use, because that loads the system's root certificates.
#[derive(Debug, Default)]
pub(crate) struct LazyClient(OnceLock<Result<reqwest::Client, String>>);

impl LazyClient {
    pub fn get(&self, timeout: Duration) -> Result<&reqwest::Client, String> {
        let build = || client(timeout).map_err(|error| with_causes(&error));
        self.0.get_or_init(build).as_ref().map_err(|why| format!("no HTTP client: {why}"))
    }
}

/// The body of a response; `None` if it has more than `max_bytes`.
pub(crate) async fn body(response: &mut Response, max_bytes: usize) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

/// The error and its causes, in one line.
pub fn with_causes(error: &dyn Error) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
