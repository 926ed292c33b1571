//! The sequential model of one field for the linearizability checker: an owner, and a version that only rises.

use crate::linearizable::Model;
use std::fmt;
use world::{Command, FieldId, FieldView, Outcome, PlayerName, Rejection, TradeState, Verb};

/// An operation on a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldOp {
    /// The player claims the field.
    Claim(PlayerName),
    /// The player gives the field up.
    Abandon(PlayerName),
    /// The player buys the field from its owner, whoever that is.
    Buy(PlayerName),
    /// The field is part of a trade, and would go from one player to the other.
    Trade {
        /// The player who gives it.
        from: PlayerName,
        /// The player who gets it.
        to: PlayerName,
    },
    /// The player plants, tends, harvests, builds or offers the field. Only the owner may do that, and it never changes
    /// the owner.
    Work(PlayerName),
    /// The player founds a camp on the field, which must be free or the player's own.
    FoundCamp(PlayerName),
    /// The player tends the field in a world with helping, where a neighbour may do that too.
    Help(PlayerName),
    /// A strong read of the field.
    Read,
}

/// The answer to an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldRet {
    /// The player now owns the field, at this version.
    Claimed(u32),
    /// The field already had an owner, namely this player.
    AlreadyOwned(PlayerName),
    /// The field no longer has an owner, at this version.
    Abandoned(u32),
    /// The player has bought the field from another, at this version.
    Bought(u32),
    /// The trade has taken place.
    Traded,
    /// The field belongs to this player, if to any, and is not for sale.
    NotForSale(Option<PlayerName>),
    /// The work was done, and this is the version afterwards.
    Worked(u32),
    /// The player does not own the field; this is the owner, if there is one.
    NotOwner(Option<PlayerName>),
    /// Rejected for a reason that says nothing about the owner; nothing changed.
    Rejected,
    /// The answer to a read.
    Is {
        /// The field's owner.
        owner: Option<PlayerName>,
        /// The field's version.
        version: u32,
    },
}

impl FieldOp {
    /// The field that a command of `player` is about, and what its history says of it.
    pub fn of(player: PlayerName, command: &Command) -> Option<(FieldId, Self)> {
        let op = match command.verb()? {
            Verb::Claim => Self::Claim(player),
            Verb::Abandon => Self::Abandon(player),
            Verb::Buy => Self::Buy(player),
            _ => Self::Work(player),
        };
        command.field().map(|field| (field, op))
    }
}

impl From<&Outcome> for FieldRet {
    /// Converts the answer to a command on this field. (A registration says nothing about a field, so it becomes
    /// [`FieldRet::Rejected`].)
    fn from(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Done { deed, field } => match deed.verb() {
                Verb::Claim => Self::Claimed(field.version),
                Verb::Abandon => Self::Abandoned(field.version),
                Verb::Buy => Self::Bought(field.version),
                _ => Self::Worked(field.version),
            },
            Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }) => Self::AlreadyOwned(*owner),
            Outcome::Rejected(Rejection::NotOwner { owner, .. }) => Self::NotOwner(*owner),
            Outcome::Rejected(Rejection::NotForSale { owner, .. }) => Self::NotForSale(*owner),
            Outcome::Trade(trade) if trade.state == TradeState::Done => Self::Traded,
            _ => Self::Rejected,
        }
    }
}

impl From<&FieldView> for FieldRet {
    /// Converts the answer to a read.
    fn from(view: &FieldView) -> Self {
        Self::Is { owner: view.owner, version: view.version }
    }
}

/// What is known about a field at one point of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldState {
    /// The owner, known exactly.
    owner: Option<PlayerName>,
    /// The lowest possible version: the last one that was answered, plus one for every change whose answer is missing.
    version: u32,
}

/// The rules of a field as far as ownership depends on them. A field starts without an owner, at version 0 or later.
#[derive(Clone, Copy, Debug, Default)]
pub struct FieldModel;

impl Model for FieldModel {
    type State = FieldState;
    type Op = FieldOp;
    type Ret = FieldRet;

    fn initial(&self) -> FieldState {
        FieldState { owner: None, version: 0 }
    }

