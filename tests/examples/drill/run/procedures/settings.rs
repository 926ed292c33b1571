//! Edits of a running node's settings.

use crate::run::Drill;
use crate::run::checks::Cause;
use crate::settings::CLOSED_REGISTRATION;
use cluster_tests::{Signal, must};
use paxos::NodeId;
use std::fs;

impl Drill {
    /// Opens the registration on one node only, until `admin status` has noticed.
    pub(super) fn misconfigure_node(&mut self) {
        let node = *self.dice.pick(self.site.running());
        let settings = must(fs::read_to_string(self.site.cluster().home(node).join("live.toml")));
        let warning = Cause::Warning("settings_differ");

        self.reload(node, &settings.replace(CLOSED_REGISTRATION, ""));
        self.await_reported(warning);

        self.reload(node, &settings);
        self.await_cleared(warning);
    }

    fn reload(&self, node: NodeId, settings: &str) {
        must(fs::write(self.site.cluster().home(node).join("live.toml"), settings));
        must(self.site.cluster().signal(node, Signal::HUP));
    }
}
