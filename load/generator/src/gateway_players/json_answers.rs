//! Converts a gateway's JSON answers to the SDK's types, so that all answers are checked alike.

use super::Gateways;
use client::{Error, Success};
use serde::Deserialize;
use serde_json::Value;
use wire::Receipt;
use world::{
    Acorns, Command, CropView, Deed, FieldId, FieldView, Millis, Outcome, PlayerName, PlayerView, Rejection, Verb,
};

/// A JSON answer. Which keys it has depends on the request and on `outcome`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct JsonAnswer {
    /// `ok`, `rejected`, `unavailable`, or what was done.
    pub outcome: String,
    /// How long to wait, if the answer is `unavailable`.
    pub retry_after_ms: u64,
    /// The secret of a player who has entered the world.
    pub token: Option<String>,
    /// Why a command was rejected.
    pub reason: String,
    message: String,
    /// Who has entered the world, or whom a rejection is about.
    player: Value,
    owner: Option<String>,
    acorns: u64,
    price: u64,
    new: bool,
    field: Option<Field>,
    fields: Vec<Field>,
    receipt: Option<RawReceipt>,
    receipts: Vec<RawReceipt>,
}

#[derive(Clone, Debug, Deserialize)]
struct Field {
    x: u32,
    y: u32,
    owner: Option<String>,
    character: Option<String>,
    crop: Option<Crop>,
    structures: Vec<String>,
    price: Option<u64>,
    version: u32,
}

#[derive(Clone, Debug, Deserialize)]
struct Crop {
    name: String,
    planted_ms: u64,
    ripe_ms: u64,
}

#[derive(Clone, Debug, Deserialize)]
struct RawReceipt {
    shard: u32,
    node: String,
    slot: u64,
    level: String,
    #[serde(default)]
    bound_ms: Option<u64>,
}

impl JsonAnswer {
    /// The answer to a command of `player`.
    pub fn to_command(&self, gateways: &Gateways, player: PlayerName, command: Command) -> Result<Success, Error> {
        let outcome = match command.field() {
            None => self.entered().map(|player| Outcome::Registered { player, new: self.new }),
            Some(field) if self.outcome == "rejected" => self.rejection(player, field, command).map(Outcome::Rejected),
            _ => self
                .deed()
                .zip(self.field.as_ref().and_then(|field| field.view(gateways)))
                .map(|(deed, field)| Outcome::Done { deed, field }),
        };
        let receipt = self.receipt.as_ref().and_then(RawReceipt::receipt);
        outcome
            .zip(receipt)
            .map(|(outcome, receipt)| Success::Command { outcome, receipt })
            .ok_or_else(|| self.unexpected())
    }

    /// The answer to a query for one field.
    pub fn to_look(&self, gateways: &Gateways) -> Result<Success, Error> {
        let field = self.field.as_ref().and_then(|field| field.view(gateways));
        let receipt = self.receipt.as_ref().and_then(RawReceipt::receipt);
        field.zip(receipt).map(|(field, receipt)| Success::Field { field, receipt }).ok_or_else(|| self.unexpected())
    }

    /// The answer to a query for a rectangle.
    pub fn to_view(&self, gateways: &Gateways) -> Result<Success, Error> {
        let fields: Option<Vec<FieldView>> = self.fields.iter().map(|field| field.view(gateways)).collect();
        let receipts: Option<Vec<Receipt>> = self.receipts.iter().map(RawReceipt::receipt).collect();
        let view = fields.zip(receipts).filter(|_| self.outcome == "ok");
        let shown =
            |(fields, receipts): (Vec<FieldView>, _)| Success::View { fields: fields.into_iter().collect(), receipts };
        view.map(shown).ok_or_else(|| self.unexpected())
    }

    fn entered(&self) -> Option<PlayerView> {
        let name = self.player.get("name")?.as_str()?.parse().ok()?;
        Some(PlayerView { name, acorns: Acorns(self.player.get("acorns")?.as_u64()?) })
    }

