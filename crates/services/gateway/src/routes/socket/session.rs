//! One WebSocket connection, from `hello` to `bye`.
//!
//! One task reads the client's messages, and writes its frames and answers. Commands and reads proceed without it. While a write
//! blocks, the task does not read, which applies backpressure to the client.

use super::close::{Close, CloseCode};
use super::command_batch::CommandBatch;
use super::credential::Credential;
use super::events::{Completion, Event, Events};
use super::framing::{Received, Socket, decode, deserialize};
use super::hello;
use super::seen_slots::SeenSlots;
use super::state::SocketState;
use super::subscriptions::Subscriptions;
use super::{follows, requests, tunnel, viewport};
use crate::access::admission::Arrival;
use crate::access::answer_bytes::{BYTES_PER_REQUEST, Unsent};
use crate::cluster::areas::Area;
use crate::cluster::peer_gateways::PeerGateways;
use crate::cluster::{commands, idempotency};
use crate::handover::Handover;
use crate::protocol::messages::{
    AREAS, ApiRequest, Command, Each, FEATURES, FOLLOWS, FromGateway, Hello, Listen, Look, MAX_SEEN, PROTOCOL,
    ReadEvents, ToGateway, Welcome,
};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use crate::server::log_context::LogContext;
use client::{Client, Player};
use futures_util::FutureExt;
use hyper::upgrade::OnUpgrade;
use live_views::{Delivery, Follows, Mailbox, View, ViewError, ViewerId, new_rules, write_message};
use paxos::Slot;
use placement::ShardId;
use serde::Deserialize;
use shares::{CallerId, Permit, RateLimit};
use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use wire::{ClientId, Receipt, RequestNo};
use world::{FeatureLevel, FieldId};

/// How long the last messages may take.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How many messages of a client are handled in a second; twice as many in a burst.
const MESSAGES_PER_S: u32 = 256;
/// How many `cheers` messages of a client are answered in a second. Each may read 65,536 fields.
const CHEER_READS_PER_S: u32 = 8;
/// How many `events` messages of a client are answered in a second, and how many may wait.
const EVENT_READS_PER_S: u32 = 32;
const MAX_EVENT_READS: usize = 4;
/// After this many malformed messages the connection is closed.
const MAX_MALFORMED: u32 = 16;
/// In three minutes, that is a ping every 45 s. Many proxies close a connection after 60 s of silence.
const PINGS_PER_IDLE_TIMEOUT: u32 = 4;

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
    let (mut socket, viewer) = (Box::pin(Socket::new(upgraded)).await, shared.next_viewer());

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
    Receive(Result<Received, Close>),
    React(Event),
    /// `None` if the hub has ended.
    Deliver(Option<Delivery>),
    Flush,
}

struct Session {
    shared: Arc<SocketState>,
    client: Client,
    /// The player, and the client id under which its commands are numbered. `None` without a token.
    player: Option<(Player, ClientId)>,
    credential: Option<Credential>,
    caller: CallerId,
    from: ClientAddr,
    viewer: ViewerId,
    seen: SeenSlots,
    seen_at_hello: Arc<wire::Session>,
    /// The version of the rules that the client has.
    rules: u32,
    new_rules: Arc<Notify>,
    mailbox: Arc<Mailbox>,
    events: Events,
    /// Boxed, because most sessions follow none.
    subscriptions: Option<Box<Subscriptions>>,
    messages: RateLimit,
    cheer_reads: RateLimit,
    event_reads: (RateLimit, Arc<Semaphore>),
    is_throttled: bool,
    /// See [`Hello::quiet`].
    is_quiet: bool,
    /// See [`Hello::screen`].
    has_screen: bool,
    /// Whether a message was queued since the mailbox was last polled. The held frames follow that message.
    has_written: bool,
    /// The `request` messages without a response.
    tunnelled: usize,
    /// The charge for a large answer, until it is flushed.
    unsent: Option<Box<Unsent>>,
    last_command: Instant,
    last_received: Instant,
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
    let Hello { client: instance, token, mut seen, renews, follows, resumes, quiet, screen, moves, .. } = tokio::select! {
        hello = hello::read(socket) => hello?,
        () = greeting.revoked() => return Err(Close::displaced("sockets")),
    };
    // Released clients do not send `resumes`.
    let arrival = if !moves && (resumes || !seen.is_empty()) { Arrival::Resuming } else { Arrival::Newcomer };
    shared.admission.admit(arrival).map_err(Close::unavailable)?;
    // Until then, the cluster's feature level and its recoveries are not known either.
    shared.auth.require_current_gate().map_err(Close::unavailable)?;

