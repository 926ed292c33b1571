//! Chooses a new player's name so that the wallet is at home in a region: `Anna` becomes `Anna.4821`.

use crate::{Error, Gateway, IsLocal};
use names::{InvalidName, Tagger};
use world::PlayerName;

/// The tagged names that one new player could get.
pub struct LocalNames<'a> {
    gateway: &'a dyn Gateway,
    base: PlayerName,
    /// A name that is too long for a tag may be a whole one, and taken.
    tagger: Result<Tagger, InvalidName>,
    is_local: IsLocal,
}

impl<'a> LocalNames<'a> {
    pub async fn new(gateway: &'a dyn Gateway, base: PlayerName, region: &str) -> Result<Self, Error> {
        let tagger = Tagger::new(base, fastrand::Rng::with_seed(gateway.cluster().random()));
        Ok(Self { gateway, base, tagger, is_local: gateway.local_names(region).await? })
    }

    /// A name that no account has now; `None` if the wanted name counts as taken.
    ///
    /// Only shards of the region are asked. A lookalike may exist elsewhere, and another registration may be first.
    pub async fn next(&mut self) -> Result<Option<PlayerName>, Error> {
        let cluster = self.gateway.cluster();
        // Whoever types the whole name of a player wants to return as that player, or to pass for that player.
        if names::untagged(self.base.as_str()).is_some() && names::is_taken(cluster, self.base).await? {
            return Ok(None);
        }

        let tagger = self.tagger.as_mut().map_err(|invalid| invalid.clone())?;
        while let Some(name) = tagger.draw(&self.is_local) {
            if self.gateway.known_standing(name).may_play() && cluster.profile(name).await?.0.is_none() {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }
}
