//! Cheers in a run: the players who give and read them, and the writes of the nodes' outboxes.

use super::Cluster;
use crate::disk::DiskError;
use crate::network::index;
use crate::oracle::PlayerNo;
use crate::player::Operation;
use client_proto::{Details, Read, Success};
use paxos::NodeId;
use wire::{Durability, Level};
use world::{Cheer, FieldId, Rect};

/// The probability that a player also cheers when it acts.
const CHEER_PPM: u32 = 500_000;
/// The probability that a player also reads cheers when it acts.
const READ_PPM: u32 = 250_000;
/// How many fields of each shard are cheered: so many that new cheers last through a run, and so few that some are repeated.
const CHEERED_FIELDS: usize = 24;
/// The width and height of an area whose cheers are read.
const AREA: u32 = 100;

impl Cluster {
    /// Now and then enqueues a cheer, and a read of cheers.
    pub(super) fn play_cheers(&mut self, number: PlayerNo) {
        if let Some(field) = self.draw_cheered_field(CHEER_PPM) {
            self.enqueue_op(number, Operation::Cheer(field), None);
        }
        if let Some(rect) = self.draw_cheered_field(READ_PPM).and_then(|field| Rect::new(field, AREA, AREA).ok()) {
            let level = *self.random.pick(&[Level::Strong, Level::Session, Level::Eventual, Level::Eventual]);
            self.enqueue_op(number, Operation::ReadCheers(rect, level, None), None);
        }
    }

    fn draw_cheered_field(&mut self, per_million: u32) -> Option<FieldId> {
        let field = self.random.pick(&self.pools).field(self.random.index(CHEERED_FIELDS));
        field.filter(|_| self.random.chance(per_million))
    }

    /// Passes what an operation's result says about cheers to the oracle.
    pub(super) fn check_cheers(
        &mut self,
        number: PlayerNo,
        operation: &Operation,
        success: &Success,
        details: &Details,
    ) {
        let covered = match *operation {
            Operation::Cheer(field) => {
                return self.on_cheered(Cheer { field, player: self.players[number].name() }, success);
            }
            Operation::Read(Read::Field(field), ..) => Rect::new(field, 1, 1).ok(),
            Operation::Read(Read::View(rect), ..) | Operation::ReadCheers(rect, ..) => Some(rect),
            _ => None,
        };
        if let Some(rect) = covered {
            self.stats.cheers_read += u64::from(!details.cheers.is_empty());
            self.oracle.on_cheers_read(self.now, rect, &details.cheers, success.receipts());
        }
    }

    fn on_cheered(&mut self, cheer: Cheer, success: &Success) {
        let Success::Cheered(cheered) = *success else {
            return self.oracle.report(self.now, "cheers", format!("{cheer:?} is accepted without a receipt"));
        };
        match cheered.durability {
            Durability::OneDisk(_) => self.stats.cheers_on_one_disk += 1,
            Durability::TwoDisks(..) => self.stats.cheers_on_two_disks += 1,
            _ => self.stats.cheers_decided += 1,
        }
        self.oracle.on_cheered(self.now, cheer, cheered);
    }

    /// Completes a write of a node's outbox.
    pub(super) fn store_cheers(&mut self, node: NodeId, cheers: Vec<Cheer>) {
        let machine = &mut self.machines[index(node)];
        if machine.disk().is_failing() {
            return self.store_failed(node, &DiskError::Sync);
        }
        let count = cheers.len();
        if machine.store_cheers(cheers) {
            self.stats.outbox_writes += 1;
            self.trace.note(self.now, || format!("{node}         has stored {count} cheers"));
            self.oracle.on_outbox_stored(machine);
        }
        self.notice_full_disk(node);
    }

    /// Describes a node whose outbox is not empty, in memory or on its disk.
    pub(super) fn pending_cheers(&self) -> Option<String> {
        self.member_machines().find_map(|machine| {
            let (held, stored) = (machine.host()?.held_cheers(), machine.stored_cheers());
            (held > 0 || !stored.is_empty())
                .then(|| format!("{} holds {held} cheers, and has stored {stored:?}", machine.id()))
        })
    }
}