    let mut recoveries = shared.auth.births.recoveries().clone();
    // Clients drop what they hold when this name changes.
    let cluster = match *recoveries.borrow_and_update() {
        0 => shared.cluster.id.to_string(),
        count => format!("{}+{count}", shared.cluster.id),
    };
    let mut events = interruptions(viewer, shared.handover.clone(), recoveries);
    let credential = match &token {
        Some(token) => Some(
            Credential::verify(&shared.token_checks, token, renews, &mut events)
                .await
                .map_err(Close::unauthenticated)?,
        ),
        None => None,
    };
    let player = credential.as_ref().map(Credential::player);
    let caller = player.map_or(greeting.caller(), CallerId::Player);
    let permit = if moves {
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
        Ok::<_, Problem>((client.player(player.as_str())?, idempotency::for_instance(player, &instance)))
    };
    let player = player.map(numbered).transpose().map_err(Close::refused)?;
    let (mut seen_at_hello, mut seen_slots) = (wire::Session::default(), SeenSlots::new(viewer));
    seen.truncate(MAX_SEEN);
    for (shard, slot) in seen {
        seen_at_hello.saw(ShardId(shard), Slot(slot));
        seen_slots.add(&shared.hub, ShardId(shard), Slot(slot)).await;
    }

    let mut session = Session {
        shared: shared.clone(),
        client,
        player,
        caller,
        from,
        viewer,
        seen: seen_slots,
        seen_at_hello: Arc::new(seen_at_hello),
        rules: rules.version,
        new_rules: Arc::default(),
        mailbox: Arc::default(),
        credential,
        events,
        subscriptions: None,
        messages: RateLimit::new(MESSAGES_PER_S),
        cheer_reads: RateLimit::new(CHEER_READS_PER_S),
        event_reads: (RateLimit::new(EVENT_READS_PER_S), Arc::new(Semaphore::new(MAX_EVENT_READS))),
        is_throttled: false,
        is_quiet: quiet,
        has_screen: screen,
        has_written: false,
        tunnelled: 0,
        unsent: None,
        last_command: Instant::now(),
        last_received: Instant::now(),
        malformed: 0,
    };
    session.join(&follows).await;
    Ok((Box::new(session), permit))
}

/// The events that end a session.
fn interruptions(
    viewer: ViewerId,
    mut handover: watch::Receiver<Option<Handover>>,
    mut recoveries: watch::Receiver<u32>,
) -> Events {
    let events = Events::default();
    events.add(async move {
        tokio::select! {
            Ok(()) = recoveries.changed() => Event::Recovery,
            turn = handover.wait_for(Option::is_some).map(|it| Some((*it.ok()?)?.turn_of(viewer.0))) => Event::Handover(turn),
        }
    });
    events
}

impl Session {
    /// Joins the hub, and subscribes to what the client follows.
    async fn join(&mut self, words: &[String]) {
        let is_followed = |word: &str| words.iter().any(|given| given == word);
        let follows =
            Follows { cheers: is_followed("cheers"), documents: is_followed("documents"), is_quiet: self.is_quiet };
        self.shared.hub.join(self.viewer, self.caller, self.mailbox.clone(), follows).await;

        let Some(name) = self.player.as_ref().map(|(player, _)| player.name()) else { return };
        if is_followed("news") {
            self.events.follow(follows::news(self.shared.inboxes.open(&name)));
        }
        if is_followed("me")
            && let Some(client) = self.shared.cluster.watch_link.client().await
            && let Ok(player) = client.player(name.as_str())
        {
            self.events.follow(follows::me(client, self.shared.auth.gate.clone(), &player, self.new_rules.clone()));
        }
    }

