//! A minimal HTTP/1.1 client on a keep-alive connection. It sends the headers that `fetch` sends, but reads only the status and the
//! length of a response, and does not decompress the body. The gateway answers 200 only if the operation succeeded.

use super::players::{Answer, RuleNames};
use super::script::Action;
use crate::{Failure, NoAnswer};
use httparse::Status;
use serde::Deserialize;
use serde_json::json;
use std::io::Write;
use std::ops::Range;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::sleep;
use world::{FieldId, PlayerName};

/// The free space that a read is given: enough for a whole response.
const READ_BYTES: usize = 2_048;
/// The pause before a registration that was refused because of load is sent again.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Which of the optional headers are sent.
#[derive(Clone, Copy, Debug)]
pub struct Headers {
    pub accept_encoding: bool,
    pub idempotency_key: bool,
}

/// A player's connection.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
    token: String,
    /// The headers of every request.
    common: String,
    /// The last headers and the body of each command.
    claim: String,
    plant: String,
    harvest: String,
    /// The last idempotency key, if keys are sent.
    key: Option<u128>,
    request: Vec<u8>,
    response: Vec<u8>,
}

impl Connection {
    /// Connects to the gateway at `host`, and registers a new player.
    pub async fn register(host: &str, name: PlayerName, names: &RuleNames, headers: Headers) -> Result<Self, Failure> {
        #[derive(Deserialize)]
        struct Registered {
            token: String,
        }

        let stream = TcpStream::connect(host).await?;
        stream.set_nodelay(true)?;
        let mut connection = Self {
            stream,
            token: String::new(),
            common: String::new(),
            claim: with_body(&json!({ "character": names.character })),
            plant: with_body(&json!({ "crop": names.crop })),
            harvest: with_body(&json!({})),
            key: headers.idempotency_key.then_some(u128::from(getrandom::u64()?) << 64),
            request: Vec::new(),
            response: Vec::new(),
        };
        let body = with_body(&json!({ "name": name.as_str() }));
        connection.request = format!("POST /v1/players HTTP/1.1\r\nhost: {host}\r\n{body}").into_bytes();
        let Registered { token } = loop {
            let response = connection.exchange().await?;
            match response.status {
                201 => break serde_json::from_slice(&connection.response[response.body])?,
                429 => sleep(RETRY_INTERVAL).await,
                _ => return Err(NoAnswer(format!("cannot register {name}: {}", connection.describe(response))).into()),
            }
        };
        let encoding = if headers.accept_encoding { "accept-encoding: gzip, br\r\n" } else { "" };
        connection.common = format!(
            "host: {host}\r\nuser-agent: icefarm-load\r\naccept: */*\r\n{encoding}authorization: Bearer {token}\r\n"
        );
        connection.token = token;
        Ok(connection)
    }

    /// The player's token.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Sends one operation, and waits for its answer.
    pub async fn perform(&mut self, action: Action, field: FieldId) -> Result<Answer, Failure> {
        let (x, y, common) = (field.x(), field.y(), &self.common);
        self.request.clear();
        if let Some(verb) = action.verb() {
            write!(self.request, "POST /v1/fields/{x}/{y}/{} HTTP/1.1\r\n{common}", verb.word())?;
            if let Some(key) = &mut self.key {
                *key += 1;
                write!(self.request, "idempotency-key: {key:032x}\r\n")?;
            }
        } else {
            write!(self.request, "GET /v1/fields/{x}/{y}?read=strong HTTP/1.1\r\n{common}")?;
        }
        let rest: &str = match action {
            Action::Claim => &self.claim,
            Action::Plant => &self.plant,
            Action::Harvest => &self.harvest,
            Action::Read => "\r\n",
        };
        self.request.extend_from_slice(rest.as_bytes());
        let response = self.exchange().await?;
        Ok(if response.status == 200 { Ok(()) } else { Err(self.describe(response)) })
    }

