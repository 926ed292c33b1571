//! Chooses a new player's name so that the wallet is at home in a region: `Anna` becomes `Anna.4821`.

use super::Accounts;
use crate::protocol::problem::Problem;
use client::{Client, LocalBuckets};
use names::{InvalidName, Tagger};
use std::collections::BTreeSet;
use world::{Bucket, PlayerName};

/// The region for the wallet of a player who enters here without naming one; `None` if such a name gets no tag.
pub fn default_region(accounts: &Accounts) -> Option<String> {
    accounts.settings().accounts.has_local_wallets.then(|| accounts.cluster.region.clone())
}

/// The tagged names that one new player could get.
pub struct LocalNames<'a> {
    accounts: &'a Accounts,
    client: Client,
    base: PlayerName,
    /// A name that is too long for a tag may be a whole one, and taken.
    tagger: Result<Tagger, InvalidName>,
    buckets: LocalBuckets,
}

impl<'a> LocalNames<'a> {
    pub async fn new(accounts: &'a Accounts, base: PlayerName, region: &str) -> Result<Self, Problem> {
        let client = accounts.cluster.client()?;
        if region != accounts.cluster.region {
            check_region(&client, region)?;
        }
        let tagger = Tagger::new(base, fastrand::Rng::new());
        Ok(Self { accounts, base, tagger, buckets: client.local_buckets(region).await?, client })
    }

    /// A name that no account has now; `None` if the wanted name counts as taken.
    ///
    /// Only shards of the region are asked. A lookalike may exist elsewhere, and another registration may be first.
    pub async fn next(&mut self) -> Result<Option<PlayerName>, Problem> {
        // Whoever types the whole name of a player wants to return as that player, or to pass for that player.
        if names::untagged(self.base.as_str()).is_some() && names::is_taken(&self.client, self.base).await? {
            return Ok(None);
        }

        let tagger = self.tagger.as_mut().map_err(Problem::bad_request)?;
        let seed = self.client.seed();
        while let Some(name) = tagger.draw(|name| self.buckets.contains(Bucket::of_player(seed, name))) {
            if self.accounts.auth.gate.check_player(name).is_ok()
                && self.client.service().profile(name).await?.0.is_none()
            {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }
}

/// A wallet never moves, so a misspelt region must not fall back to the nearest one.
fn check_region(client: &Client, region: &str) -> Result<(), Problem> {
    let known: BTreeSet<String> = client.known_nodes().into_iter().map(|node| node.region).collect();
    if known.contains(region) {
        return Ok(());
    }
    let known = Vec::from_iter(known).join(", ");
    Err(Problem::bad_request(format!("no node is in the wallet's region '{region:.24}', only in {known}")))
}
