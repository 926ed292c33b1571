//! The public fields and the variants of the types that may grow.

use icefarm_client::world;
use icefarm_client::*;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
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
        Vec<String> };
    [AuditEntry] { id: EntryId, time: Millis, role: &'static str, actor: String, token: TokenId, verb: String, detail:
        String, player: Option<PlayerName>, key: Option<String>, reason: String, rejected: Option<&'static str> };
    [AuditQuery] { player: Option<PlayerName>, before: Option<EntryId>, limit: u32 };
    [Cheered] { node: NodeId, durability: Durability, cheers: u32 };
    [DailyOrder] { id: u64, crop: CropId, terrain: Terrain, count: u16, done: u16, pays: Acorns, is_delivered: bool,
        until: Millis };
    [Detailed<u8>] { value: u8, cheers: CheerCounts, sla: Option<SlaResult> };
    [EventFilter] { player: Option<PlayerName>, inbox: Option<PlayerName>, kinds: Vec<EventKind>, area: Option<Rect> };
    [EventOrigin] { role: world::action::Role, name: String, key: String };
    [Export] { account: AccountInfo, fields: Vec<FieldView>, trades: Vec<Trade>, progress: ProgressReport, actions:
        Vec<AuditEntry> };
    [Issued] { player: PlayerView, new: bool, token: String, recovery_code: Option<String>, receipt: Receipt };
    [Keyed] { repeated: bool, wallet: Option<PlayerView>, field: Option<FieldView>, player: PlayerName, receipt: Receipt
        };
    [ProgressReport] { level: u32, points: u64, level_points: u64, next_level_points: Option<u64>, orders:
        Vec<DailyOrder>, camps: u16, next_camp_costs: Option<Acorns>, blocked: Vec<PlayerName> };
    [Purchase] { field: FieldId, at_most: Acorns, version: u32 };
    [Ruleset] { book: RuleBook, mechanics: world::rules::Mechanics };
    [SlaResult] { sla: Sla, rank: Option<usize>, elapsed: Duration };
    [WorldEvent] { kind: EventKind, player: Option<PlayerName>, other: Option<PlayerName>, field: Option<FieldId>,
        state: Option<FieldView>, crop: Option<CropId>, acorns: Option<Acorns>, trade: Option<Box<Trade>>, origin:
        Option<Box<EventOrigin>> };
    [world::Asker] { 0: u128, 1: u64 };
    [world::Concluded] { ended: Option<(world::Asker, world::ErrandId, world::Outcome, Vec<world::Mark>)>, begun:
        Option<world::ErrandId>, owes: Option<world::errand::Debt> };
    [world::Errand] { id: world::ErrandId, floor: u64, chore: world::errand::Chore, funds: Acorns };
    [world::ErrandId] { player: PlayerName, number: u64 };
    [world::Mark] { 0: u32, 1: u64 };
    [world::Payment] { from: world::Bucket, player: PlayerName, seq: u64, amount: Acorns, tally: world::progress::Tally
        };
    [world::Report] { id: world::ErrandId, outcome: world::Outcome, spent: Acorns, versions: world::errand::Versions };
    [world::Run] { report: world::Report, changes: Vec<(FieldId, Option<world::Shift>)>, owes:
        Option<world::errand::Debt>, begun: Option<world::ErrandId> };
    [world::Totals] { wallets: Acorns, granted: Acorns, received: Acorns, harvested: Acorns, settled: Acorns, in_flight:
        Acorns, accruing: Acorns, set_aside: Acorns, spent: Acorns, brought: Acorns, gone: Acorns, surplus: Acorns,
        missing: Acorns };
    [world::WorldSpec] { name: String, seed: world::WorldSeed, rules: Ruleset };
    [world::errand::Transfer] { field: FieldId, from: PlayerName, to: PlayerName };
    [world::land::ActionEffects] { fields: Vec<(FieldId, Option<world::Shift>)>, begun: Option<world::ErrandId> };
    [world::land::ChunkAudit] { owned: u64, highest_version: u32 };
    [world::land::Decided] { waited: world::ErrandId, outcome: world::Outcome, marks: Vec<world::Mark>, hand_overs:
        Vec<world::Errand> };
    [world::land::Due] { from: world::Bucket, seq: u64, in_flight: Acorns, accruing: Acorns };
    [world::land::Imbalance] { law: &'static str, left: u128, right: u128 };
    [world::land::Reconciliation] { discrepancies: BTreeMap<PlayerName, BTreeSet<world::land::Discrepancy>>, ended:
        Vec<(world::Asker, world::ErrandId, world::Outcome, Vec<world::Mark>)>, difference: i128 };
    [world::land::WorldPart<'static>] { land: &mut world::Land, first: world::Bucket, is_recovered: bool };
    [world::rules::Mechanics] { theme: Option<world::rules::mechanics::Theme>, retired: Vec<(world::command::EntryKind,
        u8)>, affinities: BTreeMap<CharacterId, world::rules::mechanics::Affinity>, auras: BTreeMap<BuildingId,
        world::rules::mechanics::Aura>, required_levels: BTreeMap<BuildingId, u8>, helping:
        Option<world::rules::mechanics::Helping>, levels: Option<world::rules::mechanics::Levels>, orders:
        Vec<world::rules::mechanics::OrderTemplate>, camps: Option<world::rules::mechanics::Camps>, lapses_after_h:
        Option<u32>, binds_starting_acorns: bool };
    [world::rules::mechanics::Affinity] { on: world::rules::TerrainSet, with: Vec<CropId>, effects:
        world::rules::Effects };
    [world::rules::mechanics::Aura] { radius: u8, effects: world::rules::Effects };
    [world::rules::mechanics::Camps] { building: BuildingId, costs: Vec<Acorns>, reserves: u8, per_chunk: u16 };
    [world::rules::mechanics::Helping] { tending: u8, pays: u8 };
    [world::rules::mechanics::Levels] { points: Vec<u64>, order_bonus: u8 };
    [world::rules::mechanics::OrderTemplate] { crop: CropId, terrain: Terrain, count: u16, pays: Acorns };
    [world::rules::mechanics::TerrainLook] { name: Option<String>, colour: Option<String> };
    [world::rules::mechanics::Theme] { title: Option<String>, currency: Option<(String, String)>, hints: Vec<String>,
        terrains: BTreeMap<Terrain, world::rules::mechanics::TerrainLook> };
    [world::rules::version::VersionTooHigh] { version: u32, most: u32 };
}

variants! {
    [AccountStatus] { Active, Banned, Deleting, Deleted }
    [ActionError] { Rejected(a: ActionRejection, b: Option<Receipt>), NotLinked, LinkedElsewhere, Other(a: Error) }
    [ActionRejection] { KeyReused, NoSuchPlayer(a: PlayerName), Deleted(a: PlayerName), TooFewAcorns(a: PlayerView),
        WalletFull(a: PlayerView), NotOwned(a: FieldId), NothingPlanted(a: FieldId), FieldChanged(a: FieldId, b: u32),
        BeingTraded(a: FieldId), JournalFull, NameTaken(a: PlayerName), TooManyLinks(a: PlayerName), Revoked,
        NoSuchOrder, OrderUnfinished(a: u16), TooManyBlocked, CampStays(a: FieldId) }
    [Board] { Land, Harvest, Cheers }
    [Consistency] { Options(a: ReadOptions), Sla(a: Sla) }
    [Denial] { NoCamp(a: FieldId, b: PlayerName), Reserved(a: FieldId, b: Terrain), CampStays(a: FieldId),
        TooManyCamps(a: FieldId), Locked(a: PlayerName, b: u8), Retired(a: world::command::EntryKind, b: u8),
        StartingAcorns(a: PlayerName, b: Acorns), Blocked(a: PlayerName) }
    [Durability] { OneDisk(a: NodeId), TwoDisks(a: NodeId, b: NodeId), Decided(a: ShardId, b: Slot) }
    [EventKind] { Registered, Claimed, Planted, Tended, Helped, Rewarded, Harvested, Built, Offered, Abandoned, Bought,
        Transferred, Taken, Spoiled, Released, Lapsed, OrderDelivered, Cheered, TradeOffered, TradeDeclined,
        TradeWithdrawn, TradeLapsed, TradeDisplaced, Traded, Granted, Charged, Burnt, Banned, Unbanned, Revoked,
        Deleted, RulesChanged, Gap }
    [HistoryError] { Failed(a: HistoryFailure), NotAllowed(a: String), Unreachable(a: String) }
    [HistoryFailure] { NoService, Busy, Behind, Expired(a: Cursor), OtherFeed(a: Cursor) }
    [NotAnSla] { Ranks, Syntax(a: usize, b: String), Level(a: usize, b: _), Latency(a: usize, b: String), Utility(a:
        usize, b: String), Order(a: usize) }
    [PurchaseError] { FieldChanged(a: FieldId, b: Receipt), Other(a: Error) }
    [ReadError] { SlaUnmet { sla: Sla, elapsed: Duration, cause: Box<Error> }, TooStale { bound_ms: u64, cause:
        Box<Error> }, Other(a: Error) }
    [Unanswered] { Unreachable(a: String), TooOld }
    [world::PageError] { NotAKey(a: Vec<u8>), Refused { key: world::PageKey, fault: world::land::PageFault },
        NotStored(a: world::ChunkId), Twice(a: world::PageKey), Imbalance(a: world::land::Imbalance) }
    [world::PageKey] { Head, Chunk(a: world::ChunkId), Player(a: PlayerName), Channel(a: world::Bucket, b: PlayerName),
        Estate(a: PlayerName), Affairs(a: PlayerName), Ran(a: world::Bucket, b: PlayerName), Profile(a: PlayerName),
        Binding(a: world::action::BindingId), Journal(a: EntryId), Access(a: _), Tenure(a: world::ChunkId, b:
        PlayerName) }
    [world::Readiness] { Ready, Stored }
    [world::action::OwnAction] { Deliver(a: u64), Block(a: PlayerName), Unblock(a: PlayerName) }
    [world::errand::Chore] { Do(a: Command, b: Millis), Tell(a: Box<world::Offer>), End(a: TradeId, b: PlayerName, c:
        TradeState), HoldAcorns(a: TradeId), HoldFields(a: world::ChunkId, b: Vec<world::errand::Transfer>), Settle(a:
        world::errand::Site, b: u64, c: bool), Buy(a: Purchase, b: Millis), Appraise(a: world::ChunkId, b:
        Vec<world::errand::Transfer>), TellAppraised(a: Box<world::Offer>, b: world::errand::Versions), HoldAppraised(a:
        world::ChunkId, b: Vec<world::errand::Transfer>, c: TradeId, d: world::errand::Versions), Camp(a: Command, b:
        Millis) }
    [world::errand::Site] { Chunk(a: world::ChunkId), Home(a: PlayerName) }
    [world::land::Discrepancy] { PaymentWithoutOrigin, LostPayment, ForgottenErrand, ForgottenOffer, InterruptedTrade,
        PartialTrade, LostCamp }
    [world::land::PageFault] { Form(a: Option<u8>), Decode(a: String), Trailing(a: usize), Invalid(a: &'static str) }
}
