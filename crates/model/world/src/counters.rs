//! Counters: the integer members of a document, which a change can add to, and by which players can be ranked.

use crate::Json;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ops::Range;

/// The largest counter, 2^53 − 1. JavaScript represents every integer up to it exactly.
pub const MAX_COUNT: i64 = (1 << 53) - 1;
/// The most members in the additions to one document.
pub const MAX_ADDITIONS: usize = 32;
/// The longest name of a counter, in bytes.
pub const MAX_MEMBER_BYTES: usize = 64;

/// The amounts to add to a document, by member.
pub type Additions = BTreeMap<String, i64>;

/// Why an addition has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdditionFault {
    /// The document is no object, or the member is no integer.
    NotAnInteger,
    /// The sum is negative, or above [`MAX_COUNT`].
    OutOfRange,
}

/// The counter `member` of `document`; 0 if there is none.
pub fn count(document: &Json, member: &str) -> i64 {
    let text = document.as_str();
    members(text).and_then(|members| integer(members.get(member)?.get())).unwrap_or(0)
}

/// `document` with the sums in place of its counters. New members are appended, and all other bytes stay.
pub fn add(document: Option<&Json>, additions: &Additions) -> Result<Json, AdditionFault> {
    let text = document.map_or("{}", Json::as_str);
    let members = members(text).ok_or(AdditionFault::NotAnInteger)?;
    let closing_brace = text.len() - 1;

    let mut is_first = members.is_empty();
    let mut replacements = Vec::with_capacity(additions.len());
    for (name, amount) in additions {
        let found = members.get(name).map(|value| value.get());
        let before = found.map_or(Some(0), integer).ok_or(AdditionFault::NotAnInteger)?;
        let sum = before.checked_add(*amount).filter(|sum| (0..=MAX_COUNT).contains(sum));
        let sum = sum.ok_or(AdditionFault::OutOfRange)?;

        replacements.push(if let Some(value) = found {
            (range_within(text, value), sum.to_string())
        } else {
            let comma = if std::mem::take(&mut is_first) { "" } else { "," };
            (closing_brace..closing_brace, format!("{comma}{}:{sum}", serde_json::Value::from(name.as_str())))
        });
    }

    replacements.sort_by_key(|(range, _)| range.start);
    let (mut result, mut copied) = (String::with_capacity(text.len()), 0);
    for (range, replacement) in replacements {
        result.extend([&text[copied..range.start], &replacement]);
        copied = range.end;
    }
    Ok(Json::from_compact(result + &text[copied..]))
}

/// The first of the `additions` that `document` does not allow.
pub fn failing_member<'a>(document: Option<&Json>, additions: &'a Additions) -> Option<&'a str> {
    let fails =
        |(member, amount): &(&String, &i64)| add(document, &Additions::from([((*member).clone(), **amount)])).is_err();
    additions.iter().find(fails).map(|(member, _)| member.as_str())
}

/// Of members with the same name, the last one counts, as in JavaScript.
fn members(object: &str) -> Option<BTreeMap<String, &RawValue>> {
    serde_json::from_str(object).ok()
}

/// Serializers write `5.0` for a number, and `null` for one that is not set.
fn integer(value: &str) -> Option<i64> {
    if value == "null" {
        return Some(0);
    }

    #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, and the range is checked below")]
    let of_float = || value.parse::<f64>().ok().filter(|number| number.fract() == 0.0).map(|number| number as i64);
    value.parse().ok().or_else(of_float).filter(|number| (-MAX_COUNT..=MAX_COUNT).contains(number))
}

/// `part` must be a slice of `text`.
fn range_within(text: &str, part: &str) -> Range<usize> {
    let start = part.as_ptr().addr() - text.as_ptr().addr();
    start..start + part.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn added(document: Option<&str>, additions: &[(&str, i64)]) -> Result<String, AdditionFault> {
        let additions = additions.iter().map(|(name, amount)| ((*name).to_owned(), *amount)).collect();
        let sum = add(document.map(|text| Json::parse(text).unwrap()).as_ref(), &additions)?;
        assert_eq!(sum.check(), Ok(()));
        Ok(sum.as_str().to_owned())
    }

    #[test]
    fn only_the_counters_change() {
        let before = r#"{"z":1.10,"in":{"n":1},"\u006e":9,"id":76561198000000001,"a":2.0,"s":"\"n\":3","u":null}"#;
        let after =
            r#"{"z":1.10,"in":{"n":1},"\u006e":10,"id":76561198000000001,"a":0,"s":"\"n\":3","u":4,"b\"":1,"c":0}"#;
        assert_eq!(added(Some(before), &[("n", 1), ("a", -2), ("u", 4), ("b\"", 1), ("c", 0)]).unwrap(), after);
        assert_eq!(added(Some(r#"{"n":1,"n":5}"#), &[("n", 1)]).unwrap(), r#"{"n":1,"n":6}"#);
    }

    #[test]
    fn what_is_missing_counts_as_0() {
        assert_eq!(added(None, &[("a", 1), ("b", 2)]).unwrap(), r#"{"a":1,"b":2}"#);
        assert_eq!(added(None, &[("a", -1)]), Err(AdditionFault::OutOfRange));
        assert_eq!(
            ["[1]", "{}", r#"{"a":"7"}"#, r#"{"a":7}"#].map(|text| count(&Json::parse(text).unwrap(), "a")),
            [0, 0, 0, 7]
        );
    }

    #[test]
    fn a_sum_is_an_integer_that_javascript_can_hold() {
        let largest = added(None, &[("n", MAX_COUNT)]).unwrap();
        assert_eq!(added(Some(&largest), &[("n", 1)]), Err(AdditionFault::OutOfRange));
        assert_eq!(added(Some(&largest), &[("n", i64::MAX)]), Err(AdditionFault::OutOfRange));

        for document in ["7", "[]", r#"{"n":1.5}"#, r#"{"n":"1"}"#, r#"{"n":{}}"#, r#"{"n":1e300}"#, r#"{"n":true}"#] {
            assert_eq!(added(Some(document), &[("n", 1)]), Err(AdditionFault::NotAnInteger), "{document}");
        }
    }
}
