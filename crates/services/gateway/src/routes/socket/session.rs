//! One WebSocket connection, from `hello` to `bye`.
//!
//! One task reads the client's messages, and writes its frames and answers. Commands and reads proceed without it. While a write
//! blocks, the task does not read, which applies backpressure to the client.

use super::allowance::Allowance;
use super::close::{Close, CloseCode};
use super::connection::Connection;
use super::credential::Credential;
use super::events::{Event, Events};
use super::follows::Follows;
use super::framing::{Socket, decode, deserialize};
use super::state::SocketState;
use super::viewport::Viewport;
use super::{command_batch, hello, requests};
use crate::access::answer_bytes::BYTES_PER_REQUEST;
use crate::cluster::areas::Area;
use crate::cluster::peer_gateways::PeerGateways;
use crate::cluster::{commands, idempotency};
use crate::handover::Handover;
use crate::player_meters::{RequestKind, RequestOutcome};
use crate::protocol::messages::{
    AREAS, Command, Each, FEATURES, FOLLOWS, FromGateway, Hello, PROTOCOL, Pushed, ToGateway, Welcome,
};
use crate::protocol::problem::Problem;
use crate::server::http::ClientAddr;
use bytes::Bytes;
use futures_util::FutureExt;
use hyper::upgrade::OnUpgrade;
use live_views::{Delivery, ViewerId};
use paxos::Slot;
use placement::ShardId;
use serde::{Deserialize, Serialize};
use shares::{CallerId, Permit};
use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use wire::Receipt;
use world::FeatureLevel;

/// How long the last messages may take.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// After this many malformed messages the connection is closed.
const MAX_MALFORMED: u32 = 16;

/// Serves one client until the client leaves, breaks the protocol, or the gateway stops.
///
/// The steps that a session takes rarely are boxed, because its task is as large as its largest step.
pub async fn run(
    upgrade: OnUpgrade,
    shared: Arc<SocketState>,
    from: ClientAddr,
    area: Option<Area>,
    _counted: OwnedSemaphorePermit,
    greeting: Permit,
) {
    let Ok(upgraded) = upgrade.await else { return };
    let mut socket = Box::pin(Socket::new(upgraded)).await;
    let viewer = shared.next_viewer();

    let end = match Box::pin(handshake(&mut socket, &shared, viewer, from, area, greeting)).await {
        Ok((mut session, mut permit)) => {
            let player = session.credential.as_ref().map(Credential::player);
            let _presence = player.map(|player| shared.online.enter(player, &shared.meters.players_online));

            let end = tokio::select! {
                biased;
                () = permit.revoked() => Close::displaced("sockets"),
                Err(end) = session.serve(&mut socket) => end,
            };
            shared.hub.leave(viewer).await;
            end
        }
        Err(end) => end,
    };
    Box::pin(close(&mut socket, &shared.peers, end)).await;
}

async fn close(socket: &mut Socket, peers: &PeerGateways, end: Close) {
    let reason = end.problem.as_ref().map_or_else(String::new, |problem| problem.details().sentence());
    if let Some(problem) = end.problem {
        let nodes = if problem.status().is_server_error() { peers.sample() } else { Vec::new() };
        socket.queue(&FromGateway::Bye { problem: problem.details(), nodes });
    }
    let _ = timeout(CLOSE_TIMEOUT, socket.close(end.code, &reason)).await;
}

/// What a session does next.
enum Step {
    /// `None` for a Ping or Pong frame.
    Receive(Option<Bytes>),
    React(Event),
    Push(Pushed),
    Deliver(Delivery),
    Flush,
}

struct Session {
    connection: Arc<Connection>,
    credential: Option<Credential>,
    viewport: Viewport,
    follows: Follows,
    events: Events,
    last_command: Instant,
    malformed: u32,
}

/// Reads `hello`, and answers with `welcome`.
async fn handshake(
    socket: &mut Socket,
    shared: &Arc<SocketState>,
    viewer: ViewerId,
    from: ClientAddr,
    area: Option<Area>,
    mut greeting: Permit,
) -> Result<(Box<Session>, Permit), Close> {
    let hello = tokio::select! {
        hello = hello::read(socket) => hello?,
        () = greeting.revoked() => return Err(Close::displaced("sockets")),
    };

    let measurement = shared.meters.socket.begin(RequestKind::Entry);
    let welcomed = welcome(socket, shared, viewer, (from, area), greeting, &hello).await;
    let problem = welcomed.as_ref().err().and_then(|close| close.problem.as_ref());
    measurement.end(problem.map_or(RequestOutcome::Ok, Problem::outcome));
    welcomed
}

