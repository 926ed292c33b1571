//! The checker for trades and purchases: the goods must not have lost anything since they were offered.
//!
//! The checker compares the successive versions of each field. It knows nothing of how shards track losses.

use std::collections::BTreeMap;
use world::{FieldId, FieldView, Offer, PlayerName, TradeId};

/// Somebody has paid for a field that had changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangedGoods {
    /// A trade took place although one of its fields had lost something.
    #[error(
        "{trade} took place, although {field} lost something or changed hands at version {version}, after the offer"
    )]
    Traded {
        /// The trade.
        trade: TradeId,
        /// The field.
        field: FieldId,
        /// The version that the loss led to.
        version: u32,
    },
    /// A purchase took place at another version than it named.
    #[error("{field} was bought at version {version}, although the buyer named version {named}")]
    Bought {
        /// The field.
        field: FieldId,
        /// The version that the buyer named.
        named: u32,
        /// The version that was bought.
        version: u32,
    },
}

/// Checks a purchase at the version `named`, which left the field as `after`.
pub fn check_purchase(named: u32, after: &FieldView) -> Result<(), ChangedGoods> {
    let (field, version) = (after.field, after.version.saturating_sub(1));
    if version == named { Ok(()) } else { Err(ChangedGoods::Bought { field, named, version }) }
}

/// The versions of fields, and the offers that were made of them.
#[derive(Clone, Debug, Default)]
pub struct Offers {
    views: BTreeMap<FieldId, BTreeMap<u32, FieldView>>,
    /// For each field of each offer: the player who gives it, and its version when the other player heard of the offer.
    offered: BTreeMap<(TradeId, FieldId), (PlayerName, u32)>,
}

impl Offers {
    /// Notes a version of a field.
    pub fn changed(&mut self, view: FieldView) {
        self.views.entry(view.field).or_default().insert(view.version, view);
    }

    /// Notes that the other player hears of an offer. Only the first time counts.
    pub fn offered(&mut self, offer: &Offer) {
        for (goods, giver) in [(&offer.gives, offer.id.by), (&offer.wants, offer.with)] {
            for &field in &goods.fields {
                let version = self.views.get(&field).and_then(|views| views.keys().next_back().copied());
                self.offered.entry((offer.id, field)).or_insert((giver, version.unwrap_or(0)));
            }
        }
    }

    /// Checks a field of a trade that took place; handing it over led to version `after`. Offers that were not noted pass.
    pub fn check(&self, trade: TradeId, field: FieldId, after: u32) -> Result<(), ChangedGoods> {
        let Some(&(giver, offered)) = self.offered.get(&(trade, field)) else { return Ok(()) };
        let views = self.views.get(&field).into_iter().flat_map(|views| views.range(offered..));
        let views = views.map(|(_, view)| view).take_while(|view| view.version < after);
        match views.clone().zip(views.skip(1)).find(|(before, next)| is_loss(giver, before, next)) {
            Some((_, next)) => Err(ChangedGoods::Traded { trade, field, version: next.version }),
            None => Ok(()),
        }
    }
}

/// Whether a change took the field from `giver`, or a crop or a building from the field.
fn is_loss(giver: PlayerName, before: &FieldView, after: &FieldView) -> bool {
    let sowing = |view: &FieldView| view.crop.map(|crop| (crop.crop, crop.planted));
    before.owner == Some(giver) && after.owner != Some(giver)
        || before.crop.is_some() && sowing(before) != sowing(after)
        || !after.structures.starts_with(&before.structures)
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Acorns, BuildingId, CropId, CropView, Goods, Millis, Terrain};

    fn view(version: u32, owner: &str, ripe: Option<u64>, buildings: u8) -> FieldView {
        FieldView {
            field: FieldId::new(1, 1).unwrap(),
            terrain: Terrain::Snow,
            owner: owner.parse().ok(),
            character: None,
            crop: ripe.map(|ripe| CropView { crop: CropId(0), planted: Millis(1), ripe: Millis(ripe) }),
            structures: (0..buildings).map(BuildingId).collect(),
            price: None,
            version,
        }
    }

    /// Scrat offers a field with a crop and a building at version 3. It goes through `changes`, and is handed over.
    fn trade(changes: &[FieldView]) -> Result<(), ChangedGoods> {
        let (first, id) = (view(3, "scrat", Some(9), 1), "scrat-1".parse().unwrap());
        let (field, with) = (first.field, "sid".parse().unwrap());
        let gives = Goods { fields: vec![field], acorns: Acorns::ZERO };
        let mut offers = Offers::default();
        offers.changed(view(2, "manny", None, 2));
        offers.changed(first);
        offers.offered(&Offer { id, with, gives, wants: Goods::default(), until: Millis(9) });
        changes.iter().cloned().for_each(|view| offers.changed(view));
        let after = changes.last().map_or(3, |view| view.version) + 1;
        offers.changed(view(after, "sid", Some(9), 1));
        offers.check(id, field, after)
    }

    #[test]
    fn a_field_may_gain_between_offer_and_trade_but_not_lose() {
        assert_eq!(trade(&[]), Ok(()));
        assert_eq!(trade(&[view(4, "scrat", Some(5), 1), view(5, "scrat", Some(5), 2)]), Ok(()));
        for loss in [view(4, "scrat", None, 1), view(4, "scrat", Some(9), 0), view(4, "manny", Some(9), 1)] {
            let restored = view(5, "scrat", Some(9), 1);
            assert!(matches!(trade(&[loss, restored]), Err(ChangedGoods::Traded { version: 4, .. })));
        }
    }

    #[test]
    fn a_purchase_is_the_change_that_follows_the_named_version() {
        let bought = view(8, "sid", None, 0);
        let check = |named| check_purchase(named, &bought);
        assert!(check(7).is_ok() && check(6).is_err());
    }
}
