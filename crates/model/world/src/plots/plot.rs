//! One field that has or once had an owner, in 32 bytes: a node holds millions of them.
//!
//! Invariants: the version only ever grows; a field without an owner has neither crop, structures nor price.

use crate::{Acorns, Boost, BuildingId, CharacterId, CropId, Millis, PlayerName, Terrain};
use std::cell::Cell;

/// A row of the chunk's table of owners.
pub type OwnerIndex = u16;
const NOBODY: OwnerIndex = OwnerIndex::MAX;

/// A field that has or once had an owner.
#[derive(Clone, Debug)]
pub struct Plot {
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

/// What grows on a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sown {
    /// The crop.
    pub crop: CropId,
    /// When it was sown.
    pub planted: Millis,
    /// The time from sowing to ripeness.
    pub ripens_after_ms: u32,
    /// Whether its owner has tended it.
    pub tended: bool,
}

impl Sown {
    #[inline]
    pub(crate) fn ripe(&self) -> Millis {
        self.planted.plus(self.ripens_after_ms.into())
    }

    /// The crop after `cut` has shortened the milliseconds that are left at `now`.
    #[inline]
    pub(crate) fn hastened(self, now: Millis, cut: impl FnOnce(u32) -> u32) -> Self {
        // Log time never runs backwards, but nothing here would break if it did.
        let passed = u32::try_from(now.0.saturating_sub(self.planted.0)).unwrap_or(u32::MAX).min(self.ripens_after_ms);
        Self { ripens_after_ms: passed + cut(self.ripens_after_ms - passed), ..self }
    }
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
    boost: Boost,
}

impl Plot {
    /// Land without an owner that has seen `version` changes.
    #[inline]
    pub fn with_version(offset: u16, version: u32) -> Self {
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

    /// The field's position in its chunk.
    #[inline]
    pub fn offset(&self) -> u16 {
        self.offset
    }

    /// The number of its changes.
    #[inline]
    pub fn version(&self) -> u32 {
        self.version
    }

    /// Counts one more change, and skips the versions up to `floor`. (From the 2^32nd on, a change can no longer be told from the one
    /// before.)
    #[inline]
    pub(crate) fn touch(&mut self, floor: u32) {
        self.version = self.version.max(floor).saturating_add(1);
    }

    /// The owner's row.
    #[inline]
    pub fn owner(&self) -> Option<OwnerIndex> {
        (self.owner != NOBODY).then_some(self.owner)
    }

    /// Who lives there, if it has an owner.
    #[inline]
    pub fn character(&self) -> CharacterId {
        self.character
    }

    /// Gives a free field to an owner.
    #[inline]
    pub fn occupy(&mut self, owner: OwnerIndex, character: CharacterId) {
        assert!(owner != NOBODY, "a chunk has fewer owners than fields");
        (self.owner, self.character) = (owner, character);
    }

    /// Gives an owned field to another owner, with everything on it.
    pub(crate) fn hand_over(&mut self, owner: OwnerIndex) {
        self.occupy(owner, self.character);
        self.note_loss();
    }

    /// Clears everything but the version.
    pub(crate) fn vacate(&mut self) {
        let terrain = self.terrain.clone();
        *self = Self { terrain, ..Self::with_version(self.offset, self.version) };
    }

    /// What the field is made of. Calls `find` the first time only.
    #[inline]
    pub(crate) fn terrain(&self, find: impl FnOnce() -> Terrain) -> Terrain {
        self.terrain.get().unwrap_or_else(|| {
            let terrain = find();
            self.terrain.set(Some(terrain));
            terrain
        })
    }

    /// What grows there.
    #[inline]
    pub fn sown(&self) -> Option<Sown> {
        let (crop, planted, ripens_after_ms) = (self.crop, self.planted, self.ripens_after_ms);
        let tended = self.growth == Growth::Tended;
        (self.growth != Growth::Bare).then_some(Sown { crop, planted, ripens_after_ms, tended })
    }

    /// Sets what grows there.
    #[inline]
    pub fn sow(&mut self, sown: Sown) {
        self.growth = if sown.tended { Growth::Tended } else { Growth::Sown };
        (self.crop, self.planted, self.ripens_after_ms) = (sown.crop, sown.planted, sown.ripens_after_ms);
    }

    #[inline]
    pub(crate) fn clear_crop(&mut self) {
        self.growth = Growth::Bare;
        (self.crop, self.planted, self.ripens_after_ms) = (CropId(0), Millis(0), 0);
        if let Some(extras) = &mut self.extras {
            extras.helper = None;
            extras.boost = Boost::default();
        }
        self.note_loss();
    }

    /// The neighbour who has tended the crop.
    #[inline]
    pub fn helper(&self) -> Option<PlayerName> {
        self.extras.as_ref()?.helper.as_deref().copied()
    }

    /// Records who has helped with the crop.
    pub fn set_helper(&mut self, helper: PlayerName) {
        self.extras.get_or_insert_default().helper = Some(Box::new(helper));
    }

    /// What changes have added to the crop.
    #[inline]
    pub fn boost(&self) -> Boost {
        self.extras.as_ref().map(|extras| extras.boost).unwrap_or_default()
    }

    /// Sets that.
    pub fn set_boost(&mut self, boost: Boost) {
        self.extras.get_or_insert_default().boost = boost;
    }

    /// The buildings, in the order they were built.
    #[inline]
    pub fn structures(&self) -> &[BuildingId] {
        self.extras.as_ref().map_or(&[], |extras| &extras.structures)
    }

    /// Adds a building.
    pub fn build(&mut self, building: BuildingId) {
        let structures = &mut self.extras.get_or_insert_default().structures;
        structures.reserve_exact(1);
        structures.push(building);
    }

    /// What the owner asks for it.
    #[inline]
    pub fn price(&self) -> Option<Acorns> {
        self.extras.as_ref().and_then(|extras| extras.price)
    }

    /// Puts it on the market, or takes it off.
    pub fn set_price(&mut self, price: Option<Acorns>) {
        if price.is_some() || self.extras.is_some() {
            self.extras.get_or_insert_default().price = price;
        }
        self.drop_empty_extras();
    }

    /// A version since which the field has lost nothing and kept its owner. Only fields that were offered in a trade track one.
    #[inline]
    pub fn intact_since(&self) -> Option<u32> {
        self.extras.as_ref().and_then(|extras| extras.intact_since)
    }

    /// Begins to track its losses.
    pub fn set_intact_since(&mut self, version: u32) {
        self.extras.get_or_insert_default().intact_since = Some(version);
    }

    /// Whether the field has lost nothing and kept its owner since `version`.
    #[inline]
    pub fn is_intact_since(&self, version: u32) -> bool {
        self.version == version || self.intact_since().is_some_and(|since| since <= version)
    }

    /// Invalidates every offer of the field. Whatever takes something from a field, or changes its owner, must call this.
    pub(crate) fn note_loss(&mut self) {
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
    pub(crate) fn heap_bytes(&self) -> usize {
        let helper = |extras: &Extras| extras.helper.as_ref().map_or(0, |_| size_of::<PlayerName>());
        self.extras.as_ref().map_or(0, |extras| size_of::<Extras>() + extras.structures.capacity() + helper(extras))
    }
}
