//! A node's data directory: its lock, its metadata files, and the opening of both stores.
//!
//! | name | content |
//! |---|---|
//! | `LOCK` | locked while a process uses the directory; names its pid |
//! | `VERSION` | format, feature level, cluster, node, incarnation, boots, longest lease grant; text with a checksum |
//! | `RESERVE` | no data: disk space to give back when the disk is full |
//! | `SPARE` | no data: the same, but only for `VERSION` and `PEERS`, without which a node could not even start |
//! | `PEERS` | the incarnation of each other node's disk that this node met first; text with a checksum |
//! | `UPGRADE` | which program made the directory, and whether the cluster stays at its feature level; text with a checksum |
//! | `FOUNDING` | how the cluster began: shards, voters, nodes; text with a checksum |
//! | `ROSTER` | the roster: members and their addresses; text with a checksum |
//! | `ACCESS` | the access list: bans and revocations; text with a checksum on each line |
//! | `CHEERS` | the outbox of cheers; text with a checksum |
//! | `STARTS` | the boot history, which detects a rolled-back disk; text with a checksum |
//! | `log/` | the log's segments |
//! | `pages.redb` | the checkpoints |

mod access;
mod adoption;
mod boots;
mod cheers;
mod error;
mod founding;
mod inspection;
mod peers;
mod roster;
#[cfg(test)]
mod tests;
mod text_file;
mod upgrade;
mod version;

pub use access::AccessFile;
pub use adoption::{Adoption, DiskBoots};
pub use error::DataError;
pub use inspection::{InspectedShard, Inspection, Progress};
pub use upgrade::Upgrade;

use crate::{
    Checkpointed, FileLog, FilePages, Identity, Incarnation, Log, LogOptions, MergedLogs, Pages, Reserve, fsops,
};
use boots::Boots;
use paxos::{NodeId, Recovered};
use peers::Peers;
use placement::{Boot, BootHistory, ClusterId, Founding, Membership, PeerBoots, Roster, ShardId};
use primitives::{Cheer, FeatureLevel};
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use version::Meta;

/// How long to wait for another process to release the data directory: a process that was just killed holds it until the disk has finished
/// its last operation.
pub const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Space for the small files and for the temporary files that replace them.
const SPARE_BYTES: u64 = 64 << 10;

/// A data directory locked by this process; dropping it releases the lock.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    meta: Meta,
    met: Peers,
    upgrade: Upgrade,
    founding: Option<Founding>,
    roster: Roster<()>,
    boot_file: Boots,
    /// The files are copies of those a node wrote, and it is not yet known whether they are the newest.
    copied: bool,
    /// A random number that identifies this boot.
    name: u64,
    reserve: Reserve,
    /// Space that the log and the checkpoints never use.
    spare: Reserve,
    /// The lock is released when this file is closed.
    _lock: File,
}

/// How the stores are opened.
#[derive(Clone, Copy, Debug)]
pub struct StoreOptions {
    /// The log's layout.
    pub log: LogOptions,
    /// Bytes of memory that redb may use as its cache.
    pub cache_bytes: usize,
    /// Bytes of disk space kept in reserve for when the disk is full.
    pub reserve_bytes: u64,
    /// See [`FilePages::with_split_rules`].
    pub split_rules: Option<crate::SplitRules>,
}

impl Default for StoreOptions {
    fn default() -> Self {
        Self { log: LogOptions::default(), cache_bytes: 16 << 20, reserve_bytes: 0, split_rules: None }
    }
}

/// The two open stores.
pub struct Stores {
    /// The log.
    pub log: FileLog,
    /// The checkpoints.
    pub pages: FilePages,
    /// What each replica starts from, for every shard that is in either store and that this node has not left.
    pub recovered: BTreeMap<ShardId, Recovered>,
    /// Which shards this node has joined or left.
    pub memberships: BTreeMap<ShardId, Membership>,
    /// What the log holds of merged shards. It stays until it is released.
    pub merged: MergedLogs,
}

