//! Retiring a region, and keeping a home's shards out of one.

use crate::arrangements::REPLICAS;
use crate::copy_watch::CopyWatch;
use crate::run::{Drill, SETTLING};
use cluster_tests::until;

const TWO_HOMES: &str = "[[policies]]\nhomes = { VA = 2, IR = 1 }\nsurvive = 'zone'";

impl Drill {
    /// Follows the manual, and then gives the region new nodes, because the other procedures count on it.
    pub(super) fn retire_region(&mut self) {
        self.undrain_all(REPLICAS);
        self.put_in_force(TWO_HOMES);
        self.await_copies();
        let _ = self.site.cli().words("admin remove-node IR").expect(3).mentions(&["Retiring a region"]);

        let watch = CopyWatch::start(&self.site, self.await_copies());
        self.put_in_force("[[policies]]\nhomes = { VA = 1 }\nsurvive = 'zone'");
        self.watch_moves(watch);

        let watch = CopyWatch::start(&self.site, self.await_copies());
        self.run_after_join("admin drain IR");
        self.watch_moves(watch);

        self.maybe_interrupt("admin remove-node IR");
        until("the region has left", SETTLING, || match self.site.cli().words("admin remove-node IR") {
            answer if answer.status == Some(0) || answer.stderr.contains("no such node, zone or region") => Ok(()),
            answer => Err(answer.stderr),
        });
        for node in self.site.running_at(|place| place.region == "IR") {
            self.site.dismiss(node);
        }

        self.check_data();
        self.site.fill_vacancies(&[]);
    }

    /// The remote copies of VA are in IR, the nearest region, and must go to TO without a gap.
    pub(super) fn restrict_home(&mut self) {
        self.undrain_all(REPLICAS);
        self.put_in_force(TWO_HOMES);
        let watch = CopyWatch::start(&self.site, self.await_copies());
        self.put_in_force(&format!("{TWO_HOMES}\nonly_in.VA = ['VA', 'TO']"));
        self.watch_moves(watch);
        // An omission must not lift the restriction.
        self.put_in_force(TWO_HOMES);

        let excluded = self.site.running_at(|place| place.region == "IR");
        let is_restricted = |shard: &u64| self.run(&format!("admin why {shard} --json")).json()["home"] == "VA";
        let shard = until("the shards of VA have left IR", SETTLING, || {
            let shards: Vec<_> = self.shards().into_iter().filter(|(shard, _)| is_restricted(shard)).collect();
            let has_left = shards.iter().all(|(_, copies)| copies.members().all(|node| !excluded.contains(&node)));
            shards.last().filter(|_| has_left).map(|(shard, _)| *shard).ok_or_else(|| format!("{shards:?}"))
        });
        let _ = self.site.cli().words(&format!("admin replica add {shard} {}", excluded[0])).mentions(&["only_in"]);

        self.put_in_force(&format!("{TWO_HOMES}\nonly_in = {{}}"));
    }
}
