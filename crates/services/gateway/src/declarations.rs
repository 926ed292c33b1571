//! Finds the collection or the channel that a client names.

use crate::protocol::problem::{Kind, Problem};
use world::channel::ChannelKind;
use world::rules::channels::ChannelRules;
use world::rules::logic::HolderKind;
use world::{CollectionName, RuleBook};

/// The collection of this name on this kind of holder, or a problem that lists the known ones.
pub fn known_collection(rules: &RuleBook, kind: HolderKind, name: &str) -> Result<CollectionName, Problem> {
    let known = || rules.mechanics.logic.collections.iter().filter(|it| it.on == kind).map(|it| it.name);
    known().find(|known| known.as_str() == name).ok_or_else(|| {
        let detail = format!("this world has no collection {name:?} on {}s", kind.word());
        Problem::new(Kind::UnknownEntry, detail).with("known", known().map(String::from).collect())
    })
}

/// The channel of this name on this kind of holder, or a problem that lists the known ones.
pub fn known_channel(rules: &RuleBook, kind: ChannelKind, name: &str) -> Result<ChannelRules, Problem> {
    let known = || rules.mechanics.logic.channels.iter().filter(|it| it.on == kind);
    known().find(|known| known.name.as_str() == name).copied().ok_or_else(|| {
        let detail = format!("this world has no channel {name:?} on {}s", kind.word());
        Problem::new(Kind::UnknownEntry, detail).with("known", known().map(|it| it.name.to_string()).collect())
    })
}
