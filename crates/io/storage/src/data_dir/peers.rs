//! The file `PEERS`: for each other node, the incarnation of its disk that this node met first.
//!
//! ```text
//! icefarm peers 1
//! n2 0123456789abcdef
//! n3 fedcba9876543210
//! checksum 89abcdef01234567
//! ```

use super::text_file::TextFile;
use paxos::{Incarnation, NodeId};
use std::collections::BTreeMap;
use std::fmt::Write as _;

const TITLE: &str = "icefarm peers 1\n";

/// The incarnation in which each node was first met.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Peers(pub BTreeMap<NodeId, Incarnation>);

impl TextFile for Peers {
    fn render(&self) -> String {
        let mut text = TITLE.to_owned();
        for (node, incarnation) in &self.0 {
            let _ = writeln!(text, "{node} {incarnation}");
        }
        text
    }

    fn parse(text: &str) -> Option<Self> {
        let parse = |line: &str| {
            let (node, incarnation) = line.split_once(' ')?;
            Some((node.parse().ok()?, incarnation.parse().ok()?))
        };
        text.strip_prefix(TITLE)?.lines().map(parse).collect::<Option<_>>().map(Self)
    }
}
