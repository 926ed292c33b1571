//! The rules of the [access list](primitives::access): bans, revocations, removals of logins and deletions.

use super::actions::ActionResult;
use super::notices::Notices;
use crate::parts::access::AccessRecords;
use actions::{AccessChange, ActionOutcome, ActionRejection, MAX_TERM_DAYS, PruneStep};
use primitives::standing::{Deadline, LoginRemoval};
use primitives::{AccessEntry, AccessList, AccessRecord, Expiry, Horizon, KeyMark};
use world::{AccountStatus, EventKind, FeatureLevel, LoginId, Millis, PlayerName, Standing, WorldEvent};

const HOUR_MS: u64 = 3_600_000;

/// Applies a change of the access list at log time `now`.
pub(super) fn apply(
    records: &mut AccessRecords,
    notices: &mut Notices,
    level: FeatureLevel,
    now: Millis,
    change: AccessChange,
) -> ActionResult {
    let list = records.list();
    let seq = list.next_seq(now);
    let Some(player) = change.player() else {
        if let Some(entry) = token_entry(list, change) {
            records.insert(AccessRecord { seq, entry });
        }
        return Ok(ActionOutcome::Done);
    };

    let before = list.standing(player);
    let mut draft = Draft { player, standing: before, seq, now: list.clocks(now), level };
    // A record is added even if it changes nothing: after a recovery, the nodes' copies may have a record that this list has lost.
    if draft.apply(change)? {
        events_between(&before, &draft.standing).for_each(|kind| notices.emit(|| WorldEvent::of(kind, player)));
        records.insert(AccessRecord { seq, entry: AccessEntry::Player(player, draft.standing) });
    }
    Ok(ActionOutcome::Standing(draft.standing))
}

/// A player's next record.
struct Draft {
    player: PlayerName,
    standing: Standing,
    seq: u64,
    now: Deadline,
    level: FeatureLevel,
}

impl Draft {
    /// Returns false for a repeat, which needs no record.
    fn apply(&mut self, change: AccessChange) -> Result<bool, ActionRejection> {
        let Standing { status, terms, .. } = self.standing;
        match change {
            AccessChange::Unban(_) if terms.keeps_ban => self.unban(),
            AccessChange::Ban(_)
            | AccessChange::BanFor(..)
            | AccessChange::Unban(_)
            | AccessChange::SignOut { .. }
            | AccessChange::SignOutAndUnlink { .. }
            | AccessChange::Unlink(..)
            | AccessChange::DeleteAfter(..)
            | AccessChange::CancelDeletion(_)
                if status.is_deleted() =>
            {
                return Err(ActionRejection::Deleted(self.player));
            }
            AccessChange::Ban(_) => self.ban(None),
            AccessChange::BanFor(_, ms) => self.ban(Some(self.after(ms))),
            AccessChange::Unban(_) => self.unban(),
            AccessChange::Revoke(_) => self.revoke(0),
            AccessChange::Unlink(_, login) => {
                self.unlink(login)?;
                self.revoke(0);
            }
            AccessChange::SignOut { generation, request, .. } => return self.sign_out(generation, request),
            AccessChange::SignOutAndUnlink { generation, request, login, .. } => {
                return if self.sign_out(generation, request)? { self.unlink(login).map(|()| true) } else { Ok(false) };
            }
            AccessChange::Unlinked(_, generation) => {
                let ended = self.standing.pending_removal().filter(|removal| removal.generation == generation);
                let Some(removal) = ended else { return Ok(false) };
                self.standing.terms.removal = Some(LoginRemoval { is_done: true, ..removal });
            }
            AccessChange::Delete(_) => self.begin_deletion(),
            AccessChange::DeleteAfter(_, ms) => self.standing.terms.deletion = terms.deletion.or(Some(self.after(ms))),
            AccessChange::CancelDeletion(player) => {
                self.standing.terms.deletion.take().ok_or(ActionRejection::NotScheduled(player))?;
            }
            AccessChange::Expire(_) => return Ok(self.expire()),
            AccessChange::Deleted(_) if status == AccountStatus::Deleting => {
                self.standing.status = AccountStatus::Deleted;
            }
            AccessChange::Deleted(_)
            | AccessChange::RevokeToken(_)
            | AccessChange::RevokeExpiring { .. }
            | AccessChange::Prune(_) => return Ok(false),
        }
        Ok(true)
    }

    fn after(&self, ms: u64) -> Deadline {
        self.now.plus(ms.min(MAX_TERM_DAYS * 24 * HOUR_MS))
    }

