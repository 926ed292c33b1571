//! Gives an enum further variants in its encoding only.
//!
//! A released format may have several variants where the model has one. [`splice!`](crate::splice!) writes such a value as the released
//! variant, and reads either. Serde's own `flatten` and `untagged` would buffer each value, and need a self-describing decoder.

use serde::Serialize;
use serde::de::value::{EnumAccessDeserializer, UsizeDeserializer};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Visitor};
use std::fmt;
use std::marker::PhantomData;

/// An enum of the variants that only the encoding of `T` has.
pub trait Variants<T>: Serialize + DeserializeOwned {
    /// The variant that encodes `value`; `None` if a variant of `T` itself does.
    fn of(value: &T) -> Option<impl Serialize>;

    /// The value that this variant encodes.
    fn into_model(self) -> T;
}

/// Implements serde's traits for an enum that derives them with `#[serde(remote = "Self")]`, and adds the [`Variants`].
#[macro_export]
macro_rules! splice {
    ($model:ident, $variants:ident) => {
        impl ::serde::Serialize for $model {
            #[inline]
            fn serialize<S: ::serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match <$variants as $crate::splice::Variants<Self>>::of(self) {
                    Some(variant) => ::serde::Serialize::serialize(&variant, serializer),
                    None => Self::serialize(self, serializer),
                }
            }
        }

        impl $crate::splice::Derived for $model {
            #[inline]
            fn derived<'de, D: ::serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::deserialize(deserializer)
            }
        }

        impl<'de> ::serde::Deserialize<'de> for $model {
            #[inline]
            fn deserialize<D: ::serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $crate::splice::deserialize::<Self, $variants, D>(stringify!($model), deserializer)
            }
        }
    };
}

/// The derived decoder of an enum's own variants.
#[doc(hidden)]
pub trait Derived: Sized {
    fn derived<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error>;
}

#[doc(hidden)]
#[inline]
pub fn deserialize<'de, T: Derived, V: Variants<T>, D: Deserializer<'de>>(
    name: &'static str,
    deserializer: D,
) -> Result<T, D::Error> {
    deserializer.deserialize_enum(name, names(T::derived(Probe)), Dispatch::<T, V>(PhantomData))
}

/// Reads a variant's name, and passes its content to the decoder of the enum that has it.
struct Dispatch<T, V>(PhantomData<(T, V)>);

impl<'de, T: Derived, V: Variants<T>> Visitor<'de> for Dispatch<T, V> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an enum")
    }

    #[inline]
    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<T, A::Error> {
        let (found, content) = data.variant_seed(Lookup::<T, V>(PhantomData))?;
        let decoder = |index| EnumAccessDeserializer::new(Indexed { index, content });
        match found {
            Found::Own(index) => T::derived(decoder(index)),
            Found::Added(index) => V::deserialize(decoder(index)).map(V::into_model),
        }
    }
}

type Names = &'static [&'static str];

struct Lookup<T, V>(PhantomData<(T, V)>);

enum Found {
    Own(usize),
    Added(usize),
}

impl<'de, T: Derived, V: Variants<T>> DeserializeSeed<'de> for Lookup<T, V> {
    type Value = Found;

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Found, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<T: Derived, V: Variants<T>> Visitor<'_> for Lookup<T, V> {
    type Value = Found;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a variant")
    }

    fn visit_u64<E: de::Error>(self, index: u64) -> Result<Found, E> {
        usize::try_from(index).map(Found::Own).map_err(E::custom)
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Found, E> {
        self.visit_bytes(name.as_bytes())
    }

    #[inline]
    fn visit_bytes<E: de::Error>(self, name: &[u8]) -> Result<Found, E> {
        let (own, added) = (names(T::derived(Probe)), names(V::deserialize(Probe)));
        let index = |names: Names| names.iter().position(|known| known.as_bytes() == name);
        let found = index(added).map(Found::Added).or_else(|| index(own).map(Found::Own));
        found.ok_or_else(|| E::unknown_variant(&String::from_utf8_lossy(name), own))
    }
}

/// A variant whose name has been read.
struct Indexed<C> {
    index: usize,
    content: C,
}

impl<'de, C: de::VariantAccess<'de>> EnumAccess<'de> for Indexed<C> {
    type Error = C::Error;
    type Variant = C;

    #[inline]
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, C), C::Error> {
        Ok((seed.deserialize(UsizeDeserializer::new(self.index))?, self.content))
    }
}

/// A decoder that fails with the names of the enum's variants, which serde exposes in no other way.
struct Probe;

#[derive(Debug, thiserror::Error)]
#[error("the variants are {0:?}")]
struct Probed(Names);

#[inline]
fn names<T>(probed: Result<T, Probed>) -> Names {
    probed.err().map_or(&[], |Probed(names)| names)
}

impl de::Error for Probed {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(&[])
    }
}

impl<'de> Deserializer<'de> for Probe {
    type Error = Probed;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Probed> {
        Err(Probed(&[]))
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, variants: Names, _: V) -> Result<V::Value, Probed> {
        Err(Probed(variants))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq tuple
        tuple_struct map struct identifier ignored_any
    }
}
