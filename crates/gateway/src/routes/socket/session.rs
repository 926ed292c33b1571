//! One WebSocket connection, from `hello` to `bye`.
//!
//! One task reads the client's messages, and writes its frames and answers. Commands and reads run in their own tasks. While a write
//! blocks, the task does not read, which applies backpressure to the client.

use super::command_batch::{CommandBatch, Completion};
use super::{requests, viewport};
use crate::access::rate_limits::RateLimit;
use crate::cluster::{commands, idempotency};
use crate::live::{Mailbox, ViewError, ViewerId, message, new_rules};
use crate::protocol::messages::{
    Command, Each, FEATURES, FromGateway, Hello, Look, MAX_MESSAGE, MAX_SEEN, PROTOCOL, ToGateway, Welcome,
};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::shutdown_signalled;
use crate::state::AppState;
use axum::extract::ws::{CloseFrame, Message, WebSocket, close_code};
use client::Client;
use futures_util::SinkExt;
use paxos::Slot;
use placement::ShardId;
use serde::Deserialize;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use wire::{ClientId, Receipt, RequestNo};
use world::{FieldId, PlayerName};

/// A connection without a hello after this long is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// The connection is closed when a write blocks for this long.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// A silent client is disconnected after this long, so clients must ping. Browsers let a background tab do so only once a minute.
const IDLE_TIMEOUT: Duration = Duration::from_mins(3);
/// How many commands and reads of one client may be in progress at a time.
const MAX_IN_FLIGHT: usize = 512;
/// How many messages of a client are handled in a second; twice as many in a burst.
const MESSAGES_PER_S: u32 = 256;
/// How many `cheers` messages of a client are answered in a second. Each may read 65,536 fields.
const CHEER_READS_PER_S: u32 = 8;
/// The WebSocket protocol's limit.
const MAX_CLOSE_REASON_BYTES: usize = 123;
/// After this many malformed messages the connection is closed.
const MAX_MALFORMED: u32 = 16;

/// Why a connection ends.
struct Close {
    code: u16,
    problem: Option<Problem>,
}

impl Close {
    fn gone() -> Self {
        Self { code: close_code::NORMAL, problem: None }
    }

    fn refused(problem: Problem) -> Self {
        Self::with(close_code::POLICY, problem)
    }

    /// A client whose account cannot be read just now must try again, and keep its token.
    fn unauthenticated(problem: Problem) -> Self {
        if problem.status().is_server_error() { Self::with(close_code::AGAIN, problem) } else { Self::refused(problem) }
    }

    fn with(code: u16, problem: Problem) -> Self {
        Self { code, problem: Some(problem) }
    }
}

/// Serves one client until the client leaves, breaks the protocol, or the node stops.
pub async fn run(mut socket: WebSocket, app: Arc<AppState>, permit: OwnedSemaphorePermit) {
    let viewer = ViewerId(app.next_viewer());
    let end = match handshake(&mut socket, &app).await {
        Ok(session) => {
            let end = session.serve(&mut socket, viewer).await;
            app.hub.leave(viewer).await;
            end
        }
        Err(end) => end,
    };
    // Best effort: the client may be gone.
    let _ = timeout(Duration::from_secs(2), close(&mut socket, end)).await;
    drop(permit);
}

async fn close(socket: &mut WebSocket, end: Close) {
    let reason = end.problem.as_ref().map_or_else(String::new, |problem| problem.details().sentence());
    if let Some(problem) = end.problem {
        let bye = FromGateway::Bye { problem: problem.details() };
        let _ = socket.send(Message::Binary(encode(&bye).into())).await;
    }
    let reason = &reason[..reason.floor_char_boundary(MAX_CLOSE_REASON_BYTES)];
    let _ = socket.send(Message::Close(Some(CloseFrame { code: end.code, reason: reason.into() }))).await;
    let _ = socket.flush().await;
}

struct Session {
    app: Arc<AppState>,
    client: Client,
    /// The player, and the client id under which its commands are numbered. `None` without a token.
    player: Option<(PlayerName, ClientId)>,
    seen: Vec<(u32, u64)>,
    /// `seen` as a session.
    seen_at_hello: Arc<wire::Session>,
    /// The version of the rules in the welcome.
    rules: u32,
    recoveries: watch::Receiver<u32>,
    mailbox: Arc<Mailbox>,
    cheer_reads: RateLimit,
}

