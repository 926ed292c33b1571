// Made from the gateway's Rust types by `cargo xtask generate`: change them there. docs/protocol.md says what they mean.

/** The version of the protocol. */
export const PROTOCOL = 1;
/** The longest message to a gateway, in bytes. */
export const MAX_MESSAGE = 16384;
/** The largest width and height of a view, in cells. */
export const MAX_SIDE = 1024;
/** The most blocks that a view may touch. */
export const MAX_BLOCKS = 128;
/** The most fields that one command may be given for. */
export const MAX_EACH = 256;
/** The most shards for which a hello says what the client has seen. */
export const MAX_SEEN = 128;
/** The shard number in a receipt that covers many shards. */
export const ALL_SHARDS = 4294967295;

/** What to do with a field. Releases add to it: give each `switch` a `default`. */
export type AnyDeed =
  | { readonly do: "claim"; readonly character?: string }
  | { readonly do: "plant"; readonly crop: string }
  | { readonly do: "tend" }
  | { readonly do: "harvest" }
  | { readonly do: "build"; readonly building: string }
  | { readonly do: "offer"; readonly price: bigint | null }
  | { readonly do: "abandon" }
  | { readonly do: "buy"; readonly at_most: bigint; readonly version?: number }
  | { readonly do: "uproot" };

/** The `outcome` of a deed that was done. */
export type AnyDid = "claimed" | "planted" | "tended" | "harvested" | "built" | "offered" | "abandoned" | "bought" | "uprooted";

/** What to do with a field. Only the verbs of release 0.3: see `AnyDeed`. */
export type Deed =
  | { readonly do: "claim"; readonly character?: string }
  | { readonly do: "plant"; readonly crop: string }
  | { readonly do: "tend" }
  | { readonly do: "harvest" }
  | { readonly do: "build"; readonly building: string }
  | { readonly do: "offer"; readonly price: bigint | null }
  | { readonly do: "abandon" }
  | { readonly do: "buy"; readonly at_most: bigint; readonly version?: number };

/** The `outcome` of a deed that was done. */
export type Did = "claimed" | "planted" | "tended" | "harvested" | "built" | "offered" | "abandoned" | "bought";

/**
 * A player's account.
 */
export type Account = { name: string, status: "active" | "banned" | "deleting" | "deleted", acorns: number, 
/**
 * The acorns on their way to the wallet.
 */
pending: number, 
/**
 * The number of the player's fields.
 */
fields: number, 
/**
 * The providers of the player's external identities; `studio` for an external id.
 */
logins: Array<string>, 
/**
 * The same identities, each with its id.
 */
identities: Array<Identity>, 
/**
 * Whether the player is banned. A deleted account keeps its ban, which keeps its logins out.
 */
banned: boolean, 
/**
 * When the ban ends by itself, in the world's time.
 */
banned_until_ms: number | null, 
/**
 * When the deletion that the player has asked for begins.
 */
deletion_due_ms: number | null, };

/**
 * The answer to a request for an account.
 */
export type AccountAnswer = { outcome: "ok", player: Account, };

/**
 * Effects that a character has on these terrains, or with these crops.
 */
export type Affinity = { on: Array<string>, with: Array<string>, effects: Effects, };

/**
 * A false receipt.
 */
export type Alarm = { 
/**
 * The node that gave the receipt.
 */
node: string, 
/**
 * The node whose auditor found it.
 */
found_by: string, 
/**
 * The receipt's shard.
 */
shard: number, 
/**
 * The receipt's slot.
 */
slot: number, 
/**
 * The receipt's level.
 */
level: string, 
/**
 * The bound that the receipt stated.
 */
bound_ms: number, 
/**
 * How stale the answer was, at least.
 */
staleness_ms: number, };

/**
 * A request to one of the HTTP API's routes for playing.
 */
export type ApiRequest = { 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * `GET` by default.
 */
method?: string, 
/**
 * The path and the query, like `/v1/view?x=1&y=2`.
 */
path: string, 
/**
 * The bearer token. The connection's token is not implied.
 */
token?: string, 
/**
 * The `Idempotency-Key`.
 */
key?: string, 
/**
 * JSON text.
 */
body?: string, };

/**
 * What the route has answered.
 */
export type ApiResponse = { 
/**
 * The `id` of the request.
 */
id: number, 
/**
 * The HTTP status.
 */
status: number, 
/**
 * Names the request in the gateway's log.
 */
request_id: string, 
/**
 * JSON text.
 */
body: string, };

/**
 * One action of an operator or a service.
 */
export type AuditEntry = { id: string, time_ms: number, 
/**
 * `operator`, `service`, or `player` for one who has deleted their own account.
 */
role: string, 
/**
 * The name in the actor's token.
 */
actor: string | null, 
/**
 * The id of the actor's token, by which it can be revoked.
 */
token_id: string, 
/**
 * Such as `grant`, `ban` or `drain`.
 */
action: string, 
/**
 * The action's arguments, for people.
 */
detail: string, 
/**
 * The player concerned.
 */
player: string | null, 
/**
 * The key of a keyed command.
 */
key: string | null, 
/**
 * Why, in the actor's words.
 */
reason: string | null, 
/**
 * Why it had no effect; `null` if it was done.
 */
rejected: string | null, };

/**
 * A page of the audit log.
 */
export type AuditLog = { outcome: "ok", 
/**
 * The latest first.
 */
entries: Array<AuditEntry>, 
/**
 * For earlier entries, ask again with this as `before`; `null` if there are none.
 */
next: string | null, };

/**
 * The audited reads of one level.
 */
export type AuditedReads = { 
/**
 * `strong`, `bounded`, `session` or `eventual`.
 */
level: string, 
/**
 * The reader's region.
 */
region?: string, 
/**
 * The region of the shard's leader.
 */
leader_region?: string, 
/**
 * How many reads were audited.
 */
samples: number, 
/**
 * How many of them were answered within a second.
 */
answered: number, 
/**
 * Answers with every write to their shard that was acknowledged before the read began.
 */
fresh: number, 
/**
 * Answers without one of these writes.
 */
stale: number, 
/**
 * Answers that overlapped a write, or that no leader could be compared with.
 */
undetermined: number, 
/**
 * How long the answers took.
 */
latency_ms: Spread | null, 
/**
 * The staleness bounds that their receipts stated.
 */
bound_ms: Spread | null, 
/**
 * How stale the stale answers were, at least.
 */
staleness_ms: Spread | null, };

/**
 * A building's effects on the other fields within this radius in its chunk. Each kind of building counts once for a field.
 */
export type Aura = { radius: number, effects: Effects, };

/**
 * The most that changes add to one crop, in percent.
 */
export type Boosts = { max_ripening: number, max_harvest: number, };

/**
 * A player gets land only in a chunk where the player has a camp, which may be built on a free field.
 */
export type Camps = { 
/**
 * The building that is a camp.
 */
building: string, 
/**
 * The price of the first camp held, of the second, and so on. There is no camp beyond the last.
 */
costs: number[], 
/**
 * Within this radius of a camp, only the camp's owner can claim fields.
 */
reserves: number, 
/**
 * The most camps in one chunk.
 */
per_chunk: number, };

/**
 * A change or a call that has taken effect.
 */
export type ChangeAnswer = { outcome: "changed" | "called", 
/**
 * Only after a service's change: whether an earlier request with this key had done it.
 */
repeated?: boolean, 
/**
 * Only after a call: what the game server has answered.
 */
result?: unknown, 
/**
 * The wallet right afterwards; `null` if the account was deleted meanwhile.
 */
player: ChangedWallet | null, 
/**
 * The new version of each document that was written or removed, by collection; not those of another player.
 */
versions: Record<string, number>, receipt: Receipt, };

export type ChangedWallet = { name: string, acorns: number, };

/**
 * One channel: its name, and one of `chunk`, `key` and `player`.
 */
export type ChannelAddress = { 
/**
 * Its name in the rule book.
 */
name: string, 
/**
 * As `[cx, cy]`.
 */
chunk?: [number, number], 
/**
 * A key of the studio's choice.
 */
key?: string, 
/**
 * A player's exact name.
 */
player?: string, };

/**
 * One kind of channel.
 */
export type ChannelEntry = { name: string, 
/**
 * `chunk`, `key` or `player`.
 */
on: string, 
/**
 * `public`, `landowners`, `readers`, `owner` or `service`.
 */
read: string, 
/**
 * `anybody`, `landowners`, `readers`, `owner` or `service`.
 */
post: string, 
/**
 * The collection whose document under the same key names the `readers`.
 */
readers?: string, 
/**
 * The most lines.
 */
keep: number, 
/**
 * The hours after which a line is dropped.
 */
max_age_h: number, 
/**
 * The largest value of a line.
 */
max_bytes: number, };

