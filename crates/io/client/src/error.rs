//! The SDK's errors.

use crate::profile::ProfileError;
use actions::ActionRejection;
use client_proto::{Applied, Failure, Reason, WelcomeError};
use paxos::NodeId;
use std::time::Duration;
use std::{fmt, io};
use wire::history::HistoryFailure;
use wire::{NotAnSla, Receipt, Sla};
use world::grid::GridError;
use world::rules::NoSuchEntry;
use world::{Rejection, name::NameError};

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The world's rules rejected the command, and nothing changed. The last receipt is that of the shard that decided.
    #[error("{0}")]
    Rejected(Rejection, Vec<Receipt>),
    /// The world rejected an action, such as a grant, a ban or a delivery, and nothing changed. The receipt is that of the shard that
    /// decided, if one did.
    #[error("{0}")]
    ActionRejected(ActionRejection, Option<Receipt>),
    /// The key was used before with other arguments, and nothing changed now. Only a service that has
    /// [asked for it](crate::Service::reporting_first_outcomes) gets this in place of [`ActionRejection::KeyReused`].
    #[error("this key was used before with other arguments, and that request {}", match rejection { Some(why) => format!("was rejected: {why}"), None => "took effect".to_owned() })]
    KeyUsed {
        /// Why the first request was rejected; `None` if it took effect.
        rejection: Option<ActionRejection>,
    },
    /// No player has this external id yet.
    #[error("this identity belongs to no player yet: give a name for a new player, or a farm to link")]
    NotLinked,
    /// The external id belongs to another player than the one to link.
    #[error("this identity belongs to another player")]
    LinkedElsewhere,
    /// The history service is missing, or cannot answer this query.
    #[error(transparent)]
    History(#[from] HistoryFailure),
    /// No node could be asked. Not applied.
    #[error("no node answers: {reason}")]
    Unreachable {
        /// What was tried.
        reason: String,
    },
    /// No node could answer in time.
    #[error("{}", unavailable(*applied, *reason, missing, unmet.as_deref()))]
    Unavailable {
        /// Whether the operation may have taken effect.
        applied: Applied,
        /// The reason.
        reason: Reason,
        /// The nodes that should have answered and did not.
        missing: Vec<NodeId>,
        /// How soon trying again may help, in milliseconds.
        retry_after_ms: u64,
        /// The consistency that a read could not get.
        unmet: Option<Box<Unmet>>,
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

/// The consistency that a read could not get.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unmet {
    /// No answer met any rank.
    Sla {
        /// The SLA, which may be the shard's default.
        sla: Sla,
        /// When the read was given up.
        elapsed: Duration,
    },
    /// A replica could prove only this staleness bound, in milliseconds. The bound grows while the replica hears from no leader.
    Bound(u64),
}

fn unavailable(applied: Applied, reason: Reason, missing: &[NodeId], unmet: Option<&Unmet>) -> String {
    let cause = Failure::Unavailable { applied, reason, missing: missing.to_vec(), retry_after_ms: 0 };
    match unmet {
        None => cause.to_string(),
        Some(Unmet::Sla { sla, elapsed }) => {
            format!("no rank of the SLA {sla} was met within {} ms: {reason}", elapsed.as_millis())
        }
        Some(Unmet::Bound(bound_ms)) => format!("{cause}; a replica could prove a bound of {bound_ms} ms"),
    }
}

impl Error {
    /// Whether the same call may succeed later. Before repeating a command, check whether it may have been [`Applied`].
    pub fn is_transient(&self) -> bool {
        match self {
            Self::History(failure) => !matches!(failure, HistoryFailure::Expired(_) | HistoryFailure::OtherFeed(_)),
            _ => matches!(self, Self::Unavailable { .. } | Self::Unreachable { .. }),
        }
    }

    /// The consistency that a read could not get.
    pub fn unmet(&self) -> Option<&Unmet> {
        if let Self::Unavailable { unmet, .. } = self { unmet.as_deref() } else { None }
    }

    /// Only the cause, for callers that report [`Error::unmet`] separately.
    #[must_use]
    pub fn without_unmet(&self) -> Self {
        let mut cause = self.clone();
        if let Self::Unavailable { unmet, .. } = &mut cause {
            *unmet = None;
        }
        cause
    }

    /// The receipts of the shards that rejected the call.
    pub fn receipts(&self) -> &[Receipt] {
        match self {
            Self::Rejected(_, receipts) => receipts,
            Self::ActionRejected(_, receipt) => receipt.as_slice(),
            _ => &[],
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Unavailable { applied, reason, missing, retry_after_ms } => {
                Self::Unavailable { applied, reason, missing, retry_after_ms, unmet: None }
            }
            Failure::NotAllowed { reason } => Self::NotAllowed { reason },
            Failure::Invalid { reason } => Self::Invalid { reason },
        }
    }
}

/// Lets `?` pass on the errors of parsers and lookups.
macro_rules! invalid_from {
    ($($error:ty),*) => {$(
        impl From<$error> for Error {
            fn from(error: $error) -> Self {
                Self::Invalid { reason: error.to_string() }
            }
        }
    )*};
}
invalid_from!(NameError, GridError, NoSuchEntry, NotAnSla, ProfileError);

impl From<ConnectError> for Error {
    fn from(error: ConnectError) -> Self {
        match (&error, error.refusal()) {
            (_, Some(reason)) => Self::NotAllowed { reason: reason.to_owned() },
            (ConnectError::Nobody(tried), None) => Self::Unreachable { reason: List(tried).to_string() },
            (_, None) => Self::Invalid { reason: error.to_string() },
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
