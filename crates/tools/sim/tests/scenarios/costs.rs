//! Counts what a command costs on its whole path, background work included, and compares that with the budgets in `costs.txt`.
//!
//! Each workload has one simulated minute, and ends with a checkpoint of every replica. The idle minute is subtracted from the others.

use crate::harness::*;
use client_proto::Success;
use sim::oracle::PlayerNo;
use sim::player::Operation;
use std::cell::Cell;
use std::fmt::Write;
use std::rc::Rc;
use wire::AnswerBody;
use wire::stream::Topic;
use world::{Acorns, CharacterId, Command, CropId, FieldId, Outcome};

const BUDGETS: &str = include_str!("costs.txt");
/// A count may differ from its budget by this share, or by [`SLACK`]. A lower count fails too, so that the budget follows it down.
const TOLERANCE_PERCENT: u64 = 10;
const SLACK: u64 = 10;

/// The shards divide evenly, so the controller moves none.
const NODES: u32 = 8;
const SHARDS: u32 = 16;
const PLAYERS: usize = 20;
/// The client that subscribes to every chunk and player, as a gateway would.
const VIEWER: PlayerNo = PLAYERS;
/// The chunks in each shard's pool.
const CHUNKS: usize = 8;
const MINUTE: Micros = Micros::from_secs(60);
/// Commands this far apart share nothing. It is no multiple of a timer's interval.
const SPACING: Micros = Micros::from_ms(2_537);

const COLUMNS: [&str; 7] = ["items", "slots", "syncs", "messages", "frames", "pages", "pushes"];
type Counts = [u64; COLUMNS.len()];

/// A cluster with more nodes than replicas, whose players are registered.
struct Meter {
    cluster: Cluster,
    pushes: Rc<Cell<u64>>,
    idle: Counts,
}

impl Meter {
    fn new(estate_index: bool) -> Self {
        let plan = quiet(7, NODES, 3, SHARDS).with(|plan| {
            plan.workload.players = PLAYERS + 1;
            plan.features.estate_index = estate_index;
            plan.features.subscriptions = true;
        });
        let mut cluster = managed_cluster_of(
            Plan { skips_idle_turns: true, ..plan }.with(|plan| plan.settings.turn_delay = Micros(100)),
        );

        for player in 0..PLAYERS {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
            cluster.subscribe(VIEWER, Topic::Player(name(&cluster, player)));
            cluster.subscribe(VIEWER, Topic::Chunk(farm(&cluster, player).chunk()));
        }

        let pushes = Rc::new(Cell::new(0));
        let counted = Rc::clone(&pushes);
        cluster.interceptor().answers(move |_, _, answers| {
            let has_push = answers.iter().any(|answer| matches!(answer.body, AnswerBody::Push(_)));
            counted.set(counted.get() + u64::from(has_push));
            Delivery::Normal
        });

        let mut meter = Self { cluster, pushes, idle: Counts::default() };
        meter.minute(|_| ());
        meter.idle = meter.minute(|_| ());
        meter
    }

    fn totals(&self) -> Counts {
        let stats = self.cluster.stats();
        let messages = stats.received.0.iter().flatten().sum();
        [stats.items, stats.batches, stats.writes, messages, stats.frames, stats.pages, self.pushes.get()]
    }

    /// What a minute with `work` costs beyond an idle one.
    fn minute(&mut self, work: impl FnOnce(&mut Cluster)) -> Counts {
        let before = self.totals();
        let end = self.cluster.now().plus(MINUTE);

        work(&mut self.cluster);
        self.cluster.run_for(end.since(self.cluster.now()) - SECOND);
        self.cluster.checkpoint_all();
        self.cluster.run_for(SECOND);
        assert_no_violation(&self.cluster);

        let after = self.totals();
        std::array::from_fn(|column| (after[column] - before[column]).saturating_sub(self.idle[column]))
    }

    /// The cost of 100 commands, if each player in turn gives one for the farm of the player `offset` places on.
    fn one_at_a_time(&mut self, offset: usize, command: impl Fn(FieldId) -> Command) -> Counts {
        let counts = self.minute(|cluster| {
            for player in 0..PLAYERS {
                let field = farm(cluster, (player + offset) % PLAYERS);
                let success = must_do(cluster, player, Operation::Command(command(field)));
                assert!(!matches!(success, Success::Settled { outcome: Outcome::Rejected(_), .. }), "{success:?}");
                cluster.run_for(SPACING);
            }
        });
        per_hundred(counts, PLAYERS)
    }

