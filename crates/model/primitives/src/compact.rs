//! Decodes the compact MessagePack that `rmp-serde` writes for us: structs as arrays, and variants by name.
//!
//! `rmp-serde`'s own decoder accepts every MessagePack form of every value, and compiles all of those paths for each type. That is
//! megabytes of machine code for our messages and pages. This decoder reads only the form that a type asks for, so it cannot decode
//! self-describing types, such as untagged enums. With `rmp-serde`'s decoder, the paths `request` and `answer` of `icefarm-load paths`
//! take 34 % and 42 % more instructions.
//!
//! Invariant: if this decoder returns a value, `rmp-serde` returns the same value for the same bytes. [`any_form`] reads the other
//! forms.

pub mod any_form;

use serde::de::{self, DeserializeOwned, DeserializeSeed, Visitor};
use std::fmt::Display;

/// The bytes are not the compact encoding of the type. The cause is boxed, because every level of a decoder returns it.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct DecodeError(Box<Cause>);

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error("expected {0}")]
    Expected(&'static str),
    #[error("{0}")]
    Invalid(String),
}

impl de::Error for DecodeError {
    #[cold]
    fn custom<T: Display>(message: T) -> Self {
        Self(Box::new(Cause::Invalid(message.to_string())))
    }
}

#[cold]
#[inline(never)]
fn expected(what: &'static str) -> DecodeError {
    DecodeError(Box::new(Cause::Expected(what)))
}

/// Decodes the value at the start of `bytes`, and advances `bytes` past it.
#[inline]
pub fn decode<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, DecodeError> {
    let mut reader = Reader { rest: bytes, depth: 0 };
    let value = T::deserialize(&mut reader);
    *bytes = reader.rest;
    value
}

const NIL: u8 = 0xc0;
/// A map of one entry, which holds a variant's name and its content.
const VARIANT: u8 = 0x81;
/// The deepest nesting of arrays. Without a limit, a recursive type could overflow the stack.
const MAX_DEPTH: u32 = 32;

struct Reader<'de> {
    rest: &'de [u8],
    /// The number of open arrays.
    depth: u32,
}

impl<'de> Reader<'de> {
    #[inline]
    fn fixed<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(|| expected("more bytes"))?;
        self.rest = rest;
        Ok(*bytes)
    }

    #[inline]
    fn byte(&mut self) -> Result<u8, DecodeError> {
        self.fixed().map(u8::from_be_bytes)
    }

    /// Consumes `marker` if it comes next.
    #[inline]
    fn skip(&mut self, marker: u8) -> bool {
        self.rest.strip_prefix(&[marker]).map(|rest| self.rest = rest).is_some()
    }

    #[inline]
    fn take(&mut self, len: u32) -> Result<&'de [u8], DecodeError> {
        self.rest.split_off(..len as usize).ok_or_else(|| expected("more bytes"))
    }

    #[inline]
    fn len16(&mut self) -> Result<u32, DecodeError> {
        self.fixed().map(u16::from_be_bytes).map(u32::from)
    }

    #[inline]
    fn len32(&mut self) -> Result<u32, DecodeError> {
        self.fixed().map(u32::from_be_bytes)
    }

    #[inline]
    fn unsigned(&mut self) -> Result<u64, DecodeError> {
        match self.byte()? {
            small @ ..0x80 => Ok(small.into()),
            marker => self.long_unsigned(marker),
        }
    }

    fn long_unsigned(&mut self, marker: u8) -> Result<u64, DecodeError> {
        match marker {
            0xcc => self.byte().map(u64::from),
            0xcd => self.len16().map(u64::from),
            0xce => self.len32().map(u64::from),
            0xcf => self.fixed().map(u64::from_be_bytes),
            _ => Err(expected("an unsigned number")),
        }
    }

    fn signed(&mut self) -> Result<i64, DecodeError> {
        if !matches!(self.rest, [0xd0..=0xd3 | 0xe0.., ..]) {
            return i64::try_from(self.unsigned()?).map_err(de::Error::custom);
        }
        match self.byte()? {
            0xd0 => self.fixed().map(i8::from_be_bytes).map(i64::from),
            0xd1 => self.fixed().map(i16::from_be_bytes).map(i64::from),
            0xd2 => self.fixed().map(i32::from_be_bytes).map(i64::from),
            0xd3 => self.fixed().map(i64::from_be_bytes),
            small => Ok(small.cast_signed().into()),
        }
    }

    /// A 128-bit number, which is a binary of 16 bytes with the shortest header.
    #[inline]
    fn wide(&mut self) -> Result<u128, DecodeError> {
        if self.fixed()? == [0xc4, 16] {
            self.fixed().map(u128::from_be_bytes)
        } else {
            Err(expected("a 128-bit number"))
        }
    }

    /// The bytes of a string, not validated.
    #[inline]
    fn text(&mut self) -> Result<&'de [u8], DecodeError> {
        let len = match self.byte()? {
            short @ 0xa0..0xc0 => (short - 0xa0).into(),
            marker => self.long_text(marker)?,
        };
        self.take(len)
    }

    fn long_text(&mut self, marker: u8) -> Result<u32, DecodeError> {
        match marker {
            0xd9 => self.byte().map(u32::from),
            0xda => self.len16(),
            0xdb => self.len32(),
            _ => Err(expected("a string")),
        }
    }

    #[inline]
    fn binary(&mut self) -> Result<&'de [u8], DecodeError> {
        let len = match self.byte()? {
            0xc4 => self.byte()?.into(),
            0xc5 => self.len16()?,
            0xc6 => self.len32()?,
            _ => return Err(expected("a binary")),
        };
        self.take(len)
    }

    /// The length of an array or a map, whose markers begin at `short` and at `long`.
    #[inline]
    fn count(&mut self, short: u8, long: u8) -> Result<u32, DecodeError> {
        match self.byte()? {
            marker if marker & 0xf0 == short => Ok((marker - short).into()),
            marker if marker == long => self.len16(),
            marker if marker == long + 1 => self.len32(),
            _ => Err(expected("the length of an array or a map")),
        }
    }

    #[inline]
    fn array<V: Visitor<'de>>(&mut self, visitor: V) -> Result<V::Value, DecodeError> {
        if self.depth == MAX_DEPTH {
            return Err(expected("less nesting"));
        }
        self.depth += 1;
        let mut elements = Elements { left: self.count(0x90, 0xdc)?, reader: self };
        let value = visitor.visit_seq(&mut elements);
        elements.reader.depth -= 1;
        if elements.left == 0 || value.is_err() { value } else { Err(expected("fewer elements")) }
    }
}

