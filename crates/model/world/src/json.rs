//! JSON values that the world stores without interpreting them.

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::fmt;

/// The deepest nesting of arrays and objects. Every client can parse that much recursively.
pub const MAX_DEPTH: usize = 32;

/// A JSON value as text, without whitespace. Numbers and the order of keys stay as they were written.
///
/// Decoding checks nothing, so that a log always decodes. A leader checks what it proposes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Json(Box<str>);

/// Why a text is not a [`Json`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidJson {
    /// It is nested too deeply.
    #[error("the value is nested more than {MAX_DEPTH} deep")]
    TooDeep,
    /// It is no JSON, or JSON that some parsers refuse, such as half of a surrogate pair.
    #[error("the value is not valid JSON: {0}")]
    Syntax(String),
}

impl Json {
    /// Checks `text`, and removes its whitespace.
    pub fn parse(text: &str) -> Result<Self, InvalidJson> {
        let compact = compact(text)?;
        serde_json::from_str::<Tree>(text).map_err(|error| InvalidJson::Syntax(error.to_string()))?;
        Ok(Self(compact.into()))
    }

    /// The value `null`.
    pub fn null() -> Self {
        Self("null".into())
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The size that counts against limits.
    pub fn bytes(&self) -> usize {
        self.0.len()
    }

    /// Whether the value is `null`, which stands for no document.
    pub fn is_null(&self) -> bool {
        self.as_str() == "null"
    }

    /// Checks a value that was decoded.
    pub(crate) fn check(&self) -> Result<(), InvalidJson> {
        let is_compact = Self::parse(&self.0)? == *self;
        is_compact.then_some(()).ok_or_else(|| InvalidJson::Syntax("it has whitespace".to_owned()))
    }

    /// Wraps text that is known to be valid, and without whitespace.
    pub(crate) fn from_compact(text: String) -> Self {
        Self(text.into())
    }

    /// The empty string.
    pub(crate) fn placeholder() -> Self {
        Self("\"\"".into())
    }

    /// A hash of the value, as a string. It is not keyed, so a value from a small set can be guessed.
    pub(crate) fn digest(&self) -> Self {
        Self(format!("\"{:032x}\"", xxhash_rust::xxh3::xxh3_128(self.0.as_bytes())).into())
    }
}

/// A [`Value`] that is safe to deserialize from untrusted input.
///
/// `Value`'s own `Deserialize` parses the string under the key `$serde_json::private::RawValue` as more JSON, with a fresh limit on
/// nesting, so 64 kB can overflow the stack. Here no key has a meaning.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tree(pub Value);

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor).map(Self)
    }
}

struct TreeVisitor;

macro_rules! visit_scalars {
    ($($method:ident: $type:ty),*) => {
        $(fn $method<E>(self, scalar: $type) -> Result<Value, E> {
            Ok(scalar.into())
        })*
    };
}

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any valid JSON value")
    }

    visit_scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str);

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| items.next_element().transpose()).map(|item| item.map(|Tree(value)| value)).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let members = std::iter::from_fn(|| members.next_entry::<String, Tree>().transpose());
        members.map(|member| member.map(|(name, Tree(value))| (name, value))).collect()
    }
}

/// Removes the whitespace outside strings, and checks the nesting.
fn compact(text: &str) -> Result<String, InvalidJson> {
    let mut compact = String::with_capacity(text.len());
    let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);

    for sign in text.chars() {
        match sign {
            _ if is_escaped => is_escaped = false,
            '"' => in_string = !in_string,
            _ if in_string => is_escaped = sign == '\\',
            '[' | '{' if depth == MAX_DEPTH => return Err(InvalidJson::TooDeep),
            '[' | '{' => depth += 1,
            ']' | '}' => depth = depth.saturating_sub(1),
            ' ' | '\t' | '\n' | '\r' => continue,
            _ => {}
        }
        compact.push(sign);
    }
    Ok(compact)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whitespace_between_tokens_is_lost() {
        let json =
            Json::parse(" {\r\n \"z\" : [1.10, 12345678901234567890123],\t\"a\": \"<b> \\\" [ \\\\\" }").unwrap();
        assert_eq!(json.as_str(), r#"{"z":[1.10,12345678901234567890123],"a":"<b> \" [ \\"}"#);
        assert_eq!(json.check(), Ok(()));
    }

    #[test]
    fn nesting_is_limited_and_brackets_in_strings_do_not_count() {
        let nested = |depth| Json::parse(&("[".repeat(depth) + &"]".repeat(depth)));
        assert!(nested(MAX_DEPTH).is_ok());
        assert_eq!([nested(MAX_DEPTH + 1), nested(1_000)], [Err(InvalidJson::TooDeep), Err(InvalidJson::TooDeep)]);
        assert!(Json::parse(&format!("\"{}\"", "[".repeat(1_000))).is_ok());
    }

    #[test]
    fn the_private_keys_of_serde_json_are_ordinary_keys() {
        for key in ["$serde_json::private::RawValue", "$serde_json::private::Number"] {
            for value in [r#""hello""#, r#""[1]""#, "7"] {
                let text = format!(r#"{{"{key}":{value}}}"#);
                assert_eq!(Json::parse(&text).unwrap().as_str(), text);
                assert_eq!(serde_json::from_str::<Tree>(&text).unwrap().0.to_string(), text);
            }
        }
    }

    #[test]
    fn a_decoded_value_cannot_break_out_of_a_response() {
        for text in ["", "1 2", "1,\"admin\":true", "\"\\ud800\"", "1e999", "{\"a\":1}}", "1\n"] {
            assert!(Json(text.into()).check().is_err(), "{text}");
        }
    }
}