/**
 * Where a cheer is stored.
 */
export type CheerReceipt = { durability: "one disk" | "two disks" | "decided", 
/**
 * The node that accepted the cheer.
 */
node: string, 
/**
 * The nodes that hold the cheer until its shard can be reached; none once it is decided.
 */
disks: Array<string>, 
/**
 * The shard that has decided it.
 */
shard?: number, 
/**
 * A slot of that shard that includes it.
 */
slot?: number, };

/**
 * `[4, bx, by, rows]`, where a row is `[offset, count]`. Only a client that follows `cheers` gets this frame.
 */
export type CheerRows = [4, number, number, Array<[number, number]>];

/**
 * The answer to a cheer.
 */
export type Cheered = { outcome: "cheered", field: CheeredField, receipt: CheerReceipt, };

/**
 * The field that was cheered.
 */
export type CheeredField = { x: number, y: number, 
/**
 * It has at least this many cheers, including this one.
 */
cheers: number, };

/**
 * The cheers in a rectangle.
 */
export type CheersAnswer = { outcome: "ok", 
/**
 * `[x, y, cheers]` for each field that has any.
 */
cheers: Array<[number, number, number]>, receipts: Array<Receipt>, };

/**
 * Where a player has land, according to the estate index.
 */
export type ChunksAnswer = { outcome: "ok", name: string, 
/**
 * The number of the player's fields.
 */
fields: number, receipt: Receipt, 
/**
 * The first 4,096 chunks with fields of the player, as `[x / 64, y / 64]`, row by row.
 */
chunks: Array<[number, number]>, 
/**
 * The player's number of fields in each of them.
 */
chunk_fields: Array<number>, };

/**
 * A cluster's nodes and shards.
 */
export type Cluster = { nodes: Array<Node>, shards: Array<Shard>, 
/**
 * Nodes whose replicas are missing from `shards`, and why.
 */
missing: { [key in string]: string }, };

/**
 * One kind of document.
 */
export type Collection = { name: string, 
/**
 * `player`, `field` or `key`.
 */
on: string, 
/**
 * `public`, `owner`, `readers` or `service`.
 */
read: string, 
/**
 * `owner` or `service`.
 */
write: string, max_bytes: number, 
/**
 * Whether a field's document is removed when the field's owner loses the field.
 */
ends_with_ownership: boolean, };

/**
 * A command, numbered by the client.
 */
export type Command = { 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * Rises with every command of this instance, also after a restart; a repeated command keeps its number.
 */
number: bigint, 
/**
 * The lowest number that has no answer yet.
 */
floor: bigint, 
/**
 * What to do: the `do` of a `Deed`.
 */
do: string, 
/**
 * Which field.
 */
x: number, 
/**
 * Which field.
 */
y: number, 
/**
 * The character who will live there.
 */
character?: string, 
/**
 * What to sow.
 */
crop?: string, 
/**
 * What to build.
 */
building?: string, 
/**
 * The price in acorns; without one, the field is not for sale.
 */
price?: bigint | null, 
/**
 * The most acorns to pay.
 */
at_most?: bigint, 
/**
 * The version of the field that the buyer saw: nothing is bought at another one.
 */
version?: number, };

/**
 * What the audit of live traffic has found in the last ten minutes.
 */
export type Consistency = { outcome: "ok", 
/**
 * The reads of each level, in all regions.
 */
levels: Array<AuditedReads>, 
/**
 * The reads of each level, by the regions of the reader and of the leader.
 */
reads: Array<AuditedReads>, 
/**
 * How long replicas take to show an acknowledged write.
 */
convergence: Array<Convergence>, 
/**
 * How many answers were older than their receipts allow, since the nodes started. It must be 0.
 */
false_receipts: number, 
/**
 * The latest of these answers.
 */
alarms: Array<Alarm>, 
/**
 * The nodes that did not report.
 */
missing: Array<string>, };

/**
 * The state of automatic balancing, and of a rolling restart.
 */
export type Controls = { 
/**
 * Whether an operator has paused automatic balancing.
 */
is_balancing_paused: boolean, 
/**
 * The shards that automatic balancing leaves where they are.
 */
pinned: Array<number>, 
/**
 * The rolling restart that is under way.
 */
restart: RollingRestart | null, };

/**
 * How long the replicas in one region take to show writes that were acknowledged in another, or in the same.
 */
export type Convergence = { 
/**
 * The region of the shard's leader.
 */
leader_region: string, 
/**
 * The replica's region.
 */
region: string, 
/**
 * How many times a replica was asked for a write.
 */
samples: number, 
/**
 * How many times it did not show the write within three seconds.
 */
timed_out: number, 
/**
 * The times of the others.
 */
time_ms: Spread | null, };

/**
 * What grows on a field.
 */
export type Crop = { name: string, planted_ms: number, ripe_ms: number, };

/**
 * `[crop, planted_ms, ripe_ms]`
 */
export type CropCell = [number, number, number];

/**
 * A crop.
 */
export type CropEntry = { name: string, glyph: string, about: string, ripens_after_ms: number, yields: number, 
/**
 * How much tending shortens the time that is left, in percent.
 */
tending: number, 
/**
 * The kinds of terrain that it grows on.
 */
grows_on: Array<string>, 
/**
 * The building that a player must own in a chunk to plant the crop there.
 */
needs?: string, 
/**
 * Present if the entry can no longer be chosen.
 */
retired?: boolean, 
/**
 * The file of its picture, which gateways serve under `/pictures/`.
 */
picture?: string, };

export type Currency = { one: string, many: string, };

/**
 * An order for `count` harvests of a crop on a terrain.
 */
export type DailyOrder = { id: number, crop: string, terrain: string, count: number, 
/**
 * The harvests so far.
 */
done: number, pays: number, delivered: boolean, };

/**
 * A ranking that the world file declares.
 */
export type DeclaredRanking = { name: string, 
/**
 * The collection on players whose documents have the score.
 */
collection: string, 
/**
 * The integer member that is the score.
 */
member: string, };

/**
 * The answer to a dismissal of reports.
 */
export type DismissalAnswer = { outcome: "ok", receipt: Receipt, };

/**
 * The answer to a read, a write or a removal of a document.
 */
export type DocumentAnswer = { outcome: "ok" | "written" | "removed", receipt: Receipt, 
/**
 * Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
 */
value: unknown, 
/**
 * It grows with every write and removal, and is never used again.
 */
version: number, 
/**
 * The players who may read a document under a key, if there are any. Only services see them.
 */
readers?: Array<string>, };

/**
 * A page of a collection on keys.
 */
export type DocumentList = { 
/**
 * In no meaningful order. Any page may be short, or empty.
 */
documents: Array<SharedDocument>, 
/**
 * The `after` of the next page; `null` on the last one.
 */
next: string | null, };

/**
 * `[5, bx, by, rows]`, where a row is `[offset, collection, version, JSON text]`, without a text after a removal. Only a client that
 * follows `documents` gets this frame.
 */
export type DocumentRows = [5, number, number, Array<[number, string, number | bigint, string | null]>];

/**
 * A document.
 */
export type DocumentState = { 
/**
 * Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
 */
value: unknown, 
/**
 * It grows with every write and removal, and is never used again.
 */
version: number, 
/**
 * The players who may read a document under a key, if there are any. Only services see them.
 */
readers?: Array<string>, };

/**
 * The answer to `claim` and the other commands.
 */
export type Done = { outcome: Did, field: Field, 
/**
 * The acorns that a harvest has sent on their way.
 */
acorns?: number, 
/**
 * What the field has cost.
 */
price?: number, receipt: Receipt, };

/**
 * The same command on many fields. Each is answered by itself: the first under `id` and `number`, every other under the next higher ones.
 */
export type Each = { 
/**
 * The `id` of the first field's answer. If the message is refused as a whole, the problem has this one.
 */
id: number, 
/**
 * The number of the first field's command.
 */
number: bigint, 
/**
 * The lowest number that has no answer yet.
 */
floor: bigint, 
/**
 * What to do: the `do` of a `Deed`.
 */
do: string, 
/**
 * Which fields, at most 256, as `[x, y]` each.
 */
fields: Array<[number, number]>, 
/**
 * The character who will live there.
 */
character?: string, 
/**
 * What to sow.
 */
crop?: string, 
/**
 * What to build.
 */
building?: string, 
/**
 * The price in acorns; without one, the field is not for sale.
 */
price?: bigint | null, 
/**
 * The most acorns to pay.
 */
at_most?: bigint, 
/**
 * The version of the field that the buyer saw: nothing is bought at another one.
 */
version?: number, };