    /// Sends `self.request`, and reads the whole response into `self.response`.
    async fn exchange(&mut self) -> Result<Response, Failure> {
        self.stream.write_all(&self.request).await?;
        self.response.clear();
        loop {
            self.response.reserve(READ_BYTES);
            if self.stream.read_buf(&mut self.response).await? == 0 {
                return Err("the gateway closed the connection".into());
            }
            if let Some(response) = parse(&self.response)? {
                return Ok(response);
            }
        }
    }

    fn describe(&self, Response { status, compressed, body }: Response) -> String {
        if compressed {
            return format!("HTTP status {status} (--no-compression shows the body)");
        }
        format!("HTTP status {status}: {}", String::from_utf8_lossy(&self.response[body]))
    }
}

/// The end of a request with this body, from the headers that describe it.
fn with_body(body: &serde_json::Value) -> String {
    let body = body.to_string();
    format!("content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

#[derive(Debug, PartialEq, Eq)]
struct Response {
    status: u16,
    compressed: bool,
    /// Where the body is, including the framing of its chunks if it has any.
    body: Range<usize>,
}

/// Parses a response; `None` if it is not complete yet.
fn parse(bytes: &[u8]) -> Result<Option<Response>, Failure> {
    let mut headers = [httparse::EMPTY_HEADER; 24];
    let mut head = httparse::Response::new(&mut headers);
    let Status::Complete(start) = head.parse(bytes)? else { return Ok(None) };
    let header = |name: &str| head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
    let length = match (header("content-length"), header("transfer-encoding")) {
        (Some(length), _) => Some(str::from_utf8(length.value)?.parse::<usize>()?),
        (None, Some(_)) => chunked_length(&bytes[start..])?,
        (None, None) => return Err("a response has neither a length nor chunks".into()),
    };
    let (status, compressed) = (head.code.unwrap_or_default(), header("content-encoding").is_some());
    let end = length.map(|length| start.saturating_add(length)).filter(|end| *end <= bytes.len());
    Ok(end.map(|end| Response { status, compressed, body: start..end }))
}

/// The length of a chunked body without trailers; `None` if its last chunk has not begun yet.
fn chunked_length(bytes: &[u8]) -> Result<Option<usize>, Failure> {
    let mut length = 0;
    while let Some(rest) = bytes.get(length..) {
        let chunk = httparse::parse_chunk_size(rest).map_err(|_| "a response has an invalid chunk size")?;
        let Status::Complete((prefix, size)) = chunk else { break };
        length = (length + prefix + "\r\n".len()).saturating_add(usize::try_from(size)?);
        if size == 0 {
            return Ok(Some(length));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `text`, and checks that none of its prefixes counts as a response.
    fn whole(text: &str) -> (u16, bool, &str) {
        for end in 0..text.len() {
            assert_eq!(parse(&text.as_bytes()[..end]).unwrap(), None, "after {end} bytes");
        }
        let Response { status, compressed, body } = parse(text.as_bytes()).unwrap().unwrap();
        (status, compressed, &text[body])
    }

    #[test]
    fn a_response_ends_after_its_content_length() {
        assert_eq!(whole("HTTP/1.1 409 Conflict\r\nContent-Length: 2\r\n\r\n{}"), (409, false, "{}"));
    }

    #[test]
    fn a_chunked_response_ends_after_its_last_chunk() {
        // The second chunk's data looks like a last chunk.
        let chunks = "A\r\n0123456789\r\n5\r\n0\r\n\r\n\r\n0\r\n\r\n";
        let text = format!("HTTP/1.1 200 OK\r\ncontent-encoding: br\r\ntransfer-encoding: chunked\r\n\r\n{chunks}");
        assert_eq!(whole(&text), (200, true, chunks));
    }

    #[test]
    fn a_response_without_a_valid_length_is_an_error() {
        for rest in ["\r\n", "content-length: many\r\n\r\n", "transfer-encoding: chunked\r\n\r\nxyz\r\n"] {
            assert!(parse(format!("HTTP/1.1 200 OK\r\n{rest}").as_bytes()).is_err(), "{rest}");
        }
    }
}
