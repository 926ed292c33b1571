//! The rankings that a world declares. They need feature level 6.

use crate::short_name::short_name;
use crate::{CollectionName, Document, counters};
use serde::{Deserialize, Serialize};

/// The most rankings that a world declares.
pub const MAX_RANKINGS: usize = 8;
/// The rankings that every world has.
pub const BUILT_IN: [&str; 3] = ["land", "harvest", "cheers"];

short_name! {
    /// The name of a ranking, whether it is built in or declared.
    RankingName, NotARankingName, "ranking"
}

/// A ranking by a [counter](counters) in the players' documents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RankingRules {
    /// Its name.
    pub name: RankingName,
    /// A collection on players that only services write.
    pub collection: CollectionName,
    /// The counter in its documents.
    pub member: String,
}

impl RankingName {
    /// Whether every world has this ranking.
    pub fn is_built_in(self) -> bool {
        BUILT_IN.contains(&self.as_str())
    }
}

impl RankingRules {
    /// The score that a player's document counts for.
    pub fn score(&self, document: &Document) -> i64 {
        let value = document.value.as_ref().filter(|_| document.collection == self.collection);
        value.map_or(0, |value| counters::count(value, &self.member))
    }
}
