//! Reads JSON as common serializers write it. A studio's own values pass through unchanged.
//!
//! | written | by | read as |
//! |---|---|---|
//! | a byte order mark | .NET | nothing |
//! | a member that is `null` | Go, C#, Python | left out, except a document's `value` |
//! | `[]` | PHP | `{}`, where an object belongs |
//! | `5.0`, `-2.0`, `-0.0` | Godot, Python | `5`, `-2`, `0` |

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{self, DeserializeOwned, Expected, IntoDeserializer, MapAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::value::RawValue;
use std::fmt::{self, Display};

pub use world::json::Tree;

/// The member whose `null` has a meaning: it removes a document.
const DOCUMENT_VALUE: &str = "value";
/// From 2^53 on, the writer may have rounded a number.
const FIRST_INEXACT: f64 = 9_007_199_254_740_992.0;

/// Why a text is not the expected JSON.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Holds the beginning of the text.
    #[error("it must be a JSON object in UTF-8, and begins with {0:?}")]
    NoObject(String),
    /// Holds the parser's message.
    #[error("{0}")]
    Invalid(String),
    /// The error is in the member of this name.
    #[error("`{0}`: {1}")]
    Member(String, Box<Self>),
}

impl de::Error for Error {
    fn custom<T: Display>(message: T) -> Self {
        Self::Invalid(message.to_string())
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::from(<serde_json::Error as de::Error>::invalid_type(found, expected))
    }
}

/// Drops the position, which counts from the beginning of a member, and the names of Rust's types.
impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        let text = error.to_string();
        let position = format!(" at line {} column {}", error.line(), error.column());
        let text = text.strip_suffix(&position).unwrap_or(&text);

        let wrong = text.strip_prefix("invalid value: ").or_else(|| text.strip_prefix("invalid type: "));
        let Some((found, expected)) = wrong.and_then(|wrong| wrong.rsplit_once(", expected ")) else {
            return Self::Invalid(text.to_owned());
        };
        let expected = match expected {
            "u64" => "a whole number, 0 or more and below 2^64",
            "u32" => "a whole number from 0 to 4294967295",
            other if other.starts_with("struct ") => "an object",
            other => other,
        };
        Self::Invalid(format!("found {found}, expected {expected}"))
    }
}

/// `text` without a byte order mark and the whitespace around it.
pub fn trim(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text).trim_ascii()
}

/// Reads an object. `T` must not be recursive, because only its own depth limits the recursion.
pub fn parse<T: DeserializeOwned>(text: &[u8]) -> Result<T, Error> {
    let text = trim(text);
    // Serde would also read a struct from an array.
    if !text.starts_with(b"{") && text != b"[]" {
        return Err(Error::NoObject(String::from_utf8_lossy(&text[..text.len().min(20)]).into_owned()));
    }

    let raw = serde_json::from_slice(text).map_err(<Error as de::Error>::custom)?;
    T::deserialize(Lenient { raw, member: None })
}

/// The integer that `number` stands for.
pub(crate) fn whole<T: TryFrom<i64>>(number: f64) -> Option<T> {
    let integer: i64 = (number.abs() < FIRST_INEXACT).then(|| number.to_string().parse().ok())??;
    integer.try_into().ok()
}

/// A value whose syntax is checked.
#[derive(Clone, Copy)]
struct Lenient<'a, 'de> {
    raw: &'de RawValue,
    member: Option<&'a str>,
}

impl<'de> Lenient<'_, 'de> {
    fn locate(self, error: impl Into<Error>) -> Error {
        match self.member {
            Some(name) => Error::Member(name.to_owned(), Box::new(error.into())),
            None => error.into(),
        }
    }

    /// A `null` in one of `fields` is skipped. In an unknown member it is not, so that a misspelt name is reported.
    fn object<V: Visitor<'de>>(self, fields: &[&str], visitor: V) -> Result<V::Value, Error> {
        let mut members = match self.raw.get() {
            "[]" => Vec::new(),
            text if text.starts_with('{') => self.raw.deserialize_map(Members).map_err(|error| self.locate(error))?,
            _ => return self.deserialize_any(visitor),
        };
        members.retain(|(name, raw)| raw.get() != "null" || name == DOCUMENT_VALUE || !fields.contains(&name.as_str()));

        let members = members.iter().map(|(name, raw)| (name.as_str(), Lenient { raw, member: Some(name) }));
        visitor.visit_map(MapDeserializer::<_, Error>::new(members)).map_err(|error| self.locate(error))
    }
}

