//! The files in `--data`.

use crate::ServiceError;
use history::Feed;
use paxos::{Incarnation, NodeId};
use placement::ClusterId;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use storage::{FilePages, Identity, PagesError};

const FEED: &str = "events.redb";
const WORLD: &str = "world.redb";
/// The folder for the files of earlier imports.
const EARLIER_IMPORTS: &str = "earlier.imported";
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(50);
const WORLD_CACHE_BYTES: usize = 16 << 20;

#[derive(Clone, Debug)]
pub struct Directory {
    pub path: PathBuf,
    pub cluster: ClusterId,
    /// `webhooks.toml`, which may be elsewhere.
    webhooks: PathBuf,
}

impl Directory {
    pub fn create(path: &Path, webhooks: Option<&Path>, cluster: ClusterId) -> Result<Self, ServiceError> {
        // The directory holds all players' events, and the webhooks' secrets.
        let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path);
        created.map_err(|error| ServiceError::io("create", path, error))?;

        let webhooks = webhooks.map_or_else(|| path.join("webhooks.toml"), Path::to_owned);
        Ok(Self { path: path.to_owned(), cluster, webhooks })
    }

    pub fn webhooks_file(&self) -> PathBuf {
        self.webhooks.clone()
    }

    pub fn has_feed(&self) -> bool {
        self.path.join(FEED).exists()
    }

    /// Opens or creates the feed.
    pub async fn open_feed(&self) -> Result<Feed, ServiceError> {
        if !self.has_feed() && self.imported(FEED).exists() {
            return Err(ServiceError::Imported(self.path.clone()));
        }

        let (path, began, id) = (self.path.join(FEED), Instant::now(), random());
        loop {
            match Feed::open(&path, id, |done| tracing::info!("checking the feed after a crash: {:.0} %", done * 100.0))
            {
                Err(error) if error.is_in_use() && began.elapsed() < storage::LOCK_TIMEOUT => {
                    tokio::time::sleep(LOCK_RETRY_INTERVAL).await;
                }
                Err(error) if error.is_in_use() => {
                    return Err(ServiceError::InUse(self.path.clone()));
                }
                opened => return opened.map_err(|error| ServiceError::in_files(&path, error)),
            }
        }
    }

    /// The cluster has the world, so an unusable copy costs only a gap.
    pub fn open_world(&self) -> Option<FilePages> {
        let opened = FilePages::open(&self.path.join(WORLD), self.identity(), WORLD_CACHE_BYTES);
        opened.inspect_err(|error| tracing::warn!(%error, "the copy of the world is unusable")).ok()
    }

    pub fn empty_world(&self) -> Result<FilePages, PagesError> {
        // If the file stays, `create` reports it.
        let _ = std::fs::remove_file(self.path.join(WORLD));
        FilePages::create(&self.path.join(WORLD), self.identity(), WORLD_CACHE_BYTES)
    }

    /// Renames the files, so that no second service continues the feed from them.
    pub fn mark_imported(&self) -> Result<(), ServiceError> {
        for name in [WORLD, FEED] {
            let path = self.path.join(name);
            if path.exists() {
                let renamed = self.keep_earlier_import(name).and_then(|()| std::fs::rename(&path, self.imported(name)));
                renamed.map_err(|error| ServiceError::io("rename", &path, error))?;
            }
        }
        Ok(())
    }

    /// An earlier import may have gone to a database that no longer exists.
    fn keep_earlier_import(&self, name: &str) -> std::io::Result<()> {
        if !self.imported(name).exists() {
            return Ok(());
        }

        let folder = self.path.join(EARLIER_IMPORTS);
        std::fs::create_dir_all(&folder)?;
        std::fs::rename(self.imported(name), folder.join(format!("{:016x}-{name}", random())))
    }

    fn imported(&self, name: &str) -> PathBuf {
        self.path.join(format!("{name}.imported"))
    }

    fn identity(&self) -> Identity {
        Identity { cluster: self.cluster, node: NodeId(0), incarnation: Incarnation(0) }
    }
}

/// A number for ids and epochs, which must differ but need not be secret. The system's randomness keys the hash.
pub fn random() -> u64 {
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}
