//! Random play over two lands: determinism, recovery, residency and conservation, whatever happens in which order.

use super::{
    pages::{Pages, checkpoint, load_all, reopen},
    *,
};
use intershard::{Chore, Errand, Mark, Report};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use world::{Banner, Bargain, BuildingId, FeatureLevel, Goods, TradeState};

/// xorshift64 (Marsaglia).
pub(super) fn xorshift(state: &mut u64) -> u64 {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    *state
}

struct Dice(u64);

impl Dice {
    fn below(&mut self, end: u64) -> u64 {
        xorshift(&mut self.0) % end
    }

    fn id(&mut self, end: u64) -> u8 {
        u8::try_from(self.below(end)).expect("few")
    }
}

/// A step of a game.
#[derive(Clone, Debug)]
enum Step {
    Play(Millis, PlayerName, Command),
    Bargain(Millis, PlayerName, Bargain),
    Receive(Payment),
    Settle(Payment),
    Run(Millis, Errand),
    Conclude(Report),
}

/// Plays a step; returns its outcome, and the fields that it has changed.
fn step(land: &mut Land, step: &Step) -> (Option<Outcome>, Vec<FieldView>) {
    match step {
        Step::Play(now, player, command) => {
            let outcome = land.apply(*now, player, command);
            let changed = if let Outcome::Done { field, .. } = &outcome { vec![field.clone()] } else { Vec::new() };
            return (Some(outcome), changed);
        }
        Step::Bargain(now, player, bargain) => {
            return (Some(land.apply(*now, player, &bargain.clone().into())), Vec::new());
        }
        Step::Run(now, errand) => {
            if let Some(run) = land.run(*now, errand) {
                return (Some(run.report.outcome), run.changes.iter().map(|(field, _)| land.field(*field)).collect());
            }
        }
        Step::Receive(payment) => land.accounts_mut().receive_at(Millis(0), payment),
        Step::Settle(payment) => land.accounts_mut().settle(payment.from, &payment.player, payment.seq),
        Step::Conclude(report) => _ = land.conclude(report, Mark::default()),
    }
    (None, Vec::new())
}

/// The chunk that a step needs.
fn chunk(step: &Step) -> Option<ChunkId> {
    match step {
        Step::Play(_, _, command) => command.chunk(),
        Step::Run(_, errand) => errand.chore.chunk(),
        _ => None,
    }
}

/// Few players on few fields of a few chunks, so that they meet often; three times out of four the command comes from
/// the owner.
fn command(dice: &mut Dice, fields: &[FieldId], land: &Land) -> (PlayerName, Command) {
    let anybody = name(["sid", "scrat", "manny", "diego"][usize::from(dice.id(4))]);
    let field = fields[usize::try_from(dice.below(fields.len() as u64)).expect("few")];
    let command = match dice.below(20) {
        0 => Command::Register,
        1..4 => Command::Claim { field, character: CharacterId(dice.id(3)) },
        4..8 => Command::Plant { field, crop: CropId(dice.id(3)) },
        8 => Command::Tend { field },
        9..13 => Command::Harvest { field },
        13 => Command::Build { field, building: BuildingId(dice.id(3)), at_most: None },
        14 => Command::Offer { field, price: (dice.below(3) > 0).then(|| Acorns(dice.below(6_000))) },
        15..17 => {
            // Somebody may look for an offer first.
            let offered = |field: &&FieldId| land.field(**field).price.is_some_and(|price| price < Acorns(60));
            let field = *fields.iter().find(offered).unwrap_or(&field);
            return (anybody, Command::Buy { field, at_most: Acorns(dice.below(90)), version: None });
        }
        17 => Command::Offer { field, price: Some(Acorns(dice.below(60))) },
        18 => Command::Build { field, building: BuildingId(dice.id(3)), at_most: Some(Acorns(dice.below(9))) },
        _ => Command::Abandon { field },
    };
    let owner = land.field(field).owner.filter(|_| dice.below(4) > 0);
    (owner.unwrap_or(anybody), command)
}

