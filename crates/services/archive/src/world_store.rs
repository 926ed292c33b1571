//! Where a [`Replay`](crate::Replay) keeps its checkpoints: the part of a node's page store that it needs.

use crate::error::Error;
use bytes::Bytes;
use land::LazyPage;
use placement::{Membership, ShardId};
use storage::{CheckpointDelta, PageSplit, Pages, ShardPages};
use wire::peer::SnapshotPart;

/// The size of a part that is read back.
const PART_BYTES: usize = 2 << 20;

/// The checkpoints of shards that cover each bucket at most once. Calls block, and each write is atomic and durable.
pub trait WorldStore {
    /// See [`Pages::commit`].
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), Error>;

    /// See [`Pages::split`].
    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        number: u64,
        share: PageSplit<'_>,
    ) -> Result<(), Error>;

    /// See [`Pages::merge`].
    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), Error>;

    /// Removes a shard's checkpoint.
    fn remove(&mut self, shard: ShardId) -> Result<(), Error>;

    /// The shards that have a checkpoint, ascending.
    fn shards(&self) -> Result<Vec<ShardId>, Error>;

    /// Each shard's checkpoint, with the [needed](LazyPage::needed) prefix of each lazy page.
    fn load(&self, shards: &[ShardId]) -> Result<Vec<Option<ShardPages>>, Error>;

    /// Each of these pages.
    fn lazy_pages(&self, wanted: &[(ShardId, LazyPage)]) -> Result<Vec<Option<Bytes>>, Error>;

    /// The part of the shard's checkpoint that follows `before`, which is not the last; `None` if there is no checkpoint.
    fn part(&mut self, shard: ShardId, before: Option<&SnapshotPart>) -> Result<Option<SnapshotPart>, Error>;
}

/// Whether the shard with this checkpoint asks its store for single rows. A head that cannot be read is reported at its restore.
pub fn evicts_rows(head: &[u8]) -> bool {
    shard::checkpoint::stored_level(head).is_ok_and(|level| level >= land::ROWS_EVICTED_SINCE)
}

/// Copies every checkpoint into an empty store.
pub fn copy_world(from: &mut dyn WorldStore, to: &mut dyn WorldStore) -> Result<(), Error> {
    for shard in from.shards()? {
        let mut next = from.part(shard, None)?;
        while let Some(part) = next {
            next = if part.last { None } else { from.part(shard, Some(&part))? };
            to.commit(&[delta_of(part)])?;
        }
    }
    Ok(())
}

pub(crate) fn delta_of(SnapshotPart { shard, slot, head, pages, .. }: SnapshotPart) -> CheckpointDelta {
    CheckpointDelta { shard, slot, head, pages: pages.into_iter().map(|(key, page)| (key, Some(page))).collect() }
}

impl<P: Pages> WorldStore for P {
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), Error> {
        Ok(Pages::commit(self, deltas)?)
    }

    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        number: u64,
        share: PageSplit<'_>,
    ) -> Result<(), Error> {
        Ok(Pages::split(self, delta, child, number, share).map(drop)?)
    }

    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), Error> {
        Ok(Pages::merge(self, delta, child, goes)?)
    }

    fn remove(&mut self, shard: ShardId) -> Result<(), Error> {
        Ok(self.set_memberships(&[(shard, Membership::Left(0))])?)
    }

    fn shards(&self) -> Result<Vec<ShardId>, Error> {
        Ok(Pages::shards(self)?.into_iter().map(|(shard, _)| shard).collect())
    }

    fn load(&self, shards: &[ShardId]) -> Result<Vec<Option<ShardPages>>, Error> {
        shards.iter().map(|shard| Ok(Pages::load(self, *shard, LazyPage::needed)?)).collect()
    }

    fn lazy_pages(&self, wanted: &[(ShardId, LazyPage)]) -> Result<Vec<Option<Bytes>>, Error> {
        wanted.iter().map(|&(shard, page)| Ok(self.page(shard, &page.key().to_bytes())?)).collect()
    }

    fn part(&mut self, shard: ShardId, before: Option<&SnapshotPart>) -> Result<Option<SnapshotPart>, Error> {
        let after: Option<Bytes> = before.and_then(|part| Some(part.pages.last()?.0.clone()));
        let found = storage::next_part(self, shard, before.map(|part| part.slot), after.as_deref(), PART_BYTES)?;
        let Some((slot, part)) = found else { return Ok(None) };

        if part.last {
            self.unpin(shard);
        }
        Ok(Some(SnapshotPart { shard, slot, after, head: part.head, pages: part.pages, last: part.last }))
    }
}
