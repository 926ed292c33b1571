//! Where the binding of an `Idempotency-Key` is: in its player's bucket, and below feature level 5 in the bucket of the key's hash.
//!
//! The player's bucket keeps the binding in the wallet's region. A gateway that has seen the upgrade binds both places
//! for ten minutes. One that starts within that time does not notice the reuse of an earlier key for another command.
//! Repeats take effect once in either case, because the request table decides that.

use actions::BindingId;
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use world::{Bucket, FeatureLevel};

/// How long a shard keeps a binding.
pub const RETENTION: Duration = Duration::from_mins(10);

#[derive(Debug, Default)]
pub struct KeyPlaces {
    /// Set at level 5: until when the old place counts too.
    old_until: OnceLock<Instant>,
}

impl KeyPlaces {
    /// The level has changed. The first that a gateway learns counts as a change from level 1.
    pub fn handle_level(&self, before: FeatureLevel, level: FeatureLevel, now: Instant) {
        if level >= FeatureLevel::FIFTH {
            let had_bindings = before >= FeatureLevel::THIRD;
            self.old_until.get_or_init(|| if had_bindings { now + RETENTION } else { now });
        }
    }

    /// The ids to bind, in order. The old one is first, so that a reused key does not take the new one from its first command.
    pub fn of(&self, hash: u128, player: Bucket, now: Instant) -> impl Iterator<Item = BindingId> + use<> {
        let old_until = self.old_until.get();
        let old = old_until.is_none_or(|until| now < *until).then_some(BindingId::Request(hash));
        old.into_iter().chain(old_until.map(|_| BindingId::request_in(player, hash)))
    }
}

#[test]
fn the_old_place_counts_for_ten_minutes_after_an_upgrade_and_not_in_a_new_cluster() {
    let now = Instant::now();
    let buckets =
        |places: &KeyPlaces, at| places.of(1 << 112, Bucket(2), at).map(|id| id.bucket().0).collect::<Vec<_>>();

    let upgraded = KeyPlaces::default();
    upgraded.handle_level(FeatureLevel::FIRST, FeatureLevel::FOURTH, now);
    assert_eq!(buckets(&upgraded, now), [1]);
    upgraded.handle_level(FeatureLevel::FOURTH, FeatureLevel::FIFTH, now);
    assert_eq!(buckets(&upgraded, now + RETENTION / 2), [1, 2]);
    assert_eq!(buckets(&upgraded, now + RETENTION), [2]);

    let founded = KeyPlaces::default();
    founded.handle_level(FeatureLevel::FIRST, FeatureLevel::FIFTH, now);
    assert_eq!(buckets(&founded, now), [2]);
}
