//! The optional mechanics, on a land with the fields and another with the wallets.

mod camps;
mod first_orders;
mod neighbours;
mod offers;
mod orders;
mod tenures;

use super::actions::{act, request};
use super::pages::{Pages, checkpoint, load_all, reopen_with};
use super::*;
use ::actions::{Action, ActionRejection, OwnAction};
use intershard::Mark;
use world::{Bargain, BuildingId, Goods, Progress, TradeState, World};

const BARN: BuildingId = BuildingId(0);
const TOTEM: BuildingId = BuildingId(1);

/// The small world's rules, with each `from` replaced by its `to`, and `tables` appended.
fn ruleset(changes: &[(&str, &str)], tables: &str) -> RuleBook {
    let text = changes.iter().fold(SMALL.to_owned(), |text, (from, to)| {
        assert_eq!(text.matches(from).count(), 1, "{from}");
        text.replace(from, to)
    });
    World::parse("small.toml", &(text + tables)).unwrap().rules
}

struct Valley {
    land: Land,
    home: Land,
    now: Millis,
    /// The north-west corner of a chunk whose first two rows can be claimed.
    corner: FieldId,
}

impl Valley {
    /// Sid, scrat and manny have 100 acorns each, and no land.
    fn new(rules: &RuleBook) -> Self {
        let [land, home] = [0, 1].map(|_| {
            let mut land = Land::new(small().seed, rules.clone());
            land.raise(FeatureLevel::THIRD);
            land
        });
        let mut valley = Self { land, home, now: Millis(20), corner: good_corners().next().unwrap() };
        for player in ["sid", "scrat", "manny"] {
            valley.register(player);
        }
        valley
    }

    fn register(&mut self, player: &str) {
        self.home.apply(self.now, &name(player), &Command::Register);
    }

    fn at(&self, x: u32, y: u32) -> FieldId {
        FieldId::new(self.corner.x() + x, self.corner.y() + y).unwrap()
    }

    /// Applies a command at its shard, and completes what follows from it.
    fn play(&mut self, player: &str, command: &Command) -> Result<Deed, Rejection> {
        let shard = if command.chunk().is_some() { &mut self.land } else { &mut self.home };
        let outcome = shard.apply_for(ASKER, self.now, &name(player), command);
        match self.complete(outcome) {
            Outcome::Done { deed, .. } => Ok(deed),
            Outcome::Rejected(rejection) => Err(rejection),
            other => panic!("{other:?}"),
        }
    }

    fn bargain(&mut self, player: &str, bargain: &Bargain) -> Result<world::Trade, Rejection> {
        let outcome = self.home.apply_for(ASKER, self.now, &name(player), &bargain.clone().into());
        match self.complete(outcome) {
            Outcome::Trade(trade) => Ok(*trade),
            Outcome::Rejected(rejection) => Err(rejection),
            other => panic!("{other:?}"),
        }
    }

    /// Delivers every errand and payment twice, and returns the outcome for the player.
    fn complete(&mut self, mut outcome: Outcome) -> Outcome {
        while let Some(errand) = { self.home.parts().activities.errands_after(None).next() } {
            let receiver = if errand.chore.chunk().is_some() { &mut self.land } else { &mut self.home };
            let report = [0, 1].map(|_| receiver.run(self.now, &errand).unwrap().report)[1].clone();
            let ended = self.home.conclude(&report, Mark::default()).unwrap().ended;
            outcome = ended.filter(|(asker, ..)| *asker == ASKER).map_or(outcome, |(_, _, outcome, _)| outcome);
        }
        self.pay();
        outcome
    }

    fn pay(&mut self) {
        while let Some(payment) = { self.land.accounts().payments().next() } {
            self.home.accounts_mut().receive_at(self.now, &payment);
            self.home.accounts_mut().receive_at(self.now, &payment);
            self.land.accounts_mut().settle(payment.from, &payment.player, payment.seq);
        }
        while let Some(payment) = { self.home.accounts().payments().next() } {
            self.home.accounts_mut().receive_at(self.now, &payment);
            self.home.accounts_mut().settle(payment.from, &payment.player, payment.seq);
        }
        audit(&[&self.land, &self.home]).unwrap();
    }

    fn claim(&mut self, player: &str, field: FieldId) -> Result<Deed, Rejection> {
        self.play(player, &Command::Claim { field, character: VOLE })
    }

    fn build(&mut self, player: &str, field: FieldId, building: BuildingId) -> Result<Deed, Rejection> {
        let costs = self.home.rules().building(building).unwrap().costs;
        self.play(player, &Command::build(field, building, costs))
    }

