//! Compares the cluster with the model. Each check polls, since deletions, payments and reports take a moment to arrive.

use super::{Consumer, Drill, Moment, Owners};
use crate::model::{Field, Model, Name, PLAYERS, Values};
use crate::players::post;
use cluster_tests::{LONG, http, must, until};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::{Instant, SystemTime};

impl Drill {
    /// Runs all checks, and leaves the players playing.
    pub fn check(&mut self) {
        self.site.check_processes();
        self.play();
        self.check_status();
        until("exactly the valid credentials work", LONG, || self.compare_credentials());
        self.check_barred_logins();

        self.pause();
        let owners = until("land and wallets are valid", LONG, || self.read_world());
        until("the estate index and the overview agree with the land", LONG, || self.compare_summaries());
        if self.site.history().is_running() {
            self.consumer = until("the feed agrees with the world, or has a gap", LONG, || self.follow_feed());
        }
        if self.site.has_archiver() {
            self.check_backup(&owners);
        }
        self.play();
    }

    /// The problems that `admin status` reports.
    pub fn reported_problems(&self) -> Vec<Value> {
        let answer = self.site.cli().words("admin status --json");
        let status = answer.json();
        let lists = ["/nodes/down", "/nodes/conditions", "/shards/short", "/policy/unmet/replicas", "/warnings"];
        let found = lists.into_iter().filter_map(|list| status.pointer(list).cloned());
        let mut problems: Vec<Value> = found.filter(|list| *list != json!([]) && *list != json!({})).collect();
        problems.extend((answer.status != Some(0)).then_some(status));
        problems
    }

    fn check_status(&self) {
        let is_well = self.site.is_well();
        let condition = if is_well { "`admin status` is clean" } else { "`admin status` reports a problem" };
        until(condition, LONG, || match self.reported_problems() {
            problems if problems.is_empty() == is_well => Ok(()),
            problems => Err(json!(problems).to_string()),
        });
    }

    fn compare_credentials(&self) -> Result<(), String> {
        let (game, gateways) = (self.players.lock(), self.site.gateways());
        for (credentials, gateway) in game.model.credentials().iter().zip(gateways.iter().cycle()) {
            let (name, rotation) = (credentials.player, credentials.rotation);
            let statuses = [
                post(gateway, "/v1/players", Some(&credentials.token), &json!({ "name": name }))?.status,
                post(gateway, "/v1/players", None, &json!({ "name": name, "recovery_code": credentials.code }))?.status,
            ];

            let expected = game.model.validity(credentials);
            let is_undecided = statuses.iter().any(|status| matches!(status, 429 | 500..));
            if is_undecided || statuses.map(|status| status == 201) != expected {
                return Err(format!(
                    "{name}'s token and code of rotation {rotation} get {statuses:?} at {gateway}; valid: {expected:?}"
                ));
            }
        }
        Ok(())
    }

    /// Reads every player's land, wallet and documents, and fails unless the model allows them.
    fn read_world(&self) -> Result<Owners, String> {
        let (game, mut owners) = (self.players.lock(), Owners::new());
        let model = &game.model;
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
        }

        for field in owners.keys().chain(model.holdings().owners().keys()) {
            let (owner, valid) = (owners.get(field).map(String::as_str), model.holdings().owners().get(field));
            if !valid.into_iter().flatten().any(|valid| valid.filter(|name| !model.deleted().contains(name)) == owner) {
                return Err(format!("{field:?} belongs to {owner:?}, not to one of {valid:?}"));
            }
        }
        Ok(owners)
    }

    /// Compares each player's estate index, and each gateway's count of the world, with the land.
    fn compare_summaries(&self) -> Result<(), String> {
        let (owners, active) = (self.read_world()?, self.players.lock().model.active());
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

    /// Applies the events after the consumer's cursor, and compares the result and the ranking with the world.
    fn follow_feed(&self) -> Result<Consumer, String> {
        let (mut cursor, mut owners, mut has_gap) = (self.consumer.cursor.clone(), self.consumer.owners.clone(), false);
        loop {
            let after = cursor.take().map(|cursor| format!("&after={cursor}")).unwrap_or_default();
            let page = match self.get(&format!("/v1/events?sync=true&limit=1000{after}")) {
                Err(problem) if problem.contains("cursor-gone") => continue,
                page => page?,
            };
            for event in list(&page["events"]) {
                has_gap |= event["type"] == "gap";
                match event.get("state").map(|state| (coordinates(state), state["owner"].as_str())) {
                    Some((field, Some(owner))) => _ = owners.insert(field, owner.to_owned()),
                    Some((field, None)) => _ = owners.remove(&field),
                    None => {}
                }
            }
            cursor = page["next"].as_str().map(str::to_owned);
            if page["has_more"] == false {
                break;
            }
        }

        let world = self.read_world()?;
        let differing = world.keys().chain(owners.keys()).find(|field| world.get(field) != owners.get(field));
        if let Some(field) = differing.filter(|_| !has_gap) {
            return Err(format!("{field:?} belongs to {:?}, in the feed to {:?}", world.get(field), owners.get(field)));
        }
        self.compare_ranking(&world)?;
        Ok(Consumer { cursor, owners: world })
    }

    fn compare_ranking(&self, world: &Owners) -> Result<(), String> {
        let (active, mut expected) = (self.players.lock().model.active(), BTreeMap::new());
        for owner in world.values().map(String::as_str).filter(|owner| active.contains(owner)) {
            *expected.entry(owner).or_default() += 1;
        }

        let ranking = self.get("/v1/rankings/land")?;
        let scores =
            list(&ranking["entries"]).filter_map(|entry| entry["player"].as_str().zip(entry["score"].as_u64()));
        let scores: BTreeMap<&str, u64> = scores.collect();
        if scores == expected { Ok(()) } else { Err(format!("the ranking has {scores:?}, the world {expected:?}")) }
    }

    /// Once the nodes report a backup of the paused world, that backup must restore at the first attempt.
    fn check_backup(&mut self, owners: &Owners) {
        let paused = Instant::now();
        until("a fresh backup is reported", LONG, || {
            // The reported age lacks the report's own transit time.
            let waited = paused.elapsed().as_secs_f64() - 0.25;
            let (_, metrics) = http::get(&self.site.gateways()[0], "/metrics")?;
            let age = metrics.lines().find_map(|line| line.strip_prefix("icefarm_backup_age_seconds ")?.parse().ok());
            age.filter(|age: &f64| *age < waited).ok_or_else(|| format!("its age is {age:?} s"))
        });

        let verified = self.site.cli().words("admin backup verify archive --json").expect(0).last_json();
        assert_eq!(verified["world"]["fields"], owners.len(), "the fresh backup is of another world");
        self.moments.push(Moment { time: SystemTime::now(), snapshot: self.players.lock().model.snapshot() });
    }

    /// Reads as the operator.
    pub(super) fn get(&self, path: &str) -> Result<Value, String> {
        let token = must(client::Profile::load(&self.site.cluster().profile_file())).token;
        let headers = [("Authorization", &*format!("Bearer {}", token.to_hex()))];
        match http::ask(&self.site.gateways()[0], &format!("GET {path}"), &headers, None)? {
            reply if reply.status == 200 => Ok(reply.expect(200)),
            reply => Err(format!("{path}: {}", reply.body)),
        }
    }
}

pub fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list")).iter()
}

fn coordinates(field: &Value) -> Field {
    must(serde_json::from_value(json!([field["x"], field["y"]])))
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
