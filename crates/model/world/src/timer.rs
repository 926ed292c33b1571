//! Timers: a [change](crate::change) sets one on its player, and the game server is asked when it is due.
//!
//! The server's answer and the end of the timer are one log item, a [`Firing`]. It names the timer's version, which is never used again.
//! So a timer takes effect once, however often the server is asked.

use crate::change::{InvalidChange, MAX_CALL_NAME, is_call_name};
use crate::{Bucket, Change, Json, Millis, PlayerName, Rejection, WorldSeed};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;
use std::str::FromStr;

/// The most timers of one player, and in one change.
pub const MAX_TIMERS: usize = 64;
/// The largest arguments of a timer.
pub const MAX_ARGUMENT_BYTES: usize = 1_024;
/// The latest time of a timer, in the year 2248. A time in microseconds exceeds it.
pub const MAX_TIME: Millis = Millis((1 << 43) - 1);
/// The longest delay of a timer: ten years.
pub const MAX_DELAY_MS: u64 = 3_660 * 86_400_000;

const FIRST_PAUSE_MS: u64 = 100;
const MAX_PAUSE_MS: u64 = 300_000;

/// The name of one of a player's timers. It has the form of a call's name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct TimerName(Box<str>);

/// The text is not a [`TimerName`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} cannot name a timer: write 1 to {MAX_CALL_NAME} letters, digits and -_.")]
pub struct NotATimerName(String);

/// When a timer is due, by the world's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Schedule {
    /// This many milliseconds after the change.
    In(u64),
    /// At this time, or at once if it has passed.
    At(Millis),
}

/// The part of a change that sets, replaces or cancels one timer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TimerEdit {
    /// Which timer.
    pub name: TimerName,
    /// Its time and its arguments; `None` cancels it.
    pub set: Option<(Schedule, Json)>,
}

/// Identifies one setting of a timer: the log time of the change, and the log position at which it was committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[doc(hidden)]
pub struct TimerVersion(pub Millis, pub u64);

/// A timer that has yet to take effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Timer {
    /// Its player.
    pub player: PlayerName,
    /// Its name.
    pub name: TimerName,
    #[doc(hidden)]
    pub version: TimerVersion,
    /// Its time.
    pub at: Millis,
    /// What the game server gets.
    pub arguments: Json,
    /// The attempts that have not ended it.
    pub attempts: u32,
    /// When the game server is asked next.
    pub next_attempt: Millis,
    /// Why the change of the last attempt was rejected; `None` if there was no such change.
    pub rejection: Option<Box<Rejection>>,
}

/// One attempt at a due timer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Firing {
    pub name: TimerName,
    pub version: TimerVersion,
    pub answer: TimerAnswer,
}

/// What the game server has answered for a timer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub enum TimerAnswer {
    /// The timer ends if this change takes effect.
    Done(Change),
    /// The timer ends without a change.
    Refused,
    /// No valid answer came.
    Missing,
    /// The change gives a field to this name, which no player has.
    NoRecipient(PlayerName),
}

/// The key of a player's timers: the player's bucket, followed by a hash of the name.
///
/// The index of due timers has no room for names. Players whose hashes collide share a row and its limit, so the hash is cryptographic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
#[doc(hidden)]
pub struct TimersId(pub u64);

/// A position in a shard's due timers: a row, and the time of its next attempt.
#[doc(hidden)]
pub type DueCursor = (Millis, TimersId);

impl TimersId {
    /// The bits that an id uses.
    pub const BITS: u32 = 52;
    const HASH_BITS: u32 = Self::BITS - u16::BITS;

    pub fn of(seed: WorldSeed, player: &PlayerName) -> Self {
        let digest = Sha256::digest(player.as_bytes());
        let hash = u64::from_be_bytes(*digest.first_chunk().expect("it has 32 bytes"));
        Self(u64::from(Bucket::of_player(seed, player).0) << Self::HASH_BITS | hash >> (u64::BITS - Self::HASH_BITS))
    }

    pub fn bucket(self) -> Bucket {
        Bucket(u16::try_from(self.0 >> Self::HASH_BITS).unwrap_or(u16::MAX))
    }
}

impl TimerEdit {
    /// Sets the timer, in place of any of this name.
    pub fn set(name: TimerName, schedule: Schedule, arguments: Json) -> Self {
        Self { name, set: Some((schedule, arguments)) }
    }

    /// Removes the timer, if there is one.
    pub fn cancel(name: TimerName) -> Self {
        Self { name, set: None }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.name.0.len() + self.set.as_ref().map_or(0, |(_, arguments)| arguments.bytes())
    }

    pub(crate) fn check(&self) -> Result<(), InvalidChange> {
        let Some((schedule, arguments)) = &self.set else { return Ok(()) };
        match *schedule {
            Schedule::In(delay) if delay > MAX_DELAY_MS => return Err(InvalidChange::TimerTime),
            Schedule::At(time) if time > MAX_TIME => return Err(InvalidChange::TimerTime),
            Schedule::In(_) | Schedule::At(_) => {}
        }
        crate::change::fits("a timer's arguments", arguments.bytes(), MAX_ARGUMENT_BYTES)?;
        Ok(arguments.check()?)
    }
}

#[doc(hidden)]
impl Timer {
    pub fn new(
        player: PlayerName,
        name: TimerName,
        version: TimerVersion,
        schedule: Schedule,
        arguments: Json,
    ) -> Self {
        let TimerVersion(now, _) = version;
        let at = match schedule {
            Schedule::In(delay) => now.plus(delay),
            Schedule::At(time) => time,
        };
        // A time in the past must not put the timer before those that have really waited.
        Self { player, name, version, at, arguments, attempts: 0, next_attempt: at.max(now), rejection: None }
    }

    /// Since when the timer should have taken effect.
    pub fn due_since(&self) -> Millis {
        self.at.max(self.version.0)
    }

    /// The pause after the attempt that comes next. It doubles with each.
    pub fn next_pause_ms(&self) -> u64 {
        FIRST_PAUSE_MS.saturating_mul(2_u64.saturating_pow(self.attempts)).min(MAX_PAUSE_MS)
    }

    /// About the timer's size in memory.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.name.0.len() + self.arguments.bytes()
    }
}

impl TimerAnswer {
    pub fn change(&self) -> Option<&Change> {
        if let Self::Done(change) = self { Some(change) } else { None }
    }
}

impl TimerName {
    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for TimerName {
    type Err = NotATimerName;

    fn from_str(text: &str) -> Result<Self, NotATimerName> {
        let refused = || NotATimerName(text.chars().take(2 * MAX_CALL_NAME).collect());
        is_call_name(text).then(|| Self(text.into())).ok_or_else(refused)
    }
}

impl TryFrom<String> for TimerName {
    type Error = NotATimerName;

    fn try_from(text: String) -> Result<Self, NotATimerName> {
        text.parse()
    }
}

impl From<TimerName> for String {
    fn from(name: TimerName) -> Self {
        name.0.into()
    }
}

impl fmt::Display for TimerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
