//! What must hold at the end of an episode, whatever its faults were.
//!
//! | property | rule |
//! |---|---|
//! | one holder | No two accounts have names that look alike, and only the request that has created an account is told that it is new. |
//! | registration | A key creates at most one account, and every repeat that is answered gets that account. |
//! | call | A call's change takes effect once if its outcome says so, and otherwise never. Every repeat reports that outcome. |
//! | login | An identity that has entered an account enters it again, until that login is removed or the account is deleted. |
//! | removal | A removed login returns only if a token from after the removal links it. |
//! | orphan | An account that a first login has created belongs to that login's identity. |
//! | deletion | A deletion ends, and leaves no wallet, land, login or binding. A login that met a fault may leave its intent, and its binding until the next login. |
//! | release | After eleven minutes, a name without an account or a registered lookalike is free, and so is an identity without a player. |

use super::{Answer, Episode, Identity, Request, Shared};
use crate::clock::{Micros, SECOND};
use actions::BindingId;
use gateway_proto::logins::{Entered, First};
use std::collections::{BTreeMap, BTreeSet};
use world::{AccountStatus, FeatureLevel, Outcome, PlayerName, Standing};

/// The names that look alike. The Greek one reserves two ids, because its capital looks like another Latin letter.
pub const LOOKALIKES: [[&str; 2]; 3] = [["Anna", "anna"], ["\u{3bd}\u{3bf}", "vo"], ["\u{3bd}\u{3bf}", "no"]];
/// Longer than any record of an unfinished request is protected.
pub const PAST_EXPIRY: Micros = Micros(11 * 60 * SECOND.0);

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{property}: {what}")]
pub struct Violation {
    /// Its name in the table above.
    pub property: &'static str,
    /// What was found.
    pub what: String,
}

fn require(holds: bool, property: &'static str, what: impl FnOnce() -> String) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation { property, what: what() }) }
}

fn look_alike(one: PlayerName, other: PlayerName) -> bool {
    one != other && LOOKALIKES.iter().any(|pair| pair.contains(&one.as_str()) && pair.contains(&other.as_str()))
}

/// The player whom a login's answer names, whether or not that player may play.
fn player_of(answer: Option<&Answer>) -> Option<PlayerName> {
    match answer? {
        Answer::Entered(Entered::Player { holder: (player, ..), .. }) | Answer::Barred(player) => Some(*player),
        Answer::Entered(_) | Answer::Registered(_) | Answer::Called(_) => None,
    }
}

impl Episode {
    /// Lets everything end, has every identity log in once more, and checks all invariants.
    pub fn check(&mut self) -> Result<(), Violation> {
        self.settle();
        self.shared.lock().check_keys()?;
        self.shared.lock().excuse_superseded_removals();
        self.shared.lock().check_deletions(false)?;

        let identities = self.shared.lock().identities();
        let enter = |identity| (identity, player_of(self.ask(Request::Login(identity, None)).as_ref()));
        let players: BTreeMap<Identity, Option<PlayerName>> = identities.into_iter().map(enter).collect();
        self.shared.lock().check_deletions(true)?;
        self.shared.lock().check_logins(&players)?;
        // An intent that expires while a slow gateway carries it out can leave an account behind, since nothing fences that gateway.
        if !self.has_met_expiry {
            self.shared.lock().check_orphans(&players)?;
        }

        self.run_for(PAST_EXPIRY);
        self.check_release(&players)?;
        self.shared.lock().check_holders()
    }

    fn check_release(&mut self, players: &BTreeMap<Identity, Option<PlayerName>>) -> Result<(), Violation> {
        for name in LOOKALIKES.as_flattened().iter().map(|name| PlayerName::new(name).expect("a name")) {
            let shared = self.shared.lock();
            let is_taken = shared.ledger.accounts().iter().any(|(it, _)| *it == name || look_alike(*it, name));
            let is_free = !is_taken && shared.standing(name).may_play();
            drop(shared);

            // A name that is taken is tried too, in case its lookalike has lost a reservation.
            let answer = self.ask(Request::Register { name, is_tagged: false, key: u64::MAX });
            let is_registered = answer == Some(Answer::Registered(Some(name)));
            require(is_registered || !is_free, "release", || format!("{name}: {answer:?}"))?;
        }

        for (identity, _) in players.iter().filter(|(_, player)| player.is_none()) {
            let answer = self.ask(Request::Login(*identity, Some(First::Register("Ellie", Some("")))));
            let is_new = matches!(answer, Some(Answer::Entered(Entered::Player { is_new: true, .. })));
            require(is_new, "release", || format!("{identity:?} cannot register: {answer:?}"))?;
        }
        Ok(())
    }
}

impl Shared {
    fn standing(&self, player: PlayerName) -> Standing {
        self.ledger.land().access().standing(player)
    }

    fn identities(&self) -> BTreeSet<Identity> {
        let identity = |request: &Request| if let Request::Login(it, _) = request { Some(*it) } else { None };
        self.requests.iter().filter_map(|(request, _)| identity(request)).collect()
    }

    /// The generation that the latest removal of this login from this player has begun; 0 if there was none.
    fn removed_at(&self, player: PlayerName, identity: Identity) -> u64 {
        let removals = self.ledger.standings(self.now).filter(|it| it.0 == player).filter_map(|it| it.1.terms.removal);
        removals.filter(|it| it.covers(identity.id().login())).map(|it| it.generation).max().unwrap_or(0)
    }

