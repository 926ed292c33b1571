//! The reasons for which the rules reject a command.

use crate::channel::{ChannelKind, ChannelName};
use crate::rules::logic::HolderKind;
use crate::trade::Odd;
use crate::{
    Acorns, Boost, BuildingId, CollectionName, CropId, FeatureLevel, FieldId, Millis, PlayerName, Terrain, TradeId,
    TradeState,
};
use serde::{Deserialize, Serialize};

/// Why the rules rejected a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum Rejection {
    /// The field has an owner already, perhaps the player who asked for it.
    #[error("{field} belongs to {owner}")]
    AlreadyOwned {
        /// Which field.
        field: FieldId,
        /// The player who owns the field.
        owner: PlayerName,
    },
    /// Nobody can own a lake or a rock.
    #[error("{field} is {terrain}, which nobody can claim: try ice, snow, tundra or pine")]
    NotClaimable {
        /// Which field.
        field: FieldId,
        /// The terrain of the field.
        terrain: Terrain,
    },
    /// The player has as many fields in this chunk as one player may.
    #[error("{player} has {limit} fields around {field} already: a player may hold at most {limit} in one chunk")]
    TooManyInChunk {
        /// Which field.
        field: FieldId,
        /// The player who asked for the field.
        player: PlayerName,
        /// The most fields that one player may have in a chunk.
        limit: u32,
    },
    /// Only the owner of the field may do that.
    #[error("{}", match owner { Some(owner) => format!("{field} belongs to {owner}"), None => format!("nobody owns {field}: claim it first") })]
    NotOwner {
        /// Which field.
        field: FieldId,
        /// The player who owns the field, if it has an owner.
        owner: Option<PlayerName>,
    },
    /// A crop grows on the field already.
    #[error("something grows on {field} already: harvest it first")]
    AlreadyPlanted {
        /// Which field.
        field: FieldId,
        /// The crop that grows there.
        crop: CropId,
    },
    /// No crop grows on the field.
    #[error("nothing grows on {field}: plant something first")]
    NothingPlanted {
        /// Which field.
        field: FieldId,
    },
    /// The crop has been tended already.
    #[error("the crop on {field} has been tended already")]
    AlreadyTended {
        /// Which field.
        field: FieldId,
    },
    /// The crop is not ripe yet.
    #[error("the crop on {field} is not ripe before {at}")]
    NotRipe {
        /// Which field.
        field: FieldId,
        /// When the crop will be ripe.
        at: Millis,
    },
    /// The crop is ripe: it is too late to tend it.
    #[error("the crop on {field} is ripe: harvest it")]
    Ripe {
        /// Which field.
        field: FieldId,
    },
    /// The crop does not grow on this terrain.
    #[error("that crop does not grow on {terrain}")]
    WrongTerrain {
        /// Which field.
        field: FieldId,
        /// The terrain of the field.
        terrain: Terrain,
    },
    /// The field has this building already, and may have only one of each kind.
    #[error("{field} has that building already")]
    AlreadyBuilt {
        /// Which field.
        field: FieldId,
        /// Which building.
        building: BuildingId,
    },
    /// The rule book has no such entry. (Clients look names up before they send a command, so this client is stale or wrong.)
    #[error("the rule book (version {rules}) has no {kind} number {id}")]
    Unknown {
        /// `character`, `crop` or `building`.
        kind: EntryKind,
        /// The number of the entry.
        id: u8,
        /// The rule book's version.
        rules: u32,
    },
    /// The price is higher than the rule book allows.
    #[error("a price of {price} is beyond the {max} that the rules allow")]
    PriceTooHigh {
        /// The price that the player named.
        price: Acorns,
        /// The highest price that the rule book allows.
        max: Acorns,
    },
    /// The field is not for sale.
    #[error("{}", match owner { Some(owner) => format!("{field} belongs to {owner}, who does not sell it"), None => format!("nobody owns {field}: claim it, that costs nothing") })]
    NotForSale {
        /// Which field.
        field: FieldId,
        /// The player who owns the field, if it has an owner.
        owner: Option<PlayerName>,
    },
    /// It costs more than the player has agreed to pay.
    #[error("that costs {price} acorns on {field}, more than was agreed")]
    CostsMore {
        /// Which field.
        field: FieldId,
        /// What it costs.
        price: Acorns,
    },
    /// The player's wallet does not hold that much.
    #[error("{player} has {has} acorns, and this takes {needs}")]
    TooFewAcorns {
        /// The player.
        player: PlayerName,
        /// What the wallet holds.
        has: Acorns,
        /// What the player has agreed to pay.
        needs: Acorns,
    },
    /// The player has too many errands without a report.
    #[error("{player} has {limit} things under way, or one that takes very long: wait until they are done")]
    TooManyErrands {
        /// The player.
        player: PlayerName,
        /// The most that one player may have under way.
        limit: u32,
    },
    /// Nobody of that name has entered the world.
    #[error("nobody called {player} has entered the world")]
    NoSuchPlayer {
        /// The name.
        player: PlayerName,
    },
    /// The player has no such offer.
    #[error("there is no offer {trade} for you")]
    NoSuchTrade {
        /// The trade.
        trade: TradeId,
    },
    /// The offer is no longer open.
    #[error("the offer {trade} does not stand any more: it is {}", state.word().replace('_', " "))]
    TradeEnded {
        /// The trade.
        trade: TradeId,
        /// How it has ended.
        state: TradeState,
    },
    /// The field could not be reached before the command's deadline.
    #[error("{field} could not be reached in time: nothing was paid")]
    TooLate {
        /// Which field.
        field: FieldId,
    },
    /// The field is locked by a trade that is prepared and not yet resolved.
    #[error("{field} is being traded at this moment: try again")]
    BeingTraded {
        /// Which field.
        field: FieldId,
    },
    /// The trade was aborted, because a participant did not vote in time.
    #[error(
        "{trade} cannot take place now, since not everything in it can be reached: the offer stands, so try again later"
    )]
    Unanswered {
        /// The trade.
        trade: TradeId,
    },
    /// The limit on open offers is reached.
    #[error(
        "{limit} offers of {player} or to {player} stand already: some must be accepted, declined or withdrawn first"
    )]
    TooManyTrades {
        /// The player who has them.
        player: PlayerName,
        /// The maximum number of open offers.
        limit: u32,
    },
    /// The offer's terms are invalid.
    #[error("that is no trade: {0}")]
    OddTrade(Odd),
    /// The player who would get the field has no camp in its chunk.
    #[error("{player} has no camp in the chunk of {field}, and land needs one")]
    NoCamp {
        /// Which field.
        field: FieldId,
        /// The player.
        player: PlayerName,
    },
    /// The field is too near another player's camp, or its chunk has room for no more camps.
    #[error("{field} is reserved for the camps that are there already")]
    Reserved {
        /// Which field.
        field: FieldId,
        /// The terrain of the field.
        terrain: Terrain,
    },
    /// A camp cannot change hands, and is abandoned last.
    #[error(
        "{field} has a camp: it cannot be sold or traded, and can be abandoned only as the last field in its chunk"
    )]
    CampStays {
        /// Which field.
        field: FieldId,
    },
    /// The player has as many camps as the rules allow.
    #[error("no further camp is allowed: abandon one first")]
    TooManyCamps {
        /// Which field.
        field: FieldId,
    },
    /// The building needs a level that the player lacks.
    #[error("that building needs level {level}")]
    Locked {
        /// The player.
        player: PlayerName,
        /// The level that the building needs.
        level: u8,
    },
    /// The entry of the rule book can no longer be chosen.
    #[error("that {kind} is retired")]
    Retired {
        /// Its table.
        kind: EntryKind,
        /// Its number.
        id: u8,
    },
    /// The player could pay only with the starting acorns.
    #[error("{player} has not earned the {needs} acorns for this: starting acorns pay only for buildings")]
    StartingAcorns {
        /// The player.
        player: PlayerName,
        /// The amount.
        needs: Acorns,
    },
    /// The recipient of an offer has blocked its sender.
    #[error("{player} takes no offers from this player")]
    Blocked {
        /// The recipient.
        player: PlayerName,
    },
    /// The field is no longer at the version that the buyer saw.
    #[error("{field} has changed since the buyer saw it")]
    FieldChanged {
        /// Which field.
        field: FieldId,
        /// What it costs now.
        price: Acorns,
    },
    /// The field's owner is banned or leaving.
    #[error("{field} cannot be bought while its owner is suspended")]
    SaleSuspended {
        /// Which field.
        field: FieldId,
        /// The player who owns the field.
        owner: PlayerName,
    },
    /// The offer's sender is banned or leaving. The offer stays open.
    #[error("the offer {trade} cannot be accepted while its sender is suspended")]
    OfferSuspended {
        /// The trade.
        trade: TradeId,
    },
    /// The rule book has no such collection on this kind of holder.
    #[error("this world has no collection '{collection}' on {}s", on.word())]
    NoSuchCollection {
        /// The name.
        collection: CollectionName,
        /// The kind of holder.
        on: HolderKind,
    },
    /// The collection is not the caller's to read or to write.
    #[error("the collection '{collection}' does not allow this caller to do that")]
    Forbidden {
        /// Which collection.
        collection: CollectionName,
    },
    /// The value is larger than its collection allows.
    #[error("a document in '{collection}' has at most {limit} bytes")]
    DocumentTooLarge {
        /// Which collection.
        collection: CollectionName,
        /// Its `max_bytes`.
        limit: u32,
    },
    /// The document is not at the version that the change expects.
    #[error("the document in '{collection}' has changed: it is at version {version}")]
    StaleVersion {
        /// Which collection.
        collection: CollectionName,
        /// The document's version; 0 if there is none.
        version: u64,
    },
    /// The field is not at the version that the change expects.
    #[error("{field} has changed: it is at version {version}")]
    StaleField {
        /// Which field.
        field: FieldId,
        /// Its version.
        version: u32,
    },
    /// The document is locked by a change that waits for its other part.
    #[error("another change of the document in '{collection}' is under way: try again")]
    Busy {
        /// Which collection.
        collection: CollectionName,
    },
    /// The grant is more than a call may give, or than the wallet can hold.
    #[error("at most {max} acorns can be granted: see `max_grant` in the world file's [calls]")]
    GrantTooHigh {
        /// The highest grant that is possible.
        max: Acorns,
    },
    /// The game server has refused the call or the command.
    #[error("the game's server has refused this")]
    Refused,
    /// The command has a guard, and the game server did not answer.
    #[error("the game's server must allow this, and does not answer: try again later")]
    GuardSilent,
    /// The command has a guard, and came without a verdict.
    #[error("the game's server must allow this: send the command to a gateway, by HTTP or WebSocket")]
    NoVerdict,
    /// The crop needs a building that the player does not own in the field's chunk.
    #[error("that crop needs a building that the player does not have in the chunk of {field}")]
    NeedsBuilding {
        /// Which field.
        field: FieldId,
        /// The building that the crop needs.
        building: BuildingId,
    },
    /// The key or the other player of a change could not be reached before its deadline.
    #[error("the other part of the change could not be reached in time: nothing has changed")]
    Unreached,
    /// The other player of a change is its own player.
    #[error("{player} is on both sides of the change: it needs another player")]
    SamePlayer {
        /// The player.
        player: PlayerName,
    },
    /// The other player of a change is banned or leaving.
    #[error("{player} is suspended")]
    PlayerSuspended {
        /// That player.
        player: PlayerName,
    },
    /// The crop's boosts would add up to more than the world allows.
    #[error("the crop on {field} may gain only {} % more ripening and {} % more harvest: see [boosts] in the world file", left.ripening, left.harvest)]
    BoostTooHigh {
        /// Which field.
        field: FieldId,
        /// The most that the crop may still gain.
        left: Boost,
    },
    /// Internal: an attempt of a call has met a conflict, and is not the last one. Only gateways get it.
    #[doc(hidden)]
    #[error("another change came first")]
    Retry,
    /// The rule book has no such channel on this kind of holder.
    #[error("this world has no channel '{channel}' on {}s", on.word())]
    NoSuchChannel {
        /// The name.
        channel: ChannelName,
        /// The kind of holder.
        on: ChannelKind,
    },
    /// The caller is not among the channel's readers, or may not post in it.
    #[error("the channel '{channel}' does not allow this caller to do that")]
    ChannelForbidden {
        /// Which channel.
        channel: ChannelName,
    },
    /// The value is larger than its channel allows.
    #[error("a line in '{channel}' has at most {limit} bytes")]
    LineTooLarge {
        /// Which channel.
        channel: ChannelName,
        /// Its `max_bytes`.
        limit: u32,
    },
    /// The line was never posted, or the channel has dropped it.
    #[error("the channel '{channel}' keeps no line with this number")]
    NoSuchLine {
        /// Which channel.
        channel: ChannelName,
    },
    /// The channel's player has blocked the line's author.
    #[error("{player} takes no messages from this player")]
    AuthorBlocked {
        /// The channel's player.
        player: PlayerName,
    },
    /// An addition has met a document that is no object, or a member that is no integer.
    #[error("the document in '{collection}' has something other than an integer where the change adds")]
    NotAnInteger {
        /// The document's collection.
        collection: CollectionName,
    },
    /// An addition would leave the range of a counter.
    #[error("a sum in '{collection}' would be negative, or above {}", crate::counters::MAX_COUNT)]
    OutOfRange {
        /// The document's collection.
        collection: CollectionName,
    },
    /// The payee's wallet has no room for the payment.
    #[error("the wallet of {player} has no room for these acorns")]
    WalletFull {
        /// The payee.
        player: PlayerName,
    },
    /// The player would have more timers than a player may.
    #[error("a player has at most {} timers", crate::timer::MAX_TIMERS)]
    TooManyTimers,
    /// A timer is locked by a change that waits for its other part.
    #[error("another change of this timer is under way: try again")]
    TimerBusy,
    /// The player has no timer of this name.
    #[error("there is no such timer")]
    NoSuchTimer,
    /// The world does not let calls and timers change a field's owner.
    #[error("calls and timers may not give or release land: see `may_give_land` in the world file's [calls]")]
    HandoverForbidden,
    /// The world has switched the verb off.
    #[error("this world does not have that command")]
    VerbDisabled,
    /// Like [`Rejection::Retry`], for an attempt that has met a lock, so that none of its conditions is known to have failed.
    #[doc(hidden)]
    #[error("another change was under way")]
    RetryAfterLock,
}

