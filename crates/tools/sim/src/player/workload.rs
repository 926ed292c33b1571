//! The random workload: which operation a simulated player issues next, given what it has seen.

use super::{Operation, Player, TradeAction};
use crate::random::Random;
use crate::test_world::FieldPool;
use client_proto::Read;
use wire::Level;
use world::command::Arguments;
use world::{
    Acorns, BuildingId, CharacterId, Command, CropId, Deed, FieldId, FieldView, Goods, Outcome, PlayerName, Trade,
    TradeState, Verb,
};

/// Fields from this index on are reserved for liveness and health probes.
const FIRST_RESERVED_FIELD: usize = 150;
/// How many fields are reserved for liveness probes.
const LIVENESS_FIELDS: usize = 40;

impl Player {
    /// The field that this attempt of a liveness probe claims.
    pub fn liveness_field(pools: &FieldPool, attempt: usize) -> Option<FieldId> {
        pools.field(FIRST_RESERVED_FIELD + attempt % LIVENESS_FIELDS)
    }

    /// The field that health probes claim.
    pub fn health_field(pools: &FieldPool) -> Option<FieldId> {
        pools.field(FIRST_RESERVED_FIELD + LIVENESS_FIELDS)
    }

    /// Draws the next operation of player `me` of `players`. `hot` are the fields that all players contend for.
    pub fn next_operation(
        &mut self,
        random: &mut Random,
        pools: &[FieldPool],
        hot: &[FieldId],
        me: usize,
        players: usize,
        later_verbs: bool,
    ) -> Operation {
        if !self.registered && random.chance(300_000) {
            return Operation::Command(Command::Register);
        }
        if let Some(command) = self.tampering.pop() {
            return Operation::Command(command);
        }
        if let Some(purchase) = self.for_sale.take_if(|_| random.chance(300_000)) {
            return Operation::Command(purchase);
        }
        if !self.offers.is_empty() && random.chance(500_000) {
            return self.trade(random, hot, (me, players));
        }
        let field = *random.pick(hot);
        let character = CharacterId(0);
        match random.below(100) {
            0..18 => Operation::Command(Command::Claim { field, character }),
            18..26 => Operation::Command(Command::Abandon { field }),
            26..29 => Operation::Command(command(Verb::Buy, field, random)),
            29..34 => Operation::Read(Read::Field(field), Level::Strong, None),
            34..37 => Operation::Read(Read::Field(field), Level::Eventual, None),
            37..42 => Operation::Read(Read::Field(field), Level::Session, None),
            42..46 => {
                Operation::Read(Read::Field(field), Level::Bounded(*random.pick(&[50, 100, 300, 1_000, 5_000])), None)
            }
            46..48 => {
                let level = *random.pick(&[Level::Strong, Level::Session, Level::Bounded(500)]);
                Operation::Read(Read::Player(self.name), level, None)
            }
            48..66 => {
                let shard = &pools[random.index(pools.len())];
                let nth = hot.len() + me + players * (self.claimed / pools.len());
                self.claimed += 1;
                let field = shard.field(nth).filter(|_| nth < FIRST_RESERVED_FIELD).unwrap_or(field);
                Operation::Command(Command::Claim { field, character })
            }
            66..75 => self.trade(random, hot, (me, players)),
            _ => Operation::Command(self.work(random, field, later_verbs)),
        }
    }

    /// Accepts or declines a known offer, reads the offers, or makes one.
    fn trade(&mut self, random: &mut Random, hot: &[FieldId], (me, players): (usize, usize)) -> Operation {
        if let Some(trade) = self.offers.pop() {
            let (id, with) = (trade.offer.id, trade.offer.with);
            let first = |goods: &Goods| goods.fields.first().copied();
            return Operation::Trade(match random.below(10) {
                0..8 if with == self.name => {
                    TradeAction::Accept(id, first(&trade.offer.gives), first(&trade.offer.wants))
                }
                _ => TradeAction::Decline(id),
            });
        }
        if random.chance(500_000) {
            return Operation::Read(Read::Trades(self.name), Level::Strong, None);
        }
        // Uncontended fields are never traded: the ownership check expects them to keep their owner.
        let own: Vec<FieldId> = self.mine.iter().filter(|field| hot.contains(field)).copied().collect();
        let own = if own.is_empty() { hot } else { &own };
        let mut side = |from: &[FieldId], chance| (random.chance(chance).then(|| *random.pick(from)), random.below(20));
        let (gives, wants) = (side(own, 700_000), side(hot, 250_000));
        let with = (me + 1 + random.index((players - 1).clamp(1, 2))) % players;
        let with = PlayerName::new(&format!("p{with}")).expect("a name");
        Operation::Trade(TradeAction::Offer(with, gives, wants))
    }