    /// Below feature level 7, a removal of logins forgets the identities of the one before, whose bindings may then stay.
    fn excuse_superseded_removals(&mut self) {
        let removals = self.ledger.standings(self.now).filter_map(|(_, standing)| standing.pending_removal());
        let generations: BTreeSet<u64> = removals.map(|removal| removal.generation).collect();
        if self.ledger.level() < FeatureLevel::SEVENTH && generations.len() > 1 {
            self.disturbed = self.identities();
        }
    }

    fn check_holders(&self) -> Result<(), Violation> {
        for &(player, creator) in self.ledger.accounts() {
            let twin = self.ledger.accounts().iter().find(|(other, _)| look_alike(player, *other));
            require(twin.is_none(), "one holder", || format!("{player} looks like {twin:?}"))?;

            let is_told = |answer: &Option<Answer>| match answer {
                Some(Answer::Registered(name)) => *name == Some(player),
                Some(Answer::Entered(Entered::Player { holder, is_new, .. })) => *is_new && holder.0 == player,
                _ => false,
            };
            let stranger = self.requests.iter().find(|(request, answer)| *request != creator && is_told(answer));
            require(stranger.is_none(), "one holder", || format!("{creator:?} has created what {stranger:?} got"))?;
        }
        Ok(())
    }

    fn check_keys(&self) -> Result<(), Violation> {
        for (request, _) in &self.requests {
            let repeats = || self.requests.iter().filter(|it| it.0 == *request).map(|it| it.1.as_ref());
            let last = repeats().next_back().flatten();
            let answers = || format!("{request:?} got {:?}", repeats().collect::<Vec<_>>());

            if let Request::Call(_) = request {
                let effects = self.ledger.effects_of(*request);
                let expected = usize::from(matches!(last, Some(Answer::Called(Outcome::Changed(_)))));
                let is_one_outcome = last.is_some() && repeats().flatten().all(|answer| Some(answer) == last);
                require(effects == expected && is_one_outcome, "call", || format!("{effects} effects; {}", answers()))?;
            } else if let Request::Register { .. } = request {
                let created: Vec<_> = self.ledger.accounts().iter().filter(|it| it.1 == *request).collect();
                // A revocation makes a repeat a new request, and a player who may not play gets no credentials.
                if created.iter().all(|(player, _)| self.standing(*player) == Standing::default()) {
                    let expected = Answer::Registered(created.first().map(|it| it.0));
                    let is_right = created.len() <= 1 && (created.is_empty() || last == Some(&expected));
                    require(is_right, "registration", || format!("{created:?}; {}", answers()))?;
                }
            }
        }
        Ok(())
    }

    fn check_logins(&self, players: &BTreeMap<Identity, Option<PlayerName>>) -> Result<(), Violation> {
        for (request, answer) in &self.requests {
            let (&Request::Login(identity, _), Some(Answer::Entered(Entered::Player { holder, .. }))) =
                (request, answer)
            else {
                continue;
            };
            let (player, _, generation) = *holder;
            let (standing, removed_at) = (self.standing(player), self.removed_at(player, identity));
            if generation < removed_at {
                continue;
            }

            let is_gone = standing.status.is_deleted() && !standing.terms.keeps_ban;
            let now = players[&identity];
            require(is_gone || now == Some(player), "login", || format!("{identity:?} had {player}, now {now:?}"))?;

            let links_again = |(request, _): &(Request, _)| matches!(*request, Request::Login(it, Some(First::Link(to, token))) if (it, to) == (identity, player) && token >= removed_at);
            let is_allowed = removed_at == 0 || self.requests.iter().any(links_again);
            require(is_allowed, "removal", || format!("{identity:?} enters {player} after its removal"))?;
        }
        Ok(())
    }

    fn check_orphans(&self, players: &BTreeMap<Identity, Option<PlayerName>>) -> Result<(), Violation> {
        self.ledger.accounts().iter().try_for_each(|&(player, creator)| {
            let Request::Login(identity, _) = creator else { return Ok(()) };
            let has_ended = self.standing(player).status.is_deleted() || self.removed_at(player, identity) > 0;
            let now = players[&identity];
            require(has_ended || now == Some(player), "orphan", || format!("{identity:?} made {player}, has {now:?}"))
        })
    }

    fn check_deletions(&self, is_after_logins: bool) -> Result<(), Violation> {
        let land = self.ledger.land();
        let standings: BTreeMap<PlayerName, Standing> = self.ledger.standings(self.now).collect();
        for (player, standing) in standings {
            let has_ended = standing.status != AccountStatus::Deleting && standing.pending_removal().is_none();
            require(has_ended, "deletion", || format!("the cleanup of {player} does not end: {standing:?}"))?;
            if standing.status != AccountStatus::Deleted {
                continue;
            }

            let rest =
                (land.player(&player), land.parts().ownership.chunks_of(&player), land.accounts().links(&player));
            require(matches!(rest, (None, [], [])), "deletion", || format!("{player} still has {rest:?}"))?;

            // An identity's binding and its intent have the same login id.
            let is_excused = |id: BindingId| {
                self.disturbed.iter().any(|it| it.id().login() == id.login() && !(is_after_logins && it.id() == id))
            };
            let mut bindings = self.ledger.bindings().filter(|(id, _)| matches!(id, BindingId::Identity(_)));
            let left = bindings.find(|(id, binding)| binding.player == player && !is_excused(*id));
            require(left.is_none() || standing.terms.keeps_ban, "deletion", || format!("{left:?} is left"))?;
        }
        Ok(())
    }
}
