//! Reads with what the released result types have no room for: SLAs, the rank that was met, and cheers.

use super::Client;
use super::reads::{FieldRead, PlayerRead, ReadOptions, ViewRead};
use crate::driver::{Call, Operation};
use crate::error::{Error, ReadError};
use crate::player::mismatched_answer;
use client_proto::{Details, Read, SlaCounts, SlaResult, Success};
use std::ops::Deref;
use tokio::sync::oneshot;
use tokio::time::Instant;
use wire::{CheerCounts, Level, Receipt, Sla};
use world::{FieldId, PlayerName, Rect};

/// The consistency that a read asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// A fixed level, or the shard's default level or SLA.
    Options(ReadOptions),
    /// The best rank of this SLA that can be met.
    Sla(Sla),
}

impl From<ReadOptions> for Consistency {
    fn from(options: ReadOptions) -> Self {
        Self::Options(options)
    }
}

impl From<Sla> for Consistency {
    fn from(sla: Sla) -> Self {
        Self::Sla(sla)
    }
}

/// A result with its details. It dereferences to the result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Detailed<T> {
    /// The result.
    pub value: T,
    /// The cheers of the fields that it covers.
    pub cheers: CheerCounts,
    /// For a read under an SLA: which rank it met.
    pub sla: Option<SlaResult>,
}

impl<T> Detailed<T> {
    pub(crate) fn new(value: T, details: Details) -> Self {
        Self { value, cheers: details.cheers, sla: details.sla.map(|sla| *sla) }
    }

    /// The rank that was met, counted from 1; `None` for a read without an SLA.
    pub fn sla_rank(&self) -> Option<usize> {
        self.sla.as_ref()?.rank
    }
}

/// A result without cheers and without an SLA.
impl<T> From<T> for Detailed<T> {
    fn from(value: T) -> Self {
        Self::new(value, Details::default())
    }
}

impl<T> Deref for Detailed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl Client {
    /// Like [`Client::field`], with the field's cheers, and perhaps under an SLA.
    ///
    /// ```no_run
    /// # async fn look(client: client::Client, field: world::FieldId) -> Result<(), Box<dyn std::error::Error>> {
    /// let sla: wire::Sla = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2".parse()?;
    /// let read = client.field_with(field, sla).await?;
    /// println!("{:?} has {} cheers, at rank {:?}", read.field.owner, read.cheers.of(field), read.sla_rank());
    /// # Ok(())
    /// # }
    /// ```
    pub async fn field_with(
        &self,
        field: FieldId,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<FieldRead>, ReadError> {
        match self.read_with(Read::Field(field), consistency.into()).await? {
            (Success::Field { field, receipt }, details) => Ok(Detailed::new(FieldRead { field, receipt }, details)),
            _ => Err(mismatched_answer().into()),
        }
    }

    /// Like [`Client::view`], with the cheers in the rectangle, and perhaps under an SLA. Every shard must meet the rank.
    pub async fn view_with(
        &self,
        rect: Rect,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<ViewRead>, ReadError> {
        match self.read_with(Read::View(rect), consistency.into()).await? {
            (Success::View { fields, receipts }, details) => {
                Ok(Detailed::new(ViewRead { fields: fields.unpack(), receipts }, details))
            }
            _ => Err(mismatched_answer().into()),
        }
    }

    /// Like [`Client::player_summary`], perhaps under an SLA. Every shard must meet the rank.
    pub async fn player_summary_with(
        &self,
        name: &str,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<PlayerRead>, ReadError> {
        let consistency = consistency.into();
        if let Consistency::Options(options) = consistency {
            return Ok(self.player_summary(name, options).await?.into());
        }
        match self.read_with(Read::Player(PlayerName::new(name).map_err(Error::from)?), consistency).await? {
            (Success::Player { player, holdings, receipts }, details) => {
                Ok(Detailed::new(PlayerRead { player, holdings, receipts }, details))
            }
            _ => Err(mismatched_answer().into()),
        }
    }

    /// Reads the cheers in a rectangle without its fields, with one receipt per shard. The default level is eventual.
    pub async fn cheers(&self, rect: Rect, options: ReadOptions) -> Result<(CheerCounts, Vec<Receipt>), Error> {
        let operation = Operation::Cheers { rect, level: options.level.unwrap_or(Level::Eventual), from: options.from };
        let (result, details) = self.ask_detailed(operation).await;
        Ok((details.cheers, result?.receipts().to_vec()))
    }

    /// How many of this client's reads under SLAs have met each rank.
    pub async fn sla_counts(&self) -> Result<SlaCounts, Error> {
        let (caller, counts) = oneshot::channel();
        self.inner.calls.send(Call::SlaCounts(caller)).await.map_err(|_| Error::Closed)?;
        counts.await.map_err(|_| Error::Closed)
    }

    async fn read_with(&self, read: Read, consistency: Consistency) -> Result<(Success, Details), ReadError> {
        let operation = match consistency {
            Consistency::Options(ReadOptions { level, from }) => Operation::Read { read, level, from },
            Consistency::Sla(sla) => Operation::SlaRead { read, sla, since: Instant::now() },
        };
        match self.ask_detailed(operation).await {
            (Ok(success), details) => Ok((success, details)),
            (Err(cause @ Error::Unavailable { .. }), Details { sla: Some(result), .. }) => {
                Err(ReadError::SlaUnmet { sla: result.sla, elapsed: result.elapsed, cause: Box::new(cause) })
            }
            (Err(cause @ Error::Unavailable { .. }), Details { refused_bound_ms: Some(bound_ms), .. }) => {
                Err(ReadError::TooStale { bound_ms, cause: Box::new(cause) })
            }
            (Err(error), _) => Err(error.into()),
        }
    }
}
