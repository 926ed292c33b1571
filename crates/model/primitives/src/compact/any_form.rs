//! Decodes every MessagePack form that `rmp-serde` accepts for a type with a compact form, to the same value.
//!
//! Code that is compiled once normalises each value before its type sees it. Above all, a struct that comes as a map is presented as the
//! sequence of its fields, so serde's large `visit_map` is never compiled. Attributes that live there do not work: `deny_unknown_fields`
//! is ignored, a field must have no `alias`, and the default of an `Option` must be `None`.
//!
//! A byte is read once, and once more for each such map around it. Besides the result, only the open containers take memory.

use super::{DecodeError, NIL, Name, Names, Reader, expected, methods};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Error as _, Visitor};

/// Variants count as levels here, so this admits the arrays of the compact decoder with a variant around each.
const MAX_DEPTH: usize = 2 * super::MAX_DEPTH as usize;

/// Decodes the value at the start of `bytes`, and advances `bytes` past it.
pub fn decode<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, DecodeError> {
    let mut normaliser = Normaliser { input: Reader { rest: bytes, depth: 0 }, implied: None, open: Vec::new() };
    let value = T::deserialize(&mut normaliser);
    *bytes = normaliser.input.rest;
    value
}

/// A scalar or the header of a container, whatever the width of its encoding.
#[derive(Clone, Copy)]
enum Token<'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Text(&'de [u8]),
    Binary(&'de [u8]),
    Array(u32),
    Map(u32),
    /// A float or an extension, which only an unknown field may have.
    Other,
}

impl<'de> Reader<'de> {
    fn token(&mut self) -> Result<Token<'de>, DecodeError> {
        match self.rest {
            [..0x80 | 0xcc..=0xcf, ..] => self.unsigned().map(Token::Unsigned),
            [0xd0..=0xd3 | 0xe0.., ..] => self.signed().map(Token::Signed),
            [0xa0..0xc0 | 0xd9..=0xdb, ..] => self.text().map(Token::Text),
            [0xc4..=0xc6, ..] => self.binary().map(Token::Binary),
            [0x90..0xa0 | 0xdc | 0xdd, ..] => self.count(0x90, 0xdc).map(Token::Array),
            [0x80..0x90 | 0xde | 0xdf, ..] => self.count(0x80, 0xde).map(Token::Map),
            _ => match self.byte()? {
                NIL => Ok(Token::Nil),
                0xc2 => Ok(Token::Bool(false)),
                0xc3 => Ok(Token::Bool(true)),
                0xca => self.take(4).map(|_| Token::Other),
                0xcb => self.take(8).map(|_| Token::Other),
                marker => self.extension(marker).map(|_| Token::Other),
            },
        }
    }

    fn extension(&mut self, marker: u8) -> Result<&'de [u8], DecodeError> {
        let len = match marker {
            0xc7 => self.byte()?.into(),
            0xc8 => self.len16()?,
            0xc9 => self.len32()?,
            0xd4..=0xd8 => 1 << (marker - 0xd4),
            _ => return Err(expected("a MessagePack value")),
        };
        let _type = self.byte()?;
        self.take(len)
    }

    /// Skips a value of any depth, without recursion.
    fn skip_value(&mut self) -> Result<(), DecodeError> {
        let mut left = 1_u64;
        while left > 0 {
            let inside = match self.token()? {
                Token::Array(len) => u64::from(len),
                Token::Map(len) => 2 * u64::from(len),
                _ => 0,
            };
            left = (left - 1).saturating_add(inside);
        }
        Ok(())
    }

    /// Reads the `len` entries of a map, and finds the value of each field among them.
    fn fields(&mut self, len: u32, names: Names) -> Result<Container<'de>, DecodeError> {
        let mut values = vec![None; names.len()];
        for _ in 0..len {
            let index = match self.token()? {
                Token::Text(name) | Token::Binary(name) => names.iter().position(|known| known.as_bytes() == name),
                Token::Unsigned(index) => usize::try_from(index).ok().filter(|index| *index < names.len()),
                _ => return Err(expected("the name or the index of a field")),
            };
            if let Some(index) = index
                && values[index].replace(self.rest).is_some()
            {
                return Err(DecodeError::duplicate_field(names[index]));
            }
            self.skip_value()?;
        }
        Ok(Container::Fields { values: values.into_iter(), end: self.rest })
    }
}

