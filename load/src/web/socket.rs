//! A WebSocket to a gateway, which stays open: the gateway sends what changes in view, and expects a sign of life now and then.

use super::agent::Again;
use super::answers::Said;
use super::frames::{Frame, Land, Row};
use futures_util::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::tungstenite::{Error as Refused, Message as Sent};
use tokio_tungstenite::{WebSocketStream, client_async};
use wire::Receipt;
use world::Rect;

/// The time between two signs of life, as in the web page.
pub const PING: Duration = Duration::from_secs(2);

/// A message to the gateway.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    Hello {
        protocol: u32,
        client: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        token: Option<String>,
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
    },
    Command {
        id: u32,
        number: u64,
        floor: u64,
        r#do: &'static str,
        x: u32,
        y: u32,
        #[serde(flatten)]
        words: Value,
    },
    Field {
        id: u32,
        x: u32,
        y: u32,
        read: String,
    },
    Ping {
        id: u32,
    },
}

/// What comes back.
#[derive(Debug)]
pub enum Heard {
    /// The answer to a command, or to a question about a field.
    Answer(Box<Said>),
    /// The land in view that was not in view before.
    Land(Vec<Row>, Vec<Receipt>),
    /// The message makes no sense.
    Problem(String),
}

/// A question, and who waits for the answer.
#[derive(Debug)]
struct Question {
    id: u32,
    message: Sent,
    /// The land to see, if that is the question.
    rect: Option<Rect>,
    answer: oneshot::Sender<Result<Heard, Again>>,
}

/// See the module.
#[derive(Debug)]
pub struct Connection {
    questions: mpsc::Sender<Question>,
    last: u32,
}

impl Connection {
    /// Connects as the player with this token. `client` numbers its commands, over all its connections. This one ends when `cuts` says so.
    pub async fn open(host: &str, mut cuts: watch::Receiver<()>, token: &str, client: &str) -> Result<Self, Again> {
        let stream = TcpStream::connect(host).await.map_err(|_| Again::Broken)?;
        let _ = stream.set_nodelay(true);
        let mut socket = match client_async(format!("ws://{host}/v1/ws"), stream).await {
            Ok((socket, _)) => socket,
            Err(Refused::Http(answer)) if matches!(answer.status().as_u16(), 429 | 503) => {
                let after = answer.headers().get("retry-after").and_then(|after| after.to_str().ok()?.parse().ok());
                return Err(Again::After(Duration::from_secs(after.unwrap_or(1))));
            }
            Err(_) => return Err(Again::Broken),
        };
        let hello = Message::Hello { protocol: 1, client: client.to_owned(), token: Some(token.to_owned()) };
        socket.send(encoded(&hello)).await.map_err(|_| Again::Broken)?;
        match socket.next().await {
            Some(Ok(Sent::Binary(bytes))) if control(&bytes).is_some_and(|control| control.r#type == "welcome") => {}
            _ => return Err(Again::Broken),
        }
        cuts.mark_unchanged();
        let (questions, asked) = mpsc::channel(1);
        tokio::spawn(async move {
            tokio::select! {
                () = Conversation { socket, question: None, view: BTreeSet::new(), coming: Coming::default() }.go_on(asked) => {}
                _ = cuts.changed() => {}
            }
        });
        Ok(Self { questions, last: 0 })
    }

    /// Whether the connection takes another question.
    pub fn is_open(&self) -> bool {
        !self.questions.is_closed()
    }

    /// Asks, and waits for the answer. If the question is what the land in `rect` looks like, that is all new land in view.
    pub async fn ask(&mut self, message: impl FnOnce(u32) -> Message, rect: Option<Rect>) -> Result<Heard, Again> {
        self.last += 1;
        let (answer, heard) = oneshot::channel();
        let question = Question { id: self.last, message: encoded(&message(self.last)), rect, answer };
        self.questions.send(question).await.map_err(|_| Again::Broken)?;
        heard.await.map_err(|_| Again::Broken)?
    }
}

/// The land that a look still waits for.
#[derive(Debug, Default)]
struct Coming {
    /// Whether the gateway has understood the look.
    looking: bool,
    blocks: BTreeSet<(u32, u32)>,
    rows: Vec<Row>,
    receipts: Vec<Receipt>,
}

struct Conversation {
    socket: WebSocketStream<TcpStream>,
    question: Option<Question>,
    /// The blocks in view.
    view: BTreeSet<(u32, u32)>,
    coming: Coming,
}

impl Conversation {
    /// Passes questions and answers on until the connection ends or nobody asks any more.
    async fn go_on(mut self, mut asked: mpsc::Receiver<Question>) {
        let mut ping = interval(PING);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let sent = tokio::select! {
                message = self.socket.next() => match message {
                    Some(Ok(Sent::Binary(bytes))) => {
                        self.hear(&bytes);
                        continue;
                    }
                    Some(Ok(Sent::Ping(_) | Sent::Pong(_))) => continue,
                    Some(Ok(_) | Err(_)) | None => return,
                },
                question = asked.recv() => {
                    let Some(question) = question else { return };
                    self.look(question.rect);
                    self.socket.send(self.question.insert(question).message.clone()).await
                }
                _ = ping.tick() => self.socket.send(encoded(&Message::Ping { id: 0 })).await,
            };
            if sent.is_err() {
                return;
            }
        }
    }

