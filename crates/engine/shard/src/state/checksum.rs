//! The rolling checksum of a shard's state. Each slot extends it, so replicas are compared without reading their land, and two that
//! diverge once differ from then on.

use super::{ItemResult, State};
use crate::game::Game;
use paxos::Slot;
use std::collections::VecDeque;
use wire::Checksum;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The history keeps the checksum of every slot whose number is a multiple of this.
const HISTORY_STRIDE: u64 = 64;
const HISTORY_LEN: usize = 16;

impl State {
    /// The checksum of everything applied; `None` below feature level 2.
    pub fn checksum(&self) -> Option<u64> {
        self.checksum
    }

    /// Extends the checksum by the `batch` that was just applied at `slot`, by its `results`, and by the state's totals.
    pub(super) fn roll_checksum(&mut self, slot: Slot, batch: &[u8], results: &[ItemResult]) {
        let Some(mut sum) = self.checksum else { return };
        for result in results {
            if let (ItemResult::Output(output), Some(game)) = (result, &self.game) {
                sum = game.checksum_changes(sum, output);
            }
        }
        let own = [xxh3_64_with_seed(batch, sum), slot.0, self.log_time.0, self.since.0];
        let totals = self.game.as_ref().map(Game::checksum_totals).unwrap_or_default();
        let mut bytes = [0; 72];
        for (target, figure) in bytes.chunks_exact_mut(8).zip(own.into_iter().chain(totals)) {
            target.copy_from_slice(&figure.to_le_bytes());
        }
        self.checksum = Some(xxh3_64(&bytes));
    }
}

/// Checksums of recent slots. Every replica keeps the same slots, so one that lags can still be compared.
#[derive(Debug, Default)]
pub(super) struct ChecksumHistory(VecDeque<Checksum>);

impl ChecksumHistory {
    pub fn record(&mut self, slot: Slot, sum: Option<u64>) {
        if let Some(sum) = sum.filter(|_| slot.0.is_multiple_of(HISTORY_STRIDE)) {
            if self.0.len() == HISTORY_LEN {
                self.0.pop_front();
            }
            self.0.push_back(Checksum { slot, sum });
        }
    }

    /// The checksums of slots before `slot`, ascending.
    pub fn before(&self, slot: Slot) -> impl Iterator<Item = Checksum> {
        self.0.iter().copied().filter(move |checksum| checksum.slot < slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{SEED, claimable, envelope, rules};
    use crate::{Batch, Genesis, Item};
    use world::{Bucket, CharacterId, Command, FeatureLevel, Millis};

    #[test]
    fn replicas_that_come_to_different_results_with_the_same_log_have_different_checksums() {
        let field = claimable().next().unwrap();
        let claim = |player: &str, number| {
            Item::Write(envelope(number, player.parse().unwrap(), Command::Claim { field, character: CharacterId(0) }))
        };
        let genesis =
            Item::Genesis(Box::new(Genesis { seed: SEED, rules: rules(), buckets: (Bucket(0), Bucket(u16::MAX)) }));
        let sum = |player: &str, register: bool| {
            let mut state = State::default();
            let register = register.then(|| Item::Write(envelope(1, "sid".parse().unwrap(), Command::Register)));
            let items = [genesis.clone(), Item::Raise(FeatureLevel::SECOND)].into_iter().chain(register);
            state.apply(Slot(1), &Batch { time: Millis(1), items: items.collect() });
            state.roll_checksum(Slot(1), b"", &[]);
            let applied = state.apply(Slot(2), &Batch { time: Millis(1), items: vec![claim(player, 2)] });
            // Both replicas are told that the same bytes were chosen.
            state.roll_checksum(Slot(2), b"", &applied.results);
            state.checksum().expect("the log is at level 2")
        };
        assert_eq!(sum("scrat", false), sum("scrat", false));
        assert_ne!(sum("scrat", false), sum("sid", false), "another owner");
        assert_ne!(sum("scrat", false), sum("scrat", true), "another wallet");
    }
}
