//! Reads and writes the messages of a WebSocket.
//!
//! Tungstenite reads, answers pings and closes. Messages are written past it: its write buffer never shrinks, so every socket would hold
//! the size of its largest message for ever. Here, all messages that are ready leave in one write, and their buffer is then freed.

use super::close::{Close, CloseCode};
use super::wake_flag::WakeFlag;
use crate::access::answer_bytes::Unsent;
use crate::protocol::messages::{MAX_MESSAGE, ToGateway};
use crate::protocol::problem::{Kind, Problem};
use bytes::Bytes;
use futures_util::{FutureExt, SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, Sleep};
use tokio_tungstenite::WebSocketStream;
use tungstenite::Message;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{Control, Data, OpCode};
use tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};

/// A command fits. The library zeroes this many bytes before every attempt to read.
const READ_BUFFER: usize = 256;
/// Beyond this size, queued messages are written without waiting for more.
const MAX_QUEUED_BYTES: usize = 16 << 10;
/// The answer to a command fits, so the buffer need not grow.
const USUAL_MESSAGE_BYTES: usize = 512;
/// The limit on a message's nesting. The library's 1,024 levels overflow the stack of an unoptimized build.
const MAX_DEPTH: usize = 256;
/// The WebSocket protocol's limit.
const MAX_CLOSE_REASON_BYTES: usize = 123;
/// In three minutes, that is a ping every 45 s. Many proxies close a connection after 60 s of silence.
const PINGS_PER_IDLE_TIMEOUT: u32 = 4;
/// Tells the answer to our ping from a Pong frame that a client sends as its heartbeat.
const PING_PAYLOAD: &[u8] = b"idle";

pub struct Socket {
    stream: WebSocketStream<TokioIo<Upgraded>>,
    readable: WakeFlag,
    /// Nothing is read until this timer ends.
    throttle: Option<Pin<Box<Sleep>>>,
    last_received: Instant,
    /// Whole frames.
    queued: Vec<u8>,
    /// The charge for a large answer in `queued`.
    unsent: Option<Box<Unsent>>,
    /// The library must finish its pong before other bytes follow.
    owes_pong: bool,
    last_sent: Instant,
}

