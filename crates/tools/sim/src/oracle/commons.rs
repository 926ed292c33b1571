//! Checks the mechanics of the commons against a model that follows the changes of fields.
//!
//! * A helper is paid once, at the harvest.
//! * An order is delivered once, and only after its harvests. Every harvest reaches its order.
//! * Land lapses only after its owner has been idle in the chunk for longer than the rules allow.
//! * An owner has one camp in each chunk, and the player's shard counts those camps.

use super::Oracle;
use crate::clock::Time;
use crate::test_world::{CAMP, CLOVER, SEED};
use checker::{FieldOp, FieldRet};
use land::Land;
use placement::ShardId;
use shard::state::State;
use shard::{Batch, Item};
use std::collections::{BTreeMap, BTreeSet};
use world::{
    Acorns, Bucket, ChunkId, CropId, EventKind, FieldId, FieldView, Millis, PlayerName, RuleBook, Terrain, WorldEvent,
};

const DAY_MS: u64 = 86_400_000;

/// What the changes of fields imply for rewards, orders and lapses.
#[derive(Debug, Default)]
pub(super) struct CommonsModel {
    /// Who has helped the crop that was planted last on a field.
    helpers: BTreeMap<FieldId, PlayerName>,
    harvests: BTreeMap<OrderKey, u16>,
    delivered: BTreeSet<OrderKey>,
    first_orders: BTreeMap<PlayerName, FirstOrders>,
    /// The days that any log has shown. A wrong clock adds some.
    days: BTreeSet<u64>,
    /// The hours since a player last changed a field in a chunk.
    idle_hours: BTreeMap<(ChunkId, PlayerName), u64>,
    lapses: Vec<Lapse>,
}

/// The harvests that fill the same order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct OrderKey {
    player: PlayerName,
    day: u64,
    crop: CropId,
    terrain: Terrain,
}

/// A player's harvests for the first orders, and the deliveries.
#[derive(Clone, Copy, Debug, Default)]
struct FirstOrders {
    harvests: u8,
    delivered: usize,
}

#[derive(Debug)]
struct Lapse {
    at: Time,
    owner: PlayerName,
    freed: FieldView,
}

fn is_commons(rules: &RuleBook) -> bool {
    rules.mechanics.camps.is_some()
}

impl CommonsModel {
    fn harvests(&self, order: &OrderKey) -> u16 {
        self.harvests.get(order).copied().unwrap_or(0)
    }

    /// Counts the batch's ticks, which precede its commands.
    fn age(&mut self, shard: &State, batch: &Batch) {
        let hours: u64 = batch.items.iter().map(|item| if let Item::Tick(hours) = item { *hours } else { 0 }).sum();
        for ((chunk, _), idle) in &mut self.idle_hours {
            if shard.holds(Bucket::of_chunk(SEED, *chunk)) {
                *idle += hours;
            }
        }
    }

    /// Follows a change of a field. Returns the reward that it owes a helper.
    fn follow(&mut self, event: &WorldEvent, day: u64, rules: &RuleBook) -> Option<(PlayerName, Acorns)> {
        let (player, view) = (event.player?, event.state.as_ref()?);
        // The event of a boost names the crop's owner, whoever has made the change.
        if event.origin.is_none() && event.kind != EventKind::Boosted {
            self.idle_hours.insert((view.field.chunk(), player), 0);
        }

        match event.kind {
            EventKind::Planted => _ = self.helpers.remove(&view.field),
            EventKind::Helped => _ = self.helpers.insert(view.field, player),
            EventKind::Harvested => {
                let crop = event.crop?;
                *self.harvests.entry(OrderKey { player, day, crop, terrain: view.terrain }).or_default() += 1;
                let first = self.first_orders.entry(player).or_default();
                first.harvests = first.harvests.saturating_add(u8::from(crop == CLOVER));
                let reward = rules.mechanics.helping?.reward(rules.crop(crop)?.yields);
                return Some((self.helpers.remove(&view.field)?, reward));
            }
            _ => {}
        }
        None
    }

    /// Marks a finished order for `crop` as delivered. The shards may disagree on the day, so any day counts.
    fn deliver(&mut self, player: PlayerName, crop: CropId, rules: &RuleBook) -> Result<(), String> {
        if crop == CLOVER {
            return self.deliver_first(player, rules);
        }

        let finished = self.days.iter().find_map(|&day| {
            let orders = world::Progress::default().orders(&rules.mechanics, &player, Millis(day * DAY_MS));
            let order = orders.iter().find(|order| order.crop == crop)?;
            let key = OrderKey { player, day, crop, terrain: order.terrain };
            (self.harvests(&key) >= order.count && !self.delivered.contains(&key)).then_some(key)
        });
        let key = finished.ok_or_else(|| format!("{player} was paid for {crop:?} without a finished, open order"))?;
        self.delivered.insert(key);
        Ok(())
    }

    fn deliver_first(&mut self, player: PlayerName, rules: &RuleBook) -> Result<(), String> {
        let first = self.first_orders.entry(player).or_default();
        if rules.mechanics.first_orders.get(first.delivered).is_none_or(|order| first.harvests < order.count) {
            return Err(format!("{player} was paid for a first order after {first:?}"));
        }
        first.delivered += 1;
        Ok(())
    }

    fn miscounted_first_order(&self, player: PlayerName, home: &Land) -> Option<String> {
        let (first, mechanics) = (self.first_orders.get(&player).copied().unwrap_or_default(), &home.rules().mechanics);
        let next = mechanics.first_orders.get(first.delivered);
        let expected = next.map(|order| (first.delivered + 1, first.harvests.min(order.count)));
        let order = home.accounts().progress(&player).first_order(mechanics);
        (order.map(|order| (order.number.into(), order.done)) != expected)
            .then(|| format!("{player} has {order:?} after {first:?}"))
    }

