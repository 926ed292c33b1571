//! The refusals of the optional [mechanics](crate::rules::mechanics).
//!
//! [`Rejection`] is released and cannot gain a variant. So a denial travels as the nearest rejection, with values that no other cause
//! produces. Earlier clients show that rejection, and [`Rejection::denial`] recovers the cause.

use crate::command::EntryKind;
use crate::{Acorns, BuildingId, FieldId, PlayerName, Rejection, Terrain};

/// No rule book has this many buildings.
const NO_BUILDING: BuildingId = BuildingId(u8::MAX);
/// No world file allows this price.
const UNAFFORDABLE: u64 = Acorns::MAX_TRADED.0;
/// The amounts from this one on encode a level. No price and no trade reaches them.
const LEVEL_ZERO: u64 = Acorns::MAX_TRADED.0 + 1;

/// Why a mechanic has refused a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Denial {
    /// The player who would get the field has no camp in its chunk.
    #[error("{1} has no camp in the chunk of {0}, and land needs one")]
    NoCamp(FieldId, PlayerName),
    /// The field is too near another player's camp, or its chunk has room for no more camps.
    #[error("{0} is reserved for the camps that are there already")]
    Reserved(FieldId, Terrain),
    /// A camp cannot change hands, and is abandoned last.
    #[error("{0} has a camp: it cannot be sold or traded, and can be abandoned only as the last field in its chunk")]
    CampStays(FieldId),
    /// The player has as many camps as the rules allow.
    #[error("no further camp is allowed: abandon one first")]
    TooManyCamps(FieldId),
    /// The building needs this level, which the player lacks.
    #[error("that building needs level {1}")]
    Locked(PlayerName, u8),
    /// The entry can no longer be chosen.
    #[error("that {0} is retired")]
    Retired(EntryKind, u8),
    /// The player has less than this amount beyond the starting acorns.
    #[error("{0} has not earned the {1} acorns for this: starting acorns pay only for buildings")]
    StartingAcorns(PlayerName, Acorns),
    /// The recipient of an offer has blocked its sender.
    #[error("{0} takes no offers from this player")]
    Blocked(PlayerName),
}

impl Denial {
    /// The stable word that scripts see as `reason`.
    pub fn reason(self) -> &'static str {
        match self {
            Self::NoCamp(..) => "no_camp",
            Self::Reserved(..) => "reserved",
            Self::CampStays(_) => "camp_stays",
            Self::TooManyCamps(_) => "too_many_camps",
            Self::Locked(..) => "locked",
            Self::Retired(..) => "retired",
            Self::StartingAcorns(..) => "starting_acorns",
            Self::Blocked(_) => "blocked",
        }
    }
}

impl From<Denial> for Rejection {
    fn from(denial: Denial) -> Self {
        match denial {
            Denial::NoCamp(field, player) => Self::TooManyInChunk { field, player, limit: 0 },
            Denial::Reserved(field, terrain) => Self::NotClaimable { field, terrain },
            Denial::CampStays(field) => Self::AlreadyBuilt { field, building: NO_BUILDING },
            Denial::TooManyCamps(field) => Self::CostsMore { field, price: Acorns(UNAFFORDABLE) },
            // Earlier programs that build whatever the rule book lists are prepared for this rejection.
            Denial::Locked(player, level) => {
                Self::TooFewAcorns { player, has: Acorns::ZERO, needs: Acorns(LEVEL_ZERO + u64::from(level)) }
            }
            Denial::Retired(kind, id) => Self::Unknown { kind, id, rules: 0 },
            Denial::StartingAcorns(player, needs) => Self::TooFewAcorns { player, has: needs, needs },
            Denial::Blocked(player) => Self::TooManyTrades { player, limit: 0 },
        }
    }
}

impl Rejection {
    /// The cause, if an optional mechanic has refused the command.
    pub fn denial(&self) -> Option<Denial> {
        Some(match *self {
            Self::TooManyInChunk { field, player, limit: 0 } => Denial::NoCamp(field, player),
            Self::NotClaimable { field, terrain } if terrain.claimable() => Denial::Reserved(field, terrain),
            Self::AlreadyBuilt { field, building: NO_BUILDING } => Denial::CampStays(field),
            Self::CostsMore { field, price: Acorns(UNAFFORDABLE) } => Denial::TooManyCamps(field),
            Self::Unknown { kind, id, rules: 0 } => Denial::Retired(kind, id),
            Self::TooFewAcorns { player, has, needs } if has == needs => Denial::StartingAcorns(player, needs),
            Self::TooFewAcorns { player, has: Acorns::ZERO, needs } => {
                Denial::Locked(player, u8::try_from(needs.0.checked_sub(LEVEL_ZERO)?).ok()?)
            }
            Self::TooManyTrades { player, limit: 0 } => Denial::Blocked(player),
            _ => return None,
        })
    }

    /// The message of the denial, if this is one, and otherwise `plain`.
    pub(crate) fn denial_or(&self, plain: std::fmt::Arguments<'_>) -> String {
        self.denial().map_or_else(|| plain.to_string(), |denial| denial.to_string())
    }
}

#[test]
fn every_denial_survives_as_a_rejection_and_plain_rejections_are_none() {
    let (field, player) = (FieldId::new(1, 2).unwrap(), PlayerName::new("sid").unwrap());
    for denial in [
        Denial::NoCamp(field, player),
        Denial::Reserved(field, Terrain::Snow),
        Denial::CampStays(field),
        Denial::TooManyCamps(field),
        Denial::Locked(player, 2),
        Denial::Retired(EntryKind::Crop, 3),
        Denial::StartingAcorns(player, Acorns(5)),
        Denial::Blocked(player),
    ] {
        let rejection = Rejection::from(denial);
        assert_eq!(rejection.denial(), Some(denial));
        assert_eq!((rejection.reason(), rejection.to_string()), (denial.reason(), denial.to_string()));
    }
    for plain in [
        Rejection::TooManyInChunk { field, player, limit: 1 },
        Rejection::NotClaimable { field, terrain: Terrain::Rock },
        Rejection::AlreadyBuilt { field, building: BuildingId(63) },
        Rejection::CostsMore { field, price: Acorns(1_000_000_000) },
        Rejection::Unknown { kind: EntryKind::Crop, id: 9, rules: 1 },
        Rejection::TooFewAcorns { player, has: Acorns(4), needs: Acorns(5) },
        Rejection::TooFewAcorns { player, has: Acorns::ZERO, needs: Acorns::MAX_TRADED },
        Rejection::TooManyTrades { player, limit: 8 },
    ] {
        assert_eq!(plain.denial(), None);
    }
}
