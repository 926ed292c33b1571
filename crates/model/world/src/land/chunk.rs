//! The touched fields of one chunk, and who owns them.
//!
//! Invariants: plots are sorted by offset, one per offset; an owner's count is the number of its plots here, and a row
//! with count 0 is free to be used again; no name has two rows in use.

use super::{
    cheers::CheerSet,
    documents::DocumentSet,
    page::{ChunkPage, Page, PageFault, PlotPages},
    plot::{OwnerIndex, Plot},
    residency::BTREE_OVERHEAD,
};
use crate::{
    Banner, BuildingId, CharacterId, ChunkId, CropView, FieldId, FieldView, PlayerName, Rect, RuleBook, Terrain,
    TerrainMap, grid::CHUNK, rules::mechanics::Aura,
};
use std::cell::Cell;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(super) struct Chunk {
    plots: Vec<Plot>,
    owners: Vec<Owner>,
    /// Boxed, because most chunks have none.
    cheers: Option<Box<CheerSet>>,
    documents: Option<Box<DocumentSet>>,
    /// The reference bit for [`super::Land::evict_cold`]: whether the chunk was used since the clock hand last passed it.
    used: Cell<bool>,
    /// The size with which the chunk is counted in the cache.
    counted_bytes: usize,
}

#[derive(Clone, Debug)]
struct Owner {
    name: PlayerName,
    plots: u16,
}

/// The distance between two fields of a chunk, where a diagonal step counts as one.
pub(super) fn distance(one: u16, other: u16) -> u32 {
    let (one, other) = (u32::from(one), u32::from(other));
    (one % CHUNK).abs_diff(other % CHUNK).max((one / CHUNK).abs_diff(other / CHUNK))
}

/// Makes room for one more element in a list about a chunk's fields. A list that outgrows its first allocation gets room for a small
/// farm at once. The next checkpoint releases what stays unused.
pub(super) fn reserve_one<T>(list: &mut Vec<T>) {
    const FIRST: usize = 4;
    const SMALL_FARM: usize = 32;
    if list.len() == FIRST {
        list.reserve(SMALL_FARM - FIRST);
    }
}

impl Chunk {
    pub(super) fn plot(&self, offset: u16) -> Option<&Plot> {
        self.find(offset).ok().map(|at| &self.plots[at])
    }

    pub(super) fn plot_mut(&mut self, offset: u16) -> Option<&mut Plot> {
        self.find(offset).ok().map(|at| &mut self.plots[at])
    }

    /// The plot at `offset` if `player` owns it; otherwise its owner.
    pub(super) fn plot_of(&self, offset: u16, player: &PlayerName) -> Result<&Plot, Option<PlayerName>> {
        self.index_of(offset, player).map(|index| &self.plots[index])
    }

    /// Like [`Chunk::plot_of`], but returns an index, with which the plot can be read and then changed without another search.
    #[inline]
    pub(super) fn index_of(&self, offset: u16, player: &PlayerName) -> Result<usize, Option<PlayerName>> {
        let index = self.find(offset).map_err(|_| None)?;
        let owner = self.owner_of(&self.plots[index]);
        if owner.as_ref() == Some(player) { Ok(index) } else { Err(owner) }
    }

    pub(super) fn at(&self, index: usize) -> &Plot {
        &self.plots[index]
    }

    pub(super) fn at_mut(&mut self, index: usize) -> &mut Plot {
        &mut self.plots[index]
    }

    pub(super) fn owner(&self, offset: u16) -> Option<PlayerName> {
        self.plot(offset).and_then(|plot| self.owner_of(plot))
    }

    /// How many fields `player` has here.
    pub(super) fn fields_of(&self, player: &PlayerName) -> u32 {
        self.plots_of(player).into()
    }

    pub(super) fn plots_of(&self, player: &PlayerName) -> u16 {
        self.row_of(player).map_or(0, |row| self.owners[row].plots)
    }

