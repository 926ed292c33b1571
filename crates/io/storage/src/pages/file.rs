//! [`FilePages`]: the page store in a redb file, and its handling of disk failures.
//!
//! Opening reads the whole file, because redb checks its own structure only when told to, never as it goes. Each value
//! also carries a checksum, to notice damage that happens later.

use super::redb_error::guarded;
use super::split::SplitRules;
use super::tables::{
    self, FORMAT, HEADS, Head, MEMBERS, META, PAGES, PinnedCheckpoint, STAGED, full_key, key_range, other_generation,
    verified,
};
use super::undivided::PendingSplit;
use super::{
    CheckpointDelta, CheckpointPart, MAX_PINNED, NeededPrefix, PageSplit, Pages, PagesError, ShardPages, StagedSnapshot,
};
use crate::{Identity, MergedLogs, Reserve, fsops};
use bytes::Bytes;
use paxos::Slot;
use placement::{Membership, ShardId};
use redb::{Database, ReadableDatabase, ReadableTable};
use std::cell::Cell;
use std::collections::VecDeque;
use std::ops::Bound;
use std::path::{Path, PathBuf};

/// Staged pages become durable after this many parts, and at the end.
const STAGE_SYNC: u32 = 16;

/// Opens the database; tests pass an opener whose disk fails.
type Opener = Box<dyn Fn() -> Result<Database, redb::Error> + Send + Sync>;

/// Checkpoints in one redb file.
pub struct FilePages {
    path: PathBuf,
    opener: Opener,
    /// `None` after the disk was full, until the file has been reopened successfully.
    database: Option<Database>,
    poisoned: Option<String>,
    /// Checkpoints pinned for snapshot transfers, in eviction order: fully read ones first, then the least recently read.
    pinned: VecDeque<PinnedCheckpoint>,
    /// Parts staged since the last one that was made durable.
    unsynced: u32,
    /// Whether every part is made durable, as it is once the disk has been full. A failed write rolls the other parts back, and a
    /// transfer that starts over would meet the full disk at the same point.
    syncs_every_part: bool,
    /// The shard that a failed split may have created. The file cannot tell it from one that this node had joined before.
    splitting: Option<ShardId>,
    split_rules: Option<SplitRules>,
    reserve: Reserve,
}

impl FilePages {
    /// Creates an empty store at `path`, where no file may exist yet. `cache_bytes` limits redb's cache.
    pub fn create(path: &Path, identity: Identity, cache_bytes: usize) -> Result<Self, PagesError> {
        let failed = |doing| move |source| PagesError::Io { doing, path: path.to_owned(), source };
        let file = std::fs::OpenOptions::new().read(true).write(true).create_new(true).open(path);
        let file = file.map_err(failed("create"))?;
        let made = guarded(|| {
            let database = builder(cache_bytes).create_file(file)?;
            let transaction = database.begin_write()?;
            {
                let mut meta = transaction.open_table(META)?;
                meta.insert("format", FORMAT.to_le_bytes().as_slice())?;
                meta.insert("identity", identity.to_bytes().as_slice())?;
                transaction.open_table(HEADS)?;
                transaction.open_table(PAGES)?;
                transaction.open_table(STAGED)?;
                transaction.open_table(MEMBERS)?;
            }
            transaction.commit()?;
            Ok(database)
        });
        let database = made.map_err(|fault| fault.into_error("create", path))?;
        fsops::sync_dir(path.parent().unwrap_or(Path::new("."))).map_err(failed("sync the directory of"))?;
        let opener = opener(path, cache_bytes);
        Ok(Self::of(path, opener, database))
    }

    /// Opens the store at `path`, which must belong to `identity`.
    pub fn open(path: &Path, identity: Identity, cache_bytes: usize) -> Result<Self, PagesError> {
        if !path.exists() {
            return Err(PagesError::Missing { file: path.to_owned() });
        }
        Self::open_with(path, identity, opener(path, cache_bytes))
    }

    pub(super) fn open_with(path: &Path, identity: Identity, opener: Opener) -> Result<Self, PagesError> {
        fsops::drop_page_cache(path);
        let database = open_and_check(path, &opener)?;
        let meta = guarded(|| {
            let meta = database.begin_read()?.open_table(META)?;
            let format = meta.get("format")?.map(|value| value.value().to_vec());
            let identity = meta.get("identity")?.map(|value| value.value().to_vec());
            Ok((format, identity))
        });
        let (format, found) = meta.map_err(|fault| fault.into_error("read", path))?;
        let damaged = |what: &str| PagesError::Damaged { file: path.to_owned(), what: what.to_owned() };
        let format = format.and_then(|bytes| Some(u32::from_le_bytes(bytes.try_into().ok()?)));
        let format = format.ok_or_else(|| damaged("it does not say its format"))?;
        if format != FORMAT {
            return Err(PagesError::OtherVersion { file: path.to_owned(), found: format, expected: FORMAT });
        }
        let found = found.and_then(|bytes| Some(Identity::from_bytes(bytes.as_slice().try_into().ok()?)));
        let found = found.ok_or_else(|| damaged("it does not say whose it is"))?;
        if found != identity {
            return Err(PagesError::OtherIdentity { file: path.to_owned(), found, expected: identity });
        }
        Ok(Self::of(path, opener, database))
    }