/// Reads `hello`, and answers with `welcome`.
async fn handshake(socket: &mut WebSocket, app: &Arc<AppState>) -> Result<Session, Close> {
    let first = timeout(HELLO_TIMEOUT, next(socket)).await.map_err(|_| {
        let late = format!("no `hello` arrived within {} s", HELLO_TIMEOUT.as_secs());
        Close::refused(Problem::new(Kind::Late, late))
    })??;
    let hello = match decode(&first) {
        Ok(ToGateway::Hello(hello)) => hello,
        Ok(_) => return Err(Close::refused(Problem::bad_request("the first message must be `hello`"))),
        Err(problem) => return Err(Close::with(close_code::PROTOCOL, problem)),
    };
    let Hello { protocol, client: instance, token, mut seen } = hello;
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
    let mut recoveries = app.accounts.recoveries().clone();
    // Clients drop what they hold when this name changes.
    let cluster = match *recoveries.borrow_and_update() {
        0 => app.cluster.clone(),
        count => format!("{}+{count}", app.cluster),
    };
    let player = match &token {
        Some(token) => Some(app.player(token).await.map_err(Close::unauthenticated)?),
        None => None,
    };
    let client = app.client().map_err(|problem| Close::with(close_code::AGAIN, problem))?;
    let rules = client.rules();
    let welcome = Welcome {
        protocol: PROTOCOL,
        cluster,
        node: app.node.clone(),
        region: app.region.clone(),
        seed: client.seed().0,
        time_ms: client.time().0,
        player: player.map(|player| player.to_string()),
        rules: json::Rules::new(&rules),
        each: u32::try_from(commands::MAX_FIELDS).expect("a few hundred"),
        features: FEATURES.to_vec(),
        nodes: app.peers.current(),
    };
    send(socket, encode(&FromGateway::Welcome(Box::new(welcome)))).await?;
    let player = player.map(|player| (player, idempotency::for_instance(player, &instance)));
    let rules = rules.version;
    let mut seen_at_hello = wire::Session::default();
    seen.truncate(MAX_SEEN);
    for (shard, slot) in &seen {
        seen_at_hello.saw(ShardId(*shard), Slot(*slot));
    }
    let seen_at_hello = Arc::new(seen_at_hello);
    Ok(Session {
        app: app.clone(),
        client,
        player,
        seen,
        seen_at_hello,
        rules,
        recoveries,
        mailbox: Arc::default(),
        cheer_reads: RateLimit::new(CHEER_READS_PER_S),
    })
}

impl Session {
    async fn serve(self, socket: &mut WebSocket, viewer: ViewerId) -> Close {
        let hub = self.app.hub.clone();
        hub.join(viewer, self.mailbox.clone()).await;
        for (shard, slot) in &self.seen {
            hub.seen(viewer, ShardId(*shard), Slot(*slot)).await;
        }
        let (answers_in, mut answers) = mpsc::channel::<Completion>(MAX_IN_FLIGHT);
        let (mut in_flight, mut malformed, mut version) = (0, 0, self.rules);
        let (mut stopping, mut recoveries) = (self.app.stopping.clone(), self.recoveries.clone());
        let messages = RateLimit::new(MESSAGES_PER_S);
        let mut throttled_until = None;
        let mut last_received = Instant::now();
        loop {
            let done = tokio::select! {
                () = sleep_until(throttled_until.unwrap_or_else(Instant::now)), if throttled_until.is_some() => {
                    throttled_until = None;
                    Ok(())
                }
                bytes = timeout_at(last_received + IDLE_TIMEOUT, next(socket)), if throttled_until.is_none() => {
                    last_received = Instant::now();
                    throttled_until = messages.take(1).err().map(|wait_ms| Instant::now() + Duration::from_millis(wait_ms));
                    let bytes = match bytes {
                        Ok(Ok(bytes)) => bytes,
                        Ok(Err(end)) => return end,
                        Err(_) => {
                            let silent = format!("silent for {} s: clients must ping", IDLE_TIMEOUT.as_secs());
                            return Close::refused(Problem::new(Kind::Late, silent));
                        }
                    };
                    let reply = match decode(&bytes) {
                        Ok(decoded) => self.handle(decoded, viewer, &answers_in, &mut in_flight).await,
                        Err(problem) => {
                            malformed += 1;
                            if malformed >= MAX_MALFORMED {
                                return Close::with(close_code::PROTOCOL, problem);
                            }
                            Some(FromGateway::Problem { id: message_id(&bytes), problem: problem.details() })
                        }
                    };
                    match reply {
                        Some(answer) => send(socket, encode(&answer)).await,
                        None => Ok(()),
                    }
                }
                Some(Completion { answer, seen }) = answers.recv() => {
                    in_flight -= 1;
                    for Receipt { shard, slot, .. } in seen {
                        hub.seen(viewer, shard, slot).await;
                    }
                    send(socket, encode(&answer)).await
                }
                delivery = self.mailbox.take() => {
                    let Some(delivery) = delivery else {
                        return Close::with(close_code::AWAY, Problem::stopping());
                    };
                    let (mut frames, rules) = (delivery.frames, self.client.rules());
                    if rules.version != version {
                        version = rules.version;
                        frames.push(new_rules(&rules));
                    }
                    let message = message(&frames);
                    let bytes = message.len();
                    let sent = send(socket, message).await;
                    self.app.meters.sent(bytes, delivery.since.map(|since| since.elapsed()));
                    if delivery.behind {
                        hub.drained(viewer).await;
                    }
                    sent
                }
                Ok(()) = recoveries.changed() => return Close::with(close_code::AGAIN, Problem::starting()),
                () = shutdown_signalled(&mut stopping) => {
                    return Close::with(close_code::AWAY, Problem::stopping());
                }
            };
            if let Err(end) = done {
                return end;
            }
        }
    }

