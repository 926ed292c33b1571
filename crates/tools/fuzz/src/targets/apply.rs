//! Sequences of writes, applied to a shard. A log item that panics does so on every replica, and at every start.

use super::checkpoint::stored;
use crate::grammar::{self, JSON_VALUES};
use crate::random::Random;
use crate::server::WORLD_FILE;
use actions::{Action, ActionRequest, Actor};
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use primitives::compact;
use serde::{Deserialize, Serialize};
use shard::state::State;
use shard::{Batch, Genesis, Item};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::str::FromStr;
use std::sync::LazyLock;
use wire::{ClientId, Envelope, RequestNo, Ticket, codec};
use world::channel::{ChannelAddress, ChannelHolder, LineId, Post};
use world::rules::logic::Verdict;
use world::{
    Acorns, Bargain, Bucket, BuildingId, Change, CharacterId, Cheer, Command, CropId, DocumentKey, Edit, FeatureLevel,
    FieldId, Goods, Json, Millis, PlayerName, TradeId, World,
};

/// Enough rounds of messages for a transaction to finish.
const ROUNDS_TO_SETTLE: usize = 8;
const HOUR_MS: u64 = 3_600_000;

static WORLD: LazyLock<World> = LazyLock::new(|| {
    let text = std::fs::read_to_string(WORLD_FILE).expect("the world's file can be read");
    World::parse(WORLD_FILE, &text).expect("the world is valid")
});

/// An input is one byte that chooses the rules, and then these.
#[derive(Serialize, Deserialize)]
enum Step {
    Command(PlayerName, Command),
    Guarded(PlayerName, Command, Verdict),
    Action(Action),
    Cheer(Cheer),
    /// Lets this many seconds pass.
    Wait(u32),
    /// Delivers the messages between shards for this many rounds. A smaller number than needed leaves a transaction half done.
    Deliver(u8),
    /// Restores one of the replicas from its checkpoint, if `true`.
    Restart(bool),
}

/// The variants of [`Step`] in the grammar's notation. Those with many forms are listed several times.
const SHAPES: [(&str, &str); 10] = [
    ("Command", "(str, Command)"),
    ("Command", "(str, Command)"),
    ("Guarded", "(str, Command, Verdict)"),
    ("Action", "Action"),
    ("Action", "Action"),
    ("Action", "Action"),
    ("Cheer", "Cheer"),
    ("Wait", "u32"),
    ("Deliver", "u8"),
    ("Restart", "bool"),
];

pub fn steps(random: &mut Random) -> Vec<u8> {
    let mut steps = Vec::new();
    // Most commands need a wallet and land. With camps the building brings the field, and without them the claim.
    for (player, field) in farmers() {
        let camp = Command::Build { field, building: BuildingId(0), at_most: Some(Acorns::ZERO) };
        let commands = [Command::Register, camp, Command::Claim { field, character: CharacterId(0) }];
        steps.extend(commands.map(|command| Step::Command(player, command)));
    }
    steps.push(Step::Deliver(4));

    for _ in 0..random.below(24) {
        if random.one_in(3) {
            for step in episode(random) {
                steps.extend([step, Step::Deliver(*random.pick(&[0, 1, 2, 8, 8]))]);
            }
        } else {
            let (variant, shape) = *random.pick(&SHAPES);
            let step = [&b"\x81"[..], &codec::encode(variant), &grammar::value(random, shape)].concat();
            steps.extend(codec::decode::<Step>("step", &step).ok());
        }
    }
    [u8::from(random.one_in(2))].into_iter().chain(steps.iter().flat_map(codec::encode)).collect()
}

fn farmers() -> [(PlayerName, FieldId); 2] {
    [("sid", 1), ("scrat", 4)].map(|(name, x)| (named(name), FieldId::new(x, 0).expect("it is on the grid")))
}

fn named<T: FromStr<Err: Debug>>(name: &str) -> T {
    name.parse().expect("a valid name")
}

