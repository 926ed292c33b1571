//! Repeats in a restored world the removals of lines that follow its point, so that a restore does not publish what support has removed.

use crate::error::Error;
use crate::layers::LayerReader;
use crate::layout::{Run, ShardBase};
use crate::packs::PackReader;
use crate::replay::{Replay, decode, inconsistent};
use crate::store::Store;
use actions::{Action, ActionRequest};
use land::PageKey;
use shard::{Batch, Item};
use wire::Envelope;
use world::channel::LineId;
use world::document::Reader;

/// The requests that have removed lines, or have tried to.
#[derive(Debug, Default)]
pub(crate) struct Removals(Vec<ActionRequest>);

impl Removals {
    pub fn add_run(&mut self, run: &Run) -> Result<(), Error> {
        for value in &run.values {
            for item in decode(run.shard, run.after, value)?.into_iter().flat_map(|batch| batch.items) {
                if let Item::Write(Envelope::Action(call)) = item {
                    self.add(call.request);
                }
            }
        }
        Ok(())
    }

    /// Adds the removals in a base's audit log, which covers the gaps in the archive's log.
    pub async fn add_base(&mut self, store: &dyn Store, shards: &[ShardBase]) -> Result<(), Error> {
        let mut packs = PackReader::new(store);
        for base in shards {
            let mut reader = LayerReader::new(&base.layers);
            while let Some((key, page)) = reader.next(&mut packs, None).await? {
                let Ok(PageKey::JournalSegment(id)) = PageKey::from_bytes(&key) else { continue };
                let entries = land::entries_in_segment(id, &page).map_err(|error| inconsistent(base.shard, error))?;
                entries.into_iter().filter(|entry| entry.outcome.is_ok()).for_each(|entry| self.add(entry.request));
            }
        }
        Ok(())
    }

    fn add(&mut self, request: ActionRequest) {
        if matches!(request.action, Action::RemoveLine(_)) {
            self.0.push(request);
        }
    }

    /// Removes those of the lines that `world` shows, and returns them.
    pub fn apply(self, world: &mut Replay) -> Result<Vec<LineId>, Error> {
        let mut removed = Vec::new();
        for request in self.0 {
            let Action::RemoveLine(line) = &request.action else { continue };
            let found = world.shards().find(|(.., state)| {
                state.genesis().is_some_and(|genesis| state.holds(line.channel.bucket(genesis.seed)))
            });
            let Some((shard, time)) = found.map(|(shard, _, state)| (shard, state.log_time())) else { continue };

            world.load_pages_of(shard, &Batch { time, items: vec![Item::Write(request.clone().into())] })?;
            let Some(game) = world.get_mut(shard)?.state.game_mut() else { continue };
            let read = game.land().channels().read_lines(time, &line.channel, 0, Reader::Service, &|_| false);
            if read.is_ok_and(|read| read.lines.iter().any(|shown| shown.number == line.number)) {
                game.land_mut().act(time, &request);
                removed.push(**line);
            }
        }
        Ok(removed)
    }
}