    /// Whether `player` has at least `count` fields here.
    pub(super) fn has_at_least(&self, player: &PlayerName, count: usize) -> bool {
        self.plots.len() >= count && usize::from(self.plots_of(player)) >= count
    }

    /// The offset and the owner of each field that has this building.
    pub(super) fn sites_of(&self, building: BuildingId) -> impl Iterator<Item = (u16, PlayerName)> {
        let sites = self.plots.iter().filter(move |plot| plot.structures().contains(&building));
        sites.filter_map(|plot| Some((plot.offset(), self.owner_of(plot)?)))
    }

    /// The kinds of buildings on other fields whose auras cover the field at `offset`.
    pub(super) fn in_reach(&self, offset: u16, auras: &BTreeMap<BuildingId, Aura>) -> Vec<BuildingId> {
        let Some(reach) = auras.values().map(|aura| u32::from(aura.radius) * (CHUNK + 1)).max() else {
            return Vec::new();
        };
        let first = self.plots.partition_point(|plot| u32::from(plot.offset()) + reach < u32::from(offset));
        let near = self.plots[first..].iter().take_while(|plot| u32::from(plot.offset()) <= u32::from(offset) + reach);
        let mut kinds = Vec::new();
        for plot in near.filter(|plot| plot.offset() != offset) {
            for building in plot.structures() {
                let covers =
                    auras.get(building).is_some_and(|aura| distance(plot.offset(), offset) <= aura.radius.into());
                if covers && !kinds.contains(building) {
                    kinds.push(*building);
                }
            }
        }
        kinds
    }

    /// Gives the free field at `offset`, whose terrain is `terrain`, to `player`.
    pub(super) fn occupy(
        &mut self,
        offset: u16,
        terrain: Terrain,
        player: &PlayerName,
        character: CharacterId,
    ) -> &mut Plot {
        let row = self.row_for(player);
        let at = match self.find(offset) {
            Ok(at) => at,
            Err(at) => {
                reserve_one(&mut self.plots);
                self.plots.insert(at, Plot::with_version(offset, 0));
                at
            }
        };
        let plot = &mut self.plots[at];
        assert!(plot.owner().is_none(), "only free land is given away");
        plot.terrain(|| terrain);
        plot.occupy(row, character);
        self.owners[usize::from(row)].plots += 1;
        plot
    }

    /// Gives the owned field at `offset` to `player`, with everything on it.
    pub(super) fn hand_over(&mut self, offset: u16, player: &PlayerName) -> &mut Plot {
        let row = self.row_for(player);
        let at = self.find(offset).expect("only owned land is handed over");
        let plot = &mut self.plots[at];
        let before = plot.owner().expect("only owned land is handed over");
        plot.hand_over(row);
        self.owners[usize::from(before)].plots -= 1;
        self.owners[usize::from(row)].plots += 1;
        plot
    }

    /// Takes the field at `offset` from its owner, with everything on it.
    pub(super) fn vacate(&mut self, offset: u16) -> &mut Plot {
        let at = self.find(offset).expect("only owned land is given up");
        let plot = &mut self.plots[at];
        let row = plot.owner().expect("only owned land is given up");
        self.owners[usize::from(row)].plots -= 1;
        plot.vacate();
        plot
    }

    /// The field at `offset` as players see it.
    pub(super) fn view(&self, field: FieldId, map: &TerrainMap) -> FieldView {
        match self.plot(field.offset()) {
            Some(plot) => self.view_of(plot, field, map),
            None => untouched(field, map.at(field)),
        }
    }

    /// The fields inside `rect` that have ever had an owner, by packed id.
    pub(super) fn views(&self, chunk: ChunkId, rect: Rect, map: &TerrainMap, into: &mut Vec<FieldView>) {
        for plot in &self.plots {
            let field = chunk.field(plot.offset()).expect("no plot lies off the grid");
            if rect.contains(field) {
                into.push(self.view_of(plot, field, map));
            }
        }
    }

