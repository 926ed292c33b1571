//! The errors that prevent a gateway from starting.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Why a gateway could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The certificate for the public address, or its key, cannot be used.
    #[error("{}: {detail}", path.display())]
    Tls {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        detail: String,
    },
    /// A system call failed.
    #[error("cannot {doing}: {source}")]
    System {
        /// What the gateway tried to do.
        doing: &'static str,
        /// The reason.
        source: io::Error,
    },
}

/// Each way to start a node has its own option for the address.
const CHOOSE_ANOTHER: &str = "choose another HTTP address (`icefarm node --listen-http`, `icefarm gateway --http`, `icefarm up --http`, or http_admin in live.toml)";

/// Why a port could not be bound. Each message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    /// Another program listens on this address.
    #[error("{addr} is in use by another program: stop it (`ss -ltnp` shows which it is), or {CHOOSE_ANOTHER}")]
    InUse {
        /// The address asked for.
        addr: SocketAddr,
    },
    /// This machine does not have the address.
    #[error("{addr} is not an address of this machine (`ip address` lists them): {CHOOSE_ANOTHER}")]
    NotHere {
        /// The address asked for.
        addr: SocketAddr,
    },
    /// Only privileged programs may use ports below 1024.
    #[error("this user may not listen on {addr}: choose a port from 1024 up")]
    NotAllowed {
        /// The address asked for.
        addr: SocketAddr,
    },
    /// The system refuses the address for another reason.
    #[error("cannot listen on {addr}: {source}")]
    System {
        /// The address asked for.
        addr: SocketAddr,
        /// The operating system's error.
        source: io::Error,
    },
}
