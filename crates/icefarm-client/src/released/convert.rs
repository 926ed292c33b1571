//! Conversions between released and current types, and the macros that declare wrappers.

use std::collections::BTreeMap;

/// The released form of the current type `C`.
pub trait Downgrade<C>: Sized {
    /// `None` if no release can express the value.
    fn downgrade(current: C) -> Option<Self>;
}

/// Like `Into`, but also through containers.
pub trait Upgrade<C> {
    fn upgrade(self) -> C;
}

/// The released form of a call's result.
pub fn result<C, T: Downgrade<C>, E: From<client::Error>>(result: Result<C, client::Error>) -> Result<T, E> {
    T::downgrade(result?).ok_or_else(|| too_new().into())
}

pub fn too_new() -> client::Error {
    client::Error::Invalid { reason: "only `icefarm_client::api` can express the answer".to_owned() }
}

/// Declares a released type with the variants or fields that it shares with a current type. `<-` converts from the current type, and
/// `<->` also back. The parts of tuple variants get names.
macro_rules! mirror {
    ($(#[$meta:meta])* pub $kind:ident $name:ident <-> $current:path $(where $prepare:path)? { $($body:tt)* }) => {
        mirror!($(#[$meta])* pub $kind $name <- $current $(where $prepare)? { $($body)* });

        impl From<$name> for $current {
            fn from(released: $name) -> Self {
                mirror!(@upgrade $kind $name released $($body)*)
            }
        }

        impl super::convert::Upgrade<$current> for $name {
            fn upgrade(self) -> $current {
                self.into()
            }
        }
    };
    ($(#[$meta:meta])* pub struct $name:ident <- $current:path { $($(#[$inner:meta])* $field:ident: $type:ty,)* }) => {
        #[doc = concat!("The released form of [`", stringify!($current), "`].")]
        $(#[$meta])*
        pub struct $name {
            $($(#[$inner])* pub $field: $type,)*
        }

        impl super::convert::Downgrade<$current> for $name {
            fn downgrade(current: $current) -> Option<Self> {
                Some(Self { $($field: super::convert::Downgrade::downgrade(current.$field)?),* })
            }
        }
    };
    ($(#[$meta:meta])* pub enum $name:ident <- $current:path $(where $prepare:path)? {
        $($variant:ident $(($($part:ident: $part_type:ty),*))? $({ $($field:ident: $type:ty),* })?,)*
    }) => {
        #[doc = concat!("The released form of [`", stringify!($current), "`].")]
        $(#[$meta])*
        pub enum $name {
            $($variant $(($($part_type),*))? $({ $($field: $type),* })?,)*
        }

        impl super::convert::Downgrade<$current> for $name {
            #[allow(unreachable_patterns, reason = "the current type may grow")]
            fn downgrade(current: $current) -> Option<Self> {
                type Current = $current;
                $(let current = $prepare(current);)?
                Some(match current {
                    $(Current::$variant $(($($part),*))? $({ $($field,)* .. })? => Self::$variant
                        $(($(super::convert::Downgrade::downgrade($part)?),*))?
                        $({ $($field: super::convert::Downgrade::downgrade($field)?),* })?,)*
                    _ => return None,
                })
            }
        }
    };
    (@upgrade struct $name:ident $value:ident $($(#[$inner:meta])* $field:ident: $type:ty,)*) => {
        Self { $($field: super::convert::Upgrade::upgrade($value.$field)),* }
    };
    (@upgrade enum $name:ident $value:ident
        $($variant:ident $(($($part:ident: $part_type:ty),*))? $({ $($field:ident: $type:ty),* })?,)*
    ) => {
        match $value {
            $($name::$variant $(($($part),*))? $({ $($field),* })? => Self::$variant
                $(($(super::convert::Upgrade::upgrade($part)),*))?
                $({ $($field: super::convert::Upgrade::upgrade($field)),* })?,)*
        }
    };
}

/// Declares methods that call those of the same name on the wrapped value, or the one at the path after `=`. The results of `async` ones
/// are converted.
macro_rules! forward {
    ($(fn $name:ident(&self $(, $argument:ident: $type:ty)*) $(-> $result:ty)? $(= $($step:ident $(($($none:tt)*))?).+)?;)*) => {$(
        pub fn $name(&self $(, $argument: $type)*) $(-> $result)? {
            super::convert::forward!(@call self.0, [$($($step $(($($none)*))?).+)?], $name($($argument),*))
        }
    )*};
    ($(fn $name:ident(&mut self $(, $argument:ident: $type:ty)*) $(-> $result:ty)? $(= $($step:ident $(($($none:tt)*))?).+)?;)*) => {$(
        pub fn $name(&mut self $(, $argument: $type)*) $(-> $result)? {
            super::convert::forward!(@call self.0, [$($($step $(($($none)*))?).+)?], $name($($argument),*))
        }
    )*};
    (@call $inner:expr, [], $name:ident $arguments:tt) => { $inner.$name $arguments };
    (@call $inner:expr, [$($path:tt)+], $name:ident $arguments:tt) => { $inner.$($path)+ $arguments };
    ($(async fn $name:ident(&self $(, $argument:ident: $type:ty)*) -> $result:ty;)*) => {$(
        pub async fn $name(&self $(, $argument: $type)*) -> $result {
            super::convert::result(self.0.$name($($argument),*).await)
        }
    )*};
}
pub(super) use {forward, mirror};

macro_rules! unchanged {
    ($($type:ty),* $(,)?) => {$(
        impl Downgrade<Self> for $type {
            fn downgrade(current: Self) -> Option<Self> {
                Some(current)
            }
        }

        impl Upgrade<Self> for $type {
            fn upgrade(self) -> Self {
                self
            }
        }
    )*};
}

// The types that both interfaces share: plain values, and types that released programs cannot construct or match exhaustively.
unchanged! {
    (), bool, u8, u16, u32, u64, i128, String, std::collections::BTreeSet<land::Discrepancy>,
    client::AccountInfo, client::AuditEntry, client::Export, client::Keyed, client::NodeEntry, client::PackedFields,
    client::ProgressReport, client::SlaCounts, client::Unanswered, paxos::Ballot, paxos::NodeId, paxos::Slot,
    placement::FaultTolerance, placement::JobId, placement::PolicyBook, placement::ShardId, placement::directory::Move,
    placement::directory::PastMove, placement::directory::Task, placement::homes::Home, placement::planner::Plan,
    placement::planner::ShardView, wire::Checksum, wire::CheerCounts, wire::Cheered, wire::Holdings, wire::JobState,
    wire::LedHoldings, wire::NodeFigures, wire::NodeLevel, wire::PolicySource, wire::Receipt, wire::Session, wire::Unmet,
    wire::accounts::Issued, wire::audit::Alarm, wire::audit::AuditedAnswer, wire::audit::AuditedLevel, wire::audit::RegionPair,
    wire::history::Cursor, wire::history::EventPage, wire::history::Ranking, world::Account, world::AccountStatus,
    world::Acorns, intershard::Asker, world::Block, world::Bucket, world::BuildingId, world::Census, world::ChunkId, world::CropId,
    world::EntryKind, world::ErrandId, world::FeatureLevel, world::FieldId, world::FieldView, world::Goods, intershard::Mark,
    world::Millis, world::PlayerName, world::PlayerView, world::Progress, world::Rect, world::Shift, world::Standing,
    world::Terrain, world::TokenId, world::Trade, world::TradeId, world::TradeState, actions::ActionRejection,
    actions::Actor, actions::Binding, actions::BindingId, actions::Link, actions::Note,
    actions::OwnAction, actions::journal::EntryId, land::ActionEffects, world::trade::Odd,
}

macro_rules! tuples {
    ($(($($index:tt $released:ident $current:ident),*))*) => {$(
        impl<$($current, $released: Downgrade<$current>),*> Downgrade<($($current),*)> for ($($released),*) {
            fn downgrade(current: ($($current),*)) -> Option<Self> {
                Some(($($released::downgrade(current.$index)?),*))
            }
        }

        impl<$($current, $released: Upgrade<$current>),*> Upgrade<($($current),*)> for ($($released),*) {
            fn upgrade(self) -> ($($current),*) {
                ($(self.$index.upgrade()),*)
            }
        }
    )*};
}
tuples!((0 R0 C0, 1 R1 C1) (0 R0 C0, 1 R1 C1, 2 R2 C2) (0 R0 C0, 1 R1 C1, 2 R2 C2, 3 R3 C3));

impl<C, R: Downgrade<C>> Downgrade<Box<C>> for Box<R> {
    fn downgrade(current: Box<C>) -> Option<Self> {
        R::downgrade(*current).map(Self::new)
    }
}

impl<C, R: Upgrade<C>> Upgrade<Box<C>> for Box<R> {
    fn upgrade(self) -> Box<C> {
        Box::new((*self).upgrade())
    }
}

impl<C, R: Downgrade<C>> Downgrade<Option<C>> for Option<R> {
    fn downgrade(current: Option<C>) -> Option<Self> {
        current.map_or(Some(None), |value| R::downgrade(value).map(Some))
    }
}

impl<C, R: Upgrade<C>> Upgrade<Option<C>> for Option<R> {
    fn upgrade(self) -> Option<C> {
        self.map(R::upgrade)
    }
}

impl<C, R: Downgrade<C>> Downgrade<Vec<C>> for Vec<R> {
    fn downgrade(current: Vec<C>) -> Option<Self> {
        current.into_iter().map(R::downgrade).collect()
    }
}

impl<C, R: Upgrade<C>> Upgrade<Vec<C>> for Vec<R> {
    fn upgrade(self) -> Vec<C> {
        self.into_iter().map(R::upgrade).collect()
    }
}

impl<K: Ord, C, R: Downgrade<C>> Downgrade<BTreeMap<K, C>> for BTreeMap<K, R> {
    fn downgrade(current: BTreeMap<K, C>) -> Option<Self> {
        current.into_iter().map(|(key, value)| Some((key, R::downgrade(value)?))).collect()
    }
}

impl<C, R: Downgrade<C>, F, E: From<F>> Downgrade<Result<C, F>> for Result<R, E> {
    fn downgrade(current: Result<C, F>) -> Option<Self> {
        current.map(R::downgrade).map_err(E::from).transpose()
    }
}

impl<C, R: Upgrade<C>, E> Upgrade<Result<C, E>> for Result<R, E> {
    fn upgrade(self) -> Result<C, E> {
        self.map(R::upgrade)
    }
}
