//! A participant in a trade's atomic commit: prepares its goods by recording an intent, and later commits or aborts that intent.

use crate::land::Land;
use crate::parts::histories::intents::Intent;
use intershard::{Chore, Debt, Transfer};
use world::play::{camps, spending};
use world::plots::Plots;
use world::{Acorns, EventKind, FieldId, Millis, PlayerName, Rect, Rejection, Shift, TradeId, TradeState, WorldEvent};

type Handovers = Vec<(FieldId, Option<Shift>)>;

impl Land {
    /// Escrows the acorns that a player of this land has offered to `with`, and marks the offer as under way.
    pub(crate) fn prepare_acorns(&mut self, now: Millis, with: PlayerName, id: TradeId) -> Result<Intent, Rejection> {
        let offer = &self.open_offer(now, &id.by, id)?.offer;
        if offer.with != with {
            return Err(Rejection::NoSuchTrade { trade: id });
        }
        let amount = offer.gives.acorns;
        spending::check_gift(&self.rules, id.by, self.balance(&id.by), amount)?;
        self.escrow(id.by, amount)?;
        self.set_trade_state(id.by, id, TradeState::UnderWay);
        Ok(Intent::Acorns(id, amount))
    }

    /// The intent for these fields, if they are unlocked, have the expected owners, and fit the recipients' limits.
    pub(crate) fn prepare_fields(&self, fields: &[Transfer]) -> Result<Intent, Rejection> {
        for &Transfer { field, from, to } in fields {
            if self.parts.histories.intents().contains(field) {
                return Err(Rejection::BeingTraded { field });
            }
            let plots = self.parts.chunks.peek(field.chunk()).unwrap_or(Plots::UNTOUCHED);
            let owner = plots.owner(field.offset());
            if owner != Some(from) {
                return Err(Rejection::NotOwner { field, owner });
            }

            let count = |which: fn(&Transfer) -> PlayerName| fields.iter().filter(|other| which(other) == to).count();
            let has = usize::from(plots.fields_of(&to)) + self.parts.histories.intents().incoming(&to, field.chunk());
            let would_have = (has + count(|other| other.to)).saturating_sub(count(|other| other.from));
            camps::check_transfer(&self.rules, plots, field, to, would_have)?;
        }
        Ok(Intent::Fields(fields.to_vec()))
    }

    /// Commits or aborts an intent of the trade that `acceptor` coordinates. Returns the fields that changed hands, and the payment now due.
    pub(crate) fn resolve(&mut self, acceptor: PlayerName, intent: Intent, commit: bool) -> (Handovers, Option<Debt>) {
        match intent {
            Intent::Acorns(trade, amount) if commit => {
                self.set_trade_state(trade.by, trade, TradeState::Done);
                (Vec::new(), self.pay(trade.by, amount, acceptor))
            }
            Intent::Acorns(trade, amount) => {
                self.set_trade_state(trade.by, trade, TradeState::Open);
                self.release_escrow(trade.by, amount, Acorns::ZERO);
                (Vec::new(), None)
            }
            Intent::Fields(fields) if commit => {
                if let Some(Transfer { from, to, .. }) = fields.first() {
                    self.parts.histories.expose(from, to);
                }
                let change = |&Transfer { field, from, to }: &Transfer| {
                    self.play(field.chunk(), |play| play.give(field, &from, &to));
                    self.emit(|land| {
                        let mut event = WorldEvent::of_field(EventKind::Transferred, to, land.field(field));
                        event.other = Some(from);
                        event
                    });
                    (field, Shift::between(Some(&from), Some(&to)))
                };
                (fields.iter().map(change).collect(), None)
            }
            Intent::Fields(_) => (Vec::new(), None),
        }
    }

    /// Whether a field is locked by an unresolved intent.
    pub fn is_being_traded(&self, field: FieldId) -> bool {
        self.parts.histories.intents().contains(field)
    }

    /// Whether the chore must wait for an earlier trade to commit: the chore's giver is the recipient of an unresolved intent on the same
    /// field.
    pub fn is_ahead(&self, chore: &Chore) -> bool {
        chore
            .transfers()
            .iter()
            .any(|transfer| self.parts.histories.intents().recipient(transfer.field) == Some(transfer.from))
    }

    /// Whether a field has an unresolved intent that was prepared at or before log position `by`.
    pub fn is_undecided(&self, field: FieldId, by: u64) -> bool {
        self.parts.histories.intents().contains_as_of(field, by)
    }

    /// Like [`Land::is_undecided`], for any field in a rectangle.
    pub fn has_undecided(&self, rect: Rect, by: u64) -> bool {
        self.parts.histories.intents().any_in_rect(rect, by)
    }

    /// Like [`Land::is_undecided`], for any goods that this player gives or gets.
    pub fn is_undecided_for(&self, player: &PlayerName, by: u64) -> bool {
        self.parts.histories.intents().any_of_player(player, by)
    }
}
