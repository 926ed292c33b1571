//! The HTTP client for other people's servers: identity providers, webhooks' receivers and object stores.

use rustls::pki_types::CertificateDer;
use std::sync::LazyLock;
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
        .user_agent(USER_AGENT)
        .redirect(reqwest::redirect::Policy::none())
        .timeout(timeout)
        .build()
}
