//! Keeps the directory's map of lasting homes in line with the policy, and tells what another policy would change in it.

use super::ClusterView;
use placement::home_map::{Founder, Pin};
use placement::homes::HomeSource;
use placement::{HomeMap, HomePolicy, Policies, ShardId};
use primitives::FeatureLevel;
use std::collections::BTreeMap;
use wire::{HomeChange, Order};

impl ClusterView<'_> {
    /// The order that updates the map. It waits for every shard's report, because the emptiest shards should be those that move.
    pub(super) fn fit_home_map(&self) -> Option<Order> {
        if !self.is_complete || !self.lists_all {
            return None;
        }

        let recorded = &self.directory.record().homes;
        let mut map = self.reassigned(self.policies);
        if !map.is_empty() {
            let pinned = self.directory.homes().iter().filter(|(_, home)| home.chosen == HomeSource::Operator);
            let pinned = pinned.filter(|(shard, home)| self.policies.may_lead_from(**shard, &map, &home.region));
            let pins = pinned.filter_map(|(shard, home)| {
                Some(Pin { buckets: self.shards.get(shard)?.buckets, region: home.region.clone() })
            });
            map.pins = pins.collect();
        }
        (map != *recorded).then(|| Order::HomeMap(Box::new(map)))
    }

    /// Whether the map has yet to assign the home that the policy promises `shard`.
    pub(super) fn awaits_home(&self, shard: ShardId) -> bool {
        let map = &self.directory.record().homes;
        self.policies.of(shard).home != HomePolicy::Players
            && self.policies.home_of(shard, map).is_none()
            && !map.reserved.contains(&self.policies.founder(shard))
    }

    /// The map that `policies` lead to, without pins.
    pub(super) fn reassigned(&self, policies: &Policies) -> HomeMap {
        let map = self.directory.record().homes.entering(self.policies.only_in(), policies);
        map.reassigned(policies, &self.founders())
    }

    /// The homes that differ in the map `after`, by pair of regions.
    pub(super) fn home_changes(&self, after: &HomeMap) -> Vec<HomeChange> {
        let before = &self.directory.record().homes;
        let home = |map: &HomeMap, shard: ShardId| map.assigned_to(self.policies.founder(shard)).map(str::to_owned);

        let mut changes = BTreeMap::new();
        for view in self.shards.values() {
            let (from, to) = (home(before, view.shard), home(after, view.shard));
            if from != to {
                let wallets = (self.level >= FeatureLevel::SEVENTH).then_some(0);
                let entry = changes.entry((from.clone(), to.clone()));
                let change = entry.or_insert(HomeChange { from, to, shards: 0, fields: 0, wallets });
                change.shards += 1;
                change.fields += view.fields;
                change.wallets = change.wallets.map(|wallets| wallets + self.wallets_in(view.shard));
            }
        }
        changes.into_values().collect()
    }

    fn wallets_in(&self, shard: ShardId) -> u64 {
        self.wallets.get(&shard).copied().unwrap_or(0)
    }

    fn founders(&self) -> Vec<Founder<'_>> {
        let mut founders = vec![Founder::default(); self.policies.founding_shards() as usize];
        for view in self.shards.values() {
            if let Some(founder) = founders.get_mut(self.policies.founder(view.shard).0 as usize - 1) {
                founder.fields += view.fields;
                founder.wallets += self.wallets_in(view.shard);
                founder.led_from = founder.led_from.or_else(|| self.region(view.leader));
            }
        }
        founders
    }
}
