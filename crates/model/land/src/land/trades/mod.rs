//! Trades between players: their offers, and the atomic commit that exchanges the goods.
//!
//! The accepting player's shard coordinates. The participants are the offering player's wallet and each chunk with fields in the trade.
//!
//! 1. **Prepare.** Each participant records an *intent*, which locks its fields or escrows its acorns, or it refuses. Its report is its vote.
//! 2. **Resolve.** If every vote is yes, each participant commits its intent; otherwise each aborts it.
//!
//! Unlike classic two-phase commit there is no commit record to wait for: the trade is committed as soon as all votes are durable.
//!
//! | module | what it holds |
//! |---|---|
//! | `offers`, `appraisals` | offers until they are accepted, and the versions of their fields |
//! | `coordinator`, `participant` | the two roles in the atomic commit |

mod appraisals;
mod coordinator;
mod offers;
mod participant;

pub use coordinator::Decided;
pub(super) use coordinator::resolution_of;

use intershard::Transfer;
use std::collections::BTreeMap;
use world::{ChunkId, Offer};

/// The fields of an offer by chunk, each with the players who give and get it.
pub(super) fn transfers(offer: &Offer) -> BTreeMap<ChunkId, Vec<Transfer>> {
    let mut fields = BTreeMap::<ChunkId, Vec<Transfer>>::new();
    for (goods, from, to) in [(&offer.gives, offer.id.by, offer.with), (&offer.wants, offer.with, offer.id.by)] {
        for &field in &goods.fields {
            fields.entry(field.chunk()).or_default().push(Transfer { field, from, to });
        }
    }
    fields
}