/**
 * What a plan does to a node.
 */
export type Effect = { node: string, replicas: NowAndThen, leads: NowAndThen, };

/**
 * What a character or a building does for its field, in percent.
 */
export type Effects = { 
/**
 * How much larger a harvest is.
 */
harvest: number, 
/**
 * How much less time a crop takes.
 */
ripening: number, 
/**
 * How much more tending shortens the time that is left.
 */
tending: number, };

/**
 * A character or a building.
 */
export type Entry = { name: string, glyph: string, about: string, effects: Effects, 
/**
 * What a building costs, in acorns.
 */
costs?: number, 
/**
 * Where a character has further effects.
 */
thrives?: Affinity, 
/**
 * What a building does for the fields around it.
 */
around?: Aura, 
/**
 * The level that a player needs for a building.
 */
level?: number, 
/**
 * Present if the entry can no longer be chosen.
 */
retired?: boolean, 
/**
 * The file of its picture, which gateways serve under `/pictures/`.
 */
picture?: string, };

/**
 * Where a player has land.
 */
export type EstateAnswer = { outcome: "ok", 
/**
 * Chunks in which the player has fields, row by row.
 */
chunks: Array<EstateChunk>, 
/**
 * If there are more, ask again with this as `after`; `null` if these are all.
 */
next: string | null, receipts: Array<Receipt>, };

/**
 * A chunk in which a player has land.
 */
export type EstateChunk = { 
/**
 * Its north-west field.
 */
x: number, y: number, 
/**
 * How many of its fields the player owns.
 */
fields: number, };

/**
 * A player's call of the game server.
 */
export type EventCall = { 
/**
 * The caller.
 */
player: string, name: string, };

/**
 * The document that an event is about.
 */
export type EventDocument = { collection: string, 
/**
 * Only for a document under a key.
 */
key?: string, version: number, 
/**
 * Left out after a removal, and above 1,024 bytes. Over the WebSocket it is the JSON's text.
 */
value?: unknown, };

/**
 * Who has caused an event.
 */
export type EventOrigin = { 
/**
 * `service`, `operator`, `gateway` or `player`.
 */
role: string, 
/**
 * The name in the token. Players do not see it.
 */
name?: string, 
/**
 * The key of a keyed command. Players do not see it.
 */
key?: string, };

/**
 * A page of events. It may be short, or empty, although there are more.
 */
export type EventsAnswer = { outcome: "ok", events: Array<WorldEvent>, 
/**
 * The cursor for the next page in the same direction.
 */
next: string, 
/**
 * Whether the feed has events beyond `next`, which may or may not match.
 */
has_more: boolean, };

/**
 * A document in an export.
 */
export type ExportedDocument = { collection: string, 
/**
 * The field that it is on, as `[x, y]`; `null` if it is on the player.
 */
field: [number, number] | null, 
/**
 * Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
 */
value: unknown, 
/**
 * It grows with every write and removal, and is never used again.
 */
version: number, 
/**
 * The players who may read a document under a key, if there are any. Only services see them.
 */
readers?: Array<string>, };

/**
 * A field.
 */
export type Field = { x: number, y: number, terrain: string, claimable: boolean, owner: string | null, character: string | null, crop: Crop | null, structures: Array<string>, price: number | null, version: number, 
/**
 * At least this many players have cheered the field. A watch leaves it out.
 */
cheers?: number, };

/**
 * The answer to a read of one field.
 */
export type FieldAnswer = { outcome: "ok", field: Field, receipt: Receipt, };

/**
 * What a node reports about itself. Counters begin when it starts.
 */
export type Figures = { version: string, 
/**
 * The other nodes that it hears from.
 */
hears: Array<string>, 
/**
 * Syncs of its log.
 */
syncs: number, log_records: number, log_bytes: number, 
/**
 * Commands answered.
 */
commands: number, 
/**
 * Reads answered.
 */
reads: number, 
/**
 * CPU time used.
 */
cpu_ms: number, 
/**
 * Resident memory.
 */
memory_bytes: number, 
/**
 * How many slots the slowest follower is behind, in the worst of the shards that this node leads.
 */
lag: number, };

/**
 * An order that each player gets once: `count` harvests of a crop, on any terrain and at any time.
 */
export type FirstOrder = { id: number, crop: string, count: number, 
/**
 * The harvests so far.
 */
done: number, pays: number, 
/**
 * Its position among the world's first orders, from 1.
 */
number: number, 
/**
 * The number of the world's first orders.
 */
of: number, };

/**
 * An order that each player gets once: `count` harvests of a crop, on any terrain.
 */
export type FirstOrderTemplate = { crop: string, count: number, pays: number, };

/**
 * The shared documents that the client follows from now on.
 */
export type Follow = { 
/**
 * Repeated if the message is refused.
 */
id: number, 
/**
 * At most 16, as `[collection, key]` each.
 */
documents: Array<[string, string]>, };

/**
 * One frame of a bulk message.
 */
export type Frame = Land | Tiles | Fresh | NewRules;

/**
 * `[2, time_ms, receipts]`
 */
export type Fresh = [2, number, Array<ReceiptRow>];

/**
 * A control message from the gateway.
 */
export type FromGateway = { "type": "welcome" } & Welcome | { "type": "renewed", 
/**
 * The new token.
 */
token: string, 
/**
 * The current recovery code, unless the token expires.
 */
recovery_code?: string, } | { "type": "looking", 
/**
 * The `id` of the `look`.
 */
id: number, 
/**
 * How many blocks the client now sees.
 */
blocks: number, } | { "type": "answer", 
/**
 * The `id` of the request.
 */
id: number, 
/**
 * The `number` of the command.
 */
number?: bigint, 
/**
 * The result, in the same form as the command line's JSON.
 */
result: Outcome, } | { "type": "cheered", 
/**
 * The `id` of the request.
 */
id: number, 
/**
 * The count, and where the cheer is stored.
 */
result: Cheered, } | { "type": "cheers", 
/**
 * The `id` of the request.
 */
id: number, 
/**
 * The counts.
 */
result: CheersAnswer, } | { "type": "events", 
/**
 * The `id` of the request.
 */
id: number, 
/**
 * The page.
 */
result: EventsAnswer, } | { "type": "pong", 
/**
 * The `id` of the `ping`.
 */
id: number, 
/**
 * The cluster's clock.
 */
time_ms: number, } | { "type": "problem", 
/**
 * The `id` of the message, if it could be read.
 */
id?: number, 
/**
 * The reason.
 */
problem: ProblemDetails, } | { "type": "bye", 
/**
 * The reason.
 */
problem: ProblemDetails, 
/**
 * Other gateways, if the client should try one.
 */
nodes?: Array<OtherNode>, };

/**
 * A standalone gateway, as of its last heartbeat.
 */
export type Gateway = { 
/**
 * Drawn at each start.
 */
name: string, 
/**
 * Its `host:port`.
 */
http: string, 
/**
 * Its region.
 */
region: string, 
/**
 * Its process id.
 */
pid: number, 
/**
 * Its open WebSockets.
 */
sockets: number, 
/**
 * `starting`, `serving`, `overloaded` or `draining`.
 */
state: string, 
/**
 * The version of its program.
 */
version: string, };

/**
 * The gateways that run without a node.
 */
export type Gateways = { 
/**
 * By region and address.
 */
gateways: Array<Gateway>, };

/**
 * What one side gives: fields, with everything on them, and acorns.
 */
export type Goods = { 
/**
 * The fields, by column and row.
 */
fields: Array<[number, number]>, 
/**
 * The acorns.
 */
acorns: number, };

/**
 * A leadership that is handed over.
 */
export type Handover = { shard: number, from: string, to: string, };

/**
 * A block of level 0 that a client holds: `bx`, `by`, `shard`, `slot`.
 */
export type Have = [number, number, number, bigint];

/**
 * The busiest shards, chunks, players and keys. Under load, the rates are estimates from a sample.
 */
