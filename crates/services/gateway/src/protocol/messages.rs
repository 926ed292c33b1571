//! The control messages of the WebSocket, as MessagePack maps; [`live_views::rows`] has the bulk messages. `docs/protocol.md` explains
//! them, and the TypeScript types are generated from these (`cargo xtask generate`).

use crate::protocol::problem::Details;
use api_json::Arguments;
use live_views::rows::Have;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// The protocol that this gateway speaks.
pub const PROTOCOL: u32 = 1;
/// The longest message from a client, in bytes.
pub const MAX_MESSAGE: usize = 16 << 10;
/// The most shards for which `hello` says what the client has seen.
pub const MAX_SEEN: usize = 128;
/// The additions to the protocol that this gateway supports.
pub const FEATURES: [&str; 10] =
    ["cheers", "slas", "events", "sites", "documents", "quiet", "shared", "screen", "requests", "channels"];
/// The addition that needs feature level 4: [`Hello::follows`].
pub const FOLLOWS: &str = "follows";
/// The addition that needs several gateways: naming an area can lead to another one.
pub const AREAS: &str = "areas";

/// A message from the client.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ToGateway {
    /// The handshake; must come first.
    Hello(Hello),
    /// Replaces the client's view.
    Look(Look),
    /// A command on one field.
    Command(Command),
    /// A command on many fields.
    Each(Each),
    /// Reads one field.
    Field(ReadField),
    /// Cheers a field.
    Cheer {
        /// Repeated in the answer.
        id: u32,
        /// Which field.
        x: u32,
        /// Which field.
        y: u32,
    },
    /// Reads the cheers in a rectangle of at most 65,536 fields.
    Cheers {
        /// Repeated in the answer.
        id: u32,
        /// The north-west field.
        x: u32,
        /// The north-west field.
        y: u32,
        /// How many fields.
        w: u32,
        /// How many fields.
        h: u32,
    },
    /// Asks for the next page of events.
    Events(ReadEvents),
    /// Replaces the shared documents that the client follows. Released programs switch over the TypeScript union, so it lacks this.
    #[ts(skip)]
    Follow(Follow),
    /// A request of the HTTP API. Like `follow`, it is not in the TypeScript union.
    #[ts(skip)]
    Request(ApiRequest),
    /// Follows a channel. Like `follow`, it is not in the TypeScript union.
    #[ts(skip)]
    Listen(Listen),
    /// Ends the `listen` with this `id`. It has no answer.
    #[ts(skip)]
    Unlisten {
        /// The `id` of the `listen`.
        id: u32,
    },
    /// A keep-alive.
    Ping {
        /// Repeated in the answer.
        id: u32,
    },
}

/// Introduces the client.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Hello {
    /// The protocol the client speaks.
    pub protocol: u32,
    /// This instance of the client: 16 to 64 letters, digits, `-` and `_`, drawn at random and kept over reconnects.
    pub client: String,
    /// The player's token. Without one, the client can only look.
    #[serde(default)]
    #[ts(optional)]
    pub token: Option<String>,
    /// Shards of which the client has seen more than its blocks show: `[shard, slot]` each, from answers to its
    /// commands.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<(u32, u64)>>")]
    pub seen: Vec<(u32, u64)>,
    /// Whether the client stores the token of a `renewed` message.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub renews: bool,
    /// What the gateway shall push: `me`, `cheers`, `documents`, `news`. It ignores other words.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub follows: Vec<String>,
    /// Whether any gateway has welcomed this client before. An overloaded gateway turns other clients away first.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub resumes: bool,
    /// Whether `fresh` shall come only with pongs and changes, and while a bound is poor.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub quiet: bool,
    /// Whether changes outside the rectangle of the last `look` shall be held back until the next message, for at most ten seconds.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub screen: bool,
    /// Whether the client still has a socket at another gateway. An overloaded gateway then turns it away like a newcomer.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub moves: bool,
    /// Whether the client understands `queued`, and then goes on waiting for its `welcome`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub waits: bool,
}

/// Tells a returning client that `waits` that its `welcome` is delayed, because many clients return at once.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
pub struct Queued {
    /// The gateway sends its next message within this time.
    pub wait_ms: u32,
}

/// The rectangle that the client subscribes to, in cells of a zoom level.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Look {
    /// Repeated in the answer.
    pub id: u32,
    /// 0 to 7.
    pub level: u8,
    /// The north-west cell.
    pub x: u32,
    /// The north-west cell.
    pub y: u32,
    /// How many cells.
    pub w: u32,
    /// How many cells.
    pub h: u32,
    /// The read level; `session` by default.
    #[serde(default)]
    #[ts(optional)]
    pub read: Option<String>,
    /// Blocks of level 0 that the client already has.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<Have>>")]
    pub have: Vec<Have>,
}

