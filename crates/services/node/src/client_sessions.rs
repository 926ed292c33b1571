//! Client sessions: the handshake, and the token that authorizes each request of a connection.

use crate::authorization::authorize;
use crate::client_ids::IdSource;
use crate::clock::micros;
use crate::player_limits::{PlayerLimits, Rates};
use actions::MAX_REASON;
use auth::{Gate, Subject, Verified};
use bytes::Bytes;
use gateway::Unconfirmed;
use host::Mono;
use host::Now;
use paxos::NodeId;
use shard::ConnId;
use shares::{CallerId, Connections, Permit, Resource, Scarcity};
use std::collections::{HashMap, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use wire::RequestBody;
use wire::client::FIRST_INTERNAL_ID;
use wire::client::{Hello, VERSION};
use wire::codec;
use wire::{Answer, AnswerBody, ClientId, Greeting, Refusal, Request, Welcome};
use world::{Account, FeatureLevel, Millis, PlayerName};

/// A connection that sends no `Hello` within this time is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// The connections of players, and of clients that have yet to greet. The transport's further ones are for gateways, services and operators.
const MAX_SHARED: usize = 12_288;
/// They are fewer if the process has less memory than this for each: four times an unfinished frame.
const MEMORY_PER_CONNECTION: usize = 1 << 20;
/// Why a connection must give way.
pub const OVER_SHARE: &str = "this node is short of connections, and others hold fewer than this caller";

/// The session of each client connection; `None` until the client has authenticated.
#[derive(Debug)]
pub struct ClientSessions {
    gate: Arc<Gate>,
    /// The recovery counter, which grows when a recovery without a majority begins or ends.
    recoveries: u32,
    sessions: HashMap<ConnId, Option<Session>>,
    shares: Connections,
    permits: HashMap<ConnId, Permit>,
    /// Whether a permit may have been revoked since the last search.
    has_displaced: bool,
    limits: PlayerLimits,
    /// Frames that could not be decoded.
    bad_frames: u64,
    /// Connections that owe a `Hello`, in order of arrival. Some may have authenticated or closed since.
    awaiting_hello: VecDeque<(Mono, ConnId)>,
}

/// An authenticated client.
#[derive(Debug)]
pub struct Session {
    pub token: Verified,
    /// For the audit log: why an operator makes changes.
    pub reason: String,
    /// The highest feature level that the client can decode.
    level: FeatureLevel,
    /// The node nearest to the client, if the client knew one when it connected.
    near: Option<NodeId>,
    /// The id of the client's own commands, if it has named one.
    client: Option<ClientId>,
    /// Its requests for tokens that have no answer yet.
    token_requests: usize,
}

impl Session {
    fn player(&self) -> Option<PlayerName> {
        if let Subject::Player(player) = self.token.subject { Some(player) } else { None }
    }
}

/// What to do with a client's frame.
#[derive(Debug)]
pub enum Received {
    /// The client has authenticated: send the welcome.
    Greet,
    /// The client is authenticated once the player is found to have this account; see [`ClientSessions::admit`].
    CheckAccount((PlayerName, Account), Box<Session>),
    /// The authorized requests, and the refusals of the others.
    Requests(Vec<Request>, Vec<Answer>),
    /// Send this `Goodbye` frame, and close the connection for this reason.
    Goodbye(Bytes, String),
    /// Close the connection for this reason.
    Close(String),
}

impl ClientSessions {
    /// `gate` verifies the clients' tokens.
    pub fn new(gate: Arc<Gate>, rates: Rates, memory_limit: usize, scarcity: &Arc<Scarcity>) -> Self {
        Self {
            gate,
            recoveries: 0,
            sessions: HashMap::new(),
            shares: Connections::new(
                Resource::QUIC_CONNECTIONS,
                MAX_SHARED.min(memory_limit / MEMORY_PER_CONNECTION),
                scarcity,
            ),
            permits: HashMap::new(),
            has_displaced: false,
            limits: PlayerLimits::new(rates, scarcity.clone()),
            bad_frames: 0,
            awaiting_hello: VecDeque::new(),
        }
    }

    /// Registers a new, unauthenticated connection.
    pub fn up(&mut self, conn: ConnId, from: IpAddr, now: Mono) {
        self.has_displaced |= self.shares.is_full();
        self.permits.extend(self.shares.arrive(from).map(|permit| (conn, permit)));
        self.sessions.insert(conn, None);
        self.awaiting_hello.push_back((now, conn));
    }

    pub fn limits_mut(&mut self) -> &mut PlayerLimits {
        &mut self.limits
    }

    /// The connections that must give way to others. They are not served any more.
    pub fn take_displaced(&mut self) -> Vec<ConnId> {
        if !std::mem::take(&mut self.has_displaced) {
            return Vec::new();
        }
        let displaced = self.permits.extract_if(|_, permit| permit.is_revoked()).map(|(conn, _)| conn);
        displaced.inspect(|conn| _ = self.sessions.remove(conn)).collect()
    }

    /// The player whose own connection this is.
    pub fn player(&self, conn: ConnId) -> Option<PlayerName> {
        self.session(conn)?.player()
    }

    /// Whether the connection is known to be no player's.
    pub fn is_trusted(&self, conn: ConnId) -> bool {
        self.session(conn).is_some_and(|session| session.player().is_none())
    }

    pub fn is_gateway(&self, conn: ConnId) -> bool {
        self.session(conn).is_some_and(|session| matches!(session.token.subject, Subject::Gateway(_)))
    }

    /// A connection without a session may have been a player's.
    pub fn id_source(&self, conn: ConnId) -> IdSource {
        match self.session(conn) {
            Some(Session { token: Verified { subject: Subject::Gateway(_), .. }, client, .. }) => {
                IdSource::Gateway { own: *client }
            }
            Some(session) if session.player().is_none() => IdSource::Trusted,
            Some(_) | None => IdSource::Player,
        }
    }

    /// The connections whose `Hello` has timed out. Unauthenticated clients must not exhaust the node's connections.
    pub fn overdue(&mut self, now: Mono) -> Vec<(ConnId, Received)> {
        let mut overdue = Vec::new();
        while let Some(&(since, conn)) = self.awaiting_hello.front()
            && now.since(since) >= micros(HELLO_TIMEOUT)
        {
            self.awaiting_hello.pop_front();
            if self.sessions.get(&conn).is_some_and(Option::is_none) {
                let reason = format!("no greeting came within {} s", HELLO_TIMEOUT.as_secs());
                overdue.push((conn, goodbye(reason)));
            }
        }
        overdue
    }

    /// The connections whose tokens are no longer valid, each with the reason. They are not served any more.
    pub fn invalidated(&mut self, now: Millis) -> Vec<(ConnId, String)> {
        let check = |(conn, session): (&ConnId, &Option<Session>)| {
            // Such a request may have revoked the token itself, and its answer has the only successor.
            let session = session.as_ref().filter(|session| session.token_requests == 0)?;
            Some((*conn, self.gate.check(&session.token, now).err()?.to_string()))
        };
        let invalid: Vec<(ConnId, String)> = self.sessions.iter().filter_map(check).collect();
        for (conn, _) in &invalid {
            self.sessions.remove(conn);
        }
        invalid
    }

    /// Keeps the connection open until [`ClientSessions::end_token_request`], even if its token is revoked meanwhile.
    pub fn begin_token_request(&mut self, conn: ConnId) {
        if let Some(Some(session)) = self.sessions.get_mut(&conn) {
            session.token_requests += 1;
        }
    }

    pub fn end_token_request(&mut self, conn: ConnId) {
        if let Some(Some(session)) = self.sessions.get_mut(&conn) {
            session.token_requests -= 1;
        }
    }

    /// The session of an authenticated connection.
    pub fn session(&self, conn: ConnId) -> Option<&Session> {
        self.sessions.get(&conn)?.as_ref()
    }

    /// Forgets a closed connection.
    pub fn down(&mut self, conn: ConnId) {
        self.sessions.remove(&conn);
        self.permits.remove(&conn);
    }

    /// How many clients are connected.
    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    /// The highest feature level that `conn` can decode. It must not be sent answers of a later level.
    pub fn level(&self, conn: ConnId) -> FeatureLevel {
        self.sessions.get(&conn).and_then(Option::as_ref).map_or(FeatureLevel::FIRST, |session| session.level)
    }

    /// The node nearest to `conn`; `None` if that may be this node.
    pub fn near(&self, conn: ConnId) -> Option<NodeId> {
        self.sessions.get(&conn)?.as_ref()?.near
    }

    /// All connections.
    pub fn all(&self) -> impl Iterator<Item = ConnId> {
        self.sessions.keys().copied()
    }

    /// The authenticated clients that can decode `level`.
    pub fn at_level(&self, level: FeatureLevel) -> Vec<ConnId> {
        let reads = |session: &&Option<Session>| session.as_ref().is_some_and(|session| session.level >= level);
        self.sessions.iter().filter(|(_, session)| reads(session)).map(|(conn, _)| *conn).collect()
    }

    /// The authenticated clients that cannot decode `level`.
    pub fn below_level(&self, level: FeatureLevel) -> Vec<ConnId> {
        let behind = |session: &&Option<Session>| session.as_ref().is_some_and(|session| session.level < level);
        self.sessions.iter().filter(|(_, session)| behind(session)).map(|(conn, _)| *conn).collect()
    }

    /// How many frames could not be decoded.
    pub fn bad_frames(&self) -> u64 {
        self.bad_frames
    }

    /// Completes the authentication of `conn` with the result of its account's check.
    pub fn admit(&mut self, conn: ConnId, checked: Result<Session, Unconfirmed>) -> Received {
        match (self.sessions.get_mut(&conn), checked) {
            (Some(session @ None), Ok(authenticated)) => {
                if let Some((greeting, player)) = self.permits.remove(&conn).zip(authenticated.player()) {
                    self.has_displaced |= self.shares.is_full();
                    let Some(permit) = self.shares.settle(greeting, CallerId::Player(player)) else {
                        return Received::Close(OVER_SHARE.to_owned());
                    };
                    self.permits.insert(conn, permit);
                }
                *session = Some(authenticated);
                Received::Greet
            }
            (_, Err(Unconfirmed::Lost(reason))) => goodbye(reason),
            // After a goodbye the client would not try again.
            (_, Err(Unconfirmed::Unavailable(reason))) => Received::Close(reason),
            (_, Ok(_)) => Received::Close("this connection is closed, or has greeted twice".into()),
        }
    }

    /// Sets the recovery counter. Returns the players' connections if that has changed: their accounts may be lost.
    pub fn set_recoveries(&mut self, count: u32) -> Vec<ConnId> {
        let has_changed = std::mem::replace(&mut self.recoveries, count) != count;
        let is_player = |session: &Option<Session>| {
            matches!(session, Some(Session { token: Verified { subject: Subject::Player(_), .. }, .. }))
        };
        self.sessions.iter().filter(|(_, session)| has_changed && is_player(session)).map(|(conn, _)| *conn).collect()
    }

    /// Handles a frame from `conn`.
    pub fn receive(&mut self, conn: ConnId, frame: &[u8], now: Now) -> Received {
        let session = match self.sessions.get(&conn) {
            None => return Received::Close("this connection is closed".into()),
            Some(None) => return self.receive_hello(conn, frame, now.wall),
            Some(Some(session)) => session,
        };
        let mut requests = match Request::decode_list(frame) {
            Ok(requests) => requests,
            Err(error) => {
                self.bad_frames += 1;
                return Received::Close(error.to_string());
            }
        };

        let player = session.player();
        if requests.iter().any(is_play) {
            self.limits.note_caller(now.mono, player);
        }

        // The next sweep closes the connection. Until then, its requests are told why.
        let validity = self.gate.check(&session.token, now.wall).map_err(|error| error.to_string());
        let mut refused = Vec::new();
        requests.retain_mut(|request| {
            let allowed = validity.clone().and_then(|()| authorize(&self.gate, &session.token, request, now.wall));
            let admitted = match (allowed, player) {
                (Err(reason), _) => Err(Refusal::NotAllowed { reason }),
                (Ok(()), Some(player)) => self.limits.admit(now.mono, player, &request.body),
                (Ok(()), None) => return true,
            };
            admitted.map_err(|refusal| refused.push(Answer::new(request.id, AnswerBody::Refused(refusal)))).is_ok()
        });
        Received::Requests(requests, refused)
    }

    fn receive_hello(&mut self, conn: ConnId, frame: &[u8], now: Millis) -> Received {
        let hello = match Hello::decode(frame) {
            Ok(hello) => hello,
            Err(error) => {
                self.bad_frames += 1;
                return goodbye(format!("the first frame is {error}"));
            }
        };
        if hello.version != VERSION {
            return goodbye(format!("you speak version {}, this node speaks {VERSION}", hello.version));
        }
        let token = match self.gate.verify(&hello.token, now) {
            Ok(token) => token,
            Err(error) => return goodbye(error.to_string()),
        };

        let mut reason = hello.reason.unwrap_or_default();
        reason.truncate(reason.floor_char_boundary(MAX_REASON));
        let session =
            Session { token, reason, level: hello.reads, near: hello.near, client: hello.client, token_requests: 0 };
        match session.token.required_account(self.recoveries) {
            Some(account) => Received::CheckAccount(account, Box::new(session)),
            None => self.admit(conn, Ok(session)),
        }
    }
}

/// Whether somebody waits for the answer, unlike for that of a heartbeat or an audit.
fn is_play(request: &Request) -> bool {
    request.id < FIRST_INTERNAL_ID
        && (matches!(request.body, RequestBody::Write { .. }) || request.body.read().is_some())
}

/// Encodes the reply to a valid `Hello`.
pub fn greet(welcome: Welcome) -> Bytes {
    codec::encode_named(&Greeting::Welcome(Box::new(welcome)))
}

fn goodbye(reason: String) -> Received {
    Received::Goodbye(codec::encode_named(&Greeting::Goodbye { version: VERSION, reason: reason.clone() }), reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOME: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const NOW: Now = Now { mono: Mono(0), wall: Millis(0) };

    fn sessions(operator: &auth::TokenKey, memory_limit: usize) -> ClientSessions {
        let rates = Rates { commands_per_s: 50, requests_per_s: 500, is_command_rate_set: false };
        ClientSessions::new(gate(operator), rates, memory_limit, &Arc::default())
    }

    #[test]
    fn one_token_loses_its_connections_to_other_players_and_keeps_no_operator_out() {
        let key = key();
        let mut clients = sessions(&key, 4 * MEMORY_PER_CONNECTION);
        let mut conns = (0..).map(ConnId);
        let mut connect = |subject| {
            let token = key.issue(&auth::Token::new(transport::ClusterId(1), subject, Millis(0))).as_bytes().to_vec();
            let hello =
                Hello { version: VERSION, token, reads: FeatureLevel::NEWEST, near: None, reason: None, client: None };
            let conn = conns.next().unwrap();
            clients.up(conn, HOME, Mono(0));
            (
                matches!(clients.receive(conn, &codec::encode_named(&hello), NOW), Received::Greet),
                clients.take_displaced(),
            )
        };
        let player = |name| Subject::Player(PlayerName::new(name).unwrap());

        assert_eq!([(); 5].map(|()| connect(player("scrat")).0), [true, true, true, true, false]);
        assert_eq!(connect(Subject::LocalOperator), (true, vec![]));
        assert_eq!(connect(player("sid")), (true, vec![ConnId(0)]));
    }

    fn key() -> auth::TokenKey {
        auth::TokenKey::create().expect("a key")
    }

    fn gate(operator: &auth::TokenKey) -> Arc<Gate> {
        let current = auth::PublicKeys { operator: operator.public(), players: key().public() };
        Arc::new(Gate::new(auth::TokenKeys {
            cluster: transport::ClusterId(1),
            current,
            retiring: None,
            former: Vec::new(),
        }))
    }

    #[test]
    fn a_revoked_connection_stays_open_until_its_request_for_a_token_is_answered() {
        let key = key();
        let token = key.issue(&auth::Token::new(transport::ClusterId(1), Subject::Observer, Millis(0)));
        let hello = Hello {
            client: None,
            version: VERSION,
            token: token.as_bytes().to_vec(),
            reads: FeatureLevel::NEWEST,
            near: None,
            reason: None,
        };
        let mut clients = sessions(&key, usize::MAX);
        clients.up(ConnId(1), HOME, Mono(0));
        clients.receive(ConnId(1), &codec::encode_named(&hello), NOW);

        clients.begin_token_request(ConnId(1));
        clients
            .gate
            .enforce([world::access::AccessRecord { seq: 1, entry: world::access::AccessEntry::Token(token.id()) }]);
        assert_eq!(clients.invalidated(Millis(0)), []);
        clients.end_token_request(ConnId(1));
        assert_eq!(clients.invalidated(Millis(0)).len(), 1);
    }

    #[test]
    fn a_client_that_does_not_greet_in_time_is_overdue_once() {
        let mut clients = sessions(&key(), usize::MAX);
        let [silent, gone, late] = [1, 2, 3].map(ConnId);
        clients.up(silent, HOME, Mono(0));
        clients.up(gone, HOME, Mono(0));
        clients.up(late, HOME, Mono(1));
        clients.down(gone);
        let overdue = |clients: &mut ClientSessions, now| -> Vec<ConnId> {
            clients.overdue(Mono(now)).into_iter().map(|(conn, ..)| conn).collect()
        };
        assert_eq!(overdue(&mut clients, micros(HELLO_TIMEOUT).0 - 1), []);
        assert_eq!(overdue(&mut clients, micros(HELLO_TIMEOUT).0), [silent]);
        assert_eq!(overdue(&mut clients, 2 * micros(HELLO_TIMEOUT).0), [late]);
        assert_eq!(overdue(&mut clients, 9 * micros(HELLO_TIMEOUT).0), []);
    }
}
