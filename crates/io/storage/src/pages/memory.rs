//! [`MemoryPages`]: an in-memory page store with fault injection, for the simulator and tests.

use super::{
    CheckpointDelta, CheckpointPart, NeededPrefix, PageSplit, Pages, PagesError, ShardPages, StagedSnapshot, ends_at,
};
use crate::MergedLogs;
use bytes::Bytes;
use paxos::Slot;
use placement::{Membership, ShardId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::{io, path::PathBuf};

/// Checkpoints in memory, for simulation and tests. A commit is durable when it returns, so no method is needed to
/// simulate a crash: the store outlives the node that uses it. [`MemoryPages::restart`] simulates reopening it.
#[derive(Clone, Debug, Default)]
pub struct MemoryPages {
    shards: BTreeMap<ShardId, Checkpoint>,
    memberships: BTreeMap<ShardId, Membership>,
    merged: MergedLogs,
    staged: BTreeMap<ShardId, Checkpoint>,
    /// Checkpoints pinned for snapshot transfers, in eviction order. A restart clears them.
    pinned: VecDeque<(ShardId, Checkpoint)>,
    flipped: BTreeSet<(ShardId, Bytes)>,
    full: bool,
    shut: bool,
    fail_commit: bool,
    fail_durably: bool,
    /// The shard that a failed split has created.
    splitting: Option<ShardId>,
    poisoned: bool,
    commits: u64,
}

#[derive(Clone, Debug, Default)]
struct Checkpoint {
    slot: Slot,
    base: Slot,
    head: Bytes,
    pages: BTreeMap<Bytes, Bytes>,
}

impl MemoryPages {
    /// An empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// Simulates a restart of the node, which makes a poisoned store usable again.
    pub fn restart(&mut self) {
        self.poisoned = false;
        (self.fail_commit, self.fail_durably, self.splitting) = (false, false, None);
        self.pinned.clear();
    }

    /// Sets whether the disk is full from now on.
    pub fn set_full(&mut self, full: bool) {
        self.full = full;
    }

    /// Simulates a disk so full that the store could not be opened again after a failed write. Reads fail too, until a commit succeeds.
    pub fn shut(&mut self) {
        (self.full, self.shut) = (true, true);
    }

    /// How many commits have succeeded.
    pub fn commits(&self) -> u64 {
        self.commits
    }

    /// Makes the next commit fail, so that nothing of it is kept.
    pub fn fail_next_commit(&mut self) {
        self.fail_commit = true;
    }

    /// Sets whether writes report a full disk although they are durable, as a commit of redb may when its last sync fails.
    pub fn set_failing_durably(&mut self, failing: bool) {
        self.fail_durably = failing;
    }

    /// Flips a bit in a page: reading it reports damage until it is written again. Returns false if there is no such
    /// page.
    pub fn flip(&mut self, shard: ShardId, key: &[u8]) -> bool {
        let stored = self.shards.get(&shard).is_some_and(|shard| shard.pages.contains_key(key));
        stored && self.flipped.insert((shard, Bytes::copy_from_slice(key)))
    }

    fn check(&self) -> Result<(), PagesError> {
        if self.poisoned {
            return Err(PagesError::Poisoned { file: fake_path(), why: "injected failure".to_owned() });
        }
        Ok(())
    }

    fn intact(&self, shard: ShardId, key: &Bytes) -> Result<(), PagesError> {
        if self.flipped.contains(&(shard, key.clone())) {
            return Err(PagesError::Damaged { file: fake_path(), what: format!("page {key:?} of shard {shard}") });
        }
        Ok(())
    }

    /// The result of a write that has happened.
    fn written<T>(&self, result: T) -> Result<T, PagesError> {
        if self.fail_durably { Err(PagesError::Full { file: fake_path() }) } else { Ok(result) }
    }

    fn is_installed(&self, shard: ShardId, slot: Slot) -> bool {
        self.shards.get(&shard).is_some_and(|stored| stored.slot == slot && stored.base == slot)
    }

    fn write(&mut self, deltas: &[CheckpointDelta]) -> Result<(), PagesError> {
        self.check()?;
        let mut slots: BTreeMap<ShardId, Slot> = BTreeMap::new();
        for CheckpointDelta { shard, slot, .. } in deltas {
            let stored = slots.get(shard).copied().or_else(|| self.shards.get(shard).map(|stored| stored.slot));
            if let Some(stored) = stored.filter(|stored| stored > slot && !ends_at(deltas, *shard, *stored)) {
                return Err(PagesError::Backwards { shard: *shard, stored, offered: *slot });
            }
            slots.insert(*shard, *slot);
        }
        if self.full {
            return Err(PagesError::Full { file: fake_path() });
        }
        if self.fail_commit {
            self.poisoned = true;
            let source = io::Error::other("injected failure");
            return Err(PagesError::Io { doing: "commit a checkpoint to", path: fake_path(), source });
        }
        for delta in deltas {
            if self.staged.get(&delta.shard).is_some_and(|staged| staged.slot <= delta.slot) {
                self.staged.remove(&delta.shard);
            }
            let shard = self.shards.entry(delta.shard).or_default();
            shard.slot = delta.slot;
            shard.head = delta.head.clone();
            for (key, value) in &delta.pages {
                if !self.flipped.is_empty() {
                    self.flipped.remove(&(delta.shard, key.clone()));
                }
                match value {
                    Some(value) => shard.pages.insert(key.clone(), value.clone()),
                    None => shard.pages.remove(key),
                };
            }
        }
        self.commits += 1;
        self.shut = false;
        Ok(())
    }
}

impl MemoryPages {
    fn read_part(
        &self,
        shard: ShardId,
        stored: &Checkpoint,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<CheckpointPart, PagesError> {
        let from = after.map_or(Bound::Unbounded, |key| Bound::Excluded(Bytes::copy_from_slice(key)));
        let mut rest = stored.pages.range((from, Bound::Unbounded)).peekable();
        let (mut pages, mut bytes) = (Vec::new(), 0);
        while let Some((key, value)) =
            rest.next_if(|(key, value)| pages.is_empty() || bytes + key.len() + value.len() <= max_bytes)
        {
            self.intact(shard, key)?;
            bytes += key.len() + value.len();
            pages.push((key.clone(), value.clone()));
        }
        Ok(CheckpointPart { head: stored.head.clone(), pages, last: rest.peek().is_none() })
    }
}

impl Pages for MemoryPages {
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), PagesError> {
        self.write(deltas)?;
        self.written(())
    }

    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        number: u64,
        share: PageSplit<'_>,
    ) -> Result<bool, PagesError> {
        self.write(std::slice::from_ref(delta))?;
        self.staged.remove(&delta.shard);
        let Some(parent) = self.shards.get_mut(&delta.shard) else { return Ok(false) };
        let mut pages = BTreeMap::new();
        for (key, page) in std::mem::take(&mut parent.pages) {
            let [kept, moved] = share.divide(&key, &page);
            parent.pages.extend(kept);
            pages.extend(moved);
        }
        if !self.shards.contains_key(&child.shard) && !self.memberships.contains_key(&child.shard) {
            pages.extend(child.pages.iter().filter_map(|(key, page)| Some((key.clone(), page.clone()?))));
            let (slot, head) = (child.slot, child.head.clone());
            self.shards.insert(child.shard, Checkpoint { slot, base: slot, head, pages });
            self.memberships.insert(child.shard, Membership::Joined(number));
            self.staged.remove(&child.shard);
            self.splitting = Some(child.shard);
        }
        self.written(())?;
        Ok(self.splitting.take() == Some(child.shard))
    }

    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), PagesError> {
        let before = self.clone();
        self.write(std::slice::from_ref(child))?;
        if let Some(stored) = before.shards.get(&child.shard) {
            self.merged.insert(child.shard, stored.base.next()..=child.slot);
        }
        let merged = self.shards.remove(&child.shard).unwrap_or_default();
        let parent = self.shards.entry(delta.shard).or_default();
        for (key, page) in merged.pages.into_iter().filter(|(key, _)| goes(key)) {
            parent.pages.entry(key).or_insert(page);
        }
        self.staged.remove(&child.shard);
        self.memberships.insert(child.shard, Membership::ENDED);
        self.write(std::slice::from_ref(delta)).inspect_err(|_| *self = before)?;
        self.written(())
    }

    fn load(&self, shard: ShardId, needed: NeededPrefix) -> Result<Option<ShardPages>, PagesError> {
        self.check()?;
        let Some(stored) = self.shards.get(&shard) else { return Ok(None) };
        let mut loaded =
            ShardPages { slot: stored.slot, head: stored.head.clone(), pages: Vec::new(), prefixes: Vec::new() };
        for (key, value) in &stored.pages {
            self.intact(shard, key)?;
            match needed(key, value) {
                Some(bytes) => loaded.prefixes.push((key.clone(), value.slice(..bytes))),
                None => loaded.pages.push((key.clone(), value.clone())),
            }
        }
        Ok(Some(loaded))
    }

    fn page(&self, shard: ShardId, key: &[u8]) -> Result<Option<Bytes>, PagesError> {
        self.check()?;
        if self.shut {
            return Err(PagesError::Full { file: fake_path() });
        }
        let Some((key, value)) = self.shards.get(&shard).and_then(|stored| stored.pages.get_key_value(key)) else {
            return Ok(None);
        };
        self.intact(shard, key)?;
        Ok(Some(value.clone()))
    }

    fn shards(&self) -> Result<Vec<(ShardId, Slot)>, PagesError> {
        self.check()?;
        Ok(self.shards.iter().map(|(shard, stored)| (*shard, stored.slot)).collect())
    }

    fn bases(&self) -> Result<Vec<(ShardId, Slot)>, PagesError> {
        self.check()?;
        Ok(self.shards.iter().map(|(shard, stored)| (*shard, stored.base)).collect())
    }

    fn merged(&self) -> Result<MergedLogs, PagesError> {
        self.check()?;
        Ok(self.merged.clone())
    }

    fn scan(&self, shard: ShardId, after: &[u8], max_bytes: usize) -> Result<Option<Vec<(Bytes, Bytes)>>, PagesError> {
        self.check()?;
        let stored = self.shards.get(&shard);
        stored.map(|stored| Ok(self.read_part(shard, stored, Some(after), max_bytes)?.pages)).transpose()
    }

    fn pin(&mut self, shard: ShardId) -> Result<Option<Slot>, PagesError> {
        self.check()?;
        let Some(found) = self.shards.get(&shard) else { return Ok(None) };
        let slot = found.slot;
        self.pinned.retain(|(of, stored)| *of != shard || stored.slot != slot);
        if self.pinned.len() >= super::MAX_PINNED {
            self.pinned.pop_front();
        }
        self.pinned.push_back((shard, found.clone()));
        Ok(Some(slot))
    }

    fn unpin(&mut self, shard: ShardId) {
        self.pinned.retain(|(of, _)| *of != shard);
    }

    fn part(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<Option<CheckpointPart>, PagesError> {
        self.check()?;
        let Some(at) = self.pinned.iter().position(|(of, stored)| *of == shard && stored.slot == slot) else {
            return Ok(None);
        };
        let part = self.read_part(shard, &self.pinned[at].1, after, max_bytes)?;
        let read = self.pinned.remove(at).expect("found just now");
        if part.last {
            self.pinned.push_front(read);
        } else {
            self.pinned.push_back(read);
        }
        Ok(Some(part))
    }

    fn stage(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        pages: &[(Bytes, Bytes)],
    ) -> Result<bool, PagesError> {
        self.check()?;
        if self.full {
            return Err(PagesError::Full { file: fake_path() });
        }
        if self.is_installed(shard, slot) {
            return Ok(true);
        }
        let staged = self.staged.entry(shard).or_default();
        let last = staged.pages.last_key_value().map(|(key, _)| &key[..]);
        if after.is_none() {
            *staged = Checkpoint { slot, ..Checkpoint::default() };
        } else if staged.slot != slot {
            return Ok(false);
        } else if last != after {
            return Ok(pages.last().is_some_and(|(key, _)| last == Some(key)));
        }
        staged.pages.extend(pages.iter().cloned());
        self.written(true)
    }

    fn staged(&self, shard: ShardId) -> Result<Option<StagedSnapshot>, PagesError> {
        self.check()?;
        let Some(staged) = self.staged.get(&shard) else { return Ok(None) };
        let last = staged.pages.last_key_value().map(|(key, _)| key.clone());
        Ok(last.map(|after| StagedSnapshot { slot: staged.slot, after }))
    }

    fn install(&mut self, shard: ShardId, slot: Slot, head: &Bytes) -> Result<(), PagesError> {
        self.check()?;
        if let Some(stored) = self.shards.get(&shard).map(|stored| stored.slot).filter(|stored| *stored > slot) {
            return Err(PagesError::Backwards { shard, stored, offered: slot });
        }
        if self.full {
            return Err(PagesError::Full { file: fake_path() });
        }
        if self.is_installed(shard, slot) {
            return Ok(());
        }
        let staged = self.staged.remove(&shard).filter(|staged| staged.slot == slot).unwrap_or_default();
        self.shards.insert(shard, Checkpoint { slot, base: slot, head: head.clone(), pages: staged.pages });
        self.flipped.retain(|(flipped, _)| *flipped != shard);
        self.written(())
    }

    fn set_memberships(&mut self, memberships: &[(ShardId, Membership)]) -> Result<(), PagesError> {
        self.check()?;
        for &(shard, membership) in memberships {
            self.memberships.insert(shard, membership);
            if matches!(membership, Membership::Left(_)) {
                self.shards.remove(&shard);
                self.staged.remove(&shard);
            }
        }
        self.written(())
    }

    fn memberships(&self) -> Result<Vec<(ShardId, Membership)>, PagesError> {
        self.check()?;
        Ok(self.memberships.iter().map(|(shard, membership)| (*shard, *membership)).collect())
    }
}

fn fake_path() -> PathBuf {
    PathBuf::from("memory")
}
