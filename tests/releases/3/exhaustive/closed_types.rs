//! The types that programs can match and construct exhaustively. They can gain no field or variant.

use icefarm_client::world;
use icefarm_client::*;
use std::collections::BTreeMap;
use std::ops::Add;
use std::path::PathBuf;
use std::time::Duration;

/// Takes a value apart, checks the type of each part, and builds the value again.
pub trait Rebuild {
    fn rebuild(self) -> Self;
}

macro_rules! structs {
    ($([$name:ty] $(($($inner:ident: $inner_type:ty),*))? $({ $($field:ident: $type:ty),* })?;)*) => {$(
        impl Rebuild for $name {
            fn rebuild(self) -> Self {
                let Self $(($($inner),*))? $({ $($field),* })? = self;
                $($(let $inner: $inner_type = $inner;)*)?
                $($(let $field: $type = $field;)*)?
                Self $(($($inner),*))? $({ $($field),* })?
            }
        }
    )*};
}

macro_rules! enums {
    ($([$name:ty] {
        $($variant:ident $(($($part:ident: $part_type:ty),*))? $({ $($field:ident: $type:ty),* })?),*
    })*) => {$(
        impl Rebuild for $name {
            fn rebuild(self) -> Self {
                match self {$(
                    Self::$variant $(($($part),*))? $({ $($field),* })? => {
                        $($(let $part: $part_type = $part;)*)?
                        $($(let $field: $type = $field;)*)?
                        Self::$variant $(($($part),*))? $({ $($field),* })?
                    }
                )*}
            }
        }
    )*};
}