impl DataDir {
    /// Locks the directory, creating it if need be, checks that it belongs to this node, and counts the boot. `new_incarnation` is random.
    /// It becomes the incarnation of a new directory, and the id of this boot in any case.
    pub fn open(
        path: &Path,
        cluster: ClusterId,
        node: NodeId,
        new_incarnation: Incarnation,
    ) -> Result<Self, DataError> {
        fsops::create_dir_durably(path).map_err(failed("create", path))?;
        let (lock, known) = lock_and_identify(path)?;
        let (is_new, upgrade) =
            (known.is_none(), text_file::read::<Upgrade>(&path.join("UPGRADE"))?.unwrap_or_default());
        let mut meta = if let Some(meta) = known {
            let Identity { cluster: found_cluster, node: found_node, .. } = meta.identity;
            if found_cluster != cluster {
                let path = path.to_owned();
                return Err(DataError::OtherCluster { path, found: found_cluster, expected: cluster });
            }
            if found_node != node {
                return Err(DataError::OtherNode { path: path.to_owned(), found: found_node, expected: node });
            }
            meta
        } else {
            Meta {
                identity: Identity { cluster, node, incarnation: new_incarnation },
                boots: 0,
                stores: false,
                lease_grant_ms: 0,
                level: FeatureLevel::FIRST,
            }
        };
        let met = text_file::read(&path.join("PEERS"))?.unwrap_or_default();
        let founding = text_file::read(&path.join("FOUNDING"))?;
        let roster = text_file::read(&path.join("ROSTER"))?.unwrap_or_default();
        let (boot_file, copied) = if is_new { Default::default() } else { Boots::read(path)? };
        let name = new_incarnation.0;
        meta.boots += 1;
        let [reserve, spare] = ["RESERVE", "SPARE"].map(|name| Reserve::found(&path.join(name)));
        let path = path.to_owned();
        let mut data =
            Self { path, meta, met, upgrade, founding, roster, boot_file, copied, name, reserve, spare, _lock: lock };
        if is_new {
            // This must happen before `VERSION` exists: a directory without `UPGRADE` counts as made by the first
            // release.
            data.store_upgrade(Upgrade { oldest: FeatureLevel::NEWEST, ..Upgrade::default() })?;
        }
        data.write_meta()?;
        data.spare.resize(SPARE_BYTES);
        Ok(data)
    }

    /// Opens both stores: the checkpoints, then the log from where they end. The first boot creates them; after that a
    /// missing store is an error, because a node without its log has forgotten its promises.
    pub fn open_stores(&mut self, options: StoreOptions) -> Result<Stores, DataError> {
        let (identity, log, pages) = (self.identity(), self.log_dir(), self.pages_path());
        if !self.meta.stores {
            // This node has made no promises yet, so whatever an interrupted first boot left behind can go.
            remove_if_there(&pages, |path| fs::remove_file(path))?;
            remove_if_there(&log, |path| fs::remove_dir_all(path))?;
            remove_if_there(&self.path.join("PEERS"), |path| fs::remove_file(path))?;
            (self.met, self.boot_file.past, self.copied) = (Peers::default(), BootHistory::default(), false);
            fs::create_dir(&log).map_err(failed("create", &log))?;
            drop(FilePages::create(&pages, identity, options.cache_bytes)?);
            drop(FileLog::create(&log, identity, options.log)?);
            fsops::sync_dir(&self.path).map_err(failed("sync", &self.path))?;
            self.meta.stores = true;
            self.write_meta()?;
        }
        self.reserve.resize(options.reserve_bytes);
        let pages = self.retry_without_reserve(|| Ok(FilePages::open(&pages, identity, options.cache_bytes)?))?;
        let pages = pages.with_reserve(self.reserve.clone()).with_split_rules(options.split_rules);
        let known = Checkpointed::read(&pages)?;
        let memberships: BTreeMap<ShardId, Membership> = pages.memberships()?.into_iter().collect();
        let (log, mut recovered) =
            self.retry_without_reserve(|| Ok(FileLog::open(&log, identity, options.log, &known)?))?;
        let log = log.with_reserve(self.reserve.clone());
        let reached = log.stats().reached;
        self.copied |= self.boot_file.past.exceeds(reached);
        self.boot_file.past.begin(Boot { boot: self.meta.boots, name: self.name, reached });
        self.write_boots()?;
        for (shard, membership) in &memberships {
            if let &Membership::Joined(floor) = membership {
                recovered.entry(*shard).or_insert_with(Recovered::fresh).floor = floor;
            }
        }
        let merged = log.merged(&known);
        Ok(Stores { log, pages, recovered, memberships, merged })
    }

    /// Opens a store, releasing the reserve if the disk is full. Recovery rewrites the previous process's last write, and some file systems
    /// need space even to overwrite.
    fn retry_without_reserve<T>(&self, open: impl Fn() -> Result<T, DataError>) -> Result<T, DataError> {
        match open() {
            Err(error) if error.is_full() && self.reserve.release_space() => open(),
            opened => opened,
        }
    }

    /// The incarnation of each other node's disk that this node met first.
    pub fn met(&self) -> &BTreeMap<NodeId, Incarnation> {
        &self.met.0
    }

    /// Records durably that this node has met `node` for the first time, and in which incarnation.
    pub fn meet(&mut self, node: NodeId, incarnation: Incarnation) -> Result<(), DataError> {
        self.met.0.entry(node).or_insert(incarnation);
        self.write_with_spare(|| text_file::write(&self.path.join("PEERS"), &self.met))
    }