    /// Calls `visit` with each owned field and its owner's banner.
    pub(super) fn owned(&self, chunk: ChunkId, mut visit: impl FnMut(FieldId, Banner)) {
        let banners: Vec<Banner> = self.owners.iter().map(|owner| Banner::of(&owner.name)).collect();
        for plot in &self.plots {
            if let Some(owner) = plot.owner() {
                visit(chunk.field(plot.offset()).expect("no plot lies off the grid"), banners[usize::from(owner)]);
            }
        }
    }

    pub(super) fn cheers(&self) -> Option<&CheerSet> {
        self.cheers.as_deref()
    }

    pub(super) fn cheers_mut(&mut self) -> &mut CheerSet {
        self.cheers.get_or_insert_default()
    }

    pub(super) fn documents(&self) -> Option<&DocumentSet> {
        self.documents.as_deref()
    }

    pub(super) fn documents_mut(&mut self) -> &mut DocumentSet {
        self.documents.get_or_insert_default()
    }

    /// The canonical page: it depends on the chunk's content, not on its history. `lists_owners`: see [`super::PageKey::Chunk`].
    pub(super) fn to_page(&self, lists_owners: bool, into: &mut Vec<u8>) {
        let mut owners = Vec::with_capacity(self.owners.len());
        // Row here -> row in the page, in the order in which the fields mention them.
        let mut rows = vec![None; self.owners.len()];
        for row in self.plots.iter().filter_map(Plot::owner).map(usize::from) {
            rows[row].get_or_insert_with(|| {
                owners.push((self.owners[row].name, self.owners[row].plots));
                OwnerIndex::try_from(owners.len() - 1).expect("at most one owner per field")
            });
        }
        let plots = PlotPages { plots: &self.plots, rows: &rows };
        if lists_owners {
            Page::encode_with_owners(into, &owners, &plots, self.cheers(), self.documents());
        } else {
            let names: Vec<PlayerName> = owners.iter().map(|(name, _)| *name).collect();
            Page::encode(into, &(names, plots));
        }
    }

