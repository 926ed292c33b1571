//! Lets the protocols of several writes, which the simulator runs too, use a [`Client`].

use crate::client::{Client, ReadOptions};
use crate::driver::Operation;
use crate::error::Error;
use client_proto::{Answered, Applied, Cluster, Failure, Given, Read, Reason, Success};
use futures_util::TryFutureExt;
use wire::{Envelope, Level, RequestNo};
use world::{Account, PlayerName};

impl Cluster for Client {
    fn read(&self, read: Read, level: Level) -> Answered<'_, Success> {
        Box::pin(Client::read(self, read, ReadOptions::at(level)).map_err(Failure::from))
    }

    fn write(&self, envelope: Envelope, given: Option<(RequestNo, Given)>) -> Answered<'_, Success> {
        Box::pin(self.ask(Operation::Write(envelope, given)).map_err(Failure::from))
    }

    fn account(&self, player: PlayerName) -> Answered<'_, Option<Account>> {
        Box::pin(Client::account(self, player).map_err(Failure::from))
    }

    fn random(&self) -> u64 {
        fastrand::u64(..)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let not_connected = |applied| Self::Unavailable {
            applied,
            reason: Reason::NotConnected,
            missing: Vec::new(),
            retry_after_ms: 500,
        };
        match error {
            Error::Unavailable { applied, reason, missing, retry_after_ms, .. } => {
                Self::Unavailable { applied, reason, missing, retry_after_ms }
            }
            Error::Closed => not_connected(Applied::Unknown),
            Error::Unreachable { .. } => not_connected(Applied::No),
            Error::NotAllowed { reason } => Self::NotAllowed { reason },
            Error::Invalid { reason } => Self::Invalid { reason },
            other => Self::Invalid { reason: other.to_string() },
        }
    }
}
