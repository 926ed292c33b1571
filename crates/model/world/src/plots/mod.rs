//! The touched fields of one chunk, and who owns them.
//!
//! Invariants: plots are sorted by offset, one per offset; an owner's count is the number of its plots here, and a row
//! with count 0 is free to be used again; no name has two rows in use.

mod plot;

pub use plot::{OwnerIndex, Plot, Sown};

use crate::grid::CHUNK;
use crate::rules::mechanics::Aura;
use crate::{
    Banner, BuildingId, CharacterId, ChunkId, CropView, FieldId, FieldView, PlayerName, Rect, Terrain, TerrainMap,
};
use std::collections::BTreeMap;

/// The fields of one chunk that have or once had an owner.
#[derive(Clone, Debug, Default)]
pub struct Plots {
    plots: Vec<Plot>,
    owners: Vec<Owner>,
}

#[derive(Clone, Debug)]
struct Owner {
    name: PlayerName,
    plots: u16,
}

/// The distance between two fields of a chunk, where a diagonal step counts as one.
pub(crate) fn distance(one: u16, other: u16) -> u32 {
    let (one, other) = (u32::from(one), u32::from(other));
    (one % CHUNK).abs_diff(other % CHUNK).max((one / CHUNK).abs_diff(other / CHUNK))
}

/// Makes room for one more element in a list about a chunk's fields. A list that outgrows its first allocation gets room for a small
/// farm at once. [`Plots::shrink_to_fit`] releases what stays unused.
pub fn reserve_one<T>(list: &mut Vec<T>) {
    const FIRST: usize = 4;
    const SMALL_FARM: usize = 32;
    if list.len() == FIRST {
        list.reserve(SMALL_FARM - FIRST);
    }
}

/// Why plots and owners do not fit together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvalidPlots {
    /// The offsets do not ascend.
    OutOfOrder,
    /// A plot names a row that does not exist.
    UnknownOwner,
    /// A name has two rows.
    OwnerTwice,
    /// No plot names some row.
    OwnerWithoutPlot,
}

impl Plots {
    /// A chunk that was never touched.
    pub const UNTOUCHED: &Self = &Self { plots: Vec::new(), owners: Vec::new() };

