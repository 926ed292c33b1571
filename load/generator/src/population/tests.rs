//! Tests of the players' actions and answer checks, against a fake world.

use super::arrivals::Arrivals;
use super::*;
use client::Success;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::Receipt;
use world::rules::World;
use world::{CharacterId, Deed, FieldView, Outcome, Rejection};

const VILLAGE: &str = "
about = ''
[players]
count = 50
homes = 'cities'
cities = 2
land = 4
[arrival]
rate = 1
[mix]
claim = 2
farm = 5
look = 2
visit = 3
abandon = 0.5
[reads]
visit = 'strong'
";

fn population(profile: &str) -> Population {
    let world = World::ice_age().without_mechanics();
    let profile = Profile::parse("test", profile).unwrap();
    Population::new(&profile, 7, Part { nth: 0, of: 1 }, &TerrainMap::new(world.seed), &world.rules).unwrap()
}

fn receipt() -> Receipt {
    let (shard, node, slot) = (placement::ShardId(1), paxos::NodeId(1), paxos::Slot(1));
    Receipt { shard, node, slot, level: Level::Strong, bound_ms: Some(0) }
}

/// A world that does what it is asked to.
#[derive(Default)]
struct FakeWorld {
    fields: BTreeMap<FieldId, FieldView>,
}

impl FakeWorld {
    fn field(&self, field: FieldId, terrain: Terrain) -> FieldView {
        let (owner, character, crop, structures, price) = (None, None, None, Vec::new(), None);
        let new = FieldView { field, terrain, owner, character, crop, structures, price, version: 0 };
        self.fields.get(&field).cloned().unwrap_or(new)
    }

    fn answer(&mut self, population: &Population, player: u32, request: Request) -> Success {
        let receipt = receipt();
        match request {
            Request::Command(Command::Register) => {
                let name = population.name(player);
                let player = world::PlayerView { name, acorns: world::Acorns(100) };
                Success::Command { outcome: Outcome::Registered { player, new: true }, receipt }
            }
            Request::Command(command) => {
                let id = command.field().unwrap();
                let mut field = self.field(id, population.terrain.at(id));
                field.version += 1;
                let deed = match command {
                    Command::Claim { .. } => Deed::Claimed,
                    Command::Plant { .. } => Deed::Planted,
                    Command::Tend { .. } => Deed::Tended,
                    Command::Harvest { .. } => Deed::Harvested(world::Acorns(1)),
                    Command::Build { .. } => Deed::Built,
                    Command::Abandon { .. } => Deed::Abandoned,
                    other => panic!("nobody does {other:?}"),
                };
                field.owner = (deed != Deed::Abandoned).then(|| population.name(player));
                self.fields.insert(id, field.clone());
                Success::Command { outcome: Outcome::Done { deed, field }, receipt }
            }
            Request::Read(Read::Field(id), _) => {
                Success::Field { field: self.field(id, population.terrain.at(id)), receipt }
            }
            Request::Read(Read::View(rect), _) => {
                let owned = |field: &&FieldView| rect.contains(field.field) && field.owner.is_some();
                Success::View { fields: self.fields.values().filter(owned).cloned().collect(), receipts: vec![receipt] }
            }
            other @ Request::Read(..) => panic!("nobody asks {other:?}"),
        }
    }
}

/// Lets all players act `rounds` times, and answers each action at once.
fn play(population: &mut Population, fake: &mut FakeWorld, rounds: u32) -> BTreeMap<ActionKind, u32> {
    let mut counts = BTreeMap::new();
    for round in 0..rounds {
        for player in 0..population.count() {
            let now = round * 1_000;
            let action = population.act(player, now);
            *counts.entry(action.kind).or_default() += 1;
            let answer = fake.answer(population, player, action.request.clone());
            assert_eq!(population.on_answer(player, &action, &answer, now), Ok(Verdict::Done), "{action:?}");
        }
    }
    counts
}

/// A village in which all players have some land and want more.
fn settled(fake: &mut FakeWorld) -> Population {
    let mut population = population(VILLAGE);
    play(&mut population, fake, 60);
    population.land = 64;
    population
}

/// The outcome of one player's next action of this kind, if the world gives this answer.
fn answered(
    population: &mut Population,
    fake: &mut FakeWorld,
    kind: ActionKind,
    answer: impl Fn(Success) -> Success,
) -> Result<Verdict, Violation> {
    // The player then has nothing else to do on its land.
    let me = &mut population.players[3];
    me.sown = if kind == ActionKind::Plant { 0 } else { me.owned };
    me.tended = if kind == ActionKind::Build { me.owned } else { 0 };
    me.ripe_ms = if kind == ActionKind::Harvest { 0 } else { u32::MAX };
    for now in 0..10_000 {
        let before = population.players[3];
        let action = population.act(3, now * 1_000);
        if action.kind == kind {
            let true_answer = fake.answer(population, 3, action.request.clone());
            return population.on_answer(3, &action, &answer(true_answer), now * 1_000);
        }
        let steps = population.players[3].steps;
        population.players[3] = Player { steps, ..before };
    }
    panic!("nobody ever wants to {}", kind.word());
}