    /// The view is now this, and what is new in it will be sent.
    fn look(&mut self, rect: Option<Rect>) {
        let Some(rect) = rect else { return };
        let view = rect.chunks().map(|chunk| (chunk.cx(), chunk.cy())).collect();
        self.coming = Coming { blocks: &view - &self.view, ..Coming::default() };
        self.view = view;
    }

    fn hear(&mut self, bytes: &[u8]) {
        let Some(control) = control(bytes) else { return self.hear_frames(bytes) };
        let Some(Question { id, rect, .. }) = &self.question else { return };
        if control.id != Some(*id) {
            return;
        }
        let heard = match (control, rect) {
            (Control { problem: Some(problem), .. }, _) => match problem.retry_after_ms {
                Some(after) => Err(Again::After(Duration::from_millis(after))),
                None => Ok(Heard::Problem(format!("{}: {}", problem.title, problem.detail))),
            },
            (Control { result: Some(said), .. }, None) => Ok(Heard::Answer(Box::new(said))),
            (_, Some(_)) => {
                self.coming.looking = true;
                return self.see();
            }
            (_, None) => return,
        };
        self.answer(heard);
    }

    fn hear_frames(&mut self, bytes: &[u8]) {
        let Ok(frames) = rmp_serde::from_slice::<Vec<Frame>>(bytes) else { return };
        for Land { block, whole, receipt, rows } in frames.into_iter().filter_map(|Frame(land)| land) {
            if whole && self.coming.blocks.remove(&block) {
                self.coming.rows.extend(rows);
                self.coming.receipts.extend(receipt);
            }
        }
        self.see();
    }

    /// Answers a look once all of its land is there.
    fn see(&mut self) {
        let Some(rect) = self.question.as_ref().and_then(|question| question.rect) else { return };
        if self.coming.looking && self.coming.blocks.is_empty() {
            let Coming { mut rows, receipts, .. } = std::mem::take(&mut self.coming);
            rows.retain(|row| rect.contains(row.field));
            rows.sort_by_key(|row| row.field);
            self.answer(Ok(Heard::Land(rows, receipts)));
        }
    }

    fn answer(&mut self, heard: Result<Heard, Again>) {
        if let Some(question) = self.question.take() {
            // The player may have lost patience.
            let _ = question.answer.send(heard);
        }
    }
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
    result: Option<Said>,
    problem: Option<Problem>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Problem {
    title: String,
    detail: String,
    retry_after_ms: Option<u64>,
}

/// Reads a control message, which is a map. Lists are frames.
fn control(bytes: &[u8]) -> Option<Control> {
    let is_map = bytes.first().is_some_and(|first| first & 0xf0 == 0x80 || matches!(first, 0xde | 0xdf));
    if is_map { rmp_serde::from_slice(bytes).ok() } else { None }
}
