//! The commands that players give to the world. `declarations.rs` lists them.

mod declarations;
mod expansion;

pub(crate) use declarations::other_commands;
pub use declarations::{Command, CommandKind, Deed, Verb};

use crate::target::{PlayerPage, Target};
use crate::{Acorns, Bargain, BuildingId, ChannelAddress, CharacterId, ChunkId, CropId, FieldId, PlayerName};
use std::fmt;
use std::str::FromStr;

/// Who may send a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    /// Whoever may act as its player.
    Player,
    /// Whoever may act as its player. The SDK registers the player first, and the command's rule must reject one who has no wallet.
    RegisteredPlayer,
    /// Only a gateway, which speaks for the game server. The player needs a wallet.
    Gateway,
}

/// A command's [`Target`] without its player, whose name travels beside the command.
#[derive(Clone, Copy)]
enum Start<'a> {
    /// The shard of the player's wallet, with these pages of the player.
    Wallet(&'static [PlayerPage]),
    /// The shard of a chunk, with that chunk.
    Chunk(ChunkId),
    /// The shard of a channel, with its pages.
    Channel(&'a ChannelAddress),
}

/// The arguments of all verbs, for [`Verb::command`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "the table of verbs describes them")]
pub struct Arguments {
    pub character: Option<CharacterId>,
    pub crop: Option<CropId>,
    pub building: Option<BuildingId>,
    pub price: Option<Acorns>,
    pub at_most: Option<Acorns>,
    pub version: Option<u32>,
}

impl Verb {
    /// The `outcome` that scripts see once the command has been carried out.
    pub fn done(self) -> &'static str {
        self.event().word()
    }
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The error for a word that names no command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no command '{}', only {}", .0, Verb::ALL.iter().map(|verb| verb.word()).collect::<Vec<_>>().join(", "))]
pub struct NotAVerb(pub String);

impl FromStr for Verb {
    type Err = NotAVerb;

    fn from_str(text: &str) -> Result<Self, NotAVerb> {
        Self::ALL.iter().copied().find(|verb| verb.word() == text).ok_or_else(|| NotAVerb(text.to_owned()))
    }
}

impl Deed {
    /// The word that scripts see as `outcome`.
    pub fn word(self) -> &'static str {
        self.verb().done()
    }
}

impl From<Bargain> for Command {
    fn from(bargain: Bargain) -> Self {
        Self::Trade(Box::new(bargain))
    }
}

impl Command {
    /// Puts up a building that [`costs`](crate::rules::Building::costs) this much.
    pub fn build(field: FieldId, building: BuildingId, costs: Acorns) -> Self {
        Self::Build { field, building, at_most: (costs > Acorns::ZERO).then_some(costs) }
    }

    /// The verb of a command about a field.
    #[inline]
    pub fn verb(&self) -> Option<Verb> {
        if let CommandKind::Verb(verb, _) = self.kind() { Some(verb) } else { None }
    }

    /// The field of a command about a field.
    #[inline]
    pub fn field(&self) -> Option<FieldId> {
        if let CommandKind::Verb(_, field) = self.kind() { Some(field) } else { None }
    }

    /// Where the command of `player` begins.
    #[doc(hidden)]
    #[inline]
    pub fn target(&self, player: &PlayerName) -> Target<'_> {
        match self.start() {
            Start::Wallet(pages) => Target::Player(*player, pages),
            Start::Chunk(chunk) => Target::Chunk(chunk),
            Start::Channel(channel) => Target::Channel(channel),
        }
    }

    /// The chunk at which the command begins; `None` if it begins at the player's wallet or at a [channel](Command::channel).
    #[inline]
    pub fn chunk(&self) -> Option<ChunkId> {
        if let Start::Chunk(chunk) = self.start() { Some(chunk) } else { None }
    }

    /// The channel that the command is about.
    #[inline]
    pub fn channel(&self) -> Option<&ChannelAddress> {
        if let Start::Channel(channel) = self.start() { Some(channel) } else { None }
    }

    /// Whether the player must have registered before.
    pub fn needs_wallet(&self) -> bool {
        self.sender() != Sender::Player
    }

    /// The words of the commands that can have a guard.
    pub fn guardable() -> impl Iterator<Item = &'static str> {
        Self::words().filter(|word| !Self::OTHER_WORDS.contains(&(word, false)))
    }

    /// The [words](Command::word) of all commands.
    #[doc(hidden)]
    pub fn words() -> impl Iterator<Item = &'static str> {
        Verb::ALL.iter().map(|verb| verb.word()).chain(Self::OTHER_WORDS.iter().map(|(word, _)| *word))
    }
}

#[test]
fn every_verb_makes_a_command_with_its_word_unless_an_argument_is_missing() {
    let field = FieldId::new(1, 2).unwrap();
    let (character, crop, building) = (Some(CharacterId(0)), Some(CropId(0)), Some(BuildingId(0)));
    let all = Arguments { character, crop, building, at_most: Some(Acorns(1)), ..Arguments::default() };

    for verb in Verb::ALL {
        assert_eq!(verb.command(field, &all).map(|command| command.word()), Some(verb.word()));
    }
    assert_eq!(Verb::Plant.command(field, &Arguments::default()), None);
}

#[test]
fn words_are_distinct_and_only_verbs_offers_acceptances_and_posts_are_guardable() {
    assert_eq!(Command::words().collect::<std::collections::BTreeSet<_>>().len(), Command::words().count());
    let others: Vec<&str> = Command::guardable().skip(Verb::ALL.len()).collect();
    assert_eq!(others, ["offer_trade", "accept_trade", "post"]);
    assert_eq!(Command::from(Bargain::Decline("sid-1".parse().unwrap())).word(), "decline_trade");
}