    /// The cost of 100 first claims, if all players claim a field in all chunks without farms at once.
    fn burst(&mut self) -> Counts {
        let counts = self.minute(|cluster| {
            let mut claims = Vec::new();
            for player in 0..PLAYERS {
                let places = (1..CHUNKS).map(|chunk| player * CHUNKS + chunk);
                let fields = cluster
                    .pools()
                    .iter()
                    .flat_map(|pool| places.clone().map(|nth| pool.field(nth).expect("there are enough")));
                let operations: Vec<_> = fields.map(|field| Operation::Command(claim_of(field))).collect();
                claims.extend(cluster.begin_all(player, operations).into_iter().map(|op| (player, op)));
            }
            for (player, op) in claims {
                assert!(is_claimed(&result(cluster, player, op, 5)));
            }
        });
        per_hundred(counts, PLAYERS * (CHUNKS - 1) * SHARDS as usize)
    }

    /// The cost of 100 commands at 50 a second, on fields of the burst.
    fn steady(&mut self, command: impl Fn(FieldId) -> Command) -> Counts {
        let counts = self.minute(|cluster| {
            for (player, pool) in (0..PLAYERS).flat_map(|player| (0..SHARDS as usize).map(move |pool| (player, pool))) {
                let player = (player + pool) % PLAYERS;
                let field = cluster.pools()[pool].field(player * CHUNKS + 1).expect("there are enough");
                must_do(cluster, player, Operation::Command(command(field)));
                cluster.run_for(18 * MS);
            }
        });
        per_hundred(counts, PLAYERS * SHARDS as usize)
    }
}

fn farm(cluster: &Cluster, player: PlayerNo) -> FieldId {
    cluster.pools()[player % SHARDS as usize].field(player * CHUNKS).expect("there are enough")
}

fn claim_of(field: FieldId) -> Command {
    Command::Claim { field, character: CharacterId(0) }
}

fn per_hundred(counts: Counts, commands: usize) -> Counts {
    counts.map(|count| count * 100 / commands as u64)
}

fn measure() -> Vec<(&'static str, Counts)> {
    let price = Acorns(5);
    let mut meter = Meter::new(true);
    let mut without_index = Meter::new(false);
    vec![
        ("an idle minute", meter.idle),
        ("100 first claims of a burst", meter.burst()),
        ("  without estate reports", without_index.burst()),
        ("100 first claims", meter.one_at_a_time(0, claim_of)),
        ("  without estate reports", without_index.one_at_a_time(0, claim_of)),
        ("100 plantings", meter.one_at_a_time(0, |field| Command::Plant { field, crop: CropId(0) })),
        ("100 harvests", meter.one_at_a_time(0, |field| Command::Harvest { field })),
        ("100 plantings, 50 a second", meter.steady(|field| Command::Plant { field, crop: CropId(0) })),
        ("100 harvests, 50 a second", meter.steady(|field| Command::Harvest { field })),
        ("100 offers", meter.one_at_a_time(0, |field| Command::Offer { field, price: Some(price) })),
        ("100 purchases", meter.one_at_a_time(1, |field| Command::Buy { field, at_most: price, version: None })),
    ]
}

fn table(rows: &[(&str, Counts)]) -> String {
    let mut text = format!("{:28}|{}\n", "", COLUMNS.map(|column| format!("{column:>9}")).concat());
    for (name, counts) in rows {
        writeln!(text, "{name:28}|{}", counts.map(|count| format!("{count:9}")).concat()).expect("it is a string");
    }
    text
}

#[test]
fn commands_and_an_idle_minute_cost_what_their_budgets_say() {
    let rows = measure();
    let lines = BUDGETS.lines().skip(1).map(|line| line.split_once('|').unwrap().1);
    let budgets: Vec<u64> = lines.flat_map(str::split_whitespace).map(|budget| budget.parse().unwrap()).collect();
    assert_eq!(budgets.len(), rows.len() * COLUMNS.len(), "costs.txt should be:\n{}", table(&rows));

    let mut misses = String::new();
    for ((name, counts), budgets) in rows.iter().zip(budgets.chunks(COLUMNS.len())) {
        for ((column, count), budget) in COLUMNS.iter().zip(counts).zip(budgets) {
            if count.abs_diff(*budget) > SLACK.max(budget * TOLERANCE_PERCENT / 100) {
                writeln!(misses, "{name}: {count} {column}, with a budget of {budget}").unwrap();
            }
        }
    }
    assert!(misses.is_empty(), "{misses}If that is intended, say why, and replace costs.txt by:\n{}", table(&rows));
}