export type Heat = { 
/**
 * The shards with any request or viewer in the last 10 to 20 seconds, the most writes first.
 */
shards: Array<HotShard>, 
/**
 * The chunks with the most writes in that time.
 */
chunks: Array<HotChunk>, 
/**
 * The same for players.
 */
players: Array<HotPlayer>, 
/**
 * The same for the keys of shared documents.
 */
keys: Array<HotKey>, 
/**
 * The width of each of a minute's `ranges`.
 */
buckets_per_range: number, 
/**
 * The requested minutes that had any write, the oldest first. A node forgets its minutes when it restarts.
 */
minutes: Array<HeatMinute>, 
/**
 * The world's time.
 */
time_ms: number, 
/**
 * Whether players and keys are named. That takes an operator's or an observer's token.
 */
has_names: boolean, 
/**
 * The nodes that have not reported.
 */
missing: Array<string>, };

/**
 * The writes of one minute.
 */
export type HeatMinute = { 
/**
 * When it began.
 */
time_ms: number, 
/**
 * The writes a second in each of 256 ranges of buckets.
 */
ranges: Array<number>, 
/**
 * The chunks with the most writes.
 */
chunks: Array<HotChunk>, 
/**
 * The same for players.
 */
players: Array<HotPlayer>, 
/**
 * The same for keys.
 */
keys: Array<HotKey>, };

/**
 * Introduces the client.
 */
export type Hello = { 
/**
 * The protocol the client speaks.
 */
protocol: number, 
/**
 * This instance of the client: 16 to 64 letters, digits, `-` and `_`, drawn at random and kept over reconnects.
 */
client: string, 
/**
 * The player's token. Without one, the client can only look.
 */
token?: string, 
/**
 * Shards of which the client has seen more than its blocks show: `[shard, slot]` each, from answers to its
 * commands.
 */
seen?: Array<[number, bigint]>, 
/**
 * Whether the client stores the token of a `renewed` message.
 */
renews?: boolean, 
/**
 * What the gateway shall push: `me`, `cheers`, `documents`, `news`. It ignores other words.
 */
follows?: Array<string>, 
/**
 * Whether any gateway has welcomed this client before. An overloaded gateway turns other clients away first.
 */
resumes?: boolean, 
/**
 * Whether `fresh` shall come only with pongs and changes, and while a bound is poor.
 */
quiet?: boolean, 
/**
 * Whether changes outside the rectangle of the last `look` shall be held back until the next message, for at most ten seconds.
 */
screen?: boolean, 
/**
 * Whether the client still has a socket at another gateway. An overloaded gateway then turns it away like a newcomer.
 */
moves?: boolean, 
/**
 * Whether the client understands `queued`, and then goes on waiting for its `welcome`.
 */
waits?: boolean, };

/**
 * A player with land in a chunk may `tend` another player's crop there.
 */
export type Helping = { 
/**
 * How much that shortens the time that is left, in percent.
 */
tending: number, 
/**
 * The percentage of the crop's yield, rounded up, that the helper gets when the crop is harvested.
 */
pays: number, };

/**
 * Where a chunk is at home.
 */
export type HomeAnswer = { 
/**
 * The region; `null` if the policy gives the chunk no lasting home.
 */
region: string | null, 
/**
 * The round trip from the gateway's region to there; `null` without a home, and while the home is unreachable.
 */
rtt_ms: number | null, };

/**
 * A chunk of 64 × 64 fields with many writes.
 */
export type HotChunk = { 
/**
 * The column of its first field.
 */
x: number, 
/**
 * The row of its first field.
 */
y: number, 
/**
 * Its bucket.
 */
bucket: number, 
/**
 * The shard that has the bucket now.
 */
shard: number, 
/**
 * Its writes a second.
 */
writes_per_s: number, 
/**
 * The player who sends most of them, if one does.
 */
player: string | null, };

/**
 * A key whose shared documents have many writes.
 */
export type HotKey = { 
/**
 * The key.
 */
key: string, 
/**
 * Its bucket.
 */
bucket: number, 
/**
 * The shard that has the bucket now.
 */
shard: number, 
/**
 * Its writes a second.
 */
writes_per_s: number, 
/**
 * The player who sends most of them, if one does.
 */
player: string | null, };

/**
 * A player with many writes.
 */
export type HotPlayer = { 
/**
 * The player.
 */
player: string, 
/**
 * The bucket of a recent write.
 */
bucket: number, 
/**
 * The shard that has the bucket now.
 */
shard: number, 
/**
 * The player's writes a second.
 */
writes_per_s: number, };

/**
 * The load of a shard.
 */
export type HotShard = { 
/**
 * The shard.
 */
shard: number, 
/**
 * Commands, actions and cheers a second.
 */
writes_per_s: number, 
/**
 * Reads a second, at all replicas.
 */
reads_per_s: number, 
/**
 * The subscriptions to its chunks. A gateway has one for all its viewers of a chunk.
 */
viewers: number, };

/**
 * An external identity by which a player enters.
 */
export type Identity = { 
/**
 * Names the login, for `unlink`.
 */
id: string, provider: string, };

/**
 * A change that the cluster carries out by itself.
 */
export type Job = { id: number, 
/**
 * `drain`, `drain-leaders`, `remove-node`, `replace-node`, `rebalance`, `split` or `merge`.
 */
kind: string, 
/**
 * The node or shard that it is about, or `all nodes`.
 */
what: string, 
/**
 * `running`, `waiting`, `done` or `failed`.
 */
state: string, 
/**
 * How many shards are done.
 */
done: number, 
/**
 * How many shards were concerned at the beginning.
 */
of: number, 
/**
 * What it waits for, or why it has ended.
 */
reason: string, 
/**
 * Whether an operator has paused it.
 */
paused: boolean, };

/**
 * The jobs under way, and the last ones.
 */
export type Jobs = { jobs: Array<Job>, };

/**
 * A keyed command that has taken effect.
 */
export type Keyed = { outcome: "granted" | "charged" | "taken" | "spoiled", 
/**
 * Whether an earlier request with this key had done it. The other members are then as they were at that time.
 */
repeated: boolean, player: KeyedPlayer, 
/**
 * After `charge`: the acorns that it has removed.
 */
charged?: number, 
/**
 * After `take` and `spoil`: the field.
 */
field?: Field, receipt: Receipt, };

/**
 * The player whose wallet or field a keyed command has changed.
 */
export type KeyedPlayer = { name: string, 
/**
 * After `grant` and `charge`: the wallet.
 */
acorns?: number, };

/**
 * `[0, bx, by, whole, receipt, owners, rows]`
 */
export type Land = [0, number, number, boolean, ReceiptRow, Array<string>, Array<Row>];

/**
 * Each acorn from a harvest, from helping or from an order is a point.
 */
export type Levels = { 
/**
 * The points for level 2, level 3 and so on.
 */
points: number[], 
/**
 * The percentage that each level above the first adds to the pay of orders.
 */
order_bonus: number, };

/**
 * A line of a channel.
 */
export type Line = { 
/**
 * Counts the channel's lines from 1. It skips ahead after a restore or a recovery.
 */
number: number, time_ms: number, 
/**
 * The author; `null` for a service.
 */
player: string | null, 
/**
 * Any JSON. Over the WebSocket it is the JSON's text.
 */
value: unknown, };

/**
 * The answer to a post, a report or a removal.
 */
export type LineAnswer = { outcome: "posted" | "reported" | "removed", 
/**
 * The line's number.
 */
number: number, 
/**
 * Only after a post: the line's time.
 */
time_ms?: number, receipt: Receipt, };

/**
 * The answer to a read of a channel.
 */
export type LinesAnswer = { outcome: "ok", receipt: Receipt, 
/**
 * The later lines, in order.
 */
lines: Array<Line>, 
/**
 * The numbers of earlier lines that must no longer be shown, if there are any.
 */
removed?: Array<number>, 
/**
 * Set if the reader must discard the lines that it has: the channel has dropped later ones, or its numbers have gone back.
 */
gap?: boolean, 
/**
 * The `after` of the next request.
 */
next: number, 
/**
 * The numbers of all lines that the channel shows, as ranges `[first, last]`. Discard any other line. It is missing if the node
 * cannot tell.
 */
kept?: Array<[number, number]>, };

export type ListedPlayer = { name: string, };

/**
 * A channel that the client follows from now on.
 */
export type Listen = { 
/**
 * Repeated in each `lines`, and in the `problem` that refuses or ends them. It replaces an earlier `listen` with the same id.
 */
id: number, 
/**
 * Which channel.
 */
channel: ChannelAddress, 
/**
 * The last `next` that the client has had; by default it gets all lines that the channel keeps.
 */
after?: number, };

/**
 * A player's logins.
 */
export type LoginList = { outcome: "ok", 
/**
 * The oldest first.
 */
identities: Array<Identity>, };

/**
 * How players can enter.
 */
