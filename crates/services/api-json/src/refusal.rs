//! Failed requests: rejections by the game's rules, unavailability, and other errors.

use crate::{Receipt, building_name, crop_name, schemas};
use actions::ActionRejection;
use client::Error;
use paxos::NodeId;
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;
use utoipa::ToSchema;
use world::trade::Odd;
use world::{CollectionName, FieldId, Rejection, RuleBook};

/// A rejection by the rules: the reason, and the values that it concerns. All others are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema, TS)]
#[ts(optional_fields)]
pub struct Rejected {
    #[ts(type = "\"rejected\"")]
    #[schema(schema_with = schemas::rejected)]
    outcome: &'static str,
    /// The reason, as a stable word such as `already_owned` or `not_ripe`.
    reason: &'static str,
    /// The acorns in the wallet of `player`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    acorns: Option<u64>,
    /// The building that is already there.
    #[serde(skip_serializing_if = "Option::is_none")]
    building: Option<String>,
    /// The collection of the document concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    collection: Option<String>,
    /// With `out_of_range` and `not_an_integer`: the member that does not allow its addition, if it still does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    counter: Option<String>,
    /// The crop that is already growing there.
    #[serde(skip_serializing_if = "Option::is_none")]
    crop: Option<String>,
    /// The number that is not in the rule book.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<u8>,
    /// What the number was meant to name: a character, a crop or a building.
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<String>,
    /// The level that the building needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<u8>,
    /// The highest number allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    limit: Option<u32>,
    /// The highest price, or the highest grant.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    max: Option<u64>,
    /// With `refused`: what the game server tells the player. Show it as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    /// The field's owner; `null` if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "string | null")]
    #[schema(value_type = Option<String>)]
    owner: Option<Owner>,
    /// The player concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    player: Option<String>,
    /// The price that was asked for, or that it costs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    price: Option<u64>,
    /// When the crop will be ripe.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    ripe_ms: Option<u64>,
    /// The rule book's version.
    #[serde(skip_serializing_if = "Option::is_none")]
    rules: Option<u32>,
    /// How a trade has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<&'static str>,
    /// The field's terrain.
    #[serde(skip_serializing_if = "Option::is_none")]
    terrain: Option<String>,
    /// The trade concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    trade: Option<String>,
    /// The version that the document or the field has; 0 if there is no document.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    version: Option<u64>,
    /// What is wrong with an `odd_trade`: `with_oneself`, `nothing` (it gives and wants nothing), `too_much` (on one side) or
    /// `field_twice`.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<&'static str>,
    /// The column of the field that is in the way of a trade.
    #[serde(skip_serializing_if = "Option::is_none")]
    x: Option<u32>,
    /// The row of the field that is in the way of a trade.
    #[serde(skip_serializing_if = "Option::is_none")]
    y: Option<u32>,
    /// Where the answer comes from, and how fresh it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    receipt: Option<Receipt>,
}

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
#[serde(tag = "outcome", rename_all = "snake_case")]
#[ts(rename = "Problem")]
pub enum Refusal {
    /// The cluster could not answer; a retry may succeed.
    Unavailable {
        /// Whether a command may have taken effect.
        applied: &'static str,
        /// The reason, as a stable word.
        reason: &'static str,
        /// Nodes that should have answered but did not.
        missing: Vec<String>,
        /// How long to wait before trying again.
        #[ts(type = "number")]
        retry_after_ms: u64,
    },
    /// The request is invalid in any state of the world.
    Invalid {
        /// An explanation for people.
        message: String,
    },
    /// The token does not allow the request.
    NotAllowed {
        /// An explanation for people.
        message: String,
    },
    /// Local data is corrupt.
    #[serde(rename = "failed")]
    Damaged {
        /// An explanation for people.
        message: String,
        /// All nodes that were checked, including the sound ones.
        #[ts(type = "unknown[]")]
        nodes: Vec<Value>,
    },
    /// A local fault, or a bug.
    Failed {
        /// An explanation for people.
        message: String,
    },
    /// A rejection by the game's rules.
    #[serde(untagged)]
    Rejected(Box<Rejected>),
}

impl Refusal {
    /// A rejection by the game's rules.
    pub fn rejected(rejection: &Rejection, receipt: Option<&wire::Receipt>, rules: &RuleBook) -> Self {
        Self::Rejected(Box::new(Rejected::new(rejection.reason(), receipt).with_values(rejection, rules)))
    }

