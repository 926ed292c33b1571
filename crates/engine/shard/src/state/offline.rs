//! Changes to a state that no replica holds: those of a restore from an archive, and of a recovery without a majority.

use super::State;
use crate::game::{CommandEnded, Game};
use paxos::{Configuration, Slot};
use placement::ShardId;
use wire::Directory;

impl State {
    /// The game, for changes that no log item makes.
    pub fn game_mut(&mut self) -> Option<&mut Game> {
        self.game.as_mut()
    }

    /// Records the outcome of a command that was under way, so that a retry gets it.
    pub fn conclude(&mut self, ended: &CommandEnded) {
        self.parts.requests.conclude(ended);
    }

    /// The directory, for changes that no order makes.
    pub fn directory_mut(&mut self) -> &mut Directory {
        self.parts.directory.get_mut()
    }

    /// Forgets the causes, which mean nothing in another cluster.
    pub fn clear_causes(&mut self) {
        self.parts.causes.clear();
    }

    /// Lets a frozen shard take commands again. Its left neighbour must not have merged it in.
    pub fn thaw(&mut self) {
        self.history.frozen = None;
    }

    /// Records that `child`, which began within this shard's range, was merged.
    pub fn note_ended(&mut self, child: ShardId) {
        self.history.ended.add(child);
    }

    /// Begins a new history in `configuration`, whose first checkpoint is at `slot`.
    pub fn begin_history(&mut self, slot: Slot, configuration: Configuration) {
        // A former member leaves once it has seen a slot after the change of configuration.
        self.configure(slot.prev(), Box::new(configuration));
        self.checksum = self.checksum.map(|_| slot.0);
    }
}