    fn of(path: &Path, opener: Opener, database: Database) -> Self {
        let (path, pinned) = (path.to_owned(), VecDeque::new());
        Self {
            path,
            opener,
            database: Some(database),
            poisoned: None,
            pinned,
            unsynced: 0,
            syncs_every_part: false,
            splitting: None,
            split_rules: None,
            reserve: Reserve::default(),
        }
    }

    /// Sets the reserve that is given up when the disk is full.
    #[must_use]
    pub fn with_reserve(self, reserve: Reserve) -> Self {
        Self { reserve, ..self }
    }

    /// Lets the store divide the pages of a split after its commit.
    #[must_use]
    pub fn with_split_rules(self, split_rules: Option<SplitRules>) -> Self {
        Self { split_rules, ..self }
    }

    /// They are read from the file each time, because a commit that has failed may have changed them.
    fn pending_splits(&self) -> Result<Vec<PendingSplit>, PagesError> {
        let found = self.read(|database| PendingSplit::list(&database.begin_read()?, self.split_rules))?;
        found.ok_or_else(|| PagesError::UnfinishedSplit { file: self.path.clone() })
    }

    fn pending_split(&self, shard: ShardId) -> Result<Option<PendingSplit>, PagesError> {
        Ok(self.pending_splits()?.into_iter().find(|split| split.concerns(shard)))
    }

    /// Divides all pages that these shards have yet to get.
    fn finish_splits(&mut self, shards: impl IntoIterator<Item = ShardId>) -> Result<(), PagesError> {
        self.reopen()?;
        for shard in shards {
            while let Some(split) = self.pending_split(shard)? {
                self.advance(&split)?;
            }
        }
        Ok(())
    }

    fn advance(&mut self, split: &PendingSplit) -> Result<(), PagesError> {
        self.write("divide a checkpoint in", |database| tables::advance(database, split))
    }

    /// Opens the file if a full disk has closed it.
    fn reopen(&mut self) -> Result<(), PagesError> {
        if self.database.is_some() { Ok(()) } else { self.write("open", |_| Ok(())) }
    }

    fn database(&self) -> Result<&Database, PagesError> {
        if let Some(why) = &self.poisoned {
            return Err(PagesError::Poisoned { file: self.path.clone(), why: why.clone() });
        }
        self.database.as_ref().ok_or_else(|| PagesError::Full { file: self.path.clone() })
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Database) -> Result<T, redb::Error>) -> Result<T, PagesError> {
        let database = self.database()?;
        guarded(|| read(database)).map_err(|fault| fault.into_error("read", &self.path))
    }

    pub(super) fn damaged(&self, what: String) -> PagesError {
        PagesError::Damaged { file: self.path.clone(), what }
    }

    /// The heads of all shards, ascending by shard.
    fn heads(&self) -> Result<Vec<(ShardId, Head)>, PagesError> {
        let found = self.read(|database| {
            let mut found = Vec::new();
            for entry in database.begin_read()?.open_table(HEADS)?.iter()? {
                let (shard, head) = entry?;
                found.push((ShardId(shard.value()), head.value().to_vec()));
            }
            Ok(found)
        })?;
        found.into_iter().map(|(shard, head)| Ok((shard, self.head(shard, &head)?))).collect()
    }

    fn head(&self, shard: ShardId, stored: &[u8]) -> Result<Head, PagesError> {
        Head::read(shard, stored).ok_or_else(|| self.damaged(format!("the checksum of the head of shard {shard}")))
    }

    /// Writes, giving up the reserve if the disk is full. After a failure the store can no longer be used, unless the
    /// disk was merely full: then the commit may or may not be in the file, so `write` must be repeatable.
    fn write<T>(
        &mut self,
        doing: &'static str,
        write: impl Fn(&Database) -> Result<T, redb::Error>,
    ) -> Result<T, PagesError> {
        let written = match self.try_write(doing, &write) {
            Err(error) if error.is_full() && self.reserve.lend() => self.try_write(doing, &write),
            done => done,
        };
        written.inspect(|_| self.reserve.end_loan())
    }

    fn try_write<T>(
        &mut self,
        doing: &'static str,
        write: &impl Fn(&Database) -> Result<T, redb::Error>,
    ) -> Result<T, PagesError> {
        if self.database.is_none() && self.poisoned.is_none() {
            self.database = Some(open(&self.path, &self.opener)?);
        }
        let database = self.database()?;
        let fault = match guarded(|| write(database)) {
            Ok(done) => return Ok(done),
            Err(fault) => fault,
        };
        let error = fault.into_error(doing, &self.path);
        // After any failure of the file, redb refuses all further use.
        self.pinned.clear();
        self.database = None;
        if error.is_full() {
            self.syncs_every_part = true;
            self.database = open(&self.path, &self.opener).ok();
        } else {
            self.poisoned = Some(error.to_string());
        }
        Err(error)
    }
}