structs! {
    [Acorns](a: u64);
    [Answered] { result: Result<Done, Error>, receipts: Vec<Receipt> };
    [BuildingId](a: u8);
    [CensusRead] { cells: Vec<(u16, world::Census)>, receipts: Vec<Receipt> };
    [CharacterId](a: u8);
    [ClientId](a: u128);
    [Completion] { tag: u64, result: Result<Success, Failure> };
    [CropId](a: u8);
    [Cursor] { feed: u64, position: u64 };
    [Done] { deed: Deed, field: FieldView, receipt: Receipt };
    [EntryId] { time: Millis, bucket: world::Bucket, number: u32 };
    [EstateRead] { chunks: Vec<(world::ChunkId, u16)>, receipts: Vec<Receipt> };
    [EventId](a: u128);
    [EventPage] { events: Vec<FeedEvent>, next: Cursor, has_more: bool };
    [FeedEvent] { id: EventId, cursor: Cursor, time: Millis, event: WorldEvent };
    [FieldRead] { field: FieldView, receipt: Receipt };
    [FieldView] { field: FieldId, terrain: Terrain, owner: Option<PlayerName>, character: Option<CharacterId>, crop:
        Option<world::CropView>, structures: Vec<BuildingId>, price: Option<Acorns>, version: u32 };
    [Given] { client: ClientId, floor: RequestNo };
    [Goods] { fields: Vec<FieldId>, acorns: Acorns };
    [Holdings] { fields: u64, pending: Acorns };
    [Millis](a: u64);
    [NodeEntry] { id: NodeId, quic: String, http: String, region: String };
    [NodeId](a: u32);
    [NodeStatus] { entry: NodeEntry, state: NodeState, level: Option<world::FeatureLevel> };
    [NotABoard];
    [NotACursor];
    [Options] { requests: RequestOptions, connect_timeout: Duration, min_reconnect: Duration, max_reconnect: Duration };
    [PlayerRead] { player: Option<PlayerView>, holdings: Holdings, receipts: Vec<Receipt> };
    [PlayerView] { name: PlayerName, acorns: Acorns };
    [Profile] { cluster: _, ca: PathBuf, token: _, nodes: Vec<NodeEntry>, player: Option<PlayerName> };
    [Ranking] { entries: Vec<RankingEntry>, players: u64, cursor: Cursor };
    [RankingEntry] { rank: u64, player: PlayerName, score: u64 };
    [ReadOptions] { level: Option<Level>, from: Option<NodeId> };
    [Receipt] { shard: ShardId, node: NodeId, slot: Slot, level: Level, bound_ms: Option<u64> };
    [Registered] { player: PlayerView, new: bool, receipt: Receipt };
    [RequestNo](a: u64);
    [RequestOptions] { request_timeout: Duration, attempt_timeout: Duration, look_timeout: Duration, min_backoff:
        Duration, max_backoff: Duration, home: Option<NodeId>, max_in_flight: usize, max_window: usize };
    [RuleBook] { version: u32, name: String, starting_acorns: Acorns, fields_per_chunk: u32, max_price: Acorns,
        characters: Vec<world::rules::Character>, crops: Vec<world::rules::Crop>, buildings: Vec<world::rules::Building>
        };
    [ShardId](a: u32);
    [ShardStatus] { shard: ShardId, buckets: (u16, u16), leader: Option<NodeId>, ballot: _, voters: Vec<NodeId>,
        standbys: Vec<NodeId>, chosen: Slot, fields: u64, replicas: BTreeMap<NodeId, admin::ReplicaReport> };
    [Shards] { shards: Vec<ShardStatus>, missing: BTreeMap<NodeId, String> };
    [Slot](a: u64);
    [TokenId](a: u64);
    [Trade] { offer: world::Offer, state: TradeState };
    [TradeId] { by: PlayerName, number: u64 };
    [Traded] { trade: Trade, receipts: Vec<Receipt> };
    [Tried] { node: NodeId, addr: String, why: WhyNot };
    [ViewRead] { fields: Vec<FieldView>, receipts: Vec<Receipt> };
    [admin::AuditReport] { reads: BTreeMap<(_, _), Vec<Option<_>>>, convergence: BTreeMap<_, Vec<Option<u32>>>,
        false_receipts: u64, alarms: Vec<_> };
    [admin::Checksum] { slot: Slot, sum: u64 };
    [admin::JobId](a: u64);
    [admin::JobReport] { id: admin::JobId, task: admin::Task, state: admin::JobState, done: u32, of: u32, reason:
        String, paused: bool };
    [admin::NodeReport] { node: NodeId, region: String, pid: u32, quic: String, http: String, data: String, version:
        String, leads: u32, replicas: u32, hears: Vec<NodeId>, figures: _ };
    [admin::PlacementReport] { view: Option<_>, survives: Option<_>, home: Option<_>, moving: Option<_>, past: Vec<_> };
    [admin::PolicyReport] { shards: u32, book: _, source: _, replace_after_s: u64, world_files: Vec<Vec<NodeId>>,
        live_files: Vec<Vec<NodeId>>, unmet: _ };
    [admin::RegionReport] { region: String, nodes: Vec<NodeId>, leads: u32, homes: u32, round_trips: Vec<(String, u64)>,
        ages: Vec<(String, u64)> };
    [admin::ReplicaChecksums] { shard: ShardId, checksums: Vec<admin::Checksum>, differs: Option<(NodeId, Slot)> };
    [admin::ReplicaReport] { shard: ShardId, buckets: (u16, u16), leader: Option<NodeId>, ballot: _, voters:
        Vec<NodeId>, standbys: Vec<NodeId>, unheeded: Vec<NodeId>, configuration: u64, chosen: Slot, applied: Slot,
        checkpointed: Slot, fields: u64 };
    [admin::UpgradeReport] { cluster: world::FeatureLevel, target: world::FeatureLevel, held: bool, due_ms: Option<u64>,
        nodes: Vec<_>, behind: u32 };
    [world::Bucket](a: u16);
    [world::Census](a: [u32; 8]);
    [world::CropView] { crop: CropId, planted: Millis, ripe: Millis };
    [world::FeatureLevel](a: u32);
    [world::Offer] { id: TradeId, with: PlayerName, gives: Goods, wants: Goods, until: Millis };
    [world::Shift] { from: Option<world::Banner>, to: Option<world::Banner> };
    [world::World] { name: String, seed: world::WorldSeed, rules: RuleBook };
    [world::WorldSeed](a: u64);
    [world::action::Acted] { outcome: Result<world::action::ActionOutcome, ActionRejection>, repeated: bool };
    [world::action::ActionRequest] { action: world::action::Action, key: String, actor: world::action::Actor, reason:
        String };
    [world::action::Actor] { role: world::action::Role, name: String, token: TokenId };
    [world::action::Binding] { player: PlayerName, tag: u64 };
    [world::action::Link] { id: world::action::BindingId, provider: String };
    [world::action::Note] { verb: String, detail: String, player: Option<PlayerName> };
    [world::command::NotAVerb](a: String);
    [world::journal::JournalEntry] { id: EntryId, request: world::action::ActionRequest, outcome:
        Result<world::action::ActionOutcome, ActionRejection> };
    [world::journal::JournalFilter] { before: Option<EntryId>, player: Option<PlayerName>, limit: u32, redacted: bool };
    [world::journal::NotAnEntryId];
    [world::rules::Building] { name: String, glyph: char, about: String, effects: world::rules::Effects, costs: Acorns
        };
    [world::rules::Character] { name: String, glyph: char, about: String, effects: world::rules::Effects };
    [world::rules::Crop] { name: String, glyph: char, about: String, ripens_after_ms: u32, yields: Acorns, tending: u8,
        grows_on: world::rules::TerrainSet };
    [world::rules::Difference] { what: String, before: Option<String>, after: Option<String> };
    [world::rules::Effects] { harvest: u8, ripening: u8, tending: u8 };
    [world::rules::NoSuchEntry] { kind: world::command::EntryKind, name: String, known: Vec<String> };
    [world::rules::WorldFileError] { file: String, line: usize, problem: String };
    [world::trade::NotATrade](a: String);
    [world::zoom::NoSuchZoom](a: u8);
}

