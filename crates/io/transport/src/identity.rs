//! Identities: the cluster's certificate authority, and the certificates and keys of its nodes.
//!
//! The authority is made once per cluster and signs one certificate per node, which carries the node's name in the
//! cluster (`n2.<cluster>.icefarm`). Nodes accept only each other; clients accept only the node they meant to reach.
//! Certificates are valid from 2000 to 2120, so that a wrong clock cannot keep a cluster from
//! working.
//!
//! During the overlap of a rotation, a node also presents a *cross-certificate*: the new authority's key, signed by the old authority. So
//! clients that trust only the old authority still accept the node.

use crate::cert_clock::{NOT_AFTER, NOT_BEFORE};
use crate::cert_names::{authority_name, node_name, node_named, server_name};
use crate::key_file::{self, KeyFileError};
use data_encoding::HEXLOWER;
use paxos::NodeId;
use placement::{ClusterId, KeyId, Rotation};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ED25519, date_time_ymd,
};
use rustls::client::verify_server_name;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::server::ParsedCertificate;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

/// The names of the files in their directory.
const CA_CERT: &str = "ca.crt";
const CA_KEY: &str = "ca.key";
const NODE_CERT: &str = "node.crt";
const NODE_KEY: &str = "node.key";

/// Why an identity could not be made or loaded.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// A file could not be read or written.
    #[error(transparent)]
    File(#[from] KeyFileError),
    /// The file does not hold what it should.
    #[error("{} holds no usable {what}: {detail}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What was expected in it.
        what: &'static str,
        /// What is wrong.
        detail: String,
    },
    /// The certificate names another node or cluster.
    #[error("{} is not the certificate of {expected}: it belongs to another node or another cluster", path.display())]
    WrongSubject {
        /// The file.
        path: PathBuf,
        /// The name that was expected in it.
        expected: String,
    },
    /// The key does not belong to the certificate next to it.
    #[error("the key in {} does not belong to the certificate beside it", path.display())]
    KeyMismatch {
        /// The key's file.
        path: PathBuf,
    },
    /// A key could not be created, or a certificate could not be signed.
    #[error("cannot make a key or certificate: {0}")]
    Crypto(#[from] rcgen::Error),
}

/// The certificates of the trusted authorities, which nodes and clients need to recognise the cluster's nodes. They are no secret. A node
/// trusts two during the overlap of a rotation.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterCert {
    cluster: ClusterId,
    /// Never empty.
    certs: Vec<CertificateDer<'static>>,
}

impl ClusterCert {
    /// Reads `path`, a PEM file, and checks that it belongs to this cluster.
    pub fn load(path: &Path, cluster: ClusterId) -> Result<Self, IdentityError> {
        Ok(Self { cluster, certs: load_certs(path, &authority_name(cluster))? })
    }

    /// Writes a PEM file.
    pub fn save(&self, path: &Path) -> Result<(), IdentityError> {
        Ok(key_file::write_public(path, pem(&self.certs).as_bytes())?)
    }

    /// The cluster that the authority belongs to.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// The first certificate in hexadecimal, as a [`Rotation`] has it.
    pub fn to_hex(&self) -> String {
        HEXLOWER.encode(&self.certs[0])
    }

    /// Also trusts the authority whose certificate is `hex`, if that is one of this cluster.
    #[must_use]
    pub fn with_hex(mut self, hex: &str) -> Self {
        let cert = HEXLOWER.decode(hex.as_bytes()).ok().map(CertificateDer::from);
        let is_new = |cert: &CertificateDer<'_>| {
            !self.certs.contains(cert) && has_name(cert, &authority_name(self.cluster)).is_ok_and(|has| has)
        };
        let cert = cert.filter(is_new);
        self.certs.extend(cert);
        self
    }

    /// Also trusts the authorities of the latest `rotation`.
    #[must_use]
    pub fn under(self, rotation: Option<&Rotation>) -> Self {
        let Some(Rotation { new, old, .. }) = rotation else { return self };
        old.iter().fold(self.with_hex(new), |authority, old| authority.with_hex(old))
    }

    /// Only the first certificate.
    #[must_use]
    pub fn newest(mut self) -> Self {
        self.certs.truncate(1);
        self
    }

    pub(crate) fn certs(&self) -> &[CertificateDer<'static>] {
        &self.certs
    }
}

impl fmt::Debug for ClusterCert {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "certificate of {:?}", self.cluster)
    }
}

/// The cluster's certificate authority, with its key: needed to add nodes, not to run them.
pub struct ClusterCa {
    cert: ClusterCert,
    key: KeyPair,
}

impl ClusterCa {
    /// Creates a new authority for a new cluster.
    pub fn create(cluster: ClusterId) -> Result<Self, IdentityError> {
        let key = KeyPair::generate_for(&PKCS_ED25519)?;
        let cert = ca_params(cluster)?.self_signed(&key)?;
        let cert = ClusterCert { cluster, certs: vec![cert.der().clone()] };
        Ok(Self { cert, key })
    }

