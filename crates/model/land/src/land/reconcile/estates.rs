//! Rebuilds the estate index. Reports have no causes, so either end of one may be ahead of the other, even in a consistent cut.

use super::{Reconciler, Reconciliation, WorldPart};
use intershard::EstateReport;
use world::{Bucket, ChunkId, PlayerName};

/// More reports than a lost history can have made.
const SKIPPED_VERSIONS: u64 = 1 << 40;

/// Corrects the index of the recovered lands, and makes them report their chunks to the others again. `parts` are all lands of the world,
/// by bucket.
pub fn rebuild_estate_index(parts: &mut [WorldPart<'_>]) {
    Reconciler { lands: parts, result: Reconciliation::default() }.rebuild_estate_index();
}

impl Reconciler<'_, '_> {
    pub(super) fn rebuild_estate_index(&mut self) {
        let enabled = self.lands().filter(|land| land.parts.estate_reports.is_enabled());
        let Some(highest) = enabled.map(|land| land.parts.estate_reports.version()).max() else { return };
        for part in self.lands.iter_mut().filter(|part| part.is_recovered) {
            part.land.parts.estate_reports.skip_versions(highest + SKIPPED_VERSIONS);
        }

        for at in 0..self.lands.len() {
            let land = &self.lands[at].land;
            let indexed = land.parts.estate_index.entries().map(|(player, entry)| (entry.chunk, player));
            let chunks_of =
                |player| land.parts.ownership.chunks_of(&player).iter().map(move |(chunk, _)| (*chunk, player));
            let owned = land.parts.ownership.players().flat_map(chunks_of);

            for (chunk, player) in indexed.chain(owned).collect::<Vec<_>>() {
                self.reindex(chunk, player);
            }
        }
    }

    fn reindex(&mut self, chunk: ChunkId, player: PlayerName) {
        let seed = self.lands[0].land.env.seed;
        let (source, home) = (self.index(Bucket::of_chunk(seed, chunk)), self.index(Bucket::of_player(seed, &player)));
        let land = &self.lands[source].land;
        // A land below feature level 4 would not report the loss of the fields. It backfills them after its upgrade.
        if !land.parts.estate_reports.is_enabled() {
            return;
        }

        if self.lands[home].is_recovered {
            let (fields, version) =
                (land.parts.ownership.fields_in(&player, chunk), land.parts.estate_reports.version());
            self.lands[home].land.estates_mut().index_estate(&EstateReport { chunk, player, fields, version });
        } else if self.lands[source].is_recovered {
            self.lands[source].land.parts.estate_reports.add(chunk, player);
        }
    }
}
