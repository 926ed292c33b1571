//! Chooses a player's next action from its group's intents and the land that it owns.

use super::rng::Rng;
use super::{Action, Intent, PRICE, Player, Population, Request, Target, home};
use crate::profile::ActionKind;
use client::Read;
use wire::{Level, Sla};
use world::{BuildingId, CharacterId, Command, FieldId, Rect};

/// The number of neighbours that a visitor chooses from.
const NEIGHBOURS: u32 = 8;
/// A farming player with nothing else to do builds once in this many times.
const BUILDS: u32 = 4;
/// A player on the market who holds no field claims one, which costs nothing, once in this many times.
const CLAIMS: u32 = 4;

impl Population {
    /// The action of a player whose turn has come, `now_ms` milliseconds into the run.
    pub fn act(&mut self, player: u32, now_ms: u32) -> Action {
        let me = &mut self.players[player as usize];
        let steps = me.steps;
        me.steps = me.steps.wrapping_add(1);
        let entered = me.entered;
        if let Some(fresh) = &mut self.fresh {
            let field = fresh.next(self.per_chunk);
            let request = Request::Command(Command::Claim { field, character: self.character(steps) });
            return Action { kind: ActionKind::Claim, request, target: Target::Fresh { field } };
        }
        if self.enter && !entered {
            return Action {
                kind: ActionKind::Enter,
                request: Request::Command(Command::Register),
                target: Target::Nothing,
            };
        }
        let mut rng = Rng::new(self.seed, self.number(player), steps);
        let behaviour = &self.groups[self.group(player)];
        if self.enter && !behaviour.settled && steps <= 1 {
            return self.view(ActionKind::Visit, player);
        }
        match behaviour.intent(now_ms, &mut rng) {
            Intent::Claim => self.claim(player, &mut rng),
            Intent::Farm => self.farm(player, now_ms, &mut rng),
            Intent::Look => self.look(player, &mut rng),
            Intent::Visit => {
                let whose = self.neighbour(player, &mut rng);
                self.view(ActionKind::Visit, whose)
            }
            Intent::Watch => {
                let whose = self.neighbour(player, &mut rng);
                self.view(ActionKind::Watch, whose)
            }
            Intent::Abandon => self.abandon(player, &mut rng),
            Intent::Contest => self.contest(player, &mut rng),
            Intent::Market => self.market(player, &mut rng),
        }
    }

    /// Claims a field of the player's own home; visits a neighbour if the player has enough land, or no field is left.
    fn claim(&mut self, player: u32, rng: &mut Rng) -> Action {
        let home = self.home(player);
        let (terrain, land) = (self.terrain, self.land);
        let character = self.character(self.players[player as usize].steps);
        let me = &mut self.players[player as usize];
        while me.owned.count_ones() < land && me.owned | me.given_up != u64::MAX {
            let bit = one_of(!(me.owned | me.given_up), rng);
            let field = home.field(bit);
            if terrain.at(field).claimable() {
                let request = Request::Command(Command::Claim { field, character });
                return Action { kind: ActionKind::Claim, request, target: Target::Own { bit } };
            }
            me.given_up |= 1 << bit;
        }
        let whose = self.neighbour(player, rng);
        self.view(ActionKind::Visit, whose)
    }

    fn farm(&mut self, player: u32, now_ms: u32, rng: &mut Rng) -> Action {
        let home = self.home(player);
        let me = self.players[player as usize];
        let on = |kind, bit, command: fn(FieldId) -> Command| Action {
            kind,
            request: Request::Command(command(home.field(bit))),
            target: Target::Own { bit },
        };
        if me.owned == 0 {
            return self.claim(player, rng);
        }
        if me.sown != 0 && now_ms >= me.ripe_ms {
            return on(ActionKind::Harvest, one_of(me.sown, rng), |field| Command::Harvest { field });
        }
        if me.owned & !me.sown != 0 {
            let bit = one_of(me.owned & !me.sown, rng);
            let (field, terrain) = (home.field(bit), self.terrain.at(home.field(bit)));
            if let Some((_, crop, _)) = self.crops.iter().find(|(on, ..)| *on == terrain) {
                let request = Request::Command(Command::Plant { field, crop: *crop });
                return Action { kind: ActionKind::Plant, request, target: Target::Own { bit } };
            }
        }
        if me.sown & !me.tended != 0 && rng.below(BUILDS) > 0 {
            return on(ActionKind::Tend, one_of(me.sown & !me.tended, rng), |field| Command::Tend { field });
        }
        if !self.buildings.is_empty() {
            let (bit, building) = (
                one_of(me.owned, rng),
                rng.below(u32::try_from(self.buildings.len()).expect("a rule book has at most 64")),
            );
            let costs = self.buildings[building as usize];
            let building = BuildingId(u8::try_from(building).expect("a rule book has at most 64"));
            let request = Request::Command(Command::build(home.field(bit), building, costs));
            return Action { kind: ActionKind::Build, request, target: Target::Own { bit } };
        }
        self.look(player, rng)
    }

