//! Mutations of bytes. Besides those of AFL's havoc stage, they write the numbers and lengths of MessagePack and LEB128.

use crate::random::Random;

/// MessagePack's markers for nil, booleans, empty collections and numbers, the reserved one, and those that announce a length.
const MARKERS: &[u8] =
    b"\xc0\xc2\xc3\x80\x81\x90\x91\xa0\xcc\xcf\xd0\xd3\xcb\xff\xc1\xc4\xc6\xc9\xd9\xdb\xdc\xdd\xde\xdf";

/// Applies one to four mutations.
pub fn mutate(random: &mut Random, bytes: &mut Vec<u8>) {
    for _ in 0..*random.pick(&[1, 1, 1, 2, 2, 4]) {
        let at = random.below(bytes.len() + 1);
        let rest = &bytes[at..];
        let span = rest.len().min(1 + random.below(16));
        let (removed, inserted) = match random.below(12) {
            0 | 1 => (1, vec![rest.first().unwrap_or(&0) ^ (1 << random.below(8))]),
            2 => (1, vec![rest.first().unwrap_or(&0).wrapping_add(*random.pick(&[1, u8::MAX]))]),
            3 => (1, vec![*random.pick(MARKERS)]),
            4 => (random.below(2), random.bytes(4)),
            5 => (*random.pick(&[span, span, rest.len()]), Vec::new()),
            6 => (0, rest[..span].repeat(*random.pick(&[1, 1, 2, 40]))),
            7 => (span, bytes[random.below(at + 1)..][..span].to_vec()),
            8 => {
                let width = *random.pick(&[2, 4, 8]);
                (width, random.boundary(8 * width).to_le_bytes()[..width].to_vec())
            }
            9 => (1, leb128(random.boundary(64))),
            10 => (1, [&[0xcf][..], &random.boundary(64).to_be_bytes()].concat()),
            _ => (1, [&[*random.pick(b"\xc6\xdb\xdd\xdf")][..], &random.boundary(32).to_be_bytes()[4..]].concat()),
        };
        let end = bytes.len().min(at + removed);
        *bytes = [&bytes[..at], &inserted, &bytes[end..]].concat();
    }
}

/// Mutates three inputs in four. The others exercise the round trips.
pub fn mostly_mutated(random: &mut Random, mut bytes: Vec<u8>) -> Vec<u8> {
    if !random.one_in(4) {
        mutate(random, &mut bytes);
    }
    bytes
}

pub fn leb128(number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    primitives::leb128::write(number, |byte| bytes.push(byte));
    bytes
}
