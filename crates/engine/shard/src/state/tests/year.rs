//! A year of players who come, play, trade and leave. What cannot be evicted grows only with accounts and owned land.

use super::*;
use crate::log::Genesis;
use crate::tests::{SEED, named};
use land::Land;
use placement::ShardId;
use wire::{Envelope, RequestNo};
use world::{
    Acorns, Bargain, Change, CharacterId, ChunkId, Command, CropId, Edit, FieldId, Goods, Json, PlayerName, TerrainMap,
    World,
};

/// The figures of `docs/reference/limits.md`. An estate is a player's land in one chunk.
const BYTES_PER_ACCOUNT: usize = 250;
const BYTES_PER_ESTATE: usize = 200;
/// The tombstones and channels of the last week, and the filters of evicted rows.
const FIXED_BYTES: usize = 50_000;

const PAIRS_PER_DAY: u32 = 8;
/// Newcomers arrive on this many days. Afterwards, earlier players return.
const DAYS_OF_GROWTH: u32 = 180;
const VILLAGES: u32 = 64;
const HOUR_MS: u64 = 3_600_000;

struct Year {
    stored: Stored,
    slot: Slot,
    now: Millis,
    dice: Dice,
    /// Claimable fields, by chunk.
    villages: Vec<Vec<FieldId>>,
}

impl Year {
    fn new() -> Self {
        let terrain = TerrainMap::new(SEED);
        let fields = |cx| -> Vec<FieldId> {
            let chunk = ChunkId::new(cx, 200).unwrap();
            (0..4_096)
                .filter_map(|offset| chunk.field(offset))
                .filter(|it| terrain.at(*it).claimable())
                .take(64)
                .collect()
        };
        let villages = (0..).map(fields).filter(|fields| fields.len() == 64).take(VILLAGES as usize).collect();
        let mut year = Self { stored: Stored::default(), slot: Slot::ZERO, now: Millis(0), dice: Dice(1), villages };

        let rules = World::parse("small.toml", &workload::world_file()).unwrap().rules;
        let genesis = Genesis { seed: SEED, rules, buckets: (Bucket(0), Bucket(u16::MAX)) };
        year.apply(vec![Item::Genesis(Box::new(genesis)), Item::Raise(FeatureLevel::NEWEST)]);
        year
    }

    fn land(&self) -> &Land {
        self.stored.state.game().unwrap().land()
    }

    fn apply(&mut self, items: Vec<Item>) {
        self.slot = Slot(self.slot.0 + 1);
        self.stored.apply(self.slot, &Batch { time: self.now, items });
    }

    /// Applies a command of a new client, and all the messages that follow from it.
    fn give(&mut self, player: PlayerName, command: Command) {
        self.now = self.now.plus(10_000);
        let (client, number) = (ClientId(self.slot.0.into()), RequestNo(1));
        let ticket = Ticket { client, number, floor: number, deadline: self.now.plus(1_000), player };
        let mut items = vec![Item::Write(Envelope::Command(ticket, command))];
        while !items.is_empty() {
            self.apply(items);
            items = self.messages();
        }
    }

    fn messages(&mut self) -> Vec<Item> {
        let errands: Vec<_> = self.land().parts().activities.errands_after(None).collect();
        for errand in &errands {
            self.stored.load(self.land().rows_for_errand(errand));
        }

        let land = self.land();
        let errands = errands.into_iter().map(|errand| match land.report(&errand) {
            Some(report) => Item::Report(Box::new(report), ShardId(0), Slot(1)),
            None => Item::Errand(Box::new(errand)),
        });
        let payments = land.accounts().payments().flat_map(|paid| {
            let ack = Item::PaymentAck { bucket: paid.from, player: paid.player, seq: paid.seq };
            [Item::Receive(paid), ack]
        });
        let reports = land
            .parts()
            .estate_reports
            .chunks_after(None)
            .flat_map(|chunk| land.estates().estate_reports(chunk, |_| true));
        errands.chain(payments).chain(reports.flat_map(|it| [Item::Estate(it), Item::EstateAck(it)])).collect()
    }

