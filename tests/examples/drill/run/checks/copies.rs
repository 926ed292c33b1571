//! Every shard has its copies, at rest and while they move.

use crate::copies::{self, Shards};
use crate::copy_watch::CopyWatch;
use crate::run::{Drill, SETTLING};
use cluster_tests::{LONG, until};

impl Drill {
    pub fn shards(&self) -> Shards {
        until("the shards are listed", LONG, || copies::read(self.site.cli()))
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

        let shards = copies::read(self.site.cli())?;
        for (shard, copies) in &shards {
            let describe = |problem| format!("shard {shard}: {problem}: {copies:?}");
            copies.check_placed(&self.site).map_err(describe)?;
            copies.check_caught_up(earlier.get(shard).unwrap_or(copies)).map_err(describe)?;
        }
        Ok(shards)
    }

    /// Follows the moves until the jobs have ended and the policy is met. No shard may lose a copy meanwhile.
    pub fn watch_moves(&self, mut watch: CopyWatch) {
        until("the replicas have moved", SETTLING, || {
            watch.check(&self.site);
            self.jobs_have_ended()?;
            self.compare_copies(watch.before())
        });
        watch.check(&self.site);
    }
}