    /// The rejection of an action.
    pub fn of_action(rejection: ActionRejection, receipt: Option<&wire::Receipt>) -> Self {
        let (player, acorns) = rejection.player().unzip();
        let (player, acorns) = (player.map(|player| player.to_string()), acorns.flatten().map(|acorns| acorns.0));
        Self::Rejected(Box::new(Rejected { acorns, player, ..Rejected::new(rejection.reason(), receipt) }))
    }

    /// The external identity belongs to another player than the one to link.
    pub fn linked_elsewhere() -> Self {
        Self::Rejected(Box::new(Rejected::new("linked_elsewhere", None)))
    }

    /// No account has the external identity.
    pub fn not_linked() -> Self {
        Self::Rejected(Box::new(Rejected::new("not_linked", None)))
    }

    /// There is no such player.
    pub fn no_such_player(name: &str, receipt: Option<&wire::Receipt>) -> Self {
        Self::Rejected(Box::new(Rejected::new("no_such_player", receipt).of_player(name)))
    }

    /// There is no such document.
    pub fn no_such_document(receipt: &wire::Receipt) -> Self {
        Self::Rejected(Box::new(Rejected::new("no_such_document", Some(receipt))))
    }

    /// Somebody else has this name, or one that looks like it.
    pub fn name_taken(name: &str, receipt: Option<&wire::Receipt>) -> Self {
        Self::Rejected(Box::new(Rejected::new("name_taken", receipt).of_player(name)))
    }

    /// Converts an error of the SDK.
    pub fn of(error: &Error, rules: &RuleBook) -> Self {
        match error {
            Error::Rejected(rejection, receipts) => Self::rejected(rejection, receipts.last(), rules),
            Error::ActionRejected(rejection, receipt) => Self::of_action(*rejection, receipt.as_ref()),
            Error::Unavailable { applied, reason, missing, retry_after_ms, .. } => {
                Self::unavailable(applied.word(), reason.word(), missing, *retry_after_ms)
            }
            Error::NotAllowed { .. } => Self::NotAllowed { message: error.to_string() },
            Error::Closed => Self::unavailable("unknown", "closed", &[], 500),
            _ => Self::Invalid { message: error.to_string() },
        }
    }

    /// Like [`Refusal::of`], and names the field that blocks the trade, because a trade may have many.
    pub fn of_trade(error: &Error, rules: &RuleBook) -> Self {
        match (Self::of(error, rules), error) {
            (Self::Rejected(rejected), Error::Rejected(rejection, _)) => {
                let field = rejection.field();
                Self::Rejected(Box::new(Rejected { x: field.map(FieldId::x), y: field.map(FieldId::y), ..*rejected }))
            }
            (other, _) => other,
        }
    }

    /// Adds what the game server tells the player, if this is its refusal.
    #[must_use]
    pub fn explained(mut self, message: Option<&str>) -> Self {
        if let Self::Rejected(rejected) = &mut self
            && rejected.reason == Rejection::Refused.reason()
        {
            rejected.message = message.map(str::to_owned);
        }
        self
    }

    /// Names the counter for which a change was rejected.
    #[must_use]
    pub fn with_counter(mut self, counter: Option<&str>) -> Self {
        if let Self::Rejected(rejected) = &mut self {
            rejected.counter = counter.map(str::to_owned);
        }
        self
    }

    /// A read met no rank of its SLA, because of `cause`.
    pub fn sla_unmet(cause: &Error) -> Self {
        let missing: &[NodeId] = if let Error::Unavailable { missing, .. } = cause { missing } else { &[] };
        Self::unavailable("no", "sla_unmet", missing, 500)
    }

    /// Unavailable, and certainly not applied.
    pub fn not_applied(reason: &'static str) -> Self {
        Self::unavailable("no", reason, &[], 500)
    }

    /// Unavailable for `reason`.
    pub fn unavailable(applied: &'static str, reason: &'static str, missing: &[NodeId], retry_after_ms: u64) -> Self {
        let missing = missing.iter().map(NodeId::to_string).collect();
        Self::Unavailable { applied, reason, missing, retry_after_ms }
    }
}

/// What is wrong with the terms of a trade, as a stable word.
fn odd_trade_reason(odd: Odd) -> &'static str {
    match odd {
        Odd::Alone => "with_oneself",
        Odd::Nothing => "nothing",
        Odd::TooMuch => "too_much",
        Odd::Twice => "field_twice",
    }
}

/// A field's owner. Without one it is serialized as `null`, not omitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Owner(Option<String>);

