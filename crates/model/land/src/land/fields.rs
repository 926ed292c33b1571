//! Runs the [game's rules](world::play) on a chunk, and books their consequences in the other parts.

use super::actions::ActionEffects;
use super::borrows::FieldsMut;
use super::notices::Notices;
use crate::parts::documents::DocumentSet;
use crate::parts::estate_reports::EstateReports;
use crate::parts::inbox::intents::IntentIndex;
use crate::parts::ledger::Ledger;
use crate::parts::ownership::Ownership;
use crate::parts::tenures::Tenures;
use actions::ActionOutcome;
use std::convert::Infallible;
use world::play::{Context, Income, Play, Surroundings};
use world::progress::Tally;
use world::rules::Mechanics;
use world::{
    Acorns, Bucket, ChunkId, Command, EventKind, FieldId, Millis, PlayerName, Rejection, WorldEvent, WorldSeed,
};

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
            self.notices.emit(|| WorldEvent::of_document(Some(*player), &tombstone));
            documents.insert(tombstone);
            self.notices.touched().documents.insert(field);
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

impl FieldsMut<'_> {
    /// Runs a player's `command` on a field that no trade has locked.
    #[inline]
    pub(super) fn farm<T>(
        &mut self,
        Context { field, player, .. }: Context<'_>,
        command: impl FnOnce(&mut Play<'_, Consequences<'_>>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        if self.view().is_being_traded(field) {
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
        let version_floor = self.chunks.version_floor();
        self.chunks.try_update(id, |chunk| {
            let (plots, documents) = chunk.plots_and_documents_mut();
            let consequences = Consequences {
                seed: self.env.seed,
                chunk: id,
                mechanics: &self.env.rules.mechanics,
                ticks: self.journal.ticks(),
                intents: self.inbox.intents(),
                documents,
                ownership: self.ownership,
                reports: self.estate_reports,
                tenures: self.tenures,
                ledger: self.ledger,
                notices: self.notices,
            };
            change(&mut Play::new(&self.env.rules, &self.env.terrain, plots, version_floor, consequences))
        })
    }

    /// Records an event with the field as it is now.
    pub(super) fn emit_field(&mut self, kind: EventKind, player: PlayerName, field: FieldId) {
        let plots = self.chunks.plots(field.chunk());
        self.notices.emit(|| WorldEvent::of_field(kind, player, plots.view(field, &self.env.terrain)));
    }

    /// Like [`Self::try_play`], for a change that cannot fail.
    pub(super) fn play<T>(&mut self, chunk: ChunkId, change: impl FnOnce(&mut Play<'_, Consequences<'_>>) -> T) -> T {
        let Ok(result) = self.try_play(chunk, |play| Ok::<_, Infallible>(change(play)));
        result
    }

    /// Takes the prices off a player's fields in one chunk, except those that a trade has locked.
    pub(super) fn withdraw_prices(
        &mut self,
        now: Millis,
        player: PlayerName,
        chunk: ChunkId,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let mut priced = self.view().fields_owned_by(player, chunk);
        priced.retain(|field| self.view().field(*field).price.is_some());

        let mut outcome = ActionOutcome::Done;
        for field in priced {
            let context = Context { field, player: &player, now };
            let withdrawal = Command::Offer { field, price: None };
            if self.view().is_being_traded(field) {
                outcome = ActionOutcome::Pending;
            } else if self.try_play(chunk, |play| play.apply(context, &withdrawal, Acorns::ZERO)).is_ok() {
                effects.fields.push((field, None));
            }
        }
        outcome
    }
}