    /// This node's boot history. Valid once the stores are open.
    pub fn boot_history(&self) -> &BootHistory {
        &self.boot_file.past
    }

    /// Whether the files are copies, in whole or in part, and it is not known whether they are the newest.
    pub fn is_copied(&self) -> bool {
        self.copied
    }

    /// Marks copied files as the newest, once no peer has reported a boot that they lack.
    pub fn trust(&mut self) -> Result<(), DataError> {
        self.copied = false;
        self.write_boots()
    }

    /// The last known boots of the other nodes.
    pub fn peer_boots(&self) -> &BTreeMap<NodeId, PeerBoots> {
        &self.boot_file.peer_boots
    }

    /// Stores the last known boots of the other nodes.
    pub fn store_peer_boots(&mut self, peer_boots: &BTreeMap<NodeId, PeerBoots>) -> Result<(), DataError> {
        if self.boot_file.peer_boots == *peer_boots {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.boot_file.peer_boots, peer_boots.clone());
        let written = self.write_boots();
        if written.is_err() {
            self.boot_file.peer_boots = before;
        }
        written
    }

    fn write_boots(&mut self) -> Result<(), DataError> {
        let (path, copied) = (self.path.clone(), self.copied);
        let written = self.boot_file.write(&path, copied);
        match written {
            Err(error) if error.is_full() && self.spare.release_space() => self.boot_file.write(&path, copied)?,
            done => done?,
        }
        self.spare.restore();
        Ok(())
    }

    /// Turns a rolled-back disk into an empty one with a new incarnation. The stored data is removed when the stores are opened.
    pub fn forget(&mut self, incarnation: Incarnation) -> Result<(), DataError> {
        let identity = Identity { incarnation, ..self.meta.identity };
        self.meta = Meta { identity, boots: 0, stores: false, ..self.meta };
        self.write_meta()
    }

    /// Closes a directory that was prepared offline. It may be copied to its machine without counting as a rolled-back disk.
    pub fn close_prepared(self) -> Result<(), DataError> {
        remove_if_there(&self.path.join("STARTS"), |path| fs::remove_file(path))?;
        fsops::sync_dir(&self.path).map_err(failed("sync", &self.path))
    }

    /// The feature level of everything in the directory.
    pub fn level(&self) -> FeatureLevel {
        self.meta.level
    }

    /// Allows data of this feature level to be written here. Programs that cannot read that level refuse the directory
    /// from now on.
    pub fn raise_level(&mut self, level: FeatureLevel) -> Result<(), DataError> {
        if level <= self.meta.level {
            return Ok(());
        }
        self.meta.level = level;
        self.write_meta()
    }

    /// The cluster's bootstrap parameters, once they are stored.
    pub fn founding(&self) -> Option<&Founding> {
        self.founding.as_ref()
    }

    /// Stores the cluster's bootstrap parameters. From now on they override the configuration files.
    pub fn store_founding(&mut self, founding: &Founding) -> Result<(), DataError> {
        if self.founding.as_ref() != Some(founding) {
            self.write_with_spare(|| text_file::write(&self.path.join("FOUNDING"), founding))?;
            self.founding = Some(founding.clone());
        }
        Ok(())
    }

    /// The last stored roster. The rule book is not stored.
    pub fn roster<R>(&self) -> Roster<R> {
        self.roster.without_rules()
    }

    /// Stores the roster.
    pub fn store_roster<R>(&mut self, roster: &Roster<R>) -> Result<(), DataError> {
        let roster = roster.without_rules();
        // A full disk may refuse this. The spare space is for files without which the node could not start again.
        text_file::write(&self.path.join("ROSTER"), &roster)?;
        self.roster = roster;
        Ok(())
    }

    /// Reads this node's copy of the access list.
    pub fn access(&self) -> Result<(AccessFile, primitives::AccessList), DataError> {
        AccessFile::open(self.path.join("ACCESS"))
    }

    /// Reads the outbox of cheers. It is kept when a rolled-back disk is emptied, because a repeated cheer does no harm.
    pub fn cheers(&self) -> Result<Vec<Cheer>, DataError> {
        Ok(text_file::read(&self.path.join("CHEERS"))?.unwrap_or_default())
    }

    /// Replaces the outbox of cheers. If that fails, the old one stays.
    pub fn store_cheers(&mut self, cheers: &Vec<Cheer>) -> Result<(), DataError> {
        text_file::write(&self.path.join("CHEERS"), cheers)
    }

    /// The node's upgrade state.
    pub fn upgrade(&self) -> Upgrade {
        self.upgrade
    }

