//! What an action has done, or why it was rejected.

use super::{Binding, BindingId, MAX_BLOCKED};
use serde::{Deserialize, Serialize};
use world::channel::Stamp;
use world::progress::ProgressError;
use world::{
    Account, Acorns, Changed, ErrandId, FeatureLevel, FieldId, FieldView, PlayerName, PlayerView, Progress, Rejection,
    Standing,
};

/// The result of an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acted {
    /// What happened, or why nothing did.
    pub outcome: Result<ActionOutcome, ActionRejection>,
    /// Whether this is the remembered outcome of an earlier request with the same key. For
    /// [an enrolment](super::Action::Enrol): whether the account existed.
    pub repeated: bool,
    /// With [`ActionRejection::KeyReused`]: the outcome of the request that has used the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<Box<Result<ActionOutcome, ActionRejection>>>,
}

impl Acted {
    #[doc(hidden)]
    pub fn new(outcome: Result<ActionOutcome, ActionRejection>, repeated: bool) -> Self {
        Self { outcome, repeated, first: None }
    }

    /// Whether the action waits for another shard.
    #[doc(hidden)]
    pub fn is_under_way(&self) -> bool {
        matches!(self.outcome, Ok(ActionOutcome::UnderWay(_)))
    }
}

/// What an action has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ActionOutcome {
    /// The wallet afterwards.
    Wallet(PlayerView),
    /// The field afterwards, and the player who owned it before.
    Field(Box<FieldView>, PlayerName),
    /// The player's standing afterwards.
    Standing(Standing),
    /// The player is registered, with this account.
    Enrolled(Account),
    /// The binding in force, which is the first.
    Bound(Binding),
    /// A step of a deletion must be repeated, because a purchase or a trade is under way.
    Pending,
    /// The player's progress afterwards.
    Progress(Box<Progress>),
    /// There is nothing more to report.
    Done,
    /// The wallet afterwards, and the acorns that were removed from it.
    Charged(PlayerView, Acorns),
    /// The identities that the account's latest removal of logins has taken off its list.
    Removed(Vec<BindingId>),
    /// A change has taken effect.
    Changed(Box<Changed>),
    /// Internal: a change waits for the report of this errand. Never sent to a client.
    #[doc(hidden)]
    UnderWay(ErrandId),
    /// The account is closed, and other shards may have records of its errands.
    ClosedWithErrands,
    /// A line was appended to a channel.
    Posted(Stamp),
    /// The line of this author is gone.
    LineRemoved(Option<PlayerName>),
}

/// Why an action was rejected. Nothing has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum ActionRejection {
    /// The key was used for the same target with other arguments.
    #[error("this key was used before with other arguments: use a key for one command only")]
    KeyReused,
    /// Nobody has this name.
    #[error("nobody called {0} has entered the world")]
    NoSuchPlayer(PlayerName),
    /// The account was deleted.
    #[error("the account of {0} was deleted")]
    Deleted(PlayerName),
    /// The wallet holds less than the charge.
    #[error("{} has only {} acorns", .0.name, .0.acorns)]
    TooFewAcorns(PlayerView),
    /// The wallet would hold more than every API can show.
    #[error("{} has {} acorns, and no wallet is granted more than {}", .0.name, .0.acorns, Acorns::MAX_TRADED)]
    WalletFull(PlayerView),
    /// The field is free.
    #[error("nobody owns {0}")]
    NotOwned(FieldId),
    /// The field has no crop.
    #[error("nothing grows on {0}")]
    NothingPlanted(FieldId),
    /// The field is not at the version that the caller named, but at this one.
    #[error("{0} has changed: it is at version {1}")]
    FieldChanged(FieldId, u32),
    /// The field is locked by a trade. The key is not used up.
    #[error("{0} is being traded at this moment: try again with the same key")]
    BeingTraded(FieldId),
    /// The shard remembers as many keys as it may. The key is not used up.
    #[error("this shard remembers as many keys as it may: split it (`icefarm admin split`), and try again")]
    JournalFull,
    /// Another player has this name, or one that looks like it.
    #[error("another player is called {0}, or has a name that looks the same")]
    NameTaken(PlayerName),
    /// The account lists as many external identities as it may.
    #[error("{0} has as many logins as an account may have")]
    TooManyLinks(PlayerName),
    /// The token that asks was revoked meanwhile.
    #[error("this token was revoked")]
    Revoked,
    /// The order is not one of today's.
    #[error("there is no such order today: orders change at midnight, UTC")]
    NoSuchOrder,
    /// The order lacks this many harvests.
    #[error("this order needs {0} more harvests")]
    OrderUnfinished(u16),
    /// The player has blocked as many names as a player may.
    #[error("at most {MAX_BLOCKED} names can be blocked: unblock one first")]
    TooManyBlocked,
    /// The field has a camp, and its owner has other fields in the chunk.
    #[error("{0} has a camp: take its owner's other fields in the chunk first")]
    CampStays(FieldId),
    /// No deletion of the account waits.
    #[error("no deletion of {0} is waiting")]
    NotScheduled(PlayerName),
    /// An earlier removal of logins has not ended. The key is not used up.
    #[error("another login of {0} is being removed at this moment: try again")]
    Unlinking(PlayerName),
    /// The rules have rejected a change, a post or the removal of a line.
    #[error(transparent)]
    Change(Rejection),
}

