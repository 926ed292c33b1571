//! Changes of the stored settings, and edits of a running node's own.

use crate::run::Drill;
use crate::run::checks::Cause;
use crate::settings::{self, Origin};
use cluster_tests::{LONG, Signal, must, until};
use paxos::NodeId;
use std::fs;

impl Drill {
    /// Moves some settings from the files to the directory, which must be at feature level 6.
    pub fn store_settings(&mut self) {
        let origin = Origin::FIRST;
        self.run_interrupted(&format!("admin settings set accounts.registration=closed {}", origin.pair()));
        self.stored_origin = Some(origin);
        settings::remove_stored_keys(&mut self.site);
    }

    /// A restored cluster has the stored settings of its restore point, and the files of the folder that gave it the keys.
    pub(super) fn review_restored_settings(&mut self) {
        if self.stored_origin.is_some() {
            settings::remove_stored_keys(&mut self.site);
        } else {
            self.finalize_upgrade();
            self.store_settings();
        }
    }

    pub(super) fn change_stored_setting(&mut self) {
        let origin = Origin(self.dice.below(u32::MAX));
        self.run_interrupted(&format!("admin settings set {}", origin.pair()));
        self.stored_origin = Some(origin);
        self.check_settings();
    }

    pub fn check_settings(&self) {
        let origin = self.stored_origin.unwrap_or(Origin::FIRST);
        until("the settings are in force on every process", LONG, || settings::compare(&self.site, origin));
    }

    /// Opens the registration in the file of one node, until `admin status` has noticed.
    pub(super) fn misconfigure_node(&mut self) {
        let node = *self.dice.pick(self.site.running());
        let settings = must(fs::read_to_string(self.site.cluster().home(node).join("live.toml")));
        let warnings = ["settings_differ", "settings_overridden"].map(Cause::Warning);

        self.reload(node, &settings.replace("[accounts]", "[accounts]\nregistration = 'open'"));
        for warning in warnings {
            self.await_reported(warning);
        }

        self.reload(node, &settings);
        for warning in warnings {
            self.await_cleared(warning);
        }
    }

    fn reload(&self, node: NodeId, settings: &str) {
        must(fs::write(self.site.cluster().home(node).join("live.toml"), settings));
        must(self.site.cluster().signal(node, Signal::HUP));
    }
}
