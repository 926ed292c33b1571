//! The connected clients, and what each may ask.

use auth::{Subject, TokenKeys};
use bytes::Bytes;
use host::Mono;
use paxos::NodeId;
use shard::ConnId;
use std::collections::{HashMap, VecDeque};
use wire::client::{Hello, VERSION};
use wire::codec;
use wire::{
    Answer, AnswerBody, DirectoryAsk, Envelope, Greeting, Refusal, Request, RequestBody, Ticket, UpgradeOrder, Welcome,
};
use world::{FeatureLevel, Millis};

/// A connection without a greeting is closed after this, in microseconds.
const GREETED_WITHIN: u64 = 10_000_000;

/// Checks tokens, and remembers the subject of each connection.
#[derive(Debug)]
pub struct Clients {
    keys: TokenKeys,
    known: HashMap<ConnId, Option<Guest>>,
    /// Frames that could not be decoded.
    garbled: u64,
    /// Connections in order of arrival that still had to greet; some may have greeted or gone since.
    awaited: VecDeque<(Mono, ConnId)>,
}

/// A client that has greeted.
#[derive(Debug)]
struct Guest {
    subject: Subject,
    /// The highest feature level that it reads.
    reads: FeatureLevel,
    /// The node that it is near to, if it knew one before it came here.
    near: Option<NodeId>,
}

/// What to do with a client's frame.
#[derive(Debug)]
pub enum Received {
    /// The client said hello and may come in: greet it.
    Greet,
    /// Requests to carry out, and answers that refuse those that are not allowed.
    Requests(Vec<Request>, Vec<Answer>),
    /// Send this farewell, and close the connection for this reason.
    Goodbye(Bytes, String),
    /// Close the connection for this reason.
    Close(String),
}

impl Clients {
    /// No clients yet. `keys` verify their tokens.
    pub fn new(keys: TokenKeys) -> Self {
        Self { keys, known: HashMap::new(), garbled: 0, awaited: VecDeque::new() }
    }

    /// A new connection, which has proven nothing yet.
    pub fn up(&mut self, conn: ConnId, now: Mono) {
        self.known.insert(conn, None);
        self.awaited.push_back((now, conn));
    }

    /// The connections that have had time enough to greet, and have not: clients that prove nothing must not use up the connections that a
    /// node can take.
    pub fn overdue(&mut self, now: Mono) -> Vec<(ConnId, Received)> {
        let mut overdue = Vec::new();
        while let Some(&(since, conn)) = self.awaited.front()
            && now.since(since) >= GREETED_WITHIN
        {
            self.awaited.pop_front();
            if self.known.get(&conn).is_some_and(Option::is_none) {
                let reason = format!("no greeting came within {} s", GREETED_WITHIN / 1_000_000);
                overdue.push((conn, goodbye(reason)));
            }
        }
        overdue
    }

    /// The connection is gone.
    pub fn down(&mut self, conn: ConnId) {
        self.known.remove(&conn);
    }

    /// How many clients are connected.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// Whether no client is connected.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// The highest feature level that `conn` reads: it gets no answer that came with a later one.
    pub fn reads(&self, conn: ConnId) -> FeatureLevel {
        self.known.get(&conn).and_then(Option::as_ref).map_or(FeatureLevel::FIRST, |guest| guest.reads)
    }

    /// The node that `conn` is near to; `None` if that may be this one.
    pub fn near(&self, conn: ConnId) -> Option<NodeId> {
        self.known.get(&conn)?.as_ref()?.near
    }

    /// All connections.
    pub fn all(&self) -> impl Iterator<Item = ConnId> {
        self.known.keys().copied()
    }

    /// The clients that have greeted and read this feature level.
    pub fn reading(&self, level: FeatureLevel) -> Vec<ConnId> {
        let reads = |guest: &&Option<Guest>| guest.as_ref().is_some_and(|guest| guest.reads >= level);
        self.known.iter().filter(|(_, guest)| reads(guest)).map(|(conn, _)| *conn).collect()
    }

    /// The clients that have greeted and do not read this feature level.
    pub fn behind(&self, level: FeatureLevel) -> Vec<ConnId> {
        let behind = |guest: &&Option<Guest>| guest.as_ref().is_some_and(|guest| guest.reads < level);
        self.known.iter().filter(|(_, guest)| behind(guest)).map(|(conn, _)| *conn).collect()
    }