/// Somebody offers what is its own for what belongs to another player, or deals with an offer.
fn bargain(dice: &mut Dice, now: Millis, fields: &[FieldId], [land, home]: [&Land; 2]) -> (PlayerName, Bargain) {
    let players = ["sid", "scrat", "manny", "diego"].map(name);
    let [player, with] = [0, 1].map(|_| players[usize::from(dice.id(4))]);
    let open = home.activities().trades(&player, now).into_iter().find(|trade| trade.state == TradeState::Open);
    if let Some(trade) = open {
        let id = trade.offer.id;
        return (player, if dice.below(5) > 0 { Bargain::Accept(id) } else { Bargain::Decline(id) });
    }
    let mut goods = |owner| {
        let most = usize::from(dice.id(3));
        let owned = fields.iter().filter(|field| land.field(**field).owner == Some(owner));
        Goods { fields: owned.copied().take(most).collect(), acorns: Acorns(dice.below(20)) }
    };
    let (gives, wants) = (goods(player), goods(with));
    (player, Bargain::Offer { with, gives, wants, for_ms: 60_000 })
}

/// Six claimable fields in each of three chunks, and one that is not.
fn playground() -> Vec<FieldId> {
    let (corner, map) = (claimable(1)[0].chunk(), TerrainMap::new(small().seed));
    let near = (0..3).map(|nth| ChunkId::new(corner.cx() + nth, corner.cy()).expect("on the grid"));
    let all = |chunk: ChunkId| (0..4_096).step_by(7).filter_map(move |offset| chunk.field(offset));
    let good = near.flat_map(|chunk| all(chunk).filter(|field| map.at(*field).claimable()).take(6));
    good.chain(fields_of(|terrain| !terrain.claimable(), 1)).collect()
}

/// Plays on two lands, one with the fields and one with the wallets, over an unreliable network. Returns each land's steps.
fn game(seed: u64, steps: u64) -> [Vec<Step>; 2] {
    let (mut dice, fields) = (Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)), playground());
    let [mut source, mut home] = [land(), land()];
    let mut played = [Vec::new(), Vec::new()];
    let mut late: Vec<(usize, Payment)> = Vec::new();
    let mut sent: Vec<Errand> = Vec::new();
    let (mut now, mut trades) = (1_000, 0);
    for _ in 0..steps {
        now += dice.below(3_000);
        let side = if dice.below(5) == 0 {
            let (player, bargain) = bargain(&mut dice, Millis(now), &fields, [&source, &home]);
            played[1].push(Step::Bargain(Millis(now), player, bargain));
            1
        } else {
            let (player, command) = command(&mut dice, &fields, &source);
            let side = usize::from(command.chunk().is_none());
            played[side].push(Step::Play(Millis(now), player, command));
            side
        };
        step([&mut source, &mut home][side], &played[side][played[side].len() - 1]);
        // Errands and their reports are lost, doubled and late, too.
        sent.extend(home.parts().activities.errands_after(None));
        for _ in 0..dice.below(4) {
            if !sent.is_empty() {
                let errand = sent[usize::try_from(dice.below(sent.len() as u64)).expect("few")].clone();
                let side = usize::from(errand.chore.chunk().is_none());
                let run = [&mut source, &mut home][side].run(Millis(now), &errand);
                trades += usize::from(matches!(errand.chore, Chore::Settle(.., true)) && run.is_some());
                played[side].push(Step::Run(Millis(now), errand));
                if let Some(run) = run.filter(|_| dice.below(2) == 0) {
                    home.conclude(&run.report, Mark::default());
                    played[1].push(Step::Conclude(run.report));
                }
            }
        }
        if sent.len() > 40 {
            sent.drain(..20);
        }
        for (side, land) in [&source, &home].into_iter().enumerate() {
            late.extend(land.accounts().payments().map(|payment| (side, payment)));
        }
        late.dedup();
        // Messages are lost, doubled and late, but a settlement is only ever sent after its payment was received.
        for _ in 0..dice.below(3) {
            if !late.is_empty() {
                let (side, payment) = late[usize::try_from(dice.below(late.len() as u64)).expect("few")];
                played[1].push(Step::Receive(payment));
                home.accounts_mut().receive_at(Millis(0), &payment);
                if dice.below(2) == 0 {
                    played[side].push(Step::Settle(payment));
                    [&mut source, &mut home][side].accounts_mut().settle(payment.from, &payment.player, payment.seq);
                }
            }
        }
        let drop = usize::try_from(dice.below(2)).expect("few").min(late.len());
        late.drain(..drop);
        audit(&[&source, &home]).expect("acorns neither appear nor vanish");
    }
    assert!(source.parts().ledger.totals().settled > Acorns(50), "a lively game: {:?}", source.parts().ledger.totals());
    assert!(
        home.parts().ledger.totals().spent > Acorns(0),
        "somebody has bought something: {:?}",
        home.parts().ledger.totals()
    );
    assert!(trades > 0, "goods have changed hands in trades");
    played
}

