//! Session tokens: the slots that a client has seen, so that any replica can tell whether it is fresh enough to answer.
//!
//! One slot for each shard is all it takes for the four guarantees of Terry et al. (*Session Guarantees for Weakly
//! Consistent Replicated Data*, 1994). Reads show the session's own writes and never go back in time, because a replica
//! answers only once it has applied that far. Writes come after what was read, because they go through the shard's log.

use crate::codec;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use paxos::Slot;
use placement::ShardId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use world::Bucket;
use xxhash_rust::xxh3::xxh3_64;

/// The prefix of the text form, which includes its version.
const PREFIX: &str = "ice1-";

/// A session's token: the slot that the session has reached in each shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Session {
    slots: BTreeMap<ShardId, Slot>,
}

/// The text is not a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotASession {
    /// The text does not begin with the prefix.
    #[error("a session begins with '{PREFIX}'")]
    Mark,
    /// The rest of the text cannot be read.
    #[error("the session's text is damaged or cut off")]
    Damaged,
}

impl Session {
    /// Notes that the session has seen `shard` at `slot`.
    pub fn saw(&mut self, shard: ShardId, slot: Slot) {
        let seen = self.slots.entry(shard).or_default();
        *seen = slot.max(*seen);
    }

    /// The slot up to which a replica of `shard` must have applied to answer this session.
    pub fn slot(&self, shard: ShardId) -> Slot {
        self.slots.get(&shard).copied().unwrap_or_default()
    }

    /// The child shards that the session has seen.
    pub fn child_shards(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.slots.range(ShardId::split_off(Bucket(0), 0)..).map(|(shard, _)| *shard)
    }

    /// The former name of [`Self::child_shards`].
    pub fn halves(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.child_shards()
    }

    /// Forgets shards until the session knows of at most `most`, but none of those that `stay`.
    pub fn shrink(&mut self, most: usize, stay: impl Fn(ShardId) -> bool) {
        let mut surplus = self.slots.len().saturating_sub(most);
        self.slots.retain(|shard, _| {
            let stays = surplus == 0 || stay(*shard);
            surplus -= usize::from(!stays);
            stays
        });
    }

    /// Adds what another session has seen.
    pub fn merge(&mut self, other: &Self) {
        for (&shard, &slot) in &other.slots {
            self.saw(shard, slot);
        }
    }

    /// The number of shards of which the session has seen anything.
    pub fn shards(&self) -> usize {
        self.slots.len()
    }
}

/// The text form: MessagePack and a checksum in URL-safe base64, so that it can be mailed, logged and pasted.
impl fmt::Display for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = codec::encode(self).to_vec();
        bytes.extend_from_slice(&checksum(&bytes));
        write!(f, "{PREFIX}{}", URL_SAFE_NO_PAD.encode(bytes))
    }
}

impl FromStr for Session {
    type Err = NotASession;

    fn from_str(text: &str) -> Result<Self, NotASession> {
        let letters = text.trim().strip_prefix(PREFIX).ok_or(NotASession::Mark)?;
        let bytes = URL_SAFE_NO_PAD.decode(letters).map_err(|_| NotASession::Damaged)?;
        let (body, sum) = bytes.split_last_chunk().ok_or(NotASession::Damaged)?;
        if checksum(body) != *sum {
            return Err(NotASession::Damaged);
        }
        codec::decode("session", body).map_err(|_| NotASession::Damaged)
    }
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = xxh3_64(bytes).to_le_bytes();
    [a, b, c, d]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(slots: &[(u32, u64)]) -> Session {
        let mut session = Session::default();
        for &(shard, slot) in slots {
            session.saw(ShardId(shard), Slot(slot));
        }
        session
    }

    #[test]
    fn a_session_never_steps_back_and_takes_in_others() {
        let mut one = session(&[(1, 9), (1, 7), (3, 2)]);
        one.merge(&session(&[(3, 5), (4, 1), (1, 3)]));
        assert_eq!(one, session(&[(1, 9), (3, 5), (4, 1)]));
        assert_eq!(one.slot(ShardId(2)), Slot::ZERO);
    }

    #[test]
    fn a_session_that_knows_too_much_forgets_what_it_may() {
        let mut one = session(&[(1, 9), (2, 7), (3, 2), (4, 4)]);
        one.shrink(2, |shard| [ShardId(1), ShardId(4)].contains(&shard));
        assert_eq!(one, session(&[(1, 9), (4, 4)]));
        one.shrink(1, |_| true);
        assert_eq!(one.shards(), 2, "both stay");
        one.shrink(5, |_| false);
        assert_eq!(one.shards(), 2, "there is room");
    }

    #[test]
    fn the_text_brings_everything_back_and_is_short() {
        for session in [
            session(&[]),
            session(&[(0, 0), (1, 127), (2, 128), (70_000, u64::MAX), (u32::MAX, 1)]),
            session(&(1..=64).map(|shard| (shard, 1_000_000)).collect::<Vec<_>>()),
        ] {
            let text = session.to_string();
            assert_eq!(text.parse(), Ok(session.clone()), "{text}");
            assert!(text.len() <= PREFIX.len() + 16 + session.shards() * 19, "{} letters", text.len());
        }
        let usual = session(&(1..=64).map(|shard| (shard, 1_000_000)).collect::<Vec<_>>()).to_string();
        assert!(usual.len() < 560, "64 shards with a million slots each: {} letters", usual.len());
    }

    #[test]
    fn text_that_is_not_a_session_is_refused_and_nothing_panics() {
        let good = session(&[(1, 300), (9, 5)]).to_string();
        assert_eq!("hello".parse::<Session>(), Err(NotASession::Mark));
        for cut in PREFIX.len()..good.len() {
            assert_eq!(good[..cut].parse::<Session>(), Err(NotASession::Damaged), "{}", &good[..cut]);
        }
        for at in PREFIX.len()..good.len() {
            let mut bad = good.clone().into_bytes();
            bad[at] = if bad[at] == b'A' { b'w' } else { b'A' };
            assert_eq!(String::from_utf8(bad).unwrap().parse::<Session>(), Err(NotASession::Damaged));
        }
        assert_eq!(
            format!("{good}\n").parse::<Session>().unwrap(),
            good.parse().unwrap(),
            "a file ends with a newline"
        );
    }
}
