//! A node's public HTTP address: its URL, and the readiness probe at `/readyz`.

use crate::output::{Exit, Failure};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};
use serde::{Deserialize, Serialize};
use settings::NodeConfig;
use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use transport::Address;

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_RESPONSE_BYTES: usize = 64 << 10;

pub struct PublicAddress {
    /// The advertised address.
    name: Address,
    /// The listen address.
    addr: SocketAddr,
    tls: Option<ClientConfig>,
}

impl PublicAddress {
    pub fn of(config: &NodeConfig) -> Result<Self, Failure> {
        let tls = config.public.live.certificate.as_ref().map(|files| {
            let expected = gateway::own_certificate(files).map_err(Failure::machine)?;
            let provider = Arc::new(ring::default_provider());
            let verifier = Arc::new(PinnedCertificate { expected, provider: provider.clone() });
            let config = ClientConfig::builder_with_provider(provider)
                .with_safe_default_protocol_versions()
                .map_err(|error| Failure::new(Exit::Bug, format!("TLS: {error}")))?
                .dangerous()
                .with_custom_certificate_verifier(verifier)
                .with_no_client_auth();
            Ok::<_, Failure>(config)
        });
        Ok(Self { name: config.http.clone(), addr: config.listen_http, tls: tls.transpose()? })
    }

    pub fn url(&self) -> String {
        format!("{}://{}", if self.tls.is_some() { "https" } else { "http" }, self.name)
    }

    /// Why the node is not ready; `None` if it is.
    pub async fn not_ready(&self) -> Option<String> {
        match get_readyz(self.addr, self.tls.clone()).await {
            Ok((StatusCode::OK, _)) => None,
            Ok((_, body)) => Some(String::from_utf8_lossy(&body).into_owned()),
            Err(error) if error.is_timeout() => Some("it does not answer on HTTP".into()),
            Err(error) => Some(format!("it does not answer on HTTP: {}", outbound::with_causes(&error))),
        }
    }
}

/// A condition that keeps a node from being ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Missing {
    /// A stable name for scripts.
    pub what: String,
    /// An explanation; empty if the node shows it only to operators.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
}

/// What the node at `http` reports at `/readyz`. Empty if it uses HTTPS, because its certificate is not known here.
pub async fn missing(http: &str) -> Vec<Missing> {
    get_readyz(http, None).await.map(|(_, body)| parse_missing(&body)).unwrap_or_default()
}

fn parse_missing(body: &[u8]) -> Vec<Missing> {
    #[derive(Deserialize)]
    struct Problem {
        missing: Vec<Missing>,
    }
    let mut missing = serde_json::from_slice(body).map_or_else(|_| Vec::new(), |problem: Problem| problem.missing);
    // The text is unauthenticated and goes to a terminal, so strip control characters.
    for text in missing.iter_mut().flat_map(|missing| [&mut missing.what, &mut missing.detail]) {
        text.retain(|c| !c.is_control());
    }
    missing
}

/// The status and the beginning of the body. A redirect is not followed.
async fn get_readyz(address: impl Display, tls: Option<ClientConfig>) -> reqwest::Result<(StatusCode, Vec<u8>)> {
    // Another part of the program may have installed it.
    let _ = ring::default_provider().install_default();
    let builder = Client::builder().no_proxy().redirect(Policy::none()).timeout(PROBE_TIMEOUT);
    let (scheme, builder) = match tls {
        Some(tls) => ("https", builder.tls_backend_preconfigured(tls)),
        // This skips loading the system's certificates.
        None => ("http", builder.tls_certs_only([])),
    };

    let mut response = builder.build()?.get(format!("{scheme}://{address}/readyz")).send().await?;
    let mut body = Vec::new();
    while body.len() < MAX_RESPONSE_BYTES
        && let Some(chunk) = response.chunk().await?
    {
        body.extend(chunk);
    }
    Ok((response.status(), body))
}

/// Accepts exactly the node's own certificate. Its name is the public one, so it would not match the listen address.
#[derive(Debug)]
struct PinnedCertificate {
    expected: CertificateDer<'static>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinnedCertificate {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if *shown == self.expected {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(CertificateError::ApplicationVerificationFailure.into())
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_conditions_are_parsed_and_other_responses_yield_none() {
        let problem = r#"{"missing":[{"detail":"it is \u001bfull","what":"disk"},{"what":"copy"}],"status":503}"#;
        let read = parse_missing(problem.as_bytes());
        let read: Vec<_> = read.iter().map(|missing| (missing.what.as_str(), missing.detail.as_str())).collect();
        assert_eq!(read, [("disk", "it is full"), ("copy", "")]);
        for other in ["", "\u{15}\u{3}", "ready\n", "{}"] {
            assert_eq!(parse_missing(other.as_bytes()), []);
        }
    }
}