impl Rejection {
    /// Whether this says nothing about the change itself, so that the same change may succeed in a moment.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Busy { .. }
                | Self::BeingTraded { .. }
                | Self::TooLate { .. }
                | Self::Unreached
                | Self::TimerBusy
                | Self::TooManyErrands { .. }
        )
    }

    /// Whether a change has lost a race: it has met a newer version, a new owner of a free field, or a lock.
    pub fn is_conflict(&self) -> bool {
        self.is_lock()
            || matches!(self, Self::StaleVersion { .. } | Self::StaleField { .. } | Self::AlreadyOwned { .. })
    }

    /// Whether a change has met a lock.
    #[doc(hidden)]
    pub fn is_lock(&self) -> bool {
        matches!(self, Self::Busy { .. } | Self::BeingTraded { .. } | Self::TimerBusy)
    }

    /// The stable word that scripts see as `reason`.
    pub fn reason(&self) -> &'static str {
        self.declaration().0
    }

    /// The feature level that the rejection came with.
    pub fn since(&self) -> FeatureLevel {
        FeatureLevel(self.declaration().1)
    }

    /// The field that the rejection is about, if it is about one.
    pub fn field(&self) -> Option<FieldId> {
        self.declaration().2
    }

    /// The rejection's row: its reason, its feature level and its field.
    fn declaration(&self) -> (&'static str, u32, Option<FieldId>) {
        match *self {
            Self::AlreadyOwned { field, .. } => ("already_owned", 1, Some(field)),
            Self::NotClaimable { field, .. } => ("not_claimable", 1, Some(field)),
            Self::TooManyInChunk { field, .. } => ("too_many_in_chunk", 1, Some(field)),
            Self::NotOwner { field, .. } => ("not_owner", 1, Some(field)),
            Self::AlreadyPlanted { field, .. } => ("already_planted", 1, Some(field)),
            Self::NothingPlanted { field } => ("nothing_planted", 1, Some(field)),
            Self::AlreadyTended { field } => ("already_tended", 1, Some(field)),
            Self::NotRipe { field, .. } => ("not_ripe", 1, Some(field)),
            Self::Ripe { field } => ("ripe", 1, Some(field)),
            Self::WrongTerrain { field, .. } => ("wrong_terrain", 1, Some(field)),
            Self::AlreadyBuilt { field, .. } => ("already_built", 1, Some(field)),
            Self::Unknown { .. } => ("unknown", 1, None),
            Self::PriceTooHigh { .. } => ("price_too_high", 1, None),
            Self::NotForSale { field, .. } => ("not_for_sale", 2, Some(field)),
            Self::CostsMore { field, .. } => ("costs_more", 2, Some(field)),
            Self::TooFewAcorns { .. } => ("too_few_acorns", 2, None),
            Self::TooManyErrands { .. } => ("too_many_errands", 2, None),
            Self::NoSuchPlayer { .. } => ("no_such_player", 2, None),
            Self::NoSuchTrade { .. } => ("no_such_trade", 2, None),
            Self::TradeEnded { .. } => ("trade_ended", 2, None),
            Self::TooLate { field } => ("too_late", 2, Some(field)),
            Self::BeingTraded { field } => ("being_traded", 2, Some(field)),
            Self::Unanswered { .. } => ("unanswered", 2, None),
            Self::TooManyTrades { .. } => ("too_many_trades", 2, None),
            Self::OddTrade(_) => ("odd_trade", 2, None),
            Self::NoCamp { field, .. } => ("no_camp", 4, Some(field)),
            Self::Reserved { field, .. } => ("reserved", 4, Some(field)),
            Self::CampStays { field } => ("camp_stays", 4, Some(field)),
            Self::TooManyCamps { field } => ("too_many_camps", 4, Some(field)),
            Self::Locked { .. } => ("locked", 4, None),
            Self::NeedsBuilding { field, .. } => ("needs_building", 4, Some(field)),
            Self::Retired { .. } => ("retired", 4, None),
            Self::StartingAcorns { .. } => ("starting_acorns", 4, None),
            Self::Blocked { .. } => ("blocked", 4, None),
            Self::FieldChanged { field, .. } | Self::StaleField { field, .. } => ("field_changed", 4, Some(field)),
            Self::NoSuchCollection { on: HolderKind::Key, .. } => ("no_such_collection", 5, None),
            Self::NoSuchCollection { .. } => ("no_such_collection", 4, None),
            Self::Forbidden { .. } => ("forbidden", 4, None),
            Self::DocumentTooLarge { .. } => ("document_too_large", 4, None),
            Self::StaleVersion { .. } => ("stale_version", 4, None),
            Self::Busy { .. } => ("busy", 4, None),
            Self::GrantTooHigh { .. } => ("grant_too_high", 4, None),
            Self::Refused => ("refused", 4, None),
            Self::GuardSilent => ("guard_silent", 4, None),
            Self::NoVerdict => ("no_verdict", 4, None),
            Self::SaleSuspended { field, .. } => ("suspended", 4, Some(field)),
            Self::OfferSuspended { .. } => ("suspended", 4, None),
            Self::Unreached => ("too_late", 5, None),
            Self::Retry => ("busy", 5, None),
            Self::SamePlayer { .. } => ("same_player", 5, None),
            Self::BoostTooHigh { field, .. } => ("boost_too_high", 5, Some(field)),
            Self::PlayerSuspended { .. } => ("suspended", 5, None),
            Self::AuthorBlocked { .. } => ("blocked", 6, None),
            Self::ChannelForbidden { .. } => ("forbidden", 6, None),
            Self::NoSuchChannel { .. } => ("no_such_channel", 6, None),
            Self::LineTooLarge { .. } => ("line_too_large", 6, None),
            Self::NoSuchLine { .. } => ("no_such_line", 6, None),
            Self::NotAnInteger { .. } => ("not_an_integer", 6, None),
            Self::OutOfRange { .. } => ("out_of_range", 6, None),
            Self::WalletFull { .. } => ("wallet_full", 6, None),
            Self::TooManyTimers => ("too_many_timers", 7, None),
            Self::TimerBusy | Self::RetryAfterLock => ("busy", 7, None),
            Self::NoSuchTimer => ("no_such_timer", 7, None),
            Self::HandoverForbidden => ("handover_forbidden", 7, None),
            Self::VerbDisabled => ("verb_disabled", 7, None),
        }
    }
}

/// A table of the rule book.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryKind {
    /// Characters.
    Character,
    /// Crops.
    Crop,
    /// Buildings.
    Building,
}

impl std::fmt::Display for EntryKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Character => "character",
            Self::Crop => "crop",
            Self::Building => "building",
        })
    }
}