impl Rejected {
    fn new(reason: &'static str, receipt: Option<&wire::Receipt>) -> Self {
        Self { outcome: "rejected", reason, receipt: receipt.map(Receipt::from), ..Self::default() }
    }

    fn of_player(self, name: &str) -> Self {
        Self { player: Some(name.to_owned()), ..self }
    }

    fn of_collection(self, name: CollectionName) -> Self {
        Self { collection: Some(name.to_string()), ..self }
    }

    /// Adds the values that `rejection` carries.
    fn with_values(self, rejection: &Rejection, book: &RuleBook) -> Self {
        match *rejection {
            Rejection::AlreadyOwned { owner, .. } | Rejection::SaleSuspended { owner, .. } => {
                Self { owner: Some(Owner(Some(owner.to_string()))), ..self }
            }
            Rejection::NotOwner { owner, .. } | Rejection::NotForSale { owner, .. } => {
                Self { owner: Some(Owner(owner.map(|owner| owner.to_string()))), ..self }
            }
            Rejection::NotClaimable { terrain, .. } | Rejection::WrongTerrain { terrain, .. } => {
                Self { terrain: Some(terrain.word().to_owned()), ..self }
            }
            Rejection::TooManyInChunk { limit, .. }
            | Rejection::TooManyErrands { limit, .. }
            | Rejection::LineTooLarge { limit, .. } => Self { limit: Some(limit), ..self },
            Rejection::AlreadyPlanted { crop, .. } => Self { crop: Some(crop_name(book, crop)), ..self },
            Rejection::NotRipe { at, .. } => Self { ripe_ms: Some(at.0), ..self },
            Rejection::AlreadyBuilt { building, .. } | Rejection::NeedsBuilding { building, .. } => {
                Self { building: Some(building_name(book, building)), ..self }
            }
            Rejection::Unknown { kind, id, rules } => {
                Self { kind: Some(kind.to_string()), id: Some(id), rules: Some(rules), ..self }
            }
            Rejection::PriceTooHigh { price, max } => Self { price: Some(price.0), max: Some(max.0), ..self },

            Rejection::CostsMore { price, .. } => Self { price: Some(price.0), ..self },
            Rejection::TooFewAcorns { player, has, needs } => {
                Self { acorns: Some(has.0), price: Some(needs.0), ..self.of_player(player.as_str()) }
            }
            Rejection::NoSuchTrade { trade }
            | Rejection::Unanswered { trade }
            | Rejection::OfferSuspended { trade } => Self { trade: Some(trade.to_string()), ..self },
            Rejection::TradeEnded { trade, state } => {
                Self { trade: Some(trade.to_string()), state: Some(state.word()), ..self }
            }
            Rejection::TooManyTrades { player, limit } => {
                Self { limit: Some(limit), ..self.of_player(player.as_str()) }
            }

            Rejection::NoSuchPlayer { player }
            | Rejection::NoCamp { player, .. }
            | Rejection::Blocked { player }
            | Rejection::AuthorBlocked { player }
            | Rejection::SamePlayer { player }
            | Rejection::WalletFull { player }
            | Rejection::PlayerSuspended { player } => self.of_player(player.as_str()),
            Rejection::Locked { level, .. } => Self { level: Some(level), ..self },
            Rejection::Retired { kind, id } => Self { kind: Some(kind.to_string()), id: Some(id), ..self },
            Rejection::StartingAcorns { player, needs: price } => {
                Self { price: Some(price.0), ..self.of_player(player.as_str()) }
            }
            Rejection::OddTrade(odd) => Self { why: Some(odd_trade_reason(odd)), ..self },

            Rejection::StaleVersion { collection, version } => {
                Self { version: Some(version), ..self.of_collection(collection) }
            }
            Rejection::DocumentTooLarge { collection, limit } => {
                Self { limit: Some(limit), ..self.of_collection(collection) }
            }
            Rejection::NoSuchCollection { collection, .. }
            | Rejection::Forbidden { collection }
            | Rejection::NotAnInteger { collection }
            | Rejection::OutOfRange { collection }
            | Rejection::Busy { collection } => self.of_collection(collection),
            Rejection::TooManyTimers => Self { limit: world::timer::MAX_TIMERS.try_into().ok(), ..self },
            Rejection::StaleField { version, .. } => Self { version: Some(version.into()), ..self },
            Rejection::GrantTooHigh { max } => Self { max: Some(max.0), ..self },
            _ => self,
        }
    }
}
