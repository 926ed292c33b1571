//! The types that programs can match and construct exhaustively. They can gain no field or variant.

use icefarm_client::api::*;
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
    [BuildingId](a: u8);
    [CharacterId](a: u8);
    [ClientId](a: u128);
    [CropId](a: u8);
    [CropView] { crop: CropId, planted: Millis, ripe: Millis };
    [EntryId] { time: Millis, bucket: _, number: u32 };
    [EventId](a: u128);
    [EventPage] { events: Vec<FeedEvent>, next: Cursor, has_more: bool };
    [FeedEvent] { id: EventId, cursor: Cursor, time: Millis, event: WorldEvent };
    [FieldView] { field: FieldId, terrain: Terrain, owner: Option<PlayerName>, character: Option<CharacterId>, crop:
        Option<CropView>, structures: Vec<BuildingId>, price: Option<Acorns>, version: u32 };
    [Given] { client: ClientId, floor: RequestNo };
    [Goods] { fields: Vec<FieldId>, acorns: Acorns };
    [JobId](a: u64);
    [LoginId](a: u64);
    [Millis](a: u64);
    [NodeEntry] { id: NodeId, quic: String, http: String, region: String };
    [NodeId](a: u32);
    [Offer] { id: TradeId, with: PlayerName, gives: Goods, wants: Goods, until: Millis };
    [Options] { requests: RequestOptions, connect_timeout: Duration, min_reconnect: Duration, max_reconnect: Duration };
    [PlayerView] { name: PlayerName, acorns: Acorns };
    [Profile] { cluster: _, ca: PathBuf, token: _, nodes: Vec<NodeEntry>, player: Option<PlayerName> };
    [Ranking] { entries: Vec<RankingEntry>, players: u64, cursor: Cursor };
    [RankingEntry] { rank: u64, player: PlayerName, score: u64 };
    [ReadOptions] { level: Option<Level>, from: Option<NodeId> };
    [Receipt] { shard: ShardId, node: NodeId, slot: Slot, level: Level, bound_ms: Option<u64> };
    [RequestNo](a: u64);
    [RequestOptions] { request_timeout: Duration, attempt_timeout: Duration, look_timeout: Duration, min_backoff:
        Duration, max_backoff: Duration, home: Option<NodeId>, max_in_flight: usize, max_window: usize };
    [ShardId](a: u32);
    [Slot](a: u64);
    [TokenId](a: u64);
    [Trade] { offer: Offer, state: TradeState };
    [TradeId] { by: PlayerName, number: u64 };
}

enums! {
    [Applied] { No, Unknown }
    [Change] { Add(a: NodeId), Promote(a: NodeId), Remove(a: NodeId), Replace { old: NodeId, new: NodeId }, Lead(a:
        NodeId) }
    [EntryKind] { Character, Crop, Building }
    [JobState] { Running, Waiting, Done, Failed }
    [Level] { Strong, Bounded(a: u64), Session, Eventual }
    [NodeState] { Up(a: Box<_>), Down(a: String) }
    [PageStart] { Oldest, After(a: Cursor), Now, Latest, Before(a: Cursor) }
    [Reason] { NoQuorum, DiskFull, NoLeader, LeaseExpired, BeingTraded, NotLeader, NoReplica, Timeout, Overloaded,
        NotConnected, TooStale, Behind, CatchingUp(a: u64), ChangeUnderWay, Expired, Forgotten, NotAllowed, Invalid }
    [Task] { DrainLeaders(a: NodeId), Drain(a: NodeId), Remove(a: NodeId), Replace(a: NodeId), Rebalance, Split { shard:
        ShardId, at: _ }, Merge(a: ShardId) }
    [Terrain] { Ice, Snow, Tundra, Pine, Lake, Rock }
    [TradeState] { Open, UnderWay, Done, Declined, Withdrawn, Expired }
    [UpgradeOrder] { Status, Finalize, Hold(a: bool) }
    [documents::Holder] { Player(a: PlayerName), Field(a: FieldId) }
    [documents::Reader] { Public, Player(a: PlayerName), Service }
}
