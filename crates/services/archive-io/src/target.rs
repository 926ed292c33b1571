//! The location of an archive.

use crate::bucket::Bucket;
use crate::directory::Directory;
use crate::keyed_store::KeyedStore;
use crate::{InvalidTarget, Keys, OpenError};
use archive::{Store, StoreError};
use object_store::path::Path;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// How long a request to S3 is retried. It answers `SlowDown` until it has scaled up, which can take minutes.
const PATIENCE: Duration = Duration::from_mins(5);
/// An archiver that follows retries without end, but must renew its hold on the nodes' logs in between.
const FOLLOWING_PATIENCE: Duration = Duration::from_secs(30);

/// Is told of each failed request that will be retried.
pub type RetryObserver = fn(&StoreError);

/// Where an archive is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// On a file system.
    Directory(PathBuf),
    /// In an object store.
    S3 {
        /// The bucket.
        bucket: String,
        /// The folder in it.
        prefix: Path,
    },
}

impl FromStr for Target {
    type Err = InvalidTarget;

    fn from_str(text: &str) -> Result<Self, InvalidTarget> {
        let Some((scheme, rest)) = text.split_once("://") else {
            let is_mistyped = text.is_empty() || text.to_ascii_lowercase().starts_with("s3:");
            return if is_mistyped { Err(InvalidTarget::Syntax) } else { Ok(Self::Directory(text.into())) };
        };
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_bucket =
            !bucket.is_empty() && bucket.chars().all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
        if !scheme.eq_ignore_ascii_case("s3") || !is_bucket {
            return Err(InvalidTarget::Syntax);
        }
        Ok(Self::S3 {
            bucket: bucket.to_owned(),
            prefix: Path::parse(prefix).map_err(|error| InvalidTarget::Prefix(error.to_string()))?,
        })
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) => path.display().fmt(f),
            Self::S3 { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

impl Target {
    /// The same target, however its directory was written.
    #[must_use]
    pub fn canonical(&self) -> Self {
        match self {
            Self::Directory(path) => Self::Directory(path.canonicalize().unwrap_or_else(|_| path.clone())),
            Self::S3 { .. } => self.clone(),
        }
    }

    /// Opens the store, and creates its directory if there is none.
    pub fn create(&self, keys: Keys, is_following: bool, on_retry: RetryObserver) -> Result<Box<dyn Store>, OpenError> {
        if let Self::Directory(path) = self {
            Directory::create_root(path).map_err(|source| OpenError::Create { path: path.clone(), source })?;
        }
        self.open_with(keys, if is_following { FOLLOWING_PATIENCE } else { PATIENCE }, on_retry)
    }

    /// Opens a store that exists.
    pub fn open(&self, keys: Keys, on_retry: RetryObserver) -> Result<Box<dyn Store>, OpenError> {
        self.open_with(keys, PATIENCE, on_retry)
    }

    fn open_with(&self, keys: Keys, patience: Duration, on_retry: RetryObserver) -> Result<Box<dyn Store>, OpenError> {
        match self {
            Self::Directory(path) if !path.exists() => Err(OpenError::NoDirectory(path.clone())),
            Self::Directory(path) if !path.is_dir() => Err(OpenError::NotADirectory(path.clone())),
            Self::Directory(path) => Ok(Box::new(KeyedStore { store: Directory::open(path), keys })),
            Self::S3 { bucket, prefix } => {
                Ok(Box::new(KeyedStore { store: Bucket::open(bucket, prefix, patience, on_retry)?, keys }))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_a_directory_or_a_bucket_with_a_prefix() {
        let shown = |text: &str| text.parse::<Target>().ok().map(|target| target.to_string());
        assert_eq!("my backups".parse(), Ok(Target::Directory("my backups".into())));
        assert_eq!(shown("s3://farm/a/b/").as_deref(), Some("s3://farm/a/b"));
        assert_eq!(shown("S3://farm").as_deref(), Some("s3://farm/"));
        for wrong in ["", "s3:/farm", "s3://", "s3:///a", "gs://farm/a", "s3://farm/../a", "s3://a@b/c"] {
            assert_eq!(shown(wrong), None, "{wrong}");
        }
    }
}
