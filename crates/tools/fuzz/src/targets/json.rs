//! The JSON values of documents, lines and calls.

use crate::grammar::JSON_VALUES;
use crate::mutate::mostly_mutated;
use crate::random::Random;
use serde::de::IgnoredAny;
use world::Json;
use world::counters::{self, Additions};
use world::json::{InvalidJson, Tree};

/// How `serde_json` describes the valid JSON that we refuse, because some parsers do: huge numbers, and halves of surrogate pairs.
const NOT_PORTABLE: [&str; 3] = ["number out of range", "lone leading surrogate", "unexpected end of hex escape"];

pub fn value(random: &mut Random) -> Vec<u8> {
    let [first, second] = [(); 2].map(|()| *random.pick(&JSON_VALUES));
    let text = match random.below(3) {
        0 => first.to_owned(),
        1 => format!("[{first}, {second}]"),
        _ => format!(r#"{{"a": {first}, "b": {second}}}"#),
    };
    mostly_mutated(random, text.into_bytes())
}

/// Valid JSON within the limits is data: it comes back as it was sent, and an addition changes only its counter.
pub fn check_value(input: &[u8]) -> bool {
    let Ok(text) = str::from_utf8(input) else { return false };
    // `IgnoredAny` checks only the syntax, so no key has a meaning for it.
    let is_valid = serde_json::from_str::<IgnoredAny>(text).is_ok();
    let json = match Json::parse(text) {
        Ok(json) => json,
        Err(InvalidJson::Syntax(why)) if is_valid => {
            assert!(NOT_PORTABLE.iter().any(|known| why.starts_with(known)), "valid JSON is refused: {why}");
            return false;
        }
        Err(_) => return false,
    };
    assert!(is_valid, "invalid JSON is accepted");

    let tree = |text: &str| serde_json::from_str::<Tree>(text).expect("it is valid").0;
    let without_spaces = |text: &str| text.replace([' ', '\t', '\n', '\r'], "");
    let sent = serde_json::to_string(&api_json::JsonValue(json.clone())).expect("a value can be sent");
    assert_eq!((tree(&sent), without_spaces(&sent)), (tree(text), without_spaces(text)));

    let mut expected = tree(text);
    let member = expected.as_object().and_then(|members| members.keys().next_back().cloned()).unwrap_or_default();
    let additions = Additions::from([(member, 1), ("a".to_owned(), 2)]);
    if let Ok(sum) = counters::add(Some(&json), &additions) {
        for (member, amount) in &additions {
            expected[member] = (counters::count(&json, member) + amount).into();
        }
        assert_eq!(tree(sum.as_str()), expected);
        assert_eq!(Json::parse(sum.as_str()).as_ref(), Ok(&sum));
    }
    true
}
