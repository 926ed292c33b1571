//! The keys and the encoding of the pages in checkpoints and snapshots.
//!
//! A page is a format byte and a MessagePack value (structs as arrays, variants by name). Its bytes depend on its content, never on its
//! history. Decoding checks every invariant that `apply` relies on: any bytes give a valid page or an error, never a panic.

use super::cheers::CheerSet;
use super::documents::DocumentSet;
use super::journal::{SegmentId, needed_len};
use super::plot::{OwnerIndex, Plot};
use crate::action::BindingId;
use crate::journal::EntryId;
use crate::{Acorns, Bucket, BuildingId, CharacterId, ChunkId, CropId, Millis, PlayerName, RuleBook};
use primitives::{AccessKey, compact};
use serde::{Deserialize, Serialize, Serializer, de::DeserializeOwned};

/// Which part of the land a page holds. The kinds sort in the order of their tag bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PageKey {
    /// The running totals.
    Head,
    /// The touched fields of a chunk. From feature level 2 on, it begins with the chunk's owners and how many fields each has.
    Chunk(ChunkId),
    /// A player's wallet, and the last payment it took from each bucket.
    Player(PlayerName),
    /// What a bucket owes a player.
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
    /// The entries of a group of players in the estate index. It needs feature level 5.
    EstateGroup(u32),
}

/// A page that stays in the store until it is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LazyPage {
    /// See [`PageKey::Chunk`].
    Chunk(ChunkId),
    /// See [`PageKey::JournalSegment`].
    Journal(SegmentId),
}

impl LazyPage {
    /// The page with this key, if it is lazy.
    pub fn of(key: PageKey) -> Option<Self> {
        match key {
            PageKey::Chunk(chunk) => Some(Self::Chunk(chunk)),
            PageKey::JournalSegment(id) => Some(Self::Journal(id)),
            _ => None,
        }
    }

    /// The page's key.
    pub fn key(self) -> PageKey {
        match self {
            Self::Chunk(chunk) => PageKey::Chunk(chunk),
            Self::Journal(id) => PageKey::JournalSegment(id),
        }
    }
}

impl PageKey {
    /// The first byte of every chunk's key.
    const CHUNK_TAG: u8 = 1;
    /// The same for the journal's segments.
    const SEGMENT_TAG: u8 = 15;

    /// The length of the prefix of this page that recovery needs; `None` for all of it. Of a [`LazyPage`], only a chunk's owners or a
    /// segment's summary are loaded at once.
    pub fn needed(key: &[u8], page: &[u8]) -> Option<usize> {
        match *key.first()? {
            Self::CHUNK_TAG => Some(Page::owner_prefix(page).len()),
            Self::SEGMENT_TAG => Some(needed_len(page)),
            _ => None,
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
            Self::Affairs(name) => (5, &[][..], Some(name)),
            Self::Ran(bucket, name) => (6, &bucket.0.to_be_bytes()[..], Some(name)),
            Self::Profile(name) => (7, &[][..], Some(name)),
            Self::Binding(id) => return write_compound(into, 8, id),
            Self::Journal(id) => return write_compound(into, 9, id),
            Self::Access(key) => return write_compound(into, 10, key),
            Self::Tenure(chunk, name) => (11, &chunk.pack().to_be_bytes()[..], Some(name)),
            Self::EstateReports(chunk) => (12, &chunk.pack().to_be_bytes()[..], None),
            Self::EstateIndex(name) => (13, &[][..], Some(name)),
            Self::RequestKeys(number) => (14, &number.to_be_bytes()[..], None),
            Self::JournalSegment(id) => return write_compound(into, Self::SEGMENT_TAG, id),
            Self::Documents(name) => (16, &[][..], Some(name)),
            Self::EstateGroup(number) => (17, &number.to_be_bytes()[..], None),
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
            [5, ref text @ ..] => name(text).map(Self::Affairs),
            [6, a, b, ref text @ ..] => name(text).map(|name| Self::Ran(Bucket(u16::from_be_bytes([a, b])), name)),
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
            [16, ref text @ ..] => name(text).map(Self::Documents),
            [17, a, b, c, d] => Some(Self::EstateGroup(u32::from_be_bytes([a, b, c, d]))),
            _ => None,
        };
        // MessagePack has several encodings of a value, but a page has one key.
        let is_canonical = |key: &Self| bytes[0] < 8 || key.to_bytes() == bytes;
        key.filter(is_canonical).ok_or_else(|| PageError::NotAKey(bytes.to_vec()))
    }
}

