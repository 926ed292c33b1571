//! The first messages on a connection between two nodes, by which each decides whether to accept the other.

use crate::codec;
use placement::{PeerBoots, PolicyBook, WorldId};
use serde::{Deserialize, Serialize};
use world::RuleBook;
use xxhash_rust::xxh3::xxh3_64;

/// What a node says about itself before anything else. Until the receiver accepts it, neither sends the other more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Introduction {
    /// The sender's world, if it knows the id.
    pub world: Option<WorldId>,
    /// Whether every other node has seen the sender's current incarnation, so that it may be a founder of the world.
    pub founded: bool,
    /// Whether the sender belonged to a world in an earlier incarnation.
    pub emptied: bool,
    /// Whether the sender's roster lists the sender.
    pub listed: bool,
    /// The receiver's boots that the sender remembers.
    #[serde(rename = "lives")]
    pub peer_boots: PeerBoots,
    /// Fingerprints of the sender's files.
    pub files: FileDigests,
    /// Whether the sender still waits for the receiver's introduction.
    pub asks: bool,
}

/// Fingerprints of the settings in a node's files that concern the whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileDigests {
    /// Of the rules in `world.toml`.
    pub rules: u64,
    /// Of the policies in `world.toml`.
    pub policies: u64,
    /// The value in `live.toml`.
    pub replace_after_s: u64,
}

impl FileDigests {
    /// The fingerprints of these settings. Comments and layout in the files make no difference.
    pub fn of(rules: &RuleBook, policies: &PolicyBook, replace_after_s: u64) -> Self {
        let (rules, policies) = (xxh3_64(&codec::encode(rules)), xxh3_64(&codec::encode(policies)));
        Self { rules, policies, replace_after_s }
    }
}

/// Why a node refuses another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerRefusal {
    /// The two nodes belong to different worlds.
    OtherWorld,
    /// The cluster has a node with this number and another key.
    NumberTaken,
    /// The node has data of this world, but the cluster has no record of it: it joined after the copy from which the
    /// cluster was restored.
    Stray,
}

impl PeerRefusal {
    /// The label for scripts and metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::OtherWorld => "other_world",
            Self::NumberTaken => "number_taken",
            Self::Stray => "stray",
        }
    }
}
