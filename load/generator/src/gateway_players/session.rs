//! A player's WebSocket to a gateway: matches answers to requests, assembles views from frames, and sends pings.

use super::agent::Retry;
use super::json_answers::JsonAnswer;
use crate::protocol::dialer::Dialer;
use crate::protocol::frames::{Frame, Land, Row};
use crate::protocol::player::Player;
use crate::protocol::socket::{Control, Message, PING, Socket, encoded, is_control, receive, sign_in};
use futures_util::SinkExt;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::tungstenite::Message as Sent;
use wire::Receipt;
use world::Rect;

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
    /// Connects as `player`. The connection ends when `disconnects` changes.
    pub async fn open(
        dialer: &Dialer,
        host: &str,
        player: &Player,
        mut disconnects: watch::Receiver<()>,
    ) -> Result<Self, Retry> {
        let socket = sign_in(dialer, host, player).await;
        let socket = socket.map_err(|error| error.retry_after().map_or(Retry::Broken, Retry::After))?;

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
    pub async fn send<'a>(
        &mut self,
        message: impl FnOnce(u32) -> Message<'a>,
        rect: Option<Rect>,
    ) -> Result<Reply, Retry> {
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
    socket: Socket,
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
                message = receive(&mut self.socket) => {
                    let Ok(bytes) = message else { return };
                    if is_control(&bytes) { self.on_control(&bytes) } else { self.on_frames(&bytes) }
                    continue;
                }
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

    fn on_control(&mut self, bytes: &[u8]) {
        let Ok(control) = rmp_serde::from_slice::<Control<'_, JsonAnswer>>(bytes) else { return };
        let Some(PendingRequest { id, rect, .. }) = &self.pending else { return };
        if control.id != Some(*id) {
            return;
        }
        let reply = match (control, rect) {
            (Control { problem: Some(problem), .. }, _) => match problem.retry_after_ms {
                Some(after) => Err(Retry::After(Duration::from_millis(after))),
                None => Ok(Reply::Problem(problem.to_string())),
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
