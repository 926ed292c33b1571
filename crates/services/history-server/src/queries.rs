//! Polls every node for its clients' queries, and answers them from the feed. Each node bounds the number of its queries.

use crate::ServiceError;
use crate::shared::{Role, SharedFeed};
use client::{Client, Unanswered};
use history::DatabaseFault;
use paxos::NodeId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep, timeout, timeout_at};
use wire::history::{
    HistoryAnswer, HistoryAsk, HistoryCall, HistoryFailure, HistoryQuery, HistoryReply, PageStart, SYNC_TIMEOUT,
};
use wire::{AnswerBody, Refusal, RequestBody};
use world::RuleBook;

/// How often the service looks for nodes that have joined.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(1);
/// A node answers a poll within a second.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A node forgets a service that was killed within a few seconds. One that stays for this long is running.
const RIVAL_PATIENCE: Duration = Duration::from_secs(10);

/// The most replies on their way to one node. More full pages would overflow the send queue, which closes the connection.
const MAX_REPLIES_IN_FLIGHT: usize = 16;

/// Serves until the nodes refuse this service.
pub async fn serve(client: &Client, shared: &Arc<SharedFeed>) -> ServiceError {
    let (mut polled, mut pollers, mut discovery) = (BTreeSet::new(), JoinSet::new(), interval(DISCOVERY_INTERVAL));
    loop {
        tokio::select! {
            _ = discovery.tick() => {
                for node in client.known_nodes().iter().filter(|node| polled.insert(node.id)) {
                    pollers.spawn(poll(client.clone(), node.id, shared.clone()));
                }
            }
            Some(ended) = pollers.join_next() => return ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic())),
        }
    }
}