impl FilePages {
    /// The latest checkpoint of `shard`, as of now.
    fn checkpoint(&self, shard: ShardId) -> Result<Option<PinnedCheckpoint>, PagesError> {
        let found = self.read(|database| {
            let transaction = database.begin_read()?;
            let head = transaction.open_table(HEADS)?.get(shard.0)?.map(|value| value.value().to_vec());
            Ok(head.map(|head| (head, transaction)))
        })?;
        let Some((head, transaction)) = found else { return Ok(None) };
        let Head { slot, generation, rest: head, .. } = self.head(shard, &head)?;
        Ok(Some(PinnedCheckpoint { shard, slot, head, generation, transaction }))
    }

    fn read_part(
        &self,
        checkpoint: &PinnedCheckpoint,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<CheckpointPart, PagesError> {
        let part =
            guarded(|| checkpoint.part(after, max_bytes)).map_err(|fault| fault.into_error("read", &self.path))?;
        part.ok_or_else(|| self.damaged(format!("the checksum of a page of shard {}", checkpoint.shard)))
    }
}

impl Pages for FilePages {
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), PagesError> {
        self.reopen()?;
        let splits = self.pending_splits()?;
        match self.write("commit a checkpoint to", |database| tables::commit(database, deltas, &splits))? {
            None => Ok(()),
            Some(refusal) => Err(refusal),
        }
    }

    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        number: u64,
        share: PageSplit<'_>,
    ) -> Result<bool, PagesError> {
        if self.splitting != Some(child.shard) {
            self.finish_splits([delta.shard])?;
        }
        let share = (share, self.split_rules);
        let created = Cell::new(self.splitting.take() == Some(child.shard));
        match self
            .write("split a checkpoint in", |database| tables::split(database, delta, child, number, share, &created))
        {
            Ok(None) => Ok(created.get()),
            Ok(Some(refusal)) => Err(refusal),
            Err(error) => {
                self.splitting = created.get().then_some(child.shard);
                Err(error)
            }
        }
    }

    fn advance_splits(&mut self) -> Result<bool, PagesError> {
        self.reopen()?;
        if let Some(split) = self.pending_splits()?.first() {
            self.advance(split)?;
        }
        Ok(!self.pending_splits()?.is_empty())
    }

    fn is_splitting(&self, shard: ShardId) -> bool {
        self.pending_split(shard).is_ok_and(|split| split.is_some())
    }

    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), PagesError> {
        self.finish_splits([delta.shard, child.shard])?;
        match self.write("merge checkpoints in", |database| tables::merge(database, delta, child, goes))? {
            None => Ok(()),
            Some(refusal) => Err(refusal),
        }
    }

    fn load(&self, shard: ShardId, needed: NeededPrefix) -> Result<Option<ShardPages>, PagesError> {
        let split = self.pending_split(shard)?;
        let (mut pages, mut prefixes, mut damaged) = (Vec::new(), Vec::new(), None);
        let mut take = |key: &[u8], value: &[u8]| {
            let short = Bytes::copy_from_slice(key.get(5..).unwrap_or_default());
            match verified(key, value).map(|page| (page, needed(&short, page))) {
                Some((page, Some(bytes))) => prefixes.push((short, Bytes::copy_from_slice(&page[..bytes]))),
                Some((page, None)) => pages.push((short, Bytes::copy_from_slice(page))),
                None => _ = damaged.get_or_insert(short),
            }
        };

        let head = self.read(|database| {
            let transaction = database.begin_read()?;
            let Some(head) = transaction.open_table(HEADS)?.get(shard.0)?.map(|value| value.value().to_vec()) else {
                return Ok(None);
            };
            let (first, end) = key_range(shard, Head::read(shard, &head).map_or(0, |head| head.generation));
            let table = transaction.open_table(PAGES)?;
            for entry in table.range(first.as_slice()..end.as_slice())? {
                let (key, value) = entry?;
                take(key.value(), value.value());
            }
            if let Some(split) = &split {
                split.for_each_of(shard, &table, take)?;
            }
            Ok(Some(head))
        })?;

        let Some(head) = head else { return Ok(None) };
        if let Some(key) = damaged {
            return Err(self.damaged(format!("the checksum of page {key:?} of shard {shard}")));
        }
        if split.is_some() {
            pages.sort();
            prefixes.sort();
        }
        let Head { slot, rest: head, .. } = self.head(shard, &head)?;
        Ok(Some(ShardPages { slot, head, pages, prefixes }))
    }

    fn page(&self, shard: ShardId, key: &[u8]) -> Result<Option<Bytes>, PagesError> {
        let split = self.pending_split(shard)?;
        let found = self.read(|database| {
            let transaction = database.begin_read()?;
            let head = transaction.open_table(HEADS)?.get(shard.0)?.map(|value| value.value().to_vec());
            let Some(head) = head else { return Ok(None) };
            // If the head is damaged, loading the shard reports it.
            let full = full_key(shard, Head::read(shard, &head).map_or(0, |head| head.generation), key);
            let table = transaction.open_table(PAGES)?;
            let value = match (table.get(full.as_slice())?, split) {
                (None, Some(split)) => split.find(&table, &full)?,
                (value, _) => value.map(|value| value.value().to_vec()),
            };
            Ok(value.map(|value| verified(&full, &value).map(Bytes::copy_from_slice)))
        })?;
        match found {
            None => Ok(None),
            Some(Some(value)) => Ok(Some(value)),
            Some(None) => {
                let key = Bytes::copy_from_slice(key);
                Err(self.damaged(format!("the checksum of page {key:?} of shard {shard}")))
            }
        }
    }

    fn scan(&self, shard: ShardId, after: &[u8], max_bytes: usize) -> Result<Option<Vec<(Bytes, Bytes)>>, PagesError> {
        let checkpoint = self.checkpoint(shard)?.filter(|_| !self.is_splitting(shard));
        checkpoint.map(|checkpoint| Ok(self.read_part(&checkpoint, Some(after), max_bytes)?.pages)).transpose()
    }

    fn shards(&self) -> Result<Vec<(ShardId, Slot)>, PagesError> {
        Ok(self.heads()?.into_iter().map(|(shard, head)| (shard, head.slot)).collect())
    }

    fn bases(&self) -> Result<Vec<(ShardId, Slot)>, PagesError> {
        Ok(self.heads()?.into_iter().map(|(shard, head)| (shard, head.base)).collect())
    }

    fn merged(&self) -> Result<MergedLogs, PagesError> {
        self.read(|database| tables::merged(&database.begin_read()?))
    }

    fn pin(&mut self, shard: ShardId) -> Result<Option<Slot>, PagesError> {
        self.finish_splits([shard])?;
        let Some(checkpoint @ PinnedCheckpoint { slot, .. }) = self.checkpoint(shard)? else { return Ok(None) };
        self.pinned.retain(|pinned| pinned.shard != shard || pinned.slot != slot);
        if self.pinned.len() >= MAX_PINNED {
            self.pinned.pop_front();
        }
        self.pinned.push_back(checkpoint);
        Ok(Some(slot))
    }

    fn unpin(&mut self, shard: ShardId) {
        self.pinned.retain(|pinned| pinned.shard != shard);
    }

    fn part(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<Option<CheckpointPart>, PagesError> {
        self.database()?;
        let Some(at) = self.pinned.iter().position(|pinned| pinned.shard == shard && pinned.slot == slot) else {
            return Ok(None);
        };
        let pinned = self.pinned.remove(at).expect("found just now");
        let read = self.read_part(&pinned, after, max_bytes);
        if matches!(&read, Ok(CheckpointPart { last: true, .. })) {
            self.pinned.push_front(pinned);
        } else {
            self.pinned.push_back(pinned);
        }
        read.map(Some)
    }

    fn stage(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        pages: &[(Bytes, Bytes)],
    ) -> Result<bool, PagesError> {
        self.finish_splits([shard])?;
        self.unsynced += 1;
        let durable = self.syncs_every_part || self.unsynced >= STAGE_SYNC;
        if durable {
            self.unsynced = 0;
        }
        // The store's own retry follows a full disk too.
        let durable = Cell::new(durable);
        self.write("put a checkpoint aside in", |database| {
            tables::stage(database, shard, slot, after, pages, durable.replace(true))
        })
    }

    fn staged(&self, shard: ShardId) -> Result<Option<StagedSnapshot>, PagesError> {
        self.read(|database| {
            let transaction = database.begin_read()?;
            let Some(slot) = transaction.open_table(STAGED)?.get(shard.0)?.map(|slot| slot.value()) else {
                return Ok(None);
            };
            let generation = other_generation(shard, &transaction.open_table(HEADS)?)?;
            let (first, end) = key_range(shard, generation);
            let table = transaction.open_table(PAGES)?;
            let mut range =
                table.range::<&[u8]>((Bound::Included(first.as_slice()), Bound::Excluded(end.as_slice())))?;
            let last = range.next_back().transpose()?;
            let after = last.map(|(key, _)| Bytes::copy_from_slice(key.value().get(5..).unwrap_or_default()));
            Ok(after.map(|after| StagedSnapshot { slot: Slot(slot), after }))
        })
    }

    fn install(&mut self, shard: ShardId, slot: Slot, head: &Bytes) -> Result<(), PagesError> {
        self.finish_splits([shard])?;
        self.unsynced = 0;
        let doing = "install a checkpoint in";
        let install = |database: &Database| tables::install(database, shard, slot, head);
        if self.syncs_every_part {
            return self.write(doing, install)?.map_or(Ok(()), Err);
        }

        let installed = self.try_write(doing, &install);
        // A full disk has rolled back the parts staged since the last sync. The caller must stage them again, using the reserve's space.
        if installed.as_ref().is_err_and(PagesError::is_full) && self.reserve.release_space() && self.database.is_none()
        {
            self.database = open(&self.path, &self.opener).ok();
        }
        installed?.map_or(Ok(()), Err)
    }

    fn set_memberships(&mut self, memberships: &[(ShardId, Membership)]) -> Result<(), PagesError> {
        self.finish_splits(memberships.iter().map(|(shard, _)| *shard))?;
        self.write("note memberships in", |database| {
            let mut transaction = database.begin_write()?;
            transaction.set_quick_repair(true);
            for &(shard, membership) in memberships {
                transaction.open_table(MEMBERS)?.insert(shard.0, tables::encode_membership(membership))?;
                if matches!(membership, Membership::Left(_)) {
                    transaction.open_table(HEADS)?.remove(shard.0)?;
                    transaction.open_table(STAGED)?.remove(shard.0)?;
                    let mut pages = transaction.open_table(PAGES)?;
                    tables::clear(&mut pages, shard, 0)?;
                    tables::clear(&mut pages, shard, 1)?;
                }
            }
            transaction.commit()?;
            Ok(())
        })
    }

    fn memberships(&self) -> Result<Vec<(ShardId, Membership)>, PagesError> {
        self.read(|database| {
            let mut found = Vec::new();
            for entry in database.begin_read()?.open_table(MEMBERS)?.iter()? {
                let (shard, encoded) = entry?;
                let membership = match encoded.value() {
                    (0, number) => Membership::Left(number),
                    (_, number) => Membership::Joined(number),
                };
                found.push((ShardId(shard.value()), membership));
            }
            Ok(found)
        })
    }
}

