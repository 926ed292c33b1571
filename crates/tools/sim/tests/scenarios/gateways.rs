//! The gateway's protocols of several writes: a death at every step, the races that the seeds have found, and sabotage.

use actions::{AccessChange, Action, BindingId};
use gateway_proto::logins::{Entered, First};
use sim::clock::{MS, Micros, SECOND};
use sim::gateways::{self, Answer, Episode, Fate, Faults, Identity, Request, Step};
use sim::stats::Stats;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use world::{FeatureLevel, PlayerName};

const ID: Identity = Identity(1);
const NO_LAG: Micros = Micros(0);

fn name(text: &str) -> PlayerName {
    text.parse().expect("a name")
}

fn register(text: &str, key: u64) -> Request {
    Request::Register { name: name(text), is_tagged: false, key }
}

fn first_login(text: &'static str) -> Request {
    Request::Login(ID, Some(First::Register(text, None)))
}

fn link(generation: u64) -> Request {
    Request::Login(ID, Some(First::Link(name("Anna"), generation)))
}

/// A world in which these requests have been served.
fn after(requests: &[Request]) -> Episode {
    let mut episode = Episode::new(1, FeatureLevel::NEWEST, false);
    for request in requests {
        episode.ask(*request);
    }
    episode
}

/// Every action that `matches` meets `fate`.
fn at(matches: fn(&Action) -> bool, fate: Fate) -> Faults {
    Box::new(move |step| if step.action().is_some_and(matches) { fate } else { Fate::PROMPT })
}

fn is_identity_unbind(action: &Action) -> bool {
    matches!(action, Action::Unbind(id, _) if *id == ID.id())
}

fn enters(episode: &mut Episode, request: Request) -> Option<PlayerName> {
    let Some(Answer::Entered(Entered::Player { holder, .. })) = episode.ask(request) else { return None };
    Some(holder.0)
}

/// Gives each step of `request` each fate in turn, without and with a `rival` that begins 20 ms after it. Returns the number of steps.
fn fail_at_every_step(prepare: impl Fn() -> Episode, request: Request, rival: Request) -> usize {
    let arrivals = [None, Some(MS), Some(8 * SECOND)];
    let fates = arrivals.into_iter().flat_map(|at| [Fate::Death(at), Fate::Unknown(at)]);
    let fates: Vec<Fate> = fates.chain([Fate::Refused, Fate::Served(8 * SECOND)]).collect();
    for nth in 0.. {
        for (&fate, has_rival) in fates.iter().flat_map(|fate| [(fate, false), (fate, true)]) {
            let (mut episode, steps) = (prepare(), Arc::new(AtomicUsize::new(0)));
            let counted = steps.clone();
            let faults =
                move |_: Step<'_>| if counted.fetch_add(1, Ordering::Relaxed) == nth { fate } else { Fate::PROMPT };
            episode.start(request, NO_LAG, Box::new(faults));
            if has_rival {
                episode.run_for(20 * MS);
                episode.ask(rival);
            }

            assert_eq!(episode.check(), Ok(()), "{fate:?} at step {nth} of {request:?}, rival: {has_rival}");
            if steps.load(Ordering::Relaxed) <= nth {
                return nth;
            }
        }
    }
    unreachable!("a request has few steps")
}

#[test]
fn registration_that_fails_at_any_step_keeps_the_invariants() {
    assert!(fail_at_every_step(|| after(&[]), register("Anna", 1), register("anna", 2)) >= 4);
    let tagged = Request::Register { name: name("Anna"), is_tagged: true, key: 1 };
    assert!(fail_at_every_step(|| after(&[]), tagged, tagged) >= 6);
}

/// Two first logins of one identity left an account that nobody can enter in widgrensit/asobi#241.
#[test]
fn first_login_that_fails_at_any_step_keeps_the_invariants() {
    assert!(fail_at_every_step(|| after(&[]), first_login("Anna"), first_login("Sid")) >= 10);
    assert!(fail_at_every_step(|| after(&[register("Anna", 1)]), link(0), first_login("Sid")) >= 10);
}

