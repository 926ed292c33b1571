//! Turns the client's messages into changes of [`Follows`]. Each message names topics in a way of its own, which released clients rely on.

use super::{Follows, Topic};
use crate::declarations::{known_channel, known_collection};
use crate::protocol::messages::Listen;
use crate::protocol::problem::{Kind, Problem};
use crate::routes::socket::connection::Connection;
use std::collections::BTreeSet;
use std::sync::Arc;
use world::rules::logic::HolderKind;
use world::{ChannelAddress, ChannelHolder, ChunkId, RuleBook};

/// The most topics of one kind that a connection follows.
const MAX_OF_KIND: usize = 16;

impl Follows {
    /// Follows the topics that the `follows` of a `hello` names.
    pub async fn from_hello(connection: &Arc<Connection>, words: &[String]) -> Self {
        let named = [("news", Topic::News), ("me", Topic::Me)];
        let named = named.into_iter().filter(|(word, _)| words.iter().any(|given| given == word));
        let topics: Vec<_> = named.map(|(_, topic)| topic).collect();

        // A `hello` has no refusal for its words: they wait for a gateway that is starting, and are ignored without a token.
        if topics.contains(&Topic::Me) && connection.player.is_some() {
            connection.shared.cluster.watch_link.client().await;
        }
        let mut follows = Self::default();
        _ = follows.replace(connection, |_| false, topics);
        follows
    }

    /// Follows these collections and keys, and no other documents. Those that are followed already go on without a new message.
    pub fn follow(&mut self, connection: &Arc<Connection>, documents: &[(String, String)]) -> Result<(), Problem> {
        let rules = connection.watch_client()?.rules();
        check_count(documents.len(), "follows", "documents")?;
        let parse = |(collection, key): &(String, String)| {
            let collection = known_collection(&rules, HolderKind::Key, collection)?;
            Ok(Topic::Document(Box::new((collection, key.parse().map_err(Problem::bad_request)?))))
        };
        let wanted = documents.iter().map(parse).collect::<Result<BTreeSet<_>, Problem>>()?;

        let new =
            wanted.iter().filter(|topic| self.all.iter().all(|follow| follow.topic != **topic)).cloned().collect();
        self.replace(connection, |topic| matches!(topic, Topic::Document(_)) && !wanted.contains(topic), new)
    }

    /// Follows a channel, in place of the one that has had this `id`.
    pub fn listen(&mut self, connection: &Arc<Connection>, listen: &Listen) -> Result<(), Problem> {
        let Listen { id, ref channel, after } = *listen;
        connection.shared.limits.check_answers(connection.caller)?;
        let rules = connection.watch_client()?.rules();
        let others = self.all.iter().filter_map(|follow| listen_id(&follow.topic)).filter(|other| *other != id);
        check_count(others.count() + 1, "listens to", "channels")?;

        let new = Topic::Channel { id, address: Box::new(address(channel, &rules)?), after };
        self.replace(connection, |topic| listen_id(topic) == Some(id), vec![new])
    }

    pub fn unlisten(&mut self, id: u32) {
        self.end(|topic| listen_id(topic) == Some(id));
    }
}

/// Fails if a connection may not have `count` topics of one kind. `verb` and `kind` word the refusal.
fn check_count(count: usize, verb: &str, kind: &str) -> Result<(), Problem> {
    let too_many = || Problem::new(Kind::TooLarge, format!("a connection {verb} at most {MAX_OF_KIND} {kind}"));
    if count > MAX_OF_KIND { Err(too_many()) } else { Ok(()) }
}

fn listen_id(topic: &Topic) -> Option<u32> {
    if let Topic::Channel { id, .. } = topic { Some(*id) } else { None }
}

fn address(channel: &api_json::Channel, rules: &RuleBook) -> Result<ChannelAddress, Problem> {
    let holder = match (channel.chunk, &channel.key, &channel.player) {
        (Some([cx, cy]), None, None) => ChannelHolder::Chunk(ChunkId::new(cx, cy).map_err(Problem::bad_request)?),
        (None, Some(key), None) => ChannelHolder::Key(key.parse().map_err(Problem::bad_request)?),
        (None, None, Some(player)) => ChannelHolder::Player(player.parse().map_err(Problem::bad_request)?),
        _ => return Err(Problem::bad_request("a channel has exactly one of `chunk`, `key` and `player`")),
    };
    Ok(ChannelAddress { name: known_channel(rules, holder.kind(), &channel.name)?.name, holder })
}
