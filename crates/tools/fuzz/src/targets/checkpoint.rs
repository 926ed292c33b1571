//! A checkpoint's head and pages. They come from the disk, from a peer's snapshot, or from an archive.

use super::{Parts, join, split};
use crate::grammar;
use crate::mutate::mutate;
use crate::random::Random;
use bytes::Bytes;
use land::PageKey;
use paxos::Slot;
use placement::ShardId;
use shard::state::State;
use shard::{Batch, Genesis, Item, StoredCheckpoint};
use std::sync::LazyLock;
use wire::{ClientId, Envelope, Order, RequestNo, Ticket};
use world::{
    Acorns, Bargain, Bucket, BuildingId, CharacterId, Cheer, Command, CropId, FeatureLevel, FieldId, Goods, Millis,
    PlayerName, TerrainMap, World,
};

pub const SLOT: Slot = Slot(1);

/// A valid checkpoint for each feature level. The first part is the head, and the pages follow by ascending key.
pub static SAMPLES: LazyLock<[Parts; 3]> =
    LazyLock::new(|| [FeatureLevel::FIRST, FeatureLevel::SECOND, FeatureLevel::NEWEST].map(sample));

fn sample(level: FeatureLevel) -> Parts {
    let World { seed, mut rules, .. } = World::ice_age().without_mechanics();
    rules.starting_acorns = Acorns(100_000);
    let terrain = TerrainMap::new(seed);
    let diagonal = (0..).map(|step| FieldId::new(500_000 + 7 * step, 500_000 + 7 * step).expect("it is on the grid"));
    let fields: Vec<FieldId> = diagonal.filter(|field| terrain.at(*field).claimable()).take(4).collect();
    let [sid, manny] = ["sid", "manny"].map(|name| name.parse::<PlayerName>().expect("a valid name"));
    let mut last = 0;
    let mut ticket = |player| {
        last += 1;
        Ticket { client: ClientId(1), number: RequestNo(last), floor: RequestNo(0), deadline: Millis(2_000), player }
    };

    let genesis = Genesis { seed, rules, buckets: (Bucket(0), Bucket(u16::MAX)) };
    let mut items = vec![Item::Genesis(Box::new(genesis)), Item::Raise(level)];
    let owners = [sid, sid, sid, manny].into_iter().zip(&fields);
    let claims = owners.map(|(player, &field)| (player, Command::Claim { field, character: CharacterId(0) }));
    let uses = [
        (sid, Command::Plant { field: fields[0], crop: CropId(0) }),
        (sid, Command::Build { field: fields[0], building: BuildingId(0), at_most: None }),
        (sid, Command::Offer { field: fields[1], price: Some(Acorns(5)) }),
    ];
    for (player, command) in
        [(sid, Command::Register), (manny, Command::Register)].into_iter().chain(claims).chain(uses)
    {
        let Ticket { client, number, floor, deadline, player } = ticket(player);
        items.push(Item::Write(Envelope::Command(Ticket { client, number, floor, deadline, player }, command)));
    }
    let goods = |field| Goods { fields: vec![field], acorns: Acorns(1) };
    let offer = Bargain::Offer { with: manny, gives: goods(fields[2]), wants: goods(fields[3]), for_ms: 60_000 };
    items.extend([
        Item::Write(Envelope::Command(ticket(sid), offer.into())),
        Item::Write(Envelope::Command(
            ticket(manny),
            Command::Buy { field: fields[1], at_most: Acorns(5), version: Some(2) },
        )),
        Item::Order(Box::new(Order::ByHand(Millis(9)))),
        Item::Causes(vec![(ShardId(2), Slot(3))]),
        Item::Write(Envelope::Cheer(Cheer { field: fields[0], player: manny })),
    ]);
    items.retain(|item| item.since() <= level);

    let mut state = State::default();
    state.apply(SLOT, &Batch { time: Millis(1_000), items });
    let delta = state.take_delta(SLOT);
    let mut parts: Parts = delta.pages.into_iter().filter_map(|(key, page)| Some((key.into(), page?.into()))).collect();
    parts.push((Vec::new(), delta.head.into()));
    parts.sort();
    assert!(parts.iter().any(|(key, page)| land::LazyPage::needed(key, page).is_some()), "the sample has no chunk");
    parts
}

pub fn pages(random: &mut Random) -> Vec<u8> {
    let mut parts = random.pick(&*SAMPLES).clone();
    for _ in 0..=random.below(2) {
        let (at, other) = (1 + random.below(parts.len() - 1), random.pick(&parts).1.clone());
        match random.below(16) {
            0 => parts[0].1 = grammar::value(random, "Head"),
            1 => mutate(random, &mut parts[0].1),
            2 => mutate(random, &mut parts[at].0),
            3 => parts[at].1 = other,
            4 => _ = parts.remove(at),
            // The page of a client.
            5 => parts.push((vec![0xC0; 17], grammar::value(random, "Answers"))),
            _ => mutate(random, &mut parts[at].1),
        }
    }
    join(parts)
}

/// What a store reads of these pages at a start.
pub fn stored(slot: Slot, head: Bytes, pages: impl IntoIterator<Item = (Bytes, Bytes)>) -> StoredCheckpoint {
    let mut stored = StoredCheckpoint { slot, head, ..StoredCheckpoint::default() };
    for (key, page) in pages {
        match land::LazyPage::needed(&key, &page) {
            Some(prefix) => stored.chunks.push((key, page.slice(..prefix))),
            None => stored.pages.push((key, page)),
        }
    }
    stored
}

/// A restored state loads or refuses each lazy page, and writes a head from which it is restored again.
pub fn check_pages(input: &[u8]) -> bool {
    let mut parts = split(input);
    let head = parts.remove(0).1;
    // A store holds one page per key, and returns them in order.
    parts.sort_by_key(|(key, _)| key.clone());
    parts.dedup_by_key(|(key, _)| key.clone());
    let mut stored = stored(SLOT, head, parts.clone());
    let Ok(mut state) = State::restore(&stored).map_err(|error| error.to_string()) else { return false };
    let mut load = |(key, page): &(Bytes, Bytes)| match PageKey::from_bytes(key).ok().and_then(land::LazyPage::of) {
        Some(wanted) => state.load_page(wanted, Some(page)).map_err(|error| error.to_string()),
        None => Ok(()),
    };
    if parts.iter().try_for_each(&mut load).is_err() {
        return false;
    }
    stored.head = state.take_delta(SLOT).head;
    assert_eq!(State::restore(&stored).expect("our head is readable").take_delta(SLOT).head, stored.head);
    true
}