fn owned_by(success: Success, owner: &str) -> Success {
    let owner = Some(PlayerName::new(owner).unwrap());
    match success {
        Success::Field { field, receipt } => Success::Field { field: FieldView { owner, ..field }, receipt },
        Success::Command { outcome: Outcome::Done { deed, field }, receipt } => {
            Success::Command { outcome: Outcome::Done { deed, field: FieldView { owner, ..field } }, receipt }
        }
        other => other,
    }
}

#[test]
fn players_come_in_look_around_and_then_do_what_the_mix_says() {
    let mut population = population(VILLAGE);
    let mut fake = FakeWorld::default();
    assert_eq!(play(&mut population, &mut fake, 1), [(ActionKind::Enter, 50)].into());
    assert_eq!(play(&mut population, &mut fake, 1), [(ActionKind::Visit, 50)].into());
    let counts = play(&mut population, &mut fake, 400);
    let of = |kind| f64::from(counts[&kind]) / 20_000.0;
    for (kind, share) in [(ActionKind::Look, 2.0), (ActionKind::Visit, 3.0), (ActionKind::Abandon, 0.5)] {
        assert!(of(kind) > 0.8 * share / 12.5, "{}: {}", kind.word(), of(kind));
    }
    for kind in [ActionKind::Claim, ActionKind::Plant, ActionKind::Tend, ActionKind::Harvest, ActionKind::Build] {
        assert!(of(kind) > 0.02, "{}: {}", kind.word(), of(kind));
    }
    assert!(population.players.iter().all(|player| player.owned.count_ones() <= 4), "nobody wants more land");
}

#[test]
fn the_same_seed_does_the_same() {
    let (mut one, mut other) = (population(VILLAGE), population(VILLAGE));
    for player in 0..50 {
        assert_eq!(one.act(player, 5), other.act(player, 5));
    }
    assert_eq!(play(&mut one, &mut FakeWorld::default(), 50), play(&mut other, &mut FakeWorld::default(), 50));
}

#[test]
fn an_answer_with_a_wrong_owner_is_a_violation() {
    let mut fake = FakeWorld::default();
    let mut population = settled(&mut fake);
    let neighbour = population.name(4).to_string();
    for kind in [ActionKind::Look, ActionKind::Claim, ActionKind::Plant, ActionKind::Harvest, ActionKind::Build] {
        for owner in ["scrat", &neighbour] {
            let wrong = answered(&mut population, &mut fake, kind, |success| owned_by(success, owner));
            assert!(wrong.is_err(), "{} for {owner}", kind.word());
        }
    }
    let nobodys = |success| match success {
        Success::Field { field, receipt } => Success::Field { field: FieldView { owner: None, ..field }, receipt },
        other => other,
    };
    assert!(answered(&mut population, &mut fake, ActionKind::Look, nobodys).is_err());
}

#[test]
fn a_view_that_leaves_out_a_field_or_shows_one_twice_or_elsewhere_is_wrong() {
    let mut fake = FakeWorld::default();
    let mut population = settled(&mut fake);
    let fields = |success, change: fn(&mut Vec<FieldView>)| match success {
        Success::View { fields, receipts } => {
            let mut fields = fields.unpack();
            change(&mut fields);
            Success::View { fields: fields.into_iter().collect(), receipts }
        }
        other => other,
    };
    let mut view = |change| answered(&mut population, &mut fake, ActionKind::Visit, |success| fields(success, change));
    assert!(view(|_| {}).is_ok());
    assert!(view(|fields| _ = fields.pop()).is_err());
    assert!(view(|fields| fields.push(fields[0].clone())).is_err());
    assert!(view(|fields| fields[0].field = FieldId::new(5, 5).unwrap()).is_err());
    assert!(view(|fields| fields.swap(0, 1)).is_err());
}