    /// Handles a message; returns the answer if there is one at once.
    async fn handle(
        &self,
        decoded: ToGateway,
        viewer: ViewerId,
        answers: &mpsc::Sender<Completion>,
        in_flight: &mut usize,
    ) -> Option<FromGateway> {
        match decoded {
            ToGateway::Ping { id } => Some(FromGateway::Pong { id, time_ms: self.client.time().0 }),
            ToGateway::Hello(_) => {
                let again = Problem::bad_request("`hello` was already sent");
                Some(FromGateway::Problem { id: None, problem: again.details() })
            }
            ToGateway::Look(look) => Some(self.look(&look, viewer).await),
            ToGateway::Command(command) => refused(command.id, self.command(&command, answers, in_flight)),
            ToGateway::Each(each) => refused(each.id, self.each(&each, answers, in_flight)),
            ToGateway::Field(field) => {
                let work = requests::field(self.app.clone(), self.client.clone(), self.seen_at_hello.clone(), &field);
                refused(field.id, spawn(work, answers, in_flight))
            }
            ToGateway::Cheer { id, x, y } => {
                let work = self.require_player().and_then(|(player, _)| {
                    self.app.charge_commands(player, 1)?;
                    requests::cheer(&self.client, player, id, (x, y))
                });
                refused(id, spawn(work, answers, in_flight))
            }
            ToGateway::Cheers { id, x, y, w, h } => {
                let allowed = self.cheer_reads.take(1).map_err(|wait_ms| Problem::too_many("this connection", wait_ms));
                let work = allowed.and_then(|()| requests::cheers(self.client.clone(), id, (x, y), (w, h)));
                refused(id, spawn(work, answers, in_flight))
            }
        }
    }

    async fn look(&self, look: &Look, viewer: ViewerId) -> FromGateway {
        let seen = async {
            let (blocks, consistency) = (viewport::blocks(look)?, viewport::consistency(look.read.as_deref())?);
            let count = u32::try_from(blocks.len()).expect("a view has few blocks");
            let looked = self.app.hub.look(viewer, consistency, blocks).await;
            looked.map(|()| count).map_err(|error| match error {
                ViewError::TooFast { retry_after_ms } => {
                    self.app.meters.limited.increment(1);
                    Problem::too_many("this viewer", retry_after_ms)
                }
                ViewError::TooMuch => Problem::at_capacity(error),
            })
        };
        match seen.await {
            Ok(blocks) => FromGateway::Looking { id: look.id, blocks },
            Err(problem) => FromGateway::Problem { id: Some(look.id), problem: problem.details() },
        }
    }

