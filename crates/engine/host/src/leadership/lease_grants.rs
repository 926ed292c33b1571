//! Lease grants between pairs of nodes, on which the leases of all their shards rest.
//!
//! Each answer to a probe carries a grant: for its length, on the grantor's clock, the grantor leaves no ballot of the grantee that it
//! follows for another node's. The grant names an *epoch*. If the grantor leaves such a ballot after the grant has expired, it moves to the
//! next epoch, which voids all acknowledgements given under the old one. One number per pair of nodes thus serves all their shards.
//!
//! The answer also names the length, which operators change one node at a time. The grantee counts from when it *sent* the probe, and
//! subtracts a drift margin ([`usable`]). Clocks are never compared; only their rates are trusted.
//!
//! A restart of the grantee ends the epoch at once. A grant under which any of its ballots was followed still protects all of them until it
//! expires, since it is unknown which of them the restarted node leads.
//!
//! A restarted grantor has forgotten its grants. It uses new epochs, and leaves no ballot until the longest possible grant has expired.
//!
//! This follows `CockroachDB`'s leader leases on store liveness (2024). There the grantee counts the epoch. Here the grantor does, so
//! ending an epoch costs only one pair of nodes their leases.

use crate::clock::{Micros, Mono};
use paxos::NodeId;
use std::collections::BTreeMap;
use wire::peer::Epoch;

/// This node's grant to another.
#[derive(Clone, Copy, Debug)]
struct Grant {
    epoch: Epoch,
    /// When the grant expires, on this node's clock.
    until: Mono,
    /// When the grants from before the grantee's last known restart expire.
    before_restart: Mono,
}

/// The grants that this node has given and received.
#[derive(Debug)]
pub(crate) struct LeaseGrants {
    first: Epoch,
    length: Micros,
    /// The greatest rate error of any clock; `None` if leases are disabled.
    drift_ppm: Option<u64>,
    /// Until then a grant of an earlier boot may be valid.
    quarantine: Mono,
    given: BTreeMap<NodeId, Grant>,
    /// The epoch of each node's grant to this one, and until when it is usable.
    received: BTreeMap<NodeId, (Epoch, Mono)>,
    /// Answers to earlier probes do not count, because this machine's clocks have diverged since.
    trusted_from: Mono,
}

/// How much of a grant is safe to use if both nodes' clocks may drift by up to `drift_ppm`.
pub fn usable(length: Micros, drift_ppm: u64) -> Micros {
    let wide =
        u128::from(length.0) * u128::from(1_000_000_u64.saturating_sub(drift_ppm)) / u128::from(1_000_000 + drift_ppm);
    Micros(u64::try_from(wide).expect("not more than the length"))
}

impl LeaseGrants {
    pub fn new(boot: u64, length: Micros, drift_ppm: u64, quarantine: Mono) -> Self {
        Self {
            first: Epoch(boot << 32),
            length,
            drift_ppm: Some(drift_ppm),
            quarantine,
            given: BTreeMap::new(),
            received: BTreeMap::new(),
            trusted_from: Mono(0),
        }
    }

    /// Ignores grants to this node, so that its leaders ask a quorum for each read.
    pub fn disable_leases(&mut self) {
        self.drift_ppm = None;
    }

    /// Extends the grant to `node`. Returns its epoch and length.
    pub fn give(&mut self, now: Mono, node: NodeId) -> (Epoch, Micros) {
        let (length, until) = (self.length, now.plus(self.length));
        let given = self.given(now, node);
        given.until = given.until.max(until);
        (given.epoch, length)
    }

    /// The epoch of the current grant to `node`.
    pub fn epoch(&self, node: NodeId) -> Epoch {
        self.given.get(&node).map_or(self.first, |given| given.epoch)
    }

    /// Whether a ballot of `node` must not be left yet. `following` means that entries of that ballot were accepted in this boot, and that
    /// no restart of `node` was detected since.
    pub fn protects(&self, now: Mono, node: NodeId, following: bool) -> bool {
        let stands = |given: &Grant| now < given.before_restart || following && now < given.until;
        now < self.quarantine || self.given.get(&node).is_some_and(stands)
    }

