//! How many reads have met each rank of a profile's SLA.

use crate::Failure;
use crate::progress::share;
use client::Client;
use serde::{Deserialize, Serialize};
use wire::Sla;

/// The reads under the SLA that ended in the measured time; also a part of `report.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SlaRanks {
    /// The SLA's ranks, best first.
    ranks: Vec<RankRow>,
    /// The number of reads that met no rank.
    unmet: u64,
    /// Their fraction of all reads under the SLA.
    unmet_share: f64,
}

/// The reads that have met one rank.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RankRow {
    /// The rank, such as `strong@20ms=1`.
    rank: String,
    /// The number of reads.
    reads: u64,
    /// Their fraction of all reads under the SLA.
    share: f64,
}

impl SlaRanks {
    /// What `clients` have counted since they connected; `None` without an SLA.
    pub async fn of(sla: Option<&Sla>, clients: &[Client]) -> Result<Option<Self>, Failure> {
        let Some(sla) = sla else { return Ok(None) };
        let mut all = Self::new(sla, &[], 0);
        for client in clients {
            let counts = client.sla_counts().await?;
            all.add(&Self::new(sla, counts.met(), counts.unmet()));
        }
        Ok(Some(all))
    }

    fn new(sla: &Sla, met: &[u64], unmet: u64) -> Self {
        let counts = met.iter().copied().chain(std::iter::repeat(0));
        let rows = sla.ranks().iter().zip(counts);
        let ranks = rows.map(|(rank, reads)| RankRow { rank: rank.to_string(), reads, share: 0.0 }).collect();
        Self { ranks, unmet, unmet_share: 0.0 }
    }

    /// Adds the reads of another client or generator.
    pub fn add(&mut self, other: &Self) {
        self.combine(other, u64::saturating_add);
    }

    /// Leaves out the reads that were counted `earlier`.
    #[must_use]
    pub fn since(mut self, earlier: &Self) -> Self {
        self.combine(earlier, u64::saturating_sub);
        self
    }

    /// The share of each rank, for people.
    pub fn describe(&self) -> String {
        let ranks = self.ranks.iter().map(|row| (row.rank.as_str(), row.share)).chain([("unmet", self.unmet_share)]);
        ranks.map(|(rank, share)| format!("{rank} {:.2} %", share * 1e2)).collect::<Vec<_>>().join(", ")
    }

    fn combine(&mut self, other: &Self, operation: fn(u64, u64) -> u64) {
        for (own, other) in self.ranks.iter_mut().zip(&other.ranks) {
            own.reads = operation(own.reads, other.reads);
        }
        self.unmet = operation(self.unmet, other.unmet);
        let total = self.ranks.iter().map(|row| row.reads).sum::<u64>() + self.unmet;
        for row in &mut self.ranks {
            row.share = share(row.reads, total);
        }
        self.unmet_share = share(self.unmet, total);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_cover_all_clients_and_leave_out_the_warm_up() {
        let sla = "strong@20ms=1,eventual@2s=0.2".parse().unwrap();
        let mut all = SlaRanks::new(&sla, &[15], 0);
        all.add(&SlaRanks::new(&sla, &[1, 3], 2));
        let measured = all.since(&SlaRanks::new(&sla, &[10], 1));
        assert_eq!(measured.describe(), "strong@20ms=1 60.00 %, eventual@2s=0.2 30.00 %, unmet 10.00 %");
    }
}
