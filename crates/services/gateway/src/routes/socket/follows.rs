//! The messages that a connection `follows`: the player's own state, notices of news, shared documents and channels.

use super::connection::Connection;
use crate::protocol::messages::{Pushed, PushedLines};
use crate::protocol::problem::{Kind, Problem};
use client::{Client, Error, FollowedChannel, FollowedDocument, Following, Player, Redaction};
use futures_util::StreamExt;
use futures_util::stream::{BoxStream, unfold};
use live_views::Inbox;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;
use world::{CollectionName, DocumentKey, Millis, PlayerName, Rejection};

/// The pause after a refusal, as by a node of an earlier release.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// The day's end is checked at least this often, because the world's time can jump.
const MAX_DAY_TIMER: Duration = Duration::from_mins(1);

/// A message is made when the connection is ready for it, so a slow client gets the latest state.
pub type Messages = BoxStream<'static, Pushed>;

pub fn news(inbox: Inbox) -> Messages {
    unfold(inbox, |mut inbox| async { Some((Pushed::News { pushed: inbox.next().await? }, inbox)) }).boxed()
}

pub fn document(collection: CollectionName, key: DocumentKey, followed: FollowedDocument) -> Messages {
    let next = move |mut followed: Box<FollowedDocument>| async move {
        loop {
            match followed.next().await {
                Ok(read) => {
                    let document = api_json::SharedDocument::new(collection, key, read.document.as_ref());
                    return Some((Pushed::Document(Box::new(document)), followed));
                }
                Err(error) => {
                    tracing::debug!(%collection, %error, "cannot follow a document");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    };
    unfold(Box::new(followed), next).boxed()
}

/// The messages end with a problem if the client may not read the channel.
pub fn lines(id: u32, followed: FollowedChannel) -> Messages {
    let next = move |followed: Option<Box<FollowedChannel>>| async move {
        let mut followed = followed?;
        loop {
            match followed.next().await {
                Ok(lines) => {
                    let pushed = PushedLines { id, lines: lines.into() };
                    return Some((Pushed::Lines(Box::new(pushed)), Some(followed)));
                }
                Err(error @ Error::Rejected(Rejection::ChannelForbidden { .. }, _)) => {
                    let problem = Box::new(Problem::new(Kind::NotAllowed, error).details());
                    return Some((Pushed::Problem { id, problem }, None));
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot follow a channel");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    };
    unfold(Some(Box::new(followed)), next).boxed()
}

pub fn me(client: Client, player: &Player, connection: Arc<Connection>) -> Messages {
    let state = OwnState { client, connection, name: player.name(), following: player.follow(), orders_until: None };
    unfold(Box::new(state), |mut state| async { Some((state.next().await, state)) }).boxed()
}

struct OwnState {
    client: Client,
    connection: Arc<Connection>,
    name: PlayerName,
    following: Following,
    orders_until: Option<Millis>,
}

impl OwnState {
    async fn next(&mut self) -> Pushed {
        loop {
            let report = tokio::select! {
                report = self.following.next() => report.map(Some),
                () = self.connection.new_rules.notified() => Ok(self.following.latest()),
                Some(()) = reached(&self.client, self.orders_until) => Ok(self.following.latest()),
            };

            match report {
                Ok(Some(mut report)) => {
                    Redaction(&*self.connection.shared.auth.gate).player(&mut report);
                    self.orders_until = report.progress.orders.first().map(|order| order.until);
                    if let Some(me) = api_json::Me::new(self.name, &report, &self.client.rules()) {
                        return Pushed::Me(Box::new(me));
                    }
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::debug!(player = %self.name, %error, "cannot follow a player");
                    sleep(RETRY_PAUSE).await;
                }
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
