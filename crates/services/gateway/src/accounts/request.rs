//! What the protocols on accounts need of this gateway during one request, and the problems that their errors become.

use super::Accounts;
use crate::cluster::process::Process;
use crate::protocol::problem::Problem;
use crate::server::http::ClientAddr;
use auth::TokenError;
use client::Client;
use futures_util::future::BoxFuture;
use gateway_proto::{Error, Gateway, IsLocal};
use shares::{CallerId, Resource};
use std::collections::BTreeSet;
use std::time::Instant;
use world::{Bucket, PlayerName, Standing};

pub struct Request<'a> {
    accounts: &'a Accounts,
    process: Process<'a>,
    /// The address that pays for a registration; `None` for an operator or a service.
    from: Option<ClientAddr>,
}

impl<'a> Request<'a> {
    pub fn new(accounts: &'a Accounts, from: Option<ClientAddr>) -> Result<Self, Problem> {
        Ok(Self { accounts, process: Process { cluster: &accounts.cluster, client: accounts.cluster.client()? }, from })
    }
}

impl Gateway for Request<'_> {
    fn process(&self) -> &dyn gateway_proto::Process {
        &self.process
    }

    fn known_standing(&self, player: PlayerName) -> Standing {
        self.accounts.auth.gate.standing(player)
    }

    fn limits_registrations(&self) -> bool {
        let limits = &self.accounts.limits;
        self.from.is_some() && (limits.rates.limits_registrations() || limits.scarcity.is_memory_short())
    }

    fn charge_registration(&self) -> Result<(), Error> {
        let Some(ClientAddr(from)) = self.from.filter(|_| self.limits_registrations()) else { return Ok(()) };
        self.accounts.limits.rates.registration(from).map_err(|retry_after_ms| {
            self.accounts.limits.note_limited(CallerId::at(from), Resource::REGISTRATIONS);
            Error::TooManyRegistrations { retry_after_ms }
        })
    }

    fn note_reservation(&self, name: PlayerName, is_open: bool) {
        if is_open {
            self.accounts.reservations.begin(name, Instant::now());
        } else {
            self.accounts.reservations.end(name);
        }
    }

    fn local_names<'a>(&'a self, region: &'a str) -> BoxFuture<'a, Result<IsLocal, Error>> {
        let client = &self.process.client;
        Box::pin(async move {
            if region != self.accounts.cluster.region {
                check_region(client, region)?;
            }
            let (seed, buckets) = (client.seed(), client.local_buckets(region).await.map_err(client::Failure::from)?);
            Ok(Box::new(move |name: &PlayerName| buckets.contains(Bucket::of_player(seed, name))) as IsLocal)
        })
    }
}

/// A wallet never moves, so a misspelt region must not fall back to the nearest one.
fn check_region(client: &Client, region: &str) -> Result<(), Error> {
    let known: BTreeSet<String> = client.known_nodes().into_iter().map(|node| node.region).collect();
    if known.contains(region) {
        return Ok(());
    }
    Err(Error::NoSuchRegion { region: region.to_owned(), known: Vec::from_iter(known) })
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        match error {
            Error::Cluster(failure) => failure.into(),
            Error::Name(_) | Error::NoSuchRegion { .. } => Self::bad_request(error),
            Error::TooManyRegistrations { retry_after_ms } => Self::too_many_registrations(retry_after_ms),
            Error::Revoked => TokenError::Revoked.into(),
            Error::MayNotPlay(player, standing) => TokenError::check_standing(player, standing.generation, *standing)
                .map_or_else(Self::from, |()| Self::unexpected_answer()),
            Error::KeptBan(player, standing) => TokenError::banned(player, *standing).into(),
            Error::Contended => Self::at_capacity(error),
            Error::UnexpectedAnswer => Self::unexpected_answer(),
        }
    }
}
