//! Keyed commands take effect once, the access list orders its changes, and a deletion leaves nothing but the name.

use super::pages::{Pages, checkpoint, load_all, reopen};
use super::*;
use ::actions::KeyedCommand::{Charge, Grant, Spoil, Take};
use ::actions::journal::JournalFilter;
use ::actions::{
    AccessChange, Acted, Action, ActionOutcome, ActionRejection, ActionRequest, Actor, Binding, BindingId,
    KeyedCommand, Link,
};
use world::{AccountStatus, TokenId};

const NINETY_DAYS: u64 = 90 * 24;

pub(super) fn request(key: &str, action: Action) -> ActionRequest {
    ActionRequest { action, key: key.to_owned(), actor: Actor::default(), reason: "a test".to_owned() }
}

pub(super) fn act(land: &mut Land, key: &str, action: Action) -> Acted {
    land.act(Millis(20), &request(key, action)).0
}

fn keyed(land: &mut Land, key: &str, command: KeyedCommand) -> Acted {
    let acted = act(land, key, Action::Keyed(command));
    audit(&[land]).unwrap();
    acted
}

fn with_sid() -> (Land, PlayerName) {
    let mut land = land();
    land.apply(Millis(0), &name("sid"), &Command::Register);
    (land, name("sid"))
}

fn acorns(land: &Land, player: PlayerName) -> Option<u64> {
    land.player(&player).map(|player| player.acorns.0)
}

#[test]
fn a_repeat_gets_the_first_outcome_and_other_arguments_are_rejected() {
    let (mut land, sid) = with_sid();
    let first = keyed(&mut land, "order/1", Grant(sid, Acorns(500)));
    assert!(keyed(&mut land, "order/2", Charge(sid, Acorns(50))).outcome.is_ok());
    assert_eq!(keyed(&mut land, "order/1", Grant(sid, Acorns(500))), Acted { repeated: true, ..first });
    for other in [Grant(sid, Acorns(501)), Charge(sid, Acorns(500))] {
        assert_eq!(keyed(&mut land, "order/1", other).outcome, Err(ActionRejection::KeyReused));
    }
    assert_eq!((acorns(&land, sid), land.parts().journal.len()), (Some(550), 2));
    land.apply(Millis(0), &name("scrat"), &Command::Register);
    assert!(keyed(&mut land, "order/1", Grant(name("scrat"), Acorns(1))).outcome.is_ok(), "another wallet");
}

#[test]
fn a_rejected_charge_stays_rejected_when_the_wallet_has_grown() {
    let (mut land, sid) = with_sid();
    let first = keyed(&mut land, "rent", Charge(sid, Acorns(101)));
    assert!(matches!(first.outcome, Err(ActionRejection::TooFewAcorns(_))));
    keyed(&mut land, "gift", Grant(sid, Acorns(1)));
    assert_eq!(keyed(&mut land, "rent", Charge(sid, Acorns(101))), Acted { repeated: true, ..first });
    assert_eq!(acorns(&land, sid), Some(101));
}

#[test]
fn a_late_repeat_of_a_take_or_a_spoil_spares_the_next_owner() {
    let (mut land, field) = (land(), claimable(1)[0]);
    for (owner, repeated) in [("sid", false), ("scrat", true)] {
        claim(&mut land, owner, field);
        done(land.apply(Millis(0), &name(owner), &Command::Plant { field, crop: MOSS }));
        assert_eq!(keyed(&mut land, "storm", Spoil(field, None)).repeated, repeated);
        assert_eq!(land.field(field).crop.is_some(), repeated);
        assert_eq!(keyed(&mut land, "ticket", Take(field, None)).repeated, repeated);
        assert_eq!(land.field(field).owner.is_some(), repeated);
    }
    let version = land.field(field).version;
    let outdated = keyed(&mut land, "seen", Take(field, Some(version - 1)));
    assert_eq!(outdated.outcome, Err(ActionRejection::FieldChanged(field, version)));
    assert_eq!((land.fields().holdings(&name("sid")).0, land.fields().holdings(&name("scrat")).0), (0, 1));
}

#[test]
fn a_key_lasts_ninety_days_of_ticks_through_checkpoints_splits_and_merges() {
    let ((mut land, sid), mut store) = (with_sid(), Pages::new());
    land.tick(5);
    let is_repeat = |land: &mut Land| keyed(land, "order/1", Grant(sid, Acorns(5))).repeated;
    assert!(!is_repeat(&mut land));
    land.tick(NINETY_DAYS - 1);
    checkpoint(&mut land, &mut store);
    let mut land = reopen(&store).unwrap();
    let mut child = land.split_off(Bucket::of_player(land.seed(), &sid));
    assert_eq!((land.parts().journal.len(), child.parts().journal.len()), (0, 1));
    assert!(act(&mut child, "order/1", Action::Keyed(Grant(sid, Acorns(5)))).repeated);
    // The parent's count of ticks must not age the child's entries.
    land.tick(1_000);
    child.take_changes();
    land.take_changes();
    land.absorb(child);
    land.tick(1);
    assert!(is_repeat(&mut land));
    land.tick(1);
    assert!(!is_repeat(&mut land), "it has expired");
}