/// A command, numbered by the client.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Command {
    /// Repeated in the answer.
    pub id: u32,
    /// Rises with every command of this instance, also after a restart; a repeated command keeps its number.
    pub number: u64,
    /// The lowest number that has no answer yet.
    pub floor: u64,
    /// What to do: the `do` of a `Deed`.
    pub r#do: String,
    /// Which field.
    pub x: u32,
    /// Which field.
    pub y: u32,
    /// The verb's argument.
    #[serde(flatten)]
    pub words: Arguments,
}

/// The same command on many fields. Each is answered by itself: the first under `id` and `number`, every other under the next higher ones.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Each {
    /// The `id` of the first field's answer. If the message is refused as a whole, the problem has this one.
    pub id: u32,
    /// The number of the first field's command.
    pub number: u64,
    /// The lowest number that has no answer yet.
    pub floor: u64,
    /// What to do: the `do` of a `Deed`.
    pub r#do: String,
    /// Which fields, at most 256, as `[x, y]` each.
    pub fields: Vec<(u32, u32)>,
    /// The verb's argument.
    #[serde(flatten)]
    pub words: Arguments,
}

/// A read of one field.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct ReadField {
    /// Repeated in the answer.
    pub id: u32,
    /// Which field.
    pub x: u32,
    /// Which field.
    pub y: u32,
    /// The read level; `strong` by default.
    #[serde(default)]
    #[ts(optional)]
    pub read: Option<String>,
    /// An SLA in place of `read`, like `strong@20ms=1,eventual@2s=0.2`.
    #[serde(default)]
    #[ts(optional)]
    pub sla: Option<String>,
}

/// The shared documents that the client follows from now on.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Follow {
    /// Repeated if the message is refused.
    pub id: u32,
    /// At most 16, as `[collection, key]` each.
    pub documents: Vec<(String, String)>,
}

/// A channel that the client follows from now on.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct Listen {
    /// Repeated in each `lines`, and in the `problem` that refuses or ends them. It replaces an earlier `listen` with the same id.
    pub id: u32,
    /// Which channel.
    pub channel: api_json::Channel,
    /// The last `next` that the client has had; by default it gets all lines that the channel keeps.
    #[serde(default)]
    #[ts(optional, type = "number")]
    pub after: u64,
}

/// What is new in a channel. The first such message comes at once.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
pub struct PushedLines {
    /// The `id` of the `listen`.
    pub id: u32,
    /// The news.
    #[serde(flatten)]
    pub lines: api_json::Lines,
}

/// A request to one of the HTTP API's routes for playing.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct ApiRequest {
    /// Repeated in the answer.
    pub id: u32,
    /// `GET` by default.
    #[serde(default)]
    #[ts(optional)]
    pub method: Option<String>,
    /// The path and the query, like `/v1/view?x=1&y=2`.
    pub path: String,
    /// The bearer token. The connection's token is not implied.
    #[serde(default)]
    #[ts(optional)]
    pub token: Option<String>,
    /// The `Idempotency-Key`.
    #[serde(default)]
    #[ts(optional)]
    pub key: Option<String>,
    /// JSON text.
    #[serde(default)]
    #[ts(optional)]
    pub body: Option<String>,
}

/// What the route has answered.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
pub struct ApiResponse {
    /// The `id` of the request.
    pub id: u32,
    /// The HTTP status.
    pub status: u16,
    /// Names the request in the gateway's log.
    pub request_id: String,
    /// JSON text.
    pub body: String,
}

/// A request for a page of events. The client sends the next request when it has handled the page, which is the flow control.
#[derive(Clone, Debug, PartialEq, Deserialize, TS)]
pub struct ReadEvents {
    /// Repeated in the answer.
    pub id: u32,
    /// A cursor, or `now`. By default, the oldest event comes first.
    #[serde(default)]
    #[ts(optional)]
    pub after: Option<String>,
    /// Only events that name this player.
    #[serde(default)]
    #[ts(optional)]
    pub player: Option<String>,
    /// Only these types.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub types: Vec<String>,
    /// Only events in the rectangle `[x, y, w, h]`.
    #[serde(default)]
    #[ts(optional)]
    pub area: Option<(u32, u32, u32, u32)>,
    /// The most events, up to 1,000; 100 by default.
    #[serde(default)]
    #[ts(optional)]
    pub limit: Option<u32>,
    /// How long to wait for an event if there is none yet; at most 10,000.
    #[serde(default)]
    #[ts(optional)]
    pub wait_ms: Option<u32>,
    /// A service's or an operator's token, in place of the connection's.
    #[serde(default)]
    #[ts(optional)]
    pub token: Option<String>,
}

