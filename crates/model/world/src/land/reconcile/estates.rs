//! Rebuilds the estate index. Reports have no causes, so either end of one may be ahead of the other, even in a consistent cut.

use super::{Reconciler, Reconciliation, WorldPart};
use crate::land::EstateReport;
use crate::{Bucket, ChunkId, PlayerName};

/// More reports than a lost history can have made.
const SKIPPED_VERSIONS: u64 = 1 << 40;

/// Corrects the index of the recovered lands, and makes them report their chunks to the others again. `parts` are all lands of the world,
/// by bucket.
pub fn rebuild_estate_index(parts: &mut [WorldPart<'_>]) {
    Reconciler { parts, result: Reconciliation::default() }.rebuild_estate_index();
}

impl Reconciler<'_, '_> {
    pub(super) fn rebuild_estate_index(&mut self) {
        let enabled = self.lands().filter(|land| land.reports.is_enabled());
        let Some(highest) = enabled.map(|land| land.reports.version()).max() else { return };
        for part in self.parts.iter_mut().filter(|part| part.is_recovered) {
            part.land.reports.skip_versions(highest + SKIPPED_VERSIONS);
            part.land.changes.head = true;
        }

        for at in 0..self.parts.len() {
            let land = &self.parts[at].land;
            let indexed = land.index.entries().map(|(player, entry)| (entry.chunk, player));
            let chunks_of = |player| land.estate(&player).iter().map(move |(chunk, _)| (*chunk, player));
            let owned = land.estates.players().flat_map(chunks_of);

            for (chunk, player) in indexed.chain(owned).collect::<Vec<_>>() {
                self.reindex(chunk, player);
            }
        }
    }

    fn reindex(&mut self, chunk: ChunkId, player: PlayerName) {
        let seed = self.parts[0].land.seed;
        let (source, home) = (self.index(Bucket::of_chunk(seed, chunk)), self.index(Bucket::of_player(seed, &player)));
        let land = &self.parts[source].land;
        // A land below feature level 4 would not report the loss of the fields. It backfills them after its upgrade.
        if !land.reports.is_enabled() {
            return;
        }

        if self.parts[home].is_recovered {
            let (fields, version) = (land.estates.fields_in(&player, chunk), land.reports.version());
            self.parts[home].land.index_estate(&EstateReport { chunk, player, fields, version });
        } else if self.parts[source].is_recovered {
            self.parts[source].land.report_estate(chunk, player);
        }
    }
}
