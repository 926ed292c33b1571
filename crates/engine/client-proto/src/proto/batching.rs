//! Sends batches of single-field reads, and distributes their answers.

use super::ClientProto;
use crate::api::{Reason, Success};
use crate::parts::{Body, Part, Target};
use crate::read_batches::OpenBatch;
use crate::slab::Key;
use paxos::NodeId;
use wire::{Answer, AnswerBody, Level, Query, Reply, Request, RequestBody};
use world::{Bucket, FieldId};

/// An answer that matches no field query, so that the part is retried.
const MISMATCHED_ANSWER: AnswerBody = AnswerBody::Changed;

impl ClientProto {
    /// Adds a part to others for the same node, if it is of a kind that can be sent together. Returns whether it did.
    pub(super) fn batch(&mut self, key: Key, node: NodeId) -> bool {
        let Some((_, level, bucket)) = self.parts.get(key).and_then(field_read) else { return false };
        if self.batches.is_full() {
            return false;
        }
        self.batches.add(key, node, self.routes.index(bucket), level);
        true
    }

    /// The next batch to send.
    pub(super) fn send_batch(&mut self) -> Option<(NodeId, Request)> {
        while let Some(OpenBatch { node, level, mut parts, .. }) = self.batches.next_open() {
            // (An answer may have come in between.)
            parts.retain(|key| self.parts.is_ready(*key));
            if let [key] = parts[..] {
                return Some((node, self.send(key, node)));
            }
            let Some(&first) = parts.first() else { continue };
            let mut labels = Vec::with_capacity(parts.len());
            let mut fields = Vec::with_capacity(parts.len());
            let mut last = Bucket(0);
            for key in parts {
                if let Some((field, _, bucket)) = self.parts.get(key).and_then(field_read) {
                    fields.push(field);
                    last = last.max(bucket);
                }
                labels.push(self.parts.start_attempt(key, node, self.now, &self.options));
            }
            let Some((_, _, bucket)) = self.parts.get(first).and_then(field_read) else { continue };
            let shard = self.routes.row(bucket).shard;
            let (after, past) = (self.seen(shard, level), self.merged_shards_seen(last, level));
            let may_forward = self.parts.get(first).is_some_and(|part| self.should_forward(part, node));
            let body = RequestBody::Read { shard, query: Query::Fields(fields), level, after, past };
            return Some((node, Request { id: self.batches.sent(node, labels), body, may_forward }));
        }
        None
    }

    /// Handles an answer to several parts, or to none that is known here.
    pub(super) fn answer_batch(&mut self, node: NodeId, answer: Answer) {
        let Some(labels) = self.batches.answered(answer.id, node) else { return };
        match answer.body {
            AnswerBody::Read { reply: Reply::Fields(rows), receipt } if rows.len() == labels.len() => {
                self.session.saw(receipt.shard, receipt.slot);
                let mut rows = rows.unpack();
                for (nth, label) in labels.into_iter().enumerate() {
                    let Some(Ok(field)) = rows.next() else {
                        self.answer(node, Answer::new(label, MISMATCHED_ANSWER));
                        continue;
                    };
                    // The first part's answer already tells which node leads and how long it took, so that is not noted
                    // for the others.
                    let cheers = [(field.field, answer.cheers.of(field.field))].into_iter();
                    if let Some(op) = self.flying(label, node, field.field).filter(|_| nth > 0) {
                        self.add_cheers(op, cheers);
                        self.finish(op, Ok(Success::Field { field, receipt }));
                    } else {
                        let body = AnswerBody::Read { reply: Reply::Field(field), receipt };
                        self.answer(node, Answer { id: label, body, cheers: cheers.collect() });
                    }
                }
            }
            AnswerBody::Refused(refusal) => {
                for label in labels {
                    self.answer(node, Answer::new(label, AnswerBody::Refused(refusal.clone())));
                }
            }
            _ => {
                for label in labels {
                    self.answer(node, Answer::new(label, MISMATCHED_ANSWER));
                }
            }
        }
    }

    /// The operation whose attempt at `field`, with this label, is under way at `node`.
    fn flying(&self, label: u64, node: NodeId, field: FieldId) -> Option<Key> {
        let (attempt, part) = self.parts.flying(label)?;
        let asked = matches!(part.body, Body::Read { query: Query::Field(asked), .. } if asked == field);
        (attempt.node == node && asked).then_some(part.op)
    }
}

fn field_read(part: &Part) -> Option<(FieldId, Level, Bucket)> {
    if part.retries.last_failure == Some(Reason::BeingTraded) {
        // One field that is being traded would delay the whole batch.
        return None;
    }
    match (&part.body, part.target) {
        (&Body::Read { query: Query::Field(field), level }, Target::Bucket(bucket)) => Some((field, level, bucket)),
        _ => None,
    }
}
