//! Repairs by the advice of `admin status`.

use crate::run::Drill;
use crate::site::Damage;
use cluster_tests::{LONG, until};

impl Drill {
    /// Does what `admin status` says until it is clean. The operator knows only that a node which is down is lost for good.
    pub fn follow_advice(&mut self) {
        until("the advice of `admin status` makes it clean", 2 * LONG, || {
            let status = self.site.cli().words("admin status").stdout;
            if let Some((lost, Damage::Lost)) = self.site.damaged().filter(|_| status.contains("is down")) {
                self.site.set_damaged(None);
                self.site.fill_vacancies(&[]);
                self.remove_lost(lost);
                self.renew_stale_gateways();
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
        until("every job has ended", LONG, || self.jobs_have_ended());
    }

    pub fn jobs_have_ended(&self) -> Result<(), String> {
        let answer = self.site.cli().words("admin jobs --json");
        let report = answer.json();
        let jobs = report["jobs"].as_array().ok_or(answer.stderr)?;
        let is_over = jobs.iter().all(|job| job["state"] != "running" && job["state"] != "waiting");
        if is_over { Ok(()) } else { Err(report.to_string()) }
    }

    /// Does without a process that is down, by the command that `admin status` offers.
    pub(super) fn retire(&mut self, service: &str) {
        let words = until(&format!("`admin status` says how to retire the {service}"), LONG, || {
            let status = self.site.cli().words("admin status").stdout;
            let mut commands = status.split('`').filter_map(|quoted| quoted.strip_prefix("icefarm "));
            let words = commands.find(|words| words.starts_with(&format!("admin retire {service}")));
            words.map(str::to_owned).ok_or(status)
        });
        self.run_interrupted(&words);
    }

    fn obey(&mut self, words: &str) {
        match words.split(' ').collect::<Vec<_>>()[..] {
            ref command if self.arrangements.is_undone_by(command) => {}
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
