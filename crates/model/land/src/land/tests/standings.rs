//! Bans that end, deletions that wait, removals of logins, and charges of what is left.

use super::actions::request;
use super::journal::Paged;
use super::*;
use ::actions::AccessChange::{
    Ban, BanFor, CancelDeletion, Delete, DeleteAfter, Deleted, Expire, Prune, SignOutAndUnlink, Unban, Unlink, Unlinked,
};
use ::actions::{
    AccessChange, Action, ActionOutcome, ActionRejection, Binding, BindingId, KeyedCommand, Link, PruneStep,
};
use world::{AccountStatus, Standing};

const HOUR: u64 = 3_600_000;

fn sid() -> PlayerName {
    name("sid")
}

fn link(nth: u128) -> Link {
    Link { id: BindingId::Identity(nth << 64), provider: "studio".to_owned() }
}

/// Applies `action` at `now` under a key of its own, and restarts the shard.
fn act(shard: &mut Paged, now: u64, action: Action) -> Result<ActionOutcome, ActionRejection> {
    let key = format!("{now}/{}", shard.land().parts().journal.len());
    let acted = shard.act(now, &request(&key, action));
    shard.restart();
    acted.outcome
}

fn change(shard: &mut Paged, now: u64, change: AccessChange) -> Result<Standing, ActionRejection> {
    act(shard, now, Action::Access(change)).map(|_| shard.land().access().standing(sid()))
}

fn with_logins(count: u128) -> Paged {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    act(&mut shard, 0, Action::Enrol(sid(), link(1))).unwrap();
    for nth in 2..=count {
        act(&mut shard, 0, Action::LinkAt(sid(), link(nth), 0)).unwrap();
    }
    shard
}

#[test]
fn a_ban_ends_only_when_both_clocks_have_passed_its_term() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    let is_overdue = |shard: &Paged, now| shard.land().access().overdue(Millis(now)).eq([sid()]);
    change(&mut shard, 0, BanFor(sid(), 10 * HOUR)).unwrap();
    assert!(!is_overdue(&shard, 1_000 * HOUR), "a clock is ahead");
    assert!(change(&mut shard, 1_000 * HOUR, Expire(sid())).unwrap().is_banned());

    let mut shard = Paged::at(FeatureLevel::FOURTH);
    change(&mut shard, 0, BanFor(sid(), 10 * HOUR)).unwrap();
    change(&mut shard, 1, Prune(PruneStep::Age { hours: 5, wall: Millis(1) })).unwrap();
    assert!(change(&mut shard, 10 * HOUR - 1, Expire(sid())).unwrap().is_banned());
    assert!(is_overdue(&shard, 10 * HOUR));
    assert_eq!(change(&mut shard, 10 * HOUR, Expire(sid())), Ok(Standing::default()));
    assert!(!shard.land().access().is_ageing());
}

#[test]
fn a_ban_for_good_replaces_one_that_ends() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    change(&mut shard, 0, BanFor(sid(), 5)).unwrap();
    change(&mut shard, 1, Ban(sid())).unwrap();
    assert!(change(&mut shard, 9, Expire(sid())).unwrap().is_banned());
}

#[test]
fn a_deletion_can_be_cancelled_until_it_begins() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    assert_eq!(change(&mut shard, 0, CancelDeletion(sid())), Err(ActionRejection::NotScheduled(sid())));
    assert!(!change(&mut shard, 1, DeleteAfter(sid(), 10)).unwrap().may_play());
    assert!(change(&mut shard, 2, CancelDeletion(sid())).unwrap().may_play());
    assert!(change(&mut shard, 20, Expire(sid())).unwrap().may_play(), "the leader had proposed it already");

    change(&mut shard, 30, DeleteAfter(sid(), 10)).unwrap();
    change(&mut shard, 39, DeleteAfter(sid(), 10)).unwrap();
    assert_eq!(change(&mut shard, 40, Expire(sid())).unwrap().status, AccountStatus::Deleting);
    assert_eq!(change(&mut shard, 41, CancelDeletion(sid())), Err(ActionRejection::Deleted(sid())));
}

