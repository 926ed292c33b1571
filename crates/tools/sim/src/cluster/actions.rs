//! Actions in a run: clients that also act as a studio's server, and the nodes' copies of the access list.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::{Operation, ServiceAction};
use actions::{AccessChange, ActionRejection, KeyedCommand};
use client_proto::Success;
use world::access::{AccessEntry, AccessKey, AccessList};
use world::{Acorns, Millis, TokenId};

/// The probability that a client also sends an action when it acts.
const ACTION_PPM: u32 = 600_000;
/// All clients draw from this many keys for each target, so that they repeat and misuse each other's.
const KEYS: u64 = 12;
/// The probabilities that a client which acts also revokes a token, and that an hour passes.
const REVOCATION_PPM: u32 = 200_000;
const HOUR_PPM: u32 = 60_000;
/// The probability that it also takes a step of support's work, and the longest ban among them.
const SUPPORT_PPM: u32 = 200_000;
const MAX_BAN_MS: u64 = 2_000;
const HOUR_MS: u64 = 3_600_000;
/// No run lasts this long, by any clock.
const CENTURY_MS: u64 = 100 * 365 * 24 * HOUR_MS;

impl Cluster {
    /// Now and then enqueues an action. Only contended fields are taken: the ownership check expects the others to keep their owner.
    pub(super) fn play_actions(&mut self, number: PlayerNo) {
        if !self.random.chance(ACTION_PPM) {
            return;
        }
        let (player, field) = (self.random.pick(&self.players).name(), *self.random.pick(&self.hot));
        let (key, unique) = (self.random.below(KEYS), self.random.bits());
        let amount = Acorns(1 + 10 * key + u64::from(self.random.chance(100_000)));
        let action = match self.random.below(12) {
            0..6 if key.is_multiple_of(2) => ServiceAction::Keyed(KeyedCommand::Grant(player, amount), key),
            0..6 => ServiceAction::Keyed(KeyedCommand::Charge(player, amount), key),
            6 => ServiceAction::Keyed(KeyedCommand::Take(field, None), key),
            7 | 8 => ServiceAction::Keyed(KeyedCommand::Spoil(field, None), unique),
            9 => ServiceAction::Access(AccessChange::Ban(player), unique),
            10 => ServiceAction::Access(AccessChange::Unban(player), unique),
            _ => ServiceAction::Access(AccessChange::Revoke(player), unique),
        };
        self.enqueue_op(number, Operation::Action(action), None);
    }

    /// Now and then takes a step of support's work. A deletion waits for longer than the run lasts.
    pub(super) fn play_support(&mut self, number: PlayerNo) {
        if !self.random.chance(SUPPORT_PPM) {
            return;
        }

        let (player, key) = (self.random.pick(&self.players).name(), self.random.bits());
        let action = match self.random.below(8) {
            0 | 1 => ServiceAction::Keyed(KeyedCommand::ChargeUpTo(player, Acorns(1 + self.random.below(200))), key),
            2..5 => ServiceAction::Access(AccessChange::BanFor(player, 1 + self.random.below(MAX_BAN_MS)), key),
            5 => ServiceAction::Access(AccessChange::DeleteAfter(player, CENTURY_MS), key),
            6 => ServiceAction::Access(AccessChange::CancelDeletion(player), key),
            _ => ServiceAction::Access(AccessChange::Unlink(player, None), key),
        };
        self.enqueue_op(number, Operation::Action(action), None);
    }

    /// Now and then revokes a token, or lets an hour pass. Half of the tokens have expired long ago.
    pub(super) fn play_pruning(&mut self, number: PlayerNo) {
        if self.random.chance(HOUR_PPM) {
            self.skip_hour();
        }
        if !self.random.chance(REVOCATION_PPM) {
            return;
        }

        let token = TokenId(self.random.bits());
        let expiring =
            |issued, expires| AccessChange::RevokeExpiring { token, issued: Millis(issued), expires: Millis(expires) };
        let change = match self.random.below(6) {
            0 => AccessChange::RevokeToken(token),
            // The issuer's clock was ahead.
            1 => expiring(CENTURY_MS, CENTURY_MS + 1),
            // The leaders' clocks may be: only the hours protect this one.
            2 => expiring(0, 1_000 * HOUR_MS),
            _ => expiring(0, self.random.below(3 * HOUR_MS)),
        };
        self.enqueue_op(number, Operation::Action(ServiceAction::Access(change, token.0)), None);
    }

    /// Checks that the access list has lost no token that could still be valid.
    pub(super) fn check_final_revocations(&mut self) {
        let Some(game) = self.controller_replica().and_then(|replica| replica.state().game()) else { return };
        let is_gone = |token| game.access().get(&AccessKey::Token(token)).is_none();
        let gone = self.oracle.access_changes().filter(|change| match *change {
            AccessChange::RevokeToken(token) | AccessChange::RevokeExpiring { token, .. } => is_gone(token),
            _ => false,
        });

        for change in gone.collect::<Vec<_>>() {
            if matches!(change, AccessChange::RevokeExpiring { expires, .. } if expires.0 < 3 * HOUR_MS) {
                self.stats.pruned_tokens += 1;
            } else {
                self.oracle.report(self.now, "access list", format!("it has forgotten {change:?}"));
            }
        }
    }

    /// Passes the result of an action to the oracle.
    pub(super) fn check_action(&mut self, operation: &Operation, success: &Success) {
        let Operation::Action(action) = *operation else { return };
        let Success::Acted(acted, _) = success else {
            return self.oracle.report(self.now, "clients", format!("{action:?} has ended without a result"));
        };
        match acted.outcome {
            _ if acted.repeated => self.stats.repeated_keys += 1,
            Err(ActionRejection::KeyReused) => self.stats.reused_keys += 1,
            Ok(_) | Err(_) => self.stats.actions += 1,
        }
        self.oracle.on_acted(self.now, action.request(), (**acted).clone());
    }

    /// Describes a ban that has yet to end, or a node whose copy of the access list is not the list. After a recovery, a copy may have
    /// records that the list has lost.
    pub(super) fn stale_access_copy(&self) -> Option<String> {
        let list = self.controller_replica()?.state().game()?.access();
        if let Some(end) = list.next_deadline().filter(|end| end.0 < CENTURY_MS) {
            return Some(format!("the access list has a ban that ends at {end}"));
        }

        self.member_machines().find_map(|machine| {
            let copy = machine.host()?.access();
            let is_current =
                if self.oracle.is_history_lost() { copy.version() >= list.version() } else { is_copy_of(copy, list) };
            (!is_current).then(|| format!("{} has {copy:?}, but the access list is {list:?}", machine.id()))
        })
    }
}

/// A copy that has skipped a horizon may keep expired tokens until its own has passed them: a leader's wall clock may have gone back.
fn is_copy_of(copy: &AccessList, list: &AccessList) -> bool {
    let is_spare = |record: &world::access::AccessRecord| match record.entry {
        AccessEntry::ExpiringToken(token, expiry) => {
            list.get(&AccessKey::Token(token)).is_none() && !copy.horizon().has_passed(record.seq, Some(expiry))
        }
        AccessEntry::Player(..) | AccessEntry::Token(_) | AccessEntry::Horizon(_) => false,
    };
    copy.after(0).filter(|record| !is_spare(record)).eq(list.after(0))
}