/// Admits the client that has sent `hello`, and queues its `welcome`.
async fn welcome(
    socket: &mut Socket,
    shared: &Arc<SocketState>,
    viewer: ViewerId,
    (from, area): (ClientAddr, Option<Area>),
    mut greeting: Permit,
    hello: &Hello,
) -> Result<(Box<Session>, Permit), Close> {
    hello::admit(socket, shared, hello, &mut greeting).await?;
    // Until then, the cluster's feature level and its recoveries are not known either.
    shared.auth.require_current_gate().map_err(Close::unavailable)?;

    let mut recoveries = shared.auth.births.recoveries().clone();
    // Clients drop what they hold when this name changes.
    let cluster = match *recoveries.borrow_and_update() {
        0 => shared.cluster.id.to_string(),
        count => format!("{}+{count}", shared.cluster.id),
    };
    let mut events = Events::default();
    events.add(interruption(viewer, shared.handover.clone(), recoveries).map(Box::new).map(Event::End));
    let mut credential = None;
    if let Some(token) = &hello.token {
        let verified = Credential::verify(&shared.token_checks, token, hello.renews, &mut events).await;
        credential = Some(verified.map_err(Close::unauthenticated)?);
    }
    let player = credential.as_ref().map(Credential::player);
    let caller = player.map_or(greeting.caller(), CallerId::Player);
    let permit = if hello.moves {
        shared.admission.settle_moving_socket(greeting, caller)
    } else {
        shared.admission.settle_socket(greeting, caller)
    };
    let permit = permit.map_err(Close::unavailable)?;

    let client = shared.cluster.client().map_err(Close::unavailable)?;
    let rules = client.rules();
    let welcome = Welcome {
        protocol: PROTOCOL,
        cluster,
        node: shared.cluster.gateway_name.clone(),
        region: shared.cluster.region.clone(),
        seed: client.seed().0,
        time_ms: client.time().0,
        player: player.map(|player| player.to_string()),
        rules: api_json::Rules::new(&rules),
        each: u32::try_from(commands::MAX_FIELDS).expect("a few hundred"),
        features: FEATURES
            .into_iter()
            .chain((shared.cluster.level() >= FeatureLevel::FOURTH).then_some(FOLLOWS))
            .chain(shared.peers.shares_areas().then_some(AREAS))
            .collect(),
        nodes: shared.peers.sample(),
        better: area.and_then(|area| shared.peers.better_for(area, shared.admission.sockets() as u64)),
    };
    socket.queue(&FromGateway::Welcome(Box::new(welcome)));

    let numbered = |player: world::PlayerName| {
        Ok::<_, Problem>((client.player(player.as_str())?, idempotency::for_instance(player, &hello.client)))
    };
    let player = player.map(numbered).transpose().map_err(Close::refused)?;
    let mut seen_at_hello = wire::Session::default();
    for &(shard, slot) in &hello.seen {
        seen_at_hello.saw(ShardId(shard), Slot(slot));
    }
    let connection = Connection {
        shared: shared.clone(),
        client,
        player,
        caller,
        from,
        allowance: Allowance::default(),
        seen_at_hello,
        new_rules: Notify::new(),
    };
    let connection = Arc::new(connection);

    let viewport = Viewport::join(&connection, viewer, hello, rules.version).await;
    let follows = Follows::from_hello(&connection, &hello.follows).await;
    let session =
        Session { connection, credential, viewport, follows, events, last_command: Instant::now(), malformed: 0 };
    Ok((Box::new(session), permit))
}