#[test]
fn a_deleted_account_keeps_its_ban_from_level_4_on_until_it_ends_or_is_lifted() {
    for end in [Unban(sid()), Expire(sid())] {
        let mut shard = Paged::at(FeatureLevel::FOURTH);
        for step in [BanFor(sid(), 10), Delete(sid()), Deleted(sid())] {
            assert!(change(&mut shard, 0, step).unwrap().is_banned());
        }
        assert_eq!(change(&mut shard, 10, end), Ok(Standing { status: AccountStatus::Deleted, ..Standing::default() }));
    }

    let mut shard = Paged::at(FeatureLevel::THIRD);
    change(&mut shard, 0, Ban(sid())).unwrap();
    assert!(change(&mut shard, 1, Delete(sid())).unwrap().terms.is_empty(), "release 0.3 must read the page");
}

#[test]
fn a_removal_fences_earlier_tokens_and_its_repeat_spares_later_logins() {
    let mut shard = with_logins(2);
    let standing = change(&mut shard, 1, Unlink(sid(), None)).unwrap();
    let remove = Action::RemoveLogins(sid(), standing.pending_removal().unwrap());
    let removed = Ok(ActionOutcome::Removed(vec![link(1).id, link(2).id]));
    assert_eq!(act(&mut shard, 2, remove.clone()), removed);

    assert_eq!(act(&mut shard, 3, Action::LinkAt(sid(), link(3), 0)), Err(ActionRejection::Revoked));
    act(&mut shard, 4, Action::LinkAt(sid(), link(4), standing.generation)).unwrap();
    assert_eq!(act(&mut shard, 5, remove), removed);
    assert_eq!(shard.land().accounts().links(&sid()), [link(4)]);
}

#[test]
fn a_removal_waits_for_an_earlier_one_that_it_does_not_cover() {
    let mut shard = with_logins(2);
    let [first, second] = [1, 2].map(|nth| Some(link(nth).id.login()));
    let generation = change(&mut shard, 1, Unlink(sid(), first)).unwrap().generation;
    let own = SignOutAndUnlink { player: sid(), generation, request: 7, login: second };
    for early in [Unlink(sid(), second), own] {
        assert_eq!(change(&mut shard, 2, early), Err(ActionRejection::Unlinking(sid())));
    }

    assert!(change(&mut shard, 3, Unlinked(sid(), generation - 1)).unwrap().pending_removal().is_some());
    assert!(change(&mut shard, 4, Unlinked(sid(), generation)).unwrap().pending_removal().is_none());
    let after = change(&mut shard, 5, own).unwrap();
    assert_eq!(after.pending_removal().map(|removal| removal.login), Some(second));
    assert_eq!(change(&mut shard, 6, own), Ok(after), "a retry");
}

#[test]
fn a_charge_of_what_is_left_takes_effect_once() {
    let mut shard = with_logins(1);
    let has = shard.land().player(&sid()).unwrap().acorns;
    let refund = request("refund", Action::Keyed(KeyedCommand::ChargeUpTo(sid(), Acorns(has.0 + 200))));
    let charged = Ok(ActionOutcome::Charged(PlayerView { name: sid(), acorns: Acorns::ZERO }, has));
    assert_eq!(shard.act(1, &refund).outcome, charged);
    act(&mut shard, 2, Action::Keyed(KeyedCommand::Grant(sid(), Acorns(50)))).unwrap();
    assert_eq!(shard.act(3, &refund).outcome, charged);
    assert_eq!(shard.land().player(&sid()).unwrap().acorns, Acorns(50));
    audit(&[shard.land()]).unwrap();
}

#[test]
fn a_reservation_gives_way_ten_minutes_after_it_was_last_asked_for() {
    let (mut shard, id) = (Paged::at(FeatureLevel::FOURTH), BindingId::Name(7));
    let [first, second] = ["sid", "Sid"].map(|text| Binding { player: name(text), tag: 0 });
    for now in [0, 1_000] {
        act(&mut shard, now, Action::Bind(id, first)).unwrap();
    }

    for (now, other, winner) in [(600_999, sid(), first), (601_000, name("SID"), first), (601_000, sid(), second)] {
        assert_eq!(act(&mut shard, now, Action::Rebind(id, second, other)), Ok(ActionOutcome::Bound(winner)));
    }
}
