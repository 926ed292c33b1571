//! Trades between two players: fields and acorns on either side, which change hands together or not at all.

use crate::{Acorns, FieldId, Millis, PlayerName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The most things that one side of a trade may give.
pub const MAX_ITEMS: usize = 32;
/// The maximum lifetime of an offer, in milliseconds.
pub const LONGEST_MS: u64 = 7 * 24 * 3_600_000;

/// Identifies a trade. Written as `scrat-7`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TradeId {
    /// The player who made the offer.
    pub by: PlayerName,
    /// Counts that player's offers, from 1.
    pub number: u64,
}

impl fmt::Display for TradeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.by, self.number)
    }
}

/// The error for text that names no trade.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' names no trade: write it as `icefarm trade list` does, like scrat-7")]
pub struct NotATrade(pub String);

impl FromStr for TradeId {
    type Err = NotATrade;

    fn from_str(text: &str) -> Result<Self, NotATrade> {
        let wrong = || NotATrade(text.to_owned());
        let (by, number) = text.rsplit_once('-').ok_or_else(wrong)?;
        Ok(Self { by: by.parse().map_err(|_| wrong())?, number: number.parse().map_err(|_| wrong())? })
    }
}

/// What one side gives.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goods {
    /// Fields, with all that is on them.
    pub fields: Vec<FieldId>,
    /// Acorns.
    pub acorns: Acorns,
}

impl Goods {
    /// The number of items: each field counts as one, and so do all acorns together.
    pub fn items(&self) -> usize {
        self.fields.len() + usize::from(self.acorns > Acorns::ZERO)
    }
}

/// An offer to trade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    /// The trade's id.
    pub id: TradeId,
    /// The player to whom it was made.
    pub with: PlayerName,
    /// What the player who made it gives.
    pub gives: Goods,
    /// What that player wants for it.
    pub wants: Goods,
    /// When the offer expires.
    pub until: Millis,
}

/// The state of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TradeState {
    /// The offer can be accepted.
    Open,
    /// The offer was accepted, and the trade is being prepared.
    UnderWay,
    /// The trade is committed: all goods have changed hands, or are about to.
    Done,
    /// The other player did not want it.
    Declined,
    /// The player who made it took it back.
    Withdrawn,
    /// Its time ran out.
    Expired,
}

impl TradeState {
    /// The word for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::UnderWay => "under_way",
            Self::Done => "done",
            Self::Declined => "declined",
            Self::Withdrawn => "withdrawn",
            Self::Expired => "expired",
        }
    }
}

/// A trade, as one of its players sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trade {
    /// What was offered.
    pub offer: Offer,
    /// The state when the trade was last updated.
    pub state: TradeState,
}

impl Trade {
    /// The state at `now`, which takes expiry into account.
    pub fn state_at(&self, now: Millis) -> TradeState {
        if self.state == TradeState::Open && now >= self.offer.until { TradeState::Expired } else { self.state }
    }
}

/// A player's request about a trade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Bargain {
    /// Offers a trade to another player.
    Offer {
        /// That player.
        with: PlayerName,
        /// What this player gives.
        gives: Goods,
        /// What this player wants for it.
        wants: Goods,
        /// The offer's lifetime, in milliseconds.
        for_ms: u64,
    },
    /// Accepts an offer.
    Accept(TradeId),
    /// Declines an offer, or takes one's own back.
    Decline(TradeId),
}

impl Bargain {
    pub(crate) fn defect(&self) -> Option<String> {
        // A few thousand such offers would not fit into the log.
        if self.is_too_much() {
            return Some(Odd::TooMuch.to_string());
        }
        // The other player's program could not show the amount. `apply` cannot check this, because its behaviour is released.
        self.has_too_many_acorns()
            .then(|| format!("each side of a trade may give at most {} acorns", Acorns::MAX_TRADED))
    }

    /// An offer that stands for this long.
    pub fn offer(with: PlayerName, gives: Goods, wants: Goods, stands: Duration) -> Self {
        Self::Offer { with, gives, wants, for_ms: u64::try_from(stands.as_millis()).unwrap_or(u64::MAX) }
    }

    /// Whether either side gives more than [`MAX_ITEMS`] items.
    pub fn is_too_much(&self) -> bool {
        matches!(self, Self::Offer { gives, wants, .. } if gives.items().max(wants.items()) > MAX_ITEMS)
    }

    /// Whether either side gives more than [`Acorns::MAX_TRADED`].
    pub fn has_too_many_acorns(&self) -> bool {
        matches!(self, Self::Offer { gives, wants, .. } if gives.acorns.max(wants.acorns) > Acorns::MAX_TRADED)
    }
}

/// What is wrong with the terms of an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Odd {
    /// Nothing would change hands.
    #[error("it gives nothing and wants nothing")]
    Nothing,
    /// Too many things on one side.
    #[error("each side may give at most {MAX_ITEMS} things")]
    TooMuch,
    /// The same field twice.
    #[error("it names a field twice")]
    Twice,
    /// Both sides are the same player.
    #[error("it needs another player")]
    Alone,
}

/// Checks the terms of an offer by `by`.
pub fn check(by: &PlayerName, with: &PlayerName, gives: &Goods, wants: &Goods) -> Result<(), Odd> {
    let fields = || gives.fields.iter().chain(&wants.fields);
    match () {
        () if by == with => Err(Odd::Alone),
        () if gives.items() + wants.items() == 0 => Err(Odd::Nothing),
        () if gives.items() > MAX_ITEMS || wants.items() > MAX_ITEMS => Err(Odd::TooMuch),
        () if fields().collect::<BTreeSet<_>>().len() < fields().count() => Err(Odd::Twice),
        () => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trade_is_written_and_read_whatever_its_player_is_called() {
        for by in ["scrat", "sabre-tooth-7", "Crâne"] {
            let id = TradeId { by: by.parse().unwrap(), number: 12 };
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        for text in ["scrat", "scrat-", "-3", "scrat-x", ""] {
            assert_eq!(text.parse::<TradeId>(), Err(NotATrade(text.to_owned())));
        }
    }

    #[test]
    fn terms_that_make_no_trade_are_refused() {
        let [scrat, sid] = ["scrat", "sid"].map(|name| name.parse::<PlayerName>().unwrap());
        let field = |x| FieldId::new(x, 1).unwrap();
        let fields = |count| Goods { fields: (0..count).map(field).collect(), acorns: Acorns::ZERO };
        let acorns = Goods { fields: Vec::new(), acorns: Acorns(3) };
        assert_eq!(check(&scrat, &sid, &fields(32), &acorns), Ok(()));
        assert_eq!(check(&scrat, &scrat, &acorns, &fields(1)), Err(Odd::Alone));
        assert_eq!(check(&scrat, &sid, &fields(0), &fields(0)), Err(Odd::Nothing));
        assert_eq!(check(&scrat, &sid, &Goods { acorns: Acorns(1), ..fields(32) }, &fields(0)), Err(Odd::TooMuch));
        assert_eq!(check(&scrat, &sid, &fields(2), &fields(1)), Err(Odd::Twice));
    }
}
