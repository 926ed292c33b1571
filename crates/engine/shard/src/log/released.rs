//! Encodes [`Item::Write`] as the variants that the releases have written.

use super::Item;
use primitives::splice;
use primitives::splice::Variants;
use serde::Serialize;
use wire::released::ItemVariants;

splice!(Item, ItemVariants);

impl Variants<Item> for ItemVariants {
    fn of(item: &Item) -> Option<impl Serialize> {
        if let Item::Write(envelope) = item { Some(Self::from(envelope)) } else { None }
    }

    fn into_model(self) -> Item {
        Item::Write(self.into())
    }
}
