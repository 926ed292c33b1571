//! The few operations of the NATS client protocol that the race needs. Client libraries bring their own WebSocket code, and all
//! contestants must have the same.

use bytes::{Buf, Bytes, BytesMut};
use generator::Failure;

const CONNECT: &str = "CONNECT {\"verbose\":false,\"pedantic\":false}\r\n";
pub const PONG: &[u8] = b"PONG\r\n";

/// A client's first message. It subscribes to these groups.
pub fn connect(groups: impl IntoIterator<Item = u32>) -> Vec<u8> {
    let subscriptions = groups.into_iter().flat_map(|group| format!("SUB {group} {group}\r\n").into_bytes());
    CONNECT.bytes().chain(subscriptions).collect()
}

pub fn publish(group: u32, payload: &[u8]) -> Vec<u8> {
    [format!("PUB {group} {}\r\n", payload.len()).as_bytes(), payload, b"\r\n"].concat()
}

#[derive(Debug, PartialEq, Eq)]
pub enum Operation {
    Message(Bytes),
    Ping,
    Other,
}

/// Takes the first operation from a server's `stream`, if it is complete. WebSocket messages may cut the stream anywhere.
pub fn decode(stream: &mut BytesMut) -> Result<Option<Operation>, Failure> {
    let Some(end) = stream.iter().position(|byte| *byte == b'\n') else { return Ok(None) };
    let (line, header) = (str::from_utf8(&stream[..end])?.trim_end(), end + 1);

    let mut words = line.split(' ');
    let operation = match words.next() {
        Some("MSG") => {
            let end = header + usize::from(words.next_back().unwrap_or_default().parse::<u16>()?);
            let whole = (stream.len() >= end + 2).then(|| stream.split_to(end + 2).freeze());
            return Ok(whole.map(|whole| Operation::Message(whole.slice(header..end))));
        }
        Some("-ERR") => return Err(line.into()),
        Some("PING") => Operation::Ping,
        _ => Operation::Other,
    };
    stream.advance(header);
    Ok(Some(operation))
}
