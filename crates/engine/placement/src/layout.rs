//! A compact form of the shard map: the initial layout, without later membership changes.
//!
//! Its size does not depend on the number of shards. A client that starts from it looks up the shards whose members have changed when it
//! needs them.

use crate::founding::Founding;
use crate::map::{LayoutError, ShardId, ShardMap};
use crate::read_level::Level;
use paxos::NodeId;
use serde::{Deserialize, Serialize};

/// The parameters from which a client computes the initial shard map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The number of shards, a power of two.
    shards: u32,
    /// The number of voters in each shard, odd.
    voters: u32,
    /// The nodes that the cluster was founded with, in order.
    nodes: Vec<NodeId>,
    /// The default read level, from each of these shards on.
    reads: Vec<(ShardId, Option<Level>)>,
}

impl Layout {
    /// The layout of a cluster that began like this; `map` has the levels of reads.
    pub fn of(founding: &Founding, map: &ShardMap) -> Self {
        let mut reads: Vec<(ShardId, Option<Level>)> = Vec::new();
        // Child shards inherit the level of their left neighbour.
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
        map.set_default_reads(|shard| {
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
        map.set_default_reads(|shard| {
            book.read_levels(founding.shards).of(founding.map().unwrap().get(shard).unwrap().first)
        });
        let layout = Layout::of(&founding, &map);
        assert_eq!(layout.reads.len(), 3, "{layout:?}");
        assert_eq!(layout.map().as_ref(), Ok(&map));
        map.set_members(ShardId(1), 2, &[NodeId(9)]);
        assert_eq!(Layout::of(&founding, &map), layout, "members that have changed are looked up");
    }
}
