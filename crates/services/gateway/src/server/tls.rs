//! TLS for the public address. The certificate is reloaded from its files, so a renewal needs no restart.

use crate::error::StartError;
use rustls::ServerConfig;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use settings::CertificateFiles;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io};
use tokio_rustls::TlsAcceptor;
use x509_parser::parse_x509_certificate;

/// Warn this long before expiry, which leaves time to repair the renewal.
const EXPIRY_WARNING: Duration = Duration::from_hours(14 * 24);

/// The first certificate of the chain, which the gateway presents as its own.
pub fn own_certificate(files: &CertificateFiles) -> Result<CertificateDer<'static>, StartError> {
    let invalid = |detail: String| StartError::Tls { path: files.chain.clone(), detail };
    CertificateDer::from_pem_slice(&read_pem(&files.chain)?).map_err(|error| invalid(error.to_string()))
}

#[derive(Debug)]
pub struct Certificate(RwLock<Current>);

#[derive(Debug)]
struct Current {
    key: Arc<CertifiedKey>,
    /// When the certificate expires, since the Unix epoch.
    expires: Duration,
}

impl Certificate {
    pub fn load(files: &CertificateFiles) -> Result<Self, StartError> {
        Ok(Self(RwLock::new(read(files)?)))
    }

    /// Reads the files again; returns whether they hold another certificate. After an error the old one stays in use.
    pub fn reload(&self, files: &CertificateFiles) -> Result<bool, StartError> {
        let new = read(files)?;
        let mut current = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let other = new.key.cert != current.key.cert;
        *current = new;
        Ok(other)
    }

    /// How long the certificate is still valid; zero once it has expired.
    pub fn time_to_expiry(&self) -> Duration {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.0.read().unwrap_or_else(PoisonError::into_inner).expires.saturating_sub(now)
    }

    /// Whether the certificate expires soon, or has expired.
    pub fn expires_soon(&self) -> bool {
        self.time_to_expiry() < EXPIRY_WARNING
    }
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.read().unwrap_or_else(PoisonError::into_inner).key.clone())
    }
}

/// Reads a PEM file, without the byte order mark that would hide its first line.
fn read_pem(path: &Path) -> Result<Vec<u8>, StartError> {
    let bytes = fs::read(path);
    let bytes = bytes.map_err(|error| StartError::Tls { path: path.to_owned(), detail: error.to_string() })?;
    // Text between the blocks need not be UTF-8.
    Ok(world::text::decode(bytes.clone()).map_or(bytes, String::into_bytes))
}

fn read(files: &CertificateFiles) -> Result<Current, StartError> {
    let invalid = |path: &PathBuf, detail: String| StartError::Tls { path: path.clone(), detail };
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read_pem(&files.chain)?).collect();
    let chain = chain.map_err(|error| invalid(&files.chain, error.to_string()))?;
    let Some(own) = chain.first() else {
        return Err(invalid(&files.chain, "there is no certificate in it".to_owned()));
    };
    let (_, parsed) = parse_x509_certificate(own).map_err(|error| invalid(&files.chain, error.to_string()))?;
    let expires = Duration::from_secs(u64::try_from(parsed.validity().not_after.timestamp()).unwrap_or(0));
    let secret = PrivateKeyDer::from_pem_slice(&read_pem(&files.key)?).map_err(|error| {
        let detail = match error {
            pem::Error::NoItemsFound => {
                "there is no private key in it that can be read. One with a passphrase must be \
                                         decrypted first: `openssl pkey -in OLD -out NEW`"
                    .to_owned()
            }
            other => other.to_string(),
        };
        invalid(&files.key, detail)
    })?;
    let provider = rustls::crypto::ring::default_provider();
    let key = CertifiedKey::from_der(chain, secret, &provider)
        .map_err(|error| invalid(&files.key, format!("{error}; is it the key of {}?", files.chain.display())))?;
    Ok(Current { key: Arc::new(key), expires })
}

/// A TLS acceptor that always presents the current `certificate`.
pub fn acceptor(certificate: Arc<Certificate>) -> Result<TlsAcceptor, StartError> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| StartError::System { doing: "set up TLS", source: io::Error::other(error) })?
        .with_no_client_auth()
        .with_cert_resolver(certificate);
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// A certificate, and what was last logged about it.
pub struct CertificateWatcher {
    certificate: Arc<Certificate>,
    last_error: Option<String>,
    warned: bool,
}

impl CertificateWatcher {
    pub fn new(certificate: Arc<Certificate>) -> Self {
        Self { certificate, last_error: None, warned: false }
    }

    /// Reloads the certificate, logs each new problem once, and returns the time until it expires.
    pub fn reload(&mut self, files: &CertificateFiles) -> Duration {
        let last_error = match self.certificate.reload(files) {
            Ok(other) => {
                if other {
                    tracing::info!(chain = %files.chain.display(), "the certificate has been renewed");
                }
                None
            }
            Err(error) => Some(error.to_string()),
        };
        if let Some(error) = last_error.as_ref().filter(|_| last_error != self.last_error) {
            tracing::error!(error, "the previous certificate stays in use");
        }
        self.last_error = last_error;
        let old = self.certificate.expires_soon();
        if old && !self.warned {
            let days = self.certificate.time_to_expiry().as_secs() / 86_400;
            tracing::warn!(days, "the certificate for the public address has expired or expires soon: renew its files");
        }
        self.warned = old;
        self.certificate.time_to_expiry()
    }
}