/// The unread elements of a container.
enum Container<'de> {
    /// This many elements, or entries of a map, come next in the input.
    Counted(u32),
    /// A binary in the place of an array of numbers.
    Bytes(&'de [u8]),
    /// A map in the place of a struct: the input from each field's value on, and the input after the map.
    Fields { values: std::vec::IntoIter<Option<&'de [u8]>>, end: &'de [u8] },
}

#[derive(Clone, Copy, PartialEq)]
enum Element {
    Present,
    /// A field that the map lacks.
    Missing,
    End,
}

struct Normaliser<'de> {
    input: Reader<'de>,
    /// The next value, if it has no encoding of its own: a byte of a binary, or nil for a missing field.
    implied: Option<Token<'de>>,
    /// The innermost container is the last.
    open: Vec<Container<'de>>,
}

/// None of these is generic or inlined: that keeps the code for each type small.
impl<'de> Normaliser<'de> {
    fn token(&mut self) -> Result<Token<'de>, DecodeError> {
        self.implied.take().map_or_else(|| self.input.token(), Ok)
    }

    /// An implied byte can only be a plain number, and a missing field only a plain `None`.
    fn require_encoded(&self) -> Result<(), DecodeError> {
        if self.implied.is_some() { Err(expected("a value with an encoding of its own")) } else { Ok(()) }
    }

    fn boolean(&mut self) -> Result<bool, DecodeError> {
        if let Token::Bool(value) = self.token()? { Ok(value) } else { Err(expected("a boolean")) }
    }

    fn integer(&mut self) -> Result<i128, DecodeError> {
        match self.token()? {
            Token::Unsigned(number) => Ok(number.into()),
            Token::Signed(number) => Ok(number.into()),
            _ => Err(expected("an integer")),
        }
    }

    fn unsigned(&mut self) -> Result<u64, DecodeError> {
        self.integer()?.try_into().map_err(|_| expected("an unsigned number"))
    }

    fn signed(&mut self) -> Result<i64, DecodeError> {
        self.integer()?.try_into().map_err(DecodeError::custom)
    }

    fn wide(&mut self) -> Result<u128, DecodeError> {
        if self.implied.is_none() && self.input.rest.starts_with(&[0xc4]) {
            return self.input.wide();
        }
        self.integer().map(i128::cast_unsigned)
    }

    /// Consumes nil if it comes next.
    fn skip_nil(&mut self) -> Result<bool, DecodeError> {
        if self.implied.take_if(|token| matches!(token, Token::Nil)).is_some() {
            return Ok(true);
        }
        self.require_encoded()?;
        Ok(self.input.skip(NIL))
    }

    /// Consumes the map around a variant and its content. Returns whether there is one.
    fn begin_variant(&mut self) -> Result<bool, DecodeError> {
        self.require_encoded()?;
        let start = self.input.rest;
        let has_content = matches!(self.token()?, Token::Map(1));
        if !has_content {
            self.input.rest = start;
        }
        Ok(has_content)
    }

    /// Opens a sequence of at most `limit` elements. Only a struct has `names`.
    fn open_sequence(&mut self, limit: usize, names: Option<Names>) -> Result<(), DecodeError> {
        let container = match (self.token()?, names) {
            (Token::Array(len), _) if len as usize > limit => return Err(expected("fewer elements")),
            (Token::Array(len), _) => Container::Counted(len),
            (Token::Binary(bytes), _) => Container::Bytes(bytes),
            (Token::Map(len), Some(names)) => self.input.fields(len, names)?,
            _ => return Err(expected("an array")),
        };
        self.open(container)
    }

    fn open(&mut self, container: Container<'de>) -> Result<(), DecodeError> {
        if self.open.len() == MAX_DEPTH {
            return Err(expected("less nesting"));
        }
        self.open.push(container);
        Ok(())
    }

    /// Moves to the next element of the innermost container.
    fn advance(&mut self) -> Element {
        self.implied = None;
        match self.open.last_mut() {
            None | Some(Container::Counted(0) | Container::Bytes([])) => return Element::End,
            Some(Container::Counted(left)) => *left -= 1,
            Some(Container::Bytes(bytes)) => {
                self.implied = bytes.split_off_first().map(|byte| Token::Unsigned((*byte).into()));
            }
            Some(Container::Fields { values, .. }) => {
                let Some(value) = values.next().flatten() else {
                    self.implied = Some(Token::Nil);
                    return Element::Missing;
                };
                self.input.rest = value;
            }
        }
        Element::Present
    }

    fn close(&mut self) {
        self.implied = None;
        if let Some(Container::Fields { end, .. }) = self.open.pop() {
            self.input.rest = end;
        }
    }
}