    async fn serve(&mut self, socket: &mut Socket) -> Result<Infallible, Close> {
        self.keep_alive(socket);
        loop {
            match poll_fn(|cx| self.poll_step(socket, cx)).await {
                Step::Receive(received) => self.receive(socket, received?).await?,
                Step::React(event) => self.react(socket, event).await?,
                Step::Deliver(Some(delivery)) => self.deliver(socket, delivery).await?,
                Step::Deliver(None) if self.mailbox.is_displaced() => return Err(Close::displaced("watched blocks")),
                Step::Deliver(None) => return Err(Close::with(CloseCode::Away, Problem::stopping())),
                Step::Flush => {
                    socket.flush().await?;
                    self.unsent = None;
                }
            }
        }
    }

    /// Writes only when nothing else is ready, so that one system call carries several messages. Frames come last: for a slow client they
    /// are always ready, whereas its messages have a rate limit.
    fn poll_step(&mut self, socket: &mut Socket, cx: &mut Context<'_>) -> Poll<Step> {
        self.has_written |= socket.has_queued();
        Poll::Ready(if socket.must_flush() {
            Step::Flush
        } else if let Poll::Ready(Some(event)) = self.events.poll_next(cx) {
            Step::React(event)
        } else if !self.is_throttled
            && let Poll::Ready(received) = socket.poll_next(cx)
        {
            Step::Receive(received)
        } else if let Poll::Ready(delivery) = self.mailbox.poll_take(cx, std::mem::take(&mut self.has_written)) {
            Step::Deliver(delivery)
        } else if socket.has_queued() {
            Step::Flush
        } else {
            return Poll::Pending;
        })
    }

    /// Pings if nothing else was sent for a while. One timer serves this and the client's time-out, and traffic does not reset it.
    fn keep_alive(&self, socket: &mut Socket) {
        let interval = self.shared.idle_timeout / PINGS_PER_IDLE_TIMEOUT;
        if socket.last_sent().elapsed() >= interval {
            socket.queue_ping();
        }

        let next = (socket.last_sent() + interval).min(self.last_received + self.shared.idle_timeout);
        self.events.add(sleep_until(next).map(|()| Event::IdleCheck));
    }

