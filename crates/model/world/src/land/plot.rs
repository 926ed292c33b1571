//! One field that has or once had an owner, in 32 bytes: a node holds millions of them.
//!
//! Invariants: the version only ever grows; a field without an owner has neither crop, structures nor price.

use super::page::Sown;
use crate::{Acorns, BuildingId, CharacterId, CropId, Millis, PlayerName, Terrain};
use std::cell::Cell;

/// A row of the chunk's table of owners.
pub(super) type OwnerIndex = u16;
const NOBODY: OwnerIndex = OwnerIndex::MAX;

#[derive(Clone, Debug)]
pub(super) struct Plot {
    planted: Millis,
    /// The properties that only few fields have.
    extras: Option<Box<Extras>>,
    ripens_after_ms: u32,
    version: u32,
    offset: u16,
    owner: OwnerIndex,
    crop: CropId,
    growth: Growth,
    character: CharacterId,
    /// Filled in when it is first asked for: the terrain follows from the seed, but takes a while to compute.
    terrain: Cell<Option<Terrain>>,
}

/// The state of the crop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Growth {
    Bare,
    Sown,
    Tended,
}

const _: () = assert!(size_of::<Plot>() == 32, "millions of these are in memory");

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Extras {
    structures: Vec<BuildingId>,
    price: Option<Acorns>,
    /// See [`Plot::intact_since`].
    intact_since: Option<u32>,
    /// The neighbour who has tended the crop.
    helper: Option<Box<PlayerName>>,
}

impl Plot {
    /// Land without an owner that has seen `version` changes.
    pub(super) fn with_version(offset: u16, version: u32) -> Self {
        Self {
            planted: Millis(0),
            extras: None,
            ripens_after_ms: 0,
            version,
            offset,
            owner: NOBODY,
            crop: CropId(0),
            growth: Growth::Bare,
            character: CharacterId(0),
            terrain: Cell::new(None),
        }
    }

    pub(super) fn offset(&self) -> u16 {
        self.offset
    }

    pub(super) fn version(&self) -> u32 {
        self.version
    }

    /// Counts one more change, and skips the versions up to `floor`. (From the 2^32nd on, a change can no longer be told from the one
    /// before.)
    pub(super) fn touch(&mut self, floor: u32) {
        self.version = self.version.max(floor).saturating_add(1);
    }

    pub(super) fn owner(&self) -> Option<OwnerIndex> {
        (self.owner != NOBODY).then_some(self.owner)
    }

    pub(super) fn character(&self) -> CharacterId {
        self.character
    }

    pub(super) fn occupy(&mut self, owner: OwnerIndex, character: CharacterId) {
        assert!(owner != NOBODY, "a chunk has fewer owners than fields");
        (self.owner, self.character) = (owner, character);
    }

    /// Gives an owned field to another owner, with everything on it.
    pub(super) fn hand_over(&mut self, owner: OwnerIndex) {
        self.occupy(owner, self.character);
        self.note_loss();
    }

    /// Clears everything but the version.
    pub(super) fn vacate(&mut self) {
        let terrain = self.terrain.clone();
        *self = Self { terrain, ..Self::with_version(self.offset, self.version) };
    }

    /// What the field is made of. Calls `find` the first time only.
    pub(super) fn terrain(&self, find: impl FnOnce() -> Terrain) -> Terrain {
        self.terrain.get().unwrap_or_else(|| {
            let terrain = find();
            self.terrain.set(Some(terrain));
            terrain
        })
    }

    pub(super) fn sown(&self) -> Option<Sown> {
        let (crop, planted, ripens_after_ms) = (self.crop, self.planted, self.ripens_after_ms);
        let tended = self.growth == Growth::Tended;
        (self.growth != Growth::Bare).then_some(Sown { crop, planted, ripens_after_ms, tended })
    }

    pub(super) fn sow(&mut self, sown: Sown) {
        self.growth = if sown.tended { Growth::Tended } else { Growth::Sown };
        (self.crop, self.planted, self.ripens_after_ms) = (sown.crop, sown.planted, sown.ripens_after_ms);
    }

    pub(super) fn clear_crop(&mut self) {
        self.growth = Growth::Bare;
        (self.crop, self.planted, self.ripens_after_ms) = (CropId(0), Millis(0), 0);
        if let Some(extras) = &mut self.extras {
            extras.helper = None;
        }
        self.note_loss();
    }

    /// The neighbour who has tended the crop.
    pub(super) fn helper(&self) -> Option<PlayerName> {
        self.extras.as_ref()?.helper.as_deref().copied()
    }

    pub(super) fn set_helper(&mut self, helper: PlayerName) {
        self.extras.get_or_insert_default().helper = Some(Box::new(helper));
    }

    /// The buildings, in the order they were built.
    pub(super) fn structures(&self) -> &[BuildingId] {
        self.extras.as_ref().map_or(&[], |extras| &extras.structures)
    }

    pub(super) fn build(&mut self, building: BuildingId) {
        let structures = &mut self.extras.get_or_insert_default().structures;
        structures.reserve_exact(1);
        structures.push(building);
    }

    pub(super) fn price(&self) -> Option<Acorns> {
        self.extras.as_ref().and_then(|extras| extras.price)
    }

    pub(super) fn set_price(&mut self, price: Option<Acorns>) {
        if price.is_some() || self.extras.is_some() {
            self.extras.get_or_insert_default().price = price;
        }
        self.drop_empty_extras();
    }

    /// A version since which the field has lost nothing and kept its owner. Only fields that were offered in a trade track one.
    pub(super) fn intact_since(&self) -> Option<u32> {
        self.extras.as_ref().and_then(|extras| extras.intact_since)
    }

    pub(super) fn set_intact_since(&mut self, version: u32) {
        self.extras.get_or_insert_default().intact_since = Some(version);
    }

    /// Whether the field has lost nothing and kept its owner since `version`.
    pub(super) fn is_intact_since(&self, version: u32) -> bool {
        self.version == version || self.intact_since().is_some_and(|since| since <= version)
    }

    /// Invalidates every offer of the field. Whatever takes something from a field, or changes its owner, must call this.
    fn note_loss(&mut self) {
        if let Some(extras) = &mut self.extras {
            extras.intact_since = None;
            self.drop_empty_extras();
        }
    }

    fn drop_empty_extras(&mut self) {
        if self.extras.as_deref().is_some_and(|extras| *extras == Extras::default()) {
            self.extras = None;
        }
    }

    /// Bytes beyond the 32.
    pub(super) fn heap_bytes(&self) -> usize {
        let helper = |extras: &Extras| extras.helper.as_ref().map_or(0, |_| size_of::<PlayerName>());
        self.extras.as_ref().map_or(0, |extras| size_of::<Extras>() + extras.structures.capacity() + helper(extras))
    }
}
