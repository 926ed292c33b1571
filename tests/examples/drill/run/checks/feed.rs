//! The feed and the ranking agree with the world.

use super::{coordinates, list};
use crate::run::{Consumer, Drill, Owners};
use std::collections::BTreeMap;

impl Drill {
    /// Applies the events after the consumer's cursor, and compares the result and the ranking with the world.
    pub(super) fn follow_feed(&self) -> Result<Consumer, String> {
        let mut cursor = self.consumer.cursor.clone();
        let mut owners = self.consumer.owners.clone();
        let mut has_gap = false;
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
        let ranked = self.players.lock().model.ranked();
        let mut expected = BTreeMap::new();
        for owner in world.values().map(String::as_str).filter(|owner| ranked.contains(owner)) {
            *expected.entry(owner).or_default() += 1;
        }

        let ranking = self.get("/v1/rankings/land")?;
        let scores =
            list(&ranking["entries"]).filter_map(|entry| entry["player"].as_str().zip(entry["score"].as_u64()));
        let scores: BTreeMap<&str, u64> = scores.collect();
        if scores == expected { Ok(()) } else { Err(format!("the ranking has {scores:?}, the world {expected:?}")) }
    }
}