    /// The error for an answer that does not fit its request.
    fn unexpected(&self) -> Error {
        let reason = if self.message.is_empty() { format!("{self:?}") } else { self.message.clone() };
        Error::Invalid { reason }
    }

    fn deed(&self) -> Option<Deed> {
        Some(match Verb::ALL.iter().find(|verb| verb.done() == self.outcome)? {
            Verb::Claim => Deed::Claimed,
            Verb::Plant => Deed::Planted,
            Verb::Tend => Deed::Tended,
            Verb::Harvest => Deed::Harvested(Acorns(self.acorns)),
            Verb::Build => Deed::Built,
            Verb::Offer => Deed::Offered,
            Verb::Abandon => Deed::Abandoned,
            Verb::Buy => Deed::Bought(Acorns(self.price)),
            _ => return None,
        })
    }

    /// Why the rules rejected a command. The generator asks for nothing that has other reasons.
    fn rejection(&self, player: PlayerName, field: FieldId, command: Command) -> Option<Rejection> {
        let owner = || self.owner.as_ref().and_then(|owner| owner.parse().ok());
        Some(match (self.reason.as_str(), command) {
            ("already_owned", _) => Rejection::AlreadyOwned { field, owner: owner()? },
            ("not_owner", _) => Rejection::NotOwner { field, owner: owner() },
            ("too_many_in_chunk", _) => Rejection::TooManyInChunk { field, player, limit: 0 },
            ("already_planted", Command::Plant { crop, .. }) => Rejection::AlreadyPlanted { field, crop },
            ("nothing_planted", _) => Rejection::NothingPlanted { field },
            ("already_tended", _) => Rejection::AlreadyTended { field },
            ("not_ripe", _) => Rejection::NotRipe { field, at: Millis(0) },
            ("ripe", _) => Rejection::Ripe { field },
            ("already_built", Command::Build { building, .. }) => Rejection::AlreadyBuilt { field, building },
            ("too_many_errands", _) => Rejection::TooManyErrands { player, limit: 0 },
            ("not_for_sale", _) => Rejection::NotForSale { field, owner: owner() },
            ("costs_more", _) => Rejection::CostsMore { field, price: Acorns(self.price) },
            // The model treats a building above the player's level like one that is too dear.
            ("too_few_acorns" | "locked", _) => {
                Rejection::TooFewAcorns { player, has: Acorns(self.acorns), needs: Acorns(self.price) }
            }
            _ => return None,
        })
    }
}

impl Field {
    /// The field, with its names looked up in the rule book.
    fn view(&self, Gateways { rules, terrain, .. }: &Gateways) -> Option<FieldView> {
        let field = FieldId::new(self.x, self.y).ok()?;
        let crop = |Crop { name, planted_ms, ripe_ms }: &Crop| {
            Some(CropView { crop: rules.crop_named(name).ok()?, planted: Millis(*planted_ms), ripe: Millis(*ripe_ms) })
        };
        Some(FieldView {
            field,
            terrain: terrain.at(field),
            owner: self.owner.as_ref().map(|owner| owner.parse().ok()).map_or(Some(None), |owner| owner.map(Some))?,
            character: self.character.as_ref().and_then(|name| rules.character_named(name).ok()),
            crop: self.crop.as_ref().and_then(crop),
            structures: self.structures.iter().filter_map(|name| rules.building_named(name).ok()).collect(),
            price: self.price.map(Acorns),
            version: self.version,
        })
    }
}

impl RawReceipt {
    fn receipt(&self) -> Option<Receipt> {
        Some(Receipt {
            shard: placement::ShardId(self.shard),
            node: self.node.parse().ok()?,
            slot: paxos::Slot(self.slot),
            level: self.level.parse().ok()?,
            bound_ms: self.bound_ms,
        })
    }
}
