//! The request table in checkpoints, splits and merges.

use super::{ClientRecord, RequestTable};
use crate::checkpoint::{EngineKey, EnginePages, RestoreError};
use crate::game::Outcome;
use crate::game::ShardSlot;
use primitives::part::small_btree_bytes;
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use primitives::{FeatureLevel, Millis};
use wire::RequestNo;
use wire::{ClientId, codec};

impl Part<EngineKey> for RequestTable {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        let mut table = Self::default();
        for &(key, page) in pages {
            match key {
                EngineKey::Client(client) => {
                    let record: ClientRecord = codec::decode("client's answers", page)?;
                    table.by_activity.insert((record.active, client));
                    table.clients.get_or_insert_with(client.0, || record);
                }
                EngineKey::FirstRequests(number) => table.first_requests.restore(number, page)?,
                EngineKey::ClientScope(_) | EngineKey::Directory | EngineKey::Causes => {}
            }
        }
        table.recount();
        Ok(table)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        let mut changed = std::mem::take(&mut self.changed);
        changed.sort_unstable();
        changed.dedup();
        for client in changed {
            let page = self.clients.get_mut(&client.0).map(|record| {
                record.is_changed = false;
                codec::encode(record)
            });
            pages.set(EngineKey::Client(client), page.as_deref());
        }

        for (number, segment) in self.first_requests.take_changes() {
            pages.set(EngineKey::FirstRequests(number), segment);
        }
    }

    fn size(&self) -> Size {
        Size {
            pages: self.clients.len() + self.first_requests.pages(),
            bytes: self
                .clients
                .heap_bytes(|record| small_btree_bytes::<(RequestNo, Vec<ShardSlot>)>(record.decided_at.len()))
                + self.outcome_bytes
                + btree_bytes::<(Millis, ClientId)>(self.by_activity.len())
                + self.first_requests.heap_bytes(),
        }
    }

    /// A retry may reach either shard, so both keep the whole table.
    fn split_off(&mut self, _: Cut) -> Self {
        let mut child = self.clone();
        child.recount();
        child
    }

    /// Both tables may have a request from before a split, of which only one has the final outcome.
    fn absorb(&mut self, other: Self) {
        self.first_requests.absorb(other.first_requests);

        for (client, theirs) in other.clients.into_sorted() {
            let client = ClientId(client);
            self.changed.push(client);
            let Some(ours) = self.clients.get_mut(&client.0) else {
                self.by_activity.insert((theirs.active, client));
                self.clients.get_or_insert_with(client.0, || theirs);
                continue;
            };
            if theirs.active > ours.active {
                self.by_activity.remove(&(ours.active, client));
                self.by_activity.insert((theirs.active, client));
                ours.active = theirs.active;
            }
            for (number, outcome) in theirs.outcomes.iter() {
                if ours.outcomes.get(*number).is_none_or(|ours| matches!(ours, Outcome::UnderWay(_))) {
                    ours.outcomes.insert(*number, outcome.clone());
                    ours.decided_at
                        .extend(theirs.decided_at.get(number).map(|decided_at| (*number, decided_at.clone())));
                }
            }
            ours.floor = ours.floor.max(theirs.floor);
            ours.outcomes.forget_below(ours.floor);
            ours.decided_at.retain(|number, _| *number >= ours.floor);
        }
        self.recount();
    }

    fn raise(&mut self, level: FeatureLevel) {
        self.level = level;
    }

    fn reseed(&mut self, seed: u64) {
        self.clients.reseed(seed);
        self.first_requests.reseed(seed);
    }
}