fn write_compound(into: &mut Vec<u8>, tag: u8, id: &impl Serialize) {
    into.push(tag);
    rmp_serde::encode::write(into, id).expect("writing to memory, of types that have a length");
}

/// A name exactly as it was written: no key of ours holds a name that is not in normal form.
fn name(bytes: &[u8]) -> Option<PlayerName> {
    let name = PlayerName::new(std::str::from_utf8(bytes).ok()?).ok()?;
    (name.as_str().as_bytes() == bytes).then_some(name)
}

/// Why a page was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PageError {
    /// Bytes that are not the key of any part of the land.
    #[error("{0:02x?} is not the key of a page: the store is damaged or of another program")]
    NotAKey(Vec<u8>),
    /// A page whose content was refused.
    #[error("the page {key:?} is refused: {fault}")]
    Refused {
        /// Which page.
        key: PageKey,
        /// What is wrong with it.
        fault: PageFault,
    },
    /// The store is not known to hold that chunk.
    #[error("{0:?} was not stored, so there is nothing to load")]
    NotStored(ChunkId),
    /// Two pages with the same key.
    #[error("the page {0:?} came twice")]
    Twice(PageKey),
    /// Every page is well formed, but together they violate the conservation of acorns.
    #[error("the pages do not add up, some are missing or of another checkpoint: {0}")]
    Imbalance(#[from] super::Imbalance),
}

/// What is wrong with a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PageFault {
    /// Written in a form that this program does not know.
    #[error("it is of form {0:?}, which this program does not know")]
    Form(Option<u8>),
    /// Not a MessagePack value of the right shape.
    #[error("it cannot be decoded: {0}")]
    Decode(String),
    /// The right shape, followed by this many more bytes.
    #[error("it has {0} trailing bytes")]
    Trailing(usize),
    /// The right shape with an impossible content.
    #[error("it holds {0}")]
    Invalid(&'static str),
}

/// The format byte of most pages.
const FORMAT_PLAIN: u8 = 1;
/// The format byte of a chunk's page that lists its owners. It is followed by the list's length (4 bytes, big-endian), the list and the
/// fields.
const FORMAT_WITH_OWNERS: u8 = 2;
/// Like [`FORMAT_WITH_OWNERS`], with a pair of the fields and the cheers in place of the fields. From feature level 3 on.
const FORMAT_WITH_CHEERS: u8 = 3;
/// Like [`FORMAT_WITH_OWNERS`], with the fields, the cheers if there are any, and the documents. From feature level 4 on.
const FORMAT_WITH_DOCUMENTS: u8 = 4;
const OWNERS_OFFSET: usize = 5;

/// Players, and how many fields each has.
pub(super) type Owners = Vec<(PlayerName, u16)>;

/// A chunk's page in any format.
pub(super) struct ChunkPage {
    /// Each with its number of fields, if the page lists that.
    pub owners: Vec<(PlayerName, Option<u16>)>,
    pub plots: Vec<PlotPage>,
    pub cheers: Option<CheerSet>,
    pub documents: Option<DocumentSet>,
}

pub(super) struct Page;

