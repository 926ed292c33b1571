//! A participant in a trade's atomic commit: prepares its goods by recording an intent, and later commits or aborts that intent.

use crate::land::borrows::{ActivitiesMut, FieldsMut, FieldsRef};
use crate::parts::inbox::intents::Intent;
use intershard::{Chore, Debt, Transfer};
use world::play::{camps, spending};
use world::plots::Plots;
use world::{Acorns, EventKind, FieldId, Millis, PlayerName, Rejection, Shift, TradeId, TradeState, WorldEvent};

impl ActivitiesMut<'_> {
    /// Escrows the acorns that a player of this land has offered to `with`, and marks the offer as under way.
    pub(crate) fn prepare_acorns(&mut self, now: Millis, with: PlayerName, id: TradeId) -> Result<Intent, Rejection> {
        let offer = &self.view().open_offer(now, &id.by, id)?.offer;
        if offer.with != with {
            return Err(Rejection::NoSuchTrade { trade: id });
        }
        let amount = offer.gives.acorns;
        spending::check_gift(&self.env.rules, id.by, self.view().accounts().balance(&id.by), amount)?;
        self.accounts_mut().escrow(id.by, amount)?;
        self.set_trade_state(id.by, id, TradeState::UnderWay);
        Ok(Intent::Acorns(id, amount))
    }

    /// Pays the escrowed acorns of an offer to its `acceptor`, or refunds them and reopens the offer.
    pub(crate) fn resolve_acorns(
        &mut self,
        acceptor: PlayerName,
        id: TradeId,
        amount: Acorns,
        commit: bool,
    ) -> Option<Debt> {
        self.set_trade_state(id.by, id, if commit { TradeState::Done } else { TradeState::Open });
        if commit {
            return self.accounts_mut().pay(id.by, amount, acceptor);
        }
        self.accounts_mut().release_escrow(id.by, amount, Acorns::ZERO);
        None
    }
}

impl FieldsRef<'_> {
    /// The intent for these fields, if they are unlocked, have the expected owners, and fit the recipients' limits.
    pub(crate) fn prepare_fields(self, fields: &[Transfer]) -> Result<Intent, Rejection> {
        for &Transfer { field, from, to } in fields {
            if self.inbox.intents().contains(field) {
                return Err(Rejection::BeingTraded { field });
            }
            let plots = self.chunks.peek(field.chunk()).unwrap_or(Plots::UNTOUCHED);
            let owner = plots.owner(field.offset());
            if owner != Some(from) {
                return Err(Rejection::NotOwner { field, owner });
            }

            let count = |which: fn(&Transfer) -> PlayerName| fields.iter().filter(|other| which(other) == to).count();
            let has = usize::from(plots.fields_of(&to)) + self.inbox.intents().incoming(&to, field.chunk());
            let would_have = (has + count(|other| other.to)).saturating_sub(count(|other| other.from));
            camps::check_transfer(&self.env.rules, plots, field, to, would_have)?;
        }
        Ok(Intent::Fields(fields.to_vec()))
    }

    /// Whether a field is locked by an unresolved intent.
    pub fn is_being_traded(self, field: FieldId) -> bool {
        self.inbox.intents().contains(field)
    }

    /// Whether the chore must wait for an earlier trade to commit: the chore's giver is the recipient of an unresolved intent on the same
    /// field.
    pub fn is_ahead(self, chore: &Chore) -> bool {
        chore.transfers().iter().any(|transfer| self.inbox.intents().recipient(transfer.field) == Some(transfer.from))
    }
}

impl FieldsMut<'_> {
    pub(crate) fn hand_over(&mut self, &Transfer { field, from, to }: &Transfer) -> (FieldId, Option<Shift>) {
        self.play(field.chunk(), |play| play.give(field, &from, &to));
        self.notices.emit(|| {
            let view = self.chunks.plots(field.chunk()).view(field, &self.env.terrain);
            let mut event = WorldEvent::of_field(EventKind::Transferred, to, view);
            event.other = Some(from);
            event
        });
        (field, Shift::between(Some(&from), Some(&to)))
    }
}