impl ActionRejection {
    /// Whether this says nothing about the action itself. The key is not used up, and a retry may succeed.
    #[doc(hidden)]
    pub fn is_transient(self) -> bool {
        match self {
            // Shards adopt new rules one after the other.
            Self::Change(
                Rejection::NoSuchCollection { .. }
                | Rejection::DocumentTooLarge { .. }
                | Rejection::NoSuchChannel { .. }
                | Rejection::LineTooLarge { .. },
            ) => true,
            Self::Change(rejection) => rejection.is_transient(),
            _ => matches!(self, Self::BeingTraded(_) | Self::JournalFull | Self::Unlinking(_)),
        }
    }

    /// The stable word that scripts see as `reason`.
    pub fn reason(self) -> &'static str {
        self.declaration().0
    }

    /// The player concerned, and the acorns in the wallet if they matter.
    pub fn player(self) -> Option<(PlayerName, Option<Acorns>)> {
        self.declaration().1
    }

    fn declaration(self) -> (&'static str, Option<(PlayerName, Option<Acorns>)>) {
        match self {
            Self::KeyReused => ("key_reused", None),
            Self::NoSuchPlayer(player) => ("no_such_player", Some((player, None))),
            Self::Deleted(player) => ("deleted", Some((player, None))),
            Self::TooFewAcorns(wallet) => ("too_few_acorns", Some((wallet.name, Some(wallet.acorns)))),
            Self::WalletFull(wallet) => ("wallet_full", Some((wallet.name, Some(wallet.acorns)))),
            Self::NotOwned(_) => ("not_owned", None),
            Self::NothingPlanted(_) => ("nothing_planted", None),
            Self::FieldChanged(..) => ("field_changed", None),
            Self::BeingTraded(_) => ("being_traded", None),
            Self::JournalFull => ("journal_full", None),
            Self::NameTaken(player) => ("name_taken", Some((player, None))),
            Self::TooManyLinks(player) => ("too_many_links", Some((player, None))),
            Self::Revoked => ("revoked", None),
            Self::NoSuchOrder => ("no_such_order", None),
            Self::OrderUnfinished(_) => ("order_unfinished", None),
            Self::TooManyBlocked => ("too_many_blocked", None),
            Self::CampStays(_) => ("camp_stays", None),
            Self::NotScheduled(player) => ("not_scheduled", Some((player, None))),
            Self::Unlinking(player) => ("unlinking", Some((player, None))),
            Self::Change(rejection) => (rejection.reason(), None),
        }
    }
}

impl ActionOutcome {
    /// The feature level that the outcome came with.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Standing(standing) if !standing.terms.is_empty() => FeatureLevel::FOURTH,
            Self::Progress(progress) => progress.since(),
            Self::Charged(..) | Self::Removed(_) | Self::Changed(_) | Self::UnderWay(_) => FeatureLevel::FOURTH,
            Self::ClosedWithErrands | Self::Posted(_) | Self::LineRemoved(_) => FeatureLevel::SIXTH,
            Self::Wallet(_)
            | Self::Field(..)
            | Self::Standing(_)
            | Self::Enrolled(_)
            | Self::Bound(_)
            | Self::Pending
            | Self::Done => FeatureLevel::THIRD,
        }
    }
}

impl From<ProgressError> for ActionRejection {
    fn from(error: ProgressError) -> Self {
        match error {
            ProgressError::TooManyBlocked => Self::TooManyBlocked,
            ProgressError::NoSuchOrder => Self::NoSuchOrder,
            ProgressError::OrderUnfinished(missing) => Self::OrderUnfinished(missing),
        }
    }
}
