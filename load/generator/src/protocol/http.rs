//! A keep-alive HTTP/1.1 connection with one request at a time. It sends the headers that `fetch` sends, and decompresses nothing.

use super::dialer::{self, Address, Dialer, Stream};
use bytes::{Bytes, BytesMut};
use httparse::Status;
use std::borrow::Cow;
use std::time::Duration;
use std::{fmt, io};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The free space that a read is given: enough for the answer to a command.
const READ_BYTES: usize = 2_048;
/// The longest response that is read. Pages of metrics are the largest.
const MAX_RESPONSE_BYTES: usize = 16 << 20;
const MAX_HEADERS: usize = 32;

/// A POST or a PUT if it has a body, and otherwise a GET.
#[derive(Clone, Debug, Default)]
pub struct Request<'a> {
    pub path: Cow<'a, str>,
    /// Empty for a request without a token.
    pub token: &'a str,
    /// Whether the response may be compressed.
    pub compressed: bool,
    /// The `Idempotency-Key`.
    pub key: Option<Cow<'a, str>>,
    /// JSON.
    pub body: Option<Cow<'a, str>>,
    pub is_put: bool,
}

impl Request<'_> {
    pub fn get(path: String) -> Self {
        Self { path: path.into(), ..Self::default() }
    }

    /// The registration of a player.
    pub fn register(name: world::PlayerName) -> Self {
        let body = serde_json::json!({ "name": name.as_str() }).to_string();
        Self { path: "/v1/players".into(), body: Some(body.into()), ..Self::default() }
    }

    pub fn method(&self) -> &'static str {
        match self.body {
            None => "GET",
            Some(_) if self.is_put => "PUT",
            Some(_) => "POST",
        }
    }

    fn encode(&self, address: &Address, out: &mut String) {
        out.extend([
            self.method(),
            " ",
            address.prefix(),
            &self.path,
            " HTTP/1.1\r\nhost: ",
            address.authority(),
            "\r\nuser-agent: icefarm-load\r\naccept: */*\r\n",
        ]);
        if self.compressed {
            out.push_str("accept-encoding: gzip, br\r\n");
        }
        if !self.token.is_empty() {
            out.extend(["authorization: Bearer ", self.token, "\r\n"]);
        }
        if let Some(key) = &self.key {
            out.extend(["idempotency-key: ", key, "\r\n"]);
        }

        match &self.body {
            Some(body) => out.extend([
                "content-type: application/json\r\ncontent-length: ",
                &body.len().to_string(),
                "\r\n\r\n",
                body,
            ]),
            None => out.push_str("\r\n"),
        }
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    /// The delay before a retry, if the status is 429 or 5xx.
    pub retry_after: Option<Duration>,
    pub body: Bytes,
    compressed: bool,
    /// Whether the server closes the connection after this response.
    is_last: bool,
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = if self.compressed { "(compressed)".into() } else { String::from_utf8_lossy(&self.body) };
        write!(f, "HTTP status {}: {body}", self.status)
    }
}

#[derive(Debug)]
pub struct Connection {
    address: Address,
    stream: Stream,
    request: String,
    response: BytesMut,
    /// False during a request, so that a cancelled request's response is never taken for the next one's.
    is_reusable: bool,
}

impl Connection {
    pub async fn open(host: &str) -> io::Result<Self> {
        Self::dial(&Dialer::default(), host).await
    }

    pub async fn dial(dialer: &Dialer, host: &str) -> io::Result<Self> {
        let address = host.parse().map_err(io::Error::other)?;
        let stream = dialer.connect(&address).await?;
        Ok(Self { address, stream, request: String::new(), response: BytesMut::new(), is_reusable: true })
    }

    pub fn host(&self) -> &str {
        self.address.as_str()
    }

    /// Whether the connection takes another request. An idle connection is readable only if the server has closed it.
    pub fn is_open(&self) -> bool {
        self.is_reusable
            && dialer::tcp(&self.stream)
                .try_read(&mut [0])
                .is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Sends a request, and reads the whole response.
    pub async fn send(&mut self, request: &Request<'_>) -> io::Result<Response> {
        if !std::mem::take(&mut self.is_reusable) {
            return Err(io::ErrorKind::NotConnected.into());
        }
        self.request.clear();
        request.encode(&self.address, &mut self.request);
        self.stream.write_all(self.request.as_bytes()).await?;
        self.stream.flush().await?;

        while self.response.len() < MAX_RESPONSE_BYTES {
            self.response.reserve(READ_BYTES);
            if self.stream.read_buf(&mut self.response).await? == 0 {
                return Err(io::Error::other("the gateway closed the connection"));
            }
            if let Some(response) = take_response(&mut self.response)? {
                self.is_reusable = !response.is_last;
                return Ok(response);
            }
        }
        Err(io::Error::other("a response is too long"))
    }
}

/// Requests to one gateway. It connects at the first one, and again whenever the connection has ended.
#[derive(Debug)]
pub struct Session<'a> {
    dialer: &'a Dialer,
    host: &'a str,
    connection: Option<Connection>,
}

impl<'a> Session<'a> {
    pub fn new(dialer: &'a Dialer, host: &'a str) -> Self {
        Self { dialer, host, connection: None }
    }