/// Steps that succeed only together, or only with values that the grammar seldom combines.
fn episode(random: &mut Random) -> Vec<Step> {
    let mut farmers = farmers();
    farmers.rotate_left(random.below(2));
    let [(player, field), (other, others_field)] = farmers;
    let (own, others) = (|command| Step::Command(player, command), |command| Step::Command(other, command));
    let (acorns, number) = (Acorns(random.number(64)), random.number(64));
    let value = Json::parse(random.pick::<&str>(&JSON_VALUES)).expect("it is JSON");
    let edit = |name, is_addition| match (named(name), is_addition) {
        (collection, true) => Edit::add(collection, [("a", number.cast_signed())]),
        (collection, false) => Edit::write(collection, value.clone()),
    };
    let shared = Change::on(named::<DocumentKey>("a"), edit("sid", false).readable_by([player]));

    match random.below(8) {
        0 => {
            let plant = Command::Plant { field, crop: CropId(random.one_in(2).into()) };
            vec![own(plant), others(Command::Tend { field }), Step::Wait(200), own(Command::Harvest { field })]
        }
        1 => {
            let buy = Command::Buy { field, at_most: acorns, version: None };
            vec![own(Command::Offer { field, price: Some(acorns) }), others(buy)]
        }
        2 | 3 => {
            let [gives, wants] = [field, others_field].map(|field| Goods { fields: vec![field], acorns });
            let offer = Bargain::Offer { with: other, gives, wants, for_ms: 600_000 };
            let accept = |number| others(Bargain::Accept(TradeId { by: player, number }).into());
            [own(offer.into())].into_iter().chain((1..4).map(accept)).collect()
        }
        4 => {
            let changes = [Change::on(player, edit("a", random.one_in(2))), Change::on(field, edit("b", false))];
            changes.map(|change| own(Command::Edit(Box::new(change)))).into()
        }
        5 => {
            let mut change = random.pick(&[shared, Change::on(field, edit("b", true))]).clone();
            (change.charge, change.documents) = (acorns, vec![edit("scrat", true)]);
            vec![Step::Action(Action::Change(Some(player), Box::new(change)))]
        }
        _ => {
            let (chunk, key) = (ChannelHolder::Chunk(field.chunk()), ChannelHolder::Key(named("a")));
            let channels = [("a", chunk), ("b", chunk), ("sid", key), ("scrat", ChannelHolder::Player(other))];
            let (name, holder) = *random.pick(&channels);
            let channel = ChannelAddress { name: named(name), holder };
            let post = || own(Command::Post(Box::new(Post { channel, value: value.clone() })));
            let removal = Action::RemoveLine(Box::new(LineId { channel, number }));
            vec![Step::Action(Action::Change(None, Box::new(shared))), post(), post(), Step::Action(removal)]
        }
    }
}

/// Every write without a defect applies, and a replica that restarts from its checkpoints agrees with one that does not.
pub fn check_steps(input: &[u8]) -> bool {
    let Some((choice, mut rest)) = input.split_first() else { return false };
    let mut rules = WORLD.rules.clone();
    if choice % 2 == 0 {
        rules.mechanics.camps = None;
    }
    let genesis = Genesis { seed: WORLD.seed, rules, buckets: (Bucket(0), Bucket(u16::MAX)) };
    let mut shard = Shard::default();
    shard.apply(vec![Item::Genesis(Box::new(genesis)), Item::Raise(FeatureLevel::NEWEST)]);

    while let [_, after_first @ ..] = rest {
        match compact::decode(&mut rest) {
            Ok(step) => shard.take(step),
            // Skipping a damaged step keeps the later ones useful.
            Err(_) => rest = after_first,
        }
    }
    shard.deliver(ROUNDS_TO_SETTLE);
    shard.restart();
    shard.steady.game().is_some_and(|game| game.owned_fields() > 0)
}

