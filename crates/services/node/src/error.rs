//! Why a node could not start, or had to stop.

use crate::founding::FoundingError;
use auth::TokenKeyError;
use gateway::{BindError, StartError};
use land::PageError;
use paxos::NodeId;
use settings::ConfigError;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use storage::{DataError, LogError, PagesError};
use transport::{IdentityError, KeyFileError, TransportError};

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
    #[error("{0}{advice}", advice = restore_advice(is_lost(.0)))]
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
    Wan(#[from] transport::wan_socket::WanError),
    /// The HTTP port cannot be used.
    #[error(transparent)]
    Http(#[from] BindError),
    /// The gateway could not start.
    #[error(transparent)]
    Gateway(#[from] StartError),
    /// The gateway's keys cannot be used.
    #[error("the gateway's keys: {0}{advice}", advice = restore_advice(is_gateway_key_lost(.0)))]
    TokenKeys(#[from] TokenKeyError),
    /// The host cannot use what the stores hold.
    #[error(transparent)]
    Host(#[from] host::HostError),
    /// A system call failed.
    #[error("cannot {doing}: {source}")]
    System {
        /// What the node tried to do.
        doing: &'static str,
        /// The reason.
        source: io::Error,
    },
    /// The disk was rolled back to an older copy, and has been wiped: the node must be restarted.
    #[error(
        "{} was rolled back to an older copy: {by} remembers a later start of {node}. The other nodes have everything, so it is emptied; \
         `icefarm admin repair {node}` makes {node} vote again", data.display()
    )]
    RolledBack {
        /// The data directory.
        data: PathBuf,
        /// The node that it belongs to.
        node: NodeId,
        /// The peer that remembers a later boot.
        by: NodeId,
    },
    /// `node.toml` disagreed with the peers about the cluster's founding. Their version is stored now: the node must be restarted.
    #[error("the cluster was founded with other settings than node.toml says: {} now has them from the other nodes", data.display())]
    FoundingMismatch {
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
    /// Another process runs with this node's id.
    #[error(
        "{by} refuses this node ({reason}). If {node} is to move here, stop the other process first. For one more node, run \
         `icefarm cluster add-node` in the cluster's own folder"
    )]
    DuplicateProcess {
        /// The node.
        node: NodeId,
        /// The peer that is connected to the other process.
        by: NodeId,
        /// That peer's reason for refusing.
        reason: String,
    },
    /// A thread has ended unexpectedly.
    #[error("the {0} thread ended unexpectedly: look for a panic above")]
    Thread(&'static str),
}

/// The advice to append to the error about a lost key file.
fn restore_advice(is_lost: bool) -> &'static str {
    let how = ": restore this file from a backup of the node's keys, or from where the cluster was founded. (ca.crt and players.key are \
               the same on every node, the others are not.)";
    if is_lost { how } else { "" }
}

/// Whether a key file is missing or damaged. The other errors carry their own advice.
fn is_lost(error: &IdentityError) -> bool {
    matches!(error, IdentityError::File(KeyFileError::Io { .. }) | IdentityError::Malformed { .. })
}

/// Whether a key file of the gateway is missing or damaged.
fn is_gateway_key_lost(error: &TokenKeyError) -> bool {
    !matches!(error, TokenKeyError::File(KeyFileError::Exposed { .. }))
}

impl NodeError {
    /// Whether something else uses a port that the node needs.
    pub fn is_port_in_use(&self) -> bool {
        match self {
            Self::Transport(TransportError::Bind { source, .. }) => source.kind() == ErrorKind::AddrInUse,
            Self::Http(error) => matches!(error, BindError::InUse { .. }),
            _ => false,
        }
    }

    /// Whether every restart fails in the same way until an operator changes the node's files or its program. When in doubt, a failure
    /// counts as transient, so that a supervisor restarts the node.
    pub fn is_permanent(&self) -> bool {
        match self {
            // A busy port may be released, and a missing address may appear when the network is up.
            Self::Transport(TransportError::Bind { source, .. }) => is_permanent_io(source),
            Self::Config(_)
            | Self::Founding(_)
            | Self::Identity(_)
            | Self::TokenKeys(_)
            | Self::Page(_)
            | Self::Transport(_)
            | Self::Wan(_)
            | Self::Host(_)
            | Self::DuplicateProcess { .. }
            | Self::Removed { .. } => true,
            Self::System { .. } | Self::RolledBack { .. } | Self::FoundingMismatch { .. } | Self::Thread(_) => false,
            Self::Data(error) => is_permanent_data(error),
            Self::Pages(error) => is_permanent_pages(error),
            Self::Log(error) => is_permanent_log(error),
            Self::Http(error) => matches!(error, BindError::NotAllowed { .. }),
            Self::Gateway(error) => !matches!(error, StartError::System { .. }),
        }
    }
}

fn is_permanent_data(error: &DataError) -> bool {
    match error {
        DataError::InUse { .. } => false,
        DataError::OtherVersion { .. }
        | DataError::LaterLevel { .. }
        | DataError::OtherNode { .. }
        | DataError::OtherCluster { .. }
        | DataError::NoVersion { .. }
        | DataError::Empty { .. }
        | DataError::Damaged { .. } => true,
        DataError::Log(error) => is_permanent_log(error),
        DataError::Pages(error) => is_permanent_pages(error),
        DataError::Io { source, .. } => is_permanent_io(source),
    }
}

fn is_permanent_log(error: &LogError) -> bool {
    match error {
        LogError::Poisoned { .. } | LogError::Full { .. } | LogError::TooLarge { .. } => false,
        LogError::Damaged { .. }
        | LogError::Missing { .. }
        | LogError::Gap { .. }
        | LogError::OtherVersion { .. }
        | LogError::OtherIdentity { .. } => true,
        LogError::Io { source, .. } => is_permanent_io(source),
    }
}

fn is_permanent_pages(error: &PagesError) -> bool {
    match error {
        PagesError::Poisoned { .. }
        | PagesError::Full { .. }
        | PagesError::Backwards { .. }
        | PagesError::InUse { .. } => false,
        PagesError::Damaged { .. }
        | PagesError::Missing { .. }
        | PagesError::OtherVersion { .. }
        | PagesError::UnfinishedSplit { .. }
        | PagesError::OtherIdentity { .. } => true,
        PagesError::Io { source, .. } => is_permanent_io(source),
    }
}

/// A failed sync, a full disk and a lack of file descriptors may all be transient.
fn is_permanent_io(error: &io::Error) -> bool {
    error.kind() == ErrorKind::PermissionDenied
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
        let source = ErrorKind::NotFound.into();
        let lost = TokenKeyError::File(KeyFileError::Io { doing: "open", path: path.clone(), source });
        let reason = NodeError::from(lost).to_string();
        assert!(reason.contains("restore this file") && !reason.contains("--fresh"), "{reason}");
        let exposed = TokenKeyError::File(KeyFileError::Exposed { path, mode: 0o644 });
        let reason = NodeError::from(exposed).to_string();
        assert!(reason.contains("chmod 600") && !reason.contains("restore"), "{reason}");
    }

    #[test]
    fn damage_and_missing_rights_are_permanent_but_busy_ports_and_failed_or_full_disks_are_not() {
        let (addr, file) = (([127, 0, 0, 1], 4400).into(), PathBuf::new);
        let udp = |kind: ErrorKind| NodeError::from(TransportError::Bind { listen: addr, source: kind.into() });
        let log = |kind: ErrorKind| LogError::Io { doing: "write and sync", path: file(), source: kind.into() };
        for error in [
            udp(ErrorKind::AddrInUse),
            udp(ErrorKind::AddrNotAvailable),
            BindError::InUse { addr }.into(),
            BindError::NotHere { addr }.into(),
            DataError::InUse { path: file(), pid: None }.into(),
            DataError::Pages(PagesError::Full { file: file() }).into(),
            log(ErrorKind::Other).into(),
        ] {
            assert!(!error.is_permanent(), "{error}");
        }
        for error in [
            udp(ErrorKind::PermissionDenied),
            DataError::Log(log(ErrorKind::PermissionDenied)).into(),
            DataError::Log(LogError::Missing { file: file() }).into(),
            PagesError::Damaged { file: file(), what: String::new() }.into(),
            NodeError::Removed { node: paxos::NodeId(1), data: file() },
        ] {
            assert!(error.is_permanent(), "{error}");
        }
    }
}
