//! Buffers a turn's answers per connection, and checks their expiry just before they are sent.

use crate::clock::Mono;
use shard::ConnId;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use wire::{Answer, AnswerBody, Level, Refusal};

/// The most buffers in the pool.
const MAX_POOLED: usize = 8;
/// Larger buffers come from bursts and are not pooled. A usual turn, with some thousands of requests in flight, stays below this;
/// allocating its buffer anew cost a leader a tenth of its time, mostly in page faults.
const MAX_POOLED_LEN: usize = 8 << 10;

#[derive(Debug, Default)]
pub(crate) struct Answers {
    by_conn: BTreeMap<ConnId, Vec<Answer>>,
    /// Answers that expire: the connection, the position in its list, and the time.
    until: Vec<(ConnId, usize, Mono)>,
    pool: Vec<Vec<Answer>>,
}

impl Answers {
    pub fn push(&mut self, conn: ConnId, answer: Answer, until: Option<Mono>) {
        let pool = &mut self.pool;
        let list = self.by_conn.entry(conn).or_insert_with(|| pool.pop().unwrap_or_default());
        self.until.extend(until.map(|until| (conn, list.len(), until)));
        list.push(answer);
    }

    /// The connections that get a frame in this turn.
    pub fn receivers(&self) -> impl Iterator<Item = ConnId> {
        self.by_conn.keys().copied()
    }

    /// Takes all answers, which leave at `now`; those that have expired become refusals.
    pub fn take(&mut self, now: Mono) -> Vec<(ConnId, Vec<Answer>)> {
        self.refuse_expired(now);
        self.until.clear();
        self.until.shrink_to(MAX_POOLED_LEN);
        std::mem::take(&mut self.by_conn).into_iter().collect()
    }

    /// Like [`Answers::take`], for the connections in `range` only.
    pub fn take_range(&mut self, now: Mono, range: RangeInclusive<ConnId>) -> Vec<(ConnId, Vec<Answer>)> {
        if self.by_conn.range(range.clone()).next().is_none() {
            return Vec::new();
        }
        self.refuse_expired(now);
        self.by_conn.extract_if(range, |_, _| true).collect()
    }

    fn refuse_expired(&mut self, now: Mono) {
        for (conn, at, _) in self.until.extract_if(.., |(_, _, until)| now >= *until) {
            if let Some(answer) = self.by_conn.get_mut(&conn).and_then(|list| list.get_mut(at)) {
                *answer = Answer::new(answer.id, AnswerBody::Refused(too_late(&answer.body)));
            }
        }
    }

    /// Returns a buffer to the pool.
    pub fn reuse(&mut self, mut list: Vec<Answer>) {
        if list.capacity() > MAX_POOLED_LEN {
            return;
        }
        list.clear();
        self.pool.push(list);
        if self.pool.len() > MAX_POOLED {
            // The largest buffers are last, and are reused first.
            self.pool.sort_by_key(Vec::capacity);
            self.pool.remove(0);
        }
    }
}

/// The refusal that replaces an answer that has expired.
fn too_late(body: &AnswerBody) -> Refusal {
    let is_bounded = matches!(body, AnswerBody::Read { receipt, .. } if matches!(receipt.level, Level::Bounded(_)));
    if is_bounded { Refusal::TooStale { bound_ms: None } } else { Refusal::LeaseExpired }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: ConnId = ConnId(1);
    const TWO: ConnId = ConnId(2);

    fn answer(id: u64) -> Answer {
        Answer::new(id, AnswerBody::Changed)
    }

    #[test]
    fn answers_keep_their_order_and_expired_ones_become_refusals() {
        let mut answers = Answers::default();
        answers.push(TWO, answer(1), None);
        answers.push(ONE, answer(2), Some(Mono(10)));
        answers.push(TWO, answer(3), Some(Mono(11)));
        answers.push(TWO, answer(4), Some(Mono(10)));
        let refused = |id| Answer::new(id, AnswerBody::Refused(Refusal::LeaseExpired));
        let taken = answers.take(Mono(10));
        assert_eq!(taken, [(ONE, vec![refused(2)]), (TWO, vec![answer(1), answer(3), refused(4)])]);
        assert_eq!(answers.take(Mono(0)), []);
    }

    #[test]
    fn the_pool_keeps_the_largest_buffers_within_the_limit() {
        let mut answers = Answers::default();
        answers.push(ONE, answer(1), Some(Mono(5)));
        let (_, mut list) = answers.take(Mono(0)).remove(0);
        list.reserve(1_000);
        let capacity = list.capacity();
        answers.reuse(list);
        answers.push(TWO, answer(2), None);
        let taken = answers.take(Mono(9));
        assert_eq!(taken, [(TWO, vec![answer(2)])], "the reused buffer was cleared");
        assert_eq!(taken[0].1.capacity(), capacity);
        answers.reuse(Vec::with_capacity(MAX_POOLED_LEN + 1));
        assert_eq!(answers.pool.len(), 0);
        for length in [5, 300, 7].into_iter().chain(10..10 + MAX_POOLED) {
            answers.reuse(Vec::with_capacity(length));
        }
        let kept: Vec<usize> = answers.pool.iter().map(Vec::capacity).collect();
        assert_eq!((kept.len(), kept.last(), kept.iter().min()), (MAX_POOLED, Some(&300), Some(&11)));
    }
}
