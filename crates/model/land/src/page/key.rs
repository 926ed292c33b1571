//! The keys of the pages.

use super::{PageError, decode_exact};
use actions::journal::EntryId;
use actions::{ACCESS_BUCKET, BindingId};
use primitives::AccessKey;
use serde::{Deserialize, Serialize};
use world::timer::TimersId;
use world::{Bucket, ChannelId, ChunkId, CollectionName, Holder, PlayerName, SharedId, WorldSeed};

/// Which part of the land a page holds. The kinds sort in the order of their tag bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PageKey {
    /// The running totals.
    Head,
    /// The touched fields of a chunk. From feature level 2 on, it begins with the chunk's owners and how many fields each has.
    Chunk(ChunkId),
    /// A player's wallet, and the last payment it took from each bucket.
    Player(PlayerName),
    /// A payable: what a bucket owes a player. The name is released, and unrelated to the channels that have [lines](PageKey::Lines).
    Channel(Bucket, PlayerName),
    /// A player's number of fields in each chunk. Written only at feature level 1, and overridden by a chunk's page that lists its owners.
    /// That form needs one page per changed chunk instead of one per claiming player.
    Estate(PlayerName),
    /// A player's outgoing errands, offers and trades.
    Affairs(PlayerName),
    /// The reports and intents of the errands that ran for a player in a bucket.
    Ran(Bucket, PlayerName),
    /// A player's external identities, and whether the account is deleted. This kind and the following need feature level 3.
    Profile(PlayerName),
    /// A first-wins record.
    Binding(BindingId),
    /// An entry of the journal, made at feature level 3.
    Journal(EntryId),
    /// A record of the access list.
    Access(AccessKey),
    /// The tick at which a player last worked in a chunk; only in a world whose land lapses.
    Tenure(ChunkId, PlayerName),
    /// A chunk's unacknowledged reports to the estate index. This kind and the following need feature level 4.
    EstateReports(ChunkId),
    /// A player's entries in the estate index.
    EstateIndex(PlayerName),
    /// A [segment](primitives::expiring_map) of the bindings of idempotency keys, without a format byte.
    RequestKeys(u64),
    /// A segment of the journal. It begins with a summary of its entries.
    JournalSegment(SegmentId),
    /// A player's documents.
    Documents(PlayerName),
    /// The entries of a group of players in the estate index. This kind and the following need feature level 5.
    EstateGroup(u32),
    /// A shared document.
    Shared(SharedId),
    /// The lines of a channel. This kind needs feature level 6.
    Lines(ChannelId),
    /// A player's timers. This kind needs feature level 7.
    Timers(TimersId),
}

/// Names a segment of the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SegmentId {
    /// The entry with which the segment began. A split may since have given it to another part.
    origin: EntryId,
    /// The lowest and the highest bucket, once a split has cut the segment; before that, the ends of the world. So the parts have
    /// different keys, and can be merged into one shard again.
    buckets: (Bucket, Bucket),
}

impl SegmentId {
    pub(crate) fn new(origin: EntryId) -> Self {
        Self { origin, buckets: (Bucket(0), Bucket(u16::MAX)) }
    }

    pub(crate) fn narrowed(self, buckets: (Bucket, Bucket)) -> Self {
        Self { buckets, ..self }
    }

    /// A bucket of the shard that has the segment.
    pub(crate) fn bucket(self) -> Bucket {
        self.origin.bucket.max(self.buckets.0).min(self.buckets.1)
    }
}

/// A page that stays in the store until it is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LazyPage {
    /// See [`PageKey::Chunk`].
    Chunk(ChunkId),
    /// See [`PageKey::JournalSegment`].
    Journal(SegmentId),
    /// See [`PageKey::Affairs`].
    Activity(PlayerName),
    /// See [`PageKey::Ran`].
    Inbox(Bucket, PlayerName),
    /// See [`PageKey::Documents`].
    Documents(PlayerName),
    /// See [`PageKey::Shared`].
    Shared(SharedId),
    /// See [`PageKey::Lines`].
    Lines(ChannelId),
    /// See [`PageKey::Timers`].
    Timers(TimersId),
}

impl LazyPage {
    /// The page that has a document.
    pub fn of_document(holder: Holder, collection: CollectionName) -> Self {
        match holder {
            Holder::Player(player) => Self::Documents(player),
            Holder::Field(field) => Self::Chunk(field.chunk()),
            Holder::Key(key) => Self::Shared(SharedId::new(collection, &key)),
        }
    }