/// Waits until a recovery begins or ends, or until this socket has its turn in the handover of a gateway that stops.
async fn interruption(
    viewer: ViewerId,
    mut handover: watch::Receiver<Option<Handover>>,
    mut recoveries: watch::Receiver<u32>,
) -> Close {
    let turn = tokio::select! {
        Ok(()) = recoveries.changed() => return Close::unavailable(Problem::starting()),
        turn = handover.wait_for(Option::is_some).map(|it| Some((*it.ok()?)?.turn_of(viewer.0))) => turn,
    };
    sleep_until(turn.unwrap_or_else(Instant::now)).await;
    Close::with(CloseCode::Away, Problem::stopping())
}

impl Session {
    async fn serve(&mut self, socket: &mut Socket) -> Result<Infallible, Close> {
        self.events.add(async { Event::IdleCheck });
        loop {
            match poll_fn(|cx| self.poll_step(socket, cx)).await? {
                Step::Receive(received) => self.receive(socket, received).await?,
                Step::React(event) => self.react(socket, event).await?,
                Step::Push(message) => self.queue_charged(socket, &message),
                Step::Deliver(delivery) => self.viewport.deliver(&self.connection, socket, delivery).await?,
                Step::Flush => socket.flush().await?,
            }
        }
    }

    /// Writes only when nothing else is ready, so that one system call carries several messages. Frames come last: for a slow client they
    /// are always ready, whereas its messages have a rate limit.
    fn poll_step(&mut self, socket: &mut Socket, cx: &mut Context<'_>) -> Poll<Result<Step, Close>> {
        self.viewport.note_queued(socket);
        Poll::Ready(Ok(if socket.must_flush() {
            Step::Flush
        } else if let Poll::Ready(Some(event)) = self.events.poll_next(cx) {
            Step::React(event)
        } else if let Poll::Ready(message) = self.follows.poll_next(cx)? {
            Step::Push(message)
        } else if let Poll::Ready(received) = socket.poll_next(cx)? {
            Step::Receive(received)
        } else if let Poll::Ready(delivery) = self.viewport.poll_next(cx)? {
            Step::Deliver(delivery)
        } else if socket.has_queued() {
            Step::Flush
        } else {
            return Poll::Pending;
        }))
    }

    async fn receive(&mut self, socket: &mut Socket, received: Option<Bytes>) -> Result<(), Close> {
        if let Err(wait_ms) = self.connection.allowance.messages.take(1) {
            socket.throttle(sleep(Duration::from_millis(wait_ms)));
        }
        let Some(bytes) = received else { return Ok(()) };
        if let Some(credential) = &self.credential {
            credential.check_expiry().map_err(Close::unauthenticated)?;
        }
        let reply = match decode(&bytes) {
            Ok(decoded) => {
                let kind = measured_kind(&decoded);
                let reply = self.handle(decoded, socket.last_received()).await;
                // A request that was admitted is measured where it runs.
                if let (Some(kind), Some(FromGateway::Problem { problem, .. })) = (kind, &reply) {
                    self.connection.measure(kind).end(problem.outcome());
                }
                reply
            }
            Err(problem) => {
                self.malformed += 1;
                if self.malformed >= MAX_MALFORMED {
                    return Err(Close::with(CloseCode::Protocol, problem));
                }
                Some(FromGateway::Problem { id: message_id(&bytes), problem: problem.details() })
            }
        };
        if let Some(reply) = reply {
            socket.queue(&reply);
        }
        Ok(())
    }

    async fn react(&mut self, socket: &mut Socket, event: Event) -> Result<(), Close> {
        match event {
            Event::Completed(Some(completion)) => {
                for Receipt { shard, slot, .. } in &completion.seen {
                    self.viewport.saw(&self.connection.shared.hub, *shard, *slot).await;
                }
                self.queue_charged(socket, &completion.answer);
            }
            Event::Responded(Some(response)) => _ = socket.queue(&response),
            Event::Completed(None) | Event::Responded(None) => {}
            Event::IdleCheck => {
                let next = socket.keep_alive(self.connection.shared.idle_timeout)?;
                self.events.add(sleep_until(next).map(|()| Event::IdleCheck));
            }
            Event::TokenCheck(gate_version) => {
                if let Some(credential) = &mut self.credential {
                    credential.check(gate_version, &self.events).map_err(Close::unauthenticated)?;
                }
            }
            Event::Renewed(issued) => {
                if let Some(credential) = &mut self.credential {
                    socket.queue(&credential.adopt(*issued).map_err(Close::unauthenticated)?);
                }
            }
            Event::End(close) => return Err(*close),
        }
        Ok(())
    }

