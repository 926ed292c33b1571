//! Checks that a player's token is for the account that now has the name. After a restore or a recovery, another player may have it.

use super::link::Link;
use crate::protocol::problem::{Kind, Problem};
use quick_cache::sync::Cache;
use tokio::sync::watch;
use world::{Account, PlayerName};

/// Beyond this number, the accounts that are used least are read again.
const MAX_CONFIRMED: usize = 262_144;

/// An account that was found, and the recovery counter at that time. The entry is valid until the counter changes.
type Confirmed = (PlayerName, Option<u64>, u32);

#[derive(Debug)]
pub struct BirthChecks {
    link: Link,
    recoveries: watch::Receiver<u32>,
    confirmed: Cache<Confirmed, ()>,
}

impl BirthChecks {
    pub fn new(link: Link, recoveries: watch::Receiver<u32>) -> Self {
        Self { link, recoveries, confirmed: Cache::new(MAX_CONFIRMED) }
    }

    /// A number that grows when a recovery without a majority begins or ends.
    pub fn recoveries(&self) -> &watch::Receiver<u32> {
        &self.recoveries
    }

    /// Fails unless `player` has this account.
    pub async fn check(&self, (player, account): (PlayerName, Account)) -> Result<(), Problem> {
        let key = (player, account.birth.map(|birth| birth.0), *self.recoveries.borrow());
        if self.confirmed.get(&key).is_some() {
            return Ok(());
        }
        let client = self.link.try_client().ok_or_else(Problem::starting)?;
        if client.account(player).await? != Some(account) {
            let lost = format!(
                "since the world was restored, this token opens no account of {player}: sign in with a recovery code, or register"
            );
            return Err(Problem::new(Kind::BadToken, lost));
        }
        self.confirmed.insert(key, ());
        Ok(())
    }
}
