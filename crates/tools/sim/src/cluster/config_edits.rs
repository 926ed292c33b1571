//! Edits a stopped node's config file: drops a node, or changes the seed or the number of shards or voters. No such edit may change which
//! node votes in which shard.

use super::Cluster;
use crate::network::index;
use crate::sabotage::Sabotage;

use paxos::NodeId;
use placement::Founding;
use world::WorldSeed;

impl Cluster {
    /// Edits a stopped node's config file as `roll` selects. Does nothing while the first release may run, which trusts any file.
    pub fn edit(&mut self, node: NodeId, roll: u64) {
        let machine = &self.machines[index(node)];
        if machine.host().is_some() || !self.all_track_boots() {
            return;
        }
        let mut file = machine.file().clone();
        match roll % 5 {
            0 => file.shards *= 2,
            1 => file.shards = (file.shards / 2).max(1),
            2 => file.voters = if file.voters == 1 { 3 } else { 1 },
            3 => file.seed = WorldSeed(file.seed.0 + 1),
            _ => {
                let others: Vec<NodeId> = file.nodes.iter().copied().filter(|other| *other != node).collect();
                // Keep at least one peer: a node with an empty disk and no peers would found its own cluster, beyond correction.
                if others.len() > 1 {
                    let gone = others[usize::try_from(roll / 5).unwrap_or(0) % others.len()];
                    file.nodes.retain(|other| *other != gone);
                }
            }
        }
        self.trace.note(self.now, || {
            format!(
                "{node}         has its config edited to {} shards, {} voters, {:?}",
                file.shards, file.voters, file.nodes
            )
        });
        self.machines[index(node)].edit(file);
        self.stats.edits += 1;
    }

    /// The founding layout that `node` boots with: from its disk, or else from its config file.
    pub(super) fn founding(&mut self, node: NodeId) -> Founding {
        let correct = self.plan.founding();
        let machine = &mut self.machines[index(node)];
        if self.plan.sabotage == Sabotage::TrustedConfigFiles {
            return machine.file().clone();
        }
        let (founding, refused) = machine.read_file(correct);
        self.stats.refused_files += u64::from(refused);
        founding
    }

    /// Stores the confirmed founding layout. Restarts the node if it booted with another one, and returns whether it did.
    pub(super) fn store_founding(&mut self, node: NodeId, founding: Founding) -> bool {
        let differs = self.machines[index(node)].store_founding(founding);
        if differs {
            self.stats.corrected_foundings += 1;
            self.trace.note(self.now, || format!("{node}         restarts with the founding layout of its peers"));
            self.kill(node);
            self.start(node);
        }
        differs
    }
}
