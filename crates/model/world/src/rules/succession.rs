//! Updating the rules of a running world: whether a new rule book is compatible, and how it differs.

use super::{Effects, RuleBook};
use crate::{ChannelName, CollectionName, EntryKind, RankingName};
use std::collections::{BTreeMap, BTreeSet};

pub use primitives::Difference;

/// Why a rule book cannot replace the one in force.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotASuccessor {
    /// The version has not increased.
    #[error("the world has version {now} of its rules, and this is version {next}: {}", match now.checked_add(1) { Some(next) => format!("write `version = {next}`"), None => "there is no higher one, so the rules of this world are final".to_owned() })]
    Version {
        /// The version in force.
        now: u32,
        /// The version of the book.
        next: u32,
    },
    /// An entry was moved or removed, although fields refer to entries by position.
    #[error("{kind} number {} is '{now}' in the running world and {}: keep all entries in their order, and add new ones at the end", at + 1, match next { Some(next) => format!("'{next}' here"), None => "missing here".to_owned() })]
    Moved {
        /// The table.
        kind: EntryKind,
        /// The position in it, from 0.
        at: usize,
        /// The name of the entry in force.
        now: String,
        /// The name of the entry in the book, if there is one.
        next: Option<String>,
    },
    /// A collection has changed in a way that its documents do not allow.
    #[error("the collection '{name}' {why}")]
    Collection {
        /// Its name.
        name: CollectionName,
        /// What is wrong.
        why: &'static str,
    },
    /// A channel has changed in a way that its lines do not allow.
    #[error("the channel '{name}' {why}")]
    Channel {
        /// Its name.
        name: ChannelName,
        /// What is wrong.
        why: &'static str,
    },
    /// A ranking would count something else.
    #[error(
        "the ranking '{0}' cannot change `collection` or `member`, because it has gains: give the new one another name"
    )]
    Ranking(RankingName),
}

impl primitives::Edition for RuleBook {
    type Error = NotASuccessor;

    fn check_successor(&self, next: &Self) -> Result<(), NotASuccessor> {
        self.check_successor(next)
    }

    fn since(&self) -> crate::FeatureLevel {
        self.since()
    }
}