#[test]
fn the_same_steps_give_the_same_land_and_the_same_pages() {
    for seed in 1..=10 {
        for steps in game(seed, 500) {
            let [mut a, mut b] = [land(), land()];
            for next in &steps {
                assert_eq!(step(&mut a, next), step(&mut b, next));
            }
            assert_eq!(everything(&a), everything(&b));
            assert_eq!(a.take_changes(), b.take_changes());
        }
    }
}

#[test]
fn checkpoints_recovery_and_eviction_show_in_no_answer() {
    play_with_evictions(1..=5);
}

fn play_with_evictions(seeds: RangeInclusive<u64>) {
    let mut evicted = 0;
    for seed in seeds {
        for steps in game(seed * 7_919, 600) {
            let mut dice = Dice(seed ^ 0xdead_beef);
            let [mut plain, mut restless] = [land(), land()];
            let mut store = Pages::new();
            for next in steps {
                if let Some(chunk) = chunk(&next)
                    && restless.readiness(chunk) == Readiness::Stored
                {
                    restless.load_chunk(chunk, &store[&PageKey::Chunk(chunk)]).unwrap();
                }
                assert_eq!(step(&mut plain, &next), step(&mut restless, &next), "seed {seed}: {next:?}");
                match dice.below(12) {
                    0 => checkpoint(&mut restless, &mut store),
                    1 => {
                        checkpoint(&mut restless, &mut store);
                        restless = reopen(&store).unwrap();
                    }
                    2 => {
                        checkpoint(&mut restless, &mut store);
                        evicted += restless.evict_cold(1_000);
                    }
                    3 => {
                        let chunks: Vec<ChunkId> = restless.parts().chunks.resident().collect();
                        evicted += chunks.into_iter().filter(|chunk| restless.evict(*chunk)).count();
                    }
                    _ => {}
                }
                for player in ["sid", "scrat", "manny", "diego"].map(name) {
                    assert_eq!(restless.fields().holdings(&player), plain.fields().holdings(&player));
                    assert_eq!(restless.player(&player), plain.player(&player));
                    assert_eq!(
                        restless.parts().ownership.chunks_of(&player),
                        plain.parts().ownership.chunks_of(&player)
                    );
                }
                assert_eq!(world(&restless), world(&plain));
            }
            load_all(&mut restless, &store);
            assert_eq!(everything(&restless), everything(&plain), "seed {seed}");
            checkpoint(&mut restless, &mut store);
            let mut all = Pages::new();
            checkpoint(&mut plain, &mut all);
            assert_eq!(store, all, "the store holds what one checkpoint at the end would, seed {seed}");
        }
    }
    assert!(evicted > 100, "only {evicted} chunks left memory");
}

/// The bucket that a step is about.
fn bucket(step: &Step) -> Bucket {
    let seed = small().seed;
    let home = |player: &PlayerName| Bucket::of_player(seed, player);
    match step {
        Step::Play(_, player, command) => {
            command.chunk().map_or_else(|| home(player), |chunk| Bucket::of_chunk(seed, chunk))
        }
        Step::Bargain(_, player, _) => home(player),
        Step::Receive(payment) => home(&payment.player),
        Step::Settle(payment) => payment.from,
        Step::Run(_, errand) => errand.chore.site().bucket(seed),
        Step::Conclude(report) => home(&report.id.player),
    }
}

