//! The transactions that this leader coordinates, and their time-outs.
//!
//! A trade commits if every participant votes yes, so a leader may announce the commit before the votes are in its log, unless an abort
//! has been proposed. Only a leader that began the transaction, and has led ever since, can know that. So only that leader commits early,
//! and only that leader aborts on a time-out. A later leader waits for the votes.

use crate::game::ErrandId;
use std::collections::BTreeMap;

/// A transaction is aborted after this many retries with a vote missing: three seconds by default. An election takes about one.
const MAX_RETRIES: u32 = 12;

/// The transactions that this leader has begun and not aborted, each with its number of retries.
#[derive(Debug, Default)]
pub(super) struct Transactions(BTreeMap<ErrandId, u32>);

impl Transactions {
    pub fn begin(&mut self, id: ErrandId) {
        self.0.insert(id, 0);
    }

    pub fn began_here(&self, id: ErrandId) -> bool {
        self.0.contains_key(&id)
    }

    pub fn end(&mut self, id: ErrandId) {
        self.0.remove(&id);
    }

    /// Counts a retry, and takes the transactions to abort.
    pub fn time_out(&mut self, lacks_votes: impl Fn(ErrandId) -> bool) -> Vec<ErrandId> {
        self.0.retain(|id, _| lacks_votes(*id));
        self.0.values_mut().for_each(|retries| *retries += 1);
        self.0.extract_if(.., |_, retries| *retries > MAX_RETRIES).map(|(id, _)| id).collect()
    }
}
