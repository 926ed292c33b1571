//! The envelope of every write. It says where the write goes and what it needs, so that the engine need not know what it is.

use crate::AnswerBody;
use actions::{Action, ActionRejection, ActionRequest};
use serde::{Deserialize, Serialize};
use std::fmt;
use world::command::Sender;
use world::rules::logic::Verdict;
use world::{
    Bucket, CallAnswer, Change, ChannelAddress, Cheer, ChunkId, Command, DocumentKey, FeatureLevel, Holder, Millis,
    Outcome, PlayerName, Target, WorldSeed,
};

/// Identifies one SDK instance, not a player: 128 random bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientId(pub u128);

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {:08x}", self.0 >> 96)
    }
}

/// The number of a command. Each client counts its own, from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestNo(pub u64);

/// A command's idempotency key, deadline and player.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The client that sends it.
    pub client: ClientId,
    /// The command's number; a retry keeps it.
    pub number: RequestNo,
    /// The client's lowest number that still has no answer. Answers below it may be forgotten, and commands below it
    /// are refused.
    pub floor: RequestNo,
    /// A time on the log's clock: from then on the command is `Expired` and never applied.
    pub deadline: Millis,
    /// The player who acts.
    pub player: PlayerName,
}

impl Ticket {
    /// The year 3000. A shard refuses a command with this deadline, and reveals its log time.
    pub const PROBE_DEADLINE: Millis = Millis(32_503_680_000_000);
}

/// An action on its way to a shard's leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionCall {
    /// The action.
    pub request: ActionRequest,
    /// The token of the caller for whom a gateway forwards the action; empty if the connection's own token counts. A gateway has no
    /// right to grant or to ban, so the leader's node verifies this token itself.
    #[serde(with = "serde_bytes")]
    pub token: Vec<u8>,
}

impl ActionCall {
    /// Whether this is an operator's or a service's change of the access list.
    pub fn is_moderation(&self) -> bool {
        matches!(self.request.action, Action::Access(_)) && self.request.action.is_audited()
    }
}

/// A write, from the client to the log. The variants differ in why a retry takes effect only once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Envelope {
    /// The shard's request table remembers the ticket.
    Command(Ticket, Command),
    /// A command with the game server's verdict. The shard consults its request table first, so a retry of a command that has taken
    /// effect is never refused.
    Guarded(Ticket, Box<Command>, Verdict),
    /// The journal remembers the key, unless the action is idempotent by itself.
    Action(Box<ActionCall>),
    /// An element of a grow-only set. Any node accepts it into its outbox.
    Cheer(Cheer),
}

impl Envelope {
    /// A command whose ticket the client has yet to fill in.
    pub fn unnumbered(player: PlayerName, command: Command) -> Self {
        let (number, floor, deadline) = Default::default();
        Self::Command(Ticket { client: ClientId(0), number, floor, deadline, player }, command)
    }

    /// The same command with a verdict.
    #[must_use]
    pub fn with_verdict(self, verdict: Option<Verdict>) -> Self {
        match (self, verdict) {
            (Self::Command(ticket, command), Some(verdict)) => Self::Guarded(ticket, Box::new(command), verdict),
            (envelope, _) => envelope,
        }
    }

    /// The ticket of a numbered write.
    #[inline]
    pub fn ticket(&self) -> Option<&Ticket> {
        if let Self::Command(ticket, _) | Self::Guarded(ticket, ..) = self { Some(ticket) } else { None }
    }

    /// The ticket, for the client that numbers and dates the write.
    #[inline]
    pub fn ticket_mut(&mut self) -> Option<&mut Ticket> {
        if let Self::Command(ticket, _) | Self::Guarded(ticket, ..) = self { Some(ticket) } else { None }
    }

    /// The player's command, if this is one.
    #[inline]
    pub fn command(&self) -> Option<&Command> {
        match self {
            Self::Command(_, command) => Some(command),
            Self::Guarded(_, command, _) => Some(command),
            Self::Action(_) | Self::Cheer(_) => None,
        }
    }

    /// The change that the write carries, and its player.
    #[inline]
    pub fn change(&self) -> Option<(Option<PlayerName>, &Change)> {
        match self {
            Self::Action(call) => match &call.request.action {
                Action::Change(player, change) => Some((*player, change)),
                _ => None,
            },
            _ => self.command()?.change().map(|change| (self.ticket().map(|ticket| ticket.player), change)),
        }
    }

    /// The player who acts, or whose documents a service changes.
    pub fn player(&self) -> Option<PlayerName> {
        match self {
            Self::Command(ticket, _) | Self::Guarded(ticket, ..) => Some(ticket.player),
            Self::Action(_) => self.change()?.0,
            Self::Cheer(cheer) => Some(cheer.player),
        }
    }

    /// The channel that the write is about.
    #[inline]
    pub fn channel(&self) -> Option<&ChannelAddress> {
        self.target().channel()
    }

