//! Why a node could not start, or had to stop.

use crate::config::ConfigError;
use crate::founding::FoundingError;
use auth::TokenKeyError;
use gateway::{BindError, StartError};
use paxos::NodeId;
use std::path::PathBuf;
use storage::{DataError, LogError, PagesError};
use transport::{IdentityError, KeyFileError, TransportError};
use world::land::PageError;

/// Why a node could not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The configuration is wrong.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The configuration contradicts the data.
    #[error(transparent)]
    Founding(#[from] FoundingError),
    /// The node's keys cannot be used.
    #[error("{0}{advice}", advice = restoring(is_lost(.0)))]
    Identity(#[from] IdentityError),
    /// The data directory cannot be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The checkpoints cannot be used.
    #[error(transparent)]
    Pages(#[from] PagesError),
    /// The log cannot be used.
    #[error(transparent)]
    Log(#[from] LogError),
    /// A chunk's page cannot be read.
    #[error("a chunk in the checkpoints: {0}")]
    Page(#[from] PageError),
    /// The network failed.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// The emulated network cannot be used.
    #[error(transparent)]
    Wan(#[from] transport::far::WanError),
    /// The HTTP port cannot be used.
    #[error(transparent)]
    Http(#[from] BindError),
    /// The gateway could not start.
    #[error("{0}{advice}", advice = restoring(lacks_keys(.0)))]
    Gateway(#[from] StartError),
    /// The host cannot use what the stores hold.
    #[error(transparent)]
    Host(#[from] host::HostError),
    /// A system call failed.
    #[error("cannot {doing}: {source}")]
    System {
        /// What the node tried to do.
        doing: &'static str,
        /// The reason.
        source: std::io::Error,
    },
    /// The disk was set back to an older copy and has been given up: the node must be started again.
    #[error(
        "{} was set back to an older copy: {by} remembers a later start of {node}. The other nodes have everything, so it is emptied; \
         `icefarm admin repair {node}` makes {node} vote again", data.display()
    )]
    SetBack {
        /// The data directory.
        data: PathBuf,
        /// The node that it belongs to.
        node: NodeId,
        /// The node that remembers a later start.
        by: NodeId,
    },
    /// The other nodes know how the cluster was founded, and node.toml said otherwise: the node must be started again.
    #[error("the cluster was founded with other settings than node.toml says: {} now has them from the other nodes", data.display())]
    BeganOtherwise {
        /// The data directory.
        data: PathBuf,
    },
    /// The node was removed from its cluster.
    #[error(
        "{node} was removed from the cluster, and its data in {} is no longer needed. `icefarm cluster add-node` makes a new node", data.display()
    )]
    Removed {
        /// The node.
        node: NodeId,
        /// The data directory.
        data: PathBuf,
    },
    /// Another process runs under this node's number.
    #[error(
        "{by} refuses this node ({said}). If {node} is to move here, stop the other process first. For one more node, run \
         `icefarm cluster add-node` in the cluster's own folder"
    )]
    Twin {
        /// The node.
        node: NodeId,
        /// The peer that is connected to the other process.
        by: NodeId,
        /// What that peer said.
        said: String,
    },
    /// A thread has ended unexpectedly.
    #[error("the {0} thread ended unexpectedly: look for a panic above")]
    Thread(&'static str),
}

/// What to do about a key file, if it is lost.
fn restoring(is_lost: bool) -> &'static str {
    let how = ": restore this file from a backup of the node's keys, or from where the cluster was founded. (ca.crt and players.key are \
               the same on every node, the others are not.)";
    if is_lost { how } else { "" }
}

/// Whether a file is gone or damaged. (The other errors say themselves what to do.)
fn is_lost(error: &IdentityError) -> bool {
    matches!(error, IdentityError::File(KeyFileError::Io { .. }) | IdentityError::Malformed { .. })
}

/// Whether that is so for a file of the gateway.
fn lacks_keys(error: &StartError) -> bool {
    matches!(error, StartError::Keys(keys) if !matches!(keys, TokenKeyError::File(KeyFileError::Exposed { .. })))
}

impl NodeError {
    /// Whether something else uses a port that the node needs.
    pub fn is_port_in_use(&self) -> bool {
        match self {
            Self::Transport(TransportError::Bind { source, .. }) => source.kind() == std::io::ErrorKind::AddrInUse,
            Self::Http(error) => matches!(error, BindError::InUse { .. }),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_in_use_can_be_changed_with_the_option_that_is_named() {
        let error = NodeError::from(BindError::InUse { addr: ([127, 0, 0, 1], 8080).into() });
        assert!(error.is_port_in_use() && error.to_string().contains("`icefarm node --listen-http`"), "{error}");
    }

    #[test]
    fn a_lost_key_file_is_to_be_restored_and_the_cluster_kept() {
        let path = PathBuf::from("n4/keys/players.key");
        let source = std::io::ErrorKind::NotFound.into();
        let lost = TokenKeyError::File(KeyFileError::Io { doing: "open", path: path.clone(), source });
        let said = NodeError::from(StartError::Keys(lost)).to_string();
        assert!(said.contains("restore this file") && !said.contains("--fresh"), "{said}");
        let exposed = TokenKeyError::File(KeyFileError::Exposed { path, mode: 0o644 });
        let said = NodeError::from(StartError::Keys(exposed)).to_string();
        assert!(said.contains("chmod 600") && !said.contains("restore"), "{said}");
    }
}
