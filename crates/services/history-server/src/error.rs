//! Why the service ends, or does not start.

use std::io;
use std::path::{Path, PathBuf};

/// Why the service ends, or does not start.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ServiceError {
    #[error("cannot {action} {path}: {source}")]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("cannot start the threads: {0}")]
    Threads(io::Error),
    #[error("{0}: its feed has moved to a database")]
    Imported(PathBuf),
    #[error("{0} is in use by another `icefarm history`")]
    InUse(PathBuf),
    #[error("{path}: {error}")]
    InFiles { path: PathBuf, error: history::Error },
    #[error("--database: {0}")]
    InDatabase(history::Error),
    /// The nodes are polled by a service with another feed.
    #[error("{reason}")]
    Rival { reason: String },
    #[error("{path}: {reason}")]
    WebhookFile { path: PathBuf, reason: String },
    #[error("cannot send webhooks: {0}")]
    Webhooks(history::Error),
}

impl ServiceError {
    pub(crate) fn io(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { action, path: path.to_owned(), source }
    }

    pub(crate) fn in_files(path: &Path, error: history::Error) -> Self {
        Self::InFiles { path: path.to_owned(), error }
    }

    pub(crate) fn in_database(error: impl Into<history::Error>) -> Self {
        Self::InDatabase(error.into())
    }
}
