//! Structs to which several releases have added fields.

/// Implements `Serialize` for a struct that omits the added fields after the `;` while they have their defaults.
///
/// Fields are encoded by position, so only trailing ones may be omitted. The derived encoder would decide for each field alone.
#[macro_export]
macro_rules! serialize_trailing {
    ($type:ty as $name:literal { $($first:ident),+; $($added:ident),+ }) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                use serde::ser::SerializeStruct;

                let Self { $($first,)+ $($added),+ } = self;
                let mut added = 0..[$($crate::trailing::is_set($added)),+].iter().rposition(|is_set| *is_set).map_or(0, |last| last + 1);
                let mut fields = serializer.serialize_struct($name, [$(stringify!($first)),+].len() + added.len())?;
                $(fields.serialize_field(stringify!($first), $first)?;)+
                $(if added.next().is_some() {
                    fields.serialize_field(stringify!($added), $added)?;
                })+
                fields.end()
            }
        }
    };
}

#[doc(hidden)]
pub fn is_set<T: Default + PartialEq>(field: &T) -> bool {
    *field != T::default()
}

#[test]
fn a_default_is_written_only_before_a_field_that_is_set() {
    struct Three {
        a: u8,
        b: u8,
        c: u8,
    }
    serialize_trailing!(Three as "Three" { a; b, c });

    let written = |b, c| rmp_serde::to_vec(&Three { a: 0, b, c }).unwrap();
    assert_eq!([written(0, 0), written(1, 0), written(0, 1)], [&[0x91, 0][..], &[0x92, 0, 1], &[0x93, 0, 0, 1]]);
}
