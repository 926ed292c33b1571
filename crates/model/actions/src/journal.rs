//! The journal: each shard's record of its audited [actions](crate). It is both the table of idempotency keys and the audit log, so
//! neither can have an entry that the other lacks.

use crate::{Action, ActionOutcome, ActionRejection, ActionRequest, Actor, Audit, Note};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use world::{Acorns, Bucket, Change, FeatureLevel, Millis, PlayerName, Rejection};

/// The most entries in the reply to one query.
pub const MAX_PAGE: u32 = 200;

/// The position of an entry in the audit log of the whole world. As text it is `TIME-BUCKET-NUMBER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EntryId {
    /// The log time of the action.
    pub time: Millis,
    /// The action's bucket.
    pub bucket: Bucket,
    /// Orders the actions with the same time and bucket.
    pub number: u32,
}

impl EntryId {
    #[doc(hidden)]
    pub const FIRST: Self = Self { time: Millis(0), bucket: Bucket(0), number: 0 };
    #[doc(hidden)]
    pub const LAST: Self = Self { time: Millis(u64::MAX), bucket: Bucket(u16::MAX), number: u32::MAX };
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}", self.time.0, self.bucket.0, self.number)
    }
}

/// The text is not an [`EntryId`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not the id of an entry in the audit log, like 1798315200000-512-0")]
pub struct NotAnEntryId;

impl FromStr for EntryId {
    type Err = NotAnEntryId;

    fn from_str(text: &str) -> Result<Self, NotAnEntryId> {
        let parse = || {
            let (time, rest) = text.split_once('-')?;
            let (bucket, number) = rest.split_once('-')?;
            Some(Self {
                time: Millis(time.parse().ok()?),
                bucket: Bucket(bucket.parse().ok()?),
                number: number.parse().ok()?,
            })
        };
        parse().ok_or(NotAnEntryId)
    }
}

/// An audited action, and what came of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalEntry {
    /// When it happened.
    pub id: EntryId,
    /// Who asked for what, and why.
    pub request: ActionRequest,
    /// The result.
    pub outcome: Result<ActionOutcome, ActionRejection>,
}

impl JournalEntry {
    /// The feature level that the entry came with. A later rejection occurs only with a later action.
    pub fn since(&self) -> FeatureLevel {
        self.outcome.iter().map(ActionOutcome::since).fold(self.request.action.declaration().since, Ord::max)
    }

    /// The entry in words.
    pub fn note(&self) -> Note {
        let verb = match self.request.action.declaration().audit {
            Audit::Logged(label) | Audit::Keyed(label) => label,
            Audit::Skipped => "other",
        };
        let detail = self.request.action.detail();
        let detail = match self.outcome {
            Ok(ActionOutcome::Charged(_, charged)) => format!("{charged} of {detail}"),
            _ => detail,
        };
        Note { verb: verb.to_owned(), detail, player: self.player() }
    }

    /// The entry without what its player must not see: who acted and why, and the documents of a change, which may be private.
    #[doc(hidden)]
    #[must_use]
    pub fn redacted(mut self) -> Self {
        let request = &mut self.request;
        request.actor = Actor { role: request.actor.role, ..Actor::default() };
        request.key.clear();
        request.reason.clear();

        // The channel may be private too, so a post looks like a change of documents.
        if let Action::Post(post) = &request.action {
            request.action = Action::Change(post.channel.holder.player(), Box::default());
            self.outcome = Ok(ActionOutcome::Changed(Box::default()));
        }
        // Timers are private to the game.
        if let Action::AdvanceTimer(player, _) = request.action {
            request.action = Action::Change(Some(player), Box::default());
            self.outcome = Ok(ActionOutcome::Changed(Box::default()));
        }
        let Action::Change(_, change) = &mut request.action else { return self };
        let whole: Change = std::mem::take(change);
        change.charge = whole.charge;
        change.grant = whole.grant;
        change.other = whole.other.filter(|part| part.pay > Acorns::ZERO);
        change.other.iter_mut().for_each(|part| part.documents.clear());
        match &mut self.outcome {
            Ok(ActionOutcome::Changed(changed)) => changed.versions.clear(),
            Err(ActionRejection::Change(why)) if !matches!(why, Rejection::TooFewAcorns { .. }) => {
                *why = Rejection::Refused;
            }
            _ => {}
        }
        self
    }

    /// The player beside a change's own: the other player, or the one who must own its field.
    pub fn second_player(&self) -> Option<PlayerName> {
        let Action::Change(_, change) = &self.request.action else { return None };
        change.field.as_ref().and_then(|part| part.owner).or_else(|| change.second_holder()?.player())
    }

    /// The player concerned; for a field, its owner at that time, and for a removed line, its author.
    pub fn player(&self) -> Option<PlayerName> {
        match self.outcome {
            Ok(ActionOutcome::Field(_, owner)) => Some(owner),
            Ok(ActionOutcome::LineRemoved(author)) => author,
            _ => self.request.action.declaration().player,
        }
    }
}

/// Selects the latest entries of a journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalFilter {
    /// Only entries before this one.
    pub before: Option<EntryId>,
    /// Only entries about this player. Unless they are `redacted`, also those of which this is the [second player](JournalEntry::second_player).
    pub player: Option<PlayerName>,
    /// At most this many, and never more than [`MAX_PAGE`].
    pub limit: u32,
    /// Whether actors' names and tokens, keys and reasons are left out, as they are for the player concerned.
    pub redacted: bool,
}