fn differences(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<Difference> {
    let all: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let difference = |what: &String| {
        let (before, after) = (before.get(what).cloned(), after.get(what).cloned());
        (before != after).then(|| Difference { what: what.clone(), before, after })
    };
    all.into_iter().filter_map(difference).collect()
}

impl RuleBook {
    /// Checks that `next` can replace these rules.
    pub fn check_successor(&self, next: &Self) -> Result<(), NotASuccessor> {
        if next.version <= self.version {
            return Err(NotASuccessor::Version { now: self.version, next: next.version });
        }
        for ((kind, mine), (_, theirs)) in self.names().into_iter().zip(next.names()) {
            if let Some(at) = (0..mine.len()).find(|&at| theirs.get(at) != Some(&mine[at])) {
                let next = theirs.get(at).map(|name| (*name).to_owned());
                return Err(NotASuccessor::Moved { kind, at, now: mine[at].to_owned(), next });
            }
        }

        for collection in &self.mechanics.logic.collections {
            if let Some(why) = collection.conflict(next.mechanics.logic.collection(collection.name)) {
                return Err(NotASuccessor::Collection { name: collection.name, why });
            }
        }
        for channel in &self.mechanics.logic.channels {
            if let Some(why) = channel.conflict(next.mechanics.logic.channel(channel.name)) {
                return Err(NotASuccessor::Channel { name: channel.name, why });
            }
        }
        for ranking in &self.mechanics.logic.rankings {
            if next.mechanics.logic.ranking(ranking.name).is_some_and(|next| next != ranking) {
                return Err(NotASuccessor::Ranking(ranking.name));
            }
        }
        Ok(())
    }

    /// What `next` changes, by name.
    pub fn differences(&self, next: &Self) -> Vec<Difference> {
        differences(&self.flatten(), &next.flatten())
    }

    /// The names of characters, crops and buildings.
    fn names(&self) -> [(EntryKind, Vec<&str>); 3] {
        [
            (EntryKind::Character, self.characters.iter().map(|entry| entry.name.as_str()).collect()),
            (EntryKind::Crop, self.crops.iter().map(|entry| entry.name.as_str()).collect()),
            (EntryKind::Building, self.buildings.iter().map(|entry| entry.name.as_str()).collect()),
        ]
    }

    /// Every value in the book, as a file states it.
    fn flatten(&self) -> BTreeMap<String, String> {
        let Self {
            version,
            name,
            starting_acorns,
            fields_per_chunk,
            max_price,
            characters,
            crops,
            buildings,
            mechanics: _,
        } = self;
        let mut flatten = BTreeMap::new();
        let mut note = |what: String, value: String| _ = flatten.insert(what, value);
        note("rules.name".into(), name.clone());
        note("rules.version".into(), version.to_string());
        note("rules.starting_acorns".into(), starting_acorns.to_string());
        note("rules.fields_per_chunk".into(), fields_per_chunk.to_string());
        note("rules.max_price".into(), max_price.to_string());
        let effects = |effects: &Effects| {
            let Effects { harvest, ripening, tending } = effects;
            format!("harvest = {harvest}, ripening = {ripening}, tending = {tending}")
        };
        for entry in characters {
            let of = |key: &str| format!("characters.{}.{key}", entry.name);
            note(of("glyph"), entry.glyph.to_string());
            note(of("about"), entry.about.clone());
            note(of("effects"), effects(&entry.effects));
        }
        for entry in buildings {
            let of = |key: &str| format!("buildings.{}.{key}", entry.name);
            note(of("glyph"), entry.glyph.to_string());
            note(of("about"), entry.about.clone());
            note(of("effects"), effects(&entry.effects));
            note(of("costs"), entry.costs.to_string());
        }
        for entry in crops {
            let of = |key: &str| format!("crops.{}.{key}", entry.name);
            note(of("glyph"), entry.glyph.to_string());
            note(of("about"), entry.about.clone());
            note(of("ripens_after"), format!("{} s", entry.ripens_after_ms / 1_000));
            note(of("yields"), entry.yields.to_string());
            note(of("tending"), entry.tending.to_string());
            let terrains: Vec<&str> = entry.grows_on.iter().map(crate::Terrain::word).collect();
            note(of("grows_on"), terrains.join(", "));
        }
        flatten.extend(self.settings().into_iter().map(|it| (format!("{}.{}", it.owner, it.key), it.value)));
        flatten
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::tests::small;

    fn next() -> RuleBook {
        let rules = small().rules;
        RuleBook { version: rules.version + 1, ..rules }
    }

    #[test]
    fn a_later_edition_may_change_numbers_and_add_entries_at_the_end() {
        let now = small().rules;
        let mut next = next();
        next.crops[0].yields = crate::Acorns(99);
        let mut added = next.buildings[0].clone();
        added.name = "lighthouse".into();
        next.buildings.push(added);
        assert_eq!(now.check_successor(&next), Ok(()));
        let differences = now.differences(&next);
        let yields = format!("crops.{}.yields", now.crops[0].name);
        assert!(
            differences.iter().any(|difference| difference.what == yields && difference.after.as_deref() == Some("99"))
        );
        let new = |difference: &&Difference| difference.what.starts_with("buildings.lighthouse.");
        assert!(differences.iter().filter(new).all(|difference| difference.before.is_none()));
        assert_eq!(differences.iter().filter(new).count(), 4);
        assert_eq!(now.differences(&now), []);
    }

    #[test]
    fn an_edition_that_moves_or_drops_an_entry_or_has_no_later_version_is_refused() {
        let now = small().rules;
        assert!(matches!(now.check_successor(&now), Err(NotASuccessor::Version { .. })));
        let mut moved = next();
        moved.crops.swap(0, 1);
        let error = now.check_successor(&moved).unwrap_err();
        assert!(error.to_string().contains(&now.crops[0].name), "{error}");
        let mut dropped = next();
        dropped.characters.pop();
        assert!(matches!(now.check_successor(&dropped), Err(NotASuccessor::Moved { next: None, .. })));
    }
}