/// Defines methods of [`de::Deserializer`] that have the same body and ignore all arguments but the visitor.
macro_rules! methods {
    (|$reader:ident, $visitor:pat_param| $body:expr; $($method:ident $(($($ignored:ty),*))?)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, $($(_: $ignored,)*)? $visitor: V) -> Result<V::Value, DecodeError> {
            let $reader = self;
            $body
        }
    )*};
}
use methods;

type Name = &'static str;
type Names = &'static [Name];

impl<'de> de::Deserializer<'de> for &mut Reader<'de> {
    type Error = DecodeError;

    methods!(|reader, visitor| visitor.visit_u64(reader.unsigned()?);
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    methods!(|reader, visitor| visitor.visit_u128(reader.wide()?); deserialize_u128);
    methods!(|reader, visitor| visitor.visit_i64(reader.signed()?);
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);
    methods!(|reader, visitor| visitor.visit_borrowed_str(str::from_utf8(reader.text()?).map_err(|_| expected("UTF-8"))?);
        deserialize_string deserialize_char);
    // These visitors validate the text themselves. For a player's name, that is cheaper than a check for UTF-8.
    methods!(|reader, visitor| visitor.visit_borrowed_bytes(reader.text()?); deserialize_identifier deserialize_str);
    methods!(|reader, visitor| visitor.visit_borrowed_bytes(reader.binary()?); deserialize_bytes deserialize_byte_buf);
    methods!(|reader, visitor| if reader.skip(NIL) { visitor.visit_none() } else { visitor.visit_some(reader) };
        deserialize_option);
    methods!(|reader, visitor| visitor.visit_newtype_struct(reader); deserialize_newtype_struct(Name));
    methods!(|reader, visitor| reader.array(visitor);
        deserialize_seq deserialize_tuple(usize) deserialize_tuple_struct(Name, usize) deserialize_struct(Name, Names));
    methods!(|reader, visitor| visitor.visit_enum(Variant { has_content: reader.skip(VARIANT), reader });
        deserialize_enum(Name, Names));
    methods!(|_reader, _| Err(expected("a type that has a compact form"));
        deserialize_any deserialize_ignored_any deserialize_unit deserialize_unit_struct(Name) deserialize_f32 deserialize_f64);

    #[inline]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.byte()? {
            0xc2 => visitor.visit_bool(false),
            0xc3 => visitor.visit_bool(true),
            _ => Err(expected("a boolean")),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let mut entries = Elements { left: self.count(0x80, 0xde)?, reader: self };
        let value = visitor.visit_map(&mut entries);
        if entries.left == 0 || value.is_err() { value } else { Err(expected("fewer entries")) }
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The elements of an array, or the entries of a map.
struct Elements<'a, 'de> {
    reader: &'a mut Reader<'de>,
    left: u32,
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = DecodeError;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, DecodeError> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.reader.rest.len().min(self.left as usize))
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, 'de> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        seed.deserialize(&mut *self.reader)
    }
}

struct Variant<'a, 'de> {
    reader: &'a mut Reader<'de>,
    has_content: bool,
}

impl<'a, 'de> Variant<'a, 'de> {
    #[inline]
    fn content(self) -> Result<&'a mut Reader<'de>, DecodeError> {
        if self.has_content { Ok(self.reader) } else { Err(expected("a variant with content")) }
    }
}

impl<'de> de::EnumAccess<'de> for Variant<'_, 'de> {
    type Error = DecodeError;
    type Variant = Self;

