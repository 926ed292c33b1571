//! The trades in one book, with a running count of their memory. The count is read at every change of the player's activity.

use primitives::part::small_btree_bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use world::{Offer, Trade, TradeId, TradeState};

/// Stored as a map by id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trades {
    by_id: BTreeMap<TradeId, Trade>,
    /// The sum of [`field_bytes`] over all trades.
    field_bytes: usize,
}

impl Trades {
    pub fn get(&self, id: TradeId) -> Option<&Trade> {
        self.by_id.get(&id)
    }

    /// In the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Trade> {
        self.by_id.values()
    }

    pub fn state_mut(&mut self, id: TradeId) -> Option<&mut TradeState> {
        self.by_id.get_mut(&id).map(|trade| &mut trade.state)
    }

    /// Adds an open trade, in place of any with the same id.
    pub fn open(&mut self, offer: Offer) {
        let trade = Trade { offer, state: TradeState::Open };
        self.field_bytes += field_bytes(&trade);
        self.field_bytes -= self.by_id.insert(trade.offer.id, trade).as_ref().map_or(0, field_bytes);
    }

    pub fn remove(&mut self, id: TradeId) {
        self.field_bytes -= self.by_id.remove(&id).as_ref().map_or(0, field_bytes);
    }

    pub fn heap_bytes(&self) -> usize {
        small_btree_bytes::<(TradeId, Trade)>(self.by_id.len()) + self.field_bytes
    }
}

fn field_bytes(trade: &Trade) -> usize {
    size_of_val(&trade.offer.gives.fields[..]) + size_of_val(&trade.offer.wants.fields[..])
}

impl Serialize for Trades {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.by_id.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Trades {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let by_id = BTreeMap::<TradeId, Trade>::deserialize(deserializer)?;
        Ok(Self { field_bytes: by_id.values().map(field_bytes).sum(), by_id })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Acorns, FieldId, Goods, Millis};

    fn offer(number: u64, fields: u32) -> Offer {
        let goods = Goods { fields: (0..fields).map(|x| FieldId::new(x, 0).unwrap()).collect(), acorns: Acorns::ZERO };
        let id = TradeId { by: "scrat".parse().unwrap(), number };
        Offer { id, with: "sid".parse().unwrap(), gives: goods.clone(), wants: goods, until: Millis(1) }
    }

    #[test]
    fn the_count_follows_every_change_and_is_not_stored() {
        let mut trades = Trades::default();
        for (number, fields) in [(1, 1), (2, 2), (3, 4), (2, 8)] {
            trades.open(offer(number, fields));
        }
        trades.remove(offer(3, 0).id);
        trades.remove(offer(4, 0).id);
        assert_eq!(trades.field_bytes, 2 * (1 + 8) * size_of::<FieldId>());

        let stored = crate::page::to_vec(&trades);
        assert_eq!(stored, crate::page::to_vec(&trades.by_id));
        assert_eq!(crate::page::decode_exact::<Trades>(&stored).unwrap(), trades);
    }
}
