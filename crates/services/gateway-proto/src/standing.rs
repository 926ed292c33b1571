//! Reads a player's entry in the access list.

use crate::{Error, Gateway};
use futures_util::future::{Either, select};
use std::pin::pin;
use std::time::Duration;
use world::standing::Terms;
use world::{PlayerName, Standing};

/// After this time, the gateway's copy of the access list serves. Logins thereby go on while the list's shard is unavailable.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A player's standing. A stale one is safe: it only yields credentials that are revoked once this gateway has caught up.
pub async fn read(gateway: &dyn Gateway, player: PlayerName) -> Standing {
    let read = pin!(gateway.cluster().standing(player));
    let read = select(read, gateway.process().sleep(TIMEOUT)).await;
    let local = gateway.known_standing(player);
    let Either::Left((Ok(read), _)) = read else { return local };

    // After a recovery, the copy may have a revocation that the shard has lost.
    let later = if local.generation > read.generation { local } else { read };
    Standing { generation: later.generation, terms: Terms { removal: later.terms.removal, ..read.terms }, ..read }
}

/// Fails if `player` is banned, leaving or deleted.
pub(crate) fn check(player: PlayerName, standing: Standing) -> Result<(), Error> {
    if standing.may_play() { Ok(()) } else { Err(Error::MayNotPlay(player, Box::new(standing))) }
}