impl Socket {
    pub async fn new(upgraded: Upgraded) -> Self {
        let config = WebSocketConfig::default()
            .max_message_size(Some(MAX_MESSAGE))
            .max_frame_size(Some(MAX_MESSAGE))
            .read_buffer_size(READ_BUFFER)
            .write_buffer_size(0);
        Self {
            stream: WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config)).await,
            readable: WakeFlag::default(),
            throttle: None,
            last_received: Instant::now(),
            queued: Vec::new(),
            unsent: None,
            owes_pong: false,
            last_sent: Instant::now(),
        }
    }

    /// The client's next message; `None` for a Ping or Pong frame.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Bytes>, Close>> {
        if let Some(throttle) = &mut self.throttle {
            ready!(throttle.poll_unpin(cx));
            self.throttle = None;
        }
        let received = ready!(self.readable.poll(cx, |cx| self.stream.poll_next_unpin(cx)));

        // A browser answers our ping even for a page that is frozen, so that answer is no sign of life.
        if !matches!(&received, Some(Ok(Message::Pong(payload))) if payload == PING_PAYLOAD) {
            self.last_received = Instant::now();
        }
        self.owes_pong |= matches!(received, Some(Ok(Message::Ping(_))));
        Poll::Ready(match received {
            Some(Ok(Message::Binary(bytes))) => Ok(Some(bytes)),
            Some(Ok(Message::Text(_))) => Err(Close::with(
                CloseCode::Unsupported,
                Problem::bad_request("messages are binary: MessagePack, not text"),
            )),
            Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => Ok(None),
            Some(Ok(Message::Close(_))) | None => Err(Close::gone()),
            Some(Err(error)) => Err(Close::broken(&error)),
        })
    }

    pub async fn next_message(&mut self) -> Result<Bytes, Close> {
        loop {
            match poll_fn(|cx| self.poll_next(cx)).await? {
                Some(bytes) => return Ok(bytes),
                None => self.flush().await?,
            }
        }
    }

    pub fn throttle(&mut self, timer: Sleep) {
        self.throttle = Some(Box::pin(timer));
    }

    /// Queues a control message, and returns its size.
    pub fn queue(&mut self, message: &impl serde::Serialize) -> usize {
        self.queue_with(|bytes| {
            rmp_serde::encode::write_named(bytes, message).expect("our messages have a MessagePack form");
        })
    }

    /// Queues the message that `write` appends, and returns its size.
    pub fn queue_with(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> usize {
        self.queue_frame(OpCode::Data(Data::Binary), write)
    }

    /// Fails if the client has been silent for too long, and pings if the gateway has. Returns when to check again, so that one timer
    /// serves both, and traffic need not reset it.
    pub fn keep_alive(&mut self, idle_timeout: Duration) -> Result<Instant, Close> {
        if self.last_received.elapsed() >= idle_timeout {
            let silent = format!("silent for {} s: clients must ping", idle_timeout.as_secs());
            return Err(Close::refused(Problem::new(Kind::Late, silent)));
        }
        let interval = idle_timeout / PINGS_PER_IDLE_TIMEOUT;
        if self.last_sent.elapsed() >= interval {
            self.queue_frame(OpCode::Control(Control::Ping), |bytes| bytes.extend_from_slice(PING_PAYLOAD));
            self.last_sent = Instant::now();
        }
        Ok((self.last_sent + interval).min(self.last_received + idle_timeout))
    }

    fn queue_frame(&mut self, opcode: OpCode, write: impl FnOnce(&mut Vec<u8>)) -> usize {
        let begin = self.queued.len();
        self.queued.reserve(USUAL_MESSAGE_BYTES);
        write(&mut self.queued);

        // The header's size depends on the message's.
        let size = self.queued.len() - begin;
        let header = FrameHeader { is_final: true, opcode, ..FrameHeader::default() };
        header.format(size as u64, &mut self.queued).expect("writing into memory cannot fail");
        self.queued[begin..].rotate_left(size);
        size
    }

    /// Keeps the charge for a queued answer until the answer has been written.
    pub fn hold(&mut self, charge: Unsent) {
        self.unsent = Some(Box::new(charge));
    }

    pub fn last_received(&self) -> Instant {
        self.last_received
    }

    pub fn has_queued(&self) -> bool {
        !self.queued.is_empty()
    }

    pub fn must_flush(&self) -> bool {
        self.owes_pong || self.queued.len() >= MAX_QUEUED_BYTES
    }

    /// Fails if the client reads nothing for the server's write time-out.
    pub async fn flush(&mut self) -> Result<(), Close> {
        self.last_sent = Instant::now();
        if std::mem::take(&mut self.owes_pong) {
            self.stream.flush().await.map_err(|_| Close::gone())?;
        }

        let _unsent = self.unsent.take();
        let io = self.stream.get_mut();
        io.write_all(&std::mem::take(&mut self.queued)).await.map_err(|_| Close::gone())?;
        io.flush().await.map_err(|_| Close::gone())
    }

    pub async fn close(&mut self, code: CloseCode, reason: &str) {
        let reason = reason[..reason.floor_char_boundary(MAX_CLOSE_REASON_BYTES)].into();
        // The client may be gone.
        let _ = self.flush().await;
        let _ = self.stream.close(Some(CloseFrame { code, reason })).await;
        let _ = self.stream.flush().await;
    }
}

pub fn decode(bytes: &[u8]) -> Result<ToGateway, Problem> {
    deserialize(bytes).map_err(|error| Problem::bad_request(format!("not a message of the protocol: {error}")))
}

/// Reads MessagePack from a client, with a limit on its nesting.
pub fn deserialize<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, rmp_serde::decode::Error> {
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    reader.set_max_depth(MAX_DEPTH);
    T::deserialize(&mut reader)
}

#[test]
fn a_message_nested_a_thousand_deep_is_refused_without_overflowing_the_stack() {
    let ping = |depth| [&b"\x83\xa4type\xa4ping\xa2id\x07\xa1x"[..], &b"\x91".repeat(depth), b"\x01"].concat();
    assert_eq!(decode(&ping(200)).ok(), Some(ToGateway::Ping { id: 7 }));
    assert!(decode(&ping(1_020)).is_err());
}