    #[inline]
    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), DecodeError> {
        Ok((seed.deserialize(&mut *self.reader)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_, 'de> {
    type Error = DecodeError;

    #[inline]
    fn unit_variant(self) -> Result<(), DecodeError> {
        if self.has_content { Err(expected("a variant without content")) } else { Ok(()) }
    }

    #[inline]
    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, DecodeError> {
        seed.deserialize(self.content()?)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, DecodeError> {
        self.content()?.array(visitor)
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(self, _: Names, visitor: V) -> Result<V::Value, DecodeError> {
        self.content()?.array(visitor)
    }
}

#[cfg(test)]
mod tests {
    use super::{DecodeError, DeserializeOwned};
    use crate::PlayerName;
    use bytes::Bytes;
    use serde::{Deserialize, Serialize};
    use std::collections::BTreeMap;

    fn encode(value: &impl Serialize) -> Vec<u8> {
        rmp_serde::to_vec(value).unwrap()
    }

    fn decode<T: DeserializeOwned>(mut bytes: &[u8]) -> Result<T, DecodeError> {
        super::decode(&mut bytes)
    }

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    pub(super) struct Wrapped(u16);

    /// Every form that the decoder reads.
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    pub(super) enum Shape {
        Unit,
        Newtype(Option<Wrapped>),
        Tuple(u8, u32, Vec<u64>, Vec<i64>, char, bool),
        Struct {
            id: u128,
            name: PlayerName,
            map: BTreeMap<String, Bytes>,
            #[serde(default, skip_serializing_if = "Vec::is_empty")]
            later: Vec<(u8, Option<bool>)>,
        },
    }

    pub(super) fn shapes(long: usize) -> Vec<Shape> {
        let numbers = (0..64).step_by(4).flat_map(|bit| [(1 << bit) - 1, 1 << bit]).collect();
        let signed = vec![i64::MIN, -70_000, -300, -33, -32, -1, 0, 200, i64::MAX];
        let map = BTreeMap::from([("é".repeat(long / 2), Bytes::from(vec![7; long])), (String::new(), Bytes::new())]);
        let record = |later| Shape::Struct { id: 1 << 100, name: "scrat".parse().unwrap(), map: map.clone(), later };
        let others = [Shape::Unit, Shape::Newtype(None), Shape::Newtype(Some(Wrapped(300)))];
        let records = [record(Vec::new()), record(vec![(200, Some(true)); long])];
        [Shape::Tuple(255, 70_000, numbers, signed, 'é', false)].into_iter().chain(others).chain(records).collect()
    }

    /// Every result of replacing, inserting or removing one byte, or of cutting off the end.
    pub(super) fn damaged(intact: &[u8]) -> impl Iterator<Item = Vec<u8>> {
        (0..intact.len()).flat_map(|at| {
            let (before, after) = intact.split_at(at);
            let replaced = (0..=u8::MAX).map(move |byte| [before, &[byte], &after[1..]].concat());
            let inserted = (0..=u8::MAX).map(move |byte| [before, &[byte], after].concat());
            replaced.chain(inserted).chain([before.to_vec(), [before, &after[1..]].concat()])
        })
    }

    #[test]
    fn what_our_encoder_writes_is_decoded_at_every_length() {
        for long in [4, 15, 16, 64, 255, 256, 65_535, 65_536] {
            assert!(decode::<Vec<Shape>>(&encode(&shapes(long))).unwrap() == shapes(long), "{long}");
        }
    }

    #[test]
    fn an_error_names_its_cause() {
        let error = |bytes: &[u8]| decode::<(u8, bool)>(bytes).unwrap_err().to_string();
        assert_eq!(error(&encode(&(300, true))), "invalid value: integer `300`, expected u8");
        assert_eq!(error(&encode(&(1, "yes"))), "expected a boolean");
        assert_eq!(error(&encode(&(1, true, 2))), "expected fewer elements");
        assert_eq!(error(&[0x92, 1]), "expected more bytes");
    }

    #[test]
    fn whatever_it_accepts_of_damaged_bytes_the_library_reads_alike() {
        let intact = encode(&shapes(4));
        let mut accepted = 0;
        for bytes in damaged(&intact) {
            if let Ok(value) = decode::<Vec<Shape>>(&bytes) {
                assert_eq!(rmp_serde::from_slice(&bytes).ok(), Some(value), "{bytes:02x?}");
                accepted += 1;
            }
        }
        assert!(accepted > 10_000, "{accepted}");
    }

    #[test]
    fn deep_nesting_is_an_error_and_does_not_overflow_the_stack() {
        #[derive(Debug, PartialEq, Deserialize)]
        enum Nested {
            End,
            In(u8, Box<Self>),
        }
        let nested = |levels| [&b"\x81\xa2In\x92\x01".repeat(levels)[..], b"\xa3End"].concat();
        assert!(decode::<Nested>(&nested(100_000)).is_err());
        assert!(decode::<Nested>(&nested(30)).is_ok());
    }
}