#[test]
fn splits_and_merges_change_no_outcome() {
    play_with_splits(1..=5);
}

fn play_with_splits(seeds: RangeInclusive<u64>) {
    let (mut held, mut merged) = (0, 0);
    for seed in seeds {
        for steps in game(seed * 104_729, 600) {
            let mut dice = Dice(seed);
            let mut plain = land();
            // Each part begins with that bucket, and has its own store.
            let mut parts = vec![(Bucket(0), land(), Pages::new())];
            for (nth, next) in steps.into_iter().enumerate() {
                if nth == 150 {
                    // No land is split before this level. What older checkpoints say of players' land stays in the store.
                    let (_, whole, store) = &mut parts[0];
                    checkpoint(whole, store);
                    whole.raise(FeatureLevel::SECOND);
                    plain.raise(FeatureLevel::SECOND);
                }
                let at = parts.partition_point(|(first, ..)| *first <= bucket(&next)) - 1;
                let last = parts.get(at + 1).map_or(u16::MAX, |next| next.0.0 - 1);
                let (first, part, store) = &mut parts[at];
                assert_eq!(step(&mut plain, &next), step(part, &next), "seed {seed}: {next:?}");
                if nth >= 150 && dice.below(100) == 0 && first.0 < last {
                    checkpoint(part, store);
                    let room = u64::from(last - first.0);
                    let cut = Bucket(first.0 + u16::try_from(1 + dice.below(room)).expect("16 bits"));
                    held += usize::from(!part.is_settled());
                    let mut child = part.split_off(cut);
                    let moves = |key: &PageKey| key.bucket(small().seed).is_some_and(|bucket| bucket >= cut);
                    let mut other: Pages = store.extract_if(.., |key, _| moves(key)).collect();
                    let both = store.iter().filter(|(key, _)| matches!(key, PageKey::Estate(_)));
                    other.extend(both.map(|(key, page)| (*key, page.clone())));
                    for (land, store) in [(part, store), (&mut child, &mut other)] {
                        checkpoint(land, store);
                        let mut again = reopen(store).expect("it adds up");
                        load_all(&mut again, store);
                        assert_eq!(everything(&again), everything(land), "seed {seed}");
                    }
                    parts.insert(at + 1, (cut, child, other));
                } else if dice.below(150) == 0 && parts.len() > 1 {
                    let at = usize::try_from(dice.below(parts.len() as u64 - 1)).expect("few");
                    let (_, mut child, mut other) = parts.remove(at + 1);
                    let (_, part, store) = &mut parts[at];
                    checkpoint(&mut child, &mut other);
                    part.absorb(child);
                    other.retain(|key, _| !matches!(key, PageKey::Head | PageKey::EstateGroup(_)));
                    store.extend(other);
                    checkpoint(part, store);
                    let mut again = reopen(store).expect("it adds up");
                    load_all(&mut again, store);
                    assert_eq!(everything(&again), everything(part), "seed {seed}");
                    merged += 1;
                }
            }
            let lands: Vec<&Land> = parts.iter().map(|(_, land, _)| land).collect();
            for player in ["sid", "scrat", "manny", "diego"].map(name) {
                let sum = lands.iter().map(|land| land.fields().holdings(&player));
                let sum = sum.fold((0, Acorns::ZERO), |all, here| (all.0 + here.0, all.1.plus(here.1)));
                assert_eq!(sum, plain.fields().holdings(&player));
                assert_eq!(lands.iter().find_map(|land| land.player(&player)), plain.player(&player));
            }
            let mut fields: Vec<FieldView> = lands.iter().flat_map(|land| everything(land).0).collect();
            fields.sort_unstable_by_key(|view| view.field.chunk());
            assert_eq!(fields, everything(&plain).0);
            for land in &lands {
                land.parts().ledger.totals().check().expect("each part adds up");
            }
            let sum =
                |of: fn(Totals) -> Acorns| lands.iter().map(|land| of(land.parts().ledger.totals())).sum::<Acorns>();
            assert_eq!(sum(|all| all.wallets), plain.parts().ledger.totals().wallets);
            assert_eq!(sum(|all| all.granted).plus(sum(|all| all.received)), {
                plain.parts().ledger.totals().granted.plus(plain.parts().ledger.totals().received)
            });
        }
    }
    assert!(held > 0 && merged > 10, "{held} were split while something was under way, {merged} merged");
}

