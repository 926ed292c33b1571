//! First orders: a few short orders that each player gets once, one after the other. They fit any terrain, and do not expire.
//!
//! A harvest does not know which of them a player has delivered. So every harvest counts for each first order of its crop, and the
//! player's progress shows the first one that is not delivered.

use crate::progress::DAILY_ORDERS;
use crate::rules::Mechanics;
use crate::{Acorns, CropId};
use serde::{Deserialize, Serialize};

/// The most first orders of a world. Each takes a byte in a [`Tally`](crate::progress::Tally).
pub const MAX_FIRST_ORDERS: usize = 4;
/// The id of the first one, above that of any daily order.
const FIRST_ID: u64 = (DAILY_ORDERS as u64) << u32::BITS;

/// A player's next first order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FirstOrder {
    /// Identifies the order among all of this player's, daily ones included.
    pub id: u64,
    /// Its position among the world's first orders, from 1.
    pub number: u8,
    /// The crop to harvest.
    pub crop: CropId,
    /// The harvests that the order needs.
    pub count: u8,
    /// The harvests so far; at most `count`.
    pub done: u8,
    /// The pay at the player's level.
    pub pays: Acorns,
}

/// The harvests for each first order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct FirstHarvests([u8; MAX_FIRST_ORDERS]);

impl FirstHarvests {
    pub(crate) const NONE: Self = Self([0; MAX_FIRST_ORDERS]);

    /// One harvest of `crop`.
    pub(crate) fn of(mechanics: &Mechanics, crop: CropId) -> Self {
        let mut harvests = Self::NONE;
        for (count, order) in harvests.0.iter_mut().zip(&mechanics.first_orders) {
            *count = u8::from(order.crop == crop);
        }
        harvests
    }

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::NONE
    }

    pub(crate) fn add(&mut self, more: Self) {
        for (sum, more) in self.0.iter_mut().zip(more.0) {
            *sum = sum.saturating_add(more);
        }
    }
}

/// How far a player has come with the first orders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FirstProgress {
    harvests: FirstHarvests,
    delivered: u8,
}

impl FirstProgress {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The first order that is not delivered, for a player with these points.
    pub(crate) fn next(self, mechanics: &Mechanics, points: u64) -> Option<FirstOrder> {
        let slot = usize::from(self.delivered);
        let (order, harvests) = (mechanics.first_orders.get(slot)?, self.harvests.0.get(slot)?);
        Some(FirstOrder {
            id: FIRST_ID + u64::from(self.delivered),
            number: self.delivered + 1,
            crop: order.crop,
            count: order.count,
            done: order.count.min(*harvests),
            pays: mechanics.order_pay(order.pays, points),
        })
    }

    pub(crate) fn has_delivered(self, id: u64) -> bool {
        (FIRST_ID..FIRST_ID + u64::from(self.delivered)).contains(&id)
    }

    pub(crate) fn add(&mut self, harvests: FirstHarvests) {
        self.harvests.add(harvests);
    }

    /// Moves on from the [next](Self::next) order.
    pub(crate) fn advance(&mut self) {
        self.delivered += 1;
    }
}
