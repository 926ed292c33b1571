//! This node's copy of the access list, and the anti-entropy protocol that keeps it current.
//!
//! A node with a replica of the directory's shard copies from that replica. Every node announces its version with each round of probes, and
//! pulls from a peer that is ahead. So a ban reaches every node that is connected to any other, whichever shards have a leader.

use crate::effect::Effect;
use crate::outbox::Outbox;
use paxos::NodeId;
use primitives::{AccessEntry, AccessList, AccessRecord};
use wire::accounts::AccessMessage;
use wire::peer::PeerMessage;

/// The most records in one message, and the most that one turn copies from the local replica.
pub(crate) const MAX_RECORDS: usize = 8_192;

#[derive(Debug)]
pub(crate) struct AccessCopy {
    list: AccessList,
    /// The version up to which the driver has the records.
    emitted: u64,
    /// Whether a pull was sent in this round of probes. One suffices, however many peers are ahead.
    is_pulling: bool,
    has_new_deletion: bool,
}

impl AccessCopy {
    pub fn new(list: AccessList) -> Self {
        Self { emitted: list.version(), list, is_pulling: false, has_new_deletion: false }
    }

    pub fn list(&self) -> &AccessList {
        &self.list
    }

    /// Whether a deletion has begun or ended since the last call.
    pub fn poll_deletion(&mut self) -> bool {
        std::mem::take(&mut self.has_new_deletion)
    }

    /// Announces the version. An empty list, as below feature level 3, sends nothing.
    pub fn announce(&mut self, peers: &[NodeId], outbox: &mut Outbox) {
        self.is_pulling = false;
        for &peer in peers.iter().filter(|_| !self.list.is_empty()) {
            outbox.send(peer, PeerMessage::Access(AccessMessage::Version(self.list.version())));
        }
    }

    pub fn handle(&mut self, from: NodeId, message: AccessMessage, outbox: &mut Outbox) {
        let own = self.list.version();
        let is_behind = match message {
            AccessMessage::Version(version) => version > own && !self.is_pulling,
            AccessMessage::Pull(after) => {
                let records = self.list.after(after).take(MAX_RECORDS).collect();
                outbox.send(from, PeerMessage::Access(AccessMessage::Records { after, records, version: own }));
                false
            }
            // The reply to a pull from before a restart may begin above this copy's version, and would leave a gap.
            AccessMessage::Records { after, .. } if after > own => false,
            AccessMessage::Records { records, version, .. } => {
                self.extend(records);
                (own + 1..version).contains(&self.list.version())
            }
        };
        if is_behind {
            self.is_pulling = true;
            outbox.send(from, PeerMessage::Access(AccessMessage::Pull(self.list.version())));
        }
    }

    /// Copies from `local`, the list of this node's replica, and passes the new records to the driver.
    pub fn finish_turn(&mut self, local: Option<&AccessList>, outbox: &mut Outbox) {
        if let Some(local) = local.filter(|local| local.version() > self.list.version()) {
            self.extend(local.after(self.list.version()).take(MAX_RECORDS));
        }
        if self.list.version() > self.emitted {
            outbox.emit(Effect::StoreAccess(self.list.after(self.emitted).collect()));
            self.emitted = self.list.version();
        }
    }

    fn extend(&mut self, records: impl IntoIterator<Item = AccessRecord>) {
        for record in records {
            if record.seq > self.list.version() {
                self.list.insert(record);
                match record.entry {
                    AccessEntry::Player(_, standing) => self.has_new_deletion |= standing.status.is_deleted(),
                    AccessEntry::Horizon(_) => _ = self.list.prune(),
                    AccessEntry::Token(_) | AccessEntry::ExpiringToken(..) => {}
                }
            }
        }
    }
}
