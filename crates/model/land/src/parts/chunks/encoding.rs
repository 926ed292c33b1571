//! The page of a chunk, in all its formats.

use super::cheers::CheerSet;
use crate::page;
use crate::page::{FORMAT_PLAIN, PageFault, decode_exact};
use crate::parts::documents::DocumentSet;
use serde::{Deserialize, Serialize, Serializer};
use world::plots::{OwnerIndex, Plot, Sown};
use world::{Acorns, Boost, BuildingId, CharacterId, CropId, Millis, PlayerName, RuleBook};

/// The format byte of a chunk's page that lists its owners. It is followed by the list's length (4 bytes, big-endian), the list and the
/// fields.
const FORMAT_WITH_OWNERS: u8 = 2;
/// Like [`FORMAT_WITH_OWNERS`], with a pair of the fields and the cheers in place of the fields. From feature level 3 on.
const FORMAT_WITH_CHEERS: u8 = 3;
/// Like [`FORMAT_WITH_OWNERS`], with the fields, the cheers if there are any, and the documents. From feature level 4 on.
const FORMAT_WITH_DOCUMENTS: u8 = 4;
const OWNERS_OFFSET: usize = 5;

/// Players, and how many fields each has.
pub type Owners = Vec<(PlayerName, u16)>;

/// A chunk's page in any format.
pub struct ChunkPage {
    /// Each with its number of fields, if the page lists that.
    pub owners: Vec<(PlayerName, Option<u16>)>,
    pub plots: Vec<PlotPage>,
    pub cheers: Option<CheerSet>,
    pub documents: Option<DocumentSet>,
}

/// Appends the page of a chunk that lists its owners.
pub fn encode_with_owners(
    into: &mut Vec<u8>,
    owners: &Owners,
    plots: &impl Serialize,
    cheers: Option<&CheerSet>,
    documents: Option<&DocumentSet>,
) {
    let begin = into.len();
    into.extend_from_slice(&[0; OWNERS_OFFSET]);
    page::append(into, owners);
    let length = u32::try_from(into.len() - begin - OWNERS_OFFSET).expect("a chunk has at most 4,096 owners");
    into[begin + 1..begin + OWNERS_OFFSET].copy_from_slice(&length.to_be_bytes());

    let format = match (cheers, documents) {
        (_, Some(documents)) => {
            page::append(into, &(plots, cheers, documents));
            FORMAT_WITH_DOCUMENTS
        }
        (Some(cheers), None) => {
            page::append(into, &(plots, cheers));
            FORMAT_WITH_CHEERS
        }
        (None, None) => {
            page::append(into, plots);
            FORMAT_WITH_OWNERS
        }
    };
    into[begin] = format;
}

/// The prefix of a chunk's page up to the end of its owners; only the format byte if it lists none.
pub fn owner_prefix(page: &[u8]) -> &[u8] {
    let length = match page {
        [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, a, b, c, d, ..] => {
            OWNERS_OFFSET.saturating_add(u32::from_be_bytes([*a, *b, *c, *d]) as usize)
        }
        _ => 1,
    };
    &page[..length.min(page.len())]
}

/// A chunk's owners, according to the first part of its page; `None` if it does not list them.
pub fn owners(page: &[u8]) -> Result<Option<Owners>, PageFault> {
    match owner_prefix(page) {
        [FORMAT_PLAIN, ..] => Ok(None),
        [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, _, _, _, _, owners @ ..] => decode_exact(owners).map(Some),
        [FORMAT_WITH_OWNERS..=FORMAT_WITH_DOCUMENTS, ..] => Err(PageFault::Invalid("no owners")),
        other => Err(PageFault::Form(other.first().copied())),
    }
}

pub fn decode_chunk(page: &[u8]) -> Result<ChunkPage, PageFault> {
    let Some(owners) = owners(page)? else {
        let (names, plots): (Vec<PlayerName>, _) = page::decode(page)?;
        let owners = names.into_iter().map(|name| (name, None)).collect();
        return Ok(ChunkPage { owners, plots, cheers: None, documents: None });
    };

    let body = &page[owner_prefix(page).len()..];
    let (plots, cheers, documents) = match page[0] {
        FORMAT_WITH_DOCUMENTS => decode_exact(body).map(|(plots, cheers, set)| (plots, cheers, Some(set)))?,
        FORMAT_WITH_CHEERS => decode_exact(body).map(|(plots, cheers)| (plots, Some(cheers), None))?,
        _ => (decode_exact(body)?, None, None),
    };
    let owners = owners.into_iter().map(|(name, fields)| (name, Some(fields))).collect();
    Ok(ChunkPage { owners, plots, cheers, documents })
}

/// A [`Sown`] in a page, with the crop's helper and its boost.
#[derive(Deserialize)]
pub struct SownPage {
    crop: CropId,
    planted: Millis,
    ripens_after_ms: u32,
    tended: bool,
    #[serde(default)]
    helper: Option<PlayerName>,
    #[serde(default)]
    boost: Boost,
}

primitives::serialize_trailing!(SownPage as "SownPage" { crop, planted, ripens_after_ms, tended; helper, boost });

impl SownPage {
    pub fn new(Sown { crop, planted, ripens_after_ms, tended }: Sown, helper: Option<PlayerName>) -> Self {
        Self { crop, planted, ripens_after_ms, tended, helper, boost: Boost::default() }
    }
}

/// A plot in a page.
#[derive(Serialize, Deserialize)]
pub struct PlotPage {
    pub offset: u16,
    pub version: u32,
    pub owner: Option<(OwnerIndex, CharacterId)>,
    pub sown: Option<SownPage>,
    pub structures: Vec<BuildingId>,
    pub price: Option<Acorns>,
    /// Never set, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub intact_since: Option<u32>,
}

/// Serializes a chunk's plots one by one. Collecting them first would make copying dominate a checkpoint.
pub struct PlotPages<'a> {
    pub plots: &'a [Plot],
    /// The row that each owner has in the page.
    pub rows: &'a [Option<OwnerIndex>],
}

impl Serialize for PlotPages<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.plots.iter().map(|plot| PlotPage {
            offset: plot.offset(),
            version: plot.version(),
            owner: plot.owner().and_then(|row| Some((self.rows[usize::from(row)]?, plot.character()))),
            sown: plot.sown().map(|sown| SownPage { boost: plot.boost(), ..SownPage::new(sown, plot.helper()) }),
            structures: plot.structures().to_vec(),
            price: plot.price(),
            intact_since: plot.intact_since(),
        }))
    }
}

impl PlotPage {
    pub fn check(self, rules: &RuleBook) -> Result<Plot, PageFault> {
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
        if let Some(SownPage { crop, planted, ripens_after_ms, tended, helper, boost }) = sown {
            rules.crop(crop).ok_or(PageFault::Invalid("a crop that the rule book lacks"))?;
            plot.sow(Sown { crop, planted, ripens_after_ms, tended });
            if let Some(helper) = helper {
                plot.set_helper(helper);
            }
            if !boost.is_empty() {
                plot.set_boost(boost);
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
