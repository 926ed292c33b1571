//! What libpq's `ssl*` settings mean to rustls.

use crate::libpq::{Environment, Settings, SettingsError, read};
use crate::verifier::{Verifier, Verify, public_key};
use outbound::TlsFault;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, Error, SupportedProtocolVersion};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio_postgres::config::{SslMode, SslNegotiation};

#[derive(Clone, Debug)]
pub(crate) struct TlsOptions {
    pub mode: SslMode,
    pub negotiation: SslNegotiation,
    pub verify: Verify,
    /// Without this file, the system's roots apply.
    roots: Option<PathBuf>,
    identity: Option<Identity>,
    versions: Vec<&'static SupportedProtocolVersion>,
    sends_name: bool,
}

impl TlsOptions {
    pub fn new(settings: &Settings, environment: &Environment) -> Result<Self, SettingsError> {
        let needs = |setting, needed| Err(SettingsError::Needs { setting, needed });
        let is_system = settings.text("sslrootcert") == Some("system");
        let word = settings.text("sslmode").unwrap_or(if is_system { "verify-full" } else { "prefer" });
        let mode = match word {
            "disable" => SslMode::Disable,
            "allow" | "prefer" => SslMode::Prefer,
            _ => SslMode::Require,
        };

        // Where TLS is optional, libpq connects even if the default file is meant for another server.
        let default_roots = environment.home_file(".postgresql/root.crt").filter(|_| mode == SslMode::Require);
        let roots = settings.path("sslrootcert").or(default_roots).filter(|_| !is_system && mode != SslMode::Disable);
        let verify = match word {
            "verify-full" => Verify::IssuerAndName,
            // Anybody can get a certificate from a public authority.
            _ if is_system => return needs("sslrootcert=system", "sslmode=verify-full"),
            _ if roots.is_some() => Verify::Issuer,
            "verify-ca" => return needs("sslmode=verify-ca", "sslrootcert=FILE"),
            _ => Verify::Nothing,
        };
        if roots.is_some() && environment.home_file(".postgresql/root.crl").is_some() {
            return Err(SettingsError::Unsupported { name: "~/.postgresql/root.crl", feature: "a revocation list" });
        }

        let negotiation = match settings.text("sslnegotiation") {
            Some("direct") if mode != SslMode::Require => return needs("sslnegotiation=direct", "sslmode=require"),
            Some("direct") => SslNegotiation::Direct,
            _ => SslNegotiation::Postgres,
        };
        let is_anonymous = mode == SslMode::Disable || settings.text("sslcertmode") == Some("disable");

        Ok(Self {
            mode,
            negotiation,
            verify,
            roots,
            identity: if is_anonymous { None } else { Identity::find(settings, environment)? },
            versions: versions(settings)?,
            sends_name: settings.text("sslsni").is_none_or(|value| value.starts_with('1')),
        })
    }

    /// Reads the files.
    pub fn client_config(&self) -> Result<ClientConfig, SettingsError> {
        let trusted = match &self.roots {
            Some(file) => certificates(file)?,
            None if self.verify == Verify::Nothing => Vec::new(),
            None => Some(rustls_native_certs::load_native_certs().certs)
                .filter(|found| !found.is_empty())
                .unwrap_or_else(|| webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec()),
        };
        let provider = Arc::new(ring::default_provider());
        let verifier = Verifier::new(self.verify, trusted, provider.signature_verification_algorithms);

        let builder = ClientConfig::builder_with_provider(provider.clone()).with_protocol_versions(&self.versions)?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match &self.identity {
            Some(identity) => builder.with_client_cert_resolver(Arc::new(identity.load(&provider)?)),
            None => builder.with_no_client_auth(),
        };

        config.enable_sni = self.sends_name;
        // `sslnegotiation=direct` requires it.
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(config)
    }
}

/// Names the cause of a failed handshake.
pub(crate) fn describe_failure(error: &Error) -> String {
    match TlsFault::of(error) {
        Some(fault @ TlsFault::AuthorityAsServer) => format!("{fault}, or add it to the file of sslrootcert"),
        Some(fault) => fault.to_string(),
        None => error.to_string(),
    }
}

fn versions(settings: &Settings) -> Result<Vec<&'static SupportedProtocolVersion>, SettingsError> {
    const CHOICES: &[&str] = &["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
    let minor = |name, default| {
        let word = settings.text(name).unwrap_or(default);
        let found = CHOICES.iter().position(|choice| choice.eq_ignore_ascii_case(word));
        found.ok_or(SettingsError::NotAChoice { name, choices: CHOICES })
    };

    match (minor("ssl_min_protocol_version", "TLSv1.2")?, minor("ssl_max_protocol_version", "TLSv1.3")?) {
        (..=2, 2) => Ok(vec![&TLS12]),
        (..=2, 3) => Ok(vec![&TLS13, &TLS12]),
        (3, 3) => Ok(vec![&TLS13]),
        _ => Err(SettingsError::Invalid {
            name: "ssl_max_protocol_version",
            expected: "at least TLSv1.2 and the minimum",
        }),
    }
}

/// The files of a client certificate.
#[derive(Clone, Debug)]
struct Identity {
    certificate: PathBuf,
    key: PathBuf,
}

impl Identity {
    fn find(settings: &Settings, environment: &Environment) -> Result<Option<Self>, SettingsError> {
        let certificate = settings.path("sslcert").or_else(|| environment.home_file(".postgresql/postgresql.crt"));
        let Some(certificate) = certificate else { return Ok(None) };

        let key = settings.path("sslkey").or_else(|| environment.home_file(".postgresql/postgresql.key"));
        Ok(Some(Self { certificate, key: key.ok_or(SettingsError::Needs { setting: "sslcert", needed: "sslkey" })? }))
    }

    fn load(&self, provider: &CryptoProvider) -> Result<SingleCertAndKey, SettingsError> {
        let lacks = |expected| SettingsError::Lacks { path: self.key.clone(), expected };
        let key = PrivateKeyDer::from_pem_slice(read(&self.key)?.as_bytes()).ok();
        let key = key.and_then(|key| provider.key_provider.load_private_key(key).ok());
        let key = key.ok_or_else(|| lacks("unencrypted RSA, ECDSA or Ed25519 key in PEM"))?;

        // The same check in rustls refuses X.509 version 1.
        let chain = certificates(&self.certificate)?;
        if key.public_key() != public_key(&chain[0]).ok() {
            return Err(lacks("key that matches sslcert"));
        }
        Ok(CertifiedKey::new(chain, key).into())
    }
}

/// Returns at least one.
fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, SettingsError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(read(path)?.as_bytes()).collect();
    let found = found.ok().filter(|found| !found.is_empty());
    found.ok_or_else(|| SettingsError::Lacks { path: path.to_owned(), expected: "certificate in PEM" })
}
