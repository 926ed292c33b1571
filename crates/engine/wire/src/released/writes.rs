//! The encodings of an [`Envelope`], of which all but `Guarded` are released. They lose nothing, so every level uses them, and a new command
//! needs no new one.
#![expect(missing_docs, reason = "the model's types describe the fields")]

use crate::client::ActionCall;
use crate::{ClientId, Envelope, RequestBody, RequestNo, Ticket, codec};
use actions::ActionRequest;
use bytes::Bytes;
use placement::ShardId;
use primitives::splice;
use primitives::splice::Variants;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};
use world::released::Purchase;
use world::rules::logic::Verdict;
use world::{Bargain, Cheer, Command, Millis, PlayerName};

/// A ticket and a command in one array.
#[derive(Serialize, Deserialize)]
#[serde(rename = "Envelope")]
pub struct FlatCommand {
    client: ClientId,
    number: RequestNo,
    floor: RequestNo,
    deadline: Millis,
    player: PlayerName,
    command: Command,
}

impl From<FlatCommand> for Envelope {
    #[inline]
    fn from(FlatCommand { client, number, floor, deadline, player, command }: FlatCommand) -> Self {
        Self::Command(Ticket { client, number, floor, deadline, player }, command)
    }
}

/// Encodes like a [`FlatCommand`], without copying.
struct BorrowedCommand<'a>(&'a Ticket, &'a Command);

impl Serialize for BorrowedCommand<'_> {
    #[inline]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self(Ticket { client, number, floor, deadline, player }, command) = self;
        let mut flat = serializer.serialize_struct("Envelope", 6)?;
        flat.serialize_field("client", client)?;
        flat.serialize_field("number", number)?;
        flat.serialize_field("floor", floor)?;
        flat.serialize_field("deadline", deadline)?;
        flat.serialize_field("player", player)?;
        flat.serialize_field("command", command)?;
        flat.end()
    }
}

/// A write in a request.
#[derive(Serialize, Deserialize)]
pub enum RequestBodyVariants<C = FlatCommand> {
    Command { shard: ShardId, envelope: C },
    Bargain { shard: ShardId, ticket: Ticket, bargain: Box<Bargain> },
    Purchase { shard: ShardId, ticket: Ticket, purchase: Purchase },
    Action { shard: ShardId, call: Box<ActionCall> },
    Cheer(Cheer),
    Guarded { shard: ShardId, ticket: Ticket, command: Box<Command>, verdict: Verdict },
}
splice!(RequestBody, RequestBodyVariants);

impl Variants<RequestBody> for RequestBodyVariants {
    #[inline]
    fn of(body: &RequestBody) -> Option<impl Serialize> {
        let RequestBody::Write { shard, ref envelope } = *body else { return None };
        Some(match *envelope {
            Envelope::Command(ticket, Command::Trade(ref bargain)) => {
                RequestBodyVariants::Bargain { shard, ticket, bargain: bargain.clone() }
            }
            Envelope::Command(ref ticket, ref command) => match Purchase::of(command) {
                Some(purchase) => RequestBodyVariants::Purchase { shard, ticket: *ticket, purchase },
                None => RequestBodyVariants::Command { shard, envelope: BorrowedCommand(ticket, command) },
            },
            Envelope::Guarded(ticket, ref command, verdict) => {
                RequestBodyVariants::Guarded { shard, ticket, command: command.clone(), verdict }
            }
            Envelope::Action(ref call) => RequestBodyVariants::Action { shard, call: call.clone() },
            Envelope::Cheer(cheer) => RequestBodyVariants::Cheer(cheer),
        })
    }

    #[inline]
    fn into_model(self) -> RequestBody {
        let write = |shard, envelope| RequestBody::Write { shard, envelope };
        match self {
            Self::Command { shard, envelope } => write(shard, envelope.into()),
            Self::Bargain { shard, ticket, bargain } => {
                write(shard, Envelope::Command(ticket, Command::Trade(bargain)))
            }
            Self::Purchase { shard, ticket, purchase } => write(shard, Envelope::Command(ticket, purchase.into())),
            Self::Guarded { shard, ticket, command, verdict } => {
                write(shard, Envelope::Guarded(ticket, command, verdict))
            }
            Self::Action { shard, call } => write(shard, Envelope::Action(call)),
            Self::Cheer(cheer) => write(ShardId(0), Envelope::Cheer(cheer)),
        }
    }
}

/// A write in a log. A forwarded token is never stored.
#[derive(Serialize, Deserialize)]
pub enum ItemVariants {
    Client(FlatCommand),
    Bargain(Ticket, Box<Bargain>),
    Purchase(Ticket, Purchase),
    Action(Box<ActionRequest>),
    Cheer(Cheer),
    Guarded(Ticket, Box<Command>, Verdict),
}

impl From<&Envelope> for ItemVariants {
    fn from(envelope: &Envelope) -> Self {
        match envelope {
            Envelope::Command(ticket, Command::Trade(bargain)) => Self::Bargain(*ticket, bargain.clone()),
            Envelope::Command(ticket, command) => {
                if let Some(purchase) = Purchase::of(command) {
                    Self::Purchase(*ticket, purchase)
                } else {
                    let Ticket { client, number, floor, deadline, player } = *ticket;
                    Self::Client(FlatCommand { client, number, floor, deadline, player, command: command.clone() })
                }
            }
            Envelope::Guarded(ticket, command, verdict) => Self::Guarded(*ticket, command.clone(), *verdict),
            Envelope::Action(call) => Self::Action(Box::new(call.request.clone())),
            Envelope::Cheer(cheer) => Self::Cheer(*cheer),
        }
    }
}

impl From<ItemVariants> for Envelope {
    fn from(item: ItemVariants) -> Self {
        match item {
            ItemVariants::Client(command) => command.into(),
            ItemVariants::Bargain(ticket, bargain) => Self::Command(ticket, Command::Trade(bargain)),
            ItemVariants::Purchase(ticket, purchase) => Self::Command(ticket, purchase.into()),
            ItemVariants::Guarded(ticket, command, verdict) => Self::Guarded(ticket, command, verdict),
            ItemVariants::Action(request) => Self::from(*request),
            ItemVariants::Cheer(cheer) => Self::Cheer(cheer),
        }
    }
}

impl Envelope {
    /// The bytes from which gateways derive the client id for an `Idempotency-Key`. A retry may reach a gateway of another release, so
    /// they never change.
    pub fn fingerprint(command: &Command) -> Bytes {
        match (command, Purchase::of(command)) {
            (Command::Trade(bargain), _) => codec::encode(bargain),
            (_, Some(purchase)) => codec::encode(&purchase),
            (_, None) => codec::encode(command),
        }
    }
}
