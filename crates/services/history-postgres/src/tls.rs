//! The checks of the server's certificate that libpq's `sslmode` asks for. The driver knows only whether to use TLS.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use std::sync::Arc;

/// What is verified.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verify {
    #[default]
    Nothing,
    Issuer,
    IssuerAndName,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TlsOptions {
    pub verify: Verify,
    /// The files of `sslrootcert`, `sslcert` and `sslkey`. Without the first, the system's roots apply.
    pub roots: Option<String>,
    pub certificate: Option<String>,
    pub key: Option<String>,
}

impl TlsOptions {
    pub fn client_config(&self) -> Result<ClientConfig, String> {
        let trusted = match &self.roots {
            Some(file) => certificates(file)?,
            None if self.verify == Verify::Nothing => Vec::new(),
            None => Some(rustls_native_certs::load_native_certs().certs)
                .filter(|found| !found.is_empty())
                .unwrap_or_else(|| webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec()),
        };
        let (provider, mut roots) = (crypto::ring::default_provider(), RootCertStore::empty());
        roots.add_parsable_certificates(trusted.iter().cloned());
        let verifier =
            Verifier { verify: self.verify, trusted, roots, algorithms: provider.signature_verification_algorithms };

        let builder = ClientConfig::builder_with_provider(Arc::new(provider)).with_safe_default_protocol_versions();
        let builder = builder
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match (&self.certificate, &self.key) {
            (None, None) => builder.with_no_client_auth(),
            (Some(certificate), Some(file)) => {
                let key = PrivateKeyDer::from_pem_slice(&read(file)?)
                    .map_err(|error| format!("{file} has no unencrypted key in PEM: {error}"))?;
                builder
                    .with_client_auth_cert(certificates(certificate)?, key)
                    .map_err(|error| format!("{file}: {error}"))?
            }
            _ => return Err("sslcert and sslkey are needed together".to_owned()),
        };

        // `sslnegotiation=direct` requires it.
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(config)
    }
}

fn read(file: &str) -> Result<Vec<u8>, String> {
    let bytes = std::fs::read(file).map_err(|error| format!("cannot read {file}: {error}"))?;
    Ok(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes).to_vec())
}

fn certificates(file: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(file)?).collect();
    found.ok().filter(|found| !found.is_empty()).ok_or_else(|| format!("{file} has no certificate in PEM"))
}

#[derive(Debug)]
struct Verifier {
    verify: Verify,
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(certificate).map_err(|error| {
            rustls::Error::General(format!(
                "the server's certificate must be X.509 version 3, with a subjectAltName ({error})"
            ))
        })?;

        // `openssl req -x509` marks a self-signed certificate as a CA, which is not allowed at the end of a chain.
        if self.verify >= Verify::Issuer && !self.trusted.iter().any(|pinned| pinned == certificate) {
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all)?;
        }
        if self.verify == Verify::IssuerAndName {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