    fn ban(&mut self, ends: Option<Deadline>) {
        (self.standing.status, self.standing.terms.ban_ends) = (AccountStatus::Banned, ends);
    }

    fn unban(&mut self) {
        (self.standing.terms.ban_ends, self.standing.terms.keeps_ban) = (None, false);
        if self.standing.status == AccountStatus::Banned {
            self.standing.status = AccountStatus::Active;
        }
    }

    fn revoke(&mut self, request: u64) {
        (self.standing.generation, self.standing.request) = (self.seq, request);
    }

    /// Returns false for the retry of the request that has begun the current generation.
    fn sign_out(&mut self, generation: u64, request: u64) -> Result<bool, ActionRejection> {
        if generation >= self.standing.generation {
            self.revoke(request);
            return Ok(true);
        }
        if request == self.standing.request && request != 0 { Ok(false) } else { Err(ActionRejection::Revoked) }
    }

    /// A record holds one removal, so the next one must wait for it, unless the next one covers it.
    fn unlink(&mut self, login: Option<LoginId>) -> Result<(), ActionRejection> {
        if self.standing.pending_removal().is_some_and(|pending| login.is_some() && login != pending.login) {
            return Err(ActionRejection::Unlinking(self.player));
        }
        self.standing.terms.removal = Some(LoginRemoval { generation: self.seq, login, is_done: false });
        Ok(())
    }

    fn begin_deletion(&mut self) {
        self.standing.terms.keeps_ban = self.standing.is_banned() && self.level >= FeatureLevel::FOURTH;
        (self.standing.status, self.standing.terms.deletion) = (AccountStatus::Deleting, None);
    }

    /// Returns whether a deadline has passed.
    fn expire(&mut self) -> bool {
        let deadlines = [self.standing.terms.ban_ends, self.standing.terms.deletion];
        let [ends_ban, deletes] = deadlines.map(|deadline| deadline.is_some_and(|it| it.has_passed(self.now)));
        if ends_ban {
            self.unban();
        }
        if deletes {
            self.begin_deletion();
        }
        ends_ban || deletes
    }
}

/// The entry that a change about no player adds.
fn token_entry(list: &AccessList, change: AccessChange) -> Option<AccessEntry> {
    match change {
        AccessChange::RevokeToken(token) => Some(AccessEntry::Token(token)),
        AccessChange::RevokeExpiring { token, issued, expires } => {
            // One more for the part of the current hour that has passed.
            let lifetime = expires.0.saturating_sub(issued.0).div_ceil(HOUR_MS) + 1;
            let expiry = Expiry { at: expires, hour: list.horizon().hours.saturating_add(lifetime) };
            Some(AccessEntry::ExpiringToken(token, expiry))
        }
        AccessChange::Prune(step) => next_horizon(list, step).map(AccessEntry::Horizon),
        _ => None,
    }
}

/// The horizon after `step`; `None` if the step is a repeat, or ends a rotation whose beginning the list lacks.
fn next_horizon(list: &AccessList, step: PruneStep) -> Option<Horizon> {
    let last = list.horizon();
    match step {
        PruneStep::Age { hours, wall } => (hours > last.hours).then_some(Horizon { hours, wall, ..last }),
        // A late repeat must not move the mark: by then, tokens of the new keys may have been revoked.
        PruneStep::Retire(keys) => (keys != last.retiring.keys && keys != last.dropped.keys)
            .then(|| Horizon { retiring: KeyMark { version: list.version(), keys }, ..last }),
        PruneStep::Drop(keys) => (keys == last.retiring.keys && keys != last.dropped.keys)
            .then_some(Horizon { dropped: last.retiring, ..last }),
    }
}

fn events_between(before: &Standing, after: &Standing) -> impl Iterator<Item = EventKind> + use<> {
    let (waited, waits) = (before.terms.deletion.is_some(), after.terms.deletion.is_some());
    let (was_deleted, is_deleted) = (before.status.is_deleted(), after.status.is_deleted());
    let events = [
        (EventKind::Revoked, after.generation != before.generation),
        (EventKind::Banned, after.is_banned() && !before.is_banned()),
        (EventKind::Unbanned, before.status == AccountStatus::Banned && after.status == AccountStatus::Active),
        (EventKind::DeletionScheduled, waits && !waited),
        (EventKind::DeletionCancelled, waited && !waits && !is_deleted),
        (EventKind::Deleted, is_deleted && !was_deleted),
    ];
    events.into_iter().filter_map(|(kind, has_happened)| has_happened.then_some(kind))
}
