//! Events: the changes of the world, as the history service publishes them. A [`Land`](crate::Land) records them only on request.

use crate::action::{ActionRequest, Role};
use crate::{Acorns, CropId, Deed, FieldId, FieldView, PlayerName, Trade};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// Defines each kind of event: its description, its word, and whether everybody may read it.
macro_rules! kinds {
    ($(#[doc = $about:literal] $kind:ident: $word:literal, $public:literal;)*) => {
        /// What has happened.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum EventKind {
            $(#[doc = $about] $kind,)*
        }

        impl EventKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The `type` that scripts see.
            pub fn word(self) -> &'static str {
                match self { $(Self::$kind => $word),* }
            }

            /// Whether everybody may read such an event, and not only the players that it names.
            pub fn is_public(self) -> bool {
                match self { $(Self::$kind => $public),* }
            }
        }
    };
}

kinds! {
    /// `player` has entered the world, with `acorns`.
    Registered: "registered", true;
    /// `player` has claimed the field.
    Claimed: "claimed", true;
    /// `player` has planted `crop`.
    Planted: "planted", true;
    /// `player` has tended `crop`.
    Tended: "tended", true;
    /// `player` has tended the `crop` of `other`.
    Helped: "helped", true;
    /// `other` has harvested the `crop` that `player` had tended, and `player` gets `acorns`.
    Rewarded: "rewarded", true;
    /// `player` has harvested `crop`, for `acorns`.
    Harvested: "harvested", true;
    /// `player` has put up the field's last building, for `acorns`.
    Built: "built", true;
    /// `player` has set or removed the field's price.
    Offered: "offered", true;
    /// `player` has given up the field.
    Abandoned: "abandoned", true;
    /// `player` has bought the field from `other`, for `acorns`.
    Bought: "bought", true;
    /// A trade has moved the field from `other` to `player`.
    Transferred: "transferred", true;
    /// A service or an operator has taken the field from `player`.
    Taken: "taken", true;
    /// A service or an operator has destroyed the crop of `player`.
    Spoiled: "spoiled", true;
    /// The deletion of `player` has freed the field.
    Released: "released", true;
    /// `player` has left the field alone for too long, and it is free.
    Lapsed: "lapsed", true;
    /// `player` has delivered a daily order of `crop`, for `acorns`.
    OrderDelivered: "order_delivered", false;
    /// `player` has cheered the field, which `other` owns.
    Cheered: "cheered", false;
    /// `player` has offered `trade` to `other`.
    TradeOffered: "trade_offered", false;
    /// `player` has declined the `trade` of `other`.
    TradeDeclined: "trade_declined", false;
    /// `player` has withdrawn the `trade` that was offered to `other`.
    TradeWithdrawn: "trade_withdrawn", false;
    /// `player` has tried to accept the `trade` of `other`, which has lapsed because a field in it has changed.
    TradeLapsed: "trade_lapsed", false;
    /// The `trade` that `other` had offered has expired, to make room for another offer to `player`.
    TradeDisplaced: "trade_displaced", false;
    /// `player` has accepted the `trade` of `other`, and it has committed.
    Traded: "traded", false;
    /// `player` was granted `acorns`.
    Granted: "granted", false;
    /// `player` was charged `acorns`.
    Charged: "charged", false;
    /// The deleted account of `player` has lost `acorns`.
    Burnt: "burnt", false;
    /// `player` was banned.
    Banned: "banned", false;
    /// The ban of `player` was lifted.
    Unbanned: "unbanned", false;
    /// All tokens of `player` were revoked.
    Revoked: "revoked", false;
    /// The deletion of `player` has begun.
    Deleted: "deleted", false;
    /// An operator has changed the rules.
    RulesChanged: "rules_changed", true;
    /// Events are missing here, or earlier ones were undone by a recovery. Every filter lets it pass.
    Gap: "gap", true;
}

impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The word names no [`EventKind`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no type of event {:?}, only {}", .0, EventKind::ALL.iter().map(|kind| kind.word()).collect::<Vec<_>>().join(", "))]
pub struct NotAnEventKind(String);

impl FromStr for EventKind {
    type Err = NotAnEventKind;

    fn from_str(text: &str) -> Result<Self, NotAnEventKind> {
        let found = Self::ALL.iter().find(|kind| kind.word().eq_ignore_ascii_case(text.trim()));
        found.copied().ok_or_else(|| NotAnEventKind(text.chars().take(40).collect()))
    }
}

impl From<Deed> for EventKind {
    fn from(deed: Deed) -> Self {
        match deed {
            Deed::Claimed => Self::Claimed,
            Deed::Planted => Self::Planted,
            Deed::Tended => Self::Tended,
            Deed::Harvested(_) => Self::Harvested,
            Deed::Built => Self::Built,
            Deed::Offered => Self::Offered,
            Deed::Abandoned => Self::Abandoned,
            Deed::Bought(_) => Self::Bought,
        }
    }
}

/// One change of the world. Its [kind](EventKind) says what the other members mean.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WorldEvent {
    /// What has happened.
    pub kind: EventKind,
    /// The player who has acted, or whom a service's action concerns.
    pub player: Option<PlayerName>,
    /// The second player.
    pub other: Option<PlayerName>,
    /// The field.
    pub field: Option<FieldId>,
    /// The field afterwards, if it has changed.
    pub state: Option<FieldView>,
    /// The crop.
    pub crop: Option<CropId>,
    /// The acorns that were earned or paid.
    pub acorns: Option<Acorns>,
    /// The trade.
    pub trade: Option<Box<Trade>>,
    /// The action that has caused it; `None` for a player's command.
    pub origin: Option<Box<EventOrigin>>,
}

/// Who has caused an event by an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EventOrigin {
    /// The kind of token.
    pub role: Role,
    /// The name in the token. Players do not see it.
    pub name: String,
    /// The key of a keyed command. Players do not see it.
    pub key: String,
}

impl WorldEvent {
    /// An event that names nothing.
    #[doc(hidden)]
    pub fn new(kind: EventKind) -> Self {
        let (player, other, field, state, crop, acorns, trade, origin) = Default::default();
        Self { kind, player, other, field, state, crop, acorns, trade, origin }
    }

    /// An event about a player.
    #[doc(hidden)]
    pub fn of(kind: EventKind, player: PlayerName) -> Self {
        Self { player: Some(player), ..Self::new(kind) }
    }

    pub(crate) fn of_field(kind: EventKind, player: PlayerName, state: FieldView) -> Self {
        Self { field: Some(state.field), state: Some(state), ..Self::of(kind, player) }
    }

    pub(crate) fn of_wallet(kind: EventKind, player: PlayerName, acorns: Acorns) -> Self {
        Self { acorns: Some(acorns), ..Self::of(kind, player) }
    }

    pub(crate) fn of_trade(kind: EventKind, player: PlayerName, trade: Trade) -> Self {
        let other = if trade.offer.with == player { trade.offer.id.by } else { trade.offer.with };
        Self { other: Some(other), trade: Some(Box::new(trade)), ..Self::of(kind, player) }
    }

    /// Whether the event names `player`.
    pub fn names(&self, player: PlayerName) -> bool {
        [self.player, self.other].contains(&Some(player))
    }

    /// The player in whose inbox the event is: the one to whom another player or a service has done it.
    pub fn recipient(&self) -> Option<PlayerName> {
        use EventKind as Kind;
        match self.kind {
            Kind::Granted | Kind::Charged | Kind::Taken | Kind::Spoiled | Kind::Lapsed | Kind::Rewarded => self.player,
            Kind::Bought
            | Kind::Cheered
            | Kind::Helped
            | Kind::TradeDisplaced
            | Kind::TradeOffered
            | Kind::TradeDeclined
            | Kind::TradeWithdrawn
            | Kind::TradeLapsed
            | Kind::Traded => self.other.filter(|_| self.other != self.player),
            _ => None,
        }
    }
}

impl From<&ActionRequest> for EventOrigin {
    fn from(request: &ActionRequest) -> Self {
        let is_keyed = matches!(request.action, crate::action::Action::Keyed(_));
        let key = if is_keyed { request.key.clone() } else { String::new() };
        Self { role: request.actor.role, name: request.actor.name.clone(), key }
    }
}
