//! Queries of the history service, as HTTP and the WebSocket share them.

use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::shutdown_signalled;
use auth::{Permission, Subject, Verified};
use client::History;
use futures_util::future::OptionFuture;
use shares::{CallerId, Permit, Pool, Resource, Scarcity};
use std::sync::Arc;
use tokio::sync::watch;
use wire::history::{Audience, Cursor, EventFilter, EventQuery, MAX_EVENTS, MAX_WAIT_MS, PageStart};
use world::{EventKind, PlayerName};

const DEFAULT_EVENTS: u32 = 100;
/// Those of players and the public. They leave room in a node's relay for queries that do not wait.
const MAX_LONG_POLLS: usize = 2_560;

#[derive(Debug)]
pub struct HistoryQueries {
    cluster: Arc<Cluster>,
    auth: Arc<Authenticator>,
    long_polls: Arc<Pool>,
    /// Whether the handover has ended, and the server is shutting down.
    stopping: watch::Receiver<bool>,
}

impl HistoryQueries {
    pub fn new(
        cluster: Arc<Cluster>,
        auth: Arc<Authenticator>,
        scarcity: Arc<Scarcity>,
        stopping: watch::Receiver<bool>,
    ) -> Self {
        Self { cluster, auth, long_polls: Pool::new(Resource::LONG_POLLS, MAX_LONG_POLLS, scarcity), stopping }
    }

    /// The history as `audience` may read it.
    pub fn history(&self, audience: Audience, sync: bool) -> Result<History, Problem> {
        let client = self.cluster.fan_out_client(None)?;
        // Each round of the feed makes many players read their news at once, and each read is relayed by a node.
        let client = if matches!(audience, Audience::Player(_)) { client.batched() } else { client };
        let history = client.history().on_behalf_of(audience, self.cluster.nearby_node(&client));
        Ok(if sync { history.synced() } else { history })
    }

    /// Reads a page of events for the holder of `token`.
    pub async fn page(
        &self,
        caller: CallerId,
        token: Option<&Verified>,
        query: EventQuery,
        sync: bool,
    ) -> Result<api_json::EventsAnswer, Problem> {
        let audience = audience(token)?;
        let history = self.history(audience, sync)?;
        let mut stopping = self.stopping.clone();
        let caller = if let Audience::Player(player) = audience { CallerId::Player(player) } else { caller };
        let displaced = || Problem::displaced("long polls");
        let is_shared = query.wait_ms > 0 && audience != Audience::Trusted;
        let mut permit = is_shared.then(|| self.long_polls.take(caller).ok_or_else(displaced)).transpose()?;

        let mut page = tokio::select! {
            Some(()) = OptionFuture::from(permit.as_mut().map(Permit::revoked)) => return Err(displaced()),
            page = history.page(query) => page?,
            () = shutdown_signalled(&mut stopping) => return Err(Problem::stopping()),
        };

        // The token may have been revoked during a long poll.
        token.map(|token| self.auth.recheck(token)).transpose()?;
        if audience != Audience::Trusted {
            self.auth.redaction().events(&mut page.events);
        }
        Ok(api_json::EventsAnswer::new(&page, &self.cluster.client()?.rules()))
    }

    /// The player that a typed name means. The name in the caller's `token` needs no lookup.
    pub async fn player(&self, name: Option<&str>, token: Option<&Verified>) -> Result<Option<PlayerName>, Problem> {
        let Some(name) = name else { return Ok(None) };
        if let Some(Subject::Player(own)) = token.map(|token| &token.subject)
            && own.as_str() == name
        {
            return Ok(Some(*own));
        }
        Ok(Some(names::resolve(&self.cluster.client()?, names::parse(name).map_err(Problem::bad_request)?).await?))
    }
}

/// Which events the holder of `token` may read. A service without the verb is refused, so that it cannot mistake a part for the whole.
pub fn audience(token: Option<&Verified>) -> Result<Audience, Problem> {
    let Some(token) = token else { return Ok(Audience::Public) };
    if let Subject::Player(player) = token.subject {
        return Ok(Audience::Player(player));
    }
    token.require(Permission::Events).map(|()| Audience::Trusted).map_err(|why| Problem::new(Kind::NotAllowed, why))
}

/// A query, from the values that a caller has given.
pub fn query(
    filter: EventFilter,
    start: PageStart,
    limit: Option<u32>,
    wait_ms: Option<u32>,
) -> Result<EventQuery, Problem> {
    let limit = within("limit", limit.unwrap_or(DEFAULT_EVENTS), 1, MAX_EVENTS)?;
    Ok(EventQuery { filter, start, limit, wait_ms: within("wait_ms", wait_ms.unwrap_or(0), 0, MAX_WAIT_MS)? })
}

pub fn within(name: &str, value: u32, least: u32, most: u32) -> Result<u32, Problem> {
    let wrong = || Problem::bad_request(format!("`{name}` must be from {least} to {most}, not {value}"));
    (least..=most).contains(&value).then_some(value).ok_or_else(wrong)
}

/// Parses `after`: a cursor or `now`. Without it, a page begins with the oldest event.
pub fn after(text: Option<&str>) -> Result<PageStart, Problem> {
    match text.map(str::trim) {
        None | Some("") => Ok(PageStart::Oldest),
        Some("now") => Ok(PageStart::Now),
        Some(text) => cursor("after", text).map(PageStart::After),
    }
}

/// Parses `before`. Without it, a page begins with the latest event.
pub fn before(text: Option<&str>) -> Result<PageStart, Problem> {
    text.filter(|text| !text.is_empty())
        .map_or(Ok(PageStart::Latest), |text| cursor("before", text).map(PageStart::Before))
}

fn cursor(name: &str, text: &str) -> Result<Cursor, Problem> {
    text.parse().map_err(|error| Problem::bad_request(format!("`{name}`: {error}")))
}

pub fn kinds<'a>(words: impl IntoIterator<Item = &'a str>) -> Result<Vec<EventKind>, Problem> {
    words.into_iter().map(|word| word.parse().map_err(Problem::bad_request)).collect()
}
