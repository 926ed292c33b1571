//! The file `FOUNDING`: the cluster's bootstrap parameters. They determine each shard's voters until the shard's log changes them, so they
//! must not depend on a file that people edit.
//!
//! ```text
//! icefarm founding 1
//! seed 4077
//! shards 64
//! voters 3
//! nodes n1 n2 n3
//! checksum 89abcdef01234567
//! ```

use super::text_file::TextFile;
use placement::Founding;
use primitives::WorldSeed;

impl TextFile for Founding {
    fn render(&self) -> String {
        let nodes: Vec<String> = self.nodes.iter().map(ToString::to_string).collect();
        let (seed, shards, voters) = (self.seed.0, self.shards, self.voters);
        format!("icefarm founding 1\nseed {seed}\nshards {shards}\nvoters {voters}\nnodes {}\n", nodes.join(" "))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.strip_prefix("icefarm founding 1\n")?.lines();
        let seed = WorldSeed(lines.next()?.strip_prefix("seed ")?.parse().ok()?);
        let shards = lines.next()?.strip_prefix("shards ")?.parse().ok()?;
        let voters = lines.next()?.strip_prefix("voters ")?.parse().ok()?;
        let nodes = lines.next()?.strip_prefix("nodes ")?.split(' ');
        let nodes = nodes.map(|node| node.parse().ok()).collect::<Option<_>>()?;
        Some(Self { seed, shards, voters, nodes })
    }
}
