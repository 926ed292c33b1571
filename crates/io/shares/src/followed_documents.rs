//! Bounds the shared documents and channels that a gateway follows, by number and by size.
//!
//! Followers share one copy of a document, and its size changes. So a permit has no size: the pool is fitted to the measured total.

use super::Pool;
use world::rules::channels::ChannelRules;
use world::rules::logic::MAX_DOCUMENT_BYTES;
use world::shared::MAX_READERS;
use world::{PlayerName, RuleBook};

/// The shared documents and channels that all connections together may follow.
pub const MAX_FOLLOWED_DOCUMENTS: usize = 1 << 20;
const LARGEST_BYTES: usize = MAX_DOCUMENT_BYTES + MAX_READERS * size_of::<PlayerName>();

/// Resizes `pool`, whose documents now take `bytes`, for an eighth of the process's `memory_limit`.
pub fn fit_followed_documents(pool: &Pool, bytes: usize, memory_limit: usize, rules: &RuleBook) {
    let largest =
        rules.mechanics.logic.channels.iter().map(ChannelRules::largest_bytes).fold(LARGEST_BYTES, usize::max);
    let budget = memory_limit / 8;
    let capacity = match budget.checked_sub(bytes) {
        // With so much room, a crowd that comes from another gateway should not displace anybody. It may exceed the budget until the
        // next fitting, but not half of the memory, even if each permit is for another document of the largest size.
        Some(room) if room >= bytes => pool.held() + (memory_limit / 2 - bytes) / largest,
        Some(room) => pool.held() + room / largest,
        None => pool.held() * budget / bytes,
    };
    pool.resize(capacity.min(MAX_FOLLOWED_DOCUMENTS));
}

#[test]
fn beyond_the_budget_the_largest_follower_gives_way_until_there_is_room_again() {
    let [sid, scrat] = ["sid", "scrat"].map(|name| super::CallerId::Player(name.parse().unwrap()));
    let pool = Pool::new(super::Resource::FOLLOWED_DOCUMENTS, MAX_FOLLOWED_DOCUMENTS, std::sync::Arc::default());
    let callers = std::iter::repeat_n(sid, 10).chain([scrat; 190]);
    let permits: Vec<_> = callers.map(|caller| pool.take(caller).unwrap()).collect();
    let rules = RuleBook::default();
    let fit = |documents: usize| fit_followed_documents(&pool, documents * LARGEST_BYTES, 800 * LARGEST_BYTES, &rules);

    fit(200);
    assert_eq!([pool.held_by(sid), pool.held_by(scrat), pool.free()], [10, 90, 0]);
    fit(70);
    assert_eq!(pool.free(), 30);

    drop(permits);
    fit(0);
    assert_eq!(pool.free(), 400, "a burst fits into half of the memory");
    fit_followed_documents(&pool, 0, usize::MAX, &rules);
    assert_eq!(pool.free(), MAX_FOLLOWED_DOCUMENTS);
}
