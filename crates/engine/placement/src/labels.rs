//! Finds the names of regions and zones that are probably typing errors.
//!
//! Names are compared exactly, so a second spelling makes a second failure domain, and a shard that seems to span two may lie in one. There
//! is no edit distance: `us-east-1a` and `us-east-1b` are meant to differ.

use crate::region::RegionName;
use std::collections::{BTreeMap, BTreeSet};

/// The limit of a Kubernetes label, from which zones are often taken.
const MAX_ZONE_BYTES: usize = 63;
/// The limit of a host name.
const MAX_MACHINE_BYTES: usize = 253;

/// What is wrong with a name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum LabelProblem {
    /// No policy can name this region.
    #[error("the region {0:?} is invalid, so no policy can name it (1 to 24 of A-Z, a-z, 0-9 and -)")]
    InvalidRegion(String),
    /// The zone has unusual characters, or is too long.
    #[error("the zone {0:?} is invalid (1 to {MAX_ZONE_BYTES} of A-Z, a-z, 0-9, -, _ and .)")]
    InvalidZone(String),
    /// Two names differ only in case or punctuation.
    #[error("{known:?} and {other:?} differ only in case or punctuation, but count as two {kind}s")]
    Lookalike {
        /// `region` or `zone`.
        kind: &'static str,
        /// The spelling that came first.
        known: String,
        /// The other spelling.
        other: String,
    },
}

impl LabelProblem {
    /// The suspect name.
    pub fn label(&self) -> &str {
        let (Self::InvalidRegion(label) | Self::InvalidZone(label) | Self::Lookalike { other: label, .. }) = self;
        label
    }
}

/// The problems among these pairs of region and zone. An empty zone names none.
pub fn problems<'a>(places: impl IntoIterator<Item = (&'a str, &'a str)>) -> BTreeSet<LabelProblem> {
    let mut problems = BTreeSet::new();
    let mut spellings = BTreeMap::new();
    let mut lookalike = |kind, within: &'a str, name: &'a str| {
        let known = *spellings.entry((kind, within, skeleton(name))).or_insert(name);
        (known != name).then(|| LabelProblem::Lookalike { kind, known: known.to_owned(), other: name.to_owned() })
    };

    for (region, zone) in places {
        problems.extend(lookalike("region", "", region));
        problems.extend(lookalike("zone", region, zone));
        if RegionName::new(region).is_err() {
            problems.insert(LabelProblem::InvalidRegion(region.to_owned()));
        }
        if zone.len() > MAX_ZONE_BYTES || !zone.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it)) {
            problems.insert(LabelProblem::InvalidZone(zone.to_owned()));
        }
    }
    problems
}

/// Checks the name of a machine, and returns it without surrounding spaces. An empty name names none.
pub fn machine_name(text: &str) -> Result<String, String> {
    let name = text.trim();
    if name.len() > MAX_MACHINE_BYTES || !name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it)) {
        return Err(format!("the machine {name:?} is invalid (1 to {MAX_MACHINE_BYTES} of A-Z, a-z, 0-9, -, _ and .)"));
    }
    // As with host names, case makes no second machine.
    Ok(name.to_ascii_lowercase())
}

/// The letters and digits of a name, in lower case. Numbers stay apart, because `r1-12` is not `r11-2`.
pub(crate) fn skeleton(name: &str) -> String {
    let mut skeleton = String::new();
    for word in name.split(|it: char| !it.is_alphanumeric()) {
        if skeleton.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            skeleton.push('-');
        }
        skeleton.push_str(&word.to_lowercase());
    }
    skeleton
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suspects(places: &[(&str, &str)]) -> Vec<String> {
        problems(places.iter().copied()).iter().map(|problem| problem.label().to_owned()).collect()
    }

    #[test]
    fn a_second_spelling_and_an_invalid_name_are_suspect() {
        assert_eq!(suspects(&[("VA", "east-1a"), ("VA", "EAST-1A"), ("VA", "east_1a")]), ["EAST-1A", "east_1a"]);
        assert_eq!(suspects(&[("VA", ""), ("va", "")]), ["va"]);
        assert_eq!(suspects(&[("eu west", "$(ZONE)")]), ["eu west", "$(ZONE)"]);
    }

    #[test]
    fn neighbouring_zones_and_equal_zones_of_two_regions_are_not_suspect() {
        let places = [("VA", "1a"), ("VA", "1b"), ("IR", "1A"), ("IR", ""), ("IR", "r1-12"), ("IR", "r11-2")];
        assert!(suspects(&places).is_empty());
    }
}
