//! A WebSocket to a gateway, and its control messages. `docs/protocol.md` describes them.

use super::dialer::{Address, Dialer, Stream};
use super::http;
use super::player::{Hello, Player};
use futures_util::{SinkExt, StreamExt};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;
use std::time::Duration;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{self, Bytes, Message as Sent};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

/// The time between two pings, as in a web page that polls.
pub const PING: Duration = Duration::from_secs(2);
/// tungstenite zeroes its read buffer before every read, and the default is 128 KiB.
const READ_BYTES: usize = 1_024;

pub type Socket = WebSocketStream<Stream>;

/// A message to the gateway.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message<'a> {
    Hello {
        protocol: u32,
        client: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        follows: &'static [&'static str],
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        resumes: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        waits: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        quiet: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        screen: bool,
    },
    Look {
        id: u32,
        level: u8,
        x: u32,
        y: u32,
        w: u32,
        h: u32,
        #[serde(skip_serializing_if = "Option::is_none")]
        read: Option<String>,
        /// The column, row, shard and slot of each chunk that the client still holds.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        have: Vec<(u32, u32, u32, u64)>,
    },
    Command {
        id: u32,
        number: u64,
        floor: u64,
        r#do: &'static str,
        x: u32,
        y: u32,
        #[serde(flatten)]
        arguments: &'a Value,
    },
    Field {
        id: u32,
        x: u32,
        y: u32,
        read: &'a str,
    },
    Cheer {
        id: u32,
        x: u32,
        y: u32,
    },
    Cheers {
        id: u32,
        x: u32,
        y: u32,
        w: u32,
        h: u32,
    },
    Events {
        id: u32,
        after: String,
        player: String,
        types: &'static [&'static str],
        wait_ms: u32,
    },
    Request {
        id: u32,
        method: &'static str,
        path: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        token: &'a str,
        key: Option<&'a str>,
        body: Option<&'a str>,
    },
    Listen {
        id: u32,
        channel: Channel,
    },
    Unlisten {
        id: u32,
    },
    Ping {
        id: u32,
    },
}

/// A channel's name and holder.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Channel {
    Chunk { name: &'static str, chunk: (u32, u32) },
    Player { name: &'static str, player: String },
}

/// A control message from the gateway. `R` has the keys of a result that the caller reads.
#[derive(Debug, Deserialize)]
pub struct Control<'a, R> {
    pub r#type: &'a str,
    pub id: Option<u32>,
    pub result: Option<R>,
    pub problem: Option<Problem>,
    /// Of `queued`.
    pub wait_ms: Option<u64>,
    /// Of `news`.
    pub pushed: Option<bool>,
    /// Of `response`.
    pub status: Option<u16>,
    #[serde(default)]
    pub body: &'a str,
    /// Of `welcome`.
    #[serde(default)]
    pub node: &'a str,
    #[serde(default)]
    pub region: &'a str,
    #[serde(default)]
    pub features: Vec<&'a str>,
    pub better: Option<Peer>,
    /// Of `welcome` and `bye`.
    #[serde(default)]
    pub nodes: Vec<Peer>,
}

/// Another gateway.
#[derive(Debug, Deserialize)]
pub struct Peer {
    pub region: String,
    pub http: String,
    #[serde(default)]
    pub backup: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Problem {
    r#type: String,
    pub status: u16,
    pub reason: Option<String>,
    pub title: String,
    pub detail: String,
    pub retry_after_ms: Option<u64>,
}

impl Problem {
    pub fn is_stopping(&self) -> bool {
        self.r#type == "urn:icefarm:problem:stopping"
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.title, self.detail)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Transport(#[from] tungstenite::Error),
    #[error(transparent)]
    Decode(#[from] rmp_serde::decode::Error),
    #[error("the gateway refused `hello`: {0}")]
    Refused(Box<Problem>),
    #[error("closed by the gateway")]
    Closed,
}

impl Error {
    /// The delay that the gateway asks for, if it has refused the handshake because of load.
    pub fn retry_after(&self) -> Option<Duration> {
        let Self::Transport(tungstenite::Error::Http(response)) = self else { return None };
        http::retry_after(response.status().as_u16(), response.headers().get("retry-after").map(AsRef::as_ref))
    }
}

/// Opens a bare WebSocket to the gateway at `host`, for messages that are mostly short.
pub async fn connect(dialer: &Dialer, host: &str) -> Result<Socket, tungstenite::Error> {
    connect_to(dialer, host, "/v1/ws").await
}

/// Like [`connect`], for any server.
pub async fn connect_to(dialer: &Dialer, host: &str, path: &str) -> Result<Socket, tungstenite::Error> {
    let address: Address = host.parse().map_err(std::io::Error::other)?;
    let stream = dialer.connect(&address).await?;

    let url = format!("ws://{}{}{path}", address.authority(), address.prefix());
    let config = WebSocketConfig::default().read_buffer_size(READ_BYTES);
    Ok(client_async_with_config(url, stream, Some(config)).await?.0)
}

/// Connects as `player`, and waits for the welcome.
pub async fn sign_in(dialer: &Dialer, host: &str, player: &Player) -> Result<Socket, Error> {
    Ok(greet(dialer, host, player).await?.0)
}

/// The same, and returns the welcome too.
pub async fn greet(dialer: &Dialer, host: &str, player: &Player) -> Result<(Socket, Bytes), Error> {
    let mut socket = connect(dialer, host).await?;
    socket.send(encoded(&player.hello(Hello::default()))).await?;

    let reply = receive(&mut socket).await?;
    match rmp_serde::from_slice::<Control<'_, IgnoredAny>>(&reply)? {
        Control { r#type: "welcome", .. } => Ok((socket, reply.clone())),
        Control { problem, .. } => Err(Error::Refused(problem.unwrap_or_default().into())),
    }
}

/// The next control message or list of frames. Cancel safe.
pub async fn receive(socket: &mut Socket) -> Result<Bytes, Error> {
    loop {
        match socket.next().await.transpose()? {
            Some(Sent::Binary(bytes)) => return Ok(bytes),
            Some(Sent::Ping(_) | Sent::Pong(_)) => {}
            _ => return Err(Error::Closed),
        }
    }
}

/// A message as MessagePack.
pub fn encoded(message: &Message<'_>) -> Sent {
    let mut bytes = Vec::with_capacity(128);
    rmp_serde::encode::write_named(&mut bytes, message).expect("a message has a form");
    Sent::Binary(bytes.into())
}

/// Whether a message is a control message, which is a map. Lists are frames.
pub fn is_control(bytes: &[u8]) -> bool {
    bytes.first().is_some_and(|first| first & 0xf0 == 0x80 || matches!(first, 0xde | 0xdf))
}
