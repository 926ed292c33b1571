//! The access list loses a record only when its token is refused anyway.

use super::actions::request;
use super::journal::Paged;
use super::*;
use ::actions::journal::JournalFilter;
use ::actions::{AccessChange, Action, PruneStep};
use primitives::AccessEntry;
use world::TokenId;

const HOUR: u64 = 3_600_000;
const NEVER: Millis = Millis(u64::MAX);

fn change(shard: &mut Paged, change: AccessChange) {
    let key = format!("{change:?}");
    assert!(shard.act(1, &request(&key, Action::Access(change))).outcome.is_ok());
}

/// Takes the step, and returns the revoked tokens after a restart.
fn prune(shard: &mut Paged, step: PruneStep) -> Vec<u64> {
    change(shard, AccessChange::Prune(step));
    shard.restart();
    let token = |record: primitives::AccessRecord| match record.entry {
        AccessEntry::Token(token) | AccessEntry::ExpiringToken(token, _) => Some(token.0),
        AccessEntry::Player(..) | AccessEntry::Horizon(_) => None,
    };
    shard.land().access().after(0).filter_map(token).collect()
}

fn expiring(token: u64) -> AccessChange {
    AccessChange::RevokeExpiring { token: TokenId(token), issued: Millis(HOUR), expires: Millis(3 * HOUR) }
}

#[test]
fn a_token_outlasts_its_lifetime_from_its_revocation_and_a_player_stays() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    change(&mut shard, AccessChange::Revoke(name("sid")));
    change(&mut shard, AccessChange::RevokeToken(TokenId(1)));
    change(&mut shard, expiring(2));
    assert_eq!(prune(&mut shard, PruneStep::Age { hours: 2, wall: NEVER }), [1, 2]);
    change(&mut shard, expiring(3));
    assert_eq!(prune(&mut shard, PruneStep::Age { hours: 3, wall: NEVER }), [1, 3]);
    assert_eq!(prune(&mut shard, PruneStep::Age { hours: 5, wall: NEVER }), [1]);
    assert!(shard.land().access().standing(name("sid")).generation > 0);

    change(&mut shard, expiring(3));
    let journal = shard.journal(JournalFilter { limit: 9, ..JournalFilter::default() });
    assert_eq!(journal.len(), 4, "the retry is recognized, and no step is audited");
    assert!(journal.iter().all(|entry| entry.request.action.declaration().since == FeatureLevel::THIRD));
}

#[test]
fn a_rotation_takes_only_the_tokens_that_were_revoked_before_it_began() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    change(&mut shard, AccessChange::RevokeToken(TokenId(1)));
    assert_eq!(prune(&mut shard, PruneStep::Drop(7)), [1], "it began below feature level 4");
    assert_eq!(prune(&mut shard, PruneStep::Retire(8)), [1]);
    change(&mut shard, AccessChange::RevokeToken(TokenId(2)));
    assert_eq!(prune(&mut shard, PruneStep::Retire(8)), [1, 2]);
    assert_eq!(prune(&mut shard, PruneStep::Drop(8)), [2]);

    assert_eq!(prune(&mut shard, PruneStep::Retire(9)), [2]);
    for late in [PruneStep::Retire(8), PruneStep::Drop(8)] {
        assert_eq!(prune(&mut shard, late), [2]);
    }
    assert_eq!(prune(&mut shard, PruneStep::Drop(9)), [0; 0]);
}
