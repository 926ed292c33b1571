//! [`History`]: the event feed and its tables, which the cluster's history service keeps.

use crate::client::Client;
use crate::error::Error;
use paxos::NodeId;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use wire::history::{
    Audience, Board, Cursor, EventFilter, EventPage, EventQuery, FeedEvent, HistoryAnswer, HistoryAsk, HistoryCall,
    HistoryFailure, HistoryQuery, HistoryReply, MAX_EVENTS, MAX_WAIT_MS, News, PageStart, Period, Ranking,
    RankingQuery, ScoreQuery,
};
use wire::{AnswerBody, Refusal, RequestBody};
use world::{PlayerName, Rect};

/// What the network and the node's sweep add to a call's time-out.
const RELAY_MARGIN: Duration = Duration::from_secs(2);
/// The pause before a [`Subscription`] retries.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Events, rankings, inboxes and the history of an area. Cheap to clone. A player's token reads the public events and the player's own; a
/// service's token needs the verb `events`, and reads all.
///
/// ```no_run
/// # async fn count(client: client::Client) -> Result<(), Box<dyn std::error::Error>> {
/// use wire::history::{EventFilter, PageStart};
///
/// let harvests = EventFilter::default().kinds([world::EventKind::Harvested]);
/// let mut events = client.history().follow(harvests, PageStart::Now);
/// loop {
///     let next = events.next().await?;
///     println!("{:?} has earned {:?}", next.event.player, next.event.acorns);
/// }
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct History {
    client: Client,
    audience: Audience,
    sync: bool,
    /// The node to ask first.
    preferred: Arc<Mutex<Option<NodeId>>>,
}

