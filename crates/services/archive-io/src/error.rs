//! Why a store cannot be opened.

use std::io;
use std::path::PathBuf;

/// Why a text names no archive.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTarget {
    /// It is neither a path nor an S3 URL.
    #[error("write a directory, or s3://BUCKET/PREFIX")]
    Syntax,
    /// The library refuses the prefix, for this reason.
    #[error("{0}")]
    Prefix(String),
}

/// Why a store cannot be opened.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum OpenError {
    #[error("cannot create {path}: {source}")]
    Create { path: PathBuf, source: io::Error },
    #[error("{0}: there is no such directory")]
    NoDirectory(PathBuf),
    #[error("{0}: this is not a directory")]
    NotADirectory(PathBuf),
    #[error("there are no credentials for S3")]
    NoCredentials,
    #[error("AWS_ENDPOINT_URL is '{}'", outbound::mask_url(.0))]
    Endpoint(String),
    #[error("{variable} has a blank or a special character")]
    Garbled { variable: String },
    #[error("{url}: {reason}")]
    Settings { url: String, reason: String },
}