    /// Queues an answer or a push. A large one counts against the caller's bytes.
    fn queue_charged(&self, socket: &mut Socket, message: &impl Serialize) {
        if let bytes @ BYTES_PER_REQUEST.. = socket.queue(message) {
            socket.hold(self.connection.shared.limits.charge_answer(self.connection.caller, bytes));
        }
    }

    /// Handles a message; returns the answer if there is one at once.
    async fn handle(&mut self, decoded: ToGateway, now: Instant) -> Option<FromGateway> {
        let Self { connection, follows, events, .. } = self;
        match decoded {
            ToGateway::Ping { id } => {
                self.viewport.pinged(&connection.shared.hub).await;
                Some(FromGateway::Pong { id, time_ms: connection.client.time().0 })
            }
            ToGateway::Hello(_) => {
                let again = Problem::bad_request("`hello` was already sent");
                Some(FromGateway::Problem { id: None, problem: again.details() })
            }
            ToGateway::Look(look) => match Box::pin(self.viewport.look(connection, &look)).await {
                Ok(blocks) => Some(FromGateway::Looking { id: look.id, blocks }),
                Err(problem) => refused(look.id, Err(problem)),
            },
            ToGateway::Command(Command { id, number, floor, r#do, x, y, words }) => {
                refused(id, self.submit(&Each { id, number, floor, r#do, fields: vec![(x, y)], words }, now))
            }
            ToGateway::Each(each) => refused(each.id, self.submit(&each, now)),
            ToGateway::Request(request) => refused(
                request.id,
                events.spawn_tunnelled(connection.shared.tunnel.clone().serve(request, connection.from)),
            ),
            ToGateway::Follow(follow) => refused(follow.id, follows.follow(connection, &follow.documents)),
            ToGateway::Listen(listen) => refused(listen.id, follows.listen(connection, &listen)),
            ToGateway::Unlisten { id } => {
                follows.unlisten(id);
                None
            }
            ToGateway::Field(field) => refused(field.id, requests::field(connection, events, &field)),
            ToGateway::Cheer { id, x, y } => refused(id, requests::cheer(connection, events, id, (x, y))),
            ToGateway::Cheers { id, x, y, w, h } => refused(id, requests::cheers(connection, events, id, (x, y, w, h))),
            ToGateway::Events(request) => {
                let token = self.credential.as_ref().map(|credential| credential.token().clone());
                refused(request.id, requests::feed(connection.clone(), events, token, request))
            }
        }
    }

    fn submit(&mut self, each: &Each, now: Instant) -> Result<(), Problem> {
        command_batch::submit(&self.connection, each, now - self.last_command, &mut self.events)?;
        self.last_command = now;
        Ok(())
    }
}

/// `None` for a message that only manages the connection or its subscriptions.
fn measured_kind(message: &ToGateway) -> Option<RequestKind> {
    match message {
        ToGateway::Command(_) | ToGateway::Each(_) | ToGateway::Cheer { .. } => Some(RequestKind::Command),
        ToGateway::Request(request) if request.method.as_deref().is_some_and(|method| method != "GET") => {
            Some(RequestKind::Command)
        }
        ToGateway::Request(_) | ToGateway::Field(_) | ToGateway::Cheers { .. } => Some(RequestKind::Read),
        ToGateway::Events(_) => Some(RequestKind::History),
        ToGateway::Hello(_)
        | ToGateway::Ping { .. }
        | ToGateway::Look(_)
        | ToGateway::Follow(_)
        | ToGateway::Listen(_)
        | ToGateway::Unlisten { .. } => None,
    }
}

/// The immediate reply to a request: a problem if it was refused, and otherwise none.
fn refused(id: u32, begun: Result<(), Problem>) -> Option<FromGateway> {
    begun.err().map(|problem| FromGateway::Problem { id: Some(id), problem: problem.details() })
}

/// The id of a malformed message, if it can be read, so that the client knows which message was refused.
fn message_id(bytes: &[u8]) -> Option<u32> {
    #[derive(Deserialize)]
    struct WithId {
        id: u32,
    }
    deserialize(bytes).ok().map(|WithId { id }| id)
}