export type LoginOptions = { outcome: "ok", 
/**
 * Whether anyone may register with only a name.
 */
registration_open: boolean, 
/**
 * The names of the `OpenID` Connect providers.
 */
providers: Array<string>, 
/**
 * For how many seconds support can cancel a deletion that a player asks for.
 */
deletion_wait_s: number, 
/**
 * Only if a new player's name gets a tag, as in `Anna.4821`, and so may have at most 27 bytes: `true`.
 */
local_wallets?: boolean, };

/**
 * The beginning of a login at a provider. Keep `state`, `nonce` and `verifier` until the player returns.
 */
export type LoginStart = { 
/**
 * Where to send the player.
 */
url: string, 
/**
 * The provider returns it beside `code`. Drop a return with any other value.
 */
state: string, 
/**
 * The ID token must have it.
 */
nonce: string, 
/**
 * The PKCE code verifier.
 */
verifier: string, };

/**
 * The rectangle that the client subscribes to, in cells of a zoom level.
 */
export type Look = { 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * 0 to 7.
 */
level: number, 
/**
 * The north-west cell.
 */
x: number, 
/**
 * The north-west cell.
 */
y: number, 
/**
 * How many cells.
 */
w: number, 
/**
 * How many cells.
 */
h: number, 
/**
 * The read level; `session` by default.
 */
read?: string, 
/**
 * Blocks of level 0 that the client already has.
 */
have?: Array<Have>, };

/**
 * A player's wallet, estate, progress and trades.
 */
export type Me = { outcome: "ok", player: OwnWallet, progress: Progress, trades: Array<Trade>, 
/**
 * The player's documents that the player may read, by collection. Left out if there are none.
 */
documents?: { [key in string]: DocumentState }, receipt: Receipt, 
/**
 * The first 4,096 chunks with fields of the player, as `[x / 64, y / 64]`, row by row.
 */
chunks: Array<[number, number]>, 
/**
 * The player's number of fields in each of them.
 */
chunk_fields: Array<number>, };

/**
 * Something that an export lacks.
 */
export type MissingData = { 
/**
 * The members of the export that may be incomplete.
 */
parts: Array<string>, 
/**
 * `no_history`, `not_allowed`, `unavailable`, `behind`, `retention`, `gap`, `limit` or `banned`.
 */
reason: string, 
/**
 * The same for people, and what helps.
 */
detail: string, };

/**
 * A change of a player's standing.
 */
export type Moderated = { outcome: "banned" | "unbanned" | "revoked" | "unlinked" | "scheduled" | "cancelled" | "deleting" | "deleted", player: ModeratedPlayer, };

/**
 * The player whose standing has changed.
 */
export type ModeratedPlayer = { name: string, status: "active" | "banned" | "deleting" | "deleted", 
/**
 * When the ban ends by itself, in the world's time.
 */
banned_until_ms: number | null, 
/**
 * When the deletion that the player has asked for begins.
 */
deletion_due_ms: number | null, };

/**
 * A move that has ended.
 */
export type Moved = { 
/**
 * When it ended.
 */
at_ms: number, 
/**
 * Whether the replica got there.
 */
arrived: boolean, shard: number, from: string, to: string, reason: string, };

/**
 * `[3, rules]`
 */
export type NewRules = [3, Rules];

export type Newcomer = { name: string, acorns: number, };

/**
 * A node.
 */
export type Node = { node: string, region: string, 
/**
 * Its zone, if it is up and names one.
 */
zone?: string, 
/**
 * Its machine, or its own name if it names none. It may be unknown while the node is down.
 */
machine?: string, 
/**
 * Its process id.
 */
pid: number | null, 
/**
 * `up` or `down`.
 */
state: string, 
/**
 * How many shards it leads.
 */
leads: number, 
/**
 * How many replicas it holds.
 */
replicas: number, quic: string, http: string, data: string | null, 
/**
 * The feature level of its data.
 */
level?: number, 
/**
 * Why it is down.
 */
why?: string, };

/**
 * The account of a node's memory.
 */
export type NodeMemory = { 
/**
 * The node.
 */
node: string, 
/**
 * What the node may use.
 */
limit_bytes: bigint, 
/**
 * What counts against that limit.
 */
used_bytes: bigint, 
/**
 * Estimates by kind, as in `icefarm_memory_bytes`.
 */
kinds: { [key in string]: bigint }, };

/**
 * A number before and after.
 */
export type NowAndThen = { now: number, then: number, };

export type OrderTemplate = { crop: string, terrain: string, count: number, pays: number, };

/**
 * Another gateway that the client can use.
 */
export type OtherNode = { 
/**
 * Its node, or its name.
 */
node: string, 
/**
 * The node's region.
 */
region: string, 
/**
 * Its address, like `http://10.0.0.2:8080`.
 */
http: string, 
/**
 * Set for a node's own gateway if its region has standalone ones, which clients should prefer.
 */
backup?: boolean, };

/**
 * The result, in the same form as the command line's JSON.
 */
export type Outcome = Done | FieldAnswer | Problem;

export type OwnWallet = { name: string, acorns: number, 
/**
 * The number of the player's fields. Like `chunks`, it lags a moment behind a claim.
 */
fields: number, };

/**
 * A button that makes a call. Its arguments are the selected field, as `{x, y}`.
 */
export type PanelButton = { label: string, call: string, 
/**
 * The fields that have it: `own`, `other` or `free`.
 */
on: Array<string>, 
/**
 * The collection in which the field must have a document.
 */
needs?: string, };

/**
 * A member of a document on the selected field, or on the player.
 */
export type PanelFact = { label: string, collection: string, member: string, 
/**
 * Whether the value is a time in milliseconds, which the page counts down to.
 */
deadline: boolean, };

export type Player = { name: string, acorns: number, pending: number, fields: number, };

/**
 * An entry of the audit log, as the player concerned may see it.
 */
export type PlayerAction = { time_ms: number, action: string, detail: string, 
/**
 * Why it had no effect; `null` if it was done.
 */
rejected: string | null, };

/**
 * A player's wallet and holdings.
 */
export type PlayerAnswer = { outcome: "ok", player: Player, receipts: Array<Receipt>, };

/**
 * A cheer that the player has given.
 */
export type PlayerCheer = { x: number, y: number, time_ms: number, };

/**
 * A player's document in a list.
 */
export type PlayerDocument = { collection: string, player: string, 
/**
 * The player's name again, so that a program can read both kinds of collections alike.
 */
key: string, 
/**
 * Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
 */
value: unknown, 
/**
 * It grows with every write and removal, and is never used again.
 */
version: number, 
/**
 * The players who may read a document under a key, if there are any. Only services see them.
 */
readers?: Array<string>, };

/**
 * A page of a collection on players.
 */
export type PlayerDocumentList = { 
/**
 * In no meaningful order. Any page may be short, or empty.
 */
documents: Array<PlayerDocument>, 
/**
 * The `after` of the next page; `null` on the last one.
 */
next: string | null, };

/**
 * Everything that the world holds about a player, except what `missing` lists.
 */
export type PlayerExport = { outcome: "ok", player: Account, fields: Array<Field>, 
/**
 * The open trades, and the last ones that have ended.
 */
trades: Array<Trade>, progress: Progress, 
/**
 * The documents on the player and on the player's fields. A player's own export lacks those that only services read.
 */
documents?: Array<ExportedDocument>, 
/**
 * The lines in the channels on the player, with the same exception.
 */
lines?: Array<QuotedLine>, 
/**
 * The player's timers. A player's own export lacks them.
 */
timers?: Array<Timer>, 
/**
 * What operators and services have done to the player, the latest first.
 */
actions: Array<PlayerAction>, 
/**
 * The events that name the player, the latest first; at most 10,000.
 */
events: Array<WorldEvent>, 
/**
 * The fields that the player has cheered, according to `events`.
 */
cheers: Array<PlayerCheer>, 
/**
 * The player's place in each ranking that lists the player.
 */
scores: Array<PlayerScore>, 
/**
 * What this export lacks, and why. It is empty if the export is complete.
 */
missing: Array<MissingData>, };

/**
 * A page of the list of all players.
 */
export type PlayerList = { 
/**
 * In no meaningful order. Any page may be short, or empty.
 */
players: Array<ListedPlayer>, 
/**
 * The `after` of the next page; `null` on the last one.
 */
next: string | null, };

/**
 * The player's place in one ranking.
 */
export type PlayerScore = { 
/**
 * `land`, `harvest` or `cheers`.
 */
board: string, 
/**
 * `all`, `week` or `last_week`.
 */
period: string, rank: number, score: number, };