#[test]
fn accounts_bindings_and_the_access_list_survive_a_checkpoint() {
    let (mut land, mut store, sid) = (land(), Pages::new(), name("sid"));
    let (id, binding) = (BindingId::Identity(7), Binding { player: sid, tag: 1 });
    let link = Link { id, provider: "studio".to_owned() };
    let changes = [AccessChange::Ban(sid), AccessChange::Revoke(sid), AccessChange::RevokeToken(TokenId(9))];
    let actions = [Action::Enrol(sid, link.clone()), Action::Bind(id, binding)];
    for (nth, action) in actions.into_iter().chain(changes.map(Action::Access)).enumerate() {
        assert!(act(&mut land, &nth.to_string(), action).outcome.is_ok());
        checkpoint(&mut land, &mut store);
    }
    let mut restored = reopen(&store).unwrap();
    load_all(&mut restored, &store);
    let all = JournalFilter { limit: 10, ..JournalFilter::default() };
    assert_eq!((restored.accounts().links(&sid), restored.bindings().binding(id)), (&[link][..], Some(binding)));
    assert_eq!((restored.access(), restored.journal().latest(all)), (land.access(), land.journal().latest(all)));
    assert_eq!((restored.access().standing(sid).status, restored.parts().journal.len()), (AccountStatus::Banned, 3));
}

#[test]
fn a_late_retry_of_a_ban_does_not_undo_the_unban() {
    let (mut land, sid) = with_sid();
    for (key, change) in [("a", AccessChange::Ban(sid)), ("b", AccessChange::Unban(sid)), ("a", AccessChange::Ban(sid))]
    {
        act(&mut land, key, Action::Access(change));
    }
    assert_eq!(land.access().standing(sid).status, AccountStatus::Active);
}

#[test]
fn only_the_same_request_repeats_a_sign_out() {
    let (mut land, player) = with_sid();
    let mut sign_out =
        |request| act(&mut land, "k", Action::Access(AccessChange::SignOut { player, generation: 0, request })).outcome;
    let first = sign_out(1);
    assert!(matches!(first, Ok(ActionOutcome::Standing(standing)) if standing.generation > 0));
    assert_eq!((sign_out(1), sign_out(2)), (first, Err(ActionRejection::Revoked)));
}

#[test]
fn an_interrupted_first_login_never_gets_a_strangers_account() {
    let (mut land, sid) = with_sid();
    let enrol = |player| Action::Enrol(player, Link { id: BindingId::Identity(7), provider: "studio".to_owned() });
    assert_eq!(act(&mut land, "a", enrol(sid)).outcome, Err(ActionRejection::NameTaken(sid)));
    let first = act(&mut land, "b", enrol(name("manny")));
    assert!(matches!(first.outcome, Ok(ActionOutcome::Enrolled(_))));
    assert!(!first.repeated);
    let retry = act(&mut land, "c", enrol(name("manny")));
    assert_eq!(retry, Acted { repeated: true, ..first }, "a retry finds its own account");
}

#[test]
fn a_payment_that_reaches_a_deleted_account_twice_is_burnt_once() {
    let ((mut home, sid), mut source, field) = (with_sid(), land(), claimable(1)[0]);
    claim(&mut source, "sid", field);
    for (now, command) in [(0, Command::Plant { field, crop: MOSS }), (10_000, Command::Harvest { field })] {
        done(source.apply(Millis(now), &sid, &command));
    }
    assert_eq!(act(&mut home, "a", Action::Close(sid)).outcome, Ok(ActionOutcome::Done));
    assert_eq!(act(&mut source, "b", Action::Release(sid, field.chunk())).outcome, Ok(ActionOutcome::Done));
    let payment = source.accounts().payments().next().expect("the harvest is still owed");
    for _ in 0..2 {
        home.accounts_mut().receive_at(Millis(0), &payment);
        source.accounts_mut().settle(payment.from, &sid, payment.seq);
        let totals = audit(&[&home, &source]).unwrap();
        assert_eq!((totals.wallets, totals.gone), (Acorns(0), Acorns(111)));
    }
    assert_eq!((acorns(&home, sid), source.field(field).owner), (None, None));
    assert!(matches!(home.apply(Millis(0), &sid, &Command::Register), Outcome::Registered { new: false, .. }));
    assert_eq!(act(&mut home, "c", Action::Keyed(Grant(sid, Acorns(1)))).outcome, Err(ActionRejection::Deleted(sid)));
}
