//! The consistency levels of reads.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The consistency that a read asks for: how old the state that it shows may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Level {
    /// Linearizable: the read sees everything that was acknowledged before it began.
    Strong,
    /// At most this many milliseconds stale, provably.
    Bounded(u64),
    /// Read your writes, monotonic reads and writes, writes follow reads.
    Session,
    /// Some prefix of the chosen commands, however old.
    Eventual,
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Strong => f.write_str("strong"),
            Self::Bounded(ms) => write!(f, "bounded:{ms}"),
            Self::Session => f.write_str("session"),
            Self::Eventual => f.write_str("eventual"),
        }
    }
}

/// The highest bound that people may write, in milliseconds: 2^53 - 1, which JavaScript holds exactly.
const MAX_BOUND_MS: u64 = (1 << 53) - 1;

/// The text is not a level.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a read level: use strong, bounded:MS, session or eventual{most}", most = if .0.starts_with("bounded:") { format!("; MS is at most {MAX_BOUND_MS}") } else { String::new() })]
pub struct NotALevel(pub String);

impl FromStr for Level {
    type Err = NotALevel;

    fn from_str(text: &str) -> Result<Self, NotALevel> {
        match text {
            "strong" => Ok(Self::Strong),
            "session" => Ok(Self::Session),
            "eventual" => Ok(Self::Eventual),
            _ => match text.strip_prefix("bounded:").map(str::parse) {
                Some(Ok(ms @ ..=MAX_BOUND_MS)) => Ok(Self::Bounded(ms)),
                _ => Err(NotALevel(text.to_owned())),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_has_a_stated_maximum() {
        assert_eq!("bounded:9007199254740991".parse(), Ok(Level::Bounded(MAX_BOUND_MS)));
        let error = "bounded:9007199254740992".parse::<Level>().unwrap_err().to_string();
        assert!(error.contains("at most 9007199254740991"), "{error}");
    }
}
