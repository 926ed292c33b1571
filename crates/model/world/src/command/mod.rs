//! The commands that players give to the world: where each goes, and what it needs. `verbs.rs` lists those about a field.

mod table;
mod verbs;

pub use verbs::{Command, Deed, Verb};

use crate::trade::Odd;
use crate::{Acorns, Bargain, BuildingId, Change, ChannelAddress, CharacterId, ChunkId, CropId, FieldId};
use std::fmt;
use std::str::FromStr;

/// The words of the commands that are not in the table of verbs, by [`Command::label`].
const OTHER_WORDS: [&str; 8] =
    ["offer_trade", "accept_trade", "post", "decline_trade", "register", "edit", "call", "report_line"];
/// This many of them, from the first on, can have a guard.
const GUARDABLE_OTHERS: usize = 3;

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

    /// The chunk at which the command begins; `None` if it begins at the player's wallet or at a [channel](Command::channel).
    #[inline]
    pub fn chunk(&self) -> Option<ChunkId> {
        match self {
            Self::Edit(change) => change.only_field().map(|part| part.field.chunk()),
            _ => self.field().filter(|_| self.funds().is_none()).map(FieldId::chunk),
        }
    }

    /// The channel that the command is about.
    #[inline]
    pub fn channel(&self) -> Option<&ChannelAddress> {
        match self {
            Self::Post(post) => Some(&post.channel),
            Self::ReportLine(line) => Some(&line.channel),
            _ => None,
        }
    }

    /// The change that the command carries.
    #[inline]
    pub fn change(&self) -> Option<&Change> {
        match self {
            Self::Edit(change) => Some(change),
            Self::Call(answer) => answer.content().map(|(_, change)| change),
            _ => None,
        }
    }

    /// Whether the player must have registered before.
    pub fn needs_wallet(&self) -> bool {
        self.funds().is_some() || matches!(self, Self::Trade(_) | Self::Edit(_) | Self::Call(_))
    }

    /// Why the command must not enter a log, whatever the state is.
    pub fn defect(&self) -> Option<String> {
        match self {
            // A few thousand such offers would not fit into the log.
            Self::Trade(bargain) if bargain.is_too_much() => Some(Odd::TooMuch.to_string()),
            // The other player's program could not show the amount. `apply` cannot check this, because its behaviour is released.
            Self::Trade(bargain) if bargain.has_too_many_acorns() => {
                Some(format!("each side of a trade may give at most {} acorns", Acorns::MAX_TRADED))
            }
            Self::Edit(change) => change.check_own().err().map(|invalid| invalid.to_string()),
            Self::Call(answer) => answer.check().err().map(|invalid| invalid.to_string()),
            Self::Post(post) => post.defect(),
            _ => None,
        }
    }

    /// The words of the commands that can have a guard.
    pub fn guardable() -> impl Iterator<Item = &'static str> {
        Verb::ALL.iter().map(|verb| verb.word()).chain(OTHER_WORDS.into_iter().take(GUARDABLE_OTHERS))
    }

    /// The word for the command in guards and metrics.
    pub fn word(&self) -> &'static str {
        self.verb().map_or_else(|| OTHER_WORDS[self.label()], Verb::word)
    }

    /// The labels of all commands in metrics.
    #[doc(hidden)]
    pub fn labels() -> impl Iterator<Item = &'static str> {
        OTHER_WORDS.into_iter().chain(Verb::ALL.iter().map(|verb| verb.word()))
    }

    /// The command's index in [`Command::labels`].
    #[doc(hidden)]
    pub fn label(&self) -> usize {
        match self {
            Self::Trade(bargain) => match **bargain {
                Bargain::Offer { .. } => 0,
                Bargain::Accept(_) => 1,
                Bargain::Decline(_) => 3,
            },
            Self::Post(_) => 2,
            Self::Edit(_) => 5,
            Self::Call(_) => 6,
            Self::ReportLine(_) => 7,
            _ => self.verb().map_or(4, |verb| OTHER_WORDS.len() + verb as usize),
        }
    }
}

#[test]
fn every_verb_makes_its_own_command_with_its_own_label() {
    let field = FieldId::new(1, 2).unwrap();
    let (character, crop, building) = (Some(CharacterId(0)), Some(CropId(0)), Some(BuildingId(0)));
    let all = Arguments { character, crop, building, at_most: Some(Acorns(1)), ..Arguments::default() };
    let label = |command: Command| Command::labels().nth(command.label()).unwrap();

    for verb in Verb::ALL {
        assert_eq!(verb.command(field, &all).map(label), Some(verb.word()));
    }
    let others = [Command::Register, Bargain::Decline("sid-1".parse().unwrap()).into()];
    assert_eq!(others.map(label), ["register", "decline_trade"]);
    assert_eq!(Verb::Plant.command(field, &Arguments::default()), None);
}
