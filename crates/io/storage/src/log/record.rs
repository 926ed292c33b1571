//! The byte format of records.

use super::LogRecord;
use bytes::Bytes;
use paxos::{Ballot, Configuration, NodeId, Record, Slot, Value};
use placement::ShardId;
use primitives::leb128;
use xxhash_rust::xxh3::xxh3_64;

/// Bytes before a record's body: its check and its length.
const PREFIX: usize = 8;
/// The most bytes that a record takes besides its value.
pub(super) const MAX_OVERHEAD: usize = PREFIX + 1 + 5 + 4 * 10 + 5;

const PROMISE: u8 = 1;
const ACCEPT_NOOP: u8 = 2;
const ACCEPT_COMMAND: u8 = 3;
const LEARN_NOOP: u8 = 4;
const LEARN_COMMAND: u8 = 5;
const KEEP: u8 = 6;
const DROPPED: u8 = 7;
const ACCEPT_RECONFIGURE: u8 = 8;
const LEARN_RECONFIGURE: u8 = 9;
const RETIRE: u8 = 10;

/// A value borrowed from the buffer it was read from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Payload<'a> {
    /// See [`Value::Noop`].
    Noop,
    /// See [`Value::Command`].
    Command(&'a [u8]),
    /// An encoded configuration change.
    Reconfigure(&'a [u8]),
}

impl<'a> Payload<'a> {
    /// The value's bytes.
    pub fn bytes(self) -> &'a [u8] {
        match self {
            Self::Noop => &[],
            Self::Command(bytes) | Self::Reconfigure(bytes) => bytes,
        }
    }

    /// Copies this into an owned value.
    pub fn value(self) -> Value {
        match self {
            Self::Noop => Value::Noop,
            Self::Command(bytes) => Value::Command(Bytes::copy_from_slice(bytes)),
            Self::Reconfigure(bytes) => {
                Value::Reconfigure(Box::new(Configuration::decode(bytes).expect("tried when the record was decoded")))
            }
        }
    }

    fn checked(self) -> Option<Self> {
        match self {
            Self::Reconfigure(bytes) => Configuration::decode(bytes).map(|_| self),
            Self::Noop | Self::Command(_) => Some(self),
        }
    }
}

/// What a record says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content<'a> {
    /// See [`Record::Promise`].
    Promise(Ballot),
    /// See [`Record::Accept`].
    Accept { slot: Slot, ballot: Ballot, chosen: Slot, value: Payload<'a> },
    /// See [`Record::Retire`].
    Retire,
    /// See [`Record::Learn`].
    Learn { slot: Slot, value: Payload<'a> },
    /// Promise and watermark of a shard, written again because the segments that held them were about to be dropped.
    Keep { ballot: Ballot, chosen: Slot },
    /// Segments up to this one are no longer needed and may be missing. This record belongs to no shard.
    Dropped { through: u32 },
}

/// A record that was read from a buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Decoded<'a> {
    /// The shard it belongs to (0 if it belongs to none).
    pub shard: ShardId,
    /// What it says.
    pub content: Content<'a>,
    /// Bytes that the record takes.
    pub len: usize,
}

/// An upper bound for the bytes that the record takes.
pub(super) fn bound(record: &Record) -> usize {
    match record {
        Record::Promise { .. } | Record::Retire => MAX_OVERHEAD,
        Record::Accept { value: Value::Reconfigure(next), .. }
        | Record::Learn { value: Value::Reconfigure(next), .. } => MAX_OVERHEAD + next.encode().len(),
        Record::Accept { value, .. } | Record::Learn { value, .. } => MAX_OVERHEAD + value.len(),
    }
}