    fn look(&mut self, player: u32, rng: &mut Rng) -> Action {
        let home = self.home(player);
        let me = self.players[player as usize];
        if me.owned == 0 {
            return self.claim(player, rng);
        }
        let bit = one_of(me.owned, rng);
        let request = self.read(Read::Field(home.field(bit)), self.reads.look);
        Action { kind: ActionKind::Look, request, target: Target::Own { bit } }
    }

    fn abandon(&mut self, player: u32, rng: &mut Rng) -> Action {
        let home = self.home(player);
        let me = self.players[player as usize];
        if me.owned == 0 {
            return self.claim(player, rng);
        }
        let bit = one_of(me.owned, rng);
        // From now on it is uncertain whether the player still owns the field.
        self.players[player as usize].given_up |= 1 << bit;
        let request = Request::Command(Command::Abandon { field: home.field(bit) });
        Action { kind: ActionKind::Abandon, request, target: Target::Own { bit } }
    }

    /// Claims a contested field, or gives back the one that the player holds.
    fn contest(&mut self, player: u32, rng: &mut Rng) -> Action {
        let me = self.players[player as usize];
        if let Some(place) = me.held.checked_sub(1) {
            let request = Request::Command(Command::Abandon { field: self.contested[usize::from(place)] });
            return Action { kind: ActionKind::Abandon, request, target: Target::Contested { place } };
        }
        let place = self.wanted(rng);
        let (field, character) = (self.contested[usize::from(place)], self.character(me.steps));
        let request = Request::Command(Command::Claim { field, character });
        Action { kind: ActionKind::Claim, request, target: Target::Contested { place } }
    }

    /// Sells the contested field that the player holds, or else buys or claims one.
    fn market(&mut self, player: u32, rng: &mut Rng) -> Action {
        if let Some(place) = self.players[player as usize].held.checked_sub(1) {
            let request =
                Request::Command(Command::Offer { field: self.contested[usize::from(place)], price: Some(PRICE) });
            return Action { kind: ActionKind::Offer, request, target: Target::Contested { place } };
        }
        if rng.below(CLAIMS) == 0 {
            return self.contest(player, rng);
        }
        let place = self.wanted(rng);
        let request =
            Request::Command(Command::Buy { field: self.contested[usize::from(place)], at_most: PRICE, version: None });
        Action { kind: ActionKind::Buy, request, target: Target::Contested { place } }
    }

    /// One of the contested fields.
    fn wanted(&self, rng: &mut Rng) -> u16 {
        let fields = u32::try_from(self.contested.len()).expect("at most 65,535");
        u16::try_from(rng.below(fields)).expect("below a number of 16 bits")
    }

    /// The character that will live on the next field: each in turn.
    fn character(&self, steps: u32) -> CharacterId {
        let nth = steps % u32::from(self.characters.max(1));
        CharacterId(u8::try_from(nth).expect("below a number of 8 bits"))
    }

    /// A player who lives nearby, or the player itself if there is no other.
    fn neighbour(&self, player: u32, rng: &mut Rng) -> u32 {
        (player + 1 + rng.below(NEIGHBOURS)) % self.count()
    }

    /// The SLA that `read` is under, if any.
    pub fn sla_of(&self, read: Read) -> Option<&Sla> {
        self.reads.sla.as_ref().filter(|_| matches!(read, Read::Field(_) | Read::View(_)))
    }

    /// Under an SLA the level is not known in advance, so the player expects no more than an eventual answer.
    fn read(&self, read: Read, level: Level) -> Request {
        Request::Read(read, if self.sla_of(read).is_some() { Level::Eventual } else { level })
    }

    fn view(&mut self, kind: ActionKind, whose: u32) -> Action {
        let home = self.home(whose);
        let Player { owned, given_up, steps, .. } = self.players[whose as usize];
        let read: fn(Rect) -> Read = if kind == ActionKind::Watch { Read::Watch } else { Read::View };
        let side = if kind == ActionKind::Watch { home::SIDE } else { self.reads.view };
        let request = self.read(read(home.view(side)), self.reads.visit);
        Action { kind, request, target: Target::Home { whose, owned: owned & !given_up, steps } }
    }
}

/// Chooses one of the set bits; at least one must be set.
fn one_of(bits: u64, rng: &mut Rng) -> u32 {
    let mut nth = rng.below(bits.count_ones());
    let mut bits = bits;
    while nth > 0 {
        bits &= bits - 1;
        nth -= 1;
    }
    bits.trailing_zeros()
}
