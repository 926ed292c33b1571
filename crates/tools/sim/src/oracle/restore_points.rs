//! Checks a restored world: it holds everything acknowledged before its point, each shard is as the log had it, and no shard has acted on
//! a slot that another one lacks.

use super::{Fingerprint, Oracle, ViewKind, at};
use crate::clock::Time;
use archive::Replay;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::error::Error;
use wire::{Level, Receipt};
use world::Rect;

impl Oracle {
    /// Checks the world of a point whose round `began` at this time.
    pub fn check_restore_point(&mut self, time: Time, began: Time, mut world: Replay) {
        let checked = self.check_slots(began, &world).and_then(|()| self.check_land(time, &mut world));
        if let Err(error) = checked {
            self.report(time, "restore points", error);
        }
    }

    fn check_slots(&self, began: Time, world: &Replay) -> Result<(), Box<dyn Error>> {
        for &shard in self.applied.keys().filter(|shard| !world.ended().has(**shard)) {
            match world.shards().find(|(of, ..)| *of == shard) {
                // Nothing changes in a frozen shard.
                Some((.., state)) if state.frozen().is_some() => {}
                found => self.acknowledged.check(shard, found.map_or(Slot::ZERO, |(_, slot, _)| slot), at(began))?,
            }
        }
        for (shard, slot, state) in world.shards() {
            let Some((node, seen)) = self.fingerprints.get(&(shard, slot)) else { continue };
            // Only replicas compute the checksum of their log.
            let restored = Fingerprint::of(state).map(|restored| Fingerprint { checksum: seen.checksum, ..restored });
            if restored != Some(*seen) {
                return Err(
                    format!("at slot {slot} of s{shard} {node} had {seen:?}, the archive has {restored:?}").into()
                );
            }
        }
        Ok(())
    }

    fn check_land(&mut self, time: Time, world: &mut Replay) -> Result<(), Box<dyn Error>> {
        archive::audit(world)?;
        for field in self.touched_fields().collect::<Vec<_>>() {
            let (shard, slot, view) = world.field(field)?;
            let receipt = Receipt { shard, node: NodeId(0), slot, level: Level::Eventual, bound_ms: None };
            let owned = view.owner.map(|_| view);
            self.on_view(time, Rect::new(field, 1, 1)?, ViewKind::View, owned.as_slice(), &[receipt]);
        }
        // This compares the two ends of every payment, errand and trade, and so does not rely on the recorded causes.
        let all: Vec<ShardId> = world.shards().map(|(shard, ..)| shard).collect();
        let settled = archive::recovery::settle_partial(world, &all)?;
        self.check_estates(time, &world.lands());
        if settled.players.is_empty() && settled.difference == 0 {
            return Ok(());
        }
        Err(format!("the shards disagree on {:?}, and by {} acorns", settled.players, settled.difference).into())
    }
}