impl Page {
    /// Appends the page of a chunk that lists its owners.
    pub(super) fn encode_with_owners(
        into: &mut Vec<u8>,
        owners: &Owners,
        plots: &impl Serialize,
        cheers: Option<&CheerSet>,
        documents: Option<&DocumentSet>,
    ) {
        let begin = into.len();
        into.extend_from_slice(&[0; OWNERS_OFFSET]);
        rmp_serde::encode::write(into, owners).expect("writing to memory, of types that have a length");
        let length = u32::try_from(into.len() - begin - OWNERS_OFFSET).expect("a chunk has at most 4,096 owners");
        into[begin + 1..begin + OWNERS_OFFSET].copy_from_slice(&length.to_be_bytes());

        let (format, written) = match (cheers, documents) {
            (_, Some(documents)) => {
                (FORMAT_WITH_DOCUMENTS, rmp_serde::encode::write(into, &(plots, cheers, documents)))
            }
            (Some(cheers), None) => (FORMAT_WITH_CHEERS, rmp_serde::encode::write(into, &(plots, cheers))),
            (None, None) => (FORMAT_WITH_OWNERS, rmp_serde::encode::write(into, plots)),
        };
        into[begin] = format;
        written.expect("writing to memory, of types that have a length");
    }

    /// The prefix of a chunk's page up to the end of its owners; only the format byte if it lists none.
    fn owner_prefix(page: &[u8]) -> &[u8] {
        let length = match page {
            [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, a, b, c, d, ..] => {
                OWNERS_OFFSET.saturating_add(u32::from_be_bytes([*a, *b, *c, *d]) as usize)
            }
            _ => 1,
        };
        &page[..length.min(page.len())]
    }

    /// A chunk's owners, according to the first part of its page; `None` if it does not list them.
    pub(super) fn owners(page: &[u8]) -> Result<Option<Owners>, PageFault> {
        match Self::owner_prefix(page) {
            [FORMAT_PLAIN, ..] => Ok(None),
            [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, _, _, _, _, owners @ ..] => decode_exact(owners).map(Some),
            [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, ..] => Err(PageFault::Invalid("no owners")),
            other => Err(PageFault::Form(other.first().copied())),
        }
    }

    pub(super) fn decode_chunk(page: &[u8]) -> Result<ChunkPage, PageFault> {
        let Some(owners) = Self::owners(page)? else {
            let (names, plots): (Vec<PlayerName>, _) = Self::decode(page)?;
            let owners = names.into_iter().map(|name| (name, None)).collect();
            return Ok(ChunkPage { owners, plots, cheers: None, documents: None });
        };

        let body = &page[Self::owner_prefix(page).len()..];
        let (plots, cheers, documents) = match page[0] {
            FORMAT_WITH_DOCUMENTS => decode_exact(body).map(|(plots, cheers, set)| (plots, cheers, Some(set)))?,
            FORMAT_WITH_CHEERS => decode_exact(body).map(|(plots, cheers)| (plots, Some(cheers), None))?,
            _ => (decode_exact(body)?, None, None),
        };
        let owners = owners.into_iter().map(|(name, fields)| (name, Some(fields))).collect();
        Ok(ChunkPage { owners, plots, cheers, documents })
    }

    /// Appends a page to `into`.
    pub(super) fn encode<T: Serialize>(into: &mut Vec<u8>, value: &T) {
        into.push(FORMAT_PLAIN);
        rmp_serde::encode::write(into, value).expect("writing to memory, of types that have a length");
    }

    pub(super) fn decode<T: DeserializeOwned>(page: &[u8]) -> Result<T, PageFault> {
        match page.split_first() {
            Some((&FORMAT_PLAIN, rest)) => decode_exact(rest),
            _ => Err(PageFault::Form(page.first().copied())),
        }
    }
}

/// Decodes a value that takes all of `bytes`.
pub(super) fn decode_exact<T: DeserializeOwned>(mut bytes: &[u8]) -> Result<T, PageFault> {
    let value = compact::decode(&mut bytes).map_err(|refused| PageFault::Decode(refused.to_string()))?;
    if bytes.is_empty() { Ok(value) } else { Err(PageFault::Trailing(bytes.len())) }
}

/// What grows on a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sown {
    pub(super) crop: CropId,
    pub(super) planted: Millis,
    pub(super) ripens_after_ms: u32,
    pub(super) tended: bool,
}

impl Sown {
    pub(super) fn ripe(&self) -> Millis {
        self.planted.plus(self.ripens_after_ms.into())
    }

