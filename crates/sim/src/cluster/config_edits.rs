//! People edit a node's file while the node is off: they leave nodes out, or divide the land differently. None of that
//! may decide which node votes where.

use super::Cluster;
use crate::network::index;
use crate::sabotage::Sabotage;

use paxos::NodeId;
use placement::Founding;
use world::WorldSeed;

impl Cluster {
    /// Edits the file of a machine that is off; `dice` says how. (Not where the first release may run: it believes
    /// whatever a file says.)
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
                // (A node with an empty disk that is told of no other node begins a cluster of its own, and nothing can
                // correct it.)
                if others.len() > 1 {
                    let gone = others[usize::try_from(roll / 5).unwrap_or(0) % others.len()];
                    file.nodes.retain(|other| *other != gone);
                }
            }
        }
        self.trace.note(self.now, || {
            format!("{node}         is told {} shards, {} voters, {:?}", file.shards, file.voters, file.nodes)
        });
        self.machines[index(node)].edit(file);
        self.stats.edits += 1;
    }

    /// How the cluster began, according to the node of a machine that starts: from its disk, or else from its file. A
    /// file that cannot be right is refused, and then corrected.
    pub(super) fn founding(&mut self, node: NodeId) -> Founding {
        let right = self.plan.founding();
        let machine = &mut self.machines[index(node)];
        if self.plan.sabotage == Sabotage::TrustedConfigFiles {
            return machine.file().clone();
        }
        let (founding, refused) = machine.read_file(right);
        self.stats.refused_files += u64::from(refused);
        founding
    }

    /// Keeps how the cluster began, now that it is certain. A node that had it otherwise restarts; returns whether it does.
    pub(super) fn keep_founding(&mut self, node: NodeId, founding: Founding) -> bool {
        let otherwise = self.machines[index(node)].keep_founding(founding);
        if otherwise {
            self.stats.corrected_foundings += 1;
            self.trace.note(self.now, || format!("{node}         has heard how the cluster began, and starts anew"));
            self.kill(node);
            self.start(node);
        }
        otherwise
    }
}
