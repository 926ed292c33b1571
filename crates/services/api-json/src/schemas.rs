//! OpenAPI schemas that cannot be derived: the values of each `outcome`, and lists of coordinates.

use utoipa::openapi::schema::{Array, ArrayBuilder, Object, ObjectBuilder, Type};
use world::Verb;
use world::trade::MAX_ITEMS;

/// The outcome of a read.
pub fn ok() -> Object {
    one_of(&["ok"])
}

/// The outcome of a command.
pub fn done() -> Object {
    one_of(&Verb::ALL.iter().map(|verb| verb.done()).collect::<Vec<_>>())
}

/// The outcome of a registration.
pub fn registered() -> Object {
    one_of(&["registered"])
}

/// The outcome of a cheer.
pub fn cheered() -> Object {
    one_of(&["cheered"])
}

/// Where a cheer is stored.
pub fn durability() -> Object {
    one_of(&["one disk", "two disks", "decided"])
}

/// The outcome of a trade.
pub fn traded() -> Object {
    one_of(&["offered", "traded", "declined", "withdrawn"])
}

/// The outcome of a keyed command.
pub fn keyed() -> Object {
    one_of(&["granted", "charged", "taken", "spoiled"])
}

pub fn document_outcome() -> Object {
    one_of(&["ok", "written", "removed"])
}

pub fn line_outcome() -> Object {
    one_of(&["posted", "reported", "removed"])
}

pub fn change_outcome() -> Object {
    one_of(&["changed", "called"])
}

/// The outcome of a change of a player's standing.
pub fn moderated() -> Object {
    one_of(&["banned", "unbanned", "revoked", "unlinked", "scheduled", "cancelled", "deleting", "deleted"])
}

/// The outcome of revoking a token.
pub fn revoked() -> Object {
    one_of(&["revoked"])
}

/// The status of an account.
pub fn account_status() -> Object {
    one_of(&["active", "banned", "deleting", "deleted"])
}

/// The outcome of a rejection.
pub fn rejected() -> Object {
    one_of(&["rejected"])
}

/// A list of `[x, y]` pairs, as arrays because client generators do not support tuples.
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
