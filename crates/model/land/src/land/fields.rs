//! Runs the [game's rules](world::play) on a chunk, and books their consequences in the other parts.

use super::notices::Notices;
use super::{Land, Parts};
use crate::parts::documents::DocumentSet;
use crate::parts::estate_reports::EstateReports;
use crate::parts::histories::intents::IntentIndex;
use crate::parts::ledger::Ledger;
use crate::parts::ownership::Ownership;
use crate::parts::tenures::Tenures;
use std::convert::Infallible;
use world::play::{Context, Income, Play, Surroundings};
use world::progress::Tally;
use world::rules::Mechanics;
use world::{Acorns, Bucket, ChunkId, FieldId, PlayerName, Rejection, WorldEvent, WorldSeed};

/// The parts that follow the changes of one chunk.
pub(super) struct Consequences<'a> {
    seed: WorldSeed,
    chunk: ChunkId,
    mechanics: &'a Mechanics,
    ticks: u64,
    intents: &'a IntentIndex,
    documents: Option<&'a mut DocumentSet>,
    ownership: &'a mut Ownership,
    reports: &'a mut EstateReports,
    tenures: &'a mut Tenures,
    ledger: &'a mut Ledger,
    notices: &'a mut Notices,
}

impl Surroundings for Consequences<'_> {
    fn incoming(&self, player: &PlayerName) -> usize {
        self.intents.incoming(player, self.chunk)
    }

    fn field_gained(&mut self, player: &PlayerName) {
        self.ownership.enter(player, self.chunk);
        self.reports.add(self.chunk, *player);
        if self.mechanics.lapses_after_h.is_some() {
            self.tenures.renew((self.chunk, *player), self.ticks);
        }
    }

    fn field_lost(&mut self, field: FieldId, player: &PlayerName) {
        self.ownership.leave(player, self.chunk);
        self.reports.add(self.chunk, *player);
        if !self.tenures.is_empty() && self.ownership.fields_in(player, self.chunk) == 0 {
            self.tenures.remove((self.chunk, *player));
        }

        let Some(documents) = &mut self.documents else { return };
        for tombstone in documents.tombstones(&self.mechanics.logic, field.into(), |it| it.ends_with_ownership) {
            if let Some(events) = self.notices.events() {
                events.push(WorldEvent::of_document(Some(*player), &tombstone));
            }
            documents.insert(tombstone);
            self.notices.documents_changed(field);
        }
    }

    fn pay(&mut self, player: &PlayerName, income: Income, amount: Acorns, tally: Tally) {
        let debt = (Bucket::of_chunk(self.seed, self.chunk), *player);
        match income {
            Income::Harvest => self.ledger.harvest(amount),
            // The buyer's errand books what it has brought.
            Income::Sale => {}
            Income::Incidental => {
                self.ledger.harvest(amount);
                self.notices.side_payment(debt);
            }
        }
        self.ledger.pay_out(debt, amount, tally);
    }

    fn consume(&mut self, amount: Acorns) {
        self.ledger.consume(amount);
    }

    fn events(&mut self) -> Option<&mut Vec<WorldEvent>> {
        self.notices.events()
    }
}

impl Land {
    /// Runs a player's `command` on a field that no trade has locked.
    #[inline]
    pub(super) fn farm<T>(
        &mut self,
        Context { field, player, .. }: Context<'_>,
        command: impl FnOnce(&mut Play<'_, Consequences<'_>>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        if self.is_being_traded(field) {
            return Err(Rejection::BeingTraded { field });
        }

        let result = self.try_play(field.chunk(), command);
        if result.is_ok() {
            self.renew_tenure(field.chunk(), player);
        }
        result
    }

    /// Changes a chunk by the rules. If `change` fails, it must have changed nothing.
    #[inline]
    pub(super) fn try_play<T, E>(
        &mut self,
        id: ChunkId,
        change: impl FnOnce(&mut Play<'_, Consequences<'_>>) -> Result<T, E>,
    ) -> Result<T, E> {
        let Parts { chunks, ownership, estate_reports, tenures, ledger, histories, journal, .. } = &mut self.parts;
        let version_floor = chunks.version_floor();
        chunks.try_update(id, |chunk| {
            let (plots, documents) = chunk.plots_and_documents_mut();
            let consequences = Consequences {
                seed: self.seed,
                chunk: id,
                mechanics: &self.rules.mechanics,
                ticks: journal.ticks(),
                intents: histories.intents(),
                documents,
                ownership,
                reports: estate_reports,
                tenures,
                ledger,
                notices: &mut self.notices,
            };
            change(&mut Play::new(&self.rules, &self.terrain, plots, version_floor, consequences))
        })
    }

    /// The same for a change that cannot fail.
    pub(super) fn play<T>(&mut self, chunk: ChunkId, change: impl FnOnce(&mut Play<'_, Consequences<'_>>) -> T) -> T {
        let Ok(result) = self.try_play(chunk, |play| Ok::<_, Infallible>(change(play)));
        result
    }
}
