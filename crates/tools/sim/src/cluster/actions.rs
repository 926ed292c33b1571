//! Actions in a run: clients that also act as a studio's server, and the nodes' copies of the access list.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::{Operation, ServiceAction};
use client_proto::Success;
use world::Acorns;
use world::action::{AccessChange, ActionRejection, KeyedCommand};

/// The probability that a client also sends an action when it acts.
const ACTION_PPM: u32 = 600_000;
/// All clients draw from this many keys for each target, so that they repeat and misuse each other's.
const KEYS: u64 = 12;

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

    /// Describes a node whose copy of the access list is not the list. After a recovery, a copy may have records that the list has lost.
    pub(super) fn stale_access_copy(&self) -> Option<String> {
        let list = self.controller_replica()?.state().game()?.access();
        self.member_machines().find_map(|machine| {
            let copy = machine.host()?.access();
            let is_current =
                if self.oracle.is_history_lost() { copy.version() >= list.version() } else { copy == list };
            (!is_current).then(|| format!("{} has {copy:?}, but the access list is {list:?}", machine.id()))
        })
    }
}
