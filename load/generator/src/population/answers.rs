//! Updates a player's state from an answer, and detects answers that contradict that state.
//!
//! A player knows what it owns: no other player claims fields in its home, and it does one thing at a time. So every answer about that land
//! is definitely right or wrong, whatever failed in the meantime. A command that was never answered may still have been applied: its field
//! is left alone from then on, and no longer checked.

use super::home::Home;
use super::rng::mix;
use super::{Action, Behaviour, Intent, KEPT, PRICE, Population, Request, Target};
use crate::profile::ActionKind;
use client::Success;
use wire::Level;
use world::{Command, Deed, FieldId, FieldView, Outcome, PlayerName, Rect, Rejection, Verb};

/// An answer that contradicts what the generator knows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Violation(pub String);

/// Returns an error that quotes the wrong answer.
macro_rules! wrong {
    ($($words:tt)*) => { return Err(Violation(format!($($words)*))) };
}

/// The outcome of an action, for reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The command was applied, or the read was answered.
    Done,
    /// The rules of the game rejected the command.
    Rejected,
}

impl Population {
    /// Checks the answer to an action of `player`, and updates the player's state.
    pub fn on_answer(
        &mut self,
        player: u32,
        action: &Action,
        success: &Success,
        now_ms: u32,
    ) -> Result<Verdict, Violation> {
        match (action.request.clone(), success) {
            (Request::Command(command), Success::Command { outcome, .. }) => {
                self.on_command_outcome(player, action, &command, outcome, now_ms)
            }
            (Request::Read(_, level), Success::Field { field, .. }) => self.check_field(player, action, level, field),
            (
                Request::Read(client::Read::View(rect) | client::Read::Watch(rect), level),
                Success::View { fields, .. },
            ) => self.check_view(player, action, level, rect, &fields.unpack()),
            (request, other) => wrong!("{} asked {request:?} and got {other:?}", self.name(player)),
        }
    }

    /// Records that the player got no answer. If the command may have been applied all the same, the field's owner is unknown.
    pub fn unanswered(&mut self, player: u32, action: &Action, maybe_applied: bool) {
        let me = &mut self.players[player as usize];
        match action.target {
            Target::Own { bit } if maybe_applied => me.give_up(bit),
            // The player still owns the field.
            Target::Own { bit } if action.kind == ActionKind::Abandon => me.given_up &= !(1 << bit),
            // The next player to claim the field learns who owns it; this player goes on as if it had never had it.
            Target::Contested { .. } if maybe_applied => (me.held, me.unsure) = (0, true),
            _ => {}
        }
    }

    fn on_command_outcome(
        &mut self,
        player: u32,
        action: &Action,
        command: &Command,
        outcome: &Outcome,
        now_ms: u32,
    ) -> Result<Verdict, Violation> {
        let name = self.name(player);
        match outcome {
            Outcome::Registered { player: view, .. } => {
                if action.kind != ActionKind::Enter || view.name != name {
                    wrong!("{name} asked for {command:?} and got {outcome:?}");
                }
                self.players[player as usize].entered = true;
                self.entered_with(self.group(player), view.acorns.0);
                Ok(Verdict::Done)
            }
            Outcome::Done { deed, field } => {
                let owner = if action.kind == ActionKind::Abandon { None } else { Some(name) };
                if verb_of(action.kind) != Some(deed.verb())
                    || Some(field.field) != command.field()
                    || field.owner != owner
                    || matches!(deed, Deed::Bought(price) if *price != PRICE)
                {
                    wrong!("{name} asked for {command:?} and got {outcome:?}");
                }
                self.on_applied(player, action, field, now_ms)?;
                Ok(Verdict::Done)
            }
            Outcome::Rejected(rejection) => {
                self.rejected(player, action, &name, *rejection)?;
                Ok(Verdict::Rejected)
            }
            _ => {
                wrong!("{name} asked for {command:?} and got {outcome:?}")
            }
        }
    }

    fn on_applied(&mut self, player: u32, action: &Action, field: &FieldView, now_ms: u32) -> Result<(), Violation> {
        let ripens = self.crops.iter().find(|(on, ..)| *on == field.terrain).map_or(0, |(.., ms)| *ms);
        let name = self.name(player);
        let me = &mut self.players[player as usize];
        match action.target {
            Target::Own { bit } => {
                let mask = 1 << bit;
                match action.kind {
                    ActionKind::Claim if me.owned & mask != 0 => {
                        wrong!("{name} claimed {field:?}, which it had already")
                    }
                    ActionKind::Claim => me.owned |= mask,
                    ActionKind::Abandon => {
                        me.forget(bit);
                        me.given_up &= !mask;
                    }
                    ActionKind::Plant => {
                        me.sown |= mask;
                        me.tended &= !mask;
                        me.ripe_ms = now_ms.saturating_add(ripens);
                    }
                    ActionKind::Tend => me.tended |= mask,
                    ActionKind::Harvest => {
                        me.sown &= !mask;
                        me.tended &= !mask;
                    }
                    _ => {}
                }
            }
            Target::Contested { place } => match action.kind {
                ActionKind::Claim | ActionKind::Buy => me.held = place + 1,
                // Anybody may buy it from now on.
                ActionKind::Offer => me.unsure = true,
                _ => me.held = 0,
            },
            Target::Fresh { field } => self.keep(field, player),
            Target::Nothing | Target::Home { .. } => {}
        }
        Ok(())
    }

