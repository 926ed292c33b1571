//! Tenures: when each player last worked in each chunk, so that land which is left alone lapses.
//!
//! Ages count the [journal's ticks](super::journal), so a wrong wall clock, an outage or a restore takes nobody's land. Tenures have pages
//! of their own and stay in memory, because the chunks that lapse are the ones that were evicted long ago.
//!
//! Invariant: in a world whose land lapses, each owner in each chunk has a tenure. In any other world there are none.

use super::table::{Index, Row, Table, keyed_by};
use primitives::part::btree_bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use world::{ChunkId, PlayerName};

pub type Tenures = Table<Tenure>;

type Tenant = (ChunkId, PlayerName);

/// The tick of the last renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Tenure(pub u64);

#[derive(Clone, Debug, Default)]
pub struct ByAge(BTreeSet<(u64, Tenant)>);

impl Row for Tenure {
    type Key = Tenant;
    type Index = ByAge;

    keyed_by!(Tenure(chunk, player));

    fn extra_bytes(&self) -> usize {
        btree_bytes::<(u64, Tenant)>(1)
    }
}

impl Index<Tenure> for ByAge {
    fn add(&mut self, tenant: &Tenant, tenure: &Tenure) {
        self.0.insert((tenure.0, *tenant));
    }

    fn remove(&mut self, tenant: &Tenant, tenure: &Tenure) {
        self.0.remove(&(tenure.0, *tenant));
    }
}

impl Tenures {
    pub fn oldest_first(&self) -> impl Iterator<Item = (Tenure, Tenant)> {
        self.index().0.iter().map(|(tick, tenant)| (Tenure(*tick), *tenant))
    }

    pub fn renew(&mut self, tenant: Tenant, tick: u64) {
        if self.get(&tenant) != Some(&Tenure(tick)) {
            self.insert(tenant, Tenure(tick));
        }
    }

    pub fn clear(&mut self) {
        while let Some(&(_, tenant)) = self.index().0.first() {
            self.remove(tenant);
        }
    }

    /// The count of ticks jumps, as in a merge. No tenure gets older by that.
    pub fn rebase(&mut self, from: u64, to: u64) {
        for (Tenure(renewed), tenant) in self.oldest_first().collect::<Vec<_>>() {
            self.renew(tenant, to.saturating_sub(from.saturating_sub(renewed)));
        }
    }
}