impl<'de> Deserializer<'de> for Lenient<'_, 'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let visited = match self.raw.get().parse().ok().and_then(whole) {
            Some(number) if number < 0 => visitor.visit_i64(number),
            Some(number) => visitor.visit_u64(i64::unsigned_abs(number)),
            None => self.raw.deserialize_any(visitor),
        };
        visited.map_err(|error| self.locate(error))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.raw.get() == "null" { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let items = Vec::<&RawValue>::deserialize(self.raw).map_err(|error| self.locate(error))?;
        let items = items.into_iter().map(|raw| Lenient { raw, member: None });
        visitor.visit_seq(SeqDeserializer::<_, Error>::new(items)).map_err(|error| self.locate(error))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.object(&[], visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.object(fields, visitor)
    }

    /// A [`RawValue`] asks for its text in this way.
    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Error> {
        self.raw.deserialize_newtype_struct(name, visitor).map_err(|error| self.locate(error))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.raw.deserialize_enum(name, variants, visitor).map_err(|error| self.locate(error))
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct tuple tuple_struct identifier
    }
}

impl<'de> IntoDeserializer<'de, Error> for Lenient<'_, 'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Lists the members of an object. A map would hide a duplicate.
struct Members;

impl<'de> Visitor<'de> for Members {
    type Value = Vec<(String, &'de RawValue)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Change, Goods};

    fn change(text: &str) -> world::Change {
        parse::<Change>(text.as_bytes()).unwrap().try_into().unwrap()
    }

    #[test]
    fn each_serializers_spelling_is_the_same_change() {
        for text in [
            r#"{"charge":5,"grant":null,"documents":null,"field":{"x":1,"y":2,"owner":null,"documents":null}}"#,
            r#"{"charge":5,"documents":[],"field":{"x":1,"y":2,"documents":[]}}"#,
            "\u{feff}{\"charge\": 5.0, \"field\": {\"x\": 1.0, \"y\": 2e0}}\r\n",
        ] {
            assert_eq!(change(text), change(r#"{"charge":5,"field":{"x":1,"y":2}}"#), "{text}");
        }
        assert_eq!(change("[]"), world::Change::default());
        assert_eq!(parse::<Goods>(br#"{"fields":[[1.0,2.0]]}"#).unwrap(), parse(br#"{"fields":[[1,2]]}"#).unwrap());
    }

    #[test]
    fn whole_floats_of_either_sign_are_integers() {
        let add = |amounts| change(&format!(r#"{{"charge":-0.0,"documents":{{"bag":{{"add":{amounts}}}}}}}"#));
        assert_eq!(add(r#"{"a":-2.0,"b":-0.0,"c":-1e3}"#), add(r#"{"a":-2,"b":0,"c":-1000}"#));
    }

    #[test]
    fn a_timer_needs_exactly_one_schedule() {
        let timer = |edit| {
            let parsed = parse::<Change>(format!(r#"{{"timers":{{"build":{edit}}}}}"#).as_bytes()).unwrap();
            world::Change::try_from(parsed).map(|change| change.timers[0].set.is_some()).ok()
        };
        assert_eq!(timer(r#"{"in_ms":5.0,"at_ms":null,"cancel":false}"#), Some(true));
        assert_eq!(timer(r#"{"cancel":true}"#), Some(false));
        assert_eq!([timer("{}"), timer(r#"{"in_ms":1,"at_ms":1}"#), timer(r#"{"in_ms":1,"cancel":true}"#)], [None; 3]);
    }

    #[test]
    fn a_documents_value_stays_as_written() {
        for value in ["null", "[]", "5.0", r#"{"a":null,"b":76561198000000001}"#] {
            let change = change(&format!(r#"{{"documents":{{"pack":{{"value":{value}}}}}}}"#));
            assert_eq!(change.documents[0].value.as_ref().unwrap().as_str(), value);
        }
    }

    #[test]
    fn an_error_names_the_member_and_the_value() {
        for (text, beginning) in [
            (r#"{"fields": [[-1, 5]]}"#, "`fields`: [-1,5] is not a field: write [x, y]"),
            (r#"{"fields": [[1000000, 5]]}"#, "`fields`: 1000000,5 is off the grid"),
            (r#"{"acorns": -3}"#, "`acorns`: found integer `-3`, expected a whole number, 0 or more"),
            (r#"{"acorns": 2.5}"#, "`acorns`: found floating point `2.5`"),
            (r#"{"acorns": 9007199254740994.0}"#, "`acorns`: found floating point"),
            (r#"{"acorns": "3"}"#, "`acorns`: found string \"3\""),
            (r#"{"Acorns": null}"#, "unknown field `Acorns`, expected `fields` or `acorns`"),
            (r#"{"acorns": 1, "acorns": 2}"#, "duplicate field `acorns`"),
            (r#"{"acorns": 3"#, "EOF while parsing an object at line 1 column 12"),
            ("<b>Warning</b>{}", "it must be a JSON object in UTF-8, and begins with \"<b>Warning"),
        ] {
            let error = parse::<Goods>(text.as_bytes()).unwrap_err().to_string();
            assert!(error.starts_with(beginning), "{text}: {error}");
        }
    }
}
