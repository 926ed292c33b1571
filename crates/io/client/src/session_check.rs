//! Checks an answer's receipts against another client's session token.
//!
//! Replicas enforce a client's own session. A gateway, which serves many sessions through one client, compares receipts instead.

use crate::client::Client;
use client_proto::Read;
use placement::ShardId;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use wire::{Receipt, Session};
use world::Bucket;

impl Client {
    /// Whether an answer to `read` with these receipts includes everything that `session` has seen. Returns `false` if that cannot be
    /// determined; a strong read always includes it.
    pub fn shows_all(&self, session: &Session, read: Read, receipts: &[Receipt]) -> bool {
        let seed = self.seed();
        let asked = match read {
            Read::Field(field) => Some(vec![Bucket::of_chunk(seed, field.chunk())]),
            Read::Wallet(player) | Read::Trades(player) => Some(vec![Bucket::of_player(seed, &player)]),
            Read::Record(query) => Some(vec![query.bucket(seed)]),
            Read::View(rect) | Read::Watch(rect) | Read::Changes { rect, .. } => {
                let mut buckets: Vec<Bucket> = rect.chunks().map(|chunk| Bucket::of_chunk(seed, chunk)).collect();
                buckets.sort_unstable();
                Some(buckets)
            }
            _ => None,
        };
        shows_all(session, self.founders(), asked.as_deref(), receipts)
    }
}

/// `founders` are the first buckets of the initial shards. `asked` are the buckets that the query covered, in order, or `None` for all.
fn shows_all(
    session: &Session,
    founders: &BTreeMap<ShardId, Bucket>,
    asked: Option<&[Bucket]>,
    receipts: &[Receipt],
) -> bool {
    let first = |shard: ShardId| shard.begins().or_else(|| founders.get(&shard).copied()).unwrap_or(Bucket(0));
    let mut answers: Vec<(Bucket, &Receipt)> = receipts.iter().map(|receipt| (first(receipt.shard), receipt)).collect();
    answers.sort_unstable_by_key(|(first, _)| *first);
    // For each child shard that the session has seen, another shard may have answered for its land: one that it was merged into, or a
    // replica that does not know of the split yet.
    let shows = |child: ShardId| {
        let begins = first(child);
        let bucket = match asked {
            Some(asked) => asked.get(asked.partition_point(|bucket| *bucket < begins)).copied(),
            None => Some(begins),
        };
        let Some(bucket) = bucket else { return true };
        let before = &answers[..answers.partition_point(|(first, _)| *first <= bucket)];
        let Some((holder, _)) = before.last() else { return true };
        before.iter().rev().take_while(|(first, _)| first == holder).all(|(_, receipt)| match holder.cmp(&begins) {
            // The land belongs to a later child shard.
            Ordering::Greater => true,
            // Shards with the same first bucket are ordered by generation.
            Ordering::Equal => receipt.shard.generation() >= child.generation(),
            // The child's slots continue from the split, so a parent that is ahead of them knows of it.
            Ordering::Less => receipt.slot > session.slot(child),
        })
    };
    receipts.iter().all(|receipt| receipt.slot >= session.slot(receipt.shard)) && session.child_shards().all(shows)
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{NodeId, Slot};
    use wire::Level;

    /// Two shards that the world began with; the first one was split in its middle, and later again.
    const WHOLE: ShardId = ShardId(1);
    const OTHER: ShardId = ShardId(2);
    const MIDDLE: Bucket = Bucket(0x4000);

    fn receipt(shard: ShardId, slot: u64) -> Receipt {
        Receipt { shard, node: NodeId(1), slot: Slot(slot), level: Level::Eventual, bound_ms: None }
    }

    /// Whether answers from these shards, at these slots, show what a session has seen.
    fn shows(seen: &[(ShardId, u64)], asked: Option<&[Bucket]>, answers: &[(ShardId, u64)]) -> bool {
        let mut session = Session::default();
        for (shard, slot) in seen {
            session.saw(*shard, Slot(*slot));
        }
        let founders = BTreeMap::from([(WHOLE, Bucket(0)), (OTHER, Bucket(0x8000))]);
        let receipts: Vec<Receipt> = answers.iter().map(|(shard, slot)| receipt(*shard, *slot)).collect();
        shows_all(&session, &founders, asked, &receipts)
    }

    #[test]
    fn an_answer_from_before_a_split_does_not_show_what_was_written_after_it() {
        let child = ShardId::split_off(MIDDLE, 0);
        let seen = [(WHOLE, 500), (child, 520)];
        let (low, high, beyond) = (Bucket(7), Bucket(0x5000), Bucket(0x9000));
        assert!(!shows(&seen, Some(&[high]), &[(WHOLE, 505)]), "it has yet to hear of the split");
        assert!(!shows(&seen, Some(&[low, high]), &[(WHOLE, 505)]) && !shows(&seen, None, &[(WHOLE, 505), (OTHER, 9)]));
        assert!(shows(&seen, Some(&[high]), &[(WHOLE, 521)]), "it has the land back");
        assert!(shows(&seen, Some(&[high]), &[(child, 520)]) && !shows(&seen, Some(&[high]), &[(child, 519)]));
        assert!(shows(&seen, Some(&[low]), &[(WHOLE, 505)]), "that land stayed where it was");
        assert!(!shows(&seen, Some(&[low]), &[(WHOLE, 499)]));
        assert!(shows(&seen, Some(&[beyond]), &[(OTHER, 9)]), "that has nothing to do with it");
        assert!(shows(&seen, None, &[(WHOLE, 505), (child, 520), (OTHER, 9)]));
    }

    #[test]
    fn of_two_shards_that_began_at_the_same_place_the_later_one_knows_more() {
        let (early, late) = (ShardId::split_off(MIDDLE, 0), ShardId::split_off(MIDDLE, 1));
        assert!(shows(&[(early, 900)], Some(&[MIDDLE]), &[(late, 30)]));
        assert!(!shows(&[(late, 30)], Some(&[MIDDLE]), &[(early, 900)]));
    }
}