    /// The key whose documents or channel the write changes, and its bucket.
    pub fn shared_key(&self, seed: WorldSeed) -> Option<(DocumentKey, Bucket)> {
        if let Some(channel) = self.channel() {
            return Some((channel.holder.key()?, channel.bucket(seed)));
        }
        let holder = self.change()?.1.other.as_ref()?.holder;
        if let Holder::Key(key) = holder { Some((key, holder.bucket(seed))) } else { None }
    }

    /// The size of the JSON values in the write. Everything else in a write is small.
    #[inline]
    pub fn payload_bytes(&self) -> usize {
        match self {
            Self::Action(call) => call.request.action.declaration().payload.bytes(),
            Self::Command(..) | Self::Guarded(..) | Self::Cheer(_) => self.command().map_or(0, Command::payload_bytes),
        }
    }

    /// The size of a call's result, which the request table keeps.
    #[inline]
    pub fn result_bytes(&self) -> usize {
        let Some(Command::Call(answer)) = self.command() else { return 0 };
        answer.content().and_then(|(result, _)| result).map_or(0, world::Json::bytes)
    }

    /// Whether the write speaks for the game server, which only a gateway has heard.
    pub fn needs_gateway(&self) -> bool {
        matches!(self, Self::Guarded(..)) || self.command().is_some_and(|command| command.sender() == Sender::Gateway)
    }

    /// Whether this is a keyed action that `answer` rejects without using up its key.
    #[inline]
    pub fn keeps_key_after(&self, answer: &AnswerBody) -> bool {
        if !matches!(self, Self::Action(call) if call.request.action.is_audited()) {
            return false;
        }
        if let AnswerBody::Settled { outcome: Outcome::Rejected(rejection), .. } = answer {
            return ActionRejection::Change(*rejection).is_transient();
        }
        matches!(answer, AnswerBody::Acted(acted, _) if acted.outcome.as_ref().is_err_and(|why| why.is_transient()))
    }

    /// Whether the write only asks for the outcome of an earlier one with its ticket.
    #[inline]
    pub fn is_recall(&self) -> bool {
        matches!(self.command(), Some(Command::Call(answer)) if **answer == CallAnswer::Missing)
    }

    /// Where the write goes, and what must be in memory when it is applied.
    #[inline]
    pub fn target(&self) -> Target<'_> {
        match self {
            Self::Command(ticket, command) => command.target(&ticket.player),
            Self::Guarded(ticket, command, _) => command.target(&ticket.player),
            Self::Action(call) => call.request.action.declaration().target,
            Self::Cheer(cheer) => Target::Chunk(cheer.field.chunk()),
        }
    }

    /// The bucket whose shard decides the write.
    #[inline]
    pub fn bucket(&self, seed: WorldSeed) -> Bucket {
        self.target().bucket(seed)
    }

    /// The chunk that must be in memory when the write is applied.
    #[inline]
    pub fn chunk(&self) -> Option<ChunkId> {
        self.target().chunk()
    }

    /// Whether only the shard's leader accepts the write.
    #[inline]
    pub fn needs_leader(&self) -> bool {
        !matches!(self, Self::Cheer(_))
    }

    /// Whether even an overloaded node must admit the write. A ban must get through to a node that the banned player overloads.
    #[inline]
    pub fn is_urgent(&self) -> bool {
        matches!(self, Self::Action(call) if call.is_moderation())
    }

    /// The lowest feature level that has the write.
    #[inline]
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Command(_, command) => command.since(),
            Self::Guarded(..) => FeatureLevel::FOURTH,
            Self::Action(call) => call.request.action.declaration().since,
            Self::Cheer(_) => FeatureLevel::THIRD,
        }
    }

    /// Why the write must not enter a log, whatever the state is.
    pub fn defect(&self) -> Option<String> {
        match self {
            Self::Command(..) | Self::Guarded(..) => self.command()?.defect(),
            Self::Action(call) => call.request.defect(),
            Self::Cheer(_) => None,
        }
    }

    /// Brings the write's outcome, which a shard of any feature level may have decided, into the current form.
    #[inline]
    pub fn upgrade(&self, outcome: &mut Outcome) {
        if let Outcome::Rejected(rejection) = outcome {
            *rejection = rejection.upgraded(self.command());
        }
    }

    /// The labels of players' writes in metrics.
    pub fn labels() -> impl Iterator<Item = &'static str> {
        std::iter::once("cheer").chain(Command::words())
    }

    /// The write's label in metrics; `None` for an action.
    pub fn label(&self) -> Option<&'static str> {
        match self {
            Self::Command(..) | Self::Guarded(..) => self.command().map(Command::word),
            Self::Action(_) => None,
            Self::Cheer(_) => Some("cheer"),
        }
    }
}

impl From<ActionRequest> for Envelope {
    fn from(request: ActionRequest) -> Self {
        Self::Action(Box::new(ActionCall { request, token: Vec::new() }))
    }
}
