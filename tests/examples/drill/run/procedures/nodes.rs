//! What happens to machines: their loss, their disks and their clocks.

use super::TOKEN_KEY;
use crate::run::Drill;
use crate::run::checks::list;
use crate::site::Damage;
use cluster_tests::{Signal, must};
use paxos::NodeId;
use std::fs;

impl Drill {
    pub(super) fn add_node(&mut self) {
        let place = self.dice.pick(self.site.topology().places());
        self.site.add_node(place);
    }

    /// Replaces one node after the other at its own address, so that the gateways' files name only nodes that have gone.
    pub(super) fn replace_all_nodes(&mut self) {
        for node in self.site.running().clone() {
            self.site.kill(&[node]);
            self.site.fill_vacancies(&[node]);
            self.remove_lost(node);
            self.await_copies();
        }
        self.restart_gateways();
    }

    pub(super) fn remove_lost(&mut self, node: NodeId) {
        self.run_after_join(&format!("admin remove-node {node}"));
    }

    /// Retries a command that is refused until the directory lists a new node.
    pub(super) fn run_after_join(&mut self, words: &str) {
        self.maybe_interrupt(words);
        self.log(&format!("    icefarm {words}"));
        self.site.cli().retry(words);
    }

    pub(super) fn lose_node(&mut self) {
        let node = *self.dice.pick(self.site.running());
        self.log(&format!("    {node} is lost"));
        self.site.kill(&[node]);
        self.site.set_damaged(Some((node, Damage::Lost)));
    }

    /// Rebuilds a voter with an empty disk, and perhaps from a folder that is older than the rotations of the token key.
    pub(super) fn wipe_node(&mut self) {
        let shards = self.site.cli().json("admin shards", 0);
        let voter = self.dice.pick(list(&shards["shards"][0]["voters"]));
        let node: NodeId = must(voter.as_str().expect("a node").parse());
        let home = self.site.cluster().home(node);
        self.site.kill(&[node]);
        must(fs::remove_dir_all(home.join("data")));

        if self.dice.one_in(2) {
            self.log(&format!("    {node} has its first token key"));
            for entry in must(fs::read_dir(home.join("keys"))).flatten() {
                if entry.file_name().to_string_lossy().starts_with(TOKEN_KEY) {
                    must(fs::remove_dir_all(entry.path()));
                }
            }
        }
        self.site.start_node(node, None);
        self.site.set_damaged(Some((node, Damage::Wiped)));
    }

    pub(super) fn start_with_wrong_clock(&mut self) {
        let offset = self.dice.pick(["+15m", "+40d", "+400d", "-40d"]);
        self.log(&format!("    the nodes' clocks are at {offset}"));
        for offset in [Some(offset), None] {
            self.site.stop_nodes(Signal::TERM);
            self.site.start_nodes(offset);
            self.play();
        }
    }
}