    /// A farmer and a guest play. The farmer keeps one field, and the guest none.
    fn visit(&mut self, pair: u32) {
        let [farmer, guest] = ["farmer", "guest"].map(|role| named(&format!("{role}{pair}")));
        let village = &self.villages[(pair % VILLAGES) as usize];
        let (field, home) = (village[0], village[1 + (pair / VILLAGES) as usize]);
        let elsewhere = self.villages[usize::try_from(self.dice.below(VILLAGES.into())).unwrap()][0];
        let mut coordinate = || u32::try_from(self.dice.below(1_000_000)).unwrap();
        let wilderness = FieldId::new(coordinate(), coordinate()).unwrap();

        let claim = |field| Command::Claim { field, character: CharacterId(0) };
        let note = Edit::write("notes".parse().unwrap(), Json::parse(&self.slot.0.to_string()).unwrap());
        let gives = Goods { fields: vec![field], acorns: Acorns(0) };
        let wants = Goods { fields: Vec::new(), acorns: Acorns(5) };
        for (player, command) in [
            (farmer, Command::Register),
            (guest, Command::Register),
            (guest, Command::Edit(Box::new(Change::on(guest, note)))),
            (guest, Command::Buy { field: wilderness, at_most: Acorns(0), version: None }),
            (guest, claim(elsewhere)),
            (guest, Command::Abandon { field: elsewhere }),
            (farmer, claim(home)),
            (farmer, claim(field)),
            (farmer, Command::Plant { field, crop: CropId(0) }),
            (farmer, Command::Harvest { field }),
            (farmer, Command::Offer { field, price: Some(Acorns(5)) }),
            (guest, Command::Buy { field, at_most: Acorns(5), version: None }),
            (guest, Bargain::Offer { with: farmer, gives, wants, for_ms: 600_000 }.into()),
        ] {
            self.give(player, command);
        }
        assert_eq!(self.land().field(field).owner, Some(guest));

        let offer =
            self.land().activities().trades(&farmer, self.now).into_iter().map(|trade| trade.offer.id).max().unwrap();
        self.give(farmer, Bargain::Accept(offer).into());
        assert_eq!(self.land().field(field).owner, Some(farmer));
        self.give(farmer, Command::Abandon { field });
    }

    /// Returns the bytes that stay in memory overnight.
    fn end_day(&mut self) -> usize {
        for _ in 0..24 {
            self.now = self.now.plus(HOUR_MS);
            self.apply(vec![Item::Tick(1)]);
        }
        self.stored.checkpoint(self.slot);
        self.stored.evict_all();
        self.stored.state.sizes().iter().map(|(_, size)| size.bytes).sum()
    }
}

#[test]
fn memory_grows_only_with_accounts_and_owned_land() {
    let mut year = Year::new();
    let mut bytes = Vec::new();

    for day in 0..365 {
        for nth in 0..PAIRS_PER_DAY {
            year.visit(day % DAYS_OF_GROWTH * PAIRS_PER_DAY + nth);
        }
        let used = year.end_day();
        bytes.push(used);

        let pairs = (DAYS_OF_GROWTH.min(day + 1) * PAIRS_PER_DAY) as usize;
        assert_eq!(year.land().parts().ownership.owned(), pairs as u64);
        let budget = FIXED_BYTES + pairs * (2 * BYTES_PER_ACCOUNT + BYTES_PER_ESTATE);
        assert!(used <= budget, "day {day}: {:?}", year.stored.state.sizes());
    }

    let (grown, last) = (bytes[DAYS_OF_GROWTH as usize], bytes[364]);
    println!("{grown} bytes after the growth, and {last} after the year: {:?}", year.stored.state.sizes());
    assert!(last <= grown + grown / 50, "half a year without newcomers has cost memory");
}
