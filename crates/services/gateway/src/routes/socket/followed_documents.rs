//! The shared documents that one connection follows.

use super::events::{Event, Events};
use super::follows;
use crate::cluster::link::Link;
use crate::game_logic::collections::known_collection;
use crate::protocol::problem::{Kind, Problem};
use futures_util::stream::{AbortHandle, StreamExt, abortable};
use shares::{CallerId, Pool, RateLimit};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use tokio::sync::oneshot;
use world::document::Reader;
use world::rules::logic::HolderKind;
use world::{CollectionName, DocumentKey};

const MAX_FOLLOWED: usize = 16;
/// Each new document costs the cluster a read and a subscription.
const NEW_PER_S: u32 = 16;

pub struct FollowedDocuments {
    subscriptions: BTreeMap<(CollectionName, DocumentKey), Subscription>,
    new: RateLimit,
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

impl Default for FollowedDocuments {
    fn default() -> Self {
        Self { subscriptions: BTreeMap::new(), new: RateLimit::new(NEW_PER_S) }
    }
}

impl FollowedDocuments {
    /// Follows these collections and keys, and no others. A refusal changes nothing.
    pub fn replace(
        &mut self,
        link: &Link,
        pool: &Arc<Pool>,
        caller: CallerId,
        named: &[(String, String)],
        events: &Events,
    ) -> Result<(), Problem> {
        if named.len() > MAX_FOLLOWED {
            return Err(Problem::new(Kind::TooLarge, format!("a connection follows at most {MAX_FOLLOWED} documents")));
        }
        let client = link.try_client().ok_or_else(Problem::starting)?;
        let parse = |(collection, key): &(String, String)| {
            Ok((
                known_collection(&client.rules(), HolderKind::Key, collection)?,
                key.parse().map_err(Problem::bad_request)?,
            ))
        };
        let wanted = named.iter().map(parse).collect::<Result<BTreeSet<_>, Problem>>()?;

        let new: Vec<_> = wanted.iter().copied().filter(|id| !self.subscriptions.contains_key(id)).collect();
        if !new.is_empty() {
            let cost = u32::try_from(new.len()).unwrap_or(u32::MAX);
            self.new.take(cost).map_err(|wait_ms| Problem::too_many("this connection", wait_ms))?;
        }

        let reader = if let CallerId::Player(player) = caller { Reader::Player(player) } else { Reader::Public };
        let mut begun = BTreeMap::new();
        for (collection, key) in new {
            let full = || Problem::at_capacity("this node follows as many documents as it may: use another node");
            let mut permit = pool.take(caller).ok_or_else(full)?;
            let followed = client.follow_document(key, collection, reader)?;

            let (stream, messages) = abortable(follows::document(collection, key, followed));
            let (release, released) = oneshot::channel();
            events.follow(stream.boxed());
            events.add(async move {
                tokio::select! {
                    () = permit.revoked() => Event::Displaced("followed documents"),
                    _ = released => Event::Nothing,
                }
            });
            begun.insert((collection, key), Subscription { messages, _release: release });
        }

        self.subscriptions.retain(|id, _| wanted.contains(id));
        self.subscriptions.append(&mut begun);
        Ok(())
    }
}