    /// Ends the epoch of a grantee that has restarted. The news may be late, and one of its ballots may belong to the new boot, so the
    /// grant protects all of them until it expires. The exception is when none was `followed` since the previous restart: then no lease
    /// rests on this epoch. Without that exception, a node in a crash loop would block elections for ever.
    pub fn restarted(&mut self, now: Mono, node: NodeId, followed: bool) {
        let given = self.given(now, node);
        given.epoch = Epoch(given.epoch.0 + 1);
        if followed {
            given.before_restart = given.until;
        }
    }

    fn given(&mut self, now: Mono, node: NodeId) -> &mut Grant {
        let epoch = self.first;
        self.given.entry(node).or_insert(Grant { epoch, until: now, before_restart: now })
    }

    /// Ends the epoch, because this node leaves an unprotected ballot of `node` that it followed.
    pub fn end(&mut self, now: Mono, node: NodeId) {
        let given = self.given(now, node);
        assert!(given.until <= now, "the grant to {node} lasts until {:?}, now is {now:?}", given.until);
        given.epoch = Epoch(given.epoch.0 + 1);
    }

    /// Records the grant in the answer to a probe sent at `sent`. Returns whether the epoch has changed.
    pub fn receive(&mut self, node: NodeId, (epoch, length): (Epoch, Micros), sent: Mono) -> bool {
        if sent < self.trusted_from {
            return false;
        }
        let until = sent.plus(self.drift_ppm.map_or(Micros::ZERO, |drift_ppm| usable(length, drift_ppm)));
        let before = self.received.get(&node).copied();
        self.received.insert(node, before.map_or((epoch, until), |before| before.max((epoch, until))));
        before.is_none_or(|(before, _)| epoch > before)
    }

    /// The epoch of the last grant from `node`, and until when it is usable.
    pub fn received(&self, node: NodeId) -> Option<(Epoch, Mono)> {
        self.received.get(&node).copied()
    }

    /// This machine's clocks have diverged, so the age of the received grants is unknown.
    pub fn distrust(&mut self, now: Mono) {
        self.received.clear();
        self.trusted_from = now;
    }

    /// `node` has a new disk, and may reuse its epochs.
    pub fn forget(&mut self, node: NodeId) {
        self.received.remove(&node);
    }

    /// How long from `now` a grant of this node may remain valid.
    pub fn longest(&self, now: Mono) -> Micros {
        self.length.max(self.quarantine.since(now))
    }

