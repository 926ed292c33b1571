//! Blocking HTTP requests, one for each connection. Paths are sent as they are written, which a client with URLs would not do.

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderValue};
use hyper::{HeaderMap, Request};
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

const TIMEOUT: Duration = Duration::from_secs(15);

type Error = Box<dyn std::error::Error + Send + Sync>;

/// A node's answer.
#[derive(Clone, Debug)]
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    headers: HeaderMap,
    /// The body.
    pub body: String,
}

impl Reply {
    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<String> {
        self.headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned())
    }

    /// The JSON object in the body; the status must be `status`.
    pub fn expect(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{self:#?}");
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error} in {self:#?}"))
    }

    /// The last part of the `type` of the problem details in the body; the status must be `status`.
    pub fn problem(&self, status: u16) -> String {
        assert_eq!(self.header("content-type").as_deref(), Some("application/problem+json"), "{self:#?}");
        let details = self.expect(status);
        assert_eq!(details["status"], status, "{self:#?}");
        assert!(details["title"].is_string() && details["detail"].is_string(), "it says too little: {self:#?}");
        let kind = details["type"].as_str().and_then(|kind| kind.strip_prefix("urn:icefarm:problem:"));
        kind.unwrap_or_else(|| panic!("{self:#?}")).to_owned()
    }
}

/// Sends a request to `addr`. The body, if there is one, is JSON.
pub fn ask(addr: &str, line: &str, headers: &[(&str, &str)], body: Option<&str>) -> Result<Reply, String> {
    send(None, addr, line, headers, body)
}

/// Sends `GET path` to `addr`; returns the status and the body.
pub fn get(addr: &str, path: &str) -> Result<(u16, String), String> {
    ask(addr, &format!("GET {path}"), &[], None).map(|reply| (reply.status, reply.body))
}

/// How to reach a server over TLS.
#[derive(Clone, Copy, Debug)]
pub struct Tls<'a> {
    /// The authority that has signed the server's certificate.
    pub ca: &'a Path,
    /// The name in that certificate.
    pub name: &'a str,
    /// The only version that the client offers.
    pub version: &'static SupportedProtocolVersion,
}

impl Tls<'_> {
    /// Like [`ask`].
    pub fn ask(self, addr: &str, line: &str, headers: &[(&str, &str)], body: Option<&str>) -> Result<Reply, String> {
        send(Some(self), addr, line, headers, body)
    }

    fn connector(self) -> Result<TlsConnector, Error> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(self.ca)?)?;

        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[self.version])?;
        Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()).into())
    }
}

fn send(
    tls: Option<Tls<'_>>,
    addr: &str,
    line: &str,
    headers: &[(&str, &str)],
    body: Option<&str>,
) -> Result<Reply, String> {
    let connect_and_send = async {
        let request = request(addr, line, headers, body)?;
        let stream = TcpStream::connect(addr).await?;
        let Some(tls) = tls else { return exchange(stream, request).await };
        exchange(tls.connector()?.connect(ServerName::try_from(tls.name.to_owned())?, stream).await?, request).await
    };
    let run = || -> Result<Reply, Error> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async { tokio::time::timeout(TIMEOUT, connect_and_send).await? })
    };

    // The caller may be inside a runtime already.
    let reply = std::thread::scope(|scope| scope.spawn(run).join().expect("the request does not panic"));
    reply.map_err(|error| format!("{line} at {addr}: {error}"))
}

fn request(
    addr: &str,
    line: &str,
    headers: &[(&str, &str)],
    body: Option<&str>,
) -> Result<Request<Full<Bytes>>, Error> {
    let (method, path) = line.split_once(' ').ok_or("no path")?;
    let builder = Request::builder().method(method).uri(path).header(CONNECTION, "close");
    let builder = headers.iter().fold(builder, |builder, (name, value)| builder.header(*name, *value));

    let mut request = builder.body(body.unwrap_or_default().to_owned().into())?;
    request.headers_mut().entry(HOST).or_insert(addr.parse()?);
    if body.is_some() {
        request.headers_mut().entry(CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
    }
    Ok(request)
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Full<Bytes>>,
) -> Result<Reply, Error> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);

    let (head, body) = sender.send_request(request).await?.into_parts();
    let body = String::from_utf8(body.collect().await?.to_bytes().into())?;
    Ok(Reply { status: head.status.as_u16(), headers: head.headers, body })
}
