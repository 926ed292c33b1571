//! Errors in the configuration files.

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
        /// Where it should be.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// The file is not the expected TOML.
    #[error("{}: {detail}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The place, and what is wrong there.
        detail: String,
    },
    /// The file is well-formed, but its values are impossible.
    #[error("{}: {what}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// What is wrong, and with which value.
        what: String,
    },
    /// The world file has a mistake.
    #[error(transparent)]
    World(#[from] WorldFileError),
    /// A policy has a mistake.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The shards and voters do not make a layout.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}
