//! Keeps needless escapes from counting against a limit. Python, PHP and C# write `я` as `\u044f`, which is three times as long.
//!
//! A value that fits stays as it was written: a key is bound to the bytes of its change, so a retry must yield the same ones in every release.

use world::{Change, Json, RuleBook};

/// Removes the needless escapes from a value that has more than `max_bytes`.
pub fn fit(value: &mut Json, max_bytes: usize) {
    if value.bytes() > max_bytes
        && let Some(shorter) = unescaped(value.as_str())
    {
        *value = shorter;
    }
}

/// Applies [`fit`] to each document, with the limit of its collection, and to the arguments of timers.
pub fn fit_documents(change: &mut Change, rules: &RuleBook) {
    let on_field = change.field.iter_mut().flat_map(|part| &mut part.documents);
    let on_other = change.other.iter_mut().flat_map(|part| &mut part.documents);
    for edit in change.documents.iter_mut().chain(on_field).chain(on_other) {
        if let Some(value) = &mut edit.value
            && let Some(collection) = rules.mechanics.logic.collection(edit.collection)
        {
            fit(value, collection.max_bytes as usize);
        }
    }
    for (_, arguments) in change.timers.iter_mut().filter_map(|edit| edit.set.as_mut()) {
        fit(arguments, world::timer::MAX_ARGUMENT_BYTES);
    }
}

/// Rewrites only the strings, so that numbers and the order of keys stay.
fn unescaped(mut rest: &str) -> Option<Json> {
    let mut shorter = String::with_capacity(rest.len());
    while let Some(quote) = rest.find('"') {
        let mut strings = serde_json::Deserializer::from_str(&rest[quote..]).into_iter::<String>();
        shorter.push_str(&rest[..quote]);
        shorter.push_str(&serde_json::to_string(&strings.next()?.ok()?).ok()?);
        rest = &rest[quote + strings.byte_offset()..];
    }
    Json::parse(&(shorter + rest)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_that_is_too_large_loses_its_needless_escapes() {
        let text = r#"{"\u044f":["\ud83e\udda3\/\u0022\\u0041\u0000",1.10],"a":76561198000000001}"#;
        let mut value = Json::parse(text).unwrap();

        fit(&mut value, text.len());
        assert_eq!(value.as_str(), text);
        fit(&mut value, text.len() - 1);
        assert_eq!(value.as_str(), r#"{"я":["🦣/\"\\u0041\u0000",1.10],"a":76561198000000001}"#);
    }
}
