//! Banners: the eight groups that players fall into on a map zoomed out too far to show names.
//!
//! A banner is a function of the name, so it is never sent with a field. How a banner looks is up to the client.

use crate::{Deed, PlayerName};
use serde::{Deserialize, Serialize};
use std::ops::{Add, AddAssign};

/// One of [`Banner::COUNT`] banners.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Banner(u8);

impl Banner {
    /// How many banners there are.
    pub const COUNT: usize = 8;

    /// The banner of a player: FNV-1a (Fowler, Noll, Vo; 32 bits) over the name's UTF-8, folded to three bits. Ports are tested against
    /// `game-client/packages/sdk/vectors/banners.json`.
    pub fn of(player: &PlayerName) -> Self {
        let hash = player
            .as_bytes()
            .iter()
            .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
        let folded = (hash ^ (hash >> 16)) & 7;
        Self(u8::try_from(folded).expect("three bits"))
    }

    /// The banner's number, from 0.
    pub fn index(self) -> usize {
        self.0.into()
    }
}

/// How many fields of some land belong to players of each banner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Census(pub [u32; Banner::COUNT]);

impl Census {
    /// The census of land that nobody owns.
    pub const NOBODY: Self = Self([0; Banner::COUNT]);

    /// How many fields have an owner.
    pub fn sum(&self) -> u32 {
        self.0.iter().fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// Counts a field that has changed owners.
    pub fn shift(&mut self, shift: Shift) {
        if let Some(banner) = shift.from {
            self.leave(banner);
        }
        if let Some(banner) = shift.to {
            self.enter(banner);
        }
    }

    /// Adds one field.
    pub fn enter(&mut self, banner: Banner) {
        self.0[banner.index()] = self.0[banner.index()].saturating_add(1);
    }

    /// Removes one field.
    pub fn leave(&mut self, banner: Banner) {
        self.0[banner.index()] = self.0[banner.index()].saturating_sub(1);
    }
}

/// A field has changed owners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shift {
    /// The banner of the player who owned the field before; `None` if it was free.
    pub from: Option<Banner>,
    /// The banner of the player who owns the field now; `None` if it is free.
    pub to: Option<Banner>,
}

impl Shift {
    /// How a deed of `player` changes the census, if `owner` owns the field afterwards.
    pub fn of(deed: impl Into<Deed>, player: &PlayerName, owner: Option<&PlayerName>) -> Option<Self> {
        match deed.into() {
            Deed::Claimed => Self::between(None, owner),
            // A neighbour may have done it.
            Deed::Tended => None,
            _ => Self::between(Some(player), owner),
        }
    }

    /// The change from one owner to the next; `None` if they are the same.
    pub fn between(before: Option<&PlayerName>, after: Option<&PlayerName>) -> Option<Self> {
        (before != after).then(|| Self { from: before.map(Banner::of), to: after.map(Banner::of) })
    }
}

impl Add for Census {
    type Output = Self;

    fn add(mut self, other: Self) -> Self {
        self += other;
        self
    }
}

impl AddAssign for Census {
    fn add_assign(&mut self, other: Self) {
        for (count, more) in self.0.iter_mut().zip(other.0) {
            *count = count.saturating_add(more);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn banner(name: &str) -> usize {
        Banner::of(&name.parse().unwrap()).index()
    }

    #[test]
    fn a_name_has_the_banner_that_it_always_had() {
        // FNV-1a of "a" is 0xe40c292c by its authors' own vectors, and 0xe40c ^ 0x292c ends in 0b000.
        assert_eq!(banner("a"), 0);
        assert_eq!(["scrat", "sid", "manny", "diego"].map(banner), [5, 7, 5, 0]);
    }

    #[test]
    fn players_are_spread_evenly_over_the_banners() {
        let mut census = Census::NOBODY;
        for nth in 0..8_000 {
            census.enter(Banner::of(&format!("bot-{nth}").parse().unwrap()));
        }
        assert_eq!(census.sum(), 8_000);
        assert!(census.0.iter().all(|count| (900..1_100).contains(count)), "{census:?}");
    }

    #[test]
    fn a_field_that_keeps_its_owner_shifts_nothing() {
        let [scrat, sid] = ["scrat", "sid"].map(|name| name.parse::<PlayerName>().unwrap());
        let (mine, his) = (Some(Banner::of(&scrat)), Some(Banner::of(&sid)));
        assert_eq!(Shift::of(Deed::Claimed, &scrat, Some(&scrat)), Some(Shift { from: None, to: mine }));
        assert_eq!(Shift::of(Deed::Abandoned, &scrat, None), Some(Shift { from: mine, to: None }));
        assert_eq!(Shift::of(Deed::Planted, &scrat, Some(&scrat)), None);
        assert_eq!(Shift::of(Deed::Offered, &scrat, Some(&sid)), Some(Shift { from: mine, to: his }));
    }

    #[test]
    fn a_census_counts_who_enters_and_leaves_and_adds_up() {
        let (scrat, sid) = (Banner::of(&"scrat".parse().unwrap()), Banner::of(&"sid".parse().unwrap()));
        let mut census = Census::NOBODY;
        census.enter(scrat);
        census.enter(sid);
        census.enter(sid);
        census.leave(scrat);
        assert_eq!((census.sum(), census.0[sid.index()]), (2, 2));
        assert_eq!((census + census).sum(), 4);
        census.leave(scrat);
        assert_eq!(census.sum(), 2, "counts saturate at zero");
    }
}
