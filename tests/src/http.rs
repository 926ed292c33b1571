//! Just enough HTTP to send a node a request, one for each connection.

use serde_json::Value;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

const READ_TIMEOUT: Duration = Duration::from_secs(15);

/// A node's answer.
#[derive(Clone, Debug)]
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The status line and headers, in lower case.
    pub head: String,
    /// The status line and headers as they were received.
    raw_head: String,
    /// The body.
    pub body: String,
}

impl Reply {
    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<String> {
        let mut headers = self.raw_head.lines().filter_map(|line| line.split_once(": "));
        headers.find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.to_owned())
    }

    /// The JSON object in the body; the status must be `status`.
    pub fn expect(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{self:#?}");
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error} in {self:#?}"))
    }

    /// The last part of the `type` of the problem details in the body; the status must be `status`.
    pub fn problem(&self, status: u16) -> String {
        assert!(self.head.contains("content-type: application/problem+json"), "{self:#?}");
        let details = self.expect(status);
        assert_eq!(details["status"], status, "{self:#?}");
        assert!(details["title"].is_string() && details["detail"].is_string(), "it says too little: {self:#?}");
        let kind = details["type"].as_str().and_then(|kind| kind.strip_prefix("urn:icefarm:problem:"));
        kind.unwrap_or_else(|| panic!("{self:#?}")).to_owned()
    }
}

/// Sends a request to `addr`. The body, if there is one, is JSON.
pub fn ask(addr: &str, line: &str, headers: &[(&str, &str)], body: Option<&str>) -> Result<Reply, String> {
    let failed = |error: std::io::Error| format!("{line} at {addr}: {error}");
    let mut stream = TcpStream::connect(addr).map_err(failed)?;
    stream.set_read_timeout(Some(READ_TIMEOUT)).map_err(failed)?;
    let mut lines = vec![format!("{line} HTTP/1.1"), format!("Host: {addr}"), "Connection: close".to_owned()];
    lines.extend(headers.iter().map(|(name, value)| format!("{name}: {value}")));
    if let Some(body) = body {
        lines.extend(["Content-Type: application/json".to_owned(), format!("Content-Length: {}", body.len())]);
    }
    let request = format!("{}\r\n\r\n{}", lines.join("\r\n"), body.unwrap_or_default());
    // A node that refuses a large body closes the connection before all of it has been sent.
    let _ = stream.write_all(request.as_bytes());
    let mut answer = String::new();
    stream.take(4 << 20).read_to_string(&mut answer).map_err(failed)?;
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
    let status = status.ok_or_else(|| format!("{line} at {addr}: {answer:?} is no answer"))?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
    Ok(Reply { status, head: head.to_lowercase(), raw_head: head.to_owned(), body: body.to_owned() })
}

/// Sends `GET path` to `addr`; returns the status and the body.
pub fn get(addr: &str, path: &str) -> Result<(u16, String), String> {
    ask(addr, &format!("GET {path}"), &[], None).map(|reply| (reply.status, reply.body))
}