#[test]
fn cleanup_that_fails_at_any_step_keeps_the_invariants() {
    let anna = name("Anna");
    let (ban, delete) = (AccessChange::Ban(anna), AccessChange::Delete(anna));
    for changes in [&[delete][..], &[ban, delete], &[AccessChange::Unlink(anna, None)]] {
        let prepare = || {
            let mut episode = after(&[first_login("Anna")]);
            assert!(changes.iter().all(|change| episode.change_access(*change).is_some()));
            episode
        };
        assert!(fail_at_every_step(prepare, Request::Cleanup, first_login("Sid")) >= 6);
    }
}

#[test]
fn call_that_meets_a_conflict_and_fails_at_any_step_takes_effect_once() {
    let prepare = || {
        let mut episode = after(&[]);
        episode.start(Request::Call(1), NO_LAG, Box::new(|_| Fate::PROMPT));
        episode
    };
    assert!(fail_at_every_step(prepare, Request::Call(2), Request::Call(2)) >= 5);
}

#[test]
fn late_unbind_of_a_removed_login_spares_its_new_link() {
    let mut episode = after(&[first_login("Anna")]);
    let generation = episode.change_access(AccessChange::Unlink(name("Anna"), None)).unwrap().generation;
    episode.start(Request::Cleanup, NO_LAG, at(is_identity_unbind, Fate::Death(Some(SECOND))));
    episode.run_for(100 * MS);

    assert_eq!(enters(&mut episode, link(generation)), Some(name("Anna")));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn refused_login_keeps_the_intent_that_another_login_is_carrying_out() {
    let is_enrol = |action: &Action| matches!(action, Action::Enrol(..));
    let (slow, refused) = (Fate::Served(SECOND), Fate::Refused);
    // Either the login that has proposed the intent is refused, or the one that has found it.
    for (proposer, finder) in [(slow, refused), (refused, slow)] {
        let mut episode = after(&[]);
        episode.start(first_login("Anna"), NO_LAG, at(is_enrol, proposer));
        episode.run_for(MS);
        episode.start(first_login("Anna"), NO_LAG, at(is_enrol, finder));
        episode.run_for(100 * MS);

        episode.ask(first_login("Sid"));
        assert_eq!(episode.check(), Ok(()), "{proposer:?}");
    }
}

#[test]
fn two_logins_that_find_an_abandoned_intent_make_one_account() {
    let mut episode = after(&[]);
    let is_enrol = |action: &Action| matches!(action, Action::Enrol(..));
    episode.start(first_login("Anna"), NO_LAG, at(is_enrol, Fate::Death(None)));
    episode.run_for(660 * SECOND);

    // The second login has found the old intent too, but the first one drops it.
    episode.start(first_login("Sid"), NO_LAG, at(is_enrol, Fate::Served(SECOND)));
    episode.start(first_login("Manny"), NO_LAG, at(|it| matches!(it, Action::Rebind(..)), Fate::Served(100 * MS)));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn first_login_that_loses_its_identity_does_not_call_the_winners_account_new() {
    let mut episode = after(&[]);
    episode.run_for(MS);
    episode.change_access(AccessChange::Delete(name("Anna")));
    // Only this gateway has yet to learn of the deletion, so the other one rejects the intent that this one carries out.
    episode.start(first_login("Anna"), 4 * SECOND, at(|it| matches!(it, Action::Enrol(..)), Fate::Served(SECOND)));
    episode.run_for(100 * MS);

    assert_eq!(enters(&mut episode, first_login("Sid")), Some(name("Sid")));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn first_login_whose_account_is_deleted_at_once_does_not_call_the_next_account_new() {
    let mut episode = after(&[]);
    episode.start(first_login("Anna"), NO_LAG, at(|it| matches!(it, Action::Unbind(..)), Fate::Served(8 * SECOND)));
    episode.run_for(100 * MS);
    episode.change_access(AccessChange::Delete(name("Anna")));
    episode.ask(Request::Cleanup);

    assert_eq!(enters(&mut episode, first_login("Sid")), Some(name("Sid")));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn first_login_that_binds_during_a_deletion_leaves_no_binding() {
    let mut episode = after(&[]);
    let is_bind = |action: &Action| matches!(action, Action::Bind(id, _) if *id == ID.id());
    episode.start(first_login("Anna"), NO_LAG, at(is_bind, Fate::Served(6 * SECOND)));
    episode.run_for(100 * MS);

    episode.change_access(AccessChange::Delete(name("Anna")));
    episode.start(Request::Cleanup, NO_LAG, at(|it| matches!(it, Action::Unlink(..)), Fate::Served(2 * SECOND)));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn removal_that_supersedes_an_interrupted_one_unbinds_the_logins_of_both() {
    let mut episode = after(&[first_login("Anna")]);
    episode.change_access(AccessChange::Unlink(name("Anna"), None));
    episode.start(Request::Cleanup, NO_LAG, at(is_identity_unbind, Fate::Death(None)));
    episode.run_for(100 * MS);

    episode.change_access(AccessChange::Unlink(name("Anna"), None));
    episode.change_access(AccessChange::Delete(name("Anna")));
    assert_eq!(episode.check(), Ok(()));
}

#[test]
fn failed_reservation_spares_the_ids_of_a_later_registration_of_its_name() {
    // The Greek name takes two ids, one for each Latin lookalike. Which comes second depends on their hashes.
    for blocker in ["vo", "no"] {
        let mut episode = after(&[]);
        let is_register = |step: Step<'_>| matches!(step, Step::Write(_)) && step.action().is_none();
        let dies = move |step: Step<'_>| if is_register(step) { Fate::Death(None) } else { Fate::PROMPT };
        episode.start(register(blocker, 1), NO_LAG, Box::new(dies));
        episode.run_for(599 * SECOND);

        let slow_undo = at(|action| matches!(action, Action::Unbind(..)), Fate::Served(5 * SECOND));
        episode.start(register("\u{3bd}\u{3bf}", 2), NO_LAG, slow_undo);
        episode.run_for(2 * SECOND);
        episode.ask(register("\u{3bd}\u{3bf}", 3));
        assert_eq!(episode.check(), Ok(()), "{blocker}");
    }
}

#[test]
fn sabotaged_step_breaks_its_invariant() {
    let broken = |mut episode: Episode, request, matches| {
        episode.start(request, NO_LAG, at(matches, Fate::Sabotaged));
        episode.run_for(10 * SECOND);
        episode.check().unwrap_err().property
    };

    let is_reservation: fn(&Action) -> bool = |action| matches!(action, Action::Bind(BindingId::Name(_), _));
    assert_eq!(broken(after(&[register("\u{3bd}\u{3bf}", 1)]), register("no", 2), is_reservation), "one holder");

    let mut deleting = after(&[first_login("Anna")]);
    deleting.change_access(AccessChange::Delete(name("Anna")));
    assert_eq!(broken(deleting, Request::Cleanup, is_identity_unbind), "deletion");
}

#[test]
fn episodes_of_a_hundred_seeds_keep_the_invariants() {
    let mut stats = Stats::default();
    for seed in 0..100 {
        let (more, broken) = gateways::run(seed);
        assert_eq!(broken.map(|(violation, _)| violation), None, "seed {seed}");
        stats = stats.plus(&more);
    }
    assert!(stats.killed_gateways > 1_000 && stats.late_writes > 500, "{stats}");
}

/// The registration had lost its first choice of a tag to a player who was then banned.
#[test]
fn repeated_registration_finds_its_account_behind_a_name_that_cannot_be_reserved() {
    assert_eq!(gateways::run(7_413_096).1.map(|(violation, _)| violation), None);
}
