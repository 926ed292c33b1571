//! Reads on behalf of callers, for both HTTP and the WebSocket: their levels and SLAs, and the callers' sessions.
//!
//! The SDK client has the gateway's session, not the caller's. So an answer at level `session` counts only if it also covers what the
//! caller has seen elsewhere.

use crate::meters::SlaMeters;
use crate::protocol::problem::{Kind, Problem};
use client::{
    Applied, Client, Consistency, DocumentRead, Error, EstateRead, FieldRead, PlayerRead, ReadOptions, Reason,
    SlaResult, Unmet, ViewRead,
};
use std::time::Instant;
use wire::{Level, Receipt, Session};
use world::grid::GridError;
use world::{FieldId, Rect};

/// A read result with receipts.
pub trait HasReceipts {
    fn receipts(&mut self) -> &mut [Receipt];

    /// The rank that a read under an SLA has met.
    fn sla(&mut self) -> Option<&mut SlaResult> {
        None
    }
}

impl HasReceipts for FieldRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        std::slice::from_mut(&mut self.receipt)
    }

    fn sla(&mut self) -> Option<&mut SlaResult> {
        self.sla.as_mut()
    }
}

impl HasReceipts for client::ChannelRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        std::slice::from_mut(&mut self.receipt)
    }

    fn sla(&mut self) -> Option<&mut SlaResult> {
        self.sla.as_mut()
    }
}

impl HasReceipts for DocumentRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        std::slice::from_mut(&mut self.receipt)
    }

    fn sla(&mut self) -> Option<&mut SlaResult> {
        self.sla.as_mut()
    }
}

impl HasReceipts for ViewRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        &mut self.receipts
    }

    fn sla(&mut self) -> Option<&mut SlaResult> {
        self.sla.as_mut()
    }
}

impl HasReceipts for PlayerRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        &mut self.receipts
    }

    fn sla(&mut self) -> Option<&mut SlaResult> {
        self.sla.as_mut()
    }
}

impl HasReceipts for EstateRead {
    fn receipts(&mut self) -> &mut [Receipt] {
        &mut self.receipts
    }
}

/// Validates the rectangle of a read.
pub fn rect(corner: FieldId, w: u32, h: u32) -> Result<Rect, Problem> {
    Rect::new(corner, w, h).map_err(|error| match error {
        GridError::Size { w: 1.., h: 1.., .. } => Problem::new(Kind::TooLarge, error),
        _ => Problem::bad_request(error),
    })
}

/// Combines a request's level with its SLA, of which it may have one.
pub fn consistency(options: ReadOptions, sla: Option<&str>) -> Result<Consistency, Problem> {
    match (options.level, sla) {
        (Some(_), Some(_)) => Err(Problem::bad_request("give `read` or `sla`, not both: an SLA names its own levels")),
        (None, Some(sla)) => sla.parse().map(Consistency::Sla).map_err(Problem::bad_request),
        (_, None) => Ok(options.into()),
    }
}

/// One read of a caller.
pub struct CallerRead<'a> {
    pub client: &'a Client,
    pub meters: &'a SlaMeters,
    /// What the caller has seen; `None` if it keeps no session.
    pub session: Option<&'a Session>,
    pub query: client::Read,
}

impl CallerRead<'_> {
    /// Runs `read`, and repeats it strongly if its answer does not cover the caller's session.
    pub async fn run<T: HasReceipts, F: Future<Output = Result<T, Error>>>(
        &self,
        consistency: Consistency,
        read: impl Fn(Consistency) -> F,
    ) -> Result<T, Error> {
        let mut result = self.covering_session(consistency, read).await;
        match result.as_mut().map(T::sla) {
            Ok(Some(sla)) => self.meters.count(sla.rank),
            Err(error) if matches!(error.unmet(), Some(Unmet::Sla { .. })) => self.meters.count(None),
            _ => {}
        }
        result
    }

    async fn covering_session<T: HasReceipts, F: Future<Output = Result<T, Error>>>(
        &self,
        consistency: Consistency,
        read: impl Fn(Consistency) -> F,
    ) -> Result<T, Error> {
        let began = Instant::now();
        let mut found = match consistency {
            Consistency::Sla(sla) if self.session.is_none() => read(sla.without_session().into()).await?,
            consistency => read(consistency).await?,
        };
        let receipts = found.receipts();
        if receipts.iter().all(|receipt| receipt.level != Level::Session) {
            return Ok(found);
        }
        let is_covered = self.session.map(|session| self.client.shows_all(session, self.query, receipts));
        match (is_covered, found.sla()) {
            (Some(true), _) | (None, None) => Ok(found),
            (Some(false), None) => read(ReadOptions::strong().into()).await,
            (_, Some(first)) => rank_since(began, read(first.sla.without_session().into()).await?),
        }
    }
}

/// Ranks a repeated read by the time since the first attempt `began`.
fn rank_since<T: HasReceipts>(began: Instant, mut found: T) -> Result<T, Error> {
    let answers: Vec<_> = found.receipts().iter().map(|receipt| (receipt.level, receipt.bound_ms)).collect();
    if let Some(result) = found.sla() {
        result.elapsed = began.elapsed();
        result.rank = result.sla.rank_met(&answers, result.elapsed);
        if result.rank.is_none() {
            return Err(Error::Unavailable {
                applied: Applied::No,
                reason: Reason::Timeout,
                missing: Vec::new(),
                retry_after_ms: 0,
                unmet: Some(Box::new(Unmet::Sla { sla: result.sla.clone(), elapsed: result.elapsed })),
            });
        }
    }
    Ok(found)
}