    pub async fn send(&mut self, request: &Request<'_>) -> io::Result<Response> {
        reuse_or_dial(&mut self.connection, self.dialer, self.host).await?.send(request).await
    }

    /// Repeats a request for as long as the gateway asks for that.
    pub async fn send_patiently(&mut self, request: &Request<'_>) -> io::Result<Response> {
        loop {
            let response = self.send(request).await?;
            let Some(pause) = response.retry_after else { return Ok(response) };
            tokio::time::sleep(pause).await;
        }
    }
}

/// The `kept` connection if it takes another request, or else a new one in its place.
pub async fn reuse_or_dial<'a>(
    kept: &'a mut Option<Connection>,
    dialer: &Dialer,
    host: &str,
) -> io::Result<&'a mut Connection> {
    let connection = match kept.take().filter(Connection::is_open) {
        Some(open) => open,
        None => Connection::dial(dialer, host).await?,
    };
    Ok(kept.insert(connection))
}

/// The delay that a status and its `Retry-After` header ask for.
pub(super) fn retry_after(status: u16, header: Option<&[u8]>) -> Option<Duration> {
    matches!(status, 429 | 500..).then(|| Duration::from_secs(header.and_then(number).unwrap_or(1)))
}

fn number<T: std::str::FromStr>(header: &[u8]) -> Option<T> {
    str::from_utf8(header).ok()?.parse().ok()
}

/// Empties the buffer if it holds a complete response.
fn take_response(buffer: &mut BytesMut) -> io::Result<Option<Response>> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut head = httparse::Response::new(&mut headers);
    let Status::Complete(start) = head.parse(buffer).map_err(io::Error::other)? else { return Ok(None) };
    let header = |name: &str| Some(head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?.value);

    let status = head.code.unwrap_or_default();
    let retry_after = retry_after(status, header("retry-after"));
    let compressed = header("content-encoding").is_some();
    let is_last = header("connection").is_some_and(|value| value.eq_ignore_ascii_case(b"close"));

    let body = match header("content-length").and_then(number::<usize>) {
        Some(length) if buffer.len() - start < length => return Ok(None),
        Some(length) => buffer.split().freeze().slice(start..start + length),
        None if header("transfer-encoding").is_some() => {
            let Some(body) = join_chunks(&buffer[start..])? else { return Ok(None) };
            buffer.clear();
            body
        }
        None => return Err(io::Error::other("a response has neither a length nor chunks")),
    };
    Ok(Some(Response { status, retry_after, body, compressed, is_last }))
}

/// The data of a chunked body without trailers; `None` if it is not complete yet.
fn join_chunks(mut rest: &[u8]) -> io::Result<Option<Bytes>> {
    let mut chunks: Vec<&[u8]> = Vec::new();
    loop {
        let size = httparse::parse_chunk_size(rest).map_err(|_| io::Error::other("invalid chunk size"))?;
        let Status::Complete((prefix, size)) = size else { return Ok(None) };
        let size = usize::try_from(size).map_err(io::Error::other)?;
        let Some((chunk, [_cr, _lf, after @ ..])) = rest[prefix..].split_at_checked(size) else { return Ok(None) };
        if size == 0 {
            return Ok(Some(chunks.concat().into()));
        }
        chunks.push(chunk);
        rest = after;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    /// Parses `text`, and checks that none of its prefixes counts as a response.
    fn whole(text: &str) -> (u16, bool, Bytes) {
        for end in 0..text.len() {
            assert_eq!(take_response(&mut text[..end].into()).unwrap(), None, "after {end} bytes");
        }
        let Response { status, compressed, body, .. } = take_response(&mut text.into()).unwrap().unwrap();
        (status, compressed, body)
    }

    #[test]
    fn a_response_ends_after_its_content_length() {
        assert_eq!(whole("HTTP/1.1 409 Conflict\r\nContent-Length: 2\r\n\r\n{}"), (409, false, "{}".into()));
    }

    #[test]
    fn a_chunked_response_ends_after_its_last_chunk() {
        // The second chunk's data looks like a last chunk.
        let chunks = "A\r\n0123456789\r\n5\r\n0\r\n\r\n\r\n0\r\n\r\n";
        let text = format!("HTTP/1.1 200 OK\r\ncontent-encoding: br\r\ntransfer-encoding: chunked\r\n\r\n{chunks}");
        assert_eq!(whole(&text), (200, true, "01234567890\r\n\r\n".into()));
    }

    #[test]
    fn a_response_without_a_valid_length_is_an_error() {
        for rest in ["\r\n", "content-length: many\r\n\r\n", "transfer-encoding: chunked\r\n\r\nxyz\r\n"] {
            assert!(take_response(&mut format!("HTTP/1.1 200 OK\r\n{rest}").as_str().into()).is_err(), "{rest}");
        }
    }

    #[tokio::test]
    async fn a_cancelled_request_ends_its_connection() {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut connection = Connection::open(&silent.local_addr().unwrap().to_string()).await.unwrap();
        assert!(connection.is_open());

        assert!(connection.send(&Request::default()).now_or_never().is_none());
        assert!(!connection.is_open());
    }
}
