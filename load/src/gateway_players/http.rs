//! A keep-alive HTTP connection to a gateway, with one request at a time.

use super::agent::Retry;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request, header};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::watch;

/// The longest answer that is read, in bytes: a view of 64 x 64 fields as JSON.
const LONGEST: usize = 4 << 20;

/// An open connection.
#[derive(Debug)]
pub struct Connection {
    host: String,
    sender: SendRequest<Full<Bytes>>,
}

/// A request to a gateway.
#[derive(Debug)]
pub struct HttpRequest<'a> {
    pub method: Method,
    pub path: String,
    /// Empty for a request without a token.
    pub token: &'a str,
    /// Whether the response may be compressed. Its body is returned as it comes.
    pub compressed: bool,
    /// The same command with the same key takes effect once.
    pub key: Option<String>,
    pub body: Option<Value>,
}

/// A gateway's response.
#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub body: Bytes,
}

impl Connection {
    /// Connects to a gateway. The connection ends when `disconnects` changes.
    pub async fn open(host: &str, mut disconnects: watch::Receiver<()>) -> Result<Self, Retry> {
        let stream = TcpStream::connect(host).await.map_err(|_| Retry::Broken)?;
        let _ = stream.set_nodelay(true);
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(|_| Retry::Broken)?;
        disconnects.mark_unchanged();
        tokio::spawn(async move {
            tokio::select! {
                // A pending request gets the error.
                _ = connection => {}
                _ = disconnects.changed() => {}
            }
        });
        Ok(Self { host: host.to_owned(), sender })
    }

    /// Whether the connection takes another request.
    pub fn is_open(&self) -> bool {
        !self.sender.is_closed()
    }

    /// Sends a request, and reads the response. An overloaded node's `Retry-After` becomes the error.
    pub async fn send(&mut self, request: HttpRequest<'_>) -> Result<Response, Retry> {
        let HttpRequest { method, path, token, compressed, key, body } = request;
        let mut request = Request::builder().method(method).uri(path).header(header::HOST, &self.host);
        if !token.is_empty() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        if compressed {
            request = request.header(header::ACCEPT_ENCODING, "gzip, br");
        }
        if let Some(key) = key {
            request = request.header("Idempotency-Key", key);
        }
        let body = body.map_or_else(Bytes::new, |body| body.to_string().into());
        let request = request.header(header::CONTENT_TYPE, "application/json").body(Full::new(body));
        self.sender.ready().await.map_err(|_| Retry::Broken)?;
        let answer = self.sender.send_request(request.map_err(|_| Retry::Broken)?).await.map_err(|_| Retry::Broken)?;
        let status = answer.status().as_u16();
        let after = answer.headers().get(header::RETRY_AFTER).and_then(|after| after.to_str().ok()?.parse().ok());
        let body = Limited::new(answer.into_body(), LONGEST).collect().await.map_err(|_| Retry::Broken)?.to_bytes();
        match status {
            429 | 500.. => Err(Retry::After(Duration::from_secs(after.unwrap_or(1)))),
            _ => Ok(Response { status, body }),
        }
    }
}
