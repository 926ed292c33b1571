//! Where a site's nodes stand.

use std::collections::BTreeSet;
use std::fmt;

pub type Region = &'static str;

/// The region of nodes that name none.
const LOCAL: Region = "local";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub region: Region,
    /// A node without one is a zone of its own.
    pub zone: Option<&'static str>,
}

/// As in `--node`.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.zone {
            Some(zone) => write!(f, "{},{zone}", self.region),
            None => f.write_str(self.region),
        }
    }
}

/// The number of zones of the nodes at these places.
pub fn count_zones(places: impl IntoIterator<Item = Place>) -> usize {
    let mut seen = BTreeSet::new();
    places.into_iter().filter(|place| place.zone.is_none() || seen.insert(*place)).count()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    /// Three nodes without labels.
    Plain,
    /// Four nodes in three zones, so that two voters could share a zone.
    Zones,
    /// Regions with three zones, two and one, on an emulated network.
    Regions,
}

impl Topology {
    pub fn of_seed(seed: u64) -> Self {
        match seed % 3 {
            0 => Self::Regions,
            1 => Self::Plain,
            _ => Self::Zones,
        }
    }

    /// The place of each founder.
    pub fn places(self) -> Vec<Place> {
        let at = |region, zone| Place { region, zone: Some(zone) };
        match self {
            Self::Plain => vec![Place { region: LOCAL, zone: None }; 3],
            Self::Zones => vec![at(LOCAL, "a"), at(LOCAL, "a"), at(LOCAL, "b"), at(LOCAL, "c")],
            Self::Regions => {
                vec![at("VA", "a"), at("VA", "b"), at("VA", "c"), at("IR", "a"), at("IR", "b"), at("TO", "a")]
            }
        }
    }

    pub fn regions(self) -> BTreeSet<Region> {
        self.places().into_iter().map(|place| place.region).collect()
    }
}
