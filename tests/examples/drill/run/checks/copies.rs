//! Every shard has its copies, at rest and while they move.

use crate::copies::{self, Shards};
use crate::run::{Drill, SETTLING};
use cluster_tests::{LONG, until};

impl Drill {
    pub fn shards(&self) -> Shards {
        until("the shards are listed", LONG, || copies::read(&self.site))
    }

    /// Waits until all copies are in their places, and have all that was chosen before the call.
    pub fn await_copies(&self) -> Shards {
        let earlier = self.shards();
        until("every shard has its copies", SETTLING, || self.compare_copies(&earlier))
    }

    fn compare_copies(&self, earlier: &Shards) -> Result<Shards, String> {
        let unmet = &self.status()["policy"]["unmet"];
        let mut lists = unmet.as_object().ok_or("the policy is unknown")?.values();
        if lists.any(|shards| shards.get(0).is_some()) {
            return Err(format!("the policy is not met: {unmet}"));
        }

        let shards = copies::read(&self.site)?;
        for (shard, copies) in &shards {
            let describe = |problem| format!("shard {shard}: {problem}: {copies:?}");
            copies.check_placed(&self.site).map_err(describe)?;
            copies.check_caught_up(earlier.get(shard).unwrap_or(copies)).map_err(describe)?;
        }
        Ok(shards)
    }

    /// Follows the moves until the jobs have ended and the policy is met. No shard may have fewer copies than `before` meanwhile.
    pub fn watch_moves(&self, before: &Shards) {
        until("the replicas have moved", SETTLING, || {
            self.check_copies_kept(before);
            self.jobs_have_ended()?;
            self.compare_copies(before)
        });
    }

    pub fn check_copies_kept(&self, before: &Shards) {
        // The nodes of one report answer at different times, so only a loss that a second report confirms counts.
        for (shard, copies) in self.shards() {
            if let Some(earlier) = before.get(&shard)
                && copies.check_kept(earlier, &self.site).is_err()
                && let Some(copies) = self.shards().get(&shard)
                && let Err(problem) = copies.check_kept(earlier, &self.site)
            {
                panic!("shard {shard}: {problem}: it had {earlier:?}, and has {copies:?}");
            }
        }
    }
}