    /// Reads `ca.crt` and `ca.key` from a directory.
    pub fn load(directory: &Path, cluster: ClusterId) -> Result<Self, IdentityError> {
        let cert = ClusterCert::load(&directory.join(CA_CERT), cluster)?;
        let path = directory.join(CA_KEY);
        let malformed = |detail: String| IdentityError::Malformed { path: path.clone(), what: "private key", detail };
        let pem = String::from_utf8(key_file::read_secret(&path)?).map_err(|error| malformed(error.to_string()))?;
        let key = KeyPair::from_pem(&pem).map_err(|error| malformed(error.to_string()))?;
        // An Ed25519 public key is 32 bytes that appear unchanged in the certificate.
        let public = key.public_key_raw();
        if !cert.certs[0].windows(public.len()).any(|window| window == public) {
            return Err(IdentityError::KeyMismatch { path });
        }
        Ok(Self { cert, key })
    }

    /// Writes `ca.crt` and `ca.key` (mode 0600) to a directory.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        key_file::write_secret(&directory.join(CA_KEY), self.key.serialize_pem().as_bytes())?;
        self.cert.save(&directory.join(CA_CERT))
    }

    /// Creates a new key and certificate for a node.
    pub fn issue_node(&self, node: NodeId) -> Result<NodeIdentity, IdentityError> {
        let cluster = self.cert.cluster;
        let key = KeyPair::generate_for(&PKCS_ED25519)?;
        let mut params = CertificateParams::new([node_name(cluster, node)])?;
        params.distinguished_name = named(format!("Ice Age Farmland {node}"));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params);
        let cert = params.signed_by(&key, &Issuer::new(ca_params(cluster)?, &self.key))?;
        let key_der = PrivatePkcs8KeyDer::from(key.serialize_der());
        Ok(NodeIdentity {
            node,
            authority: self.cert.clone().newest(),
            chain: vec![cert.der().clone()],
            key_pem: key.serialize_pem(),
            key: Arc::new(PrivateKeyDer::Pkcs8(key_der)),
        })
    }

    /// Like [`ClusterCa::issue_node`], with a cross-certificate from the `previous` authority.
    pub fn issue_successor(&self, node: NodeId, previous: &Self) -> Result<NodeIdentity, IdentityError> {
        let params = ca_params(self.cert.cluster)?;
        // The previous authority allows no intermediate certificate, but a verifier applies no such constraint of a trust anchor.
        let cross = params.signed_by(&self.key, &Issuer::new(params.clone(), &previous.key))?;
        let mut identity = self.issue_node(node)?;
        identity.chain.push(cross.der().clone());
        Ok(identity)
    }

    /// The authority's certificate, which nodes and clients need.
    pub fn cert(&self) -> &ClusterCert {
        &self.cert
    }
}

impl fmt::Debug for ClusterCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "authority of {:?}", self.cert.cluster)
    }
}

/// One node's certificate and key, and the authority's certificate.
#[derive(Clone)]
pub struct NodeIdentity {
    node: NodeId,
    authority: ClusterCert,
    /// The node's certificate, and perhaps a cross-certificate.
    chain: Vec<CertificateDer<'static>>,
    key_pem: String,
    key: Arc<PrivateKeyDer<'static>>,
}

impl NodeIdentity {
    /// Reads `ca.crt`, `node.crt` and `node.key` from a directory and checks that they belong to this node.
    pub fn load(directory: &Path, cluster: ClusterId, node: NodeId) -> Result<Self, IdentityError> {
        let authority = ClusterCert::load(&directory.join(CA_CERT), cluster)?;
        let chain = load_certs(&directory.join(NODE_CERT), &node_name(cluster, node))?;
        let path = directory.join(NODE_KEY);
        let malformed = |detail: String| IdentityError::Malformed { path: path.clone(), what: "private key", detail };
        let key_pem = String::from_utf8(key_file::read_secret(&path)?).map_err(|error| malformed(error.to_string()))?;
        let key = PrivateKeyDer::from_pem_slice(key_pem.as_bytes()).map_err(|error| malformed(error.to_string()))?;
        let pair = KeyPair::from_pem(&key_pem).map_err(|error| malformed(error.to_string()))?;
        let public = pair.public_key_raw();
        if !chain[0].windows(public.len()).any(|window| window == public) {
            return Err(IdentityError::KeyMismatch { path });
        }
        Ok(Self { node, authority, chain, key_pem, key: Arc::new(key) })
    }

