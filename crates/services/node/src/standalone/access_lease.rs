//! Decides whether a standalone gateway may serve tokens: only while its access list is level with that of the nodes that it reaches.

use std::time::Instant;
use wire::gateways::{GatewayUpdate, HEARTBEAT_TIMEOUT, RosterExcerpt, RosterVersion};
use world::access::AccessRecord;

/// The versions that the gateway has, and until when they count as current.
#[derive(Debug, Default)]
pub struct AccessLease {
    pub access: u64,
    pub roster: Option<RosterVersion>,
    /// When a node last had this roster.
    roster_confirmed: Option<Instant>,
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
    /// Takes the answer to a heartbeat from the time `sent`. The lease counts from then, because the process may have been frozen since.
    pub fn renew(&mut self, sent: Instant, update: GatewayUpdate) -> Changes {
        let mut records = update.records;
        records.retain(|record| record.seq > self.access);
        self.access = records.last().map_or(self.access, |last| last.seq);

        let is_behind = self.access < update.access;
        if is_behind {
            self.target = Some((update.access, sent));
        } else {
            self.renewed = self.renewed.max(Some(sent));
        }

        // If no node has had this roster for a while, the whole cluster has gone back in time.
        let is_confirmed = update.roster.is_none();
        let roster = update
            .roster
            .filter(|theirs| Some(theirs.version) > self.roster || !is_recent(self.roster_confirmed, sent));
        if is_confirmed || roster.is_some() {
            self.roster_confirmed = self.roster_confirmed.max(Some(sent));
        }
        self.roster = roster.as_ref().map(|roster| roster.version).or(self.roster);

        Changes { has_more: is_behind && !records.is_empty(), records, roster }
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
        assert!(lease.renew(now, update(&[1, 2], 3, 1)).has_more);
        assert!(!lease.renew(now, update(&[1, 2], 3, 1)).has_more, "one node is asked for the rest");
        assert!(lease.renew(now, update(&[1], 1, 1)).records.is_empty(), "an older record would undo a later one");
        assert!(lease.end(now).is_none());

        lease.renew(now, update(&[3], 3, 1));
        assert!(lease.end(now).is_some() && lease.end(now + HEARTBEAT_TIMEOUT).is_none());
    }

    #[test]
    fn an_older_roster_counts_only_when_no_node_has_the_newer_one() {
        let (mut lease, now) = (AccessLease::default(), Instant::now());
        assert!(lease.renew(now, update(&[], 0, 7)).roster.is_some());
        lease.renew(now + HEARTBEAT_TIMEOUT, GatewayUpdate::default());
        assert!(lease.renew(now + HEARTBEAT_TIMEOUT, update(&[], 0, 6)).roster.is_none());
        assert!(lease.renew(now + 2 * HEARTBEAT_TIMEOUT, update(&[], 0, 6)).roster.is_some());
    }
}