    /// The page's key.
    pub fn key(self) -> PageKey {
        match self {
            Self::Chunk(chunk) => PageKey::Chunk(chunk),
            Self::Journal(id) => PageKey::JournalSegment(id),
            Self::Activity(player) => PageKey::Affairs(player),
            Self::Inbox(bucket, player) => PageKey::Ran(bucket, player),
            Self::Documents(player) => PageKey::Documents(player),
            Self::Shared(id) => PageKey::Shared(id),
            Self::Lines(id) => PageKey::Lines(id),
            Self::Timers(id) => PageKey::Timers(id),
        }
    }
}

impl PageKey {
    /// The prefix that the key of a segment shares with those of its parts; `None` for the key of any other page.
    pub fn stem(key: &[u8]) -> Option<&[u8]> {
        let [Self::SEGMENT_TAG, id @ ..] = key else { return None };
        let SegmentId { buckets, .. } = decode_exact(id).ok()?;
        key.strip_suffix(&super::to_vec(&buckets)[..])
    }

    /// The first bytes of the keys of lazy pages.
    pub(crate) const CHUNK_TAG: u8 = 1;
    pub(crate) const ACTIVITY_TAG: u8 = 5;
    pub(crate) const INBOX_TAG: u8 = 6;
    pub(crate) const SEGMENT_TAG: u8 = 15;
    pub(crate) const DOCUMENTS_TAG: u8 = 16;
    pub(crate) const SHARED_TAG: u8 = 18;
    pub(crate) const LINES_TAG: u8 = 19;
    pub(crate) const TIMERS_TAG: u8 = 20;

    /// The bucket that a page belongs to; `None` if the page describes the whole land. A segment of the journal has entries of other
    /// buckets too, so a split must [cut](SegmentId::cut) it.
    pub fn bucket(&self, seed: WorldSeed) -> Option<Bucket> {
        match self {
            Self::Head | Self::Estate(_) | Self::RequestKeys(_) | Self::EstateGroup(_) => None,
            Self::Chunk(chunk) | Self::Tenure(chunk, _) | Self::EstateReports(chunk) => {
                Some(Bucket::of_chunk(seed, *chunk))
            }
            Self::Player(player)
            | Self::Affairs(player)
            | Self::Profile(player)
            | Self::EstateIndex(player)
            | Self::Documents(player) => Some(Bucket::of_player(seed, player)),
            Self::Channel(bucket, _) | Self::Ran(bucket, _) => Some(*bucket),
            Self::Binding(id) => Some(id.bucket()),
            Self::Journal(id) => Some(id.bucket),
            Self::JournalSegment(id) => Some(id.bucket()),
            Self::Access(_) => Some(ACCESS_BUCKET),
            Self::Shared(id) => Some(id.hash.bucket()),
            Self::Lines(id) => Some(id.bucket()),
            Self::Timers(id) => Some(id.bucket()),
        }
    }