/// A control message from the gateway.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum FromGateway {
    /// The answer to `hello`.
    Welcome(Box<Welcome>),
    /// It is not in the TypeScript union, which released programs may match exhaustively.
    #[ts(skip)]
    Queued(Queued),
    /// The key that signed the client's token is being rotated. The connection goes on under this token, and the client must store it.
    Renewed {
        /// The new token.
        token: String,
        /// The current recovery code, unless the token expires.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        recovery_code: Option<String>,
    },
    /// The answer to `look`.
    Looking {
        /// The `id` of the `look`.
        id: u32,
        /// How many blocks the client now sees.
        blocks: u32,
    },
    /// The result of a command or a read.
    Answer {
        /// The `id` of the request.
        id: u32,
        /// The `number` of the command.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        number: Option<u64>,
        /// The result, in the same form as the command line's JSON.
        result: Outcome,
    },
    /// The answer to `cheer`.
    Cheered {
        /// The `id` of the request.
        id: u32,
        /// The count, and where the cheer is stored.
        result: api_json::Cheered,
    },
    /// The answer to `cheers`.
    Cheers {
        /// The `id` of the request.
        id: u32,
        /// The counts.
        result: api_json::CheersAnswer,
    },
    /// The answer to `events`.
    Events {
        /// The `id` of the request.
        id: u32,
        /// The page.
        result: api_json::EventsAnswer,
    },
    /// The answer to `request`. Like that, it is not in the TypeScript union.
    #[ts(skip)]
    Response(ApiResponse),
    /// The answer to `ping`.
    Pong {
        /// The `id` of the `ping`.
        id: u32,
        /// The cluster's clock.
        #[ts(type = "number")]
        time_ms: u64,
    },
    /// A message was refused.
    Problem {
        /// The `id` of the message, if it could be read.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        id: Option<u32>,
        /// The reason.
        problem: Details,
    },
    /// The last message.
    Bye {
        /// The reason.
        problem: Details,
        /// Other gateways, if the client should try one.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        #[ts(optional, as = "Option<Vec<OtherNode>>")]
        nodes: Vec<OtherNode>,
    },
}

/// A control message that only a client which `follows` it gets.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Pushed {
    /// The player's own state, at once and after every change.
    Me(Box<api_json::Me>),
    /// The event feed may have news for the player.
    News {
        /// Whether such notices come. They do not while the history service is unavailable.
        pushed: bool,
    },
    /// A shared document, at once and after every change. Like `follow`, it is not in the TypeScript union.
    #[ts(skip)]
    Document(Box<api_json::SharedDocument>),
    /// Lines of a channel. Like `listen`, it is not in the TypeScript union.
    #[ts(skip)]
    Lines(Box<PushedLines>),
    /// The client may not read the channel of the `listen` with this id, or no longer.
    #[ts(skip)]
    Problem {
        /// The `id` of the `listen`.
        id: u32,
        /// The reason.
        problem: Box<Details>,
    },
}

/// What a client needs to know to begin.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
pub struct Welcome {
    /// The protocol the gateway speaks.
    pub protocol: u32,
    /// The cluster's id. Anything remembered from another cluster belongs to another world.
    pub cluster: String,
    /// The gateway's node, or the name of a standalone gateway.
    pub node: String,
    /// The node's region.
    pub region: String,
    /// The world's seed, which determines its terrain.
    pub seed: u64,
    /// The cluster's clock.
    #[ts(type = "number")]
    pub time_ms: u64,
    /// The player, if the client has a token.
    pub player: Option<String>,
    /// The rule book.
    pub rules: api_json::Rules,
    /// How many fields an `each` may name. Gateways that know no such message leave it out.
    #[ts(optional, as = "Option<u32>")]
    pub each: u32,
    /// The additions to the protocol that the gateway supports: `cheers`, `slas`, `events`, `sites`, `documents`, `quiet`, `shared`, `follows`,
    /// `screen`, `requests`, `channels`, `areas`. Early gateways leave it out.
    #[ts(optional, as = "Option<Vec<String>>")]
    pub features: Vec<&'static str>,
    /// A random sample of the other gateways, those of this region first. It has some of every region.
    pub nodes: Vec<OtherNode>,
    /// The gateway that the neighbours of the socket's `area` use, unless that is this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub better: Option<OtherNode>,
}

/// Another gateway that the client can use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct OtherNode {
    /// Its node, or its name.
    pub node: String,
    /// The node's region.
    pub region: String,
    /// Its address, like `http://10.0.0.2:8080`.
    pub http: String,
    /// Set for a node's own gateway if its region has standalone ones, which clients should prefer.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub backup: bool,
}

/// The result, in the same form as the command line's JSON.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
#[serde(untagged)]
pub enum Outcome {
    /// A command was done.
    Done(api_json::Done),
    /// A field was read.
    Field(api_json::FieldAnswer),
    /// The command or read failed.
    Refused(api_json::Refusal),
}
