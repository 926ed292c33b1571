//! Errors in the configuration files.

use outbound::mask_urls;
use placement::PolicyError;
use placement::map::LayoutError;
use std::path::PathBuf;
use world::rules::WorldFileError;

/// Why a configuration was refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// The world file is not where `node.toml` says.
    #[error("cannot read {}: {source}. Copy it there from beside any node's folder: it is the same for all", path.display())]
    NoWorld {
        /// The configured path.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// The file is not the expected TOML.
    #[error("{}: {}", path.display(), mask_urls(detail))]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The parser's message, with the position.
        detail: String,
    },
    /// The file is well-formed, but its values are impossible.
    #[error("{}: {}", path.display(), mask_urls(what))]
    Invalid {
        /// The file.
        path: PathBuf,
        /// What is wrong, and with which value.
        what: String,
    },
    /// The world file is invalid.
    #[error(transparent)]
    World(#[from] WorldFileError),
    /// A policy is invalid.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The numbers of shards and voters do not form a valid layout.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}