fn builder(cache_bytes: usize) -> redb::Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(cache_bytes);
    builder
}

fn opener(path: &Path, cache_bytes: usize) -> Opener {
    let path = path.to_owned();
    Box::new(move || Ok(builder(cache_bytes).open(&path)?))
}

fn open(path: &Path, opener: &Opener) -> Result<Database, PagesError> {
    guarded(opener).map_err(|fault| fault.into_error("open", path))
}

/// Like [`open`], but also checks the whole file against redb's checksums: later, redb would trust what it finds. It would
/// panic, or silently miss pages, and a chunk without a page counts as one that nobody has ever changed. The
/// checksums of the values cannot tell that.
///
/// This is needed after a clean shutdown too, since the disk or an operator may have changed the file.
fn open_and_check(path: &Path, opener: &Opener) -> Result<Database, PagesError> {
    let mut database = open(path, opener)?;
    match guarded(|| Ok(database.check_integrity()?)) {
        // `Ok(false)` means that a repair succeeded. If that went back to an earlier commit, the log either still has
        // what follows or reports the gap.
        Ok(_) => Ok(database),
        Err(fault) => {
            let error = fault.into_error("check", path);
            if !error.is_full() {
                // Closing would write to the damaged file, and panics on some kinds of damage. The process is about to
                // end anyway. (After a full disk it may go on, and open the file again.)
                std::mem::forget(database);
            }
            Err(error)
        }
    }
}