/**
 * Those of the players in question who are online.
 */
export type PresenceAnswer = { outcome: "ok", 
/**
 * In the order of the question.
 */
online: Array<string>, };

/**
 * Why a request failed.
 */
export type Problem = { "outcome": "unavailable", 
/**
 * Whether a command may have taken effect.
 */
applied: string, 
/**
 * The reason, as a stable word.
 */
reason: string, 
/**
 * Nodes that should have answered but did not.
 */
missing: Array<string>, 
/**
 * How long to wait before trying again.
 */
retry_after_ms: number, } | { "outcome": "invalid", 
/**
 * An explanation for people.
 */
message: string, } | { "outcome": "not_allowed", 
/**
 * An explanation for people.
 */
message: string, } | { "outcome": "failed", 
/**
 * An explanation for people.
 */
message: string, 
/**
 * All nodes that were checked, including the sound ones.
 */
nodes: unknown[], } | { "outcome": "failed", 
/**
 * An explanation for people.
 */
message: string, } | Rejected;

/**
 * The members that every problem has; some kinds have more.
 */
export type ProblemDetails = { 
/**
 * `urn:icefarm:problem:KIND`: programs may compare it.
 */
type: string, 
/**
 * The same for all problems of this type.
 */
title: string, 
/**
 * The HTTP status.
 */
status: number, 
/**
 * What went wrong this time, and what to do.
 */
detail?: string, 
/**
 * With status 503: whether a command may have taken effect, `no` or `unknown`.
 */
applied?: string, 
/**
 * With `unavailable`: the reason, as a stable word.
 */
reason?: string, 
/**
 * How long to wait before trying again.
 */
retry_after_ms?: number, 
/**
 * With `cursor-gone`: the earliest cursor that works.
 */
oldest?: string, 
/**
 * With `key-reused`, for a service: `done` if the first request with the key took effect, or else the `reason` of its rejection.
 */
first_outcome?: string, };

/**
 * Level, daily orders, camps and blocked names.
 */
export type Progress = { level: number, 
/**
 * The acorns earned by harvests, helping and orders; 0 in a world without levels.
 */
points: number, 
/**
 * The points at which this level began.
 */
level_points: number, 
/**
 * The points at which the next level begins; `null` at the highest.
 */
next_level_points: number | null, 
/**
 * Today's three orders; none in a world without orders.
 */
orders: Array<DailyOrder>, 
/**
 * When the orders are replaced; `null` if there are none.
 */
orders_until_ms: number | null, 
/**
 * The next of the world's first orders. Absent once the player has delivered them all.
 */
first_order?: FirstOrder, camps: number, 
/**
 * `null` if the player cannot found a further camp.
 */
next_camp_costs: number | null, 
/**
 * The players whose offers are refused.
 */
blocked: Array<string>, 
/**
 * Present if the player has chosen to appear offline.
 */
invisible?: boolean, };

/**
 * A player's progress.
 */
export type ProgressAnswer = { outcome: "ok", progress: Progress, };

/**
 * A control message that only a client which `follows` it gets.
 */
export type Pushed = { "type": "me" } & Me | { "type": "news", 
/**
 * Whether such notices come. They do not while the history service is unavailable.
 */
pushed: boolean, };

/**
 * What is new in a channel. The first such message comes at once.
 */
export type PushedLines = { 
/**
 * The `id` of the `listen`.
 */
id: number, 
/**
 * The later lines, in order.
 */
lines: Array<Line>, 
/**
 * The numbers of earlier lines that must no longer be shown, if there are any.
 */
removed?: Array<number>, 
/**
 * Set if the reader must discard the lines that it has: the channel has dropped later ones, or its numbers have gone back.
 */
gap?: boolean, 
/**
 * The `after` of the next request.
 */
next: number, 
/**
 * The numbers of all lines that the channel shows, as ranges `[first, last]`. Discard any other line. It is missing if the node
 * cannot tell.
 */
kept?: Array<[number, number]>, };

/**
 * Tells a returning client that `waits` that its `welcome` is delayed, because many clients return at once.
 */
export type Queued = { 
/**
 * The gateway sends its next message within this time.
 */
wait_ms: number, };

/**
 * A line with its channel, in an event or an export.
 */
export type QuotedLine = { channel: ChannelAddress, 
/**
 * Counts the channel's lines from 1. It skips ahead after a restore or a recovery.
 */
number: number, time_ms: number, 
/**
 * The author; `null` for a service.
 */
player: string | null, 
/**
 * Any JSON. Over the WebSocket it is the JSON's text.
 */
value: unknown, };

/**
 * A part of a ranking.
 */
export type RankingAnswer = { outcome: "ok", 
/**
 * `land`, `harvest`, `cheers`, or a ranking of the world file.
 */
board: string, 
/**
 * `all`, `week`, `last_week`, `day` or `last_day`.
 */
period: string, 
/**
 * The best first. There are none around a player who has no score.
 */
entries: Array<RankingEntry>, 
/**
 * How many players have a score.
 */
players: number, 
/**
 * The ranking counts exactly the events before this position.
 */
cursor: string, };

/**
 * A player in a ranking.
 */
export type RankingEntry = { 
/**
 * One more than the number of players with a higher score.
 */
rank: number, player: string, score: number, };

/**
 * A request for a page of events. The client sends the next request when it has handled the page, which is the flow control.
 */
export type ReadEvents = { 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * A cursor, or `now`. By default, the oldest event comes first.
 */
after?: string, 
/**
 * Only events that name this player.
 */
player?: string, 
/**
 * Only these types.
 */
types?: Array<string>, 
/**
 * Only events in the rectangle `[x, y, w, h]`.
 */
area?: [number, number, number, number], 
/**
 * The most events, up to 1,000; 100 by default.
 */
limit?: number, 
/**
 * How long to wait for an event if there is none yet; at most 10,000.
 */
wait_ms?: number, 
/**
 * A service's or an operator's token, in place of the connection's.
 */
token?: string, };

/**
 * A read of one field.
 */
export type ReadField = { 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * Which field.
 */
x: number, 
/**
 * Which field.
 */
y: number, 
/**
 * The read level; `strong` by default.
 */
read?: string, 
/**
 * An SLA in place of `read`, like `strong@20ms=1,eventual@2s=0.2`.
 */
sla?: string, };

/**
 * What a rebalance would move, and the resulting load.
 */
export type RebalancePlan = { moves: Array<ReplicaMove>, leaders: Array<Handover>, nodes: Array<Effect>, };

/**
 * Where an answer comes from, and how fresh it is.
 */
export type Receipt = { shard: number, node: string, slot: number, level: string, bound_ms?: number, 
/**
 * For a read under an SLA: the rank that the whole answer met, counted from 1.
 */
sla_rank?: number, };

/**
 * `[shard, node, slot, level, bound_ms]`
 */
export type ReceiptRow = [number, string, bigint, string, number | null];

/**
 * A region.
 */
export type Region = { 
/**
 * Its name.
 */
region: string, 
/**
 * The nodes in the region.
 */
nodes: Array<string>, 
/**
 * How many shards they lead.
 */
leads: number, 
/**
 * How many shards have their home there: their leader should be in this region.
 */
homes: number, 
/**
 * The measured round-trip time to each other region, in milliseconds.
 */
rtt_ms: { [key in string]: number }, 
/**
 * The staleness bound of its replicas, in milliseconds, by the region of the shard's leader. An unknown bound is left out.
 */
age_ms: { [key in string]: number }, 
/**
 * The standbys that the cluster keeps there by itself.
 */
standbys?: RegionStandbys, };

/**
 * The standbys in a region.
 */
export type RegionStandbys = { 
/**
 * The copies of shards whose voters are all in another region.
 */
remote_copies: number, 
/**
 * Those that only readers need.
 */
for_readers: number, 
/**
 * The most that readers may get.
 */
budget: number, };

/**
 * The regions of a cluster.
 */
export type Regions = { regions: Array<Region>, };

/**
 * A player that has entered the world, or was there before.
 */
export type Registered = { outcome: "registered", player: Newcomer, 
/**
 * Whether the player is new.
 */
new: boolean, 
/**
 * A secret: whoever has it can play as this player.
 */
token: string, 
/**
 * Another secret, for the player to write down: it brings the player back on a device without the token. A request
 * with a token that expires does not get it.
 */
recovery_code?: string, receipt: Receipt, };

/**
 * A rejection by the rules: the reason, and the values that it concerns. All others are left out.
 */
