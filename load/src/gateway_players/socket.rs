//! A player's WebSocket to a gateway: matches answers to requests, assembles views from frames, and sends pings.

use super::agent::Retry;
use super::frames::{Frame, Land, Row};
use super::json_answers::JsonAnswer;
use futures_util::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error as Refused, Message as Sent};
use tokio_tungstenite::{WebSocketStream, client_async, client_async_with_config};
use wire::Receipt;
use world::Rect;

/// The time between two pings, as in a web page that polls.
pub const PING: Duration = Duration::from_secs(2);
/// tungstenite zeroes its read buffer before every read, and the default is 128 KiB.
const READ_BYTES: usize = 1_024;

/// A message to the gateway.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    Hello {
        protocol: u32,
        client: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        follows: &'static [&'static str],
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
        arguments: Value,
    },
    Field {
        id: u32,
        x: u32,
        y: u32,
        read: String,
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
    Ping {
        id: u32,
    },
}

/// The gateway's reply to a message.
#[derive(Debug)]
pub enum Reply {
    /// The answer to a command, or to a query for a field.
    Answer(Box<JsonAnswer>),
    /// The land in view that was not in view before.
    Land(Vec<Row>, Vec<Receipt>),
    /// The gateway has refused the message.
    Problem(String),
}

/// A request, and the channel for its reply.
#[derive(Debug)]
struct PendingRequest {
    id: u32,
    message: Sent,
    /// The rectangle, if the request is a `look`.
    rect: Option<Rect>,
    answer: oneshot::Sender<Result<Reply, Retry>>,
}

/// The handle of an open WebSocket, which a task of its own serves.
#[derive(Debug)]
pub struct Connection {
    requests: mpsc::Sender<PendingRequest>,
    last: u32,
}

impl Connection {
    /// Connects as the player with this token. `client` numbers its commands, over all its connections. The connection ends when `disconnects` changes.
    pub async fn open(
        host: &str,
        mut disconnects: watch::Receiver<()>,
        token: &str,
        client: &str,
    ) -> Result<Self, Retry> {
        let stream = TcpStream::connect(host).await.map_err(|_| Retry::Broken)?;
        let _ = stream.set_nodelay(true);
        let mut socket = match client_async(format!("ws://{host}/v1/ws"), stream).await {
            Ok((socket, _)) => socket,
            Err(Refused::Http(answer)) if matches!(answer.status().as_u16(), 429 | 503) => {
                let after = answer.headers().get("retry-after").and_then(|after| after.to_str().ok()?.parse().ok());
                return Err(Retry::After(Duration::from_secs(after.unwrap_or(1))));
            }
            Err(_) => return Err(Retry::Broken),
        };
        let hello =
            Message::Hello { protocol: 1, client: client.to_owned(), token: Some(token.to_owned()), follows: &[] };
        socket.send(encoded(&hello)).await.map_err(|_| Retry::Broken)?;
        match socket.next().await {
            Some(Ok(Sent::Binary(bytes))) if control(&bytes).is_some_and(|control| control.r#type == "welcome") => {}
            _ => return Err(Retry::Broken),
        }
        disconnects.mark_unchanged();
        let (requests, request) = mpsc::channel(1);
        tokio::spawn(async move {
            tokio::select! {
                () = Session { socket, pending: None, view: BTreeSet::new(), pending_view: PendingView::default() }.run(request) => {}
                _ = disconnects.changed() => {}
            }
        });
        Ok(Self { requests, last: 0 })
    }

    /// Whether the connection takes another request.
    pub fn is_open(&self) -> bool {
        !self.requests.is_closed()
    }

    /// Sends a message, and waits for the reply. For a `look` at `rect`, the reply is all land that is new in view.
    pub async fn send(&mut self, message: impl FnOnce(u32) -> Message, rect: Option<Rect>) -> Result<Reply, Retry> {
        self.last += 1;
        let (answer, reply) = oneshot::channel();
        let pending = PendingRequest { id: self.last, message: encoded(&message(self.last)), rect, answer };
        self.requests.send(pending).await.map_err(|_| Retry::Broken)?;
        reply.await.map_err(|_| Retry::Broken)?
    }
}

/// The land that a look still waits for.
#[derive(Debug, Default)]
struct PendingView {
    /// Whether the gateway has understood the look.
    looking: bool,
    blocks: BTreeSet<(u32, u32)>,
    rows: Vec<Row>,
    receipts: Vec<Receipt>,
}

struct Session {
    socket: WebSocketStream<TcpStream>,
    pending: Option<PendingRequest>,
    /// The blocks in view.
    view: BTreeSet<(u32, u32)>,
    pending_view: PendingView,
}

impl Session {
    /// Forwards requests and replies until the connection ends or its handle is dropped.
    async fn run(mut self, mut request: mpsc::Receiver<PendingRequest>) {
        let mut ping = interval(PING);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let sent = tokio::select! {
                message = self.socket.next() => match message {
                    Some(Ok(Sent::Binary(bytes))) => {
                        self.on_message(&bytes);
                        continue;
                    }
                    Some(Ok(Sent::Ping(_) | Sent::Pong(_))) => continue,
                    Some(Ok(_) | Err(_)) | None => return,
                },
                pending = request.recv() => {
                    let Some(pending) = pending else { return };
                    self.look(pending.rect);
                    self.socket.send(self.pending.insert(pending).message.clone()).await
                }
                _ = ping.tick() => self.socket.send(encoded(&Message::Ping { id: 0 })).await,
            };
            if sent.is_err() {
                return;
            }
        }
    }

