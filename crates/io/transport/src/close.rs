//! Connection close codes and reasons. Both are sent to the remote side.

use crate::tls_alert;
use quinn::{ConnectionError, VarInt};
use std::fmt;

/// The code that is sent when a connection is closed; the sentence sent with it is for people.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseCode {
    /// This side is shutting down.
    Shutdown,
    /// The same peer connected again.
    Replaced,
    /// The other side sent a frame over the limit, or bytes that are no frame.
    BadFrame,
    /// The other side's certificate does not allow what it asked for.
    NotAllowed,
    /// The other side did not read what was sent to it.
    TooSlow,
    /// The layer above asked to close the connection.
    Requested,
    /// The two sides speak no common version.
    Version,
    /// This node accepts no more connections.
    Full,
    /// The layer above does not accept this node as a peer.
    Refused,
}

impl CloseCode {
    const ALL: [Self; 9] = [
        Self::Shutdown,
        Self::Replaced,
        Self::BadFrame,
        Self::NotAllowed,
        Self::TooSlow,
        Self::Requested,
        Self::Version,
        Self::Full,
        Self::Refused,
    ];

    pub(crate) fn to_wire(self) -> VarInt {
        VarInt::from_u32(self as u32)
    }

    fn from_wire(code: VarInt) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.to_wire() == code)
    }
}

/// Why a connection ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Closed {
    /// The other side's code, if the other side closed the connection and gave a known code.
    pub code: Option<CloseCode>,
    /// An explanation for people.
    pub reason: String,
}

impl Closed {
    pub(crate) fn because(reason: impl Into<String>) -> Self {
        Self { code: None, reason: reason.into() }
    }

    pub(crate) fn by_peer(code: Option<CloseCode>, said: &str) -> Self {
        Self { code, reason: format!("closed by the other side: {said}") }
    }

    pub(crate) fn locally() -> Self {
        Self::because("closed on this side")
    }

    pub(crate) fn ended_by_peer() -> Self {
        Self::because("the other side has finished")
    }
}

impl From<&ConnectionError> for Closed {
    fn from(error: &ConnectionError) -> Self {
        match error {
            ConnectionError::ApplicationClosed(close) => {
                Self::by_peer(CloseCode::from_wire(close.error_code), &String::from_utf8_lossy(&close.reason))
            }
            ConnectionError::TimedOut => Self::because("nothing heard from the other side for the idle time-out"),
            ConnectionError::Reset => Self::because("the other side has forgotten this connection (it was restarted)"),
            ConnectionError::LocallyClosed => Self::locally(),
            ConnectionError::TransportError(failed) => {
                Self::because(tls_alert::explain_local(failed.code, &failed.to_string()))
            }
            ConnectionError::ConnectionClosed(close) => {
                Self::because(tls_alert::explain_remote(close.error_code, &close.to_string()))
            }
            other => Self::because(other.to_string()),
        }
    }
}

impl From<ConnectionError> for Closed {
    fn from(error: ConnectionError) -> Self {
        Self::from(&error)
    }
}

/// Closes the connection with a code and a sentence. Anything not yet sent is lost.
pub(crate) fn close(connection: &quinn::Connection, code: CloseCode, reason: &dyn fmt::Display) {
    connection.close(code.to_wire(), reason.to_string().as_bytes());
}
