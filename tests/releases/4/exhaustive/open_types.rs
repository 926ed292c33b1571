//! The public fields and the variants of the types that may grow.

use icefarm_client::api::*;
use std::collections::BTreeMap;
use std::time::Duration;

macro_rules! fields {
    ($([$name:ty] { $($field:tt: $type:ty),* };)*) => {$(
        const _: fn(&$name) = |value| {
            $(let _: &$type = &value.$field;)*
        };
    )*};
}

macro_rules! variants {
    ($([$name:ty] {
        $($variant:ident $(($($part:ident: $part_type:ty),*))? $({ $($field:ident: $type:ty),* })?),*
    })*) => {$(
        const _: fn(&$name) = |value| {
            type Enum = $name;
            $(if let Enum::$variant $(($($part),*))? $({ $($field),* })? = value {
                $($(let _: &$part_type = $part;)*)?
                $($(let _: &$type = $field;)*)?
            })*
        };
    )*};
}

fields! {
    [AccountInfo] { name: PlayerName, status: AccountStatus, acorns: Acorns, pending: Acorns, fields: u64, logins:
        Vec<String>, identities: Vec<Login>, is_banned: bool, banned_until: Option<Millis>, deletion_due: Option<Millis>
        };
    [AuditEntry] { id: EntryId, time: Millis, role: &'static str, actor: String, token: TokenId, verb: String, detail:
        String, player: Option<PlayerName>, key: Option<String>, reason: String, rejected: Option<&'static str> };
    [AuditQuery] { player: Option<PlayerName>, before: Option<EntryId>, limit: u32 };
    [CensusRead] { cells: Vec<(u16, _)>, receipts: Vec<Receipt> };
    [Cheered] { node: NodeId, durability: Durability, cheers: u32 };
    [ChunkHome] { region: String, round_trip: Option<Duration> };
    [DailyOrder] { id: u64, crop: CropId, terrain: Terrain, count: u16, done: u16, pays: Acorns, is_delivered: bool,
        until: Millis };
    [Estate] { fields: u64, chunks: Vec<(ChunkId, u16)> };
    [EstateRead] { chunks: Vec<(ChunkId, u16)>, receipts: Vec<Receipt> };
    [EventFilter] { player: Option<PlayerName>, inbox: Option<PlayerName>, kinds: Vec<EventKind>, area: Option<Rect> };
    [Export] { account: AccountInfo, fields: Vec<FieldView>, trades: Vec<Trade>, progress: ProgressReport, actions:
        Vec<AuditEntry>, history: PlayerHistory, documents: Vec<documents::Document> };
    [FieldRead] { field: FieldView, receipt: Receipt, cheers: CheerCounts, sla: Option<SlaResult> };
    [FirstOrder] { id: u64, number: u8, crop: CropId, count: u8, done: u8, pays: Acorns };
    [Issued] { player: PlayerView, new: bool, token: String, recovery_code: Option<String>, receipt: Receipt };
    [Keyed] { repeated: bool, wallet: Option<PlayerView>, charged: Option<Acorns>, field: Option<FieldView>, player:
        PlayerName, receipt: Receipt };
    [Login] { id: LoginId, provider: String };
    [Mechanics] { theme: Option<_>, retired: Vec<(EntryKind, u8)>, affinities: BTreeMap<CharacterId, _>, auras:
        BTreeMap<BuildingId, _>, required_levels: BTreeMap<BuildingId, u8>, helping: Option<_>, levels: Option<_>,
        orders: Vec<_>, camps: Option<_>, lapses_after_h: Option<u32>, binds_starting_acorns: bool, logic: _,
        required_buildings: BTreeMap<CropId, BuildingId>, first_orders: Vec<_> };
    [PlayerHistory] { events: Vec<FeedEvent>, scores: Vec<Score>, omissions: Vec<Omission> };
    [PlayerRead] { player: Option<PlayerView>, holdings: _, receipts: Vec<Receipt>, sla: Option<SlaResult> };
    [PlayerReport] { wallet: Option<PlayerView>, progress: ProgressReport, trades: Vec<Trade>, estate: Option<Estate>,
        documents: Vec<documents::Document>, receipt: Receipt };
    [ProgressReport] { level: u32, points: u64, level_points: u64, next_level_points: Option<u64>, orders:
        Vec<DailyOrder>, first_order: Option<FirstOrder>, camps: u16, next_camp_costs: Option<Acorns>, blocked:
        Vec<PlayerName> };
    [Reply] { outcome: Outcome, receipt: Receipt, receipts: Vec<Receipt>, cheers: CheerCounts };
    [RuleBook] { version: u32, name: String, starting_acorns: Acorns, fields_per_chunk: u32, max_price: Acorns,
        characters: Vec<_>, crops: Vec<_>, buildings: Vec<_>, mechanics: Mechanics };
    [Score] { board: Board, period: Period, rank: u64, score: u64 };
    [Site] { field: FieldId, terrain: Terrain, region: String, neighbours: u32 };
    [SiteQuery] { terrain: Option<Terrain>, near: Option<FieldId>, region: Option<String> };
    [SlaResult] { sla: Sla, rank: Option<usize>, elapsed: Duration };
    [ViewRead] { fields: Vec<FieldView>, receipts: Vec<Receipt>, cheers: CheerCounts, sla: Option<SlaResult> };
    [WorldEvent] { kind: EventKind, player: Option<PlayerName>, other: Option<PlayerName>, field: Option<FieldId>,
        state: Option<FieldView>, crop: Option<CropId>, acorns: Option<Acorns>, trade: Option<Box<Trade>>, origin:
        Option<Box<_>>, document: Option<Box<documents::Document>> };
    [documents::Change] { charge: Acorns, grant: Acorns, documents: Vec<documents::Edit>, field:
        Option<documents::FieldPart> };
    [documents::ChangeReply] { changed: documents::Changed, repeated: bool, receipts: Vec<Receipt> };
    [documents::Changed] { result: Option<documents::Json>, wallet: Option<PlayerView>, versions:
        Vec<(documents::CollectionName, u64)> };
    [documents::Document] { field: Option<FieldId>, collection: documents::CollectionName, version: u64, value:
        Option<documents::Json> };
    [documents::DocumentRead] { document: Option<documents::Document>, receipt: Receipt, sla: Option<SlaResult> };
    [documents::Edit] { collection: documents::CollectionName, expects: Option<u64>, value: Option<documents::Json> };
    [documents::FieldPart] { field: FieldId, owner: Option<PlayerName>, version: Option<u32>, documents:
        Vec<documents::Edit> };
}

variants! {
    [AccountStatus] { Active, Banned, Deleting, Deleted }
    [ActionRejection] { KeyReused, NoSuchPlayer(a: PlayerName), Deleted(a: PlayerName), TooFewAcorns(a: PlayerView),
        WalletFull(a: PlayerView), NotOwned(a: FieldId), NothingPlanted(a: FieldId), FieldChanged(a: FieldId, b: u32),
        BeingTraded(a: FieldId), JournalFull, NameTaken(a: PlayerName), TooManyLinks(a: PlayerName), Revoked,
        NoSuchOrder, OrderUnfinished(a: u16), TooManyBlocked, CampStays(a: FieldId), NotScheduled(a: PlayerName),
        Unlinking(a: PlayerName), Change(a: Rejection) }
    [Bargain] { Offer { with: PlayerName, gives: Goods, wants: Goods, for_ms: u64 }, Accept(a: TradeId), Decline(a:
        TradeId) }
    [Board] { Land, Harvest, Cheers }
    [Command] { Register, Claim { field: FieldId, character: CharacterId }, Plant { field: FieldId, crop: CropId }, Tend
        { field: FieldId }, Harvest { field: FieldId }, Build { field: FieldId, building: BuildingId, at_most:
        Option<Acorns> }, Offer { field: FieldId, price: Option<Acorns> }, Abandon { field: FieldId }, Buy { field:
        FieldId, at_most: Acorns, version: Option<u32> }, Uproot { field: FieldId }, Trade(a: Box<Bargain>), Edit(a:
        Box<documents::Change>), Call(a: Box<_>) }
    [Consistency] { Options(a: ReadOptions), Sla(a: Sla) }
    [Deed] { Claimed, Planted, Tended, Harvested(a: Acorns), Built, Offered, Abandoned, Bought(a: Acorns), Uprooted }
    [DirectoryAnswer] { Jobs(a: Vec<_>), Done(a: Option<JobId>), Plan(a: _), Why(a: _), Regions(a: Vec<_>), Rules {
        version: u32, behind: u32 }, Policy(a: Box<_>), Review(a: _), Snapshot(a: Box<_>) }
    [DirectoryAsk] { Jobs, Begin(a: Task), Split(a: ShardId), Merge(a: ShardId, b: ShardId), Undrain(a: NodeId),
        Pause(a: JobId, b: bool), Plan, Why(a: ShardId), Move(a: ShardId, b: NodeId, c: NodeId), Home(a: ShardId, b:
        NodeId), Regions, AdoptKeepingMechanics(a: Box<RuleBook>), Rules, Policy, ApplyPolicy { policy: Box<_>, dry_run:
        bool }, Rotate(a: Box<_>), Adopt(a: Box<RuleBook>), ReviewPolicy(a: Box<_>), Snapshot }
    [Durability] { OneDisk(a: NodeId), TwoDisks(a: NodeId, b: NodeId), Decided(a: ShardId, b: Slot) }
    [Error] { Rejected(a: Rejection, b: Vec<Receipt>), ActionRejected(a: ActionRejection, b: Option<Receipt>),
        NotLinked, LinkedElsewhere, History(a: HistoryFailure), Unreachable { reason: String }, Unavailable { applied:
        Applied, reason: Reason, missing: Vec<NodeId>, retry_after_ms: u64, unmet: Option<Box<Unmet>> }, NotAllowed {
        reason: String }, Invalid { reason: String }, Closed }
    [Event] { Changed { field: FieldView, receipt: Receipt }, Still { receipt: Receipt }, Silent { shard: ShardId,
        error: Error } }
    [EventKind] { Registered, Claimed, Planted, Tended, Helped, Rewarded, Harvested, Built, Offered, Abandoned, Bought,
        Transferred, Taken, Spoiled, Released, Lapsed, OrderDelivered, Cheered, TradeOffered, TradeDeclined,
        TradeWithdrawn, TradeLapsed, TradeDisplaced, Traded, Granted, Charged, Burnt, Banned, Unbanned, Revoked,
        Deleted, RulesChanged, Gap, Uprooted, DeletionScheduled, DeletionCancelled, DocumentWritten, DocumentRemoved }
    [HistoryFailure] { NoService, Busy, Behind, Expired(a: Cursor), OtherFeed(a: Cursor), Database }
    [Job] { Do(a: PlayerName, b: Command), Ask(a: Read, b: ReadOptions) }
    [Omission] { NoHistory, NotAllowed, Unavailable, Behind, Retention, Gap, Limit, Banned }
    [Outcome] { Done { deed: Deed, field: FieldView }, Registered { player: PlayerView, new: bool }, Rejected(a:
        Rejection), Trade(a: Box<Trade>), Changed(a: Box<documents::Changed>) }
    [Period] { AllTime, ThisWeek, LastWeek }
    [Read] { Field(a: FieldId), View(a: Rect), Watch(a: Rect), Changes { shard: ShardId, rect: Rect, seen: Slot, wait:
        bool }, Wallet(a: PlayerName), Player(a: PlayerName), Estate(a: PlayerName), Census(a: Block), Trades(a:
        PlayerName) }
    [Rejection] { AlreadyOwned { field: FieldId, owner: PlayerName }, NotClaimable { field: FieldId, terrain: Terrain },
        TooManyInChunk { field: FieldId, player: PlayerName, limit: u32 }, NotOwner { field: FieldId, owner:
        Option<PlayerName> }, AlreadyPlanted { field: FieldId, crop: CropId }, NothingPlanted { field: FieldId },
        AlreadyTended { field: FieldId }, NotRipe { field: FieldId, at: Millis }, Ripe { field: FieldId }, WrongTerrain
        { field: FieldId, terrain: Terrain }, AlreadyBuilt { field: FieldId, building: BuildingId }, Unknown { kind:
        EntryKind, id: u8, rules: u32 }, PriceTooHigh { price: Acorns, max: Acorns }, NotForSale { field: FieldId,
        owner: Option<PlayerName> }, CostsMore { field: FieldId, price: Acorns }, TooFewAcorns { player: PlayerName,
        has: Acorns, needs: Acorns }, TooManyErrands { player: PlayerName, limit: u32 }, NoSuchPlayer { player:
        PlayerName }, NoSuchTrade { trade: TradeId }, TradeEnded { trade: TradeId, state: TradeState }, TooLate { field:
        FieldId }, BeingTraded { field: FieldId }, Unanswered { trade: TradeId }, TooManyTrades { player: PlayerName,
        limit: u32 }, OddTrade(a: _), NoCamp { field: FieldId, player: PlayerName }, Reserved { field: FieldId, terrain:
        Terrain }, CampStays { field: FieldId }, TooManyCamps { field: FieldId }, Locked { player: PlayerName, level: u8
        }, Retired { kind: EntryKind, id: u8 }, StartingAcorns { player: PlayerName, needs: Acorns }, Blocked { player:
        PlayerName }, FieldChanged { field: FieldId, price: Acorns }, SaleSuspended { field: FieldId, owner: PlayerName
        }, OfferSuspended { trade: TradeId }, NoSuchCollection { collection: documents::CollectionName, on: _ },
        Forbidden { collection: documents::CollectionName }, DocumentTooLarge { collection: documents::CollectionName,
        limit: u32 }, StaleVersion { collection: documents::CollectionName, version: u64 }, StaleField { field: FieldId,
        version: u32 }, Busy { collection: documents::CollectionName }, GrantTooHigh { max: Acorns }, Refused,
        GuardSilent, NoVerdict, NeedsBuilding { field: FieldId, building: BuildingId } }
    [Success] { Command { outcome: Outcome, receipt: Receipt }, Settled { outcome: Outcome, receipts: Vec<Receipt> },
        Trades { trades: Vec<Trade>, receipt: Receipt }, Field { field: FieldView, receipt: Receipt }, View { fields:
        PackedFields, receipts: Vec<Receipt> }, Wallet { player: Option<PlayerView>, receipt: Receipt }, Player {
        player: Option<PlayerView>, holdings: _, receipts: Vec<Receipt> }, Estate { chunks: Vec<(ChunkId, u16)>,
        receipts: Vec<Receipt> }, Census { cells: Vec<(u16, _)>, receipts: Vec<Receipt> }, Acted(a: Box<_>, b: Receipt),
        Cheered(a: Cheered), Record(a: Box<_>, b: Receipt), Changed, Directory(a: Box<DirectoryAnswer>), Node(a:
        Box<_>), Shards(a: Vec<_>), Upgrade(a: Box<_>), Checksums(a: Vec<_>), Holdings(a: _) }
    [Unmet] { Sla { sla: Sla, elapsed: Duration }, Bound(a: u64) }
    [Verb] { Claim, Plant, Tend, Harvest, Build, Offer, Abandon, Buy, Uproot }
}
