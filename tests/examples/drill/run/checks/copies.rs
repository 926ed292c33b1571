//! Every shard has its copies, at rest and while they move.

use crate::copies::{self, SHARED_ZONE, Shards};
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
        self.await_placement("every shard has its copies", || self.compare_copies(&earlier))
    }

    /// Unless the policy asks for zones, pins and a pause keep voters in one. As the runbook says, the operator then lifts them for a while.
    fn await_placement(&self, condition: &str, mut compare: impl FnMut() -> Result<Shards, String>) -> Shards {
        let mut is_lifted = false;
        let shards = until(condition, SETTLING, || {
            compare().inspect_err(|problem| {
                if problem.contains(SHARED_ZONE) && !std::mem::replace(&mut is_lifted, true) {
                    self.apply_to_holds("unpin", "resume");
                }
            })
        });
        if is_lifted {
            self.apply_to_holds("pin", "pause");
        }
        shards
    }

    /// Runs these verbs for the operator's pins and pause.
    fn apply_to_holds(&self, for_pins: &str, for_pause: &str) {
        let pins = self.arrangements.pinned.iter().map(|shard| format!("admin {for_pins} {shard}"));
        let pause = self.arrangements.is_balancing_paused.then(|| format!("admin balancing {for_pause}"));
        for words in pins.chain(pause) {
            self.log(&format!("    icefarm {words}"));
            self.site.cli().retry(&words);
        }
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
        self.await_placement("the replicas have moved", || {
            watch.check(&self.site);
            self.jobs_have_ended()?;
            self.compare_copies(watch.before())
        });
        watch.check(&self.site);
    }
}
