//! Slows a gateway that asks for more than its connection carries.
//!
//! A full send queue closes a client's connection, and a gateway's connection carries the commands of all its players. So a gateway's
//! queue never fills. Only an answer shows how large a read is, so a read is refused after its evaluation, and the gateway repeats it after
//! a pause. Small answers pass the refused ones.

use wire::{Answer, AnswerBody, Refusal, codec};

/// The capacity of a client's send queue.
pub const QUEUE_BYTES: usize = 2 * codec::MAX_CLIENT_FRAME;
/// Above this backlog, large reads are refused. It bounds what the answer to a command waits behind.
pub const CONGESTED_BYTES: usize = 2 << 20;
/// The same limit for the history's replies. It is higher, because gateways before version 0.7.0 do not repeat such a query.
const HISTORY_CONGESTED_BYTES: usize = QUEUE_BYTES / 2;
/// The rest of the queue is reserved for the notices that a node sends only once.
const FULL_BYTES: usize = QUEUE_BYTES - (2 << 20);
const SMALL_ANSWER_BYTES: usize = 4 << 10;
const RETRY_AFTER_MS: u64 = 50;

/// What a gateway gets of `answers`, if `backlog` bytes wait for it already. Calls `on_shed` for each answer that is refused or dropped.
///
/// A dropped answer is like one that a broken connection has lost: the gateway repeats the request after its time-out, or subscribes again.
pub fn shed(answers: &[Answer], mut backlog: usize, on_shed: impl Fn()) -> Vec<Answer> {
    let keep = |answer: &Answer| {
        let refused_above = match answer.body {
            AnswerBody::Located(_) | AnswerBody::ReadLevels(..) | AnswerBody::Time(_) => return Some(answer.clone()),
            AnswerBody::Read { .. } => CONGESTED_BYTES,
            AnswerBody::History(_) => HISTORY_CONGESTED_BYTES,
            // A refusal would say that the request has had no effect.
            _ => usize::MAX,
        };

        let refusal = (backlog > refused_above && codec::encoded_len(answer) > SMALL_ANSWER_BYTES).then(|| {
            Answer::new(answer.id, AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: RETRY_AFTER_MS }))
        });
        let sent = refusal.as_ref().unwrap_or(answer);
        let backlog_after = backlog + codec::encoded_len(sent);
        let fits = backlog_after <= FULL_BYTES;
        if refusal.is_some() || !fits {
            on_shed();
        }
        fits.then(|| {
            backlog = backlog_after;
            sent.clone()
        })
    };
    answers.iter().filter_map(keep).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{NodeId, Slot};
    use placement::ShardId;
    use wire::{Level, Receipt, Reply};
    use world::{ChunkId, Millis};

    fn read(id: u64, chunks: usize) -> Answer {
        let receipt =
            Receipt { shard: ShardId(1), node: NodeId(1), slot: Slot(1), level: Level::Strong, bound_ms: None };
        let reply = Reply::Estate(vec![(ChunkId::new(1, 1).unwrap(), 1); chunks]);
        Answer::new(id, AnswerBody::Read { reply, receipt })
    }

    #[test]
    fn congested_gateway_gets_refusal_for_large_read_and_all_other_answers() {
        let others = [read(2, 1), Answer::new(3, AnswerBody::Changed)];
        let refusal = Answer::new(1, AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: RETRY_AFTER_MS }));

        let sent = shed(&[&[read(1, 10_000)], &others[..]].concat(), CONGESTED_BYTES + 1, || {});
        assert_eq!(sent, [&[refusal], &others[..]].concat());
    }

    #[test]
    fn gateway_that_reads_nothing_keeps_room_for_notices() {
        let notice = Answer::new(0, AnswerBody::Time(Millis(1)));
        let mut answers = vec![read(1, 1); 1_000];
        answers.push(notice.clone());

        let room = 10 * codec::encoded_len(&answers[0]);
        assert_eq!(shed(&answers, FULL_BYTES - room, || {}), [&answers[..10], &[notice]].concat());
    }
}