    fn lapse(&mut self, lapse: Lapse, rules: &RuleBook) -> Result<(), String> {
        let (owner, field) = (lapse.owner, lapse.freed.field);
        let idle = self.idle_hours.get(&(field.chunk(), owner)).copied().unwrap_or(0);
        if rules.mechanics.lapses_after_h.is_none_or(|allowed| idle <= allowed.into()) {
            return Err(format!("{field} has lapsed after {owner} was idle for only {idle} hours"));
        }
        self.lapses.push(lapse);
        Ok(())
    }

    /// Describes an order whose count differs from the harvests. Shards that disagree on the day drop harvests by design.
    fn miscounted_order(&self, player: PlayerName, home: &Land) -> Option<String> {
        let day = *self.days.first().filter(|_| self.days.len() == 1)?;
        let orders = home.accounts().progress(&player).orders(&home.rules().mechanics, &player, Millis(day * DAY_MS));
        orders.iter().find_map(|order| {
            let harvests = self.harvests(&OrderKey { player, day, crop: order.crop, terrain: order.terrain });
            (order.done != harvests.min(order.count))
                .then(|| format!("{player} has {order:?} after {harvests} harvests"))
        })
    }
}

impl Oracle {
    /// Checks the events of the batch that the oracle's copy of `shard` has just applied.
    pub(super) fn check_commons(&mut self, time: Time, shard: ShardId, batch: &Batch, events: Vec<WorldEvent>) {
        if let Err(what) = self.follow_commons(time, shard, batch, events) {
            self.report(time, "commons", what);
        }
    }

    fn follow_commons(
        &mut self,
        time: Time,
        shard: ShardId,
        batch: &Batch,
        events: Vec<WorldEvent>,
    ) -> Result<(), String> {
        let shadow = self.shadows.entry(shard).or_default();
        let day = shadow.log_time().0 / DAY_MS;
        self.commons.days.insert(day);
        self.commons.age(shadow, batch);

        let Some(land) = shadow.game().map(shard::game::Game::land).filter(|land| is_commons(land.rules())) else {
            return Ok(());
        };
        for event in events {
            match event {
                WorldEvent { kind: EventKind::Lapsed, player: Some(owner), state: Some(freed), .. } => {
                    self.commons.lapse(Lapse { at: time, owner, freed }, land.rules())?;
                    self.stats.lapsed_fields += 1;
                }
                WorldEvent {
                    kind: EventKind::OrderDelivered,
                    player: Some(player),
                    crop: Some(crop),
                    acorns: Some(pay),
                    ..
                } => {
                    self.commons.deliver(player, crop, land.rules())?;
                    self.balances.harvest(player, pay);
                    self.stats.deliveries += 1;
                }
                _ => {
                    let built = event.state.as_ref().and_then(|view| view.structures.last());
                    self.stats.camps += u64::from(event.kind == EventKind::Built && built == Some(&CAMP));
                    if let Some((helper, reward)) = self.commons.follow(&event, day, land.rules()) {
                        self.balances.harvest(helper, reward);
                        self.harvests.rewards += u128::from(reward.0);
                        self.stats.rewards += 1;
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks camps and orders once all payments have arrived, and adds the lapses to the histories of their fields.
    pub(super) fn check_final_commons(&mut self, time: Time, lands: &[&Land]) {
        if !lands.iter().all(|land| is_commons(land.rules())) {
            return;
        }

        for Lapse { at, owner, freed } in std::mem::take(&mut self.commons.lapses) {
            // No client is answered, so only the version orders a lapse before later operations.
            let entry = self.histories.begin(at, u64::MAX, freed.field, FieldOp::Abandon(owner));
            self.histories.answer(time, entry, FieldRet::Abandoned(freed.version));
        }
        if let Some(what) = self.wrong_progress(lands) {
            self.report(time, "commons", what);
        }
    }

    fn wrong_progress(&self, lands: &[&Land]) -> Option<String> {
        let mut camps = BTreeMap::<(ChunkId, PlayerName), usize>::new();
        for view in self.touched_fields().flat_map(|field| lands.iter().map(move |land| land.field(field))) {
            if let Some(owner) = view.owner {
                *camps.entry((view.field.chunk(), owner)).or_default() += usize::from(view.structures.contains(&CAMP));
            }
        }
        // A recovery may complete a trade to a player whose camp it has lost.
        let is_exact = !self.is_history_lost();
        if let Some(((chunk, owner), count)) = camps.iter().find(|(_, count)| is_exact && **count != 1) {
            return Some(format!("{owner} has land and {count} camps in {chunk:?}"));
        }

        let players: BTreeSet<PlayerName> = self.commons.idle_hours.keys().map(|(_, player)| *player).collect();
        players.into_iter().find_map(|player| {
            let home = lands.iter().find(|land| land.player(&player).is_some())?;
            let counted = usize::from(home.accounts().progress(&player).camps());
            let chunks = camps.keys().filter(|(_, owner)| *owner == player).count();
            if counted > chunks || is_exact && counted < chunks {
                return Some(format!("{player} has land in {chunks} chunks, but {counted} camps are counted"));
            }
            let first = || self.commons.miscounted_first_order(player, home);
            self.commons.miscounted_order(player, home).or_else(first).filter(|_| is_exact)
        })
    }
}