    /// Stores the node's upgrade state.
    pub fn store_upgrade(&mut self, upgrade: Upgrade) -> Result<(), DataError> {
        if upgrade != self.upgrade {
            self.write_with_spare(|| text_file::write(&self.path.join("UPGRADE"), &upgrade))?;
            self.upgrade = upgrade;
        }
        Ok(())
    }

    /// Records that this boot grants leases of length `grant`. Returns the longest grant of earlier boots, which may stay in force for that
    /// long after this boot.
    pub fn record_lease_grant(&mut self, grant: Duration) -> Result<Duration, DataError> {
        let (ms, before) = (millis(grant), self.meta.lease_grant_ms);
        if ms > before {
            self.meta.lease_grant_ms = ms;
            self.write_meta()?;
        }
        Ok(Duration::from_millis(before))
    }

    /// Records that all lease grants of earlier boots have expired, so that only `grant` binds this node.
    pub fn expire_old_lease_grants(&mut self, grant: Duration) -> Result<(), DataError> {
        if self.meta.lease_grant_ms != millis(grant) {
            self.meta.lease_grant_ms = millis(grant);
            self.write_meta()?;
        }
        Ok(())
    }

    /// The disk space kept in reserve for when the disk is full.
    pub fn reserve(&self) -> &Reserve {
        &self.reserve
    }

    fn write_meta(&self) -> Result<(), DataError> {
        self.write_with_spare(|| self.meta.write(&self.path.join("VERSION")))
    }

    /// Replaces a small file, using the spare space if the disk is full, and then restores the spare space.
    fn write_with_spare(&self, write: impl Fn() -> Result<(), DataError>) -> Result<(), DataError> {
        let written = match write() {
            Err(error) if error.is_full() && self.spare.release_space() => write(),
            done => done,
        };
        self.spare.restore();
        written
    }

    /// The cluster, node and incarnation that the data belongs to.
    pub fn identity(&self) -> Identity {
        self.meta.identity
    }

    /// How often the directory has been opened, including this time; no two boots get the same number.
    pub fn boots(&self) -> u64 {
        self.meta.boots
    }

    /// Whether this is the first boot of this incarnation, or no earlier boot got as far as creating the stores.
    pub fn is_new(&self) -> bool {
        !self.meta.stores
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Where the log is.
    pub fn log_dir(&self) -> PathBuf {
        log_dir(&self.path)
    }

    /// Where the checkpoints are.
    pub fn pages_path(&self) -> PathBuf {
        pages_path(&self.path)
    }
}

/// Locks the directory and reads whom it belongs to; `None` if it belongs to no node yet.
fn lock_and_identify(path: &Path) -> Result<(File, Option<Meta>), DataError> {
    let lock = lock(path)?;
    let version = path.join("VERSION");
    match fs::read(&version) {
        Ok(bytes) => Ok((lock, Some(Meta::parse(&version, &bytes)?))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            match [log_dir(path), pages_path(path)].into_iter().find(|stray| stray.exists()) {
                Some(stray) => Err(DataError::NoVersion { file: version, stray }),
                None => Ok((lock, None)),
            }
        }
        Err(error) => Err(failed("read", &version)(error)),
    }
}

/// The time in milliseconds, rounded up.
fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX)
}

fn log_dir(path: &Path) -> PathBuf {
    path.join("log")
}

fn pages_path(path: &Path) -> PathBuf {
    path.join("pages.redb")
}

fn failed(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> DataError {
    move |source| DataError::Io { doing, path: path.to_owned(), source }
}

fn remove_if_there(path: &Path, remove: impl FnOnce(&Path) -> io::Result<()>) -> Result<(), DataError> {
    match remove(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed("remove", path)(error)),
        _ => Ok(()),
    }
}

fn lock(dir: &Path) -> Result<File, DataError> {
    let path = dir.join("LOCK");
    let opened = File::options().read(true).write(true).create(true).truncate(false).open(&path);
    let (file, writable) = match opened {
        // A read-only file system can still be inspected.
        Err(error) if error.kind() == io::ErrorKind::ReadOnlyFilesystem => (File::open(&path), false),
        opened => (opened, true),
    };
    let file = file.map_err(failed("open", &path))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut text = String::new();
            // The pid is optional in the message.
            let _ = (&file).read_to_string(&mut text);
            return Err(DataError::InUse { path: dir.to_owned(), pid: text.trim().parse().ok() });
        }
        Err(TryLockError::Error(source)) => return Err(failed("lock", &path)(source)),
    }
    if !writable {
        return Ok(file);
    }
    let pid = format!("{}\n", std::process::id());
    // Overwrites the file in place: on a full disk there is no space for a new one.
    let written = file.write_all_at(pid.as_bytes(), 0).and_then(|()| file.set_len(pid.len() as u64));
    written.map_err(failed("write", &path))?;
    Ok(file)
}
