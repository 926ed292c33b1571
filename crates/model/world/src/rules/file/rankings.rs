//! The table `[[rankings]]` of a world file.

use super::{Fault, fault};
use crate::counters::MAX_MEMBER_BYTES;
use crate::rules::logic::{Access, GameLogic, HolderKind};
use crate::rules::rankings::{MAX_RANKINGS, RankingRules};
use crate::{CollectionName, RankingName};
use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RankingRow {
    name: Spanned<RankingName>,
    collection: Spanned<CollectionName>,
    member: Spanned<String>,
}

impl RankingRow {
    /// The ranking, if it fits beside the collections and the `earlier` rankings.
    pub(super) fn check(&self, earlier: &GameLogic) -> Result<RankingRules, Fault> {
        let (name, collection, member) = (*self.name.get_ref(), *self.collection.get_ref(), self.member.get_ref());
        if name.is_built_in() || earlier.ranking(name).is_some() {
            return Err(fault(&self.name, format!("there is a ranking called '{name}' already")));
        }
        if earlier.rankings.len() == MAX_RANKINGS {
            let problem = format!("'{name}' is one too many: a world declares at most {MAX_RANKINGS} rankings");
            return Err(fault(&self.name, problem));
        }

        // Players would otherwise choose their own scores.
        if !earlier.collection_on(HolderKind::Player, collection).is_ok_and(|it| it.write == Access::Service) {
            let problem =
                format!("collection = '{collection}' must name a collection on players with write = 'service'");
            return Err(fault(&self.collection, problem));
        }
        if !(1..=MAX_MEMBER_BYTES).contains(&member.len()) {
            return Err(fault(&self.member, format!("member must have 1 to {MAX_MEMBER_BYTES} bytes")));
        }

        Ok(RankingRules { name, collection, member: member.clone() })
    }
}

#[cfg(test)]
mod tests {
    use crate::rules::tests::SMALL;
    use crate::{FeatureLevel, World};

    const COLLECTIONS: &str = "collections = [
        { name = 'stats', on = 'player', read = 'owner', write = 'service', max_bytes = 99 },
        { name = 'notes', on = 'player', read = 'owner', write = 'owner', max_bytes = 99 },
        { name = 'chest', on = 'key', read = 'public', write = 'service', max_bytes = 99 },
    ]";

    fn parse(keys: &str) -> Result<World, String> {
        World::parse("w", &format!("{COLLECTIONS}\nrankings = [{{ {keys} }}]\n{SMALL}")).map_err(|error| error.problem)
    }

    #[test]
    fn a_ranking_is_rendered_as_it_was_read_and_keeps_its_meaning() {
        let world = parse("name = 'fame', collection = 'stats', member = 'a \"b\".c'").unwrap();
        assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));
        assert_eq!(world.rules.since(), FeatureLevel::SIXTH);

        let mut without = world.rules.clone().for_level(FeatureLevel::FIFTH);
        let mut changed = parse("name = 'fame', collection = 'stats', member = 'b'").unwrap().rules;
        without.version += 1;
        changed.version += 1;
        assert_eq!((without.since(), world.rules.check_successor(&without)), (FeatureLevel::FIFTH, Ok(())));
        assert!(world.rules.check_successor(&changed).unwrap_err().to_string().contains("another name"));
    }

    #[test]
    fn a_mistake_is_refused_with_what_to_write() {
        for (keys, expected) in [
            ("name = 'land', collection = 'stats', member = 'n'", "called 'land' already"),
            ("name = 'fame', collection = 'notes', member = 'n'", "write = 'service'"),
            ("name = 'fame', collection = 'chest', member = 'n'", "on players"),
            ("name = 'fame', collection = 'stats', member = ''", "1 to 64 bytes"),
        ] {
            let problem = parse(keys).unwrap_err();
            assert!(problem.contains(expected), "{keys}: {problem}");
        }
    }
}
