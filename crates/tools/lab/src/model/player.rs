//! The players and their names.

use std::fmt;

/// A client that wants a field. A player's request is a proposal, a transaction, an order or a wish to enter the
/// critical section, depending on the protocol.
///
/// The name is stored inline, so that a player is a plain value which any message can print.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Player {
    /// The position among the story's players in alphabetical order. Protocols break ties by it.
    rank: u8,
    field: Field,
    /// UTF-8, padded with zeros.
    name: [u8; Self::MAX_NAME_BYTES],
}

/// The number of the field that a player wants, or `None` in a story with only one field.
pub type Field = Option<std::num::NonZeroU8>;

impl Player {
    pub const MAX_NAME_BYTES: usize = 30;

    /// The players of the search. Every story knows them too.
    pub const STANDARD: [Self; 4] =
        [Self::new(0, None, "anna"), Self::new(1, None, "ben"), Self::new(2, None, "cleo"), Self::new(3, None, "dan")];

    /// `name` has at most [`Self::MAX_NAME_BYTES`], and no control character.
    pub const fn new(rank: u8, field: Field, name: &str) -> Self {
        let mut padded = [0; Self::MAX_NAME_BYTES];
        padded.split_at_mut(name.len()).0.copy_from_slice(name.as_bytes());
        Self { rank, field, name: padded }
    }

    pub fn name(&self) -> &str {
        str::from_utf8(&self.name).expect("it was copied from a string").trim_end_matches('\0')
    }

    pub fn field(self) -> Field {
        self.field
    }

    /// Whether both want the same field. Every player is a rival of itself.
    pub fn is_rival_of(self, other: Self) -> bool {
        self.field == other.field
    }

    /// The player as a command in a replicated log.
    pub fn encode(self) -> Vec<u8> {
        [&[self.rank, self.field.map_or(0, Into::into)], self.name().as_bytes()].concat()
    }

    /// The inverse of [`Self::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let [rank, field, name @ ..] = bytes else { return None };
        Some(Self::new(*rank, (*field).try_into().ok(), str::from_utf8(name).ok()?))
    }
}

impl fmt::Display for Player {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The rank identifies a player, and every state's `Debug` text is hashed, so the rest is left out.
impl fmt::Debug for Player {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.rank)
    }
}