/// Closes the innermost container when a visitor is done with its elements.
struct Elements<'a, 'de>(&'a mut Normaliser<'de>);

impl Drop for Elements<'_, '_> {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<'de> de::Deserializer<'de> for &mut Normaliser<'de> {
    type Error = DecodeError;

    methods!(|input, visitor| visitor.visit_bool(input.boolean()?); deserialize_bool);
    methods!(|input, visitor| visitor.visit_u64(input.unsigned()?);
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    methods!(|input, visitor| visitor.visit_u128(input.wide()?); deserialize_u128);
    methods!(|input, visitor| visitor.visit_i64(input.signed()?);
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);
    methods!(|input, visitor| input.deserialize_bytes(visitor);
        deserialize_str deserialize_string deserialize_char deserialize_byte_buf);
    methods!(|input, visitor| if input.skip_nil()? { visitor.visit_none() } else { visitor.visit_some(input) };
        deserialize_option);
    methods!(|input, visitor| input.deserialize_tuple(usize::MAX, visitor); deserialize_seq);
    methods!(|input, visitor| visitor.visit_enum(Variant { has_content: input.begin_variant()?, input });
        deserialize_enum(Name, Names));
    methods!(|_input, _| Err(expected("a type that has a compact form"));
        deserialize_any deserialize_ignored_any deserialize_unit deserialize_unit_struct(Name) deserialize_f32 deserialize_f64);

    /// There are few types of strings and binaries, and each decides which forms it takes.
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.token()? {
            Token::Text(bytes) => match str::from_utf8(bytes) {
                Ok(text) => visitor.visit_borrowed_str(text),
                Err(_) => visitor.visit_borrowed_bytes(bytes),
            },
            Token::Binary(bytes) => visitor.visit_borrowed_bytes(bytes),
            Token::Array(len) => {
                self.open(Container::Counted(len))?;
                visitor.visit_seq(Elements(self))
            }
            _ => Err(expected("a string or a binary")),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.token()? {
            Token::Text(name) | Token::Binary(name) => visitor.visit_borrowed_bytes(name),
            Token::Unsigned(index) => visitor.visit_u64(index),
            _ => Err(expected("the name or the index of a variant")),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: Name, visitor: V) -> Result<V::Value, DecodeError> {
        self.require_encoded()?;
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, DecodeError> {
        self.open_sequence(len, None)?;
        visitor.visit_seq(Elements(self))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: Name,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: Name, names: Names, visitor: V) -> Result<V::Value, DecodeError> {
        self.open_sequence(names.len(), Some(names))?;
        visitor.visit_seq(Elements(self))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let Token::Map(len) = self.token()? else { return Err(expected("a map")) };
        self.open(Container::Counted(len))?;
        visitor.visit_map(Elements(self))
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = DecodeError;

    // One copy for each type of element, instead of one for each field.
    #[inline(never)]
    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, DecodeError> {
        let element = self.0.advance();
        if element == Element::End {
            return Ok(None);
        }

        match seed.deserialize(&mut *self.0) {
            Ok(value) => Ok(Some(value)),
            // The field is no `Option`. A derived visitor now takes its default and goes on, or fails if it has none.
            Err(_) if element == Element::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, 'de> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        seed.deserialize(&mut *self.0)
    }
}

struct Variant<'a, 'de> {
    input: &'a mut Normaliser<'de>,
    has_content: bool,
}

impl<'a, 'de> Variant<'a, 'de> {
    /// The content counts as a level, because a type can recurse through variants alone.
    fn content(self) -> Result<Elements<'a, 'de>, DecodeError> {
        if !self.has_content {
            return Err(expected("a variant with content"));
        }
        self.input.open(Container::Counted(1))?;
        Ok(Elements(self.input))
    }
}

impl<'de> de::EnumAccess<'de> for Variant<'_, 'de> {
    type Error = DecodeError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), DecodeError> {
        Ok((seed.deserialize(&mut *self.input)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_, 'de> {
    type Error = DecodeError;

    fn unit_variant(self) -> Result<(), DecodeError> {
        if !self.has_content || self.input.skip_nil()? { Ok(()) } else { Err(expected("a variant without content")) }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, DecodeError> {
        seed.deserialize(&mut *self.content()?.0)
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, DecodeError> {
        de::Deserializer::deserialize_tuple(&mut *self.content()?.0, len, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, names: Names, visitor: V) -> Result<V::Value, DecodeError> {
        de::Deserializer::deserialize_struct(&mut *self.content()?.0, "", names, visitor)
    }
}

#[cfg(test)]
mod tests;