#[test]
fn an_impossible_rejection_is_a_violation() {
    let mut fake = FakeWorld::default();
    let mut population = settled(&mut fake);
    let (me, neighbour) = (population.name(3), population.name(4));
    let field = FieldId::new(1, 1).unwrap();
    let rejected = |rejection| move |_| Success::Command { outcome: Outcome::Rejected(rejection), receipt: receipt() };
    let scrat = PlayerName::new("scrat").unwrap();
    for (kind, rejection, possible) in [
        (ActionKind::Claim, Rejection::AlreadyOwned { field, owner: me }, false),
        (ActionKind::Claim, Rejection::AlreadyOwned { field, owner: neighbour }, false),
        (ActionKind::Claim, Rejection::AlreadyOwned { field, owner: scrat }, true),
        (ActionKind::Claim, Rejection::NotClaimable { field, terrain: Terrain::Rock }, false),
        (ActionKind::Plant, Rejection::NotOwner { field, owner: None }, false),
        (ActionKind::Plant, Rejection::AlreadyPlanted { field, crop: CropId(0) }, false),
        (ActionKind::Harvest, Rejection::NothingPlanted { field }, false),
        (ActionKind::Harvest, Rejection::NotRipe { field, at: world::Millis(9) }, true),
        (ActionKind::Tend, Rejection::Ripe { field }, true),
        (ActionKind::Tend, Rejection::AlreadyTended { field }, false),
        (ActionKind::Build, Rejection::AlreadyBuilt { field, building: world::BuildingId(0) }, true),
        (ActionKind::Abandon, Rejection::NotOwner { field, owner: Some(scrat) }, false),
    ] {
        let verdict = answered(&mut population, &mut fake, kind, rejected(rejection));
        assert_eq!(verdict.is_ok(), possible, "{} and {rejection}: {verdict:?}", kind.word());
    }
}

#[test]
fn a_field_is_left_alone_after_an_unanswered_command_unless_it_was_certainly_not_done() {
    let mut population = population(VILLAGE);
    let mut fake = FakeWorld::default();
    play(&mut population, &mut fake, 30);
    let bit = population.players[3].owned.trailing_zeros();
    let target = Target::Own { bit };
    let field = population.home(3).field(bit);
    let abandon = Action { kind: ActionKind::Abandon, request: Request::Command(Command::Abandon { field }), target };
    population.players[3].given_up |= 1 << bit;
    population.unanswered(3, &abandon, false);
    assert!(population.players[3].owned & 1 << bit != 0 && population.players[3].given_up == 0);
    population.unanswered(3, &abandon, true);
    assert!(population.players[3].owned & 1 << bit == 0 && population.players[3].given_up == 1 << bit);
    for _ in 0..200 {
        let action = population.act(3, 0);
        assert!(action.target != target, "{action:?}");
        let answer = fake.answer(&population, 3, action.request.clone());
        population.on_answer(3, &action, &answer, 0).unwrap();
    }
}

#[test]
fn generators_that_share_a_run_share_neither_players_nor_land() {
    let world = World::ice_age().without_mechanics();
    let text = VILLAGE.replace("visit = 3", "visit = 3\ncontest = 1") + "[contest]\nfields = 10\n";
    let profile = Profile::parse("test", &text).unwrap();
    let part =
        |nth| Population::new(&profile, 7, Part { nth, of: 3 }, &TerrainMap::new(world.seed), &world.rules).unwrap();
    let mut parts: Vec<Population> = (0..3).map(part).collect();
    assert_eq!(parts.iter().map(Population::count).collect::<Vec<_>>(), [17, 17, 16]);
    let mut homes = BTreeMap::new();
    let mut contested = Vec::new();
    for population in &mut parts {
        for player in 0..population.count() {
            let name = population.name(player);
            assert_eq!(homes.insert(population.home(player), name), None);
            assert_eq!(population.names.player(&name).and_then(|number| population.local(number)), Some(player));
        }
        contested.extend_from_slice(population.contested());
    }
    let in_flight = (0..3).map(|nth| Part { nth, of: 3 }.share(256));
    assert_eq!(in_flight.sum::<usize>(), 256, "a closed loop is no larger because several generators play it");
    let whole = population(&text);
    contested.sort_unstable();
    assert_eq!((homes.len(), contested.as_slice()), (50, whole.contested()));
}

#[test]
fn in_a_short_run_players_do_what_the_mix_says() {
    let profile =
        "about = ''\n[players]\ncount = 20_000\nenter = false\n[arrival]\nevery = '20s'\n[mix]\nclaim = 1\nvisit = 1";
    let mut population = population(profile);
    let curve = Profile::parse("test", profile).unwrap().groups[0].curve().unwrap();
    let mut arrivals = Arrivals::open(curve, 0..population.count(), None, Purpose::Pace.seed(7), Duration::ZERO);
    // Only a fifth of the players get a turn: those that draw a short pause.
    let turns = std::iter::from_fn(|| arrivals.next(Duration::from_secs(4)));
    let kind: Vec<ActionKind> = turns.map(|turn| population.act(turn.player, 0).kind).collect();
    let claims = kind.iter().filter(|kind| **kind == ActionKind::Claim).count() * 100 / kind.len();
    assert!(kind.len() > 3_000 && (47..=53).contains(&claims), "{claims} % of {} claim", kind.len());
}