    /// A tag byte, then the key: integers big-endian, names as UTF-8, compound ids as MessagePack.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        bytes
    }

    /// Appends the same bytes to `into`.
    pub fn write(&self, into: &mut Vec<u8>) {
        let (tag, number, name) = match self {
            Self::Head => (0, &[][..], None),
            Self::Chunk(chunk) => (Self::CHUNK_TAG, &chunk.pack().to_be_bytes()[..], None),
            Self::Player(name) => (2, &[][..], Some(name)),
            Self::Channel(bucket, name) => (3, &bucket.0.to_be_bytes()[..], Some(name)),
            Self::Estate(name) => (4, &[][..], Some(name)),
            Self::Affairs(name) => (Self::ACTIVITY_TAG, &[][..], Some(name)),
            Self::Ran(bucket, name) => (Self::INBOX_TAG, &bucket.0.to_be_bytes()[..], Some(name)),
            Self::Profile(name) => (7, &[][..], Some(name)),
            Self::Binding(id) => return write_compound(into, 8, id),
            Self::Journal(id) => return write_compound(into, 9, id),
            Self::Access(key) => return write_compound(into, 10, key),
            Self::Tenure(chunk, name) => (11, &chunk.pack().to_be_bytes()[..], Some(name)),
            Self::EstateReports(chunk) => (12, &chunk.pack().to_be_bytes()[..], None),
            Self::EstateIndex(name) => (13, &[][..], Some(name)),
            Self::RequestKeys(number) => (14, &number.to_be_bytes()[..], None),
            Self::JournalSegment(id) => return write_compound(into, Self::SEGMENT_TAG, id),
            Self::Documents(name) => (Self::DOCUMENTS_TAG, &[][..], Some(name)),
            Self::EstateGroup(number) => (17, &number.to_be_bytes()[..], None),
            Self::Shared(id) => return write_compound(into, Self::SHARED_TAG, id),
            Self::Lines(id) => return write_compound(into, Self::LINES_TAG, id),
            Self::Timers(id) => (Self::TIMERS_TAG, &id.0.to_be_bytes()[..], None),
        };
        let name = name.map_or(&[][..], PlayerName::as_bytes);
        into.push(tag);
        into.extend_from_slice(number);
        into.extend_from_slice(name);
    }

    /// Decodes what [`PageKey::to_bytes`] wrote.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PageError> {
        let chunk = |a, b, c, d| ChunkId::try_from(u32::from_be_bytes([a, b, c, d])).ok();
        let key = match *bytes {
            [0] => Some(Self::Head),
            [Self::CHUNK_TAG, a, b, c, d] => chunk(a, b, c, d).map(Self::Chunk),
            [2, ref text @ ..] => name(text).map(Self::Player),
            [3, a, b, ref text @ ..] => name(text).map(|name| Self::Channel(Bucket(u16::from_be_bytes([a, b])), name)),
            [4, ref text @ ..] => name(text).map(Self::Estate),
            [Self::ACTIVITY_TAG, ref text @ ..] => name(text).map(Self::Affairs),
            [Self::INBOX_TAG, a, b, ref text @ ..] => {
                name(text).map(|name| Self::Ran(Bucket(u16::from_be_bytes([a, b])), name))
            }
            [7, ref text @ ..] => name(text).map(Self::Profile),
            [8, ref id @ ..] => decode_exact(id).ok().map(Self::Binding),
            [9, ref id @ ..] => decode_exact(id).ok().map(Self::Journal),
            [10, ref key @ ..] => decode_exact(key).ok().map(Self::Access),
            [11, a, b, c, d, ref text @ ..] => {
                chunk(a, b, c, d).zip(name(text)).map(|(id, name)| Self::Tenure(id, name))
            }
            [12, a, b, c, d] => chunk(a, b, c, d).map(Self::EstateReports),
            [13, ref text @ ..] => name(text).map(Self::EstateIndex),
            [14, ref number @ ..] => number.try_into().ok().map(u64::from_be_bytes).map(Self::RequestKeys),
            [Self::SEGMENT_TAG, ref id @ ..] => decode_exact(id).ok().map(Self::JournalSegment),
            [Self::DOCUMENTS_TAG, ref text @ ..] => name(text).map(Self::Documents),
            [17, a, b, c, d] => Some(Self::EstateGroup(u32::from_be_bytes([a, b, c, d]))),
            [Self::SHARED_TAG, ref id @ ..] => decode_exact(id).ok().map(Self::Shared),
            [Self::LINES_TAG, ref id @ ..] => decode_exact(id).ok().map(Self::Lines),
            [Self::TIMERS_TAG, ref id @ ..] => {
                let id = id.try_into().ok().map(u64::from_be_bytes).filter(|id| id >> TimersId::BITS == 0);
                id.map(TimersId).map(Self::Timers)
            }
            _ => None,
        };
        // MessagePack has several encodings of a value, but a page has one key.
        let is_canonical = |key: &Self| bytes[0] < 8 || key.to_bytes() == bytes;
        key.filter(is_canonical).ok_or_else(|| PageError::NotAKey(bytes.to_vec()))
    }
}

fn write_compound(into: &mut Vec<u8>, tag: u8, id: &impl Serialize) {
    into.push(tag);
    super::append(into, id);
}

/// A name exactly as it was written: no key of ours holds a name that is not in normal form.
fn name(bytes: &[u8]) -> Option<PlayerName> {
    let name = PlayerName::new(std::str::from_utf8(bytes).ok()?).ok()?;
    (name.as_str().as_bytes() == bytes).then_some(name)
}

#[test]
fn the_parts_of_a_segment_have_its_stem() {
    let whole = SegmentId::new(EntryId { time: primitives::Millis(1 << 40), bucket: Bucket(7), number: 1 });
    let [whole, part] =
        [whole, whole.narrowed((Bucket(200), Bucket(201)))].map(|id| PageKey::JournalSegment(id).to_bytes());
    assert!(whole != part && PageKey::stem(&whole).is_some_and(|stem| stem.len() > 8));
    assert_eq!(PageKey::stem(&whole), PageKey::stem(&part));
}
