//! The keyring: the public keys that a rotation has put in place of those in the nodes' files.
//!
//! A rotation begins with an overlap, in which the old and the new key are both trusted. A node uses the new key once the operator has
//! installed its secrets there. The operator then ends the overlap.

use crate::KeyId;
use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The keys that can be rotated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KeyKind {
    /// The certificate authority, and with it the nodes' own keys.
    Authority,
    /// The two keys that sign tokens.
    Tokens,
}

impl KeyKind {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::Authority, Self::Tokens];

    /// The word on the command line, and in the names of folders.
    pub fn word(self) -> &'static str {
        match self {
            Self::Authority => "authority",
            Self::Tokens => "token-key",
        }
    }
}

impl fmt::Display for KeyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The latest rotation of one kind of key. Public keys are in hexadecimal, and opaque to this crate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rotation {
    /// Counts the rotations of this kind, from 1.
    pub number: u32,
    /// The new public key.
    pub new: String,
    /// The old public key, during the overlap.
    pub old: Option<String>,
    /// The nodes' new keys, during the overlap of an authority.
    pub nodes: BTreeMap<NodeId, KeyId>,
}

/// A step of a rotation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RotationStep {
    /// Begins the overlap.
    Trust(KeyKind, Rotation),
    /// Ends the overlap of the rotation with this number.
    Drop(KeyKind, u32),
}

/// Why a step of a rotation was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the cluster is at another rotation of its {0}: use the folder from which that one was begun")]
pub struct OtherRotation(pub KeyKind);

/// The latest rotation of each kind of key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyring(pub BTreeMap<KeyKind, Rotation>);

impl Keyring {
    /// The latest rotation of `kind`.
    pub fn get(&self, kind: KeyKind) -> Option<&Rotation> {
        self.0.get(&kind)
    }

    /// Whether the old key of `kind` is still trusted.
    pub fn is_overlapping(&self, kind: KeyKind) -> bool {
        self.get(kind).is_some_and(|rotation| rotation.old.is_some())
    }

    /// The key that `node` gets with the new authority.
    pub fn next_key(&self, node: NodeId) -> Option<KeyId> {
        self.get(KeyKind::Authority)?.nodes.get(&node).copied()
    }

    /// Takes a step; repeating one has no further effect. Returns the nodes' keys that replace those on record.
    pub(crate) fn apply(&mut self, step: RotationStep) -> Result<BTreeMap<NodeId, KeyId>, OtherRotation> {
        match step {
            RotationStep::Trust(kind, next) => {
                let last = self.get(kind);
                if last.is_some_and(|last| (last.number, &last.new) == (next.number, &next.new)) {
                    return Ok(BTreeMap::new());
                }
                let follows = last.is_none_or(|last| last.old.is_none() && next.old.as_ref() == Some(&last.new));
                if !follows || next.number != last.map_or(0, |last| last.number).saturating_add(1) {
                    return Err(OtherRotation(kind));
                }
                self.0.insert(kind, next);
                Ok(BTreeMap::new())
            }
            RotationStep::Drop(kind, number) => {
                let last = self.0.get_mut(&kind).filter(|last| last.number == number).ok_or(OtherRotation(kind))?;
                last.old = None;
                Ok(std::mem::take(&mut last.nodes))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trust(number: u32, old: &str, new: &str) -> RotationStep {
        let nodes = BTreeMap::from([(NodeId(1), KeyId(number.into()))]);
        RotationStep::Trust(KeyKind::Authority, Rotation { number, new: new.into(), old: Some(old.into()), nodes })
    }

    #[test]
    fn rotations_follow_each_other_and_a_late_repeat_does_not_trust_the_old_key_again() {
        let mut keyring = Keyring::default();
        assert_eq!(keyring.apply(trust(1, "0a", "0b")), Ok(BTreeMap::new()));
        assert!(keyring.apply(trust(1, "0a", "0c")).is_err(), "a second operator");
        assert!(keyring.apply(trust(2, "0b", "0c")).is_err(), "the overlap has not ended");
        assert_eq!(keyring.apply(RotationStep::Drop(KeyKind::Authority, 1)), Ok([(NodeId(1), KeyId(1))].into()));
        assert_eq!(keyring.apply(trust(1, "0a", "0b")), Ok(BTreeMap::new()));
        assert!(!keyring.is_overlapping(KeyKind::Authority));
        assert!(keyring.apply(trust(2, "0a", "0c")).is_err(), "a folder that has missed a rotation");
        assert!(keyring.apply(trust(2, "0b", "0c")).is_ok());
    }
}
