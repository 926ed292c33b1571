//! The steps of a deletion, and the release of land that has lapsed. Each step is idempotent.

use super::actions::ActionEffects;
use super::lifecycle::Deletion;
use super::{LIFECYCLES, Land};
use actions::{ActionOutcome, FORGOTTEN_BUCKETS};
use world::rules::logic::Access;
use world::{Bucket, ChunkId, EventKind, FeatureLevel, Millis, PlayerName, Shift};

impl Land {
    /// From here on the player gets no offers, and what is paid into the wallet is burnt.
    pub(super) fn close_account(
        &mut self,
        now: Millis,
        player: PlayerName,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        for part in LIFECYCLES {
            if let Deletion::Erase(erase) = part.deletion {
                erase(self, player);
            }
        }

        effects.begun = self.activities_mut().decline_all(now, player, |_| true);
        // Escrowed acorns may still return to the wallet, and a purchase may still bring a field.
        if self.activities().is_busy(now, &player) {
            return ActionOutcome::Pending;
        }
        for part in LIFECYCLES {
            if let Deletion::EraseWhenIdle(erase) = part.deletion {
                erase(self, player);
            }
        }

        let has_errands = self.parts.activities.get(&player).is_some_and(|activity| activity.last_number() > 0);
        if has_errands && self.env.level >= FeatureLevel::SIXTH {
            ActionOutcome::ClosedWithErrands
        } else {
            ActionOutcome::Done
        }
    }

    /// The player's account is closed, so no errand is pending, and a leader [refuses](Land::screen) a late duplicate.
    pub(super) fn forget_errands(&mut self, player: PlayerName, first: Bucket) -> ActionOutcome {
        for bucket in forgotten_buckets(first) {
            self.parts.inbox.forget_rejected((bucket, player));
        }
        ActionOutcome::Done
    }

    /// Frees a player's fields in one chunk, except those that a trade has locked.
    pub(super) fn release_land(
        &mut self,
        kind: EventKind,
        player: PlayerName,
        chunk: ChunkId,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let mut free = self.fields().fields_owned_by(player, chunk);
        let locked = free.extract_if(.., |field| self.fields().is_being_traded(*field)).count();
        for field in free {
            // What a deleted player may have written does not stay behind.
            if kind == EventKind::Released {
                self.documents_mut().remove_documents(field.into(), |collection| collection.write == Access::Owner);
            }
            self.fields_mut().play(chunk, |play| play.vacate(field, &player));
            self.fields_mut().emit_field(kind, player, field);
            effects.fields.push((field, Shift::between(Some(&player), None)));
        }
        if locked == 0 && self.parts.inbox.intents().incoming(&player, chunk) == 0 {
            ActionOutcome::Done
        } else {
            ActionOutcome::Pending
        }
    }

    /// Frees a player's land in a chunk if it is still due. While a trade concerns that land, nothing is freed: a camp must go last.
    pub(super) fn lapse(&mut self, player: PlayerName, chunk: ChunkId, effects: &mut ActionEffects) -> ActionOutcome {
        if !self.parts.tenures.get(&(chunk, player)).is_some_and(|renewed| self.fields().is_overdue(*renewed)) {
            return ActionOutcome::Done;
        }
        if self.parts.inbox.intents().any_of_player(&player, u64::MAX) {
            return ActionOutcome::Pending;
        }
        let outcome = self.release_land(EventKind::Lapsed, player, chunk, effects);
        if !self.fields().owns_in(chunk, &player) {
            self.parts.tenures.remove((chunk, player));
        }
        outcome
    }
}

/// The buckets of an [`Action::ForgetErrands`](actions::Action::ForgetErrands).
pub(super) fn forgotten_buckets(first: Bucket) -> impl Iterator<Item = Bucket> {
    (first.0..=first.0.saturating_add(FORGOTTEN_BUCKETS - 1)).map(Bucket)
}