export type Rejected = { outcome: "rejected", 
/**
 * The reason, as a stable word such as `already_owned` or `not_ripe`.
 */
reason: string, 
/**
 * The acorns in the wallet of `player`.
 */
acorns?: number, 
/**
 * The building that is already there.
 */
building?: string, 
/**
 * The collection of the document concerned.
 */
collection?: string, 
/**
 * With `out_of_range` and `not_an_integer`: the member that does not allow its addition, if it still does not.
 */
counter?: string, 
/**
 * The crop that is already growing there.
 */
crop?: string, 
/**
 * The number that is not in the rule book.
 */
id?: number, 
/**
 * What the number was meant to name: a character, a crop or a building.
 */
kind?: string, 
/**
 * The level that the building needs.
 */
level?: number, 
/**
 * The highest number allowed.
 */
limit?: number, 
/**
 * The highest price, or the highest grant.
 */
max?: number, 
/**
 * With `refused`: what the game server tells the player. Show it as text.
 */
message?: string, 
/**
 * The field's owner; `null` if it has none.
 */
owner?: string | null, 
/**
 * The player concerned.
 */
player?: string, 
/**
 * The price that was asked for, or that it costs.
 */
price?: number, 
/**
 * When the crop will be ripe.
 */
ripe_ms?: number, 
/**
 * The rule book's version.
 */
rules?: number, 
/**
 * How a trade has ended.
 */
state?: string, 
/**
 * The field's terrain.
 */
terrain?: string, 
/**
 * The trade concerned.
 */
trade?: string, 
/**
 * The version that the document or the field has; 0 if there is no document.
 */
version?: number, 
/**
 * What is wrong with an `odd_trade`: `with_oneself`, `nothing` (it gives and wants nothing), `too_much` (on one side) or
 * `field_twice`.
 */
why?: string, 
/**
 * The column of the field that is in the way of a trade.
 */
x?: number, 
/**
 * The row of the field that is in the way of a trade.
 */
y?: number, 
/**
 * Where the answer comes from, and how fresh it is.
 */
receipt?: Receipt, };

/**
 * A replica that moves.
 */
export type ReplicaMove = { shard: number, from: string, to: string, reason: string, };

/**
 * Where a replica is, and what it is for.
 */
export type ReplicaPlace = { node: string, region: string, zone: string | null, 
/**
 * `voter`, `remote_copy`, `read_standby` or `standby`.
 */
role: string, };

/**
 * A rolling restart.
 */
export type RollingRestart = { 
/**
 * The nodes whose turn it is.
 */
nodes: Array<string>, 
/**
 * How many nodes it has restarted.
 */
done: number, 
/**
 * How many nodes it restarts in all.
 */
of: number, };

/**
 * `[offset, version, owner, character, crop, structures, price]`
 */
export type Row = [number, number, number | null, number | null, CropCell | null, Array<number>, bigint | null];

/**
 * The rule book. A mechanic that is off is left out.
 */
export type Rules = { name: string, version: number, starting_acorns: number, fields_per_chunk: number, max_price: number, characters: Array<Entry>, crops: Array<CropEntry>, buildings: Array<Entry>, theme?: Theme, helping?: Helping, levels?: Levels, 
/**
 * The pool from which each player's daily orders are drawn.
 */
orders?: Array<OrderTemplate>, 
/**
 * The orders that each player gets once, one after the other.
 */
first_orders?: Array<FirstOrderTemplate>, camps?: Camps, 
/**
 * A player's land in a chunk becomes free after this many hours without a command of the player there.
 */
lapses_after_h?: number, 
/**
 * Present if purchases and trades must leave the starting acorns in the wallet.
 */
binds_starting_acorns?: boolean, 
/**
 * The kinds of documents.
 */
collections?: Array<Collection>, 
/**
 * The channels, if there are any.
 */
channels?: Array<ChannelEntry>, 
/**
 * The rankings beside `land`, `harvest` and `cheers`, if there are any.
 */
rankings?: Array<DeclaredRanking>, 
/**
 * The verbs that the game server must allow.
 */
guards?: Array<string>, 
/**
 * Present if the game's server may boost crops.
 */
boosts?: Boosts, 
/**
 * Present if players may ask who is online.
 */
presence?: boolean, 
/**
 * The commands that this world does not have.
 */
disabled_verbs?: Array<string>, 
/**
 * The buttons that the world adds to a field's panel.
 */
buttons?: Array<PanelButton>, 
/**
 * The members of documents that the panel shows.
 */
facts?: Array<PanelFact>, };

/**
 * A shard.
 */
export type Shard = { shard: number, 
/**
 * The first and the last bucket.
 */
buckets: [number, number], leader: string | null, ballot: string, voters: Array<string>, standbys: Array<string>, 
/**
 * The last slot that any replica knows to be chosen.
 */
chosen: number, 
/**
 * The last slot that each replica has applied, for those that answer.
 */
applied: { [node: string]: number }, 
/**
 * How many of its fields have an owner.
 */
fields: number, };

/**
 * A document under a key.
 */
export type SharedDocument = { collection: string, key: string, 
/**
 * Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
 */
value: unknown, 
/**
 * It grows with every write and removal, and is never used again.
 */
version: number, 
/**
 * The players who may read a document under a key, if there are any. Only services see them.
 */
readers?: Array<string>, };

/**
 * The middle of a free plot, for a camp or a first field.
 */
export type Site = { x: number, y: number, 
/**
 * The home of its chunk; without one, the region of the shard's leader.
 */
region: string, terrain: string, 
/**
 * How many players have land in its chunk.
 */
neighbours: number, };

/**
 * Where a player could settle.
 */
export type SitesAnswer = { 
/**
 * Up to three sites, the best first. None is reserved.
 */
sites: Array<Site>, };

/**
 * A decision to split a shard.
 */
export type SplitDecision = { 
/**
 * The shard that was split.
 */
shard: number, 
/**
 * The first bucket of the shard that was split off.
 */
bucket: number, 
/**
 * `split_above_fields` or `split_above_per_s`.
 */
key: string, limit: number, measured: number, at_ms: number, };

/**
 * Why a shard is split, or is not.
 */
export type Splits = { 
/**
 * `off`, `within_limits`, `measuring`, `waiting`, `splitting` or `indivisible`.
 */
state: string, 
/**
 * The same as a sentence.
 */
verdict: string, 
/**
 * Its owned fields.
 */
fields: number, 
/**
 * Its commands a second, averaged over about a minute.
 */
per_s: number, 
/**
 * The chunk that keeps it above a limit, as `[cx, cy]`.
 */
hot_chunk: Array<number> | null, 
/**
 * The last decisions to split it, or to split it off, the latest first.
 */
past: Array<SplitDecision>, };

/**
 * A distribution of milliseconds.
 */
export type Spread = { 
/**
 * The median.
 */
p50: number, 
/**
 * The 99th percentile.
 */
p99: number, 
/**
 * The maximum.
 */
max: number, };

/**
 * Whether every shard would keep its quorum without some nodes.
 */
export type StopCheck = { 
/**
 * The answer.
 */
is_ok: boolean, 
/**
 * The nodes that would stop, including those whose turn it is in a rolling restart.
 */
nodes: Array<string>, 
/**
 * The shards that would lack a quorum.
 */
shards: Array<number>, 
/**
 * Why the nodes must not stop; empty if they may.
 */
reason: string, };

/**
 * The settings that the cluster stores for all nodes and gateways.
 */
export type StoredSettings = { 
/**
 * Each key of `live.toml` that is stored, with its value as one line of TOML.
 */
settings: Record<string, string>, 
/**
 * All keys that can be stored.
 */
keys: Array<string>, };

/**
 * Losses that a shard survives.
 */
export type Survives = { 
/**
 * How many voters the shard can lose and still go on, whichever they are.
 */
nodes: number, 
/**
 * The regions that it cannot lose.
 */
needs: Array<string>, };

export type TerrainLook = { terrain: string, name?: string, 
/**
 * As `#rrggbb`.
 */
colour?: string, };

/**
 * The world's own words and colours.
 */
export type Theme = { title?: string, currency?: Currency, hints: Array<string>, terrains: Array<TerrainLook>, };

/**
 * `[1, level, bx, by, whole, bound_ms, rows]`, where a row is `[offset, banner, count, banner, count, ...]`
 */
export type Tiles = [1, number, number, number, boolean, number | null, Array<Array<number>>];

/**
 * The owned land of one zoomed-out block.
 */
