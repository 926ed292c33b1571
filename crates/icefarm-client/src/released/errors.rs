//! The five error types into which releases divided [`client::Error`].

use super::commands::Rejection;
use super::convert::{Downgrade, too_new};
use actions::ActionRejection;
use client::Unmet;
use client::{Applied, Reason};
use client_proto::Failure;
use paxos::NodeId;
use std::time::Duration;
use wire::history::HistoryFailure;
use wire::{Receipt, Sla};
use world::FieldId;
use world::name::NameError;

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Rejected(Rejection, Receipt),
    #[error("{}", unavailable(*applied, *reason, missing, *retry_after_ms))]
    Unavailable { applied: Applied, reason: Reason, missing: Vec<NodeId>, retry_after_ms: u64 },
    #[error("not allowed: {reason}")]
    NotAllowed { reason: String },
    #[error("invalid: {reason}")]
    Invalid { reason: String },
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
    #[error("{0} has changed since the buyer saw it")]
    FieldChanged(FieldId, Receipt),
    #[error(transparent)]
    Other(#[from] Error),
}

/// Why a call of a [`Service`](crate::Service), or a request for a token, failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ActionError {
    #[error("{0}")]
    Rejected(ActionRejection, Option<Receipt>),
    #[error("this identity belongs to no player yet: give a name for a new player, or a farm to link")]
    NotLinked,
    #[error("this identity belongs to another player")]
    LinkedElsewhere,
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
    #[error("no rank of the SLA {sla} was met within {} ms{}", elapsed.as_millis(), because(cause))]
    SlaUnmet { sla: Sla, elapsed: Duration, cause: Box<Error> },
    #[error("{cause}; a replica could prove a bound of {bound_ms} ms")]
    TooStale { bound_ms: u64, cause: Box<Error> },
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

/// Why a query of the history has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryError {
    #[error(transparent)]
    Failed(#[from] HistoryFailure),
    #[error("{0}")]
    NotAllowed(String),
    #[error("no node answers: {0}")]
    Unreachable(String),
}

impl HistoryError {
    pub fn is_transient(&self) -> bool {
        !matches!(self, Self::NotAllowed(_) | Self::Failed(HistoryFailure::Expired(_) | HistoryFailure::OtherFeed(_)))
    }
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Self {
        match error {
            // A released program gets the same from a node.
            client::Error::Rejected(
                why @ (world::Rejection::NeedsBuilding { .. } | world::Rejection::NoVerdict),
                _,
            ) => Self::NotAllowed { reason: why.to_string() },
            client::Error::Rejected(rejection, receipts) => match (Rejection::downgrade(rejection), receipts.last()) {
                (Some(rejection), Some(&receipt)) => Self::Rejected(rejection, receipt),
                _ => too_new().into(),
            },
            client::Error::Unavailable { applied, reason, missing, retry_after_ms, .. } => {
                Self::Unavailable { applied, reason, missing, retry_after_ms }
            }
            client::Error::NotAllowed { reason } => Self::NotAllowed { reason },
            client::Error::Invalid { reason } => Self::Invalid { reason },
            client::Error::Closed => Self::Closed,
            other => Self::Invalid { reason: other.to_string() },
        }
    }
}

impl Downgrade<client::Error> for Error {
    fn downgrade(current: client::Error) -> Option<Self> {
        Some(current.into())
    }
}

impl From<client::Error> for PurchaseError {
    fn from(error: client::Error) -> Self {
        match (&error, error.receipts().last()) {
            (&client::Error::Rejected(world::Rejection::FieldChanged { field, .. }, _), Some(&receipt)) => {
                Self::FieldChanged(field, receipt)
            }
            _ => Self::Other(error.into()),
        }
    }
}

impl From<client::Error> for ActionError {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::ActionRejected(rejection, receipt) => Self::Rejected(rejection, receipt),
            client::Error::NotLinked => Self::NotLinked,
            client::Error::LinkedElsewhere => Self::LinkedElsewhere,
            other => Self::Other(other.into()),
        }
    }
}

impl From<client::Error> for ReadError {
    fn from(error: client::Error) -> Self {
        match error.unmet().cloned() {
            Some(Unmet::Sla { sla, elapsed }) => Self::SlaUnmet { sla, elapsed, cause: Box::new(error.into()) },
            Some(Unmet::Bound(bound_ms)) => Self::TooStale { bound_ms, cause: Box::new(error.into()) },
            _ => Self::Other(error.into()),
        }
    }
}

impl From<client::Error> for HistoryError {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::History(failure) => Self::Failed(failure),
            client::Error::NotAllowed { reason } => Self::NotAllowed(reason),
            client::Error::Unreachable { reason } => Self::Unreachable(reason),
            other => Self::Unreachable(other.to_string()),
        }
    }
}