/// Two replicas of a shard that holds all buckets.
#[derive(Default)]
struct Shard {
    steady: State,
    restarted: State,
    /// The store of `restarted`.
    pages: BTreeMap<Bytes, Bytes>,
    slot: Slot,
    now: Millis,
}

impl Shard {
    fn take(&mut self, step: Step) {
        let (number, deadline) = (RequestNo(self.slot.0), self.now.plus(1_000));
        let ticket = |player| Ticket { client: ClientId(1), number, floor: number, deadline, player };
        let write = match step {
            Step::Command(player, command) => Envelope::Command(ticket(player), command),
            Step::Guarded(player, command, verdict) => Envelope::Guarded(ticket(player), Box::new(command), verdict),
            Step::Action(action) => self.request(action),
            Step::Cheer(cheer) => Envelope::Cheer(cheer),
            Step::Wait(seconds) => {
                let hours_before = self.now.0 / HOUR_MS;
                self.now = self.now.plus(1_000 * u64::from(seconds));
                return self.apply(vec![Item::Tick(self.now.0 / HOUR_MS - hours_before)]);
            }
            Step::Deliver(rounds) => return self.deliver(ROUNDS_TO_SETTLE.min(rounds.into())),
            Step::Restart(true) => return self.restart(),
            Step::Restart(false) => return,
        };
        // A leader answers a recall from its request table, and never logs it.
        if write.defect().is_none() && !write.is_recall() {
            self.apply(vec![Item::Write(write)]);
        }
    }

    fn request(&self, action: Action) -> Envelope {
        ActionRequest { action, key: self.slot.0.to_string(), actor: Actor::default(), reason: String::new() }.into()
    }

    fn apply(&mut self, items: Vec<Item>) {
        self.slot.0 += 1;
        let batch = Batch { time: self.now, items };
        let logged = Batch::decode(&batch.encode_for(self.steady.level())).expect("a logged batch decodes");
        for wanted in self.restarted.missing(&logged) {
            let page = self.pages.get(&wanted.key().to_bytes()[..]);
            self.restarted.load_page(wanted, page.map(|page| &page[..])).expect("our pages are readable");
        }
        assert_eq!(self.restarted.apply(self.slot, &logged), self.steady.apply(self.slot, &batch), "{batch:?}");
    }

    /// Logs what a leader proposes by itself. The only shard sends its messages to itself.
    fn deliver(&mut self, rounds: usize) {
        for _ in 0..rounds {
            let land = self.steady.game().expect("the genesis is applied").land();
            let errands = land.parts().activities.errands_after(None).map(|errand| match land.report(&errand) {
                Some(report) => Item::Report(Box::new(report), ShardId(0), self.slot),
                None => Item::Errand(Box::new(errand)),
            });
            let payments = land.accounts().payments().map(|paid| {
                let ack = Item::PaymentAck { bucket: paid.from, player: paid.player, seq: paid.seq };
                if land.parts().ledger.wallets().has_received(&paid) { ack } else { Item::Receive(paid) }
            });
            let estates = land
                .parts()
                .estate_reports
                .chunks_after(None)
                .flat_map(|chunk| land.estates().estate_reports(chunk, |_| true));
            let estates =
                estates.map(|it| if land.estates().has_indexed(&it) { Item::EstateAck(it) } else { Item::Estate(it) });
            let lapses =
                land.fields().lapsed().map(|(player, chunk)| Item::Write(self.request(Action::Lapse(player, chunk))));

            let items: Vec<Item> = errands.chain(payments).chain(estates).chain(lapses).collect();
            if items.is_empty() {
                return;
            }
            self.apply(items);
        }
    }

    fn restart(&mut self) {
        let delta = self.restarted.take_delta(self.slot);
        for (key, page) in delta.pages {
            match page {
                Some(page) => self.pages.insert(key, page),
                None => self.pages.remove(&key),
            };
        }
        let checkpoint = stored(self.slot, delta.head, self.pages.clone());
        self.restarted = State::restore(&checkpoint).expect("our checkpoint is readable");
    }
}