async fn poll(client: Client, node: NodeId, shared: Arc<SharedFeed>) -> ServiceError {
    let (mut calls, mut refused_since) = (JoinSet::new(), None);
    let window = Arc::new(Semaphore::new(MAX_REPLIES_IN_FLIGHT));
    loop {
        while calls.try_join_next().is_some() {}
        let since = refused_since.take().unwrap_or_else(Instant::now);
        // A process without the database takes synced calls too, so that their callers learn of that.
        let poll = if *shared.role.borrow() == Role::Standby { HistoryAsk::StandbyPoll } else { HistoryAsk::Poll };
        let feed = *shared.id.borrow();
        let answer = ask(&client, node, poll(feed)).await;
        if !matches!(answer, Err(Unanswered::Unreachable(_))) {
            shared.heard.send_replace(std::time::Instant::now());
        }

        match answer.ok() {
            Some(AnswerBody::History(answer)) => {
                let HistoryAnswer::Calls(new) = *answer else { continue };
                for (number, call) in new {
                    let (client, shared, window) = (client.clone(), shared.clone(), window.clone());
                    calls.spawn(async move {
                        let (reply, _permit) = reply(&shared, &window, client.rules(), call).await;
                        if ask(&client, node, HistoryAsk::Reply(number, reply)).await == Err(Unanswered::TooOld) {
                            let _ = ask(
                                &client,
                                node,
                                HistoryAsk::Reply(number, HistoryReply::Failed(HistoryFailure::Busy)),
                            )
                            .await;
                        }
                    });
                }
                continue;
            }
            Some(AnswerBody::Refused(Refusal::Invalid { reason })) if since.elapsed() > RIVAL_PATIENCE => {
                return ServiceError::Rival { reason };
            }
            // The publisher reports a token that is refused.
            Some(AnswerBody::Refused(Refusal::NotAllowed { .. })) | None => {}
            Some(_) => refused_since = Some(since),
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn ask(client: &Client, node: NodeId, ask: HistoryAsk) -> Result<AnswerBody, Unanswered> {
    client.ask_node(node, RequestBody::History(Box::new(ask)), REQUEST_TIMEOUT).await
}

/// The reply, and its permit. Long polls hold no permit while they wait.
async fn reply<'a>(
    shared: &Arc<SharedFeed>,
    window: &'a Semaphore,
    rules: Arc<RuleBook>,
    mut call: HistoryCall,
) -> (HistoryReply, Option<SemaphorePermit<'a>>) {
    let (deadline, expiry) = (Instant::now() + call.wait(), Instant::now() + call.timeout());
    if call.sync
        && let Err(failure) = catch_up(shared).await
    {
        return (HistoryReply::Failed(failure), None);
    }

    let mut is_first = true;
    loop {
        // Behind a slow store, calls that the node has given up must not pile up.
        let Ok(permit) = timeout_at(expiry, window.acquire()).await.map(Result::ok) else {
            return (HistoryReply::Failed(HistoryFailure::Busy), None);
        };
        let (may_wait, asked, refreshes) = (Instant::now() < deadline, call.clone(), std::mem::take(&mut is_first));
        let rules = rules.clone();
        let end = match (shared.access(move |shared| read(shared, &rules, &asked, refreshes)).await, &mut call.query) {
            (HistoryReply::Events(page), HistoryQuery::Events(query))
                if page.events.is_empty() && !page.has_more && may_wait =>
            {
                query.start = PageStart::After(page.next);
                page.next
            }
            (HistoryReply::News(news), HistoryQuery::NewsOf(after, _))
                if news.next == *after && news.players.is_some() && may_wait =>
            {
                news.next
            }
            (HistoryReply::News(news), HistoryQuery::News(_))
                if news.players.as_ref().is_some_and(Vec::is_empty) && may_wait =>
            {
                news.next
            }
            (reply, _) => return (reply, permit),
        };

        drop(permit);
        // After a time-out, the next read is the reply.
        let _ = timeout_at(deadline, shared.grown_beyond(end)).await;
    }
}

async fn catch_up(shared: &SharedFeed) -> Result<(), HistoryFailure> {
    let mut role = shared.role.subscribe();
    tokio::select! {
        caught_up = timeout(SYNC_TIMEOUT, shared.caught_up()) => caught_up.map_err(|_| HistoryFailure::Behind),
        _ = role.wait_for(|role| matches!(role, Role::Failing(_))) => Err(HistoryFailure::Database),
    }
}

/// The first read of a call `refreshes`, because its caller may have seen later events at another process.
fn read(shared: &SharedFeed, rules: &RuleBook, call: &HistoryCall, refreshes: bool) -> HistoryReply {
    // Another process can then answer in time. A full database can still be read.
    if *shared.role.borrow() == Role::Failing(DatabaseFault::Unavailable) {
        return HistoryReply::Failed(HistoryFailure::Database);
    }

    let SharedFeed { feed, heartbeat, .. } = shared;
    let result = if refreshes { feed.refresh() } else { Ok(()) }.and_then(|()| match &call.query {
        HistoryQuery::News(after) => Ok(feed.news(*after, None).map(HistoryReply::News)),
        HistoryQuery::NewsOf(after, filter) => Ok(feed.news(Some(*after), Some(filter)).map(HistoryReply::News)),
        HistoryQuery::Ranking(query) => Ok(feed.ranking(*query, heartbeat.now()).map(HistoryReply::Ranking)),
        HistoryQuery::Scores(query) => Ok(feed.ranking(query.clone(), heartbeat.now()).map(HistoryReply::Ranking)),
        HistoryQuery::Events(query) => {
            feed.page_under(query, call.audience, &rules.mechanics.logic).map(|page| page.map(HistoryReply::Events))
        }
    });

    match result {
        Ok(reply) => reply.unwrap_or_else(HistoryReply::Failed),
        Err(history::Error::Database(error)) => {
            heartbeat.note_failure(&error.to_string());
            HistoryReply::Failed(HistoryFailure::Database)
        }
        Err(error) => {
            tracing::error!(%error, "cannot read the feed");
            HistoryReply::Failed(HistoryFailure::Busy)
        }
    }
}
