//! Reads and checks the first message of a connection.

use super::close::{Close, CloseCode};
use super::framing::{Socket, decode};
use crate::protocol::messages::{Hello, MAX_SEEN, PROTOCOL, ToGateway};
use crate::protocol::problem::{Kind, Problem};
use std::time::Duration;
use tokio::time::timeout;

/// A connection without a hello after this long is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

pub async fn read(socket: &mut Socket) -> Result<Hello, Close> {
    let first = timeout(HELLO_TIMEOUT, socket.next_message()).await.map_err(|_| {
        let late = format!("no `hello` arrived within {} s", HELLO_TIMEOUT.as_secs());
        Close::refused(Problem::new(Kind::Late, late))
    })??;
    let mut hello = match decode(&first) {
        Ok(ToGateway::Hello(hello)) => hello,
        Ok(_) => return Err(Close::refused(Problem::bad_request("the first message must be `hello`"))),
        Err(problem) => return Err(Close::with(CloseCode::Protocol, problem)),
    };

    let Hello { protocol, client: ref instance, .. } = hello;
    if protocol != PROTOCOL {
        let other = format!("this gateway speaks protocol {PROTOCOL}, the client {protocol}: reload the page");
        return Err(Close::refused(Problem::new(Kind::OtherProtocol, other)));
    }
    let fits = (16..=64).contains(&instance.len())
        && instance.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_');
    if !fits {
        let what = "`client` must be 16 to 64 letters, digits, `-` and `_`, drawn at random";
        return Err(Close::refused(Problem::bad_request(what)));
    }

    hello.seen.truncate(MAX_SEEN);
    Ok(hello)
}
