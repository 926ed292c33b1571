use super::decode;
use crate::FeatureLevel;
use crate::compact::tests::{Shape, Wrapped, damaged, shapes};
use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt::Debug;

/// Asserts that both decoders refuse `bytes`, or return the same value. Returns whether they accept them.
fn agree<T: DeserializeOwned + PartialEq + Debug>(bytes: &[u8]) -> bool {
    let value = decode::<T>(&mut { bytes }).ok();
    assert_eq!(value, rmp_serde::from_slice(bytes).ok(), "{bytes:02x?}");
    value.is_some()
}

/// Every way in which a field can be absent.
#[derive(Debug, PartialEq, Deserialize)]
struct Sparse {
    #[serde(default)]
    a: FeatureLevel,
    #[serde(skip)]
    skipped: u8,
    b: Option<u8>,
    c: u8,
    #[serde(default)]
    d: Vec<u8>,
}

#[test]
fn damaged_compact_and_named_forms_are_read_as_by_the_library() {
    for shape in shapes(2) {
        for intact in [rmp_serde::to_vec(&[&shape]).unwrap(), rmp_serde::to_vec_named(&[&shape]).unwrap()] {
            assert!(agree::<Vec<Shape>>(&intact));
            for bytes in damaged(&intact) {
                agree::<Vec<Shape>>(&bytes);
            }
        }
    }
}

#[test]
fn reordered_missing_repeated_and_unknown_fields_are_read_as_by_the_library() {
    let entries: [&[u8]; 10] = [
        b"\xa1a\x02",
        b"\xa1a\xc0",
        b"\xc4\x01b\x03",
        b"\x01\xc0",
        b"\xd9\x01c\x04",
        b"\xcc\x02\x05",
        b"\xd0\x02\x05",
        b"\xa1d\xc4\x02\x06\xff",
        b"\xa7skipped\x81\x90\x91\xc0",
        b"\x04\x07",
    ];

    let mut accepted = 0;
    for len in 0..=4_u8 {
        for choice in 0..entries.len().pow(len.into()) {
            let mut map = vec![0x80 + len];
            for place in 0..len {
                map.extend(entries[choice / entries.len().pow(place.into()) % entries.len()]);
            }
            // The second copy shows where the decoder goes on.
            accepted += usize::from(agree::<Vec<Sparse>>(&[&[0x92], &map[..], &map].concat()));
        }
    }
    assert!(accepted > 1_000, "{accepted}");
}

#[test]
fn every_marker_is_read_as_by_the_library_for_every_type() {
    let checks = [
        agree::<u8>,
        agree::<u64>,
        agree::<i64>,
        agree::<u128>,
        agree::<bool>,
        agree::<char>,
        agree::<String>,
        agree::<Bytes>,
        agree::<Shape>,
        agree::<Sparse>,
        agree::<(u8, u128)>,
        agree::<(u8, Option<bool>)>,
        agree::<Vec<Wrapped>>,
        agree::<Vec<Shape>>,
        agree::<BTreeMap<String, Bytes>>,
    ];
    let lengths: [&[u8]; 8] = [&[], &[0], &[1], &[16], &[0, 1], &[0, 1, 0], &[0, 16], &[0, 0, 0, 1]];

    for marker in 0..=u8::MAX {
        for length in lengths {
            for filler in [0, 2, 0xa0, 0xc0, 0xff] {
                let value = [&[marker], length, &[filler; 32]].concat();
                for check in checks {
                    check(&value);
                }
                // As an unknown field, the value must be skipped to the byte.
                for end in 1..20 {
                    agree::<Sparse>(&[b"\x82\xa1z", &value[..end], b"\xa1c\x09"].concat());
                }
            }
        }
    }
}

#[test]
fn deep_nesting_does_not_overflow_the_stack() {
    #[derive(Debug, PartialEq, Deserialize)]
    enum Nested {
        End,
        Newtype(Box<Self>),
        Struct { inner: Box<Self> },
    }
    for level in [&b"\x81\x01"[..], b"\x81\x02\x91", b"\x81\x02\x81\x00"] {
        let nested = |levels| [&level.repeat(levels)[..], b"\xa3End"].concat();
        assert!(decode::<Nested>(&mut &nested(32)[..]).is_ok());
        assert!(decode::<Nested>(&mut &nested(50_000)[..]).is_err());

        let unknown = [b"\x82\xa1z", &nested(50_000)[..], b"\xa1c\x09"].concat();
        assert_eq!(decode::<Sparse>(&mut &unknown[..]).unwrap().c, 9);
    }
}