/// Appends a record, and returns how many bytes it takes.
pub(super) fn encode(out: &mut Vec<u8>, LogRecord { shard, record }: &LogRecord) -> usize {
    let configuration = match record {
        Record::Accept { value: Value::Reconfigure(next), .. }
        | Record::Learn { value: Value::Reconfigure(next), .. } => next.encode(),
        Record::Accept { .. } | Record::Learn { .. } | Record::Promise { .. } | Record::Retire => Vec::new(),
    };
    let payload = |value| match value {
        &Value::Noop => Payload::Noop,
        Value::Command(bytes) => Payload::Command(bytes),
        Value::Reconfigure(_) => Payload::Reconfigure(&configuration),
    };
    let content = match record {
        Record::Promise { ballot } => Content::Promise(*ballot),
        Record::Retire => Content::Retire,
        Record::Accept { slot, ballot, value, chosen } => {
            Content::Accept { slot: *slot, ballot: *ballot, chosen: *chosen, value: payload(value) }
        }
        Record::Learn { slot, value } => Content::Learn { slot: *slot, value: payload(value) },
    };
    encode_content(out, *shard, content)
}

/// Like [`encode`], for a record's content.
pub(super) fn encode_content(out: &mut Vec<u8>, shard: ShardId, content: Content<'_>) -> usize {
    let start = out.len();
    let mut head = Head::new();
    let value = match content {
        Content::Promise(ballot) => {
            head.kind(PROMISE, shard).ballot(ballot);
            Payload::Noop
        }
        Content::Accept { slot, ballot, chosen, value } => {
            let kind = match value {
                Payload::Noop => ACCEPT_NOOP,
                Payload::Command(_) => ACCEPT_COMMAND,
                Payload::Reconfigure(_) => ACCEPT_RECONFIGURE,
            };
            head.kind(kind, shard).number(slot.0).ballot(ballot).number(chosen.0);
            value
        }
        Content::Learn { slot, value } => {
            let kind = match value {
                Payload::Noop => LEARN_NOOP,
                Payload::Command(_) => LEARN_COMMAND,
                Payload::Reconfigure(_) => LEARN_RECONFIGURE,
            };
            head.kind(kind, shard).number(slot.0);
            value
        }
        Content::Keep { ballot, chosen } => {
            head.kind(KEEP, shard).ballot(ballot).number(chosen.0);
            Payload::Noop
        }
        Content::Retire => {
            head.kind(RETIRE, shard);
            Payload::Noop
        }
        Content::Dropped { through } => {
            head.kind(DROPPED, shard).number(u64::from(through));
            Payload::Noop
        }
    };
    out.extend_from_slice(&head.bytes[..head.len]);
    out.extend_from_slice(value.bytes());
    let body = u32::try_from(out.len() - start - PREFIX).expect("records are bounded below 1 GiB");
    out[start + 4..start + 8].copy_from_slice(&body.to_le_bytes());
    let checksum = checksum(&out[start + 4..]);
    out[start..start + 4].copy_from_slice(&checksum);
    out.len() - start
}

/// Reads the record at the start of `bytes`; `None` if there is none. The record's own check is left to [`verify`],
/// because most callers have already checked the whole frame.
pub(super) fn decode(bytes: &[u8]) -> Option<Decoded<'_>> {
    let body = u32::from_le_bytes(bytes.get(4..8)?.try_into().ok()?);
    let len = PREFIX + usize::try_from(body).ok()?;
    let mut rest = bytes.get(PREFIX..len)?;
    let (&kind, after) = rest.split_first()?;
    rest = after;
    let shard = ShardId(u32::try_from(number(&mut rest)?).ok()?);
    let content = match kind {
        PROMISE => Content::Promise(ballot(&mut rest)?),
        ACCEPT_NOOP | ACCEPT_COMMAND | ACCEPT_RECONFIGURE => {
            let slot = Slot(number(&mut rest)?);
            let ballot = ballot(&mut rest)?;
            let chosen = Slot(number(&mut rest)?);
            let value = match kind {
                ACCEPT_NOOP => Payload::Noop,
                ACCEPT_COMMAND => Payload::Command(rest),
                _ => Payload::Reconfigure(rest).checked()?,
            };
            Content::Accept { slot, ballot, chosen, value }
        }
        LEARN_NOOP | LEARN_COMMAND | LEARN_RECONFIGURE => {
            let slot = Slot(number(&mut rest)?);
            let value = match kind {
                LEARN_NOOP => Payload::Noop,
                LEARN_COMMAND => Payload::Command(rest),
                _ => Payload::Reconfigure(rest).checked()?,
            };
            Content::Learn { slot, value }
        }
        KEEP => Content::Keep { ballot: ballot(&mut rest)?, chosen: Slot(number(&mut rest)?) },
        RETIRE => Content::Retire,
        DROPPED => Content::Dropped { through: u32::try_from(number(&mut rest)?).ok()? },
        _ => return None,
    };
    Some(Decoded { shard, content, len })
}

