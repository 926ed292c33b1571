//! The workload in the commons: players found camps around the contended fields, farm for their orders, help each other, and let land
//! lapse.
//!
//! A player chooses by the oracle's copy of the land. Blind commands would rarely get from a camp to a delivery within one run.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::Operation;
use crate::random::Random;
use crate::test_world::{CAMP, SEED, bucket_of};
use world::{Acorns, Bucket, CharacterId, Command, CropId, DailyOrder, FieldView, FirstOrder, Millis, PlayerName};

/// The fields of a chunk that are farmed. The probes' fields come after them.
const FARMED_FIELDS: usize = 14;
/// The probability that an hour passes when a player acts.
const HOUR_PPM: u32 = 80_000;
/// The probability that a player delivers an order that is unfinished, or delivered already.
const FUTILE_DELIVERY_PPM: u32 = 30_000;

impl Cluster {
    /// Enqueues a player's next command in the chunk of a contended field, and deliveries.
    pub(super) fn play_commons(&mut self, number: PlayerNo) {
        if self.random.chance(HOUR_PPM) {
            self.skip_hour();
        }

        let player = self.players[number].name();
        let Some((home, now)) = self.oracle.land_at(Bucket::of_player(SEED, &player)) else { return };
        let (progress, mechanics) = (home.accounts().progress(&player), &home.rules().mechanics);
        let (orders, first_order) = (progress.orders(mechanics, &player, now), progress.first_order(mechanics));
        if let Some(order) = first_order.filter(|it| it.done == it.count || self.random.chance(FUTILE_DELIVERY_PPM)) {
            self.enqueue_op(number, Operation::Deliver(order.id), None);
        }
        for order in &orders {
            if order.done == order.count && !order.is_delivered || self.random.chance(FUTILE_DELIVERY_PPM) {
                self.enqueue_op(number, Operation::Deliver(order.id), None);
            }
        }

        let centre = *self.random.pick(&self.hot);
        let Some((land, now)) = self.oracle.land_at(bucket_of(centre)) else { return };
        let fields = self.pools.iter().find_map(|pool| pool.fields_in(centre.chunk())).expect("it is from a pool");
        let views: Vec<FieldView> = fields[..FARMED_FIELDS].iter().map(|field| land.field(*field)).collect();
        let command = Farmer { player, orders, first_order, now }.choose(&views, &mut self.random);
        self.enqueue_op(number, Operation::Command(command), None);
    }

    /// Ages every shard that has a leader by an hour.
    pub fn skip_hour(&mut self) {
        self.trace.note(self.now, || "--         an hour passes".to_owned());
        for node in self.plan.node_ids() {
            if let Some(host) = self.machine_mut(node).awake() {
                host.skip_hour();
                self.wake_machine(node);
            }
        }
    }
}

struct Farmer {
    player: PlayerName,
    orders: Vec<DailyOrder>,
    first_order: Option<FirstOrder>,
    /// The log time of the chunk's shard.
    now: Millis,
}

impl Farmer {
    fn choose(&self, chunk: &[FieldView], random: &mut Random) -> Command {
        let field = random.pick(chunk).field;
        let Some(own) = chunk.iter().find(|view| view.owner == Some(self.player)) else {
            return Command::build(field, CAMP, Acorns(20));
        };

        let work: Vec<Command> = chunk.iter().filter_map(|view| self.work_on(view)).collect();
        match random.below(20) {
            0 => Command::Abandon { field: own.field },
            1..17 if !work.is_empty() => random.pick(&work).clone(),
            _ => Command::Claim { field, character: CharacterId(0) },
        }
    }

    fn work_on(&self, view: &FieldView) -> Option<Command> {
        let (field, is_own) = (view.field, view.owner == Some(self.player));
        match view.crop {
            Some(crop) if self.now < crop.ripe => (!is_own).then_some(Command::Tend { field }),
            Some(_) => is_own.then_some(Command::Harvest { field }),
            None => {
                let first = self.first_order.map(|order| order.crop);
                let daily = self.orders.iter().find(|order| order.terrain == view.terrain).map(|order| order.crop);
                is_own.then_some(Command::Plant { field, crop: first.or(daily).unwrap_or(CropId(0)) })
            }
        }
    }
}
