//! Trades between players.

use crate::{Receipt, lenient, schemas};
use client::{Error, Reply};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;
use world::grid::{GRID, GridError};
use world::json::Tree;
use world::{Acorns, Bargain, FieldId};

/// What one side gives: fields, with everything on them, and acorns.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, TS)]
#[serde(deny_unknown_fields)]
pub struct Goods {
    /// The fields, by column and row.
    #[serde(default)]
    #[schema(schema_with = schemas::coordinates)]
    #[ts(as = "Vec<(u32, u32)>")]
    pub fields: Vec<Coordinates>,
    /// The acorns.
    #[serde(default)]
    #[ts(type = "number")]
    #[schema(maximum = 9_007_199_254_740_991_u64)]
    pub acorns: u64,
}

impl Goods {
    /// Converts to the game's type.
    pub fn to_world(&self) -> world::Goods {
        world::Goods { fields: self.fields.iter().map(|pair| pair.0).collect(), acorns: Acorns(self.acorns) }
    }
}

impl From<&world::Goods> for Goods {
    fn from(goods: &world::Goods) -> Self {
        Self { fields: goods.fields.iter().copied().map(Coordinates).collect(), acorns: goods.acorns.0 }
    }
}

/// A field, written as `[x, y]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "(u32, u32)", try_from = "Tree")]
pub struct Coordinates(pub FieldId);

impl From<Coordinates> for (u32, u32) {
    fn from(Coordinates(field): Coordinates) -> Self {
        (field.x(), field.y())
    }
}

impl TryFrom<Tree> for Coordinates {
    type Error = String;

    /// Takes any value, so that the error can name it.
    fn try_from(Tree(value): Tree) -> Result<Self, String> {
        let number = |nth: usize| value[nth].as_u64().or_else(|| lenient::whole(value[nth].as_f64()?));
        match (number(0), number(1), value.get(2)) {
            (Some(x), Some(y), None) => {
                format!("{x},{y}").parse().map(Self).map_err(|error: GridError| error.to_string())
            }
            _ => Err(format!("{value} is not a field: write [x, y], with whole numbers from 0 to {}", GRID - 1)),
        }
    }
}

/// A trade, as one of its players sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Trade {
    /// Its name, like `scrat-7`.
    #[serde(rename = "trade")]
    id: String,
    /// The player who offered it.
    by: String,
    /// The player to whom it was offered.
    with: String,
    /// What `by` gives.
    gives: Goods,
    /// What `by` gets for it.
    wants: Goods,
    /// `open`, `under_way`, `done`, `declined`, `withdrawn` or `expired`.
    state: &'static str,
    /// Until when the offer can be accepted.
    #[ts(type = "number")]
    until_ms: u64,
}

impl From<&world::Trade> for Trade {
    fn from(trade: &world::Trade) -> Self {
        let offer = &trade.offer;
        Self {
            id: offer.id.to_string(),
            by: offer.id.by.to_string(),
            with: offer.with.to_string(),
            gives: (&offer.gives).into(),
            wants: (&offer.wants).into(),
            state: trade.state.word(),
            until_ms: offer.until.0,
        }
    }
}

/// The answer to offering, accepting or declining a trade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TradeAnswer {
    /// `offered`, `traded`, `declined` or `withdrawn`.
    #[ts(type = "\"offered\" | \"traded\" | \"declined\" | \"withdrawn\"")]
    #[schema(schema_with = schemas::traded)]
    outcome: &'static str,
    #[serde(flatten)]
    trade: Trade,
    /// One for each shard involved.
    receipts: Vec<Receipt>,
}

impl TradeAnswer {
    /// Converts the SDK's result for the request `wanted`.
    pub fn new(wanted: &Bargain, reply: &Reply) -> Result<Self, Error> {
        let trade = reply.trade()?;
        let outcome = match wanted {
            Bargain::Offer { .. } => "offered",
            Bargain::Accept(_) => "traded",
            _ => trade.state.word(),
        };
        Ok(Self { outcome, trade: trade.into(), receipts: reply.receipts.iter().map(Receipt::from).collect() })
    }
}

/// The answer to a request for a player's trades.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TradesAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// The player's trades: those that are open or under way, and the last ones that have ended.
    trades: Vec<Trade>,
    receipt: Receipt,
}

impl TradesAnswer {
    /// The trades that were read.
    pub fn new(trades: &[world::Trade], receipt: &wire::Receipt) -> Self {
        Self { outcome: "ok", trades: trades.iter().map(Trade::from).collect(), receipt: receipt.into() }
    }
}
