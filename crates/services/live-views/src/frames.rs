//! Encodes the frames of bulk messages as MessagePack. Each frame is encoded once for all its viewers.

use crate::rows::{ALL_SHARDS, CheerRows, CropCell, DocumentRows, Fresh, Land, NewRules, Receipt, Row, Tiles};
use bytes::Bytes;
use std::collections::BTreeMap;
use world::{Block, Census, ChunkId, Document, FieldView, Millis, PlayerName, RuleBook};

/// The frame for fields of one chunk: all that ever had an owner, or those that have changed.
pub fn land<'a>(
    chunk: ChunkId,
    whole: bool,
    receipt: &wire::Receipt,
    fields: impl IntoIterator<Item = &'a FieldView>,
) -> Bytes {
    let mut owners = Vec::new();
    let mut indices = BTreeMap::<PlayerName, u32>::new();
    let rows = fields.into_iter().map(|view| {
        let owner = view.owner.map(|name| {
            *indices.entry(name).or_insert_with(|| {
                owners.push(name.to_string());
                u32::try_from(owners.len() - 1).expect("a chunk has 4,096 fields")
            })
        });
        Row(
            view.field.offset(),
            view.version,
            owner,
            view.character.map(|character| character.0),
            view.crop.map(|crop| CropCell(crop.crop.0, crop.planted.0, crop.ripe.0)),
            view.structures.iter().map(|building| building.0).collect(),
            view.price.map(|price| price.0),
        )
    });
    let rows = rows.collect();
    encoded(&Land(0, chunk.cx(), chunk.cy(), whole, receipt.into(), owners, rows))
}

/// The frame for cells of a block: all that have an owned field, or those that have changed.
pub fn tiles(
    block: Block,
    whole: bool,
    bound_ms: Option<u64>,
    cells: impl IntoIterator<Item = (u16, Census)>,
) -> Bytes {
    let rows = cells.into_iter().map(api_json::tile_row).collect();
    encoded(&Tiles(1, block.zoom().level(), block.bx(), block.by(), whole, bound_ms, rows))
}

/// The frame for cheer counts of one chunk, by the fields' offsets.
pub fn cheers(chunk: ChunkId, counts: Vec<(u16, u32)>) -> Bytes {
    encoded(&CheerRows(4, chunk.cx(), chunk.cy(), counts))
}

/// The frame for public documents of one chunk.
pub fn documents<'a>(chunk: ChunkId, documents: impl Iterator<Item = &'a Document>) -> Bytes {
    let row = |document: &Document| {
        let text = document.value.as_ref().map(|value| value.as_str().to_owned());
        Some((document.field?.offset(), document.collection.to_string(), document.version, text))
    };
    encoded(&DocumentRows(5, chunk.cx(), chunk.cy(), documents.filter_map(row).collect()))
}

/// The frame that says how fresh a viewer's land is.
pub fn fresh(time: Millis, receipts: impl IntoIterator<Item = Receipt>) -> Bytes {
    encoded(&Fresh(2, time.0, receipts.into_iter().collect()))
}

/// The frame that tells a viewer of changed rules.
pub fn new_rules(rules: &RuleBook) -> Bytes {
    // The rules are encoded as a map, as in `welcome`.
    let frame = rmp_serde::to_vec_named(&NewRules(3, api_json::Rules::new(rules)));
    Bytes::from(frame.expect("encoding into memory cannot fail"))
}

/// A receipt for many shards at once.
pub fn aggregate_receipt(node: &str, bound_ms: Option<u64>) -> Receipt {
    Receipt(ALL_SHARDS, node.to_owned(), 0, "eventual".to_owned(), bound_ms)
}

/// Appends the bulk message of these frames.
pub fn write_message(message: &mut Vec<u8>, frames: &[Bytes]) {
    message.reserve(16 + frames.iter().map(Bytes::len).sum::<usize>());
    let count = u32::try_from(frames.len()).expect("a mailbox holds far fewer");
    rmp::encode::write_array_len(message, count).expect("writing into memory cannot fail");
    for frame in frames {
        message.extend_from_slice(frame);
    }
}

fn encoded(frame: &impl serde::Serialize) -> Bytes {
    /// The change of one field fits, so the buffer need not grow.
    const USUAL_BYTES: usize = 96;
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    rmp_serde::encode::write(&mut bytes, frame).expect("encoding into memory cannot fail");
    bytes.into()
}