    fn step(&self, state: &FieldState, op: &FieldOp, ret: Option<&FieldRet>) -> Option<FieldState> {
        let owner = state.owner;
        let changed = |owner: Option<PlayerName>, version: u32| {
            (version > state.version).then_some(FieldState { owner, version })
        };
        let unchanged = Some(*state);
        match (*op, ret.copied()) {
            // The answer is missing, so assume whatever the rules allow, with any later version.
            (FieldOp::Claim(player) | FieldOp::FoundCamp(player), None) if owner.is_none() => {
                changed(Some(player), state.version + 1)
            }
            (FieldOp::Abandon(player), None) if owner == Some(player) => changed(None, state.version + 1),
            (FieldOp::Buy(player), None) if owner.is_some_and(|owner| owner != player) => {
                changed(Some(player), state.version + 1)
            }
            (FieldOp::Trade { from, to }, None | Some(FieldRet::Traded)) if owner == Some(from) => {
                changed(Some(to), state.version + 1)
            }
            (_, None | Some(FieldRet::Rejected)) => unchanged,

            (FieldOp::Claim(player), Some(FieldRet::Claimed(version))) if owner.is_none() => {
                changed(Some(player), version)
            }
            (FieldOp::FoundCamp(player), Some(FieldRet::Worked(version))) if owner.is_none_or(|it| it == player) => {
                changed(Some(player), version)
            }
            (FieldOp::Help(_), Some(FieldRet::Worked(version))) if owner.is_some() => changed(owner, version),
            (FieldOp::Claim(_) | FieldOp::FoundCamp(_), Some(FieldRet::AlreadyOwned(named)))
                if owner == Some(named) =>
            {
                unchanged
            }
            (FieldOp::Buy(player), Some(FieldRet::Bought(version))) if owner.is_some_and(|owner| owner != player) => {
                changed(Some(player), version)
            }
            (FieldOp::Buy(player), Some(FieldRet::AlreadyOwned(named))) if owner == Some(named) && named == player => {
                unchanged
            }
            (FieldOp::Buy(player), Some(FieldRet::NotForSale(named))) if owner == named && owner != Some(player) => {
                unchanged
            }
            (FieldOp::Abandon(player), Some(FieldRet::Abandoned(version))) if owner == Some(player) => {
                changed(None, version)
            }
            (FieldOp::Work(player), Some(FieldRet::Worked(version))) if owner == Some(player) => {
                (version >= state.version).then_some(FieldState { version, ..*state })
            }
            (
                FieldOp::Abandon(player)
                | FieldOp::Work(player)
                | FieldOp::Help(player)
                | FieldOp::Trade { from: player, .. },
                Some(FieldRet::NotOwner(named)),
            ) if owner == named && owner != Some(player) => unchanged,
            (FieldOp::Read, Some(FieldRet::Is { owner: named, version })) if owner == named => {
                (version >= state.version).then_some(FieldState { version, ..*state })
            }
            _ => None,
        }
    }
}

impl fmt::Display for FieldOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claim(player) => write!(f, "claim for {player}"),
            Self::Abandon(player) => write!(f, "abandon for {player}"),
            Self::Buy(player) => write!(f, "buy for {player}"),
            Self::Trade { from, to } => write!(f, "trade from {from} to {to}"),
            Self::Work(player) => write!(f, "work for {player}"),
            Self::FoundCamp(player) => write!(f, "camp for {player}"),
            Self::Help(player) => write!(f, "help by {player}"),
            Self::Read => f.write_str("read"),
        }
    }
}

impl fmt::Display for FieldRet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claimed(version) => write!(f, "claimed, version {version}"),
            Self::AlreadyOwned(owner) => write!(f, "already owned by {owner}"),
            Self::Abandoned(version) => write!(f, "abandoned, version {version}"),
            Self::Traded => f.write_str("traded"),
            Self::Bought(version) => write!(f, "bought, version {version}"),
            Self::NotForSale(owner) => write!(f, "not for sale and {}", Whose(*owner)),
            Self::Worked(version) => write!(f, "done, version {version}"),
            Self::NotOwner(owner) => write!(f, "not yours but {}", Whose(*owner)),
            Self::Rejected => f.write_str("rejected"),
            Self::Is { owner, version } => write!(f, "{}, version {version}", Whose(*owner)),
        }
    }
}

impl fmt::Display for FieldState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, version {} or later", Whose(self.owner), self.version)
    }
}

struct Whose(Option<PlayerName>);

impl fmt::Display for Whose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(owner) => write!(f, "{owner}'s"),
            None => f.write_str("nobody's"),
        }
    }
}
