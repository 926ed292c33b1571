//! Records where a slow operation spent its time.

use super::ClientProto;
use crate::details::Delay;
use crate::parts::Target;
use crate::slab::Key;
use crate::timers::Now;

impl ClientProto {
    /// If `op` is slow, attributes that to `part`, or else to its first part without an answer.
    #[inline]
    pub(super) fn note_delay(&mut self, op: Key, part: Option<Key>) {
        if let Some(began) = self.operations.began(op).filter(|began| self.now >= began.plus(Delay::THRESHOLD)) {
            self.record_delay(op, part, began);
        }
    }

    #[cold]
    fn record_delay(&mut self, op: Key, part: Option<Key>, began: Now) {
        let Some(part) = part.iter().chain(self.operations.parts(op)).find_map(|key| self.parts.get(*key)) else {
            return;
        };
        let row = if let Target::Bucket(bucket) = part.target { Some(self.routes.row(bucket)) } else { None };
        let last = Some(part.sends).filter(|sends| sends.count > 0);
        let sent = last.map_or(self.now, |last| last.at);

        let delay = Delay {
            shard: row.map(|row| row.shard),
            leader: row.and_then(|row| row.leader),
            node: last.map(|last| last.node),
            retries: part.sends.count.saturating_sub(1),
            cause: part.retries.last_failure,
            retrying: sent.since(began),
            last_attempt: self.now.since(sent),
        };
        self.operations.details(op).delay = Some(Box::new(delay));
    }
}