    /// Keeps a sample of the fresh fields that were claimed, in which each is equally likely to be (Vitter's algorithm R).
    fn keep(&mut self, field: FieldId, player: u32) {
        self.claimed_fresh += 1;
        if self.kept.len() < KEPT {
            self.kept.push((field, player));
            return;
        }
        let place = mix(self.seed ^ self.claimed_fresh) % self.claimed_fresh;
        if let Some(kept) = usize::try_from(place).ok().and_then(|place| self.kept.get_mut(place)) {
            *kept = (field, player);
        }
    }

    fn rejected(&mut self, player: u32, action: &Action, name: &PlayerName, why: Rejection) -> Result<(), Violation> {
        let known = |owner: &PlayerName| self.plays(owner) || owner == name;
        let me = &self.players[player as usize];
        let Target::Own { bit } = action.target else {
            let possible = match (action.target, why) {
                // The run's other players want the field too; the check of its history at the end shows whether they can have owned it.
                (Target::Contested { .. }, Rejection::AlreadyOwned { owner, .. }) => owner != *name || me.unsure,
                (Target::Contested { .. }, Rejection::TooManyInChunk { .. } | Rejection::NoCamp { .. }) => true,
                (Target::Contested { .. }, Rejection::NotOwner { .. }) => me.unsure,
                (
                    Target::Contested { .. },
                    Rejection::NotForSale { .. }
                    | Rejection::TooFewAcorns { .. }
                    | Rejection::TooManyErrands { .. }
                    | Rejection::StartingAcorns { .. },
                ) => action.kind == ActionKind::Buy,
                (Target::Fresh { .. }, Rejection::AlreadyOwned { owner, .. }) => !known(&owner),
                _ => false,
            };
            if !possible {
                wrong!("{name} did {action:?} and got: {why}");
            }
            let me = &mut self.players[player as usize];
            match (action.target, why) {
                (Target::Contested { place }, Rejection::AlreadyOwned { owner, .. }) if owner == *name => {
                    me.held = place + 1;
                }
                (Target::Contested { .. }, Rejection::NotOwner { .. }) => me.held = 0,
                _ => {}
            }
            return Ok(());
        };
        let mask = 1_u64 << bit;
        let (owned, sown) = (me.owned & mask != 0, me.sown & mask != 0);
        let possible = match why {
            Rejection::AlreadyOwned { owner, .. } => !owned && !known(&owner),
            Rejection::TooManyInChunk { .. } | Rejection::NoCamp { .. } => action.kind == ActionKind::Claim,
            Rejection::AlreadyPlanted { .. } => sown,
            Rejection::NothingPlanted { .. } => !sown,
            Rejection::NotRipe { .. } => action.kind == ActionKind::Harvest && sown,
            Rejection::AlreadyTended { .. } => me.tended & mask != 0,
            Rejection::Ripe { .. } => action.kind == ActionKind::Tend && sown,
            Rejection::AlreadyBuilt { .. } | Rejection::Locked { .. } | Rejection::TooFewAcorns { .. } => {
                action.kind == ActionKind::Build
            }
            _ => false,
        };
        if !possible {
            wrong!("{name} did {action:?} and got: {why}");
        }
        let me = &mut self.players[player as usize];
        match why {
            Rejection::AlreadyOwned { .. } | Rejection::TooManyInChunk { .. } | Rejection::NoCamp { .. } => {
                me.give_up(bit);
            }
            // The crop is too ripe to be tended, so there is nothing left to tend.
            Rejection::Ripe { .. } => me.tended |= mask,
            _ => {}
        }
        Ok(())
    }

    fn check_field(&self, player: u32, action: &Action, level: Level, field: &FieldView) -> Result<Verdict, Violation> {
        let name = self.name(player);
        let Target::Own { bit } = action.target else {
            wrong!("{name} did {action:?} and was shown {field:?}");
        };
        let mask = 1_u64 << bit;
        let me = &self.players[player as usize];
        // The player has done nothing else in the meantime, and a session shows its own player's writes.
        if matches!(level, Level::Strong | Level::Session)
            && me.given_up & mask == 0
            && (me.owned & mask != 0) != (field.owner == Some(name))
        {
            wrong!("{name} {} {}, and a {level} read shows {field:?}", owns(me.owned & mask != 0), field.field);
        }
        self.check_owner(field, player)?;
        Ok(Verdict::Done)
    }

