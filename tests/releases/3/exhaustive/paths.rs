//! Every path that the SDK exports.

use icefarm_client::admin::{
    AuditReport as _, Checksum as _, DirectoryAnswer as _, DirectoryAsk as _, Duty as _, JobId as _, JobReport as _,
    JobState as _, NodeReport as _, PlacementReport as _, PolicyReport as _, RegionReport as _, ReplicaChecksums as _,
    ReplicaReport as _, Task as _, UpgradeOrder as _, UpgradeReport as _,
};
use icefarm_client::world::action::{
    ACCESS_BUCKET as _, AccessChange as _, Acted as _, Action as _, ActionOutcome as _, ActionRejection as _,
    ActionRequest as _, Actor as _, Binding as _, BindingId as _, InvalidAction as _, KeyedCommand as _, Link as _,
    MAX_AMOUNT as _, MAX_BLOCKED as _, MAX_KEY as _, MAX_LABEL as _, MAX_REASON as _, Note as _, OwnAction as _,
    Role as _,
};
use icefarm_client::world::banner::{Banner as _, Census as _, Shift as _};
use icefarm_client::world::bucket::Bucket as _;
use icefarm_client::world::command::{
    Command as _, CropView as _, Deed as _, EntryKind as _, FieldView as _, NotAVerb as _, Outcome as _,
    PlayerView as _, Rejection as _, Verb as _,
};
use icefarm_client::world::denial::Denial as _;
use icefarm_client::world::errand::{
    Asker as _, Chore as _, Concluded as _, Debt as _, Errand as _, ErrandId as _, Mark as _, Report as _, Run as _,
    Site as _, Transfer as _, Versions as _,
};
use icefarm_client::world::feature::FeatureLevel as _;
use icefarm_client::world::grid::{
    CHUNK as _, CHUNKS as _, ChunkId as _, FieldId as _, GRID as _, GridError as _, Rect as _,
};
use icefarm_client::world::journal::{
    EntryId as _, JournalEntry as _, JournalFilter as _, MAX_PAGE as _, NotAnEntryId as _,
};
use icefarm_client::world::land::{
    ActionEffects as _, ChunkAudit as _, Decided as _, Discrepancy as _, Due as _, Imbalance as _, Land as _,
    PageError as _, PageFault as _, PageKey as _, Payment as _, Readiness as _, Reconciliation as _, Totals as _,
    WorldPart as _, audit as _, chunks_in_trades as _, reconcile as _,
};
use icefarm_client::world::name::{MAX_NAME as _, NameError as _, PlayerName as _};
use icefarm_client::world::progress::{DAILY_ORDERS as _, DailyOrder as _, Progress as _, Tally as _};
use icefarm_client::world::purchase::Purchase as _;
use icefarm_client::world::quantity::{Acorns as _, Millis as _};
use icefarm_client::world::rejection::{EntryKind as _, Rejection as _};
use icefarm_client::world::rules::as_ruleset::{deserialize as _, serialize as _};
use icefarm_client::world::rules::file::{World as _, WorldFileError as _, WorldSpec as _};
use icefarm_client::world::rules::mechanics::{
    Affinity as _, Aura as _, Camps as _, Helping as _, Levels as _, Mechanics as _, OrderTemplate as _,
    TerrainLook as _, Theme as _,
};
use icefarm_client::world::rules::succession::{Difference as _, NotASuccessor as _};
use icefarm_client::world::rules::version::{MAX_JUMP as _, VersionTooHigh as _, check as _};
use icefarm_client::world::rules::{
    Building as _, BuildingId as _, Character as _, CharacterId as _, Crop as _, CropId as _, Difference as _,
    Effects as _, MAX_CUT as _, MAX_ENTRIES as _, MAX_FIELDS_PER_CHUNK as _, Mechanics as _, NoSuchEntry as _,
    NotASuccessor as _, RuleBook as _, Ruleset as _, TerrainSet as _, TotalEffects as _, World as _,
    WorldFileError as _, WorldSpec as _,
};
use icefarm_client::world::terrain::{Landscape as _, Terrain as _, TerrainMap as _, WorldSeed as _};
use icefarm_client::world::text::{NotText as _, decode as _};
use icefarm_client::world::trade::{
    Bargain as _, Goods as _, LONGEST_MS as _, MAX_ITEMS as _, NotATrade as _, Odd as _, Offer as _, Trade as _,
    TradeId as _, TradeState as _, check as _,
};
use icefarm_client::world::zoom::{Block as _, NoSuchZoom as _, Zoom as _};
use icefarm_client::world::{
    AccountStatus as _, Acorns as _, Asker as _, Banner as _, Bargain as _, Block as _, Bucket as _, BuildingId as _,
    Census as _, CharacterId as _, ChunkId as _, Command as _, Concluded as _, CropId as _, CropView as _,
    DailyOrder as _, Deed as _, Denial as _, Errand as _, ErrandId as _, FeatureLevel as _, FieldId as _,
    FieldView as _, Goods as _, Land as _, Landscape as _, Mark as _, Millis as _, Offer as _, Outcome as _,
    PageError as _, PageKey as _, Payment as _, PlayerName as _, PlayerView as _, Purchase as _, Readiness as _,
    Rect as _, Rejection as _, Report as _, RuleBook as _, Ruleset as _, Run as _, Shift as _, Terrain as _,
    TerrainMap as _, TokenId as _, Totals as _, Trade as _, TradeId as _, TradeState as _, Verb as _, World as _,
    WorldSeed as _, WorldSpec as _, Zoom as _,
};
use icefarm_client::{
    AccountInfo as _, AccountStatus as _, Acorns as _, ActionError as _, ActionRejection as _, Answered as _,
    Applied as _, AuditEntry as _, AuditQuery as _, Bargain as _, Board as _, BuildingId as _, CensusRead as _,
    Change as _, CharacterId as _, CheerCounts as _, Cheered as _, Client as _, ClientId as _, Command as _,
    Completion as _, Completions as _, ConnectError as _, Consistency as _, CropId as _, Cursor as _, DailyOrder as _,
    Deed as _, Denial as _, Detailed as _, Done as _, Durability as _, EntryId as _, Error as _, EstateRead as _,
    Event as _, EventFilter as _, EventId as _, EventKind as _, EventOrigin as _, EventPage as _, Export as _,
    Failure as _, Far as _, FeedEvent as _, FieldId as _, FieldRead as _, FieldView as _, Given as _, Goods as _,
    History as _, HistoryError as _, HistoryFailure as _, Holdings as _, Issued as _, Job as _, Keyed as _, Level as _,
    Millis as _, NodeEntry as _, NodeId as _, NodeState as _, NodeStatus as _, NotABoard as _, NotACursor as _,
    NotAnEventKind as _, NotAnSla as _, Options as _, PackedFields as _, PageStart as _, Period as _, Player as _,
    PlayerName as _, PlayerRead as _, PlayerView as _, Profile as _, ProfileError as _, ProgressReport as _,
    Purchase as _, PurchaseError as _, Rank as _, Ranking as _, RankingEntry as _, Read as _, ReadError as _,
    ReadOptions as _, Reason as _, Receipt as _, Rect as _, Registered as _, Rejection as _, RequestNo as _,
    RequestOptions as _, RuleBook as _, Ruleset as _, Service as _, Session as _, ShardId as _, ShardStatus as _,
    Shards as _, Shown as _, Sla as _, SlaCounts as _, SlaResult as _, Slot as _, Submitter as _, Subscription as _,
    Success as _, Terrain as _, TokenId as _, Trade as _, TradeId as _, TradeState as _, Traded as _, Tried as _,
    Unanswered as _, ViewRead as _, WanSite as _, Watch as _, WhyNot as _, WorldEvent as _, tokio as _,
};