    /// Sows, waits two minutes, and returns the harvest.
    fn grow(&mut self, player: &str, field: FieldId, crop: CropId) -> u64 {
        self.play(player, &Command::Plant { field, crop }).unwrap();
        self.now = self.now.plus(120_000);
        match self.play(player, &Command::Harvest { field }) {
            Ok(Deed::Harvested(acorns)) => acorns.0,
            other => panic!("{other:?}"),
        }
    }

    fn act(&mut self, player: &str, action: OwnAction) -> Result<(), ActionRejection> {
        let outcome = self.home.act(self.now, &request("own", Action::Own(name(player), action))).0.outcome;
        self.complete(Outcome::Agreed);
        outcome.map(drop)
    }

    fn acorns(&self, player: &str) -> u64 {
        self.home.player(&name(player)).unwrap().acorns.0
    }

    fn progress(&self, player: &str) -> Progress {
        self.home.accounts().progress(&name(player))
    }
}

/// The corners of chunks whose first two rows can be claimed.
fn good_corners() -> impl Iterator<Item = FieldId> {
    let map = TerrainMap::new(small().seed);
    let chunks = (0..5_000).filter_map(|cx| ChunkId::new(cx, 0).ok());
    chunks
        .filter(move |chunk| (0..128).all(|offset| map.at(chunk.field(offset).unwrap()).claimable()))
        .map(|chunk| chunk.field(0).unwrap())
}

/// Replaces a land that has had no checkpoint by what a restart reads from its pages.
fn restart(land: &mut Land) {
    let mut store = Pages::new();
    checkpoint(land, &mut store);
    *land = reopen_with(&store, land.rules().clone()).unwrap();
    land.raise(FeatureLevel::THIRD);
    load_all(land, &store);
}

fn denial<T: std::fmt::Debug>(result: Result<T, Rejection>) -> Rejection {
    let rejection = result.unwrap_err();
    assert_eq!(rejection.for_level(FeatureLevel::THIRD), rejection, "level 3 stores the released form");
    rejection.upgraded(None)
}

#[test]
fn a_crop_needs_the_planters_own_building_in_the_same_chunk() {
    let mut valley = Valley::new(&ruleset(&[("Anywhere.\"", "Anywhere.\"\nneeds = \"barn\"")], ""));
    let (field, beside, neighbours) = (valley.at(0, 0), valley.at(63, 1), valley.at(1, 0));
    let far = good_corners().nth(1).unwrap();
    for (player, field) in [("sid", field), ("sid", beside), ("sid", far), ("scrat", neighbours)] {
        valley.claim(player, field).unwrap();
    }
    let plant = Command::Plant { field, crop: MOSS };
    let refused = Err(Rejection::NeedsBuilding { field, building: BARN });

    valley.build("scrat", neighbours, BARN).unwrap();
    valley.build("sid", far, BARN).unwrap();
    valley.build("sid", field, TOTEM).unwrap();
    assert_eq!(valley.play("sid", &plant), refused);

    valley.build("sid", beside, BARN).unwrap();
    assert_eq!(valley.play("sid", &plant), Ok(Deed::Planted));

    // What grows stays when the building is gone.
    valley.play("sid", &Command::Abandon { field: beside }).unwrap();
    valley.now = valley.now.plus(120_000);
    assert!(matches!(valley.play("sid", &Command::Harvest { field }), Ok(Deed::Harvested(_))));
    assert_eq!(valley.play("sid", &plant), refused);
}

#[test]
fn a_retired_entry_cannot_be_chosen_and_fields_keep_it() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    let (field, free) = (valley.at(0, 0), valley.at(1, 0));
    valley.claim("sid", field).unwrap();
    valley.play("sid", &Command::Plant { field, crop: MOSS }).unwrap();
    let retire =
        ["Plain.", "Anywhere.", "Roomy."].map(|about| (format!("{about}\""), format!("{about}\"\nretired = true")));
    let retired = ruleset(&retire.each_ref().map(|(from, to)| (from.as_str(), to.as_str())), "");
    assert_eq!(retired.first_character(), MAMMOTH);
    valley.land.adopt(retired);
    valley.now = valley.now.plus(10_000);
    assert_eq!(valley.play("sid", &Command::Harvest { field }), Ok(Deed::Harvested(Acorns(11))));
    let refusals = [
        valley.claim("sid", free),
        valley.play("sid", &Command::Plant { field, crop: MOSS }),
        valley.build("sid", field, BARN),
    ];
    assert_eq!(refusals.map(|refusal| denial(refusal).reason()), ["retired"; 3]);
}