    fn command(
        &self,
        command: &Command,
        answers: &mpsc::Sender<Completion>,
        in_flight: &mut usize,
    ) -> Result<(), Problem> {
        let Command { id, number, floor, x, y, .. } = *command;
        let each =
            Each { id, number, floor, r#do: command.r#do.clone(), fields: vec![(x, y)], words: command.words.clone() };
        self.each(&each, answers, in_flight)
    }

    /// Submits the command for every field. All are admitted, or none.
    fn each(&self, each: &Each, answers: &mpsc::Sender<Completion>, in_flight: &mut usize) -> Result<(), Problem> {
        let (player, client) = self.require_player()?;
        let Each { id, number, floor, .. } = *each;
        if number == 0 || floor == 0 || floor > number {
            let numbers = format!("number {number} and floor {floor}: 1 <= floor <= number");
            return Err(Problem::bad_request(numbers));
        }
        commands::check_field_count(each.fields.len())?;
        // Fields that shared the last number would get each other's answers.
        if number.checked_add(each.fields.len() as u64 - 1).is_none() {
            return Err(Problem::bad_request(format!(
                "number {number}: the last field's must be at most {}",
                u64::MAX
            )));
        }
        let verb = each.r#do.parse().map_err(Problem::bad_request)?;
        let rules = self.client.rules();
        let command = |&(x, y): &(u32, u32)| {
            let field = FieldId::new(x, y).map_err(Problem::bad_request)?;
            commands::parse(verb, field, &each.words, &rules)
        };
        let all = each.fields.iter().map(command).collect::<Result<Vec<_>, _>>()?;
        let all: Vec<_> = (0..).zip(all).map(|(nth, command)| (RequestNo(number + nth), command)).collect();
        let purchase = all.first().and_then(|(_, command)| each.words.purchase(*command));
        if purchase.is_some() && all.len() > 1 {
            return Err(Problem::bad_request("`version` belongs to one field: send a `command` for each"));
        }
        self.app.charge_commands(player, all.len())?;
        self.app.request_numbers.record_numbers(client, &all)?;
        reserve(in_flight, all.len())?;
        let batch = CommandBatch {
            app: self.app.clone(),
            sdk: self.client.clone(),
            rules,
            player,
            client,
            floor: RequestNo(floor),
            is_single: all.len() == 1,
            purchase,
            answers: answers.clone(),
        };
        batch.spawn(id, all);
        Ok(())
    }

    fn require_player(&self) -> Result<(PlayerName, ClientId), Problem> {
        let hint = "send a token with `hello`: `POST /v1/players` gives a new player one";
        self.player.ok_or_else(|| Problem::new(Kind::NoToken, hint))
    }
}

/// Runs the work for a valid request in its own task.
fn spawn(
    work: Result<impl Future<Output = Completion> + Send + 'static, Problem>,
    answers: &mpsc::Sender<Completion>,
    in_flight: &mut usize,
) -> Result<(), Problem> {
    let (work, answers) = (work?, answers.clone());
    reserve(in_flight, 1)?;
    // If the client has disconnected, it will retry.
    tokio::spawn(async move { _ = answers.send(work.await).await });
    Ok(())
}

/// The immediate reply to a request: a problem if it was refused, and otherwise none.
fn refused(id: u32, begun: Result<(), Problem>) -> Option<FromGateway> {
    begun.err().map(|problem| FromGateway::Problem { id: Some(id), problem: problem.details() })
}

/// Adds `count` requests in flight, if the limit allows it.
fn reserve(in_flight: &mut usize, count: usize) -> Result<(), Problem> {
    if *in_flight + count > MAX_IN_FLIGHT {
        return Err(Problem::too_many("this connection", 50));
    }
    *in_flight += count;
    Ok(())
}

async fn next(socket: &mut WebSocket) -> Result<Vec<u8>, Close> {
    loop {
        match socket.recv().await {
            Some(Ok(Message::Binary(bytes))) => return Ok(bytes.into()),
            Some(Ok(Message::Text(_))) => {
                let text = Problem::bad_request("messages are binary: MessagePack, not text");
                return Err(Close::with(close_code::UNSUPPORTED, text));
            }
            // The library answers pings itself.
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
            Some(Ok(Message::Close(_))) | None => return Err(Close::gone()),
            Some(Err(error)) => {
                let too_large = error.to_string().contains("too long");
                if too_large {
                    let large = Problem::new(Kind::TooLarge, format!("a message has at most {MAX_MESSAGE} bytes"));
                    return Err(Close::with(close_code::SIZE, large));
                }
                return Err(Close::gone());
            }
        }
    }
}

/// The id of a malformed message, if it can be read, so that the client knows which message was refused.
fn message_id(bytes: &[u8]) -> Option<u32> {
    #[derive(Deserialize)]
    struct WithId {
        id: u32,
    }
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    WithId::deserialize(&mut reader).ok().map(|WithId { id }| id)
}

fn decode(bytes: &[u8]) -> Result<ToGateway, Problem> {
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    ToGateway::deserialize(&mut reader)
        .map_err(|error| Problem::bad_request(format!("not a message of the protocol: {error}")))
}

async fn send(socket: &mut WebSocket, bytes: Vec<u8>) -> Result<(), Close> {
    match timeout(WRITE_TIMEOUT, socket.send(Message::Binary(bytes.into()))).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(_)) => Err(Close::gone()),
        Err(_) => {
            let slow = format!("the client read nothing for {} s", WRITE_TIMEOUT.as_secs());
            Err(Close::refused(Problem::bad_request(slow)))
        }
    }
}

fn encode(message: &FromGateway) -> Vec<u8> {
    rmp_serde::to_vec_named(message).expect("our messages have a MessagePack form")
}
