//! The log's segments, and the batches in its slots.
//!
//! Segments are written here from the format in [`storage::log`], so that mutated records get valid checksums.

use super::{Parts, frames, join, split};
use crate::mutate::{leb128, mostly_mutated, mutate};
use crate::random::Random;
use crate::{grammar, scratch};
use paxos::{Incarnation, NodeId, Slot};
use placement::{ClusterId, ShardId};
use shard::{Batch, Item};
use std::collections::BTreeMap;
use std::fs;
use storage::{Checkpointed, FileLog, Identity, Log, LogOptions};
use wire::{Envelope, codec};
use world::{FeatureLevel, Millis};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const IDENTITY: Identity = Identity { cluster: ClusterId(0x1ce), node: NodeId(1), incarnation: Incarnation(42) };
const OPTIONS: LogOptions = LogOptions { segment_bytes: 4096, rewrite_bytes: 1024 };
/// Shard 1 is checkpointed up to this slot; shard 2 has no checkpoint.
const CHECKPOINTED: u64 = 2;

pub fn segments(random: &mut Random) -> Vec<u8> {
    let (mut files, mut last_slots) = (Parts::new(), [0; 2]);
    let count = *random.pick(&[1, 1, 2, 3]);
    for number in 1..=count {
        let mut segment = Segment::new(number);
        for _ in 0..random.below(4) {
            let mut records: Vec<u8> = (0..random.below(4)).flat_map(|_| record(random, &mut last_slots)).collect();
            if random.one_in(16) {
                mutate(random, &mut records);
            }
            segment.frame(random, *b"frme", &records);
        }
        if (number < count) != random.one_in(16) {
            segment.frame(random, *b"seal", &[]);
        }
        let mut bytes = segment.bytes;
        if random.one_in(6) {
            mutate(random, &mut bytes);
        }
        if !random.one_in(16) {
            bytes.resize(bytes.len().max(OPTIONS.segment_bytes as usize), 0);
        }
        files.push((format!("{number:010}.seg").into_bytes(), bytes));
    }
    if random.one_in(16) {
        files.remove(random.below(files.len()));
    }
    join(files)
}

struct Segment {
    number: u32,
    bytes: Vec<u8>,
}

impl Segment {
    fn new(number: u32) -> Self {
        let Identity { cluster, node, incarnation } = IDENTITY;
        let identity = [&cluster.0.to_le_bytes()[..], &incarnation.0.to_le_bytes(), &node.0.to_le_bytes()].concat();
        let mut bytes = [&b"icefarm\0"[..], &1_u32.to_le_bytes(), &number.to_le_bytes(), &identity].concat();
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes.resize(64, 0);
        Self { number, bytes }
    }

    fn frame(&mut self, random: &mut Random, kind: [u8; 4], records: &[u8]) {
        let (number, offset) = (u64::from(self.number), self.bytes.len() as u64);
        let synced = if random.one_in(4) { random.number(64) } else { offset };
        let checked = [&kind[..], &length(records), &number.to_le_bytes(), &synced.to_le_bytes(), records].concat();
        let seed = IDENTITY.incarnation.0 ^ ((number << 32) | offset).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        self.bytes.extend(xxh3_64_with_seed(&checked, seed).to_le_bytes());
        self.bytes.extend(checked);
        self.bytes.resize(self.bytes.len().next_multiple_of(8), 0);
    }
}

fn length(bytes: &[u8]) -> [u8; 4] {
    u32::try_from(bytes.len()).expect("it is short").to_le_bytes()
}

