//! Recoveries without a majority, and rollbacks to a cold copy.

use crate::model::Snapshot;
use crate::run::{Drill, Moment, UNAVAILABLE};
use cluster_tests::{LONG, Signal, copy, must, until};
use paxos::NodeId;
use std::fs;
use std::path::PathBuf;

/// The folder of a stopped cluster, and the world in it.
struct ColdCopy {
    folder: PathBuf,
    snapshot: Snapshot,
}

impl Drill {
    /// All nodes but one are lost, so some shards may be left only in the archive.
    pub(super) fn recover(&mut self) {
        let survivor = self.pick_survivor();
        let lost: Vec<NodeId> = self.site.running().iter().copied().filter(|node| *node != survivor).collect();

        // The survivor has heard of these, but perhaps no surviving log has them.
        if self.has_spare_player() && self.dice.one_in(2) {
            self.log("    the archiver dies first");
            self.site.kill_archiver();

            // The credentials do not show when its copy has the change: a login reads the list at the leader.
            let list = self.site.cluster().data().join(format!("{survivor}/data/ACCESS"));
            let before = fs::read(&list).ok();
            self.dice.pick([Self::ban, Self::revoke])(self);
            until("the survivor has stored the change", LONG, || {
                (fs::read(&list).ok() != before).then_some(()).ok_or_else(|| format!("{} is unchanged", list.display()))
            });
            self.check_credentials();
        }

        self.site.kill(&lost);
        self.pause();
        let Moment { snapshot, .. } = self.moments.last().expect("the last check has seen a backup");
        self.players.lock().model.doubt_since(snapshot);
        self.recover_with_archive(&lost);
    }

    pub(super) fn recover_with_archive(&mut self, lost: &[NodeId]) {
        self.run_recovery(&format!("admin recover --lost {} --archive archive", names(lost)));
        self.rebuild(lost);
    }

    /// Prefers a node without the first shard, whose log has the directory and the access list.
    fn pick_survivor(&mut self) -> NodeId {
        let members = self.await_copies()[&1].members().collect();
        let others = self.site.running() - &members;
        let takes_any = self.dice.one_in(3) || others.is_empty();
        *self.dice.pick(if takes_any { self.site.running() } else { &others })
    }

    /// The copies in other regions suffice, with or without an archive.
    pub(super) fn give_up_region(&mut self) {
        let region = self.pick_region();
        let snapshot = self.players.lock().model.snapshot();
        self.await_copies();

        let lost = self.black_out(|place| place.region == region);
        self.site.gateway_mut(region).lose();
        self.pause();

        let archive = if self.dice.one_in(2) { " --archive archive" } else { "" };
        if self.shards().values().all(|copies| copies.has_quorum_among(self.site.running())) {
            self.site.fill_vacancies(&[]);
            for node in lost {
                self.remove_lost(node);
            }
        } else {
            self.players.lock().model.doubt_since(&snapshot);
            self.run_recovery(&format!("admin recover --lost {region}{archive}"));
            self.rebuild(&lost);
        }
        self.site.restart_gateway(region);
    }

    /// The archiver and the history service see a future that the cluster then forgets.
    pub(super) fn roll_back(&mut self) {
        let cold = self.take_cold_copy();
        self.check();
        self.go_back_to(&cold);
    }

    /// The archive ends in a future that the cluster has abandoned, and must not displace what the survivors have.
    pub(super) fn recover_after_rollback(&mut self) {
        let cold = self.take_cold_copy();
        // Either history may be the longer one.
        for _ in 0..self.dice.pick([0, 20, 20]) {
            self.play();
        }
        self.check();
        self.site.kill_archiver();
        self.go_back_to(&cold);

        // Every shard keeps a voter that has everything, so the model allows no loss.
        self.play();
        self.pause();
        let shard = self.dice.pick(self.await_copies().into_values());
        let survivor = self.dice.pick(shard.voters());
        let lost: Vec<NodeId> = shard.voters().iter().copied().filter(|node| node != survivor).collect();
        self.site.kill(&lost);

        let words = format!("admin recover --lost {}", names(&lost));
        self.site.cli().retry(&format!("{words} --dry-run"));
        let with_archive = format!("{words} --archive archive --yes");
        let answer = until("the archive is accepted or refused", LONG, || match self.site.cli().words(&with_archive) {
            answer if answer.status == Some(UNAVAILABLE) => Err(answer.stderr),
            answer => Ok(answer),
        });
        self.log(&format!("    icefarm {with_archive}: status {:?}", answer.status));
        if answer.status != Some(0) {
            self.run_recovery(&words);
        }
        self.rebuild(&lost);
    }

    fn run_recovery(&mut self, words: &str) {
        self.site.cli().retry(&format!("{words} --dry-run"));
        self.run_interrupted(&format!("{words} --yes"));
    }

    /// Checks what a recovery has kept, and replaces the lost nodes.
    fn rebuild(&mut self, lost: &[NodeId]) {
        self.check_world();
        self.play();
        self.review_accounts();
        self.check_credentials();

        let reused = if self.dice.one_in(2) { lost } else { &[] };
        self.site.fill_vacancies(reused);
        if !self.site.has_archiver() {
            self.site.start_archiver();
        }
    }

    fn take_cold_copy(&mut self) -> ColdCopy {
        self.pause();
        self.site.stop_nodes(Signal::TERM);

        let folder = self.site.folder().join("cold-copy");
        copy(self.site.cluster().data(), &folder);
        let snapshot = self.players.lock().model.snapshot();

        self.site.start_nodes(None);
        ColdCopy { folder, snapshot }
    }

    fn go_back_to(&mut self, cold: &ColdCopy) {
        self.site.stop_nodes(Signal::KILL);
        self.pause();

        let data = self.site.cluster().data();
        must(fs::remove_dir_all(data).and_then(|()| fs::rename(&cold.folder, data)));
        self.players.lock().model.rewind(&cold.snapshot);

        self.site.start_nodes(None);
        // An operator may forget this step, and ownership must not depend on it.
        if !self.dice.one_in(3) {
            self.run_interrupted("admin announce-rollback");
        }
    }
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
}
