//! [`Player`]: the SDK's commands on behalf of one player.

mod following;
mod progress;
mod submit;

pub use following::{Following, PlayerReport};
pub use progress::ProgressReport;
pub use submit::{Reply, Submission};

use crate::client::{Client, ReadOptions};
use crate::driver::Operation;
use crate::error::Error;
use crate::service::Export;
use client_proto::{Read, Success};
use wire::{Cheered, Envelope, Receipt};
use world::document::Reader;
use world::{Cheer, FieldId, PlayerName, PlayerView, Trade};

/// Acts as one player. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Player {
    client: Client,
    name: PlayerName,
}

impl Player {
    pub(crate) fn new(client: Client, name: PlayerName) -> Self {
        Self { client, name }
    }

    /// See [`Client::batched`].
    #[doc(hidden)]
    #[must_use]
    pub fn batched(self) -> Self {
        Self::new(self.client.batched(), self.name)
    }

    /// The player's name.
    pub fn name(&self) -> PlayerName {
        self.name
    }

    /// Cheers a field. The nearest node accepts the cheer even if it is cut off, and the answer says how durable the cheer is. A player's
    /// cheer for a field counts once, so it is always safe to repeat.
    pub async fn cheer(&self, field: FieldId) -> Result<Cheered, Error> {
        let cheer = Envelope::Cheer(Cheer { field, player: self.name });
        match self.client.ask(Operation::Write(cheer, None)).await? {
            Success::Cheered(cheered) => Ok(cheered),
            _ => Err(mismatched_answer()),
        }
    }

    /// The player's wallet; `None` for a player who is not in the world. Only the player's own shard is asked.
    pub async fn wallet(&self, options: ReadOptions) -> Result<(Option<PlayerView>, Receipt), Error> {
        match self.client.read(Read::Wallet(self.name), options).await? {
            Success::Wallet { player, receipt } => Ok((player, receipt)),
            _ => Err(mismatched_answer()),
        }
    }

    /// The player's open trades, and the last ones that have ended.
    pub async fn trades(&self) -> Result<(Vec<Trade>, Receipt), Error> {
        self.read_trades(ReadOptions::usual()).await
    }

    /// For a gateway: the same, whatever level the shard has by default.
    #[doc(hidden)]
    pub async fn strong_trades(&self) -> Result<Vec<Trade>, Error> {
        Ok(self.read_trades(ReadOptions::strong()).await?.0)
    }

    async fn read_trades(&self, options: ReadOptions) -> Result<(Vec<Trade>, Receipt), Error> {
        match self.client.read(Read::Trades(self.name), options).await? {
            Success::Trades { mut trades, receipt } => {
                // The shard goes by its log time, which stands still while it is idle.
                let now = self.client.time();
                for trade in &mut trades {
                    trade.state = trade.state_at(now);
                }
                Ok((trades, receipt))
            }
            _ => Err(mismatched_answer()),
        }
    }

    /// Everything that the world holds about the player; `None` for a player who is not in the world.
    pub async fn export(&self) -> Result<Option<Export>, Error> {
        self.client.service().export_unaudited(self.name, Reader::Player(self.name), &self.client.history()).await
    }

    /// Begins to delete the player's account, which cannot be undone. A player's token must be one that does not expire.
    pub async fn delete_account(&self) -> Result<(), Error> {
        self.client.service().delete(self.name).await.map(drop)
    }
}

/// The error for an answer that does not fit the request.
pub(crate) fn mismatched_answer() -> Error {
    client_proto::mismatched_answer().into()
}