/// A record of any kind. It usually continues its shard's log, since recovery refuses a gap.
fn record(random: &mut Random, last_slots: &mut [u64; 2]) -> Vec<u8> {
    let (kind, shard) = (*random.pick(&[1, 2, 3, 3, 3, 3, 4, 5, 5, 6, 7, 8, 9, 10]), random.below(2));
    let (last, round, node) = (last_slots[shard], random.number(64), 1);
    let mut numbers = match kind {
        1 => vec![round, node],
        2 | 3 | 8 => vec![last + 1, round, node, last],
        4 | 5 | 9 => vec![last + 1],
        6 => vec![round, node, last],
        7 => vec![random.below(2) as u64],
        _ => Vec::new(),
    };
    last_slots[shard] = match kind {
        2..=5 | 8 | 9 => last + 1,
        10 => 0,
        _ => last,
    };
    if !numbers.is_empty() && random.one_in(6) {
        let (at, bits) = (random.below(numbers.len()), *random.pick(&[32, 64]));
        numbers[at] = random.boundary(bits);
    }
    let mut body = [vec![kind], leb128(shard as u64 + 1), numbers.into_iter().flat_map(leb128).collect()].concat();
    match kind {
        3 | 5 => body.extend(random.bytes(24)),
        8 | 9 => body.extend(grammar::value(random, "Configuration")),
        _ => {}
    }
    if random.one_in(16) {
        mutate(random, &mut body);
    }
    let checked = [&length(&body)[..], &body].concat();
    [&xxh3_64(&checked).to_le_bytes()[..4], &checked].concat()
}

/// Inspection and recovery agree, the recovered log serves the recovered values, and recovery leaves a log that reads the same.
pub fn check_segments(input: &[u8]) -> bool {
    let dir = scratch::empty();
    for (name, bytes) in split(input) {
        fs::write(dir.join(&*String::from_utf8_lossy(&name)), bytes).expect("a temporary file can be written");
    }
    let known = Checkpointed::from(BTreeMap::from([(ShardId(1), Slot(CHECKPOINTED))]));
    let inspect = || storage::log::read(&dir, IDENTITY, &known, |_, _| {}).map_err(|error| error.to_string());
    let (inspected, opened) = (inspect(), FileLog::open(&dir, IDENTITY, OPTIONS, &known));
    assert_eq!(inspected.as_ref().ok().map(|it| &it.1), opened.as_ref().ok().map(|it| &it.1));
    let Ok((mut log, recovered)) = opened else { return false };
    for (shard, recovered) in &recovered {
        for (slot, (_, value)) in &recovered.entries {
            // Recovery relies on the frame's checksum, so only this read notices a wrong check in a record.
            if let Ok(values) = log.read(*shard, *slot, 0) {
                assert_eq!(values.first(), Some(value), "slot {slot} of shard {shard}");
            }
        }
    }
    drop(log);
    let (contents, again) = inspect().expect("a recovered log is readable");
    assert!(!contents.torn, "recovery left a torn tail");
    assert_eq!(again, recovered);
    true
}

pub fn batch(random: &mut Random) -> Vec<u8> {
    if random.one_in(2) {
        return frames::message(random, "Batch");
    }
    // Only players' commands have a packed layout of their own.
    let item = |random: &mut Random| {
        if random.one_in(4) {
            Batch::decode(&grammar::value(random, "(u64, [Item; 1])")).ok()?.items.pop()
        } else {
            let ticket = codec::decode("ticket", &grammar::value(random, "Ticket")).ok()?;
            let command = codec::decode("command", &grammar::value(random, "Command")).ok()?;
            Some(Item::Write(Envelope::Command(ticket, command)))
        }
    };
    let items = (0..random.below(6)).filter_map(|_| item(random)).collect();
    let bytes = Batch { time: Millis(random.number(64)), items }.encode_for(FeatureLevel::NEWEST);
    mostly_mutated(random, bytes.into())
}

/// A batch survives a round trip through either encoding.
pub fn check_batch(input: &[u8]) -> bool {
    // A packed batch is not MessagePack.
    let check = if codec::packed::is_packed(input) { frames::round_trip } else { frames::differential };
    let Some(batch) = check(input, Batch::decode, Batch::encode) else { return false };
    let packed = Batch::decode(&batch.encode_for(Batch::PACKED_SINCE)).expect("what we pack decodes");
    assert!(packed == batch, "packing changed the batch");
    true
}