    /// Assembles `plots`, whose owners are indices into `names`.
    pub fn new(names: impl Iterator<Item = PlayerName>, plots: Vec<Plot>) -> Result<Self, InvalidPlots> {
        if !plots.is_sorted_by(|one, next| one.offset() < next.offset()) {
            return Err(InvalidPlots::OutOfOrder);
        }

        let mut owners: Vec<Owner> = names.map(|name| Owner { name, plots: 0 }).collect();
        for row in plots.iter().filter_map(Plot::owner) {
            owners.get_mut(usize::from(row)).ok_or(InvalidPlots::UnknownOwner)?.plots += 1;
        }

        let mut names: Vec<&PlayerName> = owners.iter().map(|owner| &owner.name).collect();
        names.sort_unstable();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(InvalidPlots::OwnerTwice);
        }
        if owners.iter().any(|owner| owner.plots == 0) {
            return Err(InvalidPlots::OwnerWithoutPlot);
        }
        Ok(Self { plots, owners })
    }

    /// All plots, by offset.
    pub fn as_slice(&self) -> &[Plot] {
        &self.plots
    }

    /// The number of rows in the table of owners, free ones included.
    pub fn rows(&self) -> usize {
        self.owners.len()
    }

    /// The owner in a row, with the number of that owner's plots.
    #[inline]
    pub fn row(&self, row: OwnerIndex) -> (PlayerName, u16) {
        let Owner { name, plots } = self.owners[usize::from(row)];
        (name, plots)
    }

    /// The plot at `offset`, unless the field was never touched.
    #[inline]
    pub fn plot(&self, offset: u16) -> Option<&Plot> {
        self.find(offset).ok().map(|at| &self.plots[at])
    }

    /// The same, for a change that leaves its owner alone.
    #[inline]
    pub fn plot_mut(&mut self, offset: u16) -> Option<&mut Plot> {
        self.find(offset).ok().map(|at| &mut self.plots[at])
    }

    /// The plot at `offset` if `player` owns it; otherwise its owner.
    #[inline]
    pub(crate) fn plot_of(&self, offset: u16, player: &PlayerName) -> Result<&Plot, Option<PlayerName>> {
        self.index_of(offset, player).map(|index| &self.plots[index])
    }

    /// Like [`Plots::plot_of`], but returns an index, with which the plot can be read and then changed without another search.
    #[inline]
    pub(crate) fn index_of(&self, offset: u16, player: &PlayerName) -> Result<usize, Option<PlayerName>> {
        let index = self.find(offset).map_err(|_| None)?;
        let owner = self.owner_of(&self.plots[index]);
        if owner.as_ref() == Some(player) { Ok(index) } else { Err(owner) }
    }

    #[inline]
    pub(crate) fn at(&self, index: usize) -> &Plot {
        &self.plots[index]
    }

    #[inline]
    pub(crate) fn at_mut(&mut self, index: usize) -> &mut Plot {
        &mut self.plots[index]
    }

    /// The owner of the field at `offset`.
    #[inline]
    pub fn owner(&self, offset: u16) -> Option<PlayerName> {
        self.plot(offset).and_then(|plot| self.owner_of(plot))
    }

    /// How many fields `player` has here.
    #[inline]
    pub fn fields_of(&self, player: &PlayerName) -> u16 {
        self.row_of(player).map_or(0, |row| self.owners[row].plots)
    }

    /// Whether `player` has at least `count` fields here.
    #[inline]
    pub(crate) fn has_at_least(&self, player: &PlayerName, count: usize) -> bool {
        self.plots.len() >= count && usize::from(self.fields_of(player)) >= count
    }

    /// The offset and the owner of each field that has this building.
    pub fn sites_of(&self, building: BuildingId) -> impl Iterator<Item = (u16, PlayerName)> {
        let sites = self.plots.iter().filter(move |plot| plot.structures().contains(&building));
        sites.filter_map(|plot| Some((plot.offset(), self.owner_of(plot)?)))
    }

    /// The kinds of buildings on other fields whose auras cover the field at `offset`.
    pub(crate) fn in_reach(&self, offset: u16, auras: &BTreeMap<BuildingId, Aura>) -> Vec<BuildingId> {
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
    pub(crate) fn occupy(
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
    pub(crate) fn hand_over(&mut self, offset: u16, player: &PlayerName) -> &mut Plot {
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
    pub(crate) fn vacate(&mut self, offset: u16) -> &mut Plot {
        let at = self.find(offset).expect("only owned land is given up");
        let plot = &mut self.plots[at];
        let row = plot.owner().expect("only owned land is given up");
        self.owners[usize::from(row)].plots -= 1;
        plot.vacate();
        plot
    }

    /// The field at `offset` as players see it.
    #[inline]
    pub fn view(&self, field: FieldId, map: &TerrainMap) -> FieldView {
        match self.plot(field.offset()) {
            Some(plot) => self.view_of(plot, field, map),
            None => untouched(field, map.at(field)),
        }
    }

    /// The fields inside `rect` that have ever had an owner, by packed id.
    pub fn views(&self, chunk: ChunkId, rect: Rect, map: &TerrainMap, into: &mut Vec<FieldView>) {
        for plot in &self.plots {
            let field = chunk.field(plot.offset()).expect("no plot lies off the grid");
            if rect.contains(field) {
                into.push(self.view_of(plot, field, map));
            }
        }
    }

    /// Calls `visit` with each owned field and its owner's banner.
    pub fn owned(&self, chunk: ChunkId, mut visit: impl FnMut(FieldId, Banner)) {
        let banners: Vec<Banner> = self.owners.iter().map(|owner| Banner::of(&owner.name)).collect();
        for plot in &self.plots {
            if let Some(owner) = plot.owner() {
                visit(chunk.field(plot.offset()).expect("no plot lies off the grid"), banners[usize::from(owner)]);
            }
        }
    }

    /// The highest version of any field.
    pub fn highest_version(&self) -> u32 {
        self.plots.iter().map(Plot::version).max().unwrap_or(0)
    }

    /// The owners, and how many fields each has.
    pub fn owners(&self) -> impl Iterator<Item = (&PlayerName, u16)> {
        self.owners.iter().filter(|owner| owner.plots > 0).map(|owner| (&owner.name, owner.plots))
    }

    /// Releases spare capacity, which adds up over a million chunks.
    pub fn shrink_to_fit(&mut self) {
        self.plots.shrink_to_fit();
        self.owners.shrink_to_fit();
    }

    /// The memory on the heap, in bytes.
    pub fn heap_bytes(&self) -> usize {
        self.plots.capacity() * size_of::<Plot>()
            + self.owners.capacity() * size_of::<Owner>()
            + self.plots.iter().map(Plot::heap_bytes).sum::<usize>()
    }

    #[inline]
    fn find(&self, offset: u16) -> Result<usize, usize> {
        self.plots.binary_search_by_key(&offset, Plot::offset)
    }

    #[inline]
    fn owner_of(&self, plot: &Plot) -> Option<PlayerName> {
        plot.owner().map(|row| self.owners[usize::from(row)].name)
    }

    /// The row in use for `player`. (A free row may still carry the name of its last owner.)
    #[inline]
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
fn untouched(field: FieldId, terrain: Terrain) -> FieldView {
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
