//! The checks at the end of a run: replicas have converged, acorns are conserved, histories are linearizable, and clients' answers match
//! the log.

use super::{Oracle, PlayerNo};
use crate::clock::Time;
use checker::{FieldOp, FieldRet};
use land::{Land, audit};
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::ClientId;
use world::{ChunkId, FieldId, FieldView, PlayerName};

/// The maximum yield of one harvest in the test world.
const BEST_HARVEST: u128 = 32;

/// The land of every replica, with all touched chunks in memory.
pub type Lands = BTreeMap<ShardId, Vec<(NodeId, Land)>>;

impl Oracle {
    /// The chunks in which players have done anything.
    pub fn touched_chunks(&self) -> BTreeSet<ChunkId> {
        self.touched_fields()
            .chain(self.cheers.fields())
            .chain(self.changes.fields())
            .chain(self.timers.fields())
            .map(FieldId::chunk)
            .collect()
    }

    /// The players of the run.
    pub fn players(&self) -> impl Iterator<Item = PlayerName> {
        self.players.iter().copied()
    }

    /// The fields with which players have done anything.
    pub fn touched_fields(&self) -> impl Iterator<Item = FieldId> {
        self.histories.fields()
    }

    /// Checks what still holds after a recovery: acorns add up with the booked difference, and nothing that a survivor had is lost.
    fn check_recovered(&mut self, time: Time, lands: &[&Land], survived: &[(FieldId, PlayerName)]) {
        if let Err(imbalance) = audit(lands) {
            self.report(time, "conservation", imbalance);
        }
        let is_kept =
            |(field, owner): &&(FieldId, PlayerName)| lands.iter().any(|land| land.field(*field).owner == Some(*owner));
        if let Some((field, owner)) = survived.iter().find(|it| !is_kept(it)) {
            self.report(time, "recovery", format!("a survivor had {owner} as the owner of {field}, which is lost"));
        }
    }

    /// Compares the replicas' `lands` on `nodes` nodes with each other, with the log, and with what players were told.
    pub fn check_final_state(
        &mut self,
        time: Time,
        nodes: u32,
        lands: &Lands,
        client_of: impl Fn(PlayerNo) -> ClientId,
    ) {
        self.compare(time, nodes, lands);
        let firsts: Vec<&Land> = lands.values().filter_map(|replicas| Some(&replicas.first()?.1)).collect();
        self.check_final_commons(time, &firsts);
        if let Some(survived) = self.survived.clone() {
            return self.check_recovered(time, &firsts, &survived);
        }
        self.check_final_changes(time);
        self.check_final_timers(time, &firsts);
        match audit(&firsts) {
            Err(imbalance) => self.report(time, "conservation", imbalance),
            Ok(totals) => {
                let found = u128::from(totals.harvested.0);
                let harvests = self.harvests;
                let least = harvests.answered + harvests.rewards;
                if !(least..=least + harvests.unknown * BEST_HARVEST).contains(&found) {
                    let what = format!("{found} acorns were harvested, but players know of {harvests:?}");
                    self.report(time, "conservation", what);
                }
            }
        }
        if let Some(what) = self.balances.compare(&firsts) {
            self.report(time, "conservation", what);
        }
        self.check_actions(time);
        self.histories.resolve_open(&self.decided);
        if let Some(what) = self.histories.find_violation() {
            self.report(time, "linearizability", what);
        }
        if let Some(what) = self.trades.partially_visible() {
            self.report(time, "whole trades", what);
        }
        self.stats.whole_trades = self.trades.divisible() as u64;
        self.check_answers(time, client_of);
    }

    /// Checks that all replicas hold the same land, including every acknowledged claim.
    fn compare(&mut self, time: Time, nodes: u32, lands: &Lands) {
        let touched: Vec<FieldId> = self.histories.fields().collect();
        for replicas in lands.values() {
            let Some((first_node, first)) = replicas.first() else { continue };
            for (node, land) in &replicas[1..] {
                if land.parts().ledger.totals() != first.parts().ledger.totals()
                    || land.parts().ownership.owned() != first.parts().ownership.owned()
                {
                    let what = format!(
                        "{first_node} has {:?}, {node} {:?}",
                        first.parts().ledger.totals(),
                        land.parts().ledger.totals()
                    );
                    self.report(time, "same state", what);
                }
            }
        }
        for field in touched {
            let Some(replicas) = lands.get(&self.shard_of(field)) else { continue };
            let views: Vec<(NodeId, FieldView)> =
                replicas.iter().map(|(node, land)| (*node, land.field(field))).collect();
            for (node, view) in &views {
                let name = node.to_string();
                if let Err(error) = self.ownership.compare(&name, field, view.owner) {
                    self.report(time, "one owner", error);
                }
                if view != &views[0].1 {
                    let what = format!("{} has {:?}, {node} {view:?}", views[0].0, views[0].1);
                    self.report(time, "same state", what);
                }
            }
            // The final state counts as one more strong read of the field.
            let read = self.histories.begin(time, u64::MAX, field, FieldOp::Read);
            self.histories.answer(time, read, FieldRet::from(&views[0].1));
        }
        for nth in 0..nodes as usize {
            let found = self.ownership.verify(&format!("replica {nth}"), |field| {
                let replicas = lands.get(&self.shard_of(field))?;
                replicas[nth % replicas.len()].1.field(field).owner
            });
            if let Err(error) = found {
                self.report(time, "one owner", error);
            }
        }
    }

    /// Checks that the answers that clients received match the log.
    fn check_answers(&mut self, time: Time, client_of: impl Fn(PlayerNo) -> ClientId) {
        let differs = self.answers.iter().find_map(|(&(player, number), received)| {
            let decided = self.decided.get(&(client_of(player), number)).map(|(_, outcome)| outcome);
            (decided != Some(received))
                .then(|| format!("client {player} received {received:?} for {number:?}, the log has {decided:?}"))
        });
        let resurrected = self.expired.iter().find_map(|&(player, number)| {
            let (_, outcome) = self.decided.get(&(client_of(player), number))?;
            Some(format!("client {player}'s request {} has expired, but by the log it is {outcome:?}", number.0))
        });
        if let Some(what) = differs.or(resurrected) {
            self.report(time, "exactly once", what);
        }
        if let Some(shown) = self.unchecked_views.pop() {
            self.report(
                time,
                "watches",
                format!("a view was answered at a slot that no replica has applied: {shown:?}"),
            );
        }
    }
}