    fn check_view(
        &self,
        player: u32,
        action: &Action,
        level: Level,
        rect: Rect,
        fields: &[FieldView],
    ) -> Result<Verdict, Violation> {
        let name = self.name(player);
        let mut last = None;
        for field in fields {
            if !rect.contains(field.field) || last.is_some_and(|last| last >= field.field) {
                wrong!("{name} viewed {rect:?} and was shown {field:?} behind {last:?}");
            }
            last = Some(field.field);
            self.check_any_owner(field)?;
        }
        let Target::Home { whose, owned, steps } = action.target else {
            wrong!("{name} did {action:?} and was shown a view");
        };
        // The owner may have abandoned one field and claimed another in the meantime; then a correct view may show neither. A single step
        // cannot do both.
        let other = &self.players[whose as usize];
        if level != Level::Strong || other.steps.wrapping_sub(steps) > 1 {
            return Ok(Verdict::Done);
        }
        let lasting = owned & other.owned & !other.given_up;
        let Some(home) = other.home.checked_sub(1).map(Home::unpack) else {
            wrong!("{name} viewed the home of a player who has none");
        };
        let owner = self.name(whose);
        let shown = fields.iter().filter(|field| field.owner == Some(owner)).filter_map(|field| home.bit(field.field));
        let shown = shown.fold(0_u64, |bits, bit| bits | 1 << bit);
        if let Some(missing) = (0..64).find(|bit| lasting & !shown & 1 << bit != 0) {
            wrong!("{owner} owns {}, and a {level} view for {name} does not show it", home.field(missing));
        }
        Ok(Verdict::Done)
    }

    /// Checks that no player of this run owns a field that is neither in its home, nor contested, nor fresh.
    fn check_any_owner(&self, field: &FieldView) -> Result<(), Violation> {
        let owner = field.owner.as_ref().and_then(|owner| self.names.player(owner));
        match owner.and_then(|number| self.local(number)) {
            Some(owner) => self.check_owner(field, owner),
            None => Ok(()),
        }
    }

    /// Checks that a field owned by a player of this run is in the home of `player`, or contested.
    fn check_owner(&self, field: &FieldView, player: u32) -> Result<(), Violation> {
        let Some(number) = field.owner.as_ref().and_then(|owner| self.names.player(owner)) else { return Ok(()) };
        let Some(owner) = self.local(number) else { return Ok(()) };
        let home = self.players[owner as usize].home.checked_sub(1).map(Home::unpack);
        let there = home.is_some_and(|home| home.bit(field.field).is_some());
        if (owner == player && there) || self.contested.binary_search(&field.field).is_ok() {
            return Ok(());
        }
        Err(Violation(format!("{} is shown as the owner of {}, which it never claimed", self.name(owner), field.field)))
    }

    /// The players who only buy and sell, and the acorns that they were granted together: their sum must not change. `None` if there
    /// are no such players.
    pub fn traders(&self) -> Option<(Vec<PlayerName>, u64)> {
        let farms = |group: &Behaviour| group.includes(Intent::Farm);
        let trades = |group: &Behaviour| group.includes(Intent::Market);
        if !self.groups.iter().any(trades) || self.groups.iter().any(|group| farms(group) && trades(group)) {
            return None;
        }
        let traders = || self.groups.iter().zip(&self.granted).filter(|(group, _)| trades(group));
        let players = traders().flat_map(|(group, _)| group.players.clone());
        let entered = players.filter(|player| self.players[*player as usize].entered);
        Some((entered.map(|player| self.name(player)).collect(), traders().map(|(_, granted)| granted).sum()))
    }

    /// A sample of the fields whose claims were acknowledged, to be read again at the end.
    pub fn sample(&self, most: usize) -> Vec<(FieldId, PlayerName)> {
        let has_land = |player: &&super::Player| player.owned & !player.given_up != 0;
        let owners = self.players.iter().filter(has_land).count();
        let step = (owners / most.max(1)).max(1);
        let owners = (0_u32..).zip(&self.players).filter(|(_, player)| has_land(player));
        let homes = owners.step_by(step).filter_map(|(nth, player)| {
            let home = Home::unpack(player.home.checked_sub(1)?);
            Some((home.field((player.owned & !player.given_up).trailing_zeros()), self.name(nth)))
        });
        let fresh = self.kept.iter().map(|(field, player)| (*field, self.name(*player)));
        homes.chain(fresh).take(most).collect()
    }
}

impl super::Player {
    fn forget(&mut self, bit: u32) {
        let mask = !(1 << bit);
        self.owned &= mask;
        self.sown &= mask;
        self.tended &= mask;
    }

    fn give_up(&mut self, bit: u32) {
        self.forget(bit);
        self.given_up |= 1 << bit;
    }
}

fn owns(owned: bool) -> &'static str {
    if owned { "owns" } else { "does not own" }
}

fn verb_of(kind: ActionKind) -> Option<Verb> {
    Some(match kind {
        ActionKind::Claim => Verb::Claim,
        ActionKind::Plant => Verb::Plant,
        ActionKind::Tend => Verb::Tend,
        ActionKind::Harvest => Verb::Harvest,
        ActionKind::Build => Verb::Build,
        ActionKind::Abandon => Verb::Abandon,
        ActionKind::Offer => Verb::Offer,
        ActionKind::Buy => Verb::Buy,
        _ => return None,
    })
}
