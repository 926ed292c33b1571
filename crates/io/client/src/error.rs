//! The SDK's errors.

use client_proto::{Applied, Failure, Reason, WelcomeError};
use paxos::NodeId;
use std::time::Duration;
use std::{fmt, io};
use wire::{Receipt, Sla};
use world::action::ActionRejection;
use world::{FieldId, Rejection, name::NameError};

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The world's rules rejected the command, and nothing changed.
    #[error("{0}")]
    Rejected(Rejection, Receipt),
    /// No node could answer in time.
    #[error("{}", unavailable(*applied, *reason, missing, *retry_after_ms))]
    Unavailable {
        /// Whether the operation may have taken effect.
        applied: Applied,
        /// The reason.
        reason: Reason,
        /// The nodes that should have answered and did not.
        missing: Vec<NodeId>,
        /// How soon trying again may help, in milliseconds.
        retry_after_ms: u64,
    },
    /// The profile's token does not allow this. Not applied.
    #[error("not allowed: {reason}")]
    NotAllowed {
        /// The node's explanation.
        reason: String,
    },
    /// The request is invalid, whatever the state of the world. Not applied.
    #[error("invalid: {reason}")]
    Invalid {
        /// What is wrong.
        reason: String,
    },
    /// This client has been closed. A command under way may have been applied.
    #[error("the client has been closed")]
    Closed,
}

fn unavailable(applied: Applied, reason: Reason, missing: &[NodeId], retry_after_ms: u64) -> Failure {
    Failure::Unavailable { applied, reason, missing: missing.to_vec(), retry_after_ms }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Unavailable { applied, reason, missing, retry_after_ms } => {
                Self::Unavailable { applied, reason, missing, retry_after_ms }
            }
            Failure::NotAllowed { reason } => Self::NotAllowed { reason },
            Failure::Invalid { reason } => Self::Invalid { reason },
        }
    }
}

impl From<NameError> for Error {
    fn from(error: NameError) -> Self {
        Self::Invalid { reason: error.to_string() }
    }
}

/// Why [`Player::buy_seen`](crate::Player::buy_seen) failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PurchaseError {
    /// The field is no longer at the version that the buyer saw. Nothing was paid.
    #[error("{0} has changed since the buyer saw it")]
    FieldChanged(FieldId, Receipt),
    /// Any other failure, as of [`Player::buy`](crate::Player::buy).
    #[error(transparent)]
    Other(#[from] Error),
}

/// Why a call of a [`Service`](crate::Service), or a request for a token, failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ActionError {
    /// The world rejected it, and nothing changed. The receipt is that of the shard that decided, if one did.
    #[error("{0}")]
    Rejected(ActionRejection, Option<Receipt>),
    /// No player has this external id yet.
    #[error("this identity belongs to no player yet: give a name for a new player, or a farm to link")]
    NotLinked,
    /// The external id belongs to another player than the one to link.
    #[error("this identity belongs to another player")]
    LinkedElsewhere,
    /// Any other failure. After [`Error::Unavailable`], repeat a keyed command with the same key.
    #[error(transparent)]
    Other(#[from] Error),
}

/// The nearest error for callers that expect no rejection.
impl From<ActionError> for Error {
    fn from(error: ActionError) -> Self {
        match error {
            ActionError::Other(error) => error,
            rejected => Self::Invalid { reason: rejected.to_string() },
        }
    }
}

/// Why a read that may be under an SLA failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// No answer met any rank.
    #[error("no rank of the SLA {sla} was met within {} ms{}", elapsed.as_millis(), because(cause))]
    SlaUnmet {
        /// The SLA, which may be the shard's default.
        sla: Sla,
        /// When the read was given up.
        elapsed: Duration,
        /// Why the last attempt had no answer.
        cause: Box<Error>,
    },
    /// A bounded read has failed, and a replica could prove only a higher bound.
    #[error("{cause}; a replica could prove a bound of {bound_ms} ms")]
    TooStale {
        /// The lowest bound that a replica could prove. It grows while the replica hears from no leader.
        bound_ms: u64,
        /// The error of the methods that return no details.
        cause: Box<Error>,
    },
    /// Any other failure.
    #[error(transparent)]
    Other(#[from] Error),
}

fn because(cause: &Error) -> String {
    if let Error::Unavailable { reason, .. } = cause { format!(": {reason}") } else { String::new() }
}

/// The nearest error for callers that know no SLAs.
impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::SlaUnmet { cause, .. } | ReadError::TooStale { cause, .. } => *cause,
            ReadError::Other(error) => error,
        }
    }
}

/// Why a client could not connect.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The certificate that the profile names cannot be used.
    #[error("the cluster's certificate cannot be used: {0}")]
    Certificate(#[from] transport::IdentityError),
    /// No socket could be opened on this machine.
    #[error(transparent)]
    Socket(#[from] transport::TransportError),
    /// The operating system supplied no randomness.
    #[error("no randomness from the operating system: {0}")]
    Random(#[from] getrandom::Error),
    /// No node accepted this client, or the profile names none.
    #[error("no node can be reached: {}", List(.0))]
    Nobody(Vec<Tried>),
}

impl ConnectError {
    /// Whether a node was reached but refused this client. Then trying again is useless, and another token is needed.
    pub fn is_not_allowed(&self) -> bool {
        self.refusal().is_some()
    }

    /// Why the nodes refuse this client although they speak the same version: its token is not valid.
    pub fn refusal(&self) -> Option<&str> {
        let Self::Nobody(tried) = self else { return None };
        tried.iter().find_map(|tried| match &tried.why {
            WhyNot::Goodbye { version, reason } if *version == wire::client::VERSION => Some(reason.as_str()),
            _ => None,
        })
    }
}

/// A node to which connecting failed.
#[derive(Debug, thiserror::Error)]
#[error("{node} at {addr}: {why}")]
pub struct Tried {
    /// The node.
    pub node: NodeId,
    /// Its address in the profile.
    pub addr: String,
    /// Why connecting failed.
    pub why: WhyNot,
}

/// Why there is no connection to a node.
#[derive(Debug, thiserror::Error)]
pub enum WhyNot {
    /// The address could not be looked up.
    #[error("its address cannot be looked up: {0}")]
    Lookup(#[source] io::Error),
    /// The connection could not be established.
    #[error(transparent)]
    Connect(#[from] transport::ConnectError),
    /// The node refused this client's greeting.
    #[error("refused: {reason} (it speaks version {version}, this client {})", wire::client::VERSION)]
    Goodbye {
        /// The version of the protocol that the node speaks.
        version: u32,
        /// The node's explanation.
        reason: String,
    },
    /// The node's welcome was invalid.
    #[error(transparent)]
    Welcome(#[from] WelcomeError),
    /// The connection broke, or the node sent something that is not part of the protocol.
    #[error("the connection ended: {0}")]
    Broken(String),
}

struct List<'a>(&'a [Tried]);

impl fmt::Display for List<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str("the profile names no nodes");
        }
        for (nth, tried) in self.0.iter().enumerate() {
            write!(f, "{}{tried}", if nth == 0 { "" } else { "; " })?;
        }
        Ok(())
    }
}