    /// Whether a grant of an earlier boot may still be valid.
    pub fn in_quarantine(&self, now: Mono) -> bool {
        now < self.quarantine
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use shard::MS;

    const N2: NodeId = NodeId(2);

    fn grants() -> LeaseGrants {
        LeaseGrants::new(3, MS, 10_000, Mono(0))
    }

    #[test]
    fn a_grant_protects_followed_ballots_until_it_expires() {
        let mut grants = grants();
        grants.give(Mono(10), N2);
        assert!(grants.protects(Mono(1_009), N2, true));
        assert!(!grants.protects(Mono(1_010), N2, true));
        assert!(!grants.protects(Mono(11), N2, false));
        assert!(!grants.protects(Mono(11), NodeId(3), true));
    }

    #[test]
    fn an_ended_epoch_is_not_reused_even_after_a_restart() {
        let mut grants = grants();
        let (first, _) = grants.give(Mono(10), N2);
        grants.end(Mono(1_010), N2);
        let (second, _) = grants.give(Mono(1_011), N2);
        assert!(second > first);
        assert_eq!(grants.epoch(N2), second);
        assert!(LeaseGrants::new(4, MS, 0, Mono(0)).epoch(N2) > second);
    }

    #[test]
    fn a_grantees_restart_ends_the_epoch_but_not_the_protection() {
        let mut grants = grants();
        let (first, _) = grants.give(Mono(10), N2);
        grants.restarted(Mono(400), N2, true);
        let (second, _) = grants.give(Mono(500), N2);
        assert!(second > first);
        assert!(grants.protects(Mono(1_009), N2, false), "granted under the first epoch");
        assert!(!grants.protects(Mono(1_010), N2, false));
        assert!(grants.protects(Mono(1_499), N2, true));
        grants.end(Mono(1_500), N2);
        assert!(grants.epoch(N2) > second);
        // Acknowledgements from before the first grant must not count under it either.
        let (n3, named) = (NodeId(3), grants.epoch(NodeId(3)));
        grants.restarted(Mono(0), n3, true);
        assert!(grants.give(Mono(0), n3).0 > named && !grants.protects(Mono(0), n3, false));
    }

    #[test]
    fn a_crash_loop_does_not_extend_the_protection() {
        let mut grants = grants();
        let (mut last, _) = grants.give(Mono(10), N2);
        grants.restarted(Mono(400), N2, true);
        for boot in 1..10 {
            let (epoch, _) = grants.give(Mono(400 * boot), N2);
            assert!(epoch > last, "earlier acknowledgements count under no later grant");
            last = epoch;
            grants.restarted(Mono(400 * boot + 50), N2, false);
        }
        assert!(grants.protects(Mono(1_009), N2, false) && !grants.protects(Mono(1_010), N2, false));
    }

    #[test]
    #[should_panic(expected = "the grant to n2 lasts")]
    fn a_valid_grant_cannot_be_ended() {
        let mut grants = grants();
        grants.give(Mono(10), N2);
        grants.end(Mono(1_009), N2);
    }

    #[test]
    fn a_restarted_grantor_protects_every_ballot_during_quarantine() {
        let grants = LeaseGrants::new(2, MS, 0, Mono(5_000));
        assert!(grants.protects(Mono(4_999), N2, false));
        assert!(!grants.protects(Mono(5_000), N2, false));
    }

    #[test]
    fn a_grant_counts_from_the_probe_less_the_drift_margin() {
        let mut grants = grants();
        assert!(grants.receive(N2, (Epoch(7), MS), Mono(100)));
        assert!(!grants.receive(N2, (Epoch(7), MS), Mono(400)));
        assert_eq!(grants.received(N2), Some((Epoch(7), Mono(400 + 980))));
        // Neither a late answer to an earlier probe nor an old epoch changes anything.
        grants.receive(N2, (Epoch(7), MS), Mono(200));
        grants.receive(N2, (Epoch(6), MS), Mono(900));
        assert_eq!(grants.received(N2), Some((Epoch(7), Mono(400 + 980))));
        // n2 has come back with a shorter length than this node's own.
        assert!(grants.receive(N2, (Epoch(8), Micros(100)), Mono(500)));
        assert_eq!(grants.received(N2), Some((Epoch(8), Mono(500 + 98))));
    }

    #[test]
    fn no_grant_is_usable_with_leases_disabled() {
        let mut grants = grants();
        grants.disable_leases();
        grants.receive(N2, (Epoch(7), MS), Mono(100));
        assert_eq!(grants.received(N2), Some((Epoch(7), Mono(100))));
    }

    #[test]
    fn a_new_disk_may_reuse_lower_epochs() {
        let mut grants = grants();
        grants.receive(N2, (Epoch(5 << 32), MS), Mono(100));
        grants.forget(N2);
        assert_eq!(grants.received(N2), None);
        assert!(grants.receive(N2, (Epoch(1 << 32), MS), Mono(200)));
        assert_eq!(grants.received(N2), Some((Epoch(1 << 32), Mono(200 + 980))));
    }

    #[test]
    fn the_grantee_stops_first_at_the_greatest_drift() {
        let (length, ppm) = (1_000_000, 10_000);
        // The grantor's clock runs fast, so its grant ends early; the grantee's runs slow.
        let granted_for = length * 1_000_000 / (1_000_000 + ppm);
        let used_for = usable(Micros(length), ppm).0 * 1_000_000 / (1_000_000 - ppm);
        assert!(used_for <= granted_for, "{used_for} {granted_for}");
        assert!(used_for > granted_for - 10, "no more is given away than needed: {used_for} {granted_for}");
    }
}
