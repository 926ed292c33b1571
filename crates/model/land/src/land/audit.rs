//! Checks the conservation of acorns over the whole world, and the pages of chunks.

use super::Land;
use crate::page::{PageError, PageFault, PageKey};
use crate::parts::chunks::chunk::Chunk;
use crate::totals::{Imbalance, Totals, balance, sum};
use intershard::{Errand, Payment};
use world::{ChunkId, PlayerName};

/// Whether the acorns of a whole world add up: `wallets + outboxes + set aside + gone = granted + harvested`. A payment
/// that its receiver already has, but that its source still counts as in flight, counts once. So does what an errand has
/// spent, although the wallet's land still counts it as set aside. What recoveries have booked is added to either side.
///
/// `lands` must hold every land of the world exactly once, each from its most up-to-date replica. The [rows](Land::rows_for_errand) of
/// pending errands must be in memory.
pub fn audit(lands: &[&Land]) -> Result<Totals, Imbalance> {
    lands.iter().try_for_each(|land| land.parts.ledger.totals().check())?;
    let (held, created) = held_and_created(lands);
    balance([("wallets + outboxes + set aside + gone = granted + harvested", held, created)])?;
    Ok(lands.iter().fold(Totals::default(), |world, land| world.plus(&land.parts.ledger.totals())))
}

/// The two sides of the equation of [`audit`].
pub(super) fn held_and_created(lands: &[&Land]) -> (u128, u128) {
    let (mut held, mut created) = (0, 0);
    for land in lands {
        let totals = land.parts.ledger.totals();
        let received = |payment: &Payment| lands.iter().any(|land| land.parts.ledger.wallets().has_received(payment));
        let in_flight =
            sum(land.accounts().payments().filter(|payment| !received(payment)).map(|payment| payment.amount));
        let spent = |errand: Errand| lands.iter().find_map(|land| land.report(&errand)).map(|report| report.spent);
        let set_aside =
            sum([totals.set_aside]).saturating_sub(sum(land.parts.activities.errands_after(None).filter_map(spent)));
        held += sum([totals.wallets, totals.accruing, totals.gone, totals.missing]) + in_flight + set_aside;
        created += sum([totals.granted, totals.harvested, totals.surplus]);
    }
    (held, created)
}

/// What [`Land::audit_chunk`] has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkAudit {
    /// How many fields have an owner.
    pub owned: u64,
    /// The highest version of any field.
    pub highest_version: u32,
}

impl Land {
    /// Checks a chunk's page without keeping it: its fields must be valid, and the ownership index must agree with them.
    pub fn audit_chunk(&self, id: ChunkId, page: &[u8]) -> Result<ChunkAudit, PageError> {
        let key = PageKey::Chunk(id);
        let chunk = Chunk::from_page(id, page, &self.env.rules)?;
        let is_indexed = |(owner, fields): (&PlayerName, u16)| {
            self.parts.ownership.chunks_of(owner).binary_search(&(id, fields)).is_ok()
        };
        if !chunk.plots().owners().all(is_indexed) {
            return Err(PageFault::Invalid("owners that the ownership index lacks").at(key));
        }
        Ok(ChunkAudit {
            owned: chunk.plots().owners().map(|(_, fields)| u64::from(fields)).sum(),
            highest_version: chunk.plots().highest_version(),
        })
    }

    /// The owners in a chunk's page who have no camp there, if the rules ask for one.
    pub fn owners_without_camp(&self, id: ChunkId, page: &[u8]) -> Result<Vec<PlayerName>, PageError> {
        let Some(camps) = &self.env.rules.mechanics.camps else { return Ok(Vec::new()) };
        let chunk = Chunk::from_page(id, page, &self.env.rules)?;
        let campers: Vec<PlayerName> = chunk.plots().sites_of(camps.building).map(|(_, owner)| owner).collect();
        Ok(chunk.plots().owners().map(|(owner, _)| *owner).filter(|owner| !campers.contains(owner)).collect())
    }
}