/// Whether `record`, which must be the bytes of exactly one record, is as it was written.
pub(super) fn verify(record: &[u8]) -> bool {
    record.len() > PREFIX && record[..4] == checksum(&record[4..])
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = xxh3_64(bytes).to_le_bytes();
    [a, b, c, d]
}

/// A record without its value, built on the stack.
struct Head {
    bytes: [u8; MAX_OVERHEAD],
    len: usize,
}

impl Head {
    fn new() -> Self {
        Self { bytes: [0; MAX_OVERHEAD], len: PREFIX }
    }

    fn kind(&mut self, kind: u8, shard: ShardId) -> &mut Self {
        self.bytes[self.len] = kind;
        self.len += 1;
        self.number(u64::from(shard.0))
    }

    /// Appends a number in LEB128.
    fn number(&mut self, number: u64) -> &mut Self {
        leb128::write(number, |byte| {
            self.bytes[self.len] = byte;
            self.len += 1;
        });
        self
    }

    fn ballot(&mut self, ballot: Ballot) -> &mut Self {
        self.number(ballot.round).number(u64::from(ballot.node.0))
    }
}

fn number(rest: &mut &[u8]) -> Option<u64> {
    leb128::read(rest).ok()
}

fn ballot(rest: &mut &[u8]) -> Option<Ballot> {
    Some(Ballot { round: number(rest)?, node: NodeId(u32::try_from(number(rest)?).ok()?) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_record_comes_back_and_no_single_bit_flip_passes_the_check() {
        let top = Ballot { round: u64::MAX, node: NodeId(u32::MAX) };
        let quorum = paxos::QuorumSystem::majority([NodeId(1), NodeId(2), NodeId(3)]).unwrap();
        let configuration = Configuration { number: 3, ..Configuration::first(quorum) }.encode();
        let contents = [
            Content::Promise(top),
            Content::Accept {
                slot: Slot(u64::MAX),
                ballot: top,
                chosen: Slot(u64::MAX),
                value: Payload::Command(b"claim"),
            },
            Content::Accept { slot: Slot(1), ballot: Ballot::ZERO, chosen: Slot(0), value: Payload::Noop },
            Content::Learn { slot: Slot(300), value: Payload::Command(b"") },
            Content::Learn { slot: Slot(128), value: Payload::Noop },
            Content::Learn { slot: Slot(9), value: Payload::Reconfigure(&configuration) },
            Content::Accept {
                slot: Slot(9),
                ballot: top,
                chosen: Slot(8),
                value: Payload::Reconfigure(&configuration),
            },
            Content::Keep { ballot: top, chosen: Slot(127) },
            Content::Retire,
            Content::Dropped { through: u32::MAX },
        ];
        for content in contents {
            let mut bytes = Vec::new();
            let len = encode_content(&mut bytes, ShardId(u32::MAX), content);
            let value = match content {
                Content::Accept { value, .. } | Content::Learn { value, .. } => value.bytes().len(),
                _ => 0,
            };
            assert!(len <= MAX_OVERHEAD + value, "{content:?} takes {len}");
            assert_eq!(decode(&bytes), Some(Decoded { shard: ShardId(u32::MAX), content, len }));
            assert!(verify(&bytes));
            for bit in 0..len * 8 {
                bytes[bit / 8] ^= 1 << (bit % 8);
                assert!(!verify(&bytes), "{content:?} with bit {bit} flipped");
                let _ = decode(&bytes);
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
            for cut in 0..len {
                assert_eq!(decode(&bytes[..cut]), None, "{content:?} cut at {cut}");
            }
        }
    }
}