    /// Decodes what [`Chunk::to_page`] wrote. Everything is checked again, since the page may come from a disk or a peer.
    pub(super) fn from_page(id: ChunkId, page: &[u8], rules: &RuleBook) -> Result<Self, PageFault> {
        let ChunkPage { owners, plots, cheers, documents } = Page::decode_chunk(page)?;
        cheers.iter().try_for_each(|cheers| cheers.check(id))?;
        let mut chunk = Self {
            plots: Vec::with_capacity(plots.len()),
            owners: Vec::with_capacity(owners.len()),
            cheers: cheers.map(Box::new),
            documents: documents.map(|documents| documents.check(Some(id))).transpose()?.map(Box::new),
            ..Self::default()
        };
        chunk.owners.extend(owners.iter().map(|(name, _)| Owner { name: *name, plots: 0 }));
        for record in plots {
            if id.field(record.offset).is_none() {
                return Err(PageFault::Invalid("a field off the grid"));
            }
            if chunk.plots.last().is_some_and(|last| last.offset() >= record.offset) {
                return Err(PageFault::Invalid("fields out of order"));
            }
            let plot = record.check(rules)?;
            if let Some(row) = plot.owner() {
                let owner = chunk.owners.get_mut(usize::from(row));
                owner.ok_or(PageFault::Invalid("an owner without a name"))?.plots += 1;
            }
            chunk.plots.push(plot);
        }
        let mut names: Vec<&PlayerName> = chunk.owners.iter().map(|owner| &owner.name).collect();
        names.sort_unstable();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(PageFault::Invalid("an owner listed twice"));
        }
        if chunk.owners.iter().any(|owner| owner.plots == 0) {
            return Err(PageFault::Invalid("an owner without a field"));
        }
        let mut listed = chunk.owners.iter().zip(&owners);
        if !listed.all(|(owner, (_, fields))| fields.is_none_or(|fields| fields == owner.plots)) {
            return Err(PageFault::Invalid("owners with other numbers of fields than it lists"));
        }
        Ok(chunk)
    }

    /// The highest version of any field.
    pub(super) fn highest_version(&self) -> u32 {
        self.plots.iter().map(Plot::version).max().unwrap_or(0)
    }

    /// The owners, and how many fields each has.
    pub(super) fn owners(&self) -> impl Iterator<Item = (&PlayerName, u16)> {
        self.owners.iter().filter(|owner| owner.plots > 0).map(|owner| (&owner.name, owner.plots))
    }

    /// Sets the reference bit.
    pub(super) fn touch(&self) {
        self.used.set(true);
    }

    /// Clears the reference bit, and returns its old value.
    pub(super) fn take_used(&self) -> bool {
        self.used.replace(false)
    }

    /// The chunk's size at the last [`Chunk::recount`]; 0 before the first.
    pub(super) fn counted_bytes(&self) -> usize {
        self.counted_bytes
    }

    /// Releases spare capacity, which adds up over a million chunks, and returns the new size.
    pub(super) fn recount(&mut self) -> usize {
        self.plots.shrink_to_fit();
        self.owners.shrink_to_fit();
        self.counted_bytes = self.bytes();
        self.counted_bytes
    }

    /// The memory that the chunk takes in the land's map and on the heap, in bytes.
    pub(super) fn bytes(&self) -> usize {
        size_of::<(ChunkId, Self)>() * 4 / 3
            + BTREE_OVERHEAD
            + self.plots.capacity() * size_of::<Plot>()
            + self.owners.capacity() * size_of::<Owner>()
            + self.plots.iter().map(Plot::heap_bytes).sum::<usize>()
            + self.cheers().map_or(0, CheerSet::bytes)
            + self.documents().map_or(0, DocumentSet::bytes)
    }

    fn find(&self, offset: u16) -> Result<usize, usize> {
        self.plots.binary_search_by_key(&offset, Plot::offset)
    }

    fn owner_of(&self, plot: &Plot) -> Option<PlayerName> {
        plot.owner().map(|row| self.owners[usize::from(row)].name)
    }

    /// The row in use for `player`. (A free row may still carry the name of its last owner.)
    fn row_of(&self, player: &PlayerName) -> Option<usize> {
        self.owners.iter().position(|owner| owner.plots > 0 && owner.name == *player)
    }

    /// The row for `player`, which is added if there is none.
    fn row_for(&mut self, player: &PlayerName) -> OwnerIndex {
        let mut row = None;
        for (at, owner) in self.owners.iter().enumerate() {
            if owner.plots == 0 {
                row.get_or_insert(at);
            } else if owner.name == *player {
                row = Some(at);
                break;
            }
        }

        let row = row.unwrap_or_else(|| {
            reserve_one(&mut self.owners);
            self.owners.push(Owner { name: *player, plots: 0 });
            self.owners.len() - 1
        });
        self.owners[row].name = *player;
        OwnerIndex::try_from(row).expect("at most one owner per field, and 4,096 fields")
    }

    fn view_of(&self, plot: &Plot, field: FieldId, map: &TerrainMap) -> FieldView {
        let owner = self.owner_of(plot);
        let crop = plot.sown().map(|sown| CropView { crop: sown.crop, planted: sown.planted, ripe: sown.ripe() });
        FieldView {
            field,
            terrain: plot.terrain(|| map.at(field)),
            character: owner.map(|_| plot.character()),
            owner,
            crop,
            structures: plot.structures().to_vec(),
            price: plot.price(),
            version: plot.version(),
        }
    }
}

/// A field that was never touched.
pub(super) fn untouched(field: FieldId, terrain: Terrain) -> FieldView {
    FieldView {
        field,
        terrain,
        owner: None,
        character: None,
        crop: None,
        structures: Vec::new(),
        price: None,
        version: 0,
    }
}
