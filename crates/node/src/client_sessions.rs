//! Client sessions: the handshake, token verification, and authorization of each request.

use crate::clock::micros;
use auth::{Subject, TokenKeys};
use bytes::Bytes;
use gateway::Unconfirmed;
use host::Mono;
use paxos::NodeId;
use shard::ConnId;
use std::collections::{HashMap, VecDeque};
use std::time::Duration;
use wire::client::{FIRST_INTERNAL_ID, Hello, VERSION};
use wire::codec;
use wire::{
    Answer, AnswerBody, DirectoryAsk, Envelope, Greeting, Refusal, Request, RequestBody, Ticket, UpgradeOrder, Welcome,
};
use world::{Account, Cheer, FeatureLevel, Millis, PlayerName};

/// A connection that sends no `Hello` within this time is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

/// The session of each client connection; `None` until the client has authenticated.
#[derive(Debug)]
pub struct ClientSessions {
    keys: TokenKeys,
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
    subject: Subject,
    /// The highest feature level that the client can decode.
    level: FeatureLevel,
    /// The node nearest to the client, if the client knew one when it connected.
    near: Option<NodeId>,
}

/// What to do with a client's frame.
#[derive(Debug)]
pub enum Received {
    /// The client has authenticated: send the welcome.
    Greet,
    /// The client is authenticated once the player is found to have this account; see [`ClientSessions::admit`].
    CheckAccount((PlayerName, Account), Session),
    /// The authorized requests, and the refusals of the others.
    Requests(Vec<Request>, Vec<Answer>),
    /// Send this `Goodbye` frame, and close the connection for this reason.
    Goodbye(Bytes, String),
    /// Close the connection for this reason.
    Close(String),
}