    /// Moves the view; the gateway will send the blocks that are new in it.
    fn look(&mut self, rect: Option<Rect>) {
        let Some(rect) = rect else { return };
        let view = rect.chunks().map(|chunk| (chunk.cx(), chunk.cy())).collect();
        self.pending_view = PendingView { blocks: &view - &self.view, ..PendingView::default() };
        self.view = view;
    }

    fn on_message(&mut self, bytes: &[u8]) {
        let Some(control) = control(bytes) else { return self.on_frames(bytes) };
        let Some(PendingRequest { id, rect, .. }) = &self.pending else { return };
        if control.id != Some(*id) {
            return;
        }
        let reply = match (control, rect) {
            (Control { problem: Some(problem), .. }, _) => match problem.retry_after_ms {
                Some(after) => Err(Retry::After(Duration::from_millis(after))),
                None => Ok(Reply::Problem(format!("{}: {}", problem.title, problem.detail))),
            },
            (Control { result: Some(answer), .. }, None) => Ok(Reply::Answer(Box::new(answer))),
            (_, Some(_)) => {
                self.pending_view.looking = true;
                return self.finish_view();
            }
            (_, None) => return,
        };
        self.answer(reply);
    }

    fn on_frames(&mut self, bytes: &[u8]) {
        let Ok(frames) = rmp_serde::from_slice::<Vec<Frame>>(bytes) else { return };
        for frame in frames {
            if let Frame::Land(Land { block, whole: true, receipt, rows }) = frame
                && self.pending_view.blocks.remove(&block)
            {
                self.pending_view.rows.extend(rows);
                self.pending_view.receipts.extend(receipt);
            }
        }
        self.finish_view();
    }

    /// Answers a look once all of its land is there.
    fn finish_view(&mut self) {
        let Some(rect) = self.pending.as_ref().and_then(|pending| pending.rect) else { return };
        if self.pending_view.looking && self.pending_view.blocks.is_empty() {
            let PendingView { mut rows, receipts, .. } = std::mem::take(&mut self.pending_view);
            rows.retain(|row| rect.contains(row.field));
            rows.sort_by_key(|row| row.field);
            self.answer(Ok(Reply::Land(rows, receipts)));
        }
    }

    fn answer(&mut self, reply: Result<Reply, Retry>) {
        if let Some(pending) = self.pending.take() {
            // The player may have timed out.
            let _ = pending.answer.send(reply);
        }
    }
}

/// Opens a bare WebSocket to the gateway at `host`, for messages that are mostly short.
pub async fn connect(host: &str) -> Result<WebSocketStream<TcpStream>, Refused> {
    let stream = TcpStream::connect(host).await?;
    stream.set_nodelay(true)?;
    let config = WebSocketConfig::default().read_buffer_size(READ_BYTES);
    Ok(client_async_with_config(format!("ws://{host}/v1/ws"), stream, Some(config)).await?.0)
}

/// A message as MessagePack.
pub fn encoded(message: &Message) -> Sent {
    Sent::Binary(rmp_serde::to_vec_named(message).expect("a message has a form").into())
}

/// A control message from the gateway.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Control {
    r#type: String,
    id: Option<u32>,
    result: Option<JsonAnswer>,
    problem: Option<Problem>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Problem {
    title: String,
    detail: String,
    retry_after_ms: Option<u64>,
}

/// Reads a control message.
fn control(bytes: &[u8]) -> Option<Control> {
    if is_control(bytes) { rmp_serde::from_slice(bytes).ok() } else { None }
}

/// Whether a message is a control message, which is a map. Lists are frames.
pub fn is_control(bytes: &[u8]) -> bool {
    bytes.first().is_some_and(|first| first & 0xf0 == 0x80 || matches!(first, 0xde | 0xdf))
}