    /// How many frames could not be decoded.
    pub fn garbled(&self) -> u64 {
        self.garbled
    }

    /// Handles a frame from `conn`.
    pub fn receive(&mut self, conn: ConnId, frame: &[u8], now: Millis) -> Received {
        match self.known.get_mut(&conn) {
            None => Received::Close("this connection is closed".into()),
            Some(guest @ None) => {
                let hello = match Hello::decode(frame) {
                    Ok(hello) => hello,
                    Err(error) => {
                        self.garbled += 1;
                        return goodbye(format!("the first frame is {error}"));
                    }
                };
                if hello.version != VERSION {
                    return goodbye(format!("you speak version {}, this node speaks {VERSION}", hello.version));
                }
                match self.keys.verify(&hello.token, now) {
                    Ok(subject) => {
                        *guest = Some(Guest { subject, reads: hello.reads, near: hello.near });
                        Received::Greet
                    }
                    Err(error) => goodbye(error.to_string()),
                }
            }
            Some(Some(Guest { subject, .. })) => match Request::decode_list(frame) {
                Ok(requests) => {
                    let mut refused = Vec::new();
                    let allowed = requests.into_iter().filter_map(|request| match may(subject, &request.body) {
                        Ok(()) => Some(request),
                        Err(reason) => {
                            let body = AnswerBody::Refused(Refusal::NotAllowed { reason });
                            refused.push(Answer { id: request.id, body });
                            None
                        }
                    });
                    let allowed = allowed.collect();
                    Received::Requests(allowed, refused)
                }
                Err(error) => {
                    self.garbled += 1;
                    Received::Close(error.to_string())
                }
            },
        }
    }
}

/// The greeting for a client that may come in.
pub fn greet(welcome: Welcome) -> Bytes {
    codec::encode_named(&Greeting::Welcome(Box::new(welcome)))
}

fn goodbye(reason: String) -> Received {
    Received::Goodbye(codec::encode_named(&Greeting::Goodbye { version: VERSION, reason: reason.clone() }), reason)
}

/// Whether the subject may make this request. A player may give commands only as itself, and gets no reports.
fn may(subject: &Subject, body: &RequestBody) -> Result<(), String> {
    match (subject, body) {
        (Subject::LocalOperator, _)
        | (
            _,
            RequestBody::Read { .. } | RequestBody::Gather { .. } | RequestBody::Holdings(_) | RequestBody::Locate(_),
        )
        | (
            Subject::Gateway(_),
            RequestBody::Command { .. } | RequestBody::Bargain { .. } | RequestBody::Purchase { .. },
        )
        | (
            Subject::Gateway(_) | Subject::Observer,
            RequestBody::Node
            | RequestBody::Shards
            | RequestBody::Checksums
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
        (
            Subject::Observer,
            RequestBody::Command { .. }
            | RequestBody::Bargain { .. }
            | RequestBody::Purchase { .. }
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
            | RequestBody::Purchase { ticket: Ticket { player, .. }, .. },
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
        TokenKeys { cluster: transport::ClusterId(1), operator: key(), players: key() }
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
        assert_eq!(may(&gateway, &RequestBody::Command { shard, envelope }), Ok(()));
        assert_eq!(may(&gateway, &RequestBody::Shards), Ok(()));
        let change = RequestBody::Change { shard, change: wire::Change::Lead(paxos::NodeId(2)) };
        assert!(may(&gateway, &change).is_err());
    }

    #[test]
    fn a_client_that_does_not_greet_in_time_is_overdue_once() {
        let mut clients = Clients::new(keys());
        let [silent, gone, late] = [1, 2, 3].map(ConnId);
        clients.up(silent, Mono(0));
        clients.up(gone, Mono(0));
        clients.up(late, Mono(1));
        clients.down(gone);
        let overdue = |clients: &mut Clients, now| -> Vec<ConnId> {
            clients.overdue(Mono(now)).into_iter().map(|(conn, ..)| conn).collect()
        };
        assert_eq!(overdue(&mut clients, GREETED_WITHIN - 1), []);
        assert_eq!(overdue(&mut clients, GREETED_WITHIN), [silent]);
        assert_eq!(overdue(&mut clients, 2 * GREETED_WITHIN), [late]);
        assert_eq!(overdue(&mut clients, 9 * GREETED_WITHIN), []);
    }
}
