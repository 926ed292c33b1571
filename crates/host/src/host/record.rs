//! The cluster record: what the steward's node has the directory record, and how every node follows the policy in it.

use crate::clock::Mono;
use crate::host::Host;
use paxos::NodeId;
use placement::{ClusterPolicy, PolicyBook, ReadLevels};
use shard::state::State;
use wire::{Directory, Order, PolicyReport, PolicySource};
use world::FeatureLevel;

impl Host {
    /// The default read levels for clients, with the version of the roster that has them; `None` until the directory has a policy.
    pub fn read_levels(&self) -> Option<(u64, ReadLevels)> {
        self.roster.record.policy.book.is_some().then(|| (self.roster.version, self.members.read_levels().clone()))
    }

    /// Whether some nodes have other policies in `world.toml` than others, and another `replace_after_s` in `live.toml`.
    pub fn files_disagree(&self) -> [bool; 2] {
        self.policy_files.groups().map(|groups| groups.len() > 1)
    }

    /// Puts the default read levels into the map that clients get. Until the directory has a policy, they come from this node's file,
    /// if most nodes have the same.
    pub(super) fn follow_read_levels(&mut self) {
        let book = self.roster.record.policy.book.clone().or_else(|| self.policy_files.of_majority().book);
        self.members.follow_reads(book.unwrap_or_default(), self.foundation.founding().shards);
    }

    /// The orders that complete the record in `state`, the state of the directory's shard.
    pub(super) fn record_orders(&self, now: Mono, state: &State) -> Vec<Order> {
        let Some(land) = state.land().filter(|_| state.level() >= FeatureLevel::THIRD) else { return Vec::new() };
        let (directory, mut orders) = (state.directory(), Vec::new());
        let record = directory.record();
        if record.world.is_none() {
            let world = self.world().unwrap_or(self.new_world);
            orders.push(Order::Identify(world, Box::new(land.rules().clone())));
        }
        let key_of = |node: NodeId| if node == self.me { Some(self.key) } else { Some(self.vetting.accepted(node)?.0) };
        let unrecorded =
            directory.nodes().keys().filter(|node| !record.keys.contains_key(node) && self.detector.hears(now, **node));
        let keys: Vec<_> = unrecorded.filter_map(|node| Some((*node, key_of(*node)?))).collect();
        if !keys.is_empty() {
            orders.push(Order::Keys(keys));
        }
        let (files, adopted) = (self.unanimous_files(now, directory), directory.adopted_policy());
        let is_new = files.book.is_some() && files.book != adopted.book
            || files.replace_after_s.is_some() && files.replace_after_s != adopted.replace_after_s;
        if is_new {
            orders.push(Order::PolicyFiles(Box::new(files)));
        }
        orders
    }

    /// The policy for the steward. Below feature level 3 the directory has none, and programs of earlier releases do not tell of their
    /// files: then the files count that most of the other nodes have.
    pub(super) fn policy_in_force(&self, now: Mono, state: &State) -> ClusterPolicy {
        let directory = state.directory();
        let ClusterPolicy { book, replace_after_s } = directory.record().policy.clone();
        if book.is_some() && replace_after_s.is_some() {
            return ClusterPolicy { book, replace_after_s };
        }
        let most = self.policy_files.of_majority();
        let files =
            if state.level() >= FeatureLevel::THIRD { self.unanimous_files(now, directory).book } else { most.book };
        ClusterPolicy { book: book.or(files), replace_after_s: replace_after_s.or(most.replace_after_s) }
    }

    fn unanimous_files(&self, now: Mono, directory: &Directory) -> ClusterPolicy {
        let members =
            self.founding().nodes.iter().chain(directory.nodes().keys()).filter(|node| !directory.was_removed(**node));
        self.policy_files.unanimous(members.map(|node| (*node, self.detector.hears(now, *node))))
    }

    /// The answer to [`wire::DirectoryAsk::Policy`].
    pub(super) fn policy_report(&self, now: Mono, state: &State) -> PolicyReport {
        let directory = state.directory();
        let ClusterPolicy { book, replace_after_s } = self.policy_in_force(now, state);
        let recorded: Option<&PolicyBook> = directory.record().policy.book.as_ref();
        let source = match book {
            None => PolicySource::Defaults,
            Some(_) if recorded.is_some() && recorded != directory.adopted_policy().book.as_ref() => {
                PolicySource::Operator
            }
            Some(_) => PolicySource::Files,
        };
        let [world_files, live_files] = self.policy_files.groups();
        PolicyReport {
            shards: self.founding().shards,
            book: book.unwrap_or_default(),
            source,
            replace_after_s: replace_after_s.unwrap_or(ClusterPolicy::REPLACE_AFTER_S),
            world_files,
            live_files,
            unmet: self.steward.judge(now, directory),
        }
    }
}
