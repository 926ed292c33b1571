//! Below feature level 4, some rejections have no variant. They are stored and sent as the nearest rejection, with values that no other
//! cause produces.

use crate::{Acorns, BuildingId, Command, FeatureLevel, Outcome, Rejection};

/// No rule book has this many buildings.
const NO_BUILDING: BuildingId = BuildingId(u8::MAX);
/// No world file allows this price.
const UNAFFORDABLE: Acorns = Acorns::MAX_TRADED;
/// The amounts from this one on encode a player's level. No price and no trade reaches them.
const LEVEL_ZERO: u64 = Acorns::MAX_TRADED.0 + 1;

impl Rejection {
    /// The rejection in the form that a log or a client of this feature level reads.
    #[doc(hidden)]
    #[must_use]
    pub fn for_level(self, level: FeatureLevel) -> Self {
        match self {
            Self::RetryAfterLock if level < FeatureLevel::SEVENTH => Self::Retry,
            _ if level >= FeatureLevel::FOURTH => self,
            Self::NoCamp { field, player } => Self::TooManyInChunk { field, player, limit: 0 },
            Self::Reserved { field, terrain } => Self::NotClaimable { field, terrain },
            Self::CampStays { field } => Self::AlreadyBuilt { field, building: NO_BUILDING },
            Self::TooManyCamps { field } => Self::CostsMore { field, price: UNAFFORDABLE },
            Self::Locked { player, level } => {
                Self::TooFewAcorns { player, has: Acorns::ZERO, needs: Acorns(LEVEL_ZERO + u64::from(level)) }
            }
            Self::Retired { kind, id } => Self::Unknown { kind, id, rules: 0 },
            Self::StartingAcorns { player, needs } => Self::TooFewAcorns { player, has: needs, needs },
            Self::Blocked { player } => Self::TooManyTrades { player, limit: 0 },
            Self::FieldChanged { field, price } => Self::CostsMore { field, price },
            Self::SaleSuspended { field, owner } => Self::NotForSale { field, owner: Some(owner) },
            Self::OfferSuspended { trade } => Self::Unanswered { trade },
            _ => self,
        }
    }

    /// Undoes [`Rejection::for_level`]. Only the rejected `command` tells [`Rejection::FieldChanged`] from a price that is too high.
    #[doc(hidden)]
    #[must_use]
    pub fn upgraded(self, command: Option<&Command>) -> Self {
        let was_agreed =
            |price| matches!(command, Some(&Command::Buy { at_most, version: Some(_), .. }) if price <= at_most);
        match self {
            Self::TooManyInChunk { field, player, limit: 0 } => Self::NoCamp { field, player },
            Self::NotClaimable { field, terrain } if terrain.claimable() => Self::Reserved { field, terrain },
            Self::AlreadyBuilt { field, building: NO_BUILDING } => Self::CampStays { field },
            Self::CostsMore { field, price } if was_agreed(price) => Self::FieldChanged { field, price },
            Self::CostsMore { field, price: UNAFFORDABLE } => Self::TooManyCamps { field },
            Self::Unknown { kind, id, rules: 0 } => Self::Retired { kind, id },
            Self::TooFewAcorns { player, has, needs } if has == needs => Self::StartingAcorns { player, needs },
            Self::TooFewAcorns { player, has: Acorns::ZERO, needs: Acorns(needs @ LEVEL_ZERO..) } => {
                u8::try_from(needs - LEVEL_ZERO).map_or(self, |level| Self::Locked { player, level })
            }
            Self::TooManyTrades { player, limit: 0 } => Self::Blocked { player },
            _ => self,
        }
    }
}

impl Outcome {
    /// The outcome with its rejection in the form of this feature level.
    #[doc(hidden)]
    #[must_use]
    pub fn for_level(self, level: FeatureLevel) -> Self {
        if let Self::Rejected(rejection) = self { Self::Rejected(rejection.for_level(level)) } else { self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EntryKind, FieldId, PlayerName, Terrain};

    #[test]
    fn new_rejections_survive_level_3_and_old_ones_keep_their_meaning() {
        let (field, player) = (FieldId::new(1, 2).unwrap(), PlayerName::new("sid").unwrap());
        let purchase = Command::Buy { field, at_most: Acorns(5), version: Some(1) };
        for rejection in [
            Rejection::NoCamp { field, player },
            Rejection::Reserved { field, terrain: Terrain::Snow },
            Rejection::CampStays { field },
            Rejection::TooManyCamps { field },
            Rejection::Locked { player, level: 2 },
            Rejection::Retired { kind: EntryKind::Crop, id: 3 },
            Rejection::StartingAcorns { player, needs: Acorns(5) },
            Rejection::Blocked { player },
            Rejection::FieldChanged { field, price: Acorns(5) },
            Rejection::TooManyInChunk { field, player, limit: 1 },
            Rejection::NotClaimable { field, terrain: Terrain::Rock },
            Rejection::AlreadyBuilt { field, building: BuildingId(63) },
            Rejection::CostsMore { field, price: Acorns(1_000_000_000) },
            Rejection::Unknown { kind: EntryKind::Crop, id: 9, rules: 1 },
            Rejection::TooFewAcorns { player, has: Acorns(4), needs: Acorns(5) },
            Rejection::TooFewAcorns { player, has: Acorns::ZERO, needs: Acorns::MAX_TRADED },
            Rejection::TooManyTrades { player, limit: 8 },
        ] {
            let released = rejection.for_level(FeatureLevel::THIRD);
            assert!(Outcome::Rejected(released).since() <= FeatureLevel::THIRD, "{released:?}");
            assert_eq!(released.upgraded(Some(&purchase)), rejection);
            assert_eq!(rejection.for_level(FeatureLevel::FOURTH), rejection);
        }
    }
}