/// The whole grid, seen from above.
fn world(land: &Land) -> Vec<(u16, Census)> {
    land.fields().census(Block::of(Zoom::try_from(Zoom::MOST).unwrap(), claimable(1)[0]))
}

#[test]
fn the_census_is_a_count_of_the_fields_at_every_level() {
    let fields = playground();
    for seed in 1..=5 {
        let mut land = land();
        for next in &game(seed * 31, 500)[0] {
            step(&mut land, next);
        }
        for zoom in Zoom::all() {
            let mut counted = BTreeMap::<(Block, u16), Census>::new();
            for view in everything(&land).0 {
                let block = Block::of(zoom, view.field);
                if let Some(owner) = view.owner {
                    counted.entry((block, block.offset(view.field))).or_default().enter(Banner::of(&owner));
                }
            }
            let blocks: BTreeSet<Block> = fields.iter().map(|field| Block::of(zoom, *field)).collect();
            let listed = blocks.into_iter().flat_map(|block| {
                land.fields().census(block).into_iter().map(move |(offset, census)| ((block, offset), census))
            });
            assert_eq!(listed.collect::<BTreeMap<_, _>>(), counted, "seed {seed}, {zoom:?}");
        }
        let estates: u64 = ["sid", "scrat", "manny", "diego"]
            .map(|player| {
                land.parts()
                    .ownership
                    .chunks_of(&name(player))
                    .iter()
                    .map(|(_, fields)| u64::from(*fields))
                    .sum::<u64>()
            })
            .iter()
            .sum();
        assert_eq!(estates, land.parts().ownership.owned());
    }
}

#[test]
fn versions_only_grow_and_by_one_for_each_deed() {
    let (mut land, mut versions) = (land(), BTreeMap::new());
    for next in &game(42, 2_000)[0] {
        for field in step(&mut land, next).1 {
            let before = versions.insert(field.field, field.version).unwrap_or(0);
            assert_eq!(field.version, before + 1);
        }
    }
    assert!(versions.values().any(|version| *version > 20), "fields live through much");
    let owned = everything(&land).0.iter().filter(|view| view.owner.is_some()).count();
    assert_eq!(land.parts().ownership.owned(), owned as u64);
}

#[test]
fn a_hundred_thousand_fields_of_many_owners_stay_under_twelve_megabytes() {
    // 32 to a chunk, owned by 1,000 players: a tenth of what a node must hold. `examples/memory.rs` measures the full load.
    let mut land = land();
    let map = TerrainMap::new(land.seed());
    let players: Vec<PlayerName> = (0..1_000).map(|nth| name(&format!("player-{nth:04}"))).collect();
    let mut chunks = (0..).map(|nth: u32| ChunkId::new(nth % 100, nth / 100).expect("on the grid"));
    while land.parts().ownership.owned() < 100_000 {
        let chunk = chunks.next().expect("the grid is large");
        let fields =
            (0..4_096).step_by(61).filter_map(|offset| chunk.field(offset)).filter(|field| map.at(*field).claimable());
        for (nth, field) in fields.take(32).enumerate() {
            let player = &players[(chunk.pack() as usize * 31 + nth / 4) % players.len()];
            done(land.apply(Millis(0), player, &Command::Claim { field, character: VOLE }));
        }
    }
    let bytes = land.heap_bytes();
    assert!(bytes < 12_000_000, "{bytes} bytes for 100,000 fields");
}

mod extended {
    #[test]
    #[ignore = "takes a long time"]
    fn evictions_splits_and_merges_change_no_outcome_in_more_games() {
        super::play_with_evictions(6..=20);
        super::play_with_splits(6..=20);
    }
}
