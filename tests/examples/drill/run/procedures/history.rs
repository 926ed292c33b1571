//! Accidents of the history service and its database.

use crate::run::Drill;
use cluster_tests::{Signal, must};

impl Drill {
    pub(super) fn lose_history(&mut self) {
        self.site.history_mut().lose();
        self.play();
        self.site.history_mut().start();
    }

    pub(super) fn wipe_history_process(&mut self) {
        let holder = self.site.history_mut().await_holder(None);
        let victim = if self.dice.one_in(4) { 1 - holder } else { holder };
        self.log(&format!("    process {victim} is wiped, and {holder} had the lease"));
        self.site.history_mut().replace(victim);
    }

    /// The holder wakes within its lease, or after the other process has taken over.
    pub(super) fn pause_holder(&mut self) {
        let holder = self.site.history_mut().await_holder(None);
        self.site.history_mut().signal(holder, Signal::STOP);
        if !self.dice.one_in(3) {
            self.log("    beyond its lease");
            self.site.history_mut().await_holder(Some(holder));
        }

        self.play();
        self.site.history_mut().signal(holder, Signal::CONT);
    }

    /// The database restarts with all that it has committed, or from an earlier copy.
    pub(super) fn crash_database(&mut self) {
        let goes_back = self.dice.one_in(3);
        if goes_back {
            self.log("    it goes back in time");
            must(self.site.history_mut().database().save_copy());
            self.check();
        }

        must(self.site.history_mut().database().kill());
        self.play();

        let database = self.site.history_mut().database();
        must(if goes_back { database.go_back() } else { database.restart() });
    }
}