    /// The crop after `cut` has shortened the milliseconds that are left at `now`.
    pub(super) fn hastened(self, now: Millis, cut: impl FnOnce(u32) -> u32) -> Self {
        // Log time never runs backwards, but nothing here would break if it did.
        let passed = u32::try_from(now.0.saturating_sub(self.planted.0)).unwrap_or(u32::MAX).min(self.ripens_after_ms);
        Self { ripens_after_ms: passed + cut(self.ripens_after_ms - passed), ..self }
    }
}

/// A [`Sown`] in a page, with the crop's helper.
#[derive(Serialize, Deserialize)]
pub(super) struct SownPage {
    crop: CropId,
    planted: Millis,
    ripens_after_ms: u32,
    tended: bool,
    /// Never set, and so omitted, in a world without mechanics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    helper: Option<PlayerName>,
}

impl SownPage {
    pub(super) fn new(Sown { crop, planted, ripens_after_ms, tended }: Sown, helper: Option<PlayerName>) -> Self {
        Self { crop, planted, ripens_after_ms, tended, helper }
    }
}

/// A plot in a page.
#[derive(Serialize, Deserialize)]
pub(super) struct PlotPage {
    pub(super) offset: u16,
    pub(super) version: u32,
    pub(super) owner: Option<(OwnerIndex, CharacterId)>,
    pub(super) sown: Option<SownPage>,
    pub(super) structures: Vec<BuildingId>,
    pub(super) price: Option<Acorns>,
    /// Never set, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) intact_since: Option<u32>,
}

/// Serializes a chunk's plots one by one. Collecting them first would make copying dominate a checkpoint.
pub(super) struct PlotPages<'a> {
    pub(super) plots: &'a [Plot],
    /// The row that each owner has in the page.
    pub(super) rows: &'a [Option<OwnerIndex>],
}

impl Serialize for PlotPages<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.plots.iter().map(|plot| PlotPage {
            offset: plot.offset(),
            version: plot.version(),
            owner: plot.owner().and_then(|row| Some((self.rows[usize::from(row)]?, plot.character()))),
            sown: plot.sown().map(|sown| SownPage::new(sown, plot.helper())),
            structures: plot.structures().to_vec(),
            price: plot.price(),
            intact_since: plot.intact_since(),
        }))
    }
}

impl PlotPage {
    pub(super) fn check(self, rules: &RuleBook) -> Result<Plot, PageFault> {
        let Self { offset, version, owner, sown, structures, price, intact_since } = self;
        if version == 0 {
            return Err(PageFault::Invalid("a field that nobody ever touched"));
        }
        let mut plot = Plot::with_version(offset, version);
        let Some((row, character)) = owner else {
            let bare = sown.is_none() && structures.is_empty() && price.is_none() && intact_since.is_none();
            return if bare { Ok(plot) } else { Err(PageFault::Invalid("something on a field without an owner")) };
        };
        if row == OwnerIndex::MAX {
            return Err(PageFault::Invalid("an owner without a name"));
        }
        rules.character(character).ok_or(PageFault::Invalid("a character that the rule book lacks"))?;
        plot.occupy(row, character);
        if let Some(SownPage { crop, planted, ripens_after_ms, tended, helper }) = sown {
            rules.crop(crop).ok_or(PageFault::Invalid("a crop that the rule book lacks"))?;
            plot.sow(Sown { crop, planted, ripens_after_ms, tended });
            if let Some(helper) = helper {
                plot.set_helper(helper);
            }
        }
        for building in structures {
            rules.building(building).ok_or(PageFault::Invalid("a building that the rule book lacks"))?;
            if plot.structures().contains(&building) {
                return Err(PageFault::Invalid("a building that stands twice on a field"));
            }
            plot.build(building);
        }
        plot.set_price(price);
        if let Some(since) = intact_since {
            if since > version {
                return Err(PageFault::Invalid("an offer of a version that the field has not reached"));
            }
            plot.set_intact_since(since);
        }
        Ok(plot)
    }
}
