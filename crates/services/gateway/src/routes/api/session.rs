//! Session consistency across gateways. The `Icefarm-Session` header lists the slots that a client has read or written. A session read
//! tries the nearest replica, and falls back to a strong read if that replica is behind.

use crate::cluster::reads::{CallerRead, HasReceipts};
use crate::meters::SlaMeters;
use crate::protocol::problem::Problem;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::Response;
use client::{Client, Consistency, Error, ReadOptions};
use wire::{Level, Receipt, Session};

/// The header's name, in requests and responses.
pub static SESSION: HeaderName = HeaderName::from_static("icefarm-session");

/// The most shards in the header. Beyond it, shards that the current response does not involve are dropped: older writes have nearly always
/// reached all replicas. A response from more shards leaves the session unchanged.
const MAX_SHARDS: usize = 256;

/// The session in a request, if it has one.
#[derive(Clone, Debug, Default)]
pub struct ClientSession(Option<Session>);

impl<S: Send + Sync> FromRequestParts<S> for ClientSession {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Self::of(&parts.headers)
    }
}

impl ClientSession {
    pub fn of(headers: &HeaderMap) -> Result<Self, Problem> {
        let Some(value) = headers.get(&SESSION) else { return Ok(Self(None)) };
        let session = value.to_str().unwrap_or_default().parse();
        session
            .map(|session| Self(Some(session)))
            .map_err(|error: wire::NotASession| Problem::bad_request(format!("`Icefarm-Session`: {error}")))
    }

    /// Like [`ClientSession::read`], for a read that may be under its own SLA or its shard's.
    pub async fn read_with<T: HasReceipts, F: Future<Output = Result<T, Error>>>(
        &self,
        slas: &SlaMeters,
        client: &Client,
        query: client::Read,
        consistency: Consistency,
        read: impl Fn(Consistency) -> F,
    ) -> Result<T, Error> {
        match consistency {
            Consistency::Options(options) if options.level.is_some() => {
                self.read(client, query, options, |options| read(options.into())).await
            }
            _ => CallerRead { client, meters: slas, session: self.0.as_ref(), query }.run(consistency, read).await,
        }
    }

    /// Runs `read` with `options`. At level `session` it tries the nearest replica, and falls back to a strong read if that replica is
    /// behind the client's session. Without the header, the gateway's own session is used, and the receipts claim only `eventual`.
    pub async fn read<T: HasReceipts, E, F: Future<Output = Result<T, E>>>(
        &self,
        client: &Client,
        query: client::Read,
        options: ReadOptions,
        read: impl Fn(ReadOptions) -> F,
    ) -> Result<T, E> {
        if options.level != Some(Level::Session) {
            return read(options).await;
        }
        let Some(session) = &self.0 else {
            let mut found = read(options).await?;
            found.receipts().iter_mut().for_each(|receipt| receipt.level = Level::Eventual);
            return Ok(found);
        };
        let mut found = read(ReadOptions { level: Some(Level::Eventual), ..options }).await?;
        let receipts = found.receipts();
        if !client.shows_all(session, query, receipts) {
            return read(ReadOptions { level: Some(Level::Strong), ..options }).await;
        }
        for receipt in receipts {
            receipt.level = Level::Session;
        }
        Ok(found)
    }

    /// Adds `receipts` to the session, and attaches it to `response`.
    pub fn attach(self, mut response: Response, receipts: &[Receipt]) -> Response {
        let mut session = self.0.unwrap_or_default();
        if receipts.len() <= MAX_SHARDS {
            for receipt in receipts {
                session.saw(receipt.shard, receipt.slot);
            }
            session.shrink(MAX_SHARDS, |shard| receipts.iter().any(|receipt| receipt.shard == shard));
        }
        if let Ok(value) = HeaderValue::from_str(&session.to_string()) {
            response.headers_mut().insert(SESSION.clone(), value);
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{NodeId, Slot};
    use placement::ShardId;

    #[test]
    fn a_session_fits_its_header_and_knows_what_was_seen_last() {
        let receipts = |shards: std::ops::Range<u32>| -> Vec<Receipt> {
            let level = Level::Strong;
            let receipt = |nth| Receipt { shard: ShardId(nth), node: NodeId(1), slot: Slot(7), level, bound_ms: None };
            shards.map(receipt).collect()
        };
        let updated = |before: &Session, receipts: &[Receipt]| -> Session {
            let response = ClientSession(Some(before.clone())).attach(Response::default(), receipts);
            response.headers()[&SESSION].to_str().unwrap().parse().unwrap()
        };
        let full = updated(&Session::default(), &receipts(0..256));
        assert_eq!(full.shards(), MAX_SHARDS);
        let after = updated(&full, &receipts(300..302));
        assert_eq!(
            (after.shards(), after.slot(ShardId(300)), after.slot(ShardId(301))),
            (MAX_SHARDS, Slot(7), Slot(7))
        );
        assert_eq!(updated(&after, &receipts(0..4_096)), after);
    }
}
