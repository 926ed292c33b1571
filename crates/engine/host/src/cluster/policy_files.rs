//! Compares the cluster-wide settings in the nodes' files. The directory adopts a setting only when all nodes report it.

use paxos::NodeId;
use placement::{ClusterPolicy, PolicyBook};
use shard::game::RuleBook;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use wire::FileDigests;

/// This node's settings, and the fingerprints that the other nodes gave last.
#[derive(Debug)]
pub(crate) struct PolicyFiles {
    book: PolicyBook,
    own: FileDigests,
    /// Every node whose program gives fingerprints, this one included.
    nodes: BTreeMap<NodeId, FileDigests>,
}

impl PolicyFiles {
    pub fn new(me: NodeId, rules: &RuleBook, book: PolicyBook, replace_after_s: u64) -> Self {
        let own = FileDigests::of(rules, &book, replace_after_s);
        Self { book, own, nodes: [(me, own)].into() }
    }

    pub fn digests(&self) -> FileDigests {
        self.own
    }

    /// `files` is `None` if the program of `node` does not report them, or the node has left the cluster.
    pub fn set(&mut self, node: NodeId, files: Option<FileDigests>) {
        match files {
            Some(files) => _ = self.nodes.insert(node, files),
            None => _ = self.nodes.remove(&node),
        }
    }

    pub fn has_other_rules(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|files| files.rules != self.own.rules)
    }

    /// The settings that more than half of the known nodes have. The policies are known only if this node is one of those.
    pub fn of_majority(&self) -> ClusterPolicy {
        let [by_book, by_seconds] = self.groups().map(|groups| {
            let most = groups.first().filter(|most| 2 * most.len() > self.nodes.len())?;
            self.nodes.get(&most[0])
        });
        ClusterPolicy {
            book: by_book.filter(|files| files.policies == self.own.policies).map(|_| self.book.clone()),
            replace_after_s: by_seconds.map(|files| files.replace_after_s),
            ..ClusterPolicy::default()
        }
    }

    /// The settings that all `members` are known to share. Each member is paired with whether it is reachable: a node that is down may
    /// return with another file.
    pub fn unanimous(&self, mut members: impl Iterator<Item = (NodeId, bool)>) -> ClusterPolicy {
        let all_known = members.all(|(node, is_reachable)| is_reachable && self.nodes.contains_key(&node));
        let all =
            |of: fn(&FileDigests) -> u64| all_known && self.nodes.values().all(|files| of(files) == of(&self.own));
        ClusterPolicy {
            book: all(|files| files.policies).then(|| self.book.clone()),
            replace_after_s: all(|files| files.replace_after_s).then_some(self.own.replace_after_s),
            ..ClusterPolicy::default()
        }
    }

    /// The nodes grouped by the policies in their `world.toml`, and by `replace_after_s`. The largest group comes first.
    pub fn groups(&self) -> [Vec<Vec<NodeId>>; 2] {
        let by = |of: fn(&FileDigests) -> u64| {
            let mut groups: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
            for (node, files) in &self.nodes {
                groups.entry(of(files)).or_default().push(*node);
            }
            let mut groups: Vec<Vec<NodeId>> = groups.into_values().collect();
            groups.sort_by_key(|nodes| (Reverse(nodes.len()), nodes[0]));
            groups
        };
        [by(|files| files.policies), by(|files| files.replace_after_s)]
    }
}
