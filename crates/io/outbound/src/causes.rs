//! Why a request has failed, in words for an operator.

use rustls::{AlertDescription, CertificateError};
use std::error::Error;
use std::io;

/// A failed handshake that OpenSSL would complete, and for which rustls prints an identifier or a list of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TlsFault {
    /// The server's key is of a kind that rustls does not offer.
    #[error(
        "the server ended the handshake, probably for lack of a common algorithm. Its key must be RSA, Ed25519, or \
         ECDSA on P-256 or P-384; P-521 and Ed448 are not supported"
    )]
    NoCommonAlgorithm,
    /// rustls cannot verify a signature in the server's chain.
    #[error(
        "a certificate of the server has an unsupported signature, such as SHA-1, or ECDSA with SHA-512 or P-521. \
         Have it signed with SHA-256 or SHA-384, by RSA, P-256 or P-384"
    )]
    UnsupportedSignature,
    /// `openssl req -x509` issues such a certificate by default.
    #[error("the server's certificate has basicConstraints=CA:TRUE. Issue it with CA:FALSE")]
    AuthorityAsServer,
}

impl TlsFault {
    /// Returns `None` if the text of `error` is clear as it is.
    pub fn of(error: &rustls::Error) -> Option<Self> {
        match error {
            rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) => Some(Self::NoCommonAlgorithm),
            rustls::Error::InvalidCertificate(
                CertificateError::UnsupportedSignatureAlgorithmContext { .. }
                | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
            ) => Some(Self::UnsupportedSignature),
            rustls::Error::InvalidCertificate(CertificateError::Other(other))
                if other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
            {
                Some(Self::AuthorityAsServer)
            }
            _ => None,
        }
    }
}

/// The error and its causes, in one line.
pub fn with_causes(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.map(describe).collect::<Vec<_>>().join(": ")
}

/// The innermost cause, which names the problem. The outer ones repeat the request.
pub fn root_cause(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| describe(error), root_cause)
}

fn describe(error: &(dyn Error + 'static)) -> String {
    // An I/O error prints the error that it wraps, and does not return it as its source.
    if let Some(wrapped) = error.downcast_ref().and_then(io::Error::get_ref) {
        return describe(wrapped);
    }
    match error.downcast_ref().and_then(TlsFault::of) {
        Some(fault) => fault.to_string(),
        None => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
    use rustls::ServerConfig;
    use rustls::pki_types::PrivatePkcs8KeyDer;
    use std::sync::Arc;
    use std::time::Duration;
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    #[tokio::test]
    async fn a_server_with_the_certificate_of_an_authority_is_refused_in_words() {
        let client = crate::client(Duration::from_mins(1)).unwrap();
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let chain = vec![params.self_signed(&key).unwrap().der().clone()];
        let key = PrivatePkcs8KeyDer::from(key.serialize_der());
        let config = ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key.into()).unwrap();

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}/", listener.local_addr().unwrap());
        let serve = async {
            let (socket, _) = listener.accept().await.unwrap();
            TlsAcceptor::from(Arc::new(config)).accept(socket).await.is_ok()
        };
        let (answer, is_accepted) = tokio::join!(client.get(url).send(), serve);

        let error = answer.unwrap_err();
        let expected = TlsFault::AuthorityAsServer.to_string();
        assert!(!is_accepted);
        assert_eq!(root_cause(&error), expected);
        assert!(with_causes(&error).ends_with(&expected));
    }
}
