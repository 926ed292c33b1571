//! Reads and follows a player's own state, which one shard has.

use super::{Player, ProgressReport, mismatched_answer};
use crate::client::ReadOptions;
use crate::error::Error;
use crate::subscriptions::Latest;
use client_proto::{Read, Success};
use std::cmp::Ordering;
use std::time::Duration;
use tokio::sync::watch;
use wire::Receipt;
use wire::records::{RecordQuery, RecordReply};
use world::{Document, Estate, PlayerState, PlayerView, Trade};

/// The pause after a failed read doubles from the first to the second, so that followers ask an overloaded shard less often.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// A player's own state, by the rules in force and the cluster's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlayerReport {
    /// The wallet; `None` until the player has registered, and once the account is deleted.
    pub wallet: Option<PlayerView>,
    /// Level, orders, camps and blocked names.
    pub progress: ProgressReport,
    /// The trades that the player is party to.
    pub trades: Vec<Trade>,
    /// Where the player has land, a moment after each change; `None` below feature level 4.
    pub estate: Option<Estate>,
    /// The player's documents, of the collections that the player may read.
    pub documents: Vec<Document>,
    /// How fresh this is, and where it comes from.
    pub receipt: Receipt,
}

/// These methods need nodes of version 0.4.0.
impl Player {
    /// Reads the player's wallet, progress, trades and estate from the player's shard alone.
    pub async fn state(&self, options: ReadOptions) -> Result<PlayerReport, Error> {
        let (state, receipt) = self.read_state(options).await?;
        Ok(self.state_report(&state, receipt))
    }

    /// Follows the player's state, which the nodes push.
    ///
    /// ```no_run
    /// # async fn show(player: client::Player) -> Result<(), client::Error> {
    /// let mut following = player.follow();
    /// loop {
    ///     println!("{:?}", following.next().await?.wallet);
    /// }
    /// # }
    /// ```
    pub fn follow(&self) -> Following {
        Following { player: self.clone(), updates: None, last: None }
    }

    async fn read_state(&self, options: ReadOptions) -> Result<(Box<PlayerState>, Receipt), Error> {
        if let Success::Record(record, receipt) =
            self.client.read(Read::Record(RecordQuery::Player(self.name)), options).await?
            && let RecordReply::Player(state) = *record
        {
            return Ok((Box::new(state), receipt));
        }
        Err(mismatched_answer())
    }

    fn state_report(&self, state: &PlayerState, receipt: Receipt) -> PlayerReport {
        // The log time of an idle shard stands still, but offers expire.
        let now = self.client.time().max(state.time);
        PlayerReport {
            wallet: state.wallet,
            progress: self.report(&state.progress),
            trades: state.trades.iter().map(|trade| Trade { state: trade.state_at(now), ..trade.clone() }).collect(),
            estate: state.estate.clone(),
            documents: state.documents.clone(),
            receipt,
        }
    }
}

/// A subscription to a player's state. Dropping it ends the subscription.
#[derive(Debug)]
pub struct Following {
    player: Player,
    updates: Option<watch::Receiver<Latest>>,
    last: Latest,
}

impl Following {
    /// The first call returns the state by a strong read, and each later one waits for a change. The state never goes back, but a slow
    /// caller skips some. It waits while the shard is unavailable, and cancelling loses nothing.
    pub async fn next(&mut self) -> Result<PlayerReport, Error> {
        loop {
            let (state, receipt) = match self.pushed().await {
                Some(pushed) => pushed,
                // Boxed, because a gateway holds this future for every player, and the read is usually needed once.
                None => Box::pin(self.subscribe()).await?,
            };

            let has_changed = self.last.as_ref().is_none_or(|(last, _)| state.differs_from(last));
            let (state, _) = self.last.insert((state, receipt));
            if has_changed {
                return Ok(self.player.state_report(state, receipt));
            }
        }
    }

    /// The last state again, by the current rules and time. The day's orders change without any change of the state.
    pub fn latest(&self) -> Option<PlayerReport> {
        self.last.as_ref().map(|(state, receipt)| self.player.state_report(state, *receipt))
    }

    /// The next pushed state that is later than the last; `None` if a strong read is needed instead.
    async fn pushed(&mut self) -> Latest {
        let (updates, (last, at)) = self.updates.as_mut().zip(self.last.as_ref())?;
        while updates.changed().await.is_ok() {
            // The subscription is shared, and may lag behind this follower's read.
            let Some((state, receipt)) = updates.borrow_and_update().clone() else { continue };
            let is_same_shard = receipt.shard == at.shard;
            match if is_same_shard { receipt.slot.cmp(&at.slot) } else { state.time.cmp(&last.time) } {
                Ordering::Greater => return Some((state, receipt)),
                Ordering::Equal if !is_same_shard && state.differs_from(last) => break,
                Ordering::Equal | Ordering::Less => {}
            }
        }

        self.unsubscribe();
        None
    }

    async fn subscribe(&mut self) -> Result<(Box<PlayerState>, Receipt), Error> {
        let (state, receipt) = self.read().await?;
        self.updates = Some(self.player.client.subscribers().follow(self.player.name, (receipt.shard, receipt.slot)));
        Ok((state, receipt))
    }

    fn unsubscribe(&mut self) {
        if let Some(updates) = self.updates.take() {
            self.player.client.subscribers().unfollow(self.player.name, updates);
        }
    }

    async fn read(&self) -> Result<(Box<PlayerState>, Receipt), Error> {
        let mut pause = MIN_PAUSE;
        loop {
            match self.player.read_state(ReadOptions::strong()).await {
                Err(Error::Unavailable { retry_after_ms, .. }) => {
                    tokio::time::sleep(pause + Duration::from_millis(retry_after_ms)).await;
                }
                result => return result,
            }
            pause = MAX_PAUSE.min(2 * pause);
        }
    }
}

impl Drop for Following {
    fn drop(&mut self) {
        self.unsubscribe();
    }
}
