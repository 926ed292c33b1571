//! Repairs by the advice of `admin status`.

use crate::run::Drill;
use crate::run::checks::list;
use crate::site::Damage;
use cluster_tests::{LONG, until};

impl Drill {
    /// Does what `admin status` says until it is clean. The operator knows only that a node which is down is lost for good.
    pub fn follow_advice(&mut self) {
        until("the advice of `admin status` makes it clean", 2 * LONG, || {
            let status = self.site.cli().words("admin status").stdout;
            if let Some((lost, Damage::Lost)) = self.site.damaged().filter(|_| status.contains("is down")) {
                self.site.set_damaged(None);
                self.site.add_node();
                // It is refused until the directory lists the new node.
                let words = format!("admin remove-node {lost}");
                self.maybe_interrupt(&words);
                self.site.cli().retry(&words);
            }
            // The first command on a line is the remedy.
            for words in status.lines().filter_map(|line| line.split('`').nth(1)?.strip_prefix("icefarm ")) {
                self.obey(words);
            }

            // The cluster may have repaired a wiped node by moving its replicas.
            let is_clean = self.reported_problems().is_empty();
            if is_clean && matches!(self.site.damaged(), Some((_, Damage::Wiped))) {
                self.site.set_damaged(None);
            }
            if is_clean && self.site.is_well() { Ok(()) } else { Err(status) }
        });
        until("every job has ended", LONG, || {
            let jobs = self.site.cli().json("admin jobs", 0);
            let is_over = list(&jobs["jobs"]).all(|job| job["state"] != "running" && job["state"] != "waiting");
            if is_over { Ok(()) } else { Err(jobs.to_string()) }
        });
    }

    fn obey(&mut self, words: &str) {
        match words.split(' ').collect::<Vec<_>>()[..] {
            ["history", ..] if !self.site.history().is_running() => self.site.history_mut().start(),
            ["admin", "backup", ..] if !self.site.has_archiver() => self.site.start_archiver(),
            // The service is starting.
            ["history", ..] | ["admin", "backup", ..] => {}
            ["admin", "rotate", key, "--finish"] => {
                self.run(words);
                self.note_finished(key);
            }
            _ => self.run_interrupted(words),
        }
    }
}
