//! Land, wallets and documents, and the summaries of them.

use super::{coordinates, list};
use crate::model::{Model, Name, PLAYERS, Values};
use crate::run::{Drill, Owners};
use cluster_tests::{LONG, http, must, until};
use serde_json::{Value, json};

impl Drill {
    /// The players must be paused.
    pub fn check_world(&self) -> Owners {
        until("land and wallets are valid", LONG, || self.read_world())
    }

    /// Reads every player's land, wallet and documents, and fails unless the model allows them.
    pub(super) fn read_world(&self) -> Result<Owners, String> {
        let game = self.players.lock();
        let mut owners = Owners::new();
        let model = &game.model;
        let chests = self.get("/v1/data/chest")?;
        for name in PLAYERS {
            let export = self.get(&format!("/v1/players/{name}/export"))?;
            for field in list(&export["fields"]) {
                assert_eq!(owners.insert(coordinates(field), name.to_owned()), None, "{field} has two owners");
            }

            let acorns: i64 = ["acorns", "pending"].iter().filter_map(|part| export["player"][part].as_i64()).sum();
            let valid = if model.deleted().contains(name) { 0..=0 } else { model.holdings().wallets()[name].clone() };
            if !valid.contains(&acorns) {
                return Err(format!("{name} has {acorns} acorns, not {valid:?}"));
            }
            compare_documents(model, name, &export)?;

            let chest = list(&chests["documents"]).find(|chest| chest["key"] == name);
            let valid = model.holdings().chest(name);
            if !valid.allow(chest.map(|chest| must(serde_json::from_value(chest["value"].clone())))) {
                return Err(format!("the chest {name} is {chest:?}, not one of {valid:?}"));
            }
        }

        for field in owners.keys().chain(model.holdings().owners().keys()) {
            let owner = owners.get(field).map(String::as_str);
            let valid = model.holdings().owners().get(field);
            if !valid.into_iter().flatten().any(|valid| valid.filter(|name| !model.deleted().contains(name)) == owner) {
                return Err(format!("{field:?} belongs to {owner:?}, not to one of {valid:?}"));
            }
        }
        Ok(owners)
    }

    /// Compares each player's estate index, and each gateway's count of the world, with the land.
    pub(super) fn compare_summaries(&self) -> Result<(), String> {
        let owners = self.read_world()?;
        let active = self.players.lock().model.active();
        for name in active {
            let owned = owners.values().filter(|owner| *owner == name).count();
            let indexed = self.get(&format!("/v1/players/{name}/chunks"))?;
            if indexed["fields"] != owned {
                return Err(format!("{name} has {owned} fields, but the index has {indexed}"));
            }
        }

        for gateway in self.site.gateways() {
            let (_, body) = http::get(&gateway, "/v1/tiles/7/0/0")?;
            let tiles: Value = serde_json::from_str(&body).map_err(|error| error.to_string())?;
            let rows = tiles["rows"].as_array().ok_or(body)?;
            let counted: u64 = rows.iter().flat_map(|row| list(row).skip(2).step_by(2)).filter_map(Value::as_u64).sum();
            if counted != owners.len() as u64 {
                return Err(format!("{gateway} counts {counted} fields, not {}", owners.len()));
            }
        }
        Ok(())
    }
}

/// Compares the documents in a player's export with the model.
fn compare_documents(model: &Model, name: Name, export: &Value) -> Result<(), String> {
    let pack = if model.deleted().contains(name) { Values::default() } else { model.holdings().pack(name) };
    let soils = list(&export["fields"]).map(coordinates).map(|field| (json!(field), model.holdings().soil(field)));

    for (holder, valid) in soils.chain([(Value::Null, pack)]) {
        let document = list(&export["documents"]).find(|document| document["field"] == holder);
        if !valid.allow(document.map(|document| must(serde_json::from_value(document["value"].clone())))) {
            return Err(format!("{name} has {document:?} on {holder}, not one of {valid:?}"));
        }
    }
    Ok(())
}
