//! The location of an archive.

use super::bucket::Bucket;
use super::directory::Directory;
use crate::output::Failure;
use archive::Store;
use object_store::path::Path;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// How long a request to S3 is retried. It answers `SlowDown` until it has scaled up, which can take minutes.
const PATIENCE: Duration = Duration::from_mins(5);
/// An archiver that follows retries without end, but must renew its hold on the nodes' logs in between.
const FOLLOWING_PATIENCE: Duration = Duration::from_secs(30);

/// Where an archive is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Directory(PathBuf),
    S3 { bucket: String, prefix: Path },
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected = || "write a directory, or s3://BUCKET/PREFIX".to_owned();
        let Some((scheme, rest)) = text.split_once("://") else {
            let is_mistyped = text.is_empty() || text.to_ascii_lowercase().starts_with("s3:");
            return if is_mistyped { Err(expected()) } else { Ok(Self::Directory(text.into())) };
        };
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_bucket =
            !bucket.is_empty() && bucket.chars().all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
        if !scheme.eq_ignore_ascii_case("s3") || !is_bucket {
            return Err(expected());
        }
        Ok(Self::S3 { bucket: bucket.to_owned(), prefix: Path::parse(prefix).map_err(|error| error.to_string())? })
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
    pub fn canonical(&self) -> Self {
        match self {
            Self::Directory(path) => Self::Directory(path.canonicalize().unwrap_or_else(|_| path.clone())),
            Self::S3 { .. } => self.clone(),
        }
    }

    /// Opens the store, and creates its directory if there is none.
    pub fn create(&self, is_following: bool) -> Result<Box<dyn Store>, Failure> {
        if let Self::Directory(path) = self {
            Directory::create_root(path).map_err(|error| Failure::io("create", path, &error))?;
        }
        self.open_with(if is_following { FOLLOWING_PATIENCE } else { PATIENCE })
    }

    pub fn open(&self) -> Result<Box<dyn Store>, Failure> {
        self.open_with(PATIENCE)
    }

    fn open_with(&self, patience: Duration) -> Result<Box<dyn Store>, Failure> {
        match self {
            Self::Directory(path) if !path.is_dir() => {
                let what = if path.exists() { "this is not a directory" } else { "there is no such directory" };
                Err(Failure::usage(format!("{self}: {what}")))
            }
            Self::Directory(path) => Ok(Box::new(Directory::open(path))),
            Self::S3 { bucket, prefix } => Ok(Box::new(Bucket::open(bucket, prefix, patience)?)),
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
