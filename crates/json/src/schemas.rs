//! The words that programs compare, listed one by one for `OpenAPI`, so that generated clients know them too.

use utoipa::openapi::schema::{Array, ArrayBuilder, Object, ObjectBuilder, Type};
use world::Verb;
use world::trade::MAX_ITEMS;

/// Of an answer to a question.
pub fn ok() -> Object {
    one_of(&["ok"])
}

/// Of a command that was done.
pub fn done() -> Object {
    one_of(&Verb::ALL.iter().map(|verb| verb.done()).collect::<Vec<_>>())
}

/// Of a new player.
pub fn registered() -> Object {
    one_of(&["registered"])
}

/// Of a trade.
pub fn traded() -> Object {
    one_of(&["offered", "traded", "declined", "withdrawn"])
}

/// Of what the rules forbid.
pub fn rejected() -> Object {
    one_of(&["rejected"])
}

/// Of fields, by column and row. (Programs that generate clients do not know tuples.)
pub fn coordinates() -> Array {
    let pair = ArrayBuilder::new().items(ObjectBuilder::new().schema_type(Type::Integer)).min_items(Some(2));
    ArrayBuilder::new()
        .items(pair.max_items(Some(2)))
        .max_items(Some(MAX_ITEMS))
        .examples([serde_json::json!([[30_980, 8_190]])])
        .build()
}

fn one_of(words: &[&str]) -> Object {
    ObjectBuilder::new().schema_type(Type::String).enum_values(Some(words.iter().copied())).build()
}