    async fn receive(&mut self, socket: &mut Socket, received: Received) -> Result<(), Close> {
        if !matches!(received, Received::Echo) {
            self.last_received = Instant::now();
        }
        if let Err(wait_ms) = self.messages.take(1) {
            self.is_throttled = true;
            self.events.add(sleep(Duration::from_millis(wait_ms)).map(|()| Event::Unthrottled));
        }
        let Received::Message(bytes) = received else { return Ok(()) };
        if let Some(credential) = &self.credential {
            credential.check_expiry().map_err(Close::unauthenticated)?;
        }
        let reply = match decode(&bytes) {
            Ok(decoded) => self.handle(decoded).await,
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
                    self.seen.add(&self.shared.hub, *shard, *slot).await;
                }
                self.charge_answer(socket.queue(&completion.answer));
            }
            Event::Responded(response) => {
                self.tunnelled -= 1;
                if let Some(response) = response {
                    socket.queue(&response);
                }
            }
            Event::Pushed(Some(message), rest) => {
                self.events.follow(rest);
                self.charge_answer(socket.queue(&message));
            }
            Event::Completed(None) | Event::Pushed(None, _) | Event::Nothing => {}
            Event::Displaced(resource) => return Err(Close::displaced(resource)),
            Event::IdleCheck if self.last_received.elapsed() >= self.shared.idle_timeout => {
                let silent = format!("silent for {} s: clients must ping", self.shared.idle_timeout.as_secs());
                return Err(Close::refused(Problem::new(Kind::Late, silent)));
            }
            Event::IdleCheck => self.keep_alive(socket),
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
            Event::Unthrottled => self.is_throttled = false,
            Event::Recovery => return Err(Close::unavailable(Problem::starting())),
            Event::Handover(Some(turn)) => self.events.add(sleep_until(turn).map(|()| Event::Handover(None))),
            Event::Handover(None) => return Err(Close::with(CloseCode::Away, Problem::stopping())),
        }
        Ok(())
    }

    fn charge_answer(&mut self, bytes: usize) {
        if bytes >= BYTES_PER_REQUEST {
            self.unsent = Some(Box::new(self.shared.limits.charge_answer(self.caller, bytes)));
        }
    }

    async fn deliver(&mut self, socket: &mut Socket, delivery: Delivery) -> Result<(), Close> {
        let (mut frames, rules) = (delivery.frames, self.client.rules());
        if rules.version != self.rules {
            self.rules = rules.version;
            frames.push(new_rules(&rules));
            self.new_rules.notify_one();
        }

        let bytes = socket.queue_with(|message| write_message(message, &frames));
        self.shared.meters.views.sent(bytes, delivery.since.map(|since| since.elapsed()));
        if delivery.behind {
            socket.flush().await?;
            self.shared.hub.drained(self.viewer).await;
        }
        Ok(())
    }

    /// Handles a message; returns the answer if there is one at once.
    async fn handle(&mut self, decoded: ToGateway) -> Option<FromGateway> {
        if let ToGateway::Listen(Listen { id, .. })
        | ToGateway::Events(ReadEvents { id, .. })
        | ToGateway::Cheers { id, .. } = decoded
            && let Some(refusal) = refused(id, self.shared.limits.check_answers(self.caller))
        {
            return Some(refusal);
        }

        match decoded {
            ToGateway::Ping { id } => {
                if self.is_quiet {
                    self.shared.hub.report_freshness(self.viewer).await;
                }
                Some(FromGateway::Pong { id, time_ms: self.client.time().0 })
            }
            ToGateway::Hello(_) => {
                let again = Problem::bad_request("`hello` was already sent");
                Some(FromGateway::Problem { id: None, problem: again.details() })
            }
            ToGateway::Look(look) => Some(Box::pin(self.look(&look)).await),
            ToGateway::Command(command) => refused(command.id, self.command(command)),
            ToGateway::Each(each) => refused(each.id, self.each(&each)),
            ToGateway::Request(request) => refused(request.id, self.request(request)),
            ToGateway::Follow(follow) => {
                refused(follow.id, self.subscribe(|all, client, events| all.follow(client, &follow.documents, events)))
            }
            ToGateway::Listen(listen) => {
                refused(listen.id, self.subscribe(|all, client, events| all.listen(client, &listen, events)))
            }
            ToGateway::Unlisten { id } => {
                self.subscriptions.as_mut()?.unlisten(id);
                None
            }
            ToGateway::Field(field) => {
                let work = requests::field(
                    self.shared.cluster.clone(),
                    self.shared.slow_log.clone(),
                    self.client.clone(),
                    self.seen_at_hello.clone(),
                    &field,
                );
                refused(field.id, self.spawn(work))
            }
            ToGateway::Cheer { id, x, y } => {
                let work = self.require_player().and_then(|(player, _)| {
                    self.shared.limits.charge_commands(player.name(), 1)?;
                    requests::cheer(player, id, (x, y))
                });
                refused(id, self.spawn(work))
            }
            ToGateway::Events(request) => {
                let (id, (rate, waiting)) = (request.id, &mut self.event_reads);
                let permit = rate.take(1).and_then(|()| waiting.clone().try_acquire_owned().map_err(|_| 1_000));
                let token = self.credential.as_ref().map(|credential| credential.token().clone());
                let work = permit.map(|permit| {
                    requests::events(
                        self.shared.auth.clone(),
                        self.shared.queries.clone(),
                        self.caller,
                        (token, permit),
                        request,
                    )
                });
                let work = work.map_err(|wait_ms| Problem::too_many("this connection", wait_ms));
                // Long polls have a pool of their own.
                refused(id, work.and_then(|work| self.events.check_room(1).map(|()| self.events.spawn(work))))
            }
            ToGateway::Cheers { id, x, y, w, h } => {
                let allowed = self.cheer_reads.take(1).map_err(|wait_ms| Problem::too_many("this connection", wait_ms));
                let work = allowed.and_then(|()| requests::cheers(self.client.clone(), id, (x, y), (w, h)));
                refused(id, self.spawn(work))
            }
        }
    }

    async fn look(&mut self, look: &Look) -> FromGateway {
        self.seen.report(&self.shared.hub).await;
        let (shared, viewer) = (&self.shared, self.viewer);
        let screen = viewport::screen(look).filter(|_| self.has_screen);
        let seen = async {
            let (blocks, consistency) = (viewport::blocks(look)?, viewport::consistency(look.read.as_deref())?);
            let count = u32::try_from(blocks.len()).expect("a view has few blocks");
            let looked = shared.hub.look(viewer, View { consistency, blocks, screen }).await;
            looked.map(|()| count).map_err(|error| match error {
                ViewError::TooFast { retry_after_ms } => {
                    shared.meters.limited.increment(1);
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

    fn subscribe(
        &mut self,
        change: impl FnOnce(&mut Subscriptions, &Client, &Events) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        let client = self.shared.cluster.watch_link.try_client().ok_or_else(Problem::starting)?;
        let create = || Box::new(Subscriptions::new(self.shared.followed_documents.clone(), self.caller));
        change(self.subscriptions.get_or_insert_with(create), &client, &self.events)
    }

    fn request(&mut self, request: ApiRequest) -> Result<(), Problem> {
        if self.tunnelled >= tunnel::MAX_OPEN {
            return Err(Problem::too_many("this connection", 50));
        }

        // The handler holds permits, so it must go on while this session waits for a slow client.
        let task = tokio::spawn(LogContext::inherit(self.shared.tunnel.clone().serve(request, self.from)));
        self.events.add(task.map(|response| Event::Responded(response.ok().map(Box::new))));
        self.tunnelled += 1;
        Ok(())
    }

    fn command(&mut self, Command { id, number, floor, r#do, x, y, words }: Command) -> Result<(), Problem> {
        self.each(&Each { id, number, floor, r#do, fields: vec![(x, y)], words })
    }

    /// Submits the command for every field. All are admitted, or none.
    fn each(&mut self, each: &Each) -> Result<(), Problem> {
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
        if each.words.version.is_some() && verb.arguments().contains(&api_json::Arguments::VERSION) && all.len() > 1 {
            return Err(Problem::bad_request("`version` belongs to one field: send a `command` for each"));
        }
        self.shared.limits.charge_commands(player.name(), all.len())?;
        self.shared.batches.request_numbers.record_numbers(player.name(), client, &all)?;
        self.events.check_room(all.len())?;

        let pause = self.last_received - std::mem::replace(&mut self.last_command, self.last_received);
        let may_wait = pause >= Duration::from_millis(pacing::BATCH_AFTER_PAUSE_MS);
        let batch = CommandBatch {
            context: self.shared.batches.clone(),
            rules,
            player: if may_wait { player.batched() } else { player },
            client,
            floor: RequestNo(floor),
            is_single: all.len() == 1,
        };
        batch.submit(id, all, &mut self.events);
        Ok(())
    }

    fn require_player(&self) -> Result<(Player, ClientId), Problem> {
        let hint = "send a token with `hello`: `POST /v1/players` gives a new player one";
        self.player.clone().ok_or_else(|| Problem::new(Kind::NoToken, hint))
    }

    /// Runs the work for a valid request in its own task, within the caller's share of the reads.
    fn spawn(
        &mut self,
        work: Result<impl Future<Output = Completion> + Send + 'static, Problem>,
    ) -> Result<(), Problem> {
        let work = work?;
        self.events.check_room(1)?;
        let permit = self.shared.limits.begin_read(self.caller)?;
        self.events.spawn(work.inspect(|_| drop(permit)));
        Ok(())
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
