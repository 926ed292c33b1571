//! The frames in which a gateway sends land, as far as the generator reads them. `docs/protocol.md` describes them.

use paxos::Slot;
use placement::ShardId;
use serde::Deserialize;
use serde::de::{Deserializer, Error, IgnoredAny, SeqAccess, Visitor};
use std::fmt;
use wire::Receipt;
use world::grid::CHUNK;
use world::{Acorns, BuildingId, CharacterId, CropId, CropView, FieldId, FieldView, Millis, PlayerName, TerrainMap};

/// A field as frames have it.
#[derive(Clone, Debug)]
pub struct Row {
    /// Which field.
    pub field: FieldId,
    pub version: u32,
    pub owner: Option<PlayerName>,
    character: Option<u8>,
    /// The crop, and when it was planted and is ripe.
    pub crop: Option<(u8, u64, u64)>,
    pub structures: Vec<u8>,
    /// The price, if the field is for sale.
    pub price: Option<u64>,
}

impl Row {
    /// The field, with its terrain.
    pub fn view(self, terrain: &TerrainMap) -> FieldView {
        let crop =
            |(crop, planted, ripe)| CropView { crop: CropId(crop), planted: Millis(planted), ripe: Millis(ripe) };
        FieldView {
            field: self.field,
            terrain: terrain.at(self.field),
            owner: self.owner,
            character: self.character.map(CharacterId),
            crop: self.crop.map(crop),
            structures: self.structures.into_iter().map(BuildingId).collect(),
            price: self.price.map(Acorns),
            version: self.version,
        }
    }
}

/// Fields of one block.
#[derive(Debug)]
pub struct Land {
    /// The block's column and row.
    pub block: (u32, u32),
    /// Whether these are all fields that ever had an owner, and not only those that have changed.
    pub whole: bool,
    /// Where they come from.
    pub receipt: Option<Receipt>,
    /// The fields.
    pub rows: Vec<Row>,
}

/// A frame.
#[derive(Debug)]
pub enum Frame {
    Land(Land),
    /// The counts of a block above level 0.
    Tiles {
        level: u8,
        block: (u32, u32),
    },
    /// The view's staleness bounds.
    Fresh,
    Other,
}

/// A receipt: shard, node, slot, level and bound.
type RawReceipt = (u32, String, u64, String, Option<u64>);
/// A row: offset, version, owner, character, crop, structures and price.
type Cells = (u32, u32, Option<usize>, Option<u8>, Option<(u8, u64, u64)>, Vec<u8>, Option<u64>);

impl<'de> Deserialize<'de> for Frame {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Parts;
        impl<'de> Visitor<'de> for Parts {
            type Value = Frame;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a frame")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<Frame, A::Error> {
                let kind = parts.next_element::<u8>()?;
                if kind != Some(0) {
                    let frame = match kind {
                        Some(1) => {
                            Frame::Tiles { level: next(&mut parts)?, block: (next(&mut parts)?, next(&mut parts)?) }
                        }
                        Some(2) => Frame::Fresh,
                        _ => Frame::Other,
                    };
                    while parts.next_element::<IgnoredAny>()?.is_some() {}
                    return Ok(frame);
                }
                let (bx, by) = (next(&mut parts)?, next(&mut parts)?);
                let whole = next(&mut parts)?;
                let (shard, node, slot, level, _): RawReceipt = next(&mut parts)?;
                let owners: Vec<PlayerName> = next(&mut parts)?;
                let cells: Vec<Cells> = next(&mut parts)?;
                let row = |(offset, version, owner, character, crop, structures, price): Cells| {
                    let field = FieldId::new(bx * CHUNK + offset % CHUNK, by * CHUNK + offset / CHUNK).ok()?;
                    let owner = owner.and_then(|owner| owners.get(owner).copied());
                    Some(Row { field, version, owner, character, crop, structures, price })
                };
                let receipt = node.parse().ok().zip(level.parse().ok()).map(|(node, level)| Receipt {
                    shard: ShardId(shard),
                    node,
                    slot: Slot(slot),
                    level,
                    // The bound is from when the land was read, perhaps for another viewer. What counts later is the next `fresh`.
                    bound_ms: None,
                });
                let rows = cells.into_iter().filter_map(row).collect();
                while parts.next_element::<IgnoredAny>()?.is_some() {}
                Ok(Frame::Land(Land { block: (bx, by), whole, receipt, rows }))
            }
        }
        deserializer.deserialize_seq(Parts)
    }
}

fn next<'de, A: SeqAccess<'de>, T: Deserialize<'de>>(parts: &mut A) -> Result<T, A::Error> {
    parts.next_element()?.ok_or_else(|| A::Error::custom("the frame ends early"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn land_is_read_with_its_places_and_owners_and_other_frames_are_skipped() {
        let receipt = (1, "n1", 5, "session", 0);
        let row =
            |owner: Option<usize>, price: Option<u64>| (65, 2, owner, Some(0), None::<u8>, Vec::<u8>::new(), price);
        let frames =
            ((0, 480, 124, false, receipt, ["a"], vec![row(Some(0), Some(9)), row(None, None)]), (2, 5, [receipt]));
        let frames: Vec<Frame> = rmp_serde::from_slice(&rmp_serde::to_vec(&frames).unwrap()).unwrap();
        let [Frame::Land(land), Frame::Fresh] = &frames[..] else { panic!("{frames:?}") };
        assert_eq!((land.block, land.whole, land.receipt.unwrap().slot), ((480, 124), false, Slot(5)));
        let rows: Vec<_> = land.rows.iter().map(|row| (row.field, row.owner, row.price)).collect();
        let field = FieldId::new(480 * 64 + 1, 124 * 64 + 1).unwrap();
        assert_eq!(rows, [(field, Some("a".parse().unwrap()), Some(9)), (field, None, None)]);
    }
}
