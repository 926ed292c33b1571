//! The shared documents and the channels that one connection follows.

use super::allowance::{Allowance, exceeded};
use super::events::{Event, Events};
use super::follows::{self, Messages};
use crate::declarations::{known_channel, known_collection};
use crate::protocol::messages::Listen;
use crate::protocol::problem::{Kind, Problem};
use client::Client;
use futures_util::stream::{AbortHandle, StreamExt, abortable};
use shares::{CallerId, Pool};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use tokio::sync::oneshot;
use world::document::Reader;
use world::rules::logic::HolderKind;
use world::{ChannelAddress, ChannelHolder, ChunkId, CollectionName, DocumentKey, RuleBook};

/// The most documents, and the most channels.
const MAX_FOLLOWED: usize = 16;

pub struct Subscriptions {
    pool: Arc<Pool>,
    caller: CallerId,
    documents: BTreeMap<(CollectionName, DocumentKey), Subscription>,
    /// By the `id` of their `listen`.
    channels: BTreeMap<u32, Subscription>,
}

/// Dropping it ends the messages, and returns the permit.
struct Subscription {
    messages: AbortHandle,
    _release: oneshot::Sender<Infallible>,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.messages.abort();
    }
}

impl Subscriptions {
    pub fn new(pool: Arc<Pool>, caller: CallerId) -> Self {
        Self { pool, caller, documents: BTreeMap::new(), channels: BTreeMap::new() }
    }

    /// Follows these collections and keys, and no others. A refusal changes nothing.
    pub fn follow(
        &mut self,
        client: &Client,
        named: &[(String, String)],
        allowance: &Allowance,
        events: &Events,
    ) -> Result<(), Problem> {
        if named.len() > MAX_FOLLOWED {
            return Err(Problem::new(Kind::TooLarge, format!("a connection follows at most {MAX_FOLLOWED} documents")));
        }
        let parse = |(collection, key): &(String, String)| {
            Ok((
                known_collection(&client.rules(), HolderKind::Key, collection)?,
                key.parse().map_err(Problem::bad_request)?,
            ))
        };
        let wanted = named.iter().map(parse).collect::<Result<BTreeSet<_>, Problem>>()?;

        let new: Vec<_> = wanted.iter().copied().filter(|id| !self.documents.contains_key(id)).collect();
        if !new.is_empty() {
            allowance.subscriptions.take(u32::try_from(new.len()).unwrap_or(u32::MAX)).map_err(exceeded)?;
        }

        let mut begun = BTreeMap::new();
        for (collection, key) in new {
            let followed = client.follow_document(key, collection, self.reader())?;
            begun.insert((collection, key), self.begin(follows::document(collection, key, followed), events)?);
        }

        self.documents.retain(|id, _| wanted.contains(id));
        self.documents.append(&mut begun);
        Ok(())
    }

    /// Follows a channel, in place of the one that has had this `id`. A refusal changes nothing.
    pub fn listen(
        &mut self,
        client: &Client,
        listen: &Listen,
        allowance: &Allowance,
        events: &Events,
    ) -> Result<(), Problem> {
        if self.channels.len() >= MAX_FOLLOWED && !self.channels.contains_key(&listen.id) {
            return Err(Problem::new(
                Kind::TooLarge,
                format!("a connection listens to at most {MAX_FOLLOWED} channels"),
            ));
        }
        let channel = address(&listen.channel, &client.rules())?;
        allowance.subscriptions.take(1).map_err(exceeded)?;

        let followed = client.follow_channel(channel, listen.after, self.reader());
        let subscription = self.begin(follows::lines(listen.id, followed), events)?;
        self.channels.insert(listen.id, subscription);
        Ok(())
    }

    pub fn unlisten(&mut self, id: u32) {
        self.channels.remove(&id);
    }

    fn reader(&self) -> Reader {
        if let CallerId::Player(player) = self.caller { Reader::Player(player) } else { Reader::Public }
    }

    fn begin(&self, messages: Messages, events: &Events) -> Result<Subscription, Problem> {
        let full =
            || Problem::at_capacity("this node follows as many documents and channels as it may: use another node");
        let mut permit = self.pool.take(self.caller).ok_or_else(full)?;

        let (stream, messages) = abortable(messages);
        let (release, released) = oneshot::channel();
        events.follow(stream.boxed());
        events.add(async move {
            tokio::select! {
                () = permit.revoked() => Event::Displaced("followed documents"),
                _ = released => Event::Nothing,
            }
        });
        Ok(Subscription { messages, _release: release })
    }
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