#[test]
fn settled_players_have_land_and_need_not_enter() {
    let mut population = population(&VILLAGE.replace("land = 4", "land = 4\nsettled = 2"));
    let mut fake = FakeWorld::default();
    for player in 0..population.count() {
        let claims: Vec<FieldId> = population.first_fields(player, 2).map(|(_, field)| field).collect();
        for field in claims {
            fake.answer(&population, player, Request::Command(Command::Claim { field, character: CharacterId(0) }));
        }
    }
    population.settled_on(2);
    let counts = play(&mut population, &mut fake, 20);
    assert!(!counts.contains_key(&ActionKind::Enter) && counts[&ActionKind::Plant] > 0, "{counts:?}");
    assert!((0..population.count()).all(|player| population.steps(player) == 20));
    population.measured(3);
    assert_eq!(population.measured_steps().sum::<u32>(), 1, "the others acted in the warm-up");
}

/// What a market answers that does what it is asked to.
fn trade(fields: &mut BTreeMap<FieldId, (PlayerName, bool)>, name: PlayerName, command: Command) -> Outcome {
    let field = command.field().expect("it is about one");
    let sold = fields.get(&field).copied();
    let owner = sold.map(|(owner, _)| owner);
    let deed = match (command, sold) {
        (Command::Claim { .. }, None) => Ok(Deed::Claimed),
        (Command::Claim { .. }, Some((owner, _))) => Err(Rejection::AlreadyOwned { field, owner }),
        (Command::Buy { .. }, Some((owner, _))) if owner == name => Err(Rejection::AlreadyOwned { field, owner }),
        (Command::Buy { at_most, .. }, Some((_, true))) => Ok(Deed::Bought(at_most)),
        (Command::Buy { .. }, _) => Err(Rejection::NotForSale { field, owner }),
        (Command::Offer { .. }, _) if owner == Some(name) => Ok(Deed::Offered),
        (Command::Offer { .. }, _) => Err(Rejection::NotOwner { field, owner }),
        (other, _) => panic!("nobody does {other:?}"),
    };
    let deed = match deed {
        Ok(deed) => deed,
        Err(rejection) => return Outcome::Rejected(rejection),
    };
    fields.insert(field, (name, deed == Deed::Offered));
    let view = FakeWorld::default().field(field, Terrain::Pine);
    Outcome::Done { deed, field: FieldView { owner: Some(name), ..view } }
}

#[test]
fn players_on_the_market_sell_what_they_hold_and_buy_what_others_sell() {
    let text = VILLAGE.replace("farm = 5", "market = 5") + "[contest]\nfields = 10\n";
    let (mut population, mut fake) = (population(&text), FakeWorld::default());
    let (mut fields, mut bought, mut sold) = (BTreeMap::new(), 0, 0);
    for round in 0..60 {
        for player in 0..population.count() {
            let action = population.act(player, round);
            let success = match (action.target, action.request.clone()) {
                (Target::Contested { .. }, Request::Command(command)) => {
                    let outcome = trade(&mut fields, population.name(player), command);
                    Success::Command { outcome, receipt: receipt() }
                }
                (_, request) => fake.answer(&population, player, request),
            };
            let verdict =
                population.on_answer(player, &action, &success, round).unwrap_or_else(|wrong| panic!("{wrong}"));
            bought += u32::from((action.kind, verdict) == (ActionKind::Buy, Verdict::Done));
            sold += u32::from((action.kind, verdict) == (ActionKind::Offer, Verdict::Rejected));
        }
    }
    assert!(bought > 100 && sold > 50, "{bought} were bought, and {sold} players heard that their field was sold");
    assert!(population.traders().is_some_and(|(traders, acorns)| (traders.len(), acorns) == (50, 5_000)));
    let buyer = (0..50).find(|player| population.players[*player as usize].held == 0).expect("fields are few");
    let buys = |population: &mut Population| {
        (0..1_000).map(|now| population.act(buyer, now)).find(|action| action.kind == ActionKind::Buy)
    };
    let action = buys(&mut population).expect("it goes on");
    let Request::Command(Command::Buy { field, .. }) = action.request else { panic!("{action:?}") };
    let view = FieldView { owner: Some(population.name(buyer)), ..fake.field(field, Terrain::Pine) };
    let dear = Outcome::Done { deed: Deed::Bought(Acorns(PRICE.0 + 1)), field: view };
    let verdict = population.on_answer(buyer, &action, &Success::Command { outcome: dear, receipt: receipt() }, 0);
    assert!(verdict.is_err(), "it costs more than was agreed");
}
