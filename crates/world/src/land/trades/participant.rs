//! A participant in a trade's atomic commit: prepares its goods by recording an intent, and later commits or aborts that intent.

use super::Intent;
use crate::errand::{Chore, Debt, Transfer, Versions};
use crate::land::Land;
use crate::{
    Acorns, Bucket, ChunkId, ErrandId, FieldId, Millis, PlayerName, Rect, Rejection, Shift, TradeId, TradeState,
};

impl Land {
    /// Escrows the acorns that a player of this land has offered, and marks the offer as under way.
    pub(in crate::land) fn prepare_acorns(
        &mut self,
        now: Millis,
        bucket: Bucket,
        prepare: ErrandId,
        trade: TradeId,
    ) -> Result<(), Rejection> {
        let offer = &self.open_offer(now, &trade.by, trade)?.offer;
        if offer.with != prepare.player {
            return Err(Rejection::NoSuchTrade { trade });
        }
        let amount = offer.gives.acorns;
        self.escrow(trade.by, amount)?;
        self.set_trade_state(trade.by, trade, TradeState::UnderWay);
        self.record_intent(bucket, prepare, Intent::Acorns(trade, amount));
        Ok(())
    }

    /// Locks fields of one chunk. If they were `appraised`, they must have lost nothing since.
    pub(in crate::land) fn prepare_fields(
        &mut self,
        bucket: Bucket,
        prepare: ErrandId,
        fields: &[Transfer],
        appraised: Option<(TradeId, &Versions)>,
    ) -> Result<(), Rejection> {
        self.check_fields(fields)?;
        appraised.map_or(Ok(()), |(trade, versions)| self.check_intact(trade, versions))?;
        self.record_intent(bucket, prepare, Intent::Fields(fields.to_vec()));
        Ok(())
    }

    fn record_intent(&mut self, bucket: Bucket, prepare: ErrandId, intent: Intent) {
        self.intents.add(&intent, prepare.player, self.entry);
        self.histories.entry((bucket, prepare.player)).or_default().add_intent(prepare.number, intent);
    }

    /// Checks that the fields are unlocked, have the expected owners, and fit the recipients' limits.
    fn check_fields(&self, fields: &[Transfer]) -> Result<(), Rejection> {
        let limit = self.rules.fields_per_chunk;
        for &Transfer { field, from, to } in fields {
            if self.intents.contains(field) {
                return Err(Rejection::BeingTraded { field });
            }
            let chunk = self.chunks.get(&field.chunk());
            let owner = chunk.and_then(|chunk| chunk.owner(field.offset()));
            if owner != Some(from) {
                return Err(Rejection::NotOwner { field, owner });
            }
            let count = |which: fn(&Transfer) -> PlayerName| fields.iter().filter(|other| which(other) == to).count();
            let has = self.fields_with_incoming(field.chunk(), &to);
            if has + count(|other| other.to) > limit as usize + count(|other| other.from) {
                return Err(Rejection::TooManyInChunk { field, player: to, limit });
            }
        }
        Ok(())
    }

    /// Commits or aborts the intent that `prepare` has recorded, if any. Returns the fields that changed hands, and the payment now due.
    pub(in crate::land) fn resolve(
        &mut self,
        bucket: Bucket,
        prepare: ErrandId,
        commit: bool,
    ) -> (Vec<(FieldId, Option<Shift>)>, Option<Debt>) {
        let history = self.histories.get_mut(&(bucket, prepare.player));
        let Some(intent) = history.and_then(|history| history.take_intent(prepare.number)) else {
            return (Vec::new(), None);
        };
        self.intents.remove(&intent);
        match intent {
            Intent::Acorns(trade, amount) if commit => {
                self.set_trade_state(trade.by, trade, TradeState::Done);
                (Vec::new(), self.pay(trade.by, amount, prepare.player))
            }
            Intent::Acorns(trade, amount) => {
                self.set_trade_state(trade.by, trade, TradeState::Open);
                self.release_escrow(trade.by, amount, Acorns::ZERO);
                (Vec::new(), None)
            }
            Intent::Fields(fields) if commit => {
                if let Some(Transfer { from, to, .. }) = fields.first() {
                    self.intents.expose(from, to);
                }
                let change = |&Transfer { field, from, to }: &Transfer| {
                    self.give(field, from, to);
                    (field, Shift::between(Some(&from), Some(&to)))
                };
                (fields.iter().map(change).collect(), None)
            }
            Intent::Fields(_) => (Vec::new(), None),
        }
    }

    /// Whether a field is locked by an unresolved intent.
    pub fn is_being_traded(&self, field: FieldId) -> bool {
        self.intents.contains(field)
    }

    /// Whether the chore must wait for an earlier trade to commit: the chore's giver is the recipient of an unresolved intent on the same
    /// field.
    pub fn is_ahead(&self, chore: &Chore) -> bool {
        chore.transfers().iter().any(|transfer| self.intents.recipient(transfer.field) == Some(transfer.from))
    }

    /// Whether a field has an unresolved intent that was prepared at or before log position `by`.
    pub fn is_undecided(&self, field: FieldId, by: u64) -> bool {
        self.intents.contains_as_of(field, by)
    }

    /// Like [`Land::is_undecided`], for any field in a rectangle.
    pub fn has_undecided(&self, rect: Rect, by: u64) -> bool {
        self.intents.any_in_rect(rect, by)
    }

    /// Like [`Land::is_undecided`], for any goods that this player gives or gets.
    pub fn is_undecided_for(&self, player: &PlayerName, by: u64) -> bool {
        self.intents.any_of_player(player, by)
    }

    /// How many fields of a chunk a player owns, or will own if all intents commit.
    pub(in crate::land) fn fields_with_incoming(&self, chunk: ChunkId, player: &PlayerName) -> usize {
        let has = self.chunks.get(&chunk).map_or(0, |chunk| chunk.fields_of(player));
        has as usize + self.intents.incoming(player, chunk)
    }
}
