//! Decides whether a standalone gateway may serve tokens: only while its access list is level with that of the nodes that it reaches.
//!
//! The lease runs on a clock that counts a suspend of the machine.

use boot_time::Instant;
use paxos::NodeId;
use std::collections::BTreeSet;
use wire::gateways::GatewayHeartbeat;
use wire::gateways::GatewayReport;
use wire::gateways::{GatewayUpdate, HEARTBEAT_TIMEOUT, RosterExcerpt, RosterVersion};
use world::access::AccessRecord;

/// The versions that the gateway has, and until when they count as current.
#[derive(Debug, Default)]
pub struct AccessLease {
    access: u64,
    roster: Option<RosterVersion>,
    /// When a node last had this roster.
    roster_confirmed: Option<Instant>,
    /// The nodes that have had an older roster since then.
    with_older_roster: BTreeSet<NodeId>,
    /// When a node last had nothing to add.
    renewed: Option<Instant>,
    /// The version of a node that is ahead, and when it said so. A node that lags must not renew the lease meanwhile.
    target: Option<(u64, Instant)>,
}

/// What an update adds.
pub struct Changes {
    pub records: Vec<AccessRecord>,
    pub roster: Option<RosterExcerpt>,
    /// Whether to ask the same node for more. Of the nodes that send the same records, that is only the first.
    pub has_more: bool,
}

fn is_recent(then: Option<Instant>, now: Instant) -> bool {
    then.is_some_and(|then| now < then + HEARTBEAT_TIMEOUT)
}

impl AccessLease {
    pub fn heartbeat(&self, report: GatewayReport) -> GatewayHeartbeat {
        GatewayHeartbeat { report, access: self.access, roster: self.roster }
    }

    /// The next answer brings the roster again.
    pub fn forget_roster(&mut self) {
        self.roster = None;
    }

    /// Takes the answer of `node`, one of `nodes`, to a heartbeat from the time `sent`. The lease counts from then, because the process may
    /// have been frozen since.
    pub fn renew(&mut self, (node, nodes): (NodeId, usize), sent: Instant, update: GatewayUpdate) -> Changes {
        let mut records = update.records;
        records.retain(|record| record.seq > self.access);
        self.access = records.last().map_or(self.access, |last| last.seq);

        let is_behind = self.access < update.access;
        if is_behind {
            self.target = self.target.filter(|(_, at)| is_recent(Some(*at), sent)).max(Some((update.access, sent)));
        } else {
            self.renewed = self.renewed.max(Some(sent));
        }

        let roster = self.adopt_roster((node, nodes), sent, update.roster);
        Changes { has_more: is_behind && !records.is_empty(), records, roster }
    }

    /// An older roster may trust a key that was dropped since. It is adopted only if the whole cluster has gone back to a copy: most nodes
    /// have an older one, and none has had the gateway's for a while.
    fn adopt_roster(
        &mut self,
        (node, nodes): (NodeId, usize),
        sent: Instant,
        theirs: Option<RosterExcerpt>,
    ) -> Option<RosterExcerpt> {
        let version = theirs.as_ref().map(|theirs| theirs.version).or(self.roster);
        if version < self.roster {
            self.with_older_roster.insert(node);
            if self.with_older_roster.len() <= nodes / 2 || is_recent(self.roster_confirmed, sent) {
                return None;
            }
        }

        self.with_older_roster.clear();
        self.roster_confirmed = self.roster_confirmed.max(Some(sent));
        theirs.filter(|_| std::mem::replace(&mut self.roster, version) != version)
    }

    /// When the lease ends; `None` if it is not valid at `now`.
    pub fn end(&self, now: Instant) -> Option<Instant> {
        let is_behind = self.target.is_some_and(|(version, at)| self.access < version && is_recent(Some(at), now));
        Some(self.renewed? + HEARTBEAT_TIMEOUT).filter(|end| now < *end && self.roster.is_some() && !is_behind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::access::{AccessEntry, TokenId};

    const N1: (NodeId, usize) = (NodeId(1), 3);
    const N2: (NodeId, usize) = (NodeId(2), 3);

    fn update(seqs: &[u64], access: u64, roster: u64) -> GatewayUpdate {
        let records = seqs.iter().map(|&seq| AccessRecord { seq, entry: AccessEntry::Token(TokenId(seq)) }).collect();
        let roster = Some(RosterExcerpt {
            version: RosterVersion { recoveries: 0, version: roster },
            ..RosterExcerpt::default()
        });
        GatewayUpdate { records, access, roster, ..GatewayUpdate::default() }
    }

    #[test]
    fn the_lease_needs_the_whole_list_of_the_node_that_is_ahead_and_expires() {
        let (mut lease, now) = (AccessLease::default(), Instant::now());
        assert!(lease.renew(N1, now, update(&[1, 2], 3, 1)).has_more);
        assert!(!lease.renew(N1, now, update(&[1, 2], 3, 1)).has_more, "one node is asked for the rest");
        assert!(lease.renew(N1, now, update(&[1], 1, 1)).records.is_empty(), "an older record would undo a later one");
        assert!(lease.end(now).is_none());

        lease.renew(N1, now, update(&[3], 3, 1));
        assert!(lease.end(now).is_some() && lease.end(now + HEARTBEAT_TIMEOUT).is_none());
    }

    #[test]
    fn an_older_roster_counts_only_when_most_nodes_have_it_and_none_the_newer_one() {
        let (mut lease, now) = (AccessLease::default(), Instant::now());
        assert!(lease.renew(N1, now, update(&[], 0, 7)).roster.is_some());
        lease.renew(N1, now + HEARTBEAT_TIMEOUT, GatewayUpdate::default());
        assert!(lease.renew(N1, now + HEARTBEAT_TIMEOUT, update(&[], 0, 6)).roster.is_none());
        assert!(lease.renew(N1, now + 2 * HEARTBEAT_TIMEOUT, update(&[], 0, 6)).roster.is_none(), "one node may lag");
        assert!(lease.renew(N2, now + 2 * HEARTBEAT_TIMEOUT, update(&[], 0, 6)).roster.is_some());
    }
}