    /// Remembers the open offers. The player withdraws its own only if it has more than three.
    pub fn on_offers(&mut self, trades: &[Trade]) {
        let open = trades.iter().filter(|trade| trade.state == TradeState::Open);
        let (to_me, own): (Vec<Trade>, Vec<Trade>) = open.cloned().partition(|trade| trade.offer.with == self.name);
        self.offers = to_me;
        self.offers.extend(own.into_iter().skip(3));
    }

    /// After one offer in three, plans commands that change the offered field, which must invalidate the offer.
    pub fn on_offer_made(&mut self, random: &mut Random, field: FieldId) {
        let verbs: &[Verb] = match random.below(9) {
            0 => &[Verb::Claim, Verb::Abandon],
            1 => &[Verb::Harvest, Verb::Plant],
            2 => &[Verb::Offer],
            _ => &[],
        };
        self.tampering = verbs.iter().map(|verb| command(*verb, field, random)).collect();
    }

    /// Remembers a field that is for sale.
    pub fn on_field_read(&mut self, view: &FieldView) {
        if let Some(price) = view.price.filter(|_| view.owner != Some(self.name)) {
            self.for_sale = Some(Command::Buy { field: view.field, at_most: price, version: Some(view.version) });
        }
    }

    /// Updates the player's beliefs from the outcome of a command.
    pub fn learn(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Registered { .. } => self.registered = true,
            Outcome::Done { deed: Deed::Claimed | Deed::Bought(_), field } if !self.mine.contains(&field.field) => {
                self.mine.push(field.field);
            }
            _ => {}
        }
    }

    fn work(&mut self, random: &mut Random, hot: FieldId, later_verbs: bool) -> Command {
        let field = if self.mine.is_empty() || random.chance(150_000) { hot } else { *random.pick(&self.mine) };
        let verb = match random.below(10) {
            0..4 => Verb::Plant,
            4..8 => Verb::Harvest,
            8 if later_verbs => *random.pick(&[Verb::Tend, Verb::Uproot]),
            8 => Verb::Tend,
            _ if random.chance(500_000) => Verb::Build,
            _ => Verb::Offer,
        };
        command(verb, field, random)
    }
}

/// A random command with this verb. A test checks that the workload draws every verb.
fn command(verb: Verb, field: FieldId, random: &mut Random) -> Command {
    match verb {
        Verb::Claim => Command::Claim { field, character: CharacterId(0) },
        Verb::Plant => Command::Plant { field, crop: CropId(u8::try_from(random.below(2)).unwrap_or(0)) },
        Verb::Build => Command::build(field, BuildingId(0), Acorns(random.below(60))),
        Verb::Offer => Command::Offer { field, price: Some(Acorns(random.below(90))) },
        Verb::Buy => Command::Buy { field, at_most: Acorns(random.below(150)), version: None },
        _ => verb.command(field, &Arguments::default()).expect("the other verbs take no argument"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::Clock;
    use client_proto::Options;

    #[test]
    fn the_workload_issues_every_verb() {
        let mut random = Random::new(7);
        let mut player = Player::new(0, 3, Clock::default(), Options::default(), &mut random);
        let (pools, hot) = ([FieldPool::default()], ["1,2".parse().unwrap()]);
        let mut next = || player.next_operation(&mut random, &pools, &hot, 0, 1, true);
        let done: Vec<Verb> = std::iter::repeat_with(&mut next)
            .take(2_000)
            .filter_map(|operation| if let Operation::Command(command) = operation { command.verb() } else { None })
            .collect();
        let missing: Vec<&Verb> = Verb::ALL.iter().filter(|verb| !done.contains(verb)).collect();
        assert!(missing.is_empty(), "no simulated player will ever {missing:?}");
    }
}