impl History {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, audience: Audience::Public, sync: false, preferred: Arc::default() }
    }

    /// Makes each query wait until the feed has everything that was acknowledged before the query.
    #[must_use]
    pub fn synced(self) -> Self {
        Self { sync: true, ..self }
    }

    /// For a gateway: reads for `audience`, through its own node.
    #[doc(hidden)]
    #[must_use]
    pub fn on_behalf_of(self, audience: Audience, node: Option<NodeId>) -> Self {
        Self { audience, preferred: Arc::new(Mutex::new(node)), ..self }
    }

    /// One page of at most `limit` events, which is at most 1,000.
    pub async fn events(&self, filter: EventFilter, start: PageStart, limit: u32) -> Result<EventPage, Error> {
        self.page(EventQuery { filter, start, limit, wait_ms: 0 }).await
    }

    /// Follows the feed from `start`, which runs forwards.
    pub fn follow(&self, filter: EventFilter, start: PageStart) -> Subscription {
        Subscription { history: self.clone(), filter, start, fetched: VecDeque::new() }
    }

    /// The position after the latest event.
    pub async fn end(&self) -> Result<Cursor, Error> {
        Ok(self.events(EventFilter::default(), PageStart::Now, 1).await?.next)
    }

    /// What others have done to `player`, the latest first. `before` is `next` of the previous page.
    pub async fn inbox(&self, player: PlayerName, before: Option<Cursor>, limit: u32) -> Result<EventPage, Error> {
        self.events(EventFilter::default().inbox(player), before.map_or(PageStart::Latest, PageStart::Before), limit)
            .await
    }

    /// What has happened in `area`, the latest first. `before` is `next` of the previous page.
    pub async fn area(&self, area: Rect, before: Option<Cursor>, limit: u32) -> Result<EventPage, Error> {
        self.events(EventFilter::default().area(area), before.map_or(PageStart::Latest, PageStart::Before), limit).await
    }

    /// The best `limit` players, which are at most 100.
    pub async fn top(&self, board: Board, period: Period, limit: u32) -> Result<Ranking, Error> {
        self.ranking(RankingQuery { board, period, around: None, limit }).await
    }

    /// `limit` players, with `player` in their middle.
    pub async fn around(&self, player: PlayerName, board: Board, period: Period, limit: u32) -> Result<Ranking, Error> {
        self.ranking(RankingQuery { board, period, around: Some(player), limit }).await
    }

    /// Any part of a built-in ranking.
    #[doc(hidden)]
    pub async fn ranking(&self, query: RankingQuery) -> Result<Ranking, Error> {
        self.scores(query.into()).await
    }

    /// Any part of any ranking, also of one that the world file declares.
    pub async fn scores(&self, query: ScoreQuery) -> Result<Ranking, Error> {
        if let Some(reason) = query.defect(&self.client.rules()) {
            return Err(Error::Invalid { reason });
        }

        let HistoryReply::Ranking(ranking) = self.call(query.into()).await? else {
            return Err(mismatched());
        };
        Ok(ranking)
    }

    /// Any page of events.
    #[doc(hidden)]
    pub async fn page(&self, query: EventQuery) -> Result<EventPage, Error> {
        let HistoryReply::Events(page) = self.call(HistoryQuery::Events(query)).await? else {
            return Err(mismatched());
        };
        Ok(page)
    }

    /// For a gateway: waits for the players who have news after a position.
    #[doc(hidden)]
    pub async fn news(&self, after: Option<Cursor>) -> Result<News, Error> {
        let HistoryReply::News(news) = self.call(HistoryQuery::News(after)).await? else { return Err(mismatched()) };
        Ok(news)
    }

    /// The same for some players. It returns with the next event of any player.
    #[doc(hidden)]
    pub async fn news_of(&self, after: Cursor, players: wire::NewsFilter) -> Result<News, Error> {
        let HistoryReply::News(news) = self.call(HistoryQuery::NewsOf(after, players)).await? else {
            return Err(mismatched());
        };
        Ok(news)
    }

    /// Asks one node after the other, until one has the service. The service calls every node, so in a large cluster two nodes without it
    /// settle the matter. Gateways poll for news, and would otherwise stay connected to all nodes of a cluster that has no service.
    async fn call(&self, query: HistoryQuery) -> Result<HistoryReply, Error> {
        let call = HistoryCall { query, audience: self.audience, sync: self.sync };
        let preferred = *self.preferred.lock().unwrap_or_else(PoisonError::into_inner);
        let mut nodes: Vec<NodeId> = self.client.known_nodes().iter().map(|node| node.id).collect();
        // Gateways that prefer different nodes also fall back on different ones.
        let first = nodes.iter().position(|node| Some(*node) == preferred).unwrap_or(0);
        nodes.rotate_left(first);
        let is_large = nodes.len() > client_proto::IdlePolicy::DEFAULT.small_cluster;

        let mut error = Error::Unreachable { reason: "the profile names none".to_owned() };
        for node in nodes {
            match self.ask(node, call.clone()).await {
                Err(Error::Unreachable { .. }) if matches!(error, Error::History(_)) => {}
                Err(Error::History(HistoryFailure::NoService)) if is_large && matches!(error, Error::History(_)) => {
                    break;
                }
                Err(failed @ (Error::Unreachable { .. } | Error::History(HistoryFailure::NoService))) => {
                    error = failed;
                }
                result => {
                    *self.preferred.lock().unwrap_or_else(PoisonError::into_inner) = Some(node);
                    return result;
                }
            }
        }
        Err(error)
    }

    async fn ask(&self, node: NodeId, call: HistoryCall) -> Result<HistoryReply, Error> {
        let timeout = call.timeout() + RELAY_MARGIN;
        let (body, began) = (RequestBody::History(Box::new(HistoryAsk::Call(call))), tokio::time::Instant::now());
        let answer = loop {
            match self.client.ask_node(node, body.clone(), timeout).await {
                // A node refuses large replies to a gateway whose connection is congested.
                Ok(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms })) if began.elapsed() < timeout => {
                    let jitter_ms = fastrand::u64(..=4 * retry_after_ms);
                    tokio::time::sleep(Duration::from_millis(retry_after_ms + jitter_ms)).await;
                }
                answer => break answer,
            }
        };

        match answer {
            Ok(AnswerBody::History(answer)) => match *answer {
                HistoryAnswer::Reply(HistoryReply::Failed(failure)) => Err(failure.into()),
                HistoryAnswer::Reply(reply) => Ok(reply),
                HistoryAnswer::Calls(_) => Err(mismatched()),
            },
            Ok(AnswerBody::Refused(Refusal::NotAllowed { reason })) => Err(Error::NotAllowed { reason }),
            Ok(_) => Err(mismatched()),
            Err(why) => Err(Error::Unreachable { reason: format!("{node}: {why}") }),
        }
    }
}

fn mismatched() -> Error {
    Error::Unreachable { reason: "the answer does not match the query".to_owned() }
}

/// The events of a feed, in order. It retries while the service or the nodes are down.
#[derive(Debug)]
pub struct Subscription {
    history: History,
    filter: EventFilter,
    start: PageStart,
    fetched: VecDeque<FeedEvent>,
}

impl Subscription {
    /// Waits for the next event. To resume after a restart, save its `cursor` once it is handled. Cancelling loses no event.
    pub async fn next(&mut self) -> Result<FeedEvent, Error> {
        loop {
            if let Some(event) = self.fetched.pop_front() {
                return Ok(event);
            }
            // `Now` becomes a cursor at once. A retry would otherwise begin at a later end.
            let wait_ms = if self.start == PageStart::Now { 0 } else { MAX_WAIT_MS };
            match self
                .history
                .page(EventQuery { filter: self.filter.clone(), start: self.start, limit: MAX_EVENTS, wait_ms })
                .await
            {
                Ok(page) => (self.start, self.fetched) = (PageStart::After(page.next), page.events.into()),
                Err(error) if error.is_transient() => tokio::time::sleep(RETRY_PAUSE).await,
                Err(error) => return Err(error),
            }
        }
    }
}