enums! {
    [Applied] { No, Unknown }
    [Bargain] { Offer { with: PlayerName, gives: Goods, wants: Goods, for_ms: u64 }, Accept(a: TradeId), Decline(a:
        TradeId) }
    [Change] { Add(a: NodeId), Promote(a: NodeId), Remove(a: NodeId), Replace { old: NodeId, new: NodeId }, Lead(a:
        NodeId) }
    [Command] { Register, Claim { field: FieldId, character: CharacterId }, Plant { field: FieldId, crop: CropId }, Tend
        { field: FieldId }, Harvest { field: FieldId }, Build { field: FieldId, building: BuildingId }, Offer { field:
        FieldId, price: Option<Acorns> }, Abandon { field: FieldId }, Buy { field: FieldId, at_most: Acorns }, BuildFor
        { field: FieldId, building: BuildingId, at_most: Acorns } }
    [ConnectError] { Certificate(a: _), Socket(a: _), Random(a: _), Nobody(a: Vec<Tried>) }
    [Deed] { Claimed, Planted, Tended, Harvested(a: Acorns), Built, Offered, Abandoned, Bought(a: Acorns) }
    [Error] { Rejected(a: Rejection, b: Receipt), Unavailable { applied: Applied, reason: Reason, missing: Vec<NodeId>,
        retry_after_ms: u64 }, NotAllowed { reason: String }, Invalid { reason: String }, Closed }
    [Event] { Changed { field: FieldView, receipt: Receipt }, Still { receipt: Receipt }, Silent { shard: ShardId,
        error: Error } }
    [Failure] { Unavailable { applied: Applied, reason: Reason, missing: Vec<NodeId>, retry_after_ms: u64 }, NotAllowed
        { reason: String }, Invalid { reason: String } }
    [Job] { Do(a: PlayerName, b: Command), Ask(a: Read, b: ReadOptions) }
    [Level] { Strong, Bounded(a: u64), Session, Eventual }
    [NodeState] { Up(a: Box<admin::NodeReport>), Down(a: String) }
    [PageStart] { Oldest, After(a: Cursor), Now, Latest, Before(a: Cursor) }
    [Period] { AllTime, ThisWeek }
    [ProfileError] { Io { doing: &'static str, path: PathBuf, source: std::io::Error }, Exposed { path: PathBuf, mode:
        u32 }, Content { path: PathBuf, line: usize, problem: String }, TooLarge { path: PathBuf } }
    [Read] { Field(a: FieldId), View(a: Rect), Watch(a: Rect), Changes { shard: ShardId, rect: Rect, seen: Slot, wait:
        bool }, Wallet(a: PlayerName), Player(a: PlayerName), Estate(a: PlayerName), Census(a: world::Block), Trades(a:
        PlayerName) }
    [Reason] { NoQuorum, DiskFull, NoLeader, LeaseExpired, BeingTraded, NotLeader, NoReplica, Timeout, Overloaded,
        NotConnected, TooStale, Behind, CatchingUp(a: u64), ChangeUnderWay, Expired, Forgotten, NotAllowed, Invalid }
    [Rejection] { AlreadyOwned { field: FieldId, owner: PlayerName }, NotClaimable { field: FieldId, terrain: Terrain },
        TooManyInChunk { field: FieldId, player: PlayerName, limit: u32 }, NotOwner { field: FieldId, owner:
        Option<PlayerName> }, AlreadyPlanted { field: FieldId, crop: CropId }, NothingPlanted { field: FieldId },
        AlreadyTended { field: FieldId }, NotRipe { field: FieldId, at: Millis }, Ripe { field: FieldId }, WrongTerrain
        { field: FieldId, terrain: Terrain }, AlreadyBuilt { field: FieldId, building: BuildingId }, Unknown { kind:
        world::command::EntryKind, id: u8, rules: u32 }, PriceTooHigh { price: Acorns, max: Acorns }, NotForSale {
        field: FieldId, owner: Option<PlayerName> }, CostsMore { field: FieldId, price: Acorns }, TooFewAcorns { player:
        PlayerName, has: Acorns, needs: Acorns }, TooManyErrands { player: PlayerName, limit: u32 }, NoSuchPlayer {
        player: PlayerName }, NoSuchTrade { trade: TradeId }, TradeEnded { trade: TradeId, state: TradeState }, TooLate
        { field: FieldId }, BeingTraded { field: FieldId }, Unanswered { trade: TradeId }, TooManyTrades { player:
        PlayerName, limit: u32 }, OddTrade(a: world::trade::Odd) }
    [Success] { Command { outcome: world::Outcome, receipt: Receipt }, Settled { outcome: world::Outcome, receipts:
        Vec<Receipt> }, Trades { trades: Vec<Trade>, receipt: Receipt }, Field { field: FieldView, receipt: Receipt },
        View { fields: PackedFields, receipts: Vec<Receipt> }, Wallet { player: Option<PlayerView>, receipt: Receipt },
        Player { player: Option<PlayerView>, holdings: Holdings, receipts: Vec<Receipt> }, Estate { chunks:
        Vec<(world::ChunkId, u16)>, receipts: Vec<Receipt> }, Census { cells: Vec<(u16, world::Census)>, receipts:
        Vec<Receipt> }, Changed, Directory(a: Box<admin::DirectoryAnswer>), Node(a: Box<admin::NodeReport>), Shards(a:
        Vec<admin::ReplicaReport>), Upgrade(a: Box<admin::UpgradeReport>), Checksums(a: Vec<admin::ReplicaChecksums>),
        Holdings(a: _) }
    [Terrain] { Ice, Snow, Tundra, Pine, Lake, Rock }
    [TradeState] { Open, UnderWay, Done, Declined, Withdrawn, Expired }
    [WhyNot] { Lookup(a: std::io::Error), Connect(a: _), Goodbye { version: u32, reason: String }, Welcome(a: _),
        Broken(a: String) }
    [admin::DirectoryAnswer] { Jobs(a: Vec<admin::JobReport>), Done(a: Option<admin::JobId>), Plan(a: _), Why(a:
        admin::PlacementReport), Regions(a: Vec<admin::RegionReport>), Rules { version: u32, behind: u32 }, Policy(a:
        Box<admin::PolicyReport>) }
    [admin::DirectoryAsk] { Jobs, Begin(a: admin::Task), Split(a: ShardId), Merge(a: ShardId, b: ShardId), Undrain(a:
        NodeId), Pause(a: admin::JobId, b: bool), Plan, Why(a: ShardId), Move(a: ShardId, b: NodeId, c: NodeId), Home(a:
        ShardId, b: NodeId), Regions, Adopt(a: Box<RuleBook>), Rules, Policy, ApplyPolicy { policy: Box<_>, dry_run:
        bool }, Rotate(a: Box<_>), AdoptRuleset(a: Box<Ruleset>) }
    [admin::Duty] { Full, Follow, Nothing }
    [admin::JobState] { Running, Waiting, Done, Failed }
    [admin::Task] { DrainLeaders(a: NodeId), Drain(a: NodeId), Remove(a: NodeId), Replace(a: NodeId), Rebalance, Split {
        shard: ShardId, at: world::Bucket }, Merge(a: ShardId) }
    [admin::UpgradeOrder] { Status, Finalize, Hold(a: bool) }
    [world::Landscape] { Hills, Continents }
    [world::Outcome] { Done { deed: Deed, field: FieldView }, Registered { player: PlayerView, new: bool }, Rejected(a:
        Rejection), Trade(a: Box<Trade>), UnderWay(a: world::ErrandId), Agreed }
    [world::Verb] { Claim, Plant, Tend, Harvest, Build, Offer, Abandon, Buy }
    [world::action::AccessChange] { Ban(a: PlayerName), Unban(a: PlayerName), Revoke(a: PlayerName), SignOut { player:
        PlayerName, generation: u64, request: u64 }, Delete(a: PlayerName), Deleted(a: PlayerName), RevokeToken(a:
        TokenId) }
    [world::action::Action] { Keyed(a: world::action::KeyedCommand), Access(a: world::action::AccessChange), Note(a:
        world::action::Note), Enrol(a: PlayerName, b: world::action::Link), Link(a: PlayerName, b: world::action::Link),
        Unlink(a: PlayerName, b: world::action::BindingId), Bind(a: world::action::BindingId, b:
        world::action::Binding), Unbind(a: world::action::BindingId, b: world::action::Binding), Close(a: PlayerName),
        Release(a: PlayerName, b: world::ChunkId), Lapse(a: PlayerName, b: world::ChunkId), Own(a: PlayerName, b:
        world::action::OwnAction) }
    [world::action::ActionOutcome] { Wallet(a: PlayerView), Field(a: Box<FieldView>, b: PlayerName), Standing(a: _),
        Enrolled(a: _), Bound(a: world::action::Binding), Pending, Progress(a: Box<world::progress::Progress>), Done }
    [world::action::BindingId] { Name(a: u128), Identity(a: u128), Request(a: u128) }
    [world::action::InvalidAction] { Key, TooLong { what: &'static str, bytes: usize, max: usize }, Amount(a: Acorns) }
    [world::action::KeyedCommand] { Grant(a: PlayerName, b: Acorns), Charge(a: PlayerName, b: Acorns), Take(a: FieldId,
        b: Option<u32>), Spoil(a: FieldId, b: Option<u32>) }
    [world::action::Role] { Operator, Service, Player, Gateway }
    [world::command::EntryKind] { Character, Crop, Building }
    [world::grid::GridError] { OffGrid { x: u64, y: u64 }, Syntax(a: String), Size { w: u64, h: u64, max: u64 } }
    [world::name::NameError] { Empty, TooLong { name: String, bytes: usize }, Control(a: String), NotNormal(a: String) }
    [world::rules::NotASuccessor] { Version { now: u32, next: u32 }, Moved { kind: world::command::EntryKind, at: usize,
        now: String, next: Option<String> } }
    [world::text::NotText] { Encoding { line: usize }, Utf16 }
    [world::trade::Odd] { Nothing, TooMuch, Twice, Alone }
}