export type TilesAnswer = { outcome: "ok", 
/**
 * The greatest possible staleness; `null` if it cannot be proven. A cache adds its `Age`.
 */
bound_ms: number | null, 
/**
 * `[offset, banner, count, banner, count, ...]` for each cell with an owned field.
 */
rows: Array<Array<number>>, };

/**
 * A timer that has yet to take effect.
 */
export type Timer = { name: string, 
/**
 * When it is due, by the world's time.
 */
at_ms: number, arguments: unknown, 
/**
 * The attempts that have not ended it.
 */
attempts: number, 
/**
 * The `reason` for which the change of the last attempt was rejected, if it was.
 */
rejected?: string, };

/**
 * A timer has been made due.
 */
export type TimerDue = { outcome: "due", name: string, };

/**
 * A player's timers, by their times.
 */
export type TimerList = { timers: Array<Timer>, };

/**
 * A message from the client.
 */
export type ToGateway = { "type": "hello" } & Hello | { "type": "look" } & Look | { "type": "command" } & Command | { "type": "each" } & Each | { "type": "field" } & ReadField | { "type": "cheer", 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * Which field.
 */
x: number, 
/**
 * Which field.
 */
y: number, } | { "type": "cheers", 
/**
 * Repeated in the answer.
 */
id: number, 
/**
 * The north-west field.
 */
x: number, 
/**
 * The north-west field.
 */
y: number, 
/**
 * How many fields.
 */
w: number, 
/**
 * How many fields.
 */
h: number, } | { "type": "events" } & ReadEvents | { "type": "ping", 
/**
 * Repeated in the answer.
 */
id: number, };

/**
 * A token that was revoked.
 */
export type TokenRevoked = { outcome: "revoked", 
/**
 * The token's id.
 */
token_id: string, };

/**
 * A trade, as one of its players sees it.
 */
export type Trade = { 
/**
 * Its name, like `scrat-7`.
 */
trade: string, 
/**
 * The player who offered it.
 */
by: string, 
/**
 * The player to whom it was offered.
 */
with: string, 
/**
 * What `by` gives.
 */
gives: Goods, 
/**
 * What `by` gets for it.
 */
wants: Goods, 
/**
 * `open`, `under_way`, `done`, `declined`, `withdrawn` or `expired`.
 */
state: string, 
/**
 * Until when the offer can be accepted.
 */
until_ms: number, };

/**
 * The answer to offering, accepting or declining a trade.
 */
export type TradeAnswer = { 
/**
 * `offered`, `traded`, `declined` or `withdrawn`.
 */
outcome: "offered" | "traded" | "declined" | "withdrawn", 
/**
 * One for each shard involved.
 */
receipts: Array<Receipt>, 
/**
 * Its name, like `scrat-7`.
 */
trade: string, 
/**
 * The player who offered it.
 */
by: string, 
/**
 * The player to whom it was offered.
 */
with: string, 
/**
 * What `by` gives.
 */
gives: Goods, 
/**
 * What `by` gets for it.
 */
wants: Goods, 
/**
 * `open`, `under_way`, `done`, `declined`, `withdrawn` or `expired`.
 */
state: string, 
/**
 * Until when the offer can be accepted.
 */
until_ms: number, };

/**
 * The answer to a request for a player's trades.
 */
export type TradesAnswer = { outcome: "ok", 
/**
 * The player's trades: those that are open or under way, and the last ones that have ended.
 */
trades: Array<Trade>, receipt: Receipt, };

/**
 * The state of a cluster's clocks, keys and services.
 */
export type Vitals = { 
/**
 * What needs an operator.
 */
warnings: Array<Warning>, 
/**
 * The world's time minus the nodes' wall clocks. It is 0 unless the clocks have been wrong.
 */
time_offset_ms: bigint, 
/**
 * The age of the last restore point, if the nodes know of one.
 */
backup_age_ms: bigint | null, 
/**
 * The memory of each node.
 */
memory: Array<NodeMemory>, 
/**
 * The players who have a WebSocket, summed over all gateways. It is unknown while a node is older than version 0.5.0.
 */
players_online?: number, };

/**
 * A problem, and its remedy.
 */
export type Warning = { 
/**
 * `service_down`, `service_stalled`, `webhook_failing`, `rotation_unfinished`, `stale_keys`, `clock_off`, `replicas_differ`,
 * `hot_spot`, `partition`, `gateway_down`, `gateway_not_serving`, `gateway_seeds_stale`, `game_server_failing`, `retention_delayed`,
 * `settings_differ`, `zone_risk`, `remote_copy_missing`, `label_suspect`, `memory_high`, `memory_full`, `heavy_callers`,
 * `settings_refused`, `settings_pending`, `settings_unusable`, `settings_overridden`, `disk_stalled`, `disk_full`, `gateway_cut_off`,
 * `timers_overdue`, `timers_held`, `replicas_outside` or `unknown`. Later versions may add more.
 */
kind: string, 
/**
 * The service, webhook, key, node, shard, place or setting.
 */
about: string, 
/**
 * What is wrong.
 */
problem: string, 
/**
 * What to do.
 */
advice: string, };

/**
 * What a client needs to know to begin.
 */
export type Welcome = { 
/**
 * The protocol the gateway speaks.
 */
protocol: number, 
/**
 * The cluster's id. Anything remembered from another cluster belongs to another world.
 */
cluster: string, 
/**
 * The gateway's node, or the name of a standalone gateway.
 */
node: string, 
/**
 * The node's region.
 */
region: string, 
/**
 * The world's seed, which determines its terrain.
 */
seed: bigint, 
/**
 * The cluster's clock.
 */
time_ms: number, 
/**
 * The player, if the client has a token.
 */
player: string | null, 
/**
 * The rule book.
 */
rules: Rules, 
/**
 * How many fields an `each` may name. Gateways that know no such message leave it out.
 */
each?: number, 
/**
 * The additions to the protocol that the gateway supports: `cheers`, `slas`, `events`, `sites`, `documents`, `quiet`, `shared`, `follows`,
 * `screen`, `requests`, `channels`, `areas`. Early gateways leave it out.
 */
features?: Array<string>, 
/**
 * A random sample of the other gateways, those of this region first. It has some of every region.
 */
nodes: Array<OtherNode>, 
/**
 * The gateway that the neighbours of the socket's `area` use, unless that is this one.
 */
better?: OtherNode, };

/**
 * Why a shard is where it is.
 */
export type WhyThere = { shard: number, leader: string | null, voters: Array<string> | null, 
/**
 * The quorum system.
 */
quorum: string | null, 
/**
 * What may be lost without stopping it, if it has a leader.
 */
survives: Survives | null, 
/**
 * The region where its leader should be, if one was chosen.
 */
home: string | null, 
/**
 * Its move under way.
 */
moving: ReplicaMove | null, 
/**
 * Its last moves, the latest first.
 */
past: Array<Moved>, 
/**
 * The loss that it should survive: `node`, `zone` or `region`.
 */
survive?: string, 
/**
 * Its voters, and then its standbys.
 */
replicas?: Array<ReplicaPlace>, 
/**
 * Why it is split, or is not.
 */
splits?: Splits, };

/**
 * One change of the world.
 */
export type WorldEvent = { 
/**
 * The version of this shape. New members and new types do not change it.
 */
v: number, 
/**
 * The same whenever this event is delivered.
 */
id: string, 
/**
 * The position after this event.
 */
cursor: string, 
/**
 * What has happened, like `claimed`. Skip the types that you do not know.
 */
type: string, 
/**
 * The clock of the shard that decided it.
 */
time_ms: number, 
/**
 * The player who has acted, or whom a service's action concerns.
 */
player: string | null, 
/**
 * The field, as `[x, y]`.
 */
field: [number, number] | null, 
/**
 * The second player. For a document or a boost that a change has reached beside its own player, that player.
 */
other?: string, 
/**
 * The field afterwards, if it has changed.
 */
state?: Field, 
/**
 * The crop.
 */
crop?: string, 
/**
 * The acorns that were earned or paid.
 */
acorns?: number, 
/**
 * The trade.
 */
trade?: Trade, 
/**
 * The document that was written or removed.
 */
document?: EventDocument, 
/**
 * The line that was reported or removed. Its value is `null` after a removal, and once its author is deleted.
 */
line?: QuotedLine, 
/**
 * Which reports were dismissed with that of the line: `line`, `author`, `reporter` or `all`.
 */
scope?: string, 
/**
 * Who has caused it, unless that was a player's command.
 */
origin?: EventOrigin, 
/**
 * The call that has caused it. Players do not see it.
 */
call?: EventCall, };
