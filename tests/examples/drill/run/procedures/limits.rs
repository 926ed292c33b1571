//! Recoveries and restores while the hoarder's pending changes make a page that is larger than any frame.

use crate::copies::Copies;
use crate::hoard::Hoard;
use crate::run::{Drill, SETTLING};
use crate::topology::Region;
use cluster_tests::until;
use paxos::NodeId;
use std::collections::BTreeSet;
use world::DocumentKey;

/// The only region with three zones, in which a shard can have all its voters.
const LARGEST_REGION: Region = "VA";

/// The hoarder's shard, and one that an accident can put out of its reach.
struct Pair {
    home: Copies,
    target: Copies,
}

/// Changes that must all take effect, once their shard is in reach again.
struct Pile {
    keys: BTreeSet<DocumentKey>,
    /// The hoarder's balance without their charges.
    acorns: u64,
}

impl Drill {
    pub(super) fn may_recover_at_limits(&self) -> bool {
        self.may_pile_up() && self.may_lose_node() && self.pair_with_other_voters().is_some()
    }

    pub(super) fn may_restore_at_limits(&self) -> bool {
        self.may_pile_up() && self.has_regions() && self.pair_across_border().is_some()
    }

    fn may_pile_up(&self) -> bool {
        self.has_hoard && !self.has_piled_up && self.is_backed_up() && self.has_all_nodes()
    }

    /// A shard loses its majority, while the hoarder's shard keeps its own.
    pub(super) fn recover_at_limits(&mut self) {
        // Every shard keeps a voter that has everything, so the model allows no loss.
        self.pause();
        self.await_copies();
        let Some(Pair { home, target }) = self.pair_with_other_voters() else { return };

        let mut lost: Vec<NodeId> = target.voters().iter().copied().collect();
        lost.sort_by_key(|node| home.voters().contains(node));
        lost.pop();
        self.site.kill(&lost);

        let pile = self.pile_up(&target);
        self.recover_with_archive(&lost);
        self.await_pile(&pile);
    }

    /// During a partition both shards have a quorum, and the archiver reaches both.
    pub(super) fn restore_at_limits(&mut self) {
        self.pause();
        let owners = self.check_world();
        let Some(Pair { target, .. }) = self.pair_across_border() else { return };
        self.run(&format!("wan cut {LARGEST_REGION}"));
        let pile = self.pile_up(&target);

        // A new archive begins with the pages.
        self.site.kill_archiver();
        self.lose_archive();
        self.run_interrupted("admin backup create archive");
        self.site.start_archiver();
        self.check_backup(&owners);

        self.restore();
        self.await_pile(&pile);
    }

    fn pair_with_other_voters(&self) -> Option<Pair> {
        self.find_pair(|home, other| home.voters() != other.voters())
    }

    fn pair_across_border(&self) -> Option<Pair> {
        let inside = BTreeSet::from_iter(self.site.running_at(|place| place.region == LARGEST_REGION));
        self.find_pair(|home, other| home.has_quorum_among(&inside) != other.has_quorum_among(&inside))
    }

    fn find_pair(&self, is_wanted: impl Fn(&Copies, &Copies) -> bool) -> Option<Pair> {
        let mut shards = self.shards();
        let home = shards.remove(&self.hoard().wallet().shard)?;
        let target = shards.into_values().find(|other| is_wanted(&home, other))?;
        Some(Pair { home, target })
    }

    fn pile_up(&mut self, target: &Copies) -> Pile {
        self.has_piled_up = true;
        let keys = Hoard::pile_up(&self.site.cluster().profile_file(), target.buckets());
        self.log(&format!("    {} changes are pending", keys.len()));
        Pile { keys, acorns: self.hoard().wallet().acorns }
    }

    fn await_pile(&self, pile: &Pile) {
        let hoard = self.hoard();
        until("the pending changes have taken effect", SETTLING, || match hoard.check() {
            keys if keys == pile.keys => Ok(()),
            keys => Err(format!("{} of {} keys have their documents", keys.len(), pile.keys.len())),
        });
        assert_eq!(hoard.wallet().acorns, pile.acorns);
    }
}