    /// Writes `ca.crt`, `node.crt` and `node.key` (mode 0600) to a directory.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        key_file::write_secret(&directory.join(NODE_KEY), self.key_pem.as_bytes())?;
        key_file::write_public(&directory.join(NODE_CERT), pem(&self.chain).as_bytes())?;
        self.authority.save(&directory.join(CA_CERT))
    }

    /// This identity as it is used under the latest `rotation` of the authority.
    #[must_use]
    pub fn under(mut self, rotation: Option<&Rotation>) -> Self {
        self.authority = self.authority.under(rotation);
        if rotation.is_some_and(|rotation| rotation.old.is_none()) {
            self.chain.truncate(1);
        }
        self
    }

    /// Adds the cross-certificate of `other`, which has the same authority. Clients that know only the previous authority need it.
    #[must_use]
    pub fn cross_signed_like(mut self, other: &Self) -> Self {
        self.chain.extend(other.chain.iter().skip(1).cloned());
        self
    }

    /// The node that this identity belongs to.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The fingerprint of the node's public key.
    pub fn key_id(&self) -> KeyId {
        key_id(&self.chain[0])
    }

    /// The cluster that the node belongs to.
    pub fn cluster(&self) -> ClusterId {
        self.authority.cluster
    }

    /// The authority's certificate.
    pub fn authority(&self) -> &ClusterCert {
        &self.authority
    }

    pub(crate) fn chain(&self) -> Vec<CertificateDer<'static>> {
        self.chain.clone()
    }

    pub(crate) fn key(&self) -> PrivateKeyDer<'static> {
        self.key.clone_key()
    }

    /// Derives a secret that only this node can know and that stays the same after a restart; each purpose has its own.
    pub(crate) fn derived_secret(&self, purpose: &str) -> [u8; 32] {
        let key = ring::hmac::Key::new(ring::hmac::HMAC_SHA256, self.key.secret_der());
        let tag = ring::hmac::sign(&key, purpose.as_bytes());
        tag.as_ref().try_into().expect("SHA-256 gives 32 bytes")
    }
}

impl fmt::Debug for NodeIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "identity of {} in {:?}", self.node, self.authority.cluster)
    }
}

/// The node of `cluster` that this certificate belongs to, if it belongs to one. Its signature must already have been
/// checked.
pub(crate) fn node_of(cert: &CertificateDer<'_>, cluster: ClusterId) -> Option<NodeId> {
    let (_, cert) = X509Certificate::from_der(cert).ok()?;
    let names = &cert.subject_alternative_name().ok()??.value.general_names;
    names.iter().find_map(|name| if let GeneralName::DNSName(name) = name { node_named(name, cluster) } else { None })
}

/// The first bytes of the SHA-256 digest of a certificate's public key. It tells keys apart; it proves nothing.
pub(crate) fn key_id(cert: &CertificateDer<'_>) -> KeyId {
    let key = X509Certificate::from_der(cert).map_or(&cert[..], |(_, parsed)| parsed.tbs_certificate.subject_pki.raw);
    let digest = ring::digest::digest(&ring::digest::SHA256, key);
    KeyId(digest.as_ref().iter().take(8).fold(0, |id, byte| id << 8 | u64::from(*byte)))
}

/// Reads the certificates in a PEM file, of which the first must have this name.
fn load_certs(path: &Path, name: &str) -> Result<Vec<CertificateDer<'static>>, IdentityError> {
    let malformed = |detail: String| IdentityError::Malformed { path: path.to_owned(), what: "certificate", detail };
    let pem = String::from_utf8(key_file::read_public(path)?).map_err(|error| malformed(error.to_string()))?;
    let certs: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let certs = certs.map_err(|error| malformed(error.to_string()))?;
    let first = certs.first().ok_or_else(|| malformed("no items found".to_owned()))?;
    if !has_name(first, name).map_err(|error| malformed(error.to_string()))? {
        return Err(IdentityError::WrongSubject { path: path.to_owned(), expected: name.to_owned() });
    }
    Ok(certs)
}

fn has_name(cert: &CertificateDer<'_>, name: &str) -> Result<bool, rustls::Error> {
    Ok(verify_server_name(&ParsedCertificate::try_from(cert)?, &server_name(name.to_owned())).is_ok())
}

fn pem(certs: &[CertificateDer<'_>]) -> String {
    let blocks: Vec<pem::Pem> = certs.iter().map(|cert| pem::Pem::new("CERTIFICATE", cert.to_vec())).collect();
    pem::encode_many_config(&blocks, pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF))
}

/// The parameters depend only on the cluster, so that an authority can be loaded from its key without parsing its
/// certificate.
fn ca_params(cluster: ClusterId) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new([authority_name(cluster)])?;
    params.distinguished_name = named(format!("Ice Age Farmland cluster {cluster}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    set_validity(&mut params);
    Ok(params)
}

fn named(name: String) -> DistinguishedName {
    let mut full = DistinguishedName::new();
    full.push(DnType::CommonName, name);
    full
}

fn set_validity(params: &mut CertificateParams) {
    let epoch = date_time_ymd(1970, 1, 1);
    (params.not_before, params.not_after) = (epoch + NOT_BEFORE, epoch + NOT_AFTER);
}
