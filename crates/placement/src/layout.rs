//! A shard map in short: how the world was founded, without the members that have changed since.
//!
//! Its size does not depend on the number of shards. A client that starts from it looks up the shards whose members have changed when it
//! needs them.

use crate::founding::Founding;
use crate::level::Level;
use crate::map::{LayoutError, ShardId, ShardMap};
use paxos::NodeId;
use serde::{Deserialize, Serialize};

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The number of shards, a power of two.
    shards: u32,
    /// The number of voters in each shard, odd.
    voters: u32,
    /// The nodes that the cluster was founded with, in order.
    nodes: Vec<NodeId>,
    /// The level of reads that name none, from each of these shards on.
    reads: Vec<(ShardId, Option<Level>)>,
}

impl Layout {
    /// The layout of a cluster that began like this; `map` has the levels of reads.
    pub fn of(founding: &Founding, map: &ShardMap) -> Self {
        let mut reads: Vec<(ShardId, Option<Level>)> = Vec::new();
        // (Those that were split off have the level of the shard before them.)
        for info in map.shards().iter().filter(|info| info.shard.begins().is_none()) {
            if reads.last().map_or(info.read.is_some(), |(_, level)| *level != info.read) {
                reads.push((info.shard, info.read));
            }
        }
        let voters = u32::try_from(founding.voters).unwrap_or(u32::MAX);
        Self { shards: founding.shards, voters, nodes: founding.nodes.clone(), reads }
    }

    /// The shard map as it was when the world was founded.
    pub fn map(&self) -> Result<ShardMap, LayoutError> {
        let mut map = ShardMap::initial(self.shards, &self.nodes, self.voters as usize)?;
        map.read_at(|shard| {
            let after = self.reads.partition_point(|(first, _)| *first <= shard);
            after.checked_sub(1).and_then(|at| self.reads[at].1)
        });
        Ok(map)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use primitives::WorldSeed;

    #[test]
    fn a_layout_has_the_levels_of_reads_and_the_founders() {
        let founding = Founding { seed: WorldSeed(1), shards: 16, voters: 3, nodes: (1..=4).map(NodeId).collect() };
        let mut map = founding.map().unwrap();
        assert_eq!(Layout::of(&founding, &map).map().as_ref(), Ok(&map));
        let reads = "[[reads]]\nshards = [3, 7]\nlevel = 'strong'\n[[reads]]\nshards = [16, 16]\nlevel = 'eventual'\n";
        let book = crate::PolicyBook::parse("map.toml", reads, founding.shards).unwrap();
        map.read_at(|shard| book.read_levels(founding.shards).of(founding.map().unwrap().get(shard).unwrap().first));
        let layout = Layout::of(&founding, &map);
        assert_eq!(layout.reads.len(), 3, "{layout:?}");
        assert_eq!(layout.map().as_ref(), Ok(&map));
        map.set_members(ShardId(1), 2, &[NodeId(9)]);
        assert_eq!(Layout::of(&founding, &map), layout, "members that have changed are looked up");
    }
}
