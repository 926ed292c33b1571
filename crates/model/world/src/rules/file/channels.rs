//! The table `[[channels]]` of a world file.

use super::{Fault, fault, number};
use crate::CollectionName;
use crate::channel::{ChannelKind, ChannelName};
use crate::rules::channels::{
    ChannelAccess, ChannelRules, MAX_CHANNEL_BYTES, MAX_CHANNELS, MAX_KEPT_LINES, MAX_LINE_BYTES,
};
use crate::rules::duration;
use crate::rules::logic::{Access, GameLogic, HolderKind};
use serde::Deserialize;
use toml::Spanned;

const DEFAULT_MAX_AGE_H: u32 = 30 * 24;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ChannelRow {
    name: Spanned<ChannelName>,
    on: ChannelKind,
    read: Spanned<String>,
    post: Spanned<String>,
    readers: Option<Spanned<CollectionName>>,
    keep: Spanned<u64>,
    max_age: Option<Spanned<String>>,
    max_bytes: Spanned<u64>,
}

impl ChannelRow {
    /// The channel, if it fits beside the collections and the `earlier` channels.
    pub(super) fn check(&self, earlier: &GameLogic) -> Result<ChannelRules, Fault> {
        let name = *self.name.get_ref();
        if earlier.channel(name).is_some() {
            return Err(fault(&self.name, format!("two channels are called '{name}'")));
        }
        if earlier.channels.len() == MAX_CHANNELS {
            return Err(fault(
                &self.name,
                format!("'{name}' is one too many: a world has at most {MAX_CHANNELS} channels"),
            ));
        }

        let read = self.access("read", &self.read, ChannelAccess::read_word)?;
        let post = self.access("post", &self.post, ChannelAccess::word)?;
        let readers = self.readers([read, post].contains(&ChannelAccess::Readers), earlier)?;

        let keep = number("keep", &self.keep, 1, MAX_KEPT_LINES)?;
        let max_bytes = number("max_bytes", &self.max_bytes, 1, MAX_LINE_BYTES)?;
        let total = usize::from(keep) * max_bytes;
        if total > MAX_CHANNEL_BYTES {
            let problem = format!("{keep} lines of {max_bytes} bytes add up to {total}: at most {MAX_CHANNEL_BYTES}");
            return Err(fault(&self.max_bytes, problem));
        }
        let max_age_h = match &self.max_age {
            Some(given) => {
                duration::parse_hours(given.get_ref()).map_err(|why| fault(given, format!("max_age: {why}")))?
            }
            None => DEFAULT_MAX_AGE_H,
        };

        let max_bytes = u32::try_from(max_bytes).expect("a few kilobytes");
        Ok(ChannelRules { name, on: self.on, read, post, readers, keep, max_age_h, max_bytes })
    }

    fn access(
        &self,
        key: &str,
        given: &Spanned<String>,
        word: fn(ChannelAccess) -> &'static str,
    ) -> Result<ChannelAccess, Fault> {
        let of_holder = match self.on {
            ChannelKind::Chunk => ChannelAccess::Landowners,
            ChannelKind::Key => ChannelAccess::Readers,
            ChannelKind::Player => ChannelAccess::Owner,
        };
        let allowed = [ChannelAccess::Anybody, of_holder, ChannelAccess::Service];

        allowed.into_iter().find(|access| word(*access) == given.get_ref()).ok_or_else(|| {
            let words = allowed.map(|access| format!("'{}'", word(access))).join(" or ");
            fault(given, format!("{key} = '{}' is refused on {}s: write {words}", given.get_ref(), self.on.word()))
        })
    }

    fn readers(&self, is_needed: bool, logic: &GameLogic) -> Result<Option<CollectionName>, Fault> {
        let given = match &self.readers {
            Some(given) if is_needed => given,
            Some(given) => {
                return Err(fault(given, "readers has no effect unless read or post is 'readers'".to_owned()));
            }
            None if is_needed => {
                let problem = "this channel needs `readers`: the collection on keys whose documents name them";
                return Err(fault(&self.name, problem.to_owned()));
            }
            None => return Ok(None),
        };

        let name = *given.get_ref();
        if !logic.collection_on(HolderKind::Key, name).is_ok_and(|collection| collection.read == Access::Readers) {
            return Err(fault(
                given,
                format!("readers = '{name}' must name a collection on keys with read = 'readers'"),
            ));
        }
        Ok(Some(name))
    }
}

#[cfg(test)]
mod tests {
    use crate::rules::tests::SMALL;
    use crate::{FeatureLevel, World};

    const MEMBERS: &str =
        "collections = [{ name = 'members', on = 'key', read = 'readers', write = 'service', max_bytes = 9 }]";

    fn parse(keys: &str) -> Result<World, String> {
        let text = format!("{MEMBERS}\nchannels = [{{ name = 'board', {keys} }}]\n{SMALL}");
        World::parse("w", &text).map_err(|error| error.problem)
    }

    #[test]
    fn a_channel_is_rendered_as_it_was_read_and_hidden_from_earlier_levels() {
        let world = parse("on = 'key', read = 'public', post = 'readers', readers = 'members', keep = 5, max_age = '36h', max_bytes = 9").unwrap();
        assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));

        assert_eq!(world.rules.since(), FeatureLevel::SIXTH);
        let mut earlier = world.rules.clone().for_level(FeatureLevel::FIFTH);
        assert_eq!(earlier.since(), FeatureLevel::FIFTH);
        earlier.version += 1;
        assert!(world.rules.check_successor(&earlier).unwrap_err().to_string().contains("may have lines"));
    }

    #[test]
    fn a_mistake_is_refused_with_what_to_write() {
        for (keys, expected) in [
            (
                "on = 'chunk', read = 'owner', post = 'anybody', keep = 5, max_bytes = 9",
                "'public' or 'landowners' or 'service'",
            ),
            (
                "on = 'player', read = 'owner', post = 'public', keep = 5, max_bytes = 9",
                "'anybody' or 'owner' or 'service'",
            ),
            ("on = 'key', read = 'readers', post = 'service', keep = 5, max_bytes = 9", "needs `readers`"),
            (
                "on = 'key', read = 'readers', post = 'service', readers = 'x', keep = 5, max_bytes = 9",
                "must name a collection",
            ),
            (
                "on = 'key', read = 'public', post = 'service', readers = 'members', keep = 5, max_bytes = 9",
                "no effect",
            ),
            ("on = 'key', read = 'public', post = 'service', keep = 0, max_bytes = 9", "1 to 1000"),
            ("on = 'key', read = 'public', post = 'service', keep = 1000, max_bytes = 4096", "at most 1048576"),
            (
                "on = 'key', read = 'public', post = 'service', keep = 5, max_age = '5m', max_bytes = 9",
                "whole number of hours",
            ),
        ] {
            let problem = parse(keys).unwrap_err();
            assert!(problem.contains(expected), "{keys}: {problem}");
        }
    }
}
