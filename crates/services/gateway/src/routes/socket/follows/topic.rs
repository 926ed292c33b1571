//! What a WebSocket can follow, and the messages that each topic becomes.

use crate::protocol::messages::{Pushed, PushedLines};
use crate::protocol::problem::{Kind, Problem};
use crate::routes::socket::connection::Connection;
use client::{Client, Error, FollowedChannel, FollowedDocument, Following};
use futures_util::stream::{BoxStream, StreamExt, unfold};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;
use world::document::Reader;
use world::{ChannelAddress, CollectionName, DocumentKey, Millis, PlayerName, Rejection};

/// The day's end is checked at least this often, because the world's time can jump.
const MAX_DAY_TIMER: Duration = Duration::from_mins(1);

/// A message is made when the connection is ready for it, so a slow client gets the latest state. After an error, the stream is polled again.
pub type Messages = BoxStream<'static, Result<Pushed, Error>>;

/// Keys are boxed, because nearly every session holds `Me` and `News`, which would otherwise be as large.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// The player's own state.
    Me,
    /// Notices that the event feed has news for the player.
    News,
    /// A shared document.
    Document(Box<(CollectionName, DocumentKey)>),
    /// The lines of a channel after the line `after`. The client has chosen the `id`, which their messages repeat.
    Channel { id: u32, address: Box<ChannelAddress>, after: u64 },
}

impl Topic {
    /// Whether the topic counts against the connection's rate and the caller's share. Those that a connection has only once are free.
    pub fn is_metered(&self) -> bool {
        match self {
            Self::Me | Self::News => false,
            Self::Document(_) | Self::Channel { .. } => true,
        }
    }

    /// The topic as the connection's caller may see it. The cluster is asked only when the stream is polled.
    pub fn messages(&self, connection: &Arc<Connection>) -> Result<Messages, Problem> {
        match self {
            Self::Me => me(connection),
            Self::News => news(connection),
            Self::Document(name) => document(connection, **name),
            Self::Channel { id, address, after } => lines(connection, *id, **address, *after),
        }
    }
}

fn news(connection: &Connection) -> Result<Messages, Problem> {
    let (player, _) = connection.require_player()?;
    let inbox = connection.shared.inboxes.open(&player.name());
    Ok(unfold(inbox, |mut inbox| async { Some((Ok(Pushed::News { pushed: inbox.next().await? }), inbox)) }).boxed())
}

fn document(connection: &Connection, (collection, key): (CollectionName, DocumentKey)) -> Result<Messages, Problem> {
    let followed = connection.watch_client()?.follow_document(key, collection, reader(connection))?;
    let next = move |mut followed: Box<FollowedDocument>| async move {
        let read = followed.next().await;
        let document = read.map(|read| api_json::SharedDocument::new(collection, key, read.document.as_ref()));
        Some((document.map(Box::new).map(Pushed::Document), followed))
    };
    Ok(unfold(Box::new(followed), next).boxed())
}

/// The messages end with a problem if the client may not read the channel.
fn lines(connection: &Connection, id: u32, address: ChannelAddress, after: u64) -> Result<Messages, Problem> {
    let followed = connection.watch_client()?.follow_channel(address, after, reader(connection));
    let next = move |followed: Option<Box<FollowedChannel>>| async move {
        let mut followed = followed?;
        Some(match followed.next().await {
            Ok(lines) => (Ok(Pushed::Lines(Box::new(PushedLines { id, lines: lines.into() }))), Some(followed)),
            Err(error @ Error::Rejected(Rejection::ChannelForbidden { .. }, _)) => {
                (Ok(Pushed::Problem { id, problem: Box::new(Problem::new(Kind::NotAllowed, error).details()) }), None)
            }
            Err(error) => (Err(error), Some(followed)),
        })
    };
    Ok(unfold(Some(Box::new(followed)), next).boxed())
}

fn reader(connection: &Connection) -> Reader {
    connection.player.as_ref().map_or(Reader::Public, |(player, _)| Reader::Player(player.name()))
}

fn me(connection: &Arc<Connection>) -> Result<Messages, Problem> {
    let (player, _) = connection.require_player()?;
    let name = player.name();
    let client = connection.watch_client()?;
    let following = client.player(name.as_str())?.follow();
    let state = Box::new(OwnState { connection: connection.clone(), client, name, following, orders_until: None });
    Ok(unfold(state, |mut state| async { Some((state.next().await, state)) }).boxed())
}

struct OwnState {
    connection: Arc<Connection>,
    client: Client,
    name: PlayerName,
    following: Following,
    orders_until: Option<Millis>,
}

impl OwnState {
    /// Levels and orders depend on the rules and on the day, so an unchanged state is sent again when either changes.
    async fn next(&mut self) -> Result<Pushed, Error> {
        loop {
            let report = tokio::select! {
                report = self.following.next() => Some(report?),
                () = self.connection.new_rules.notified() => self.following.latest(),
                Some(()) = reached(&self.client, self.orders_until) => self.following.latest(),
            };
            let Some(mut report) = report else { continue };

            self.connection.shared.auth.redaction().player(&mut report);
            self.orders_until = report.progress.orders.first().map(|order| order.until);
            if let Some(me) = api_json::Me::new(self.name, &report, &self.client.rules()) {
                return Ok(Pushed::Me(Box::new(me)));
            }
        }
    }
}

/// Waits until the world's time has reached `time`, if there is one.
async fn reached(client: &Client, time: Option<Millis>) -> Option<()> {
    while let left @ 1.. = time?.0.saturating_sub(client.time().0) {
        sleep(MAX_DAY_TIMER.min(Duration::from_millis(left))).await;
    }
    Some(())
}