impl ClientSessions {
    /// `keys` verify the clients' tokens.
    pub fn new(keys: TokenKeys) -> Self {
        Self { keys, recoveries: 0, sessions: HashMap::new(), bad_frames: 0, awaiting_hello: VecDeque::new() }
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
        let is_player =
            |session: &Option<Session>| matches!(session, Some(Session { subject: Subject::Player(_), .. }));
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
                match self.keys.verify(&hello.token, now) {
                    Ok(verified) => {
                        let account = verified.required_account(self.recoveries);
                        let authenticated = Session { subject: verified.subject, level: hello.reads, near: hello.near };
                        if let Some(account) = account {
                            return Received::CheckAccount(account, authenticated);
                        }
                        *session = Some(authenticated);
                        Received::Greet
                    }
                    Err(error) => goodbye(error.to_string()),
                }
            }
            Some(Some(Session { subject, .. })) => match Request::decode_list(frame) {
                Ok(mut requests) => {
                    let mut refused = Vec::new();
                    requests.retain(|request| {
                        let verdict =
                            authorize(subject, &request.body).and_then(|()| authorize_id(subject, request.id));
                        let Err(reason) = verdict else { return true };
                        refused.push(Answer::new(request.id, AnswerBody::Refused(Refusal::NotAllowed { reason })));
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

/// Requests with internal ids are missing from the metrics and from the audit, so a player may not use them.
fn authorize_id(subject: &Subject, id: u64) -> Result<(), String> {
    if matches!(subject, Subject::Player(_)) && id >= FIRST_INTERNAL_ID {
        return Err(format!("request ids from {FIRST_INTERNAL_ID} on are reserved for the cluster's tools"));
    }
    Ok(())
}

/// Checks that the subject may make this request. A player may send commands only as itself, and gets no reports.
fn authorize(subject: &Subject, body: &RequestBody) -> Result<(), String> {
    match (subject, body) {
        (Subject::LocalOperator, _)
        | (Subject::Archiver, RequestBody::Backup(_))
        | (
            _,
            RequestBody::Read { .. } | RequestBody::Gather { .. } | RequestBody::Holdings(_) | RequestBody::Locate(_),
        )
        | (
            Subject::Gateway(_),
            RequestBody::Command { .. }
            | RequestBody::Bargain { .. }
            | RequestBody::Purchase { .. }
            | RequestBody::Cheer(_),
        )
        | (
            Subject::Gateway(_) | Subject::Observer | Subject::Archiver,
            RequestBody::Node
            | RequestBody::Shards
            | RequestBody::Checksums
            | RequestBody::Audit
            | RequestBody::Upgrade(UpgradeOrder::Status)
            | RequestBody::Directory(
                DirectoryAsk::Jobs
                | DirectoryAsk::Plan
                | DirectoryAsk::Why(_)
                | DirectoryAsk::Regions
                | DirectoryAsk::Rules
                | DirectoryAsk::Policy
                | DirectoryAsk::ApplyPolicy { dry_run: true, .. },
            ),
        ) => Ok(()),
        (_, RequestBody::Backup(_)) => {
            Err("this token may not copy the world: `icefarm cluster token --backup` makes one that may".to_owned())
        }
        (_, RequestBody::Recovery(_)) => Err("only an operator may recover a cluster".to_owned()),
        (
            Subject::Observer | Subject::Archiver,
            RequestBody::Command { .. }
            | RequestBody::Bargain { .. }
            | RequestBody::Purchase { .. }
            | RequestBody::Cheer(_)
            | RequestBody::Change { .. }
            | RequestBody::Upgrade(_)
            | RequestBody::Directory(_),
        ) => {
            Err("this token can read everything and change nothing: ask the cluster's operator for another".to_owned())
        }
        (Subject::Gateway(node), RequestBody::Upgrade(_)) => {
            Err(format!("this token belongs to the gateway of {node}: only an operator may change the feature level"))
        }
        (Subject::Gateway(node), RequestBody::Change { .. } | RequestBody::Directory(_)) => Err(format!(
            "this token belongs to the gateway of {node}: only an operator may change which nodes hold the shards"
        )),
        (
            Subject::Player(name),
            RequestBody::Command { envelope: Envelope { player, .. }, .. }
            | RequestBody::Bargain { ticket: Ticket { player, .. }, .. }
            | RequestBody::Purchase { ticket: Ticket { player, .. }, .. }
            | RequestBody::Cheer(Cheer { player, .. }),
        ) => {
            if player == name {
                Ok(())
            } else {
                Err(format!("this token is {name}'s: it cannot give commands as {player}"))
            }
        }
        (Subject::Player(name), RequestBody::Change { .. }) => {
            Err(format!("this token is {name}'s: only an operator may change who takes part in a shard"))
        }
        (
            Subject::Player(name),
            RequestBody::Node
            | RequestBody::Shards
            | RequestBody::Checksums
            | RequestBody::Audit
            | RequestBody::Upgrade(_)
            | RequestBody::Directory(_),
        ) => Err(format!("this token is {name}'s: only an operator may ask for reports")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys() -> TokenKeys {
        let key = || auth::TokenKey::create().expect("a key").public();
        TokenKeys { cluster: transport::ClusterId(1), operator: key(), players: key(), former: Vec::new() }
    }

    #[test]
    fn a_gateway_commands_for_any_player_and_changes_nothing_else() {
        let gateway = Subject::Gateway(paxos::NodeId(2));
        let (shard, player) = (placement::ShardId(1), "scrat".parse().expect("a name"));
        let envelope = wire::Envelope {
            client: wire::ClientId(1),
            number: wire::RequestNo(1),
            floor: wire::RequestNo(1),
            deadline: Millis(1),
            player,
            command: world::Command::Register,
        };
        assert_eq!(authorize(&gateway, &RequestBody::Command { shard, envelope }), Ok(()));
        assert_eq!(authorize(&gateway, &RequestBody::Shards), Ok(()));
        let change = RequestBody::Change { shard, change: wire::Change::Lead(paxos::NodeId(2)) };
        assert!(authorize(&gateway, &change).is_err());
    }

    #[test]
    fn a_client_that_does_not_greet_in_time_is_overdue_once() {
        let mut clients = ClientSessions::new(keys());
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
