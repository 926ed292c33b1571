//! Client sessions: the handshake, and the token that authorizes each request of a connection.

use crate::authorization::authorize;
use crate::clock::micros;
use crate::edit_limit::EditLimit;
use actions::MAX_REASON;
use auth::{Gate, Subject, Verified};
use bytes::Bytes;
use gateway::Unconfirmed;
use host::Mono;
use paxos::NodeId;
use shard::ConnId;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use wire::client::{Hello, VERSION};
use wire::codec;
use wire::{Answer, AnswerBody, Greeting, Refusal, Request, Welcome};
use world::{Account, FeatureLevel, Millis, PlayerName};

/// A connection that sends no `Hello` within this time is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

/// The session of each client connection; `None` until the client has authenticated.
#[derive(Debug)]
pub struct ClientSessions {
    gate: Arc<Gate>,
    /// The recovery counter, which grows when a recovery without a majority begins or ends.
    recoveries: u32,
    sessions: HashMap<ConnId, Option<Session>>,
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
    edits: EditLimit,
    /// Its requests for tokens that have no answer yet.
    token_requests: usize,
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
    pub fn new(gate: Arc<Gate>) -> Self {
        Self { gate, recoveries: 0, sessions: HashMap::new(), bad_frames: 0, awaiting_hello: VecDeque::new() }
    }

    /// Registers a new, unauthenticated connection.
    pub fn up(&mut self, conn: ConnId, now: Mono) {
        self.sessions.insert(conn, None);
        self.awaiting_hello.push_back((now, conn));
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
    pub fn receive(&mut self, conn: ConnId, frame: &[u8], now: Millis) -> Received {
        match self.sessions.get_mut(&conn) {
            None => Received::Close("this connection is closed".into()),
            Some(session @ None) => {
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
                match self.gate.verify(&hello.token, now) {
                    Ok(verified) => {
                        let account = verified.required_account(self.recoveries);
                        let mut reason = hello.reason.unwrap_or_default();
                        reason.truncate(reason.floor_char_boundary(MAX_REASON));
                        let authenticated = Session {
                            token: verified,
                            reason,
                            level: hello.reads,
                            near: hello.near,
                            edits: EditLimit::default(),
                            token_requests: 0,
                        };
                        if let Some(account) = account {
                            return Received::CheckAccount(account, Box::new(authenticated));
                        }
                        *session = Some(authenticated);
                        Received::Greet
                    }
                    Err(error) => goodbye(error.to_string()),
                }
            }
            Some(Some(Session { token, edits, .. })) => match Request::decode_list(frame) {
                Ok(mut requests) => {
                    // The next sweep closes the connection. Until then, its requests are told why.
                    let (validity, mut refused) =
                        (self.gate.check(token, now).map_err(|error| error.to_string()), Vec::new());
                    requests.retain_mut(|request| {
                        let verdict = validity.clone().and_then(|()| authorize(&self.gate, token, request, now));
                        let refusal = match verdict {
                            Err(reason) => Refusal::NotAllowed { reason },
                            Ok(()) if !matches!(token.subject, Subject::Player(_)) => return true,
                            Ok(()) => match edits.admit(&request.body) {
                                Ok(()) => return true,
                                Err(refusal) => refusal,
                            },
                        };
                        refused.push(Answer::new(request.id, AnswerBody::Refused(refusal)));
                        false
                    });
                    Received::Requests(requests, refused)
                }
                Err(error) => {
                    self.bad_frames += 1;
                    Received::Close(error.to_string())
                }
            },
        }
    }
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
            version: VERSION,
            token: token.as_bytes().to_vec(),
            reads: FeatureLevel::NEWEST,
            near: None,
            reason: None,
        };
        let mut clients = ClientSessions::new(gate(&key));
        clients.up(ConnId(1), Mono(0));
        clients.receive(ConnId(1), &codec::encode_named(&hello), Millis(0));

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
        let mut clients = ClientSessions::new(gate(&key()));
        let [silent, gone, late] = [1, 2, 3].map(ConnId);
        clients.up(silent, Mono(0));
        clients.up(gone, Mono(0));
        clients.up(late, Mono(1));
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
