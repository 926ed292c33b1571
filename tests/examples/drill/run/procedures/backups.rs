//! Backups and restores.

use super::TOKEN_KEY;
use crate::run::checks::Cause;
use crate::run::{Drill, Moment, new_backup_key};
use crate::site::Site;
use cluster_tests::must;
use std::fs;
use std::time::SystemTime;

impl Drill {
    pub(super) fn back_up(&mut self) {
        self.site.kill_archiver();
        let offset = self.dice.pick(["+0d", "+1d", "-1d"]);
        self.log(&format!("    the archiver's clock is at {offset}"));

        self.site.set_clock(Some(offset));
        self.run_interrupted("admin backup create archive");
        self.site.set_clock(None);
        self.site.start_archiver();
    }

    /// Later restores reach back across the change, and later pruning ends the need for the old key.
    pub(super) fn change_backup_key(&mut self) {
        let old = self.site.backup_keys().to_vec();
        let new = new_backup_key(&self.program, self.folder.path(), old.len());
        let run_with = |site: &Site, verb: &str, key: &str| {
            site.cli().words(&format!("admin backup {verb} archive --key-file {key}"))
        };

        self.site.kill_archiver();
        let _ = run_with(&self.site, "create", &new).expect(2).mentions(&["is encrypted for the key"]);
        self.site.set_backup_keys([vec![new.clone()], old.clone()].concat());
        self.run_interrupted("admin backup create archive");
        self.site.start_archiver();

        let _ = run_with(&self.site, "list", &new).expect(0);
        let _ = run_with(&self.site, "list", &old[0]).expect(2).mentions(&["is encrypted for the key"]);
    }

    /// The archiver that goes on must not hide the death of the one with another target.
    pub(super) fn kill_second_archiver(&mut self) {
        let target = format!("archive-{}", self.dice.below(u32::MAX));
        let archiver = self.site.cli().spawn(&format!("admin backup create {target} --follow"));
        self.site.cli().retry(&format!("admin backup verify {target}"));
        self.check();

        let warning = Cause::ServiceDown("archiver");
        drop(archiver);
        self.await_reported(warning);

        self.retire("archiver");
        self.await_cleared(warning);
    }

    pub(super) fn prune(&mut self) {
        self.run_interrupted("admin backup prune archive --keep 10s");
        self.moments.retain(|moment| moment.time.elapsed().is_ok_and(|age| age.as_secs() < 10));
    }

    /// As when a mount is lost.
    pub(super) fn lose_archive(&mut self) {
        let archive = self.site.folder().join("archive");
        let lost = self.site.folder().join("lost-archive");
        let _ = fs::remove_dir_all(&lost);
        must(fs::rename(&archive, lost).and_then(|()| fs::create_dir_all(&archive)));
        self.moments.clear();
    }

    pub(super) fn restore(&mut self) {
        let folder = self.folder.path().join(format!("restored-{}", self.dice.below(u32::MAX)));
        let old = std::mem::replace(&mut self.site, Site::new(&self.program, folder, self.seed));
        self.site.set_rotating(TOKEN_KEY, old.is_rotating(TOKEN_KEY));
        self.site.set_backup_keys(old.backup_keys().to_vec());
        let from = format!("../{}", old.folder().file_name().expect("a site has a name").display());
        drop(old);
        self.pause();

        let options = self.choose_point();
        let nodes = self.site.addresses().join(" --node ");
        let words =
            |keys| format!("admin restore {from}/archive --data data --keys {from}/{keys} --node {nodes}{options}");
        // An old copy of the keys may be refused. If it is accepted, the credentials must be right all the same.
        if self.dice.one_in(2) {
            let answer = self.site.cli().words(&words("first-keys"));
            self.log(&format!("    icefarm {}: status {:?}", words("first-keys"), answer.status));
        }
        self.maybe_interrupt(&words("data"));
        // The new cluster has other nodes, and places every shard anew. So the command only lists the pins.
        self.arrangements.drains.clear();
        let pinned = std::mem::take(&mut self.arrangements.pinned);
        if !self.site.cluster().data().join("cluster.toml").exists() {
            let said = self.run(&words("data")).stderr;
            assert!(pinned.iter().all(|shard| said.contains(&format!("admin pin {shard}\n"))), "{pinned:?}: {said}");
        }
        self.site.open();
        self.is_restored = true;
        self.review_restored_settings();
        self.check_arrangements();
        self.rearrange();
    }

    /// Takes the model back to a restore point, and returns the options that select the point.
    fn choose_point(&mut self) -> String {
        let moments = std::mem::take(&mut self.moments);
        let model = &mut self.players.lock().model;
        if self.dice.one_in(3) {
            model.doubt_since(&moments.last().expect("the last check has seen a backup").snapshot);
            return String::new();
        }

        let Moment { time, snapshot, stored_origin, arrangements } = self.dice.pick(moments);
        (self.stored_origin, self.arrangements) = (stored_origin, arrangements);
        model.rewind(&snapshot);
        let skips_deletions = self.dice.one_in(2) && model.undelete_since(&snapshot);
        format!(" --at {}{}", rfc3339(time), if skips_deletions { " --skip-deletions" } else { "" })
    }
}

fn rfc3339(time: SystemTime) -> String {
    humantime::format_rfc3339_millis(time).to_string()
}
