//! Polls every node for its clients' queries, and answers them from the feed. Each node bounds the number of its queries.

use super::publishing::SharedFeed;
use crate::output::Failure;
use client::Client;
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
pub async fn serve(client: &Client, shared: &Arc<SharedFeed>) -> Failure {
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

async fn poll(client: Client, node: NodeId, shared: Arc<SharedFeed>) -> Failure {
    let (mut calls, mut refused_since) = (JoinSet::new(), None);
    let window = Arc::new(Semaphore::new(MAX_REPLIES_IN_FLIGHT));
    loop {
        while calls.try_join_next().is_some() {}
        let since = refused_since.take().unwrap_or_else(Instant::now);
        match ask(&client, node, HistoryAsk::Poll(shared.feed.id())).await {
            Some(AnswerBody::History(answer)) => {
                let HistoryAnswer::Calls(new) = *answer else { continue };
                for (number, call) in new {
                    let (client, shared, window) = (client.clone(), shared.clone(), window.clone());
                    calls.spawn(async move {
                        let (reply, _permit) = reply(&shared, &window, call).await;
                        ask(&client, node, HistoryAsk::Reply(number, reply)).await
                    });
                }
                continue;
            }
            Some(AnswerBody::Refused(Refusal::Invalid { reason })) if since.elapsed() > RIVAL_PATIENCE => {
                return Failure::machine(reason).hint("stop that one first");
            }
            // The publisher reports a token that is refused.
            Some(AnswerBody::Refused(Refusal::NotAllowed { .. })) | None => {}
            Some(_) => refused_since = Some(since),
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn ask(client: &Client, node: NodeId, ask: HistoryAsk) -> Option<AnswerBody> {
    client.ask_node(node, RequestBody::History(Box::new(ask)), REQUEST_TIMEOUT).await.ok()
}

/// The reply, and its place in the window. A call that waits holds no place.
async fn reply<'a>(
    shared: &SharedFeed,
    window: &'a Semaphore,
    mut call: HistoryCall,
) -> (HistoryReply, Option<SemaphorePermit<'a>>) {
    let deadline = Instant::now() + call.wait();
    if call.sync && timeout(SYNC_TIMEOUT, shared.caught_up()).await.is_err() {
        return (HistoryReply::Failed(HistoryFailure::Behind), None);
    }
    loop {
        let permit = window.acquire().await.ok();
        let may_wait = Instant::now() < deadline;
        let end = match (read(shared, &call), &mut call.query) {
            (HistoryReply::Events(page), HistoryQuery::Events(query))
                if page.events.is_empty() && !page.has_more && may_wait =>
            {
                query.start = PageStart::After(page.next);
                page.next
            }
            (HistoryReply::News(news), _) if news.players.as_ref().is_some_and(Vec::is_empty) && may_wait => news.next,
            (reply, _) => return (reply, permit),
        };

        drop(permit);
        // After a time-out, the next read is the reply.
        let _ = timeout_at(deadline, shared.grown_beyond(end)).await;
    }
}

fn read(shared: &SharedFeed, call: &HistoryCall) -> HistoryReply {
    let result = match &call.query {
        HistoryQuery::News(after) => Ok(shared.feed.news(*after).map(HistoryReply::News)),
        HistoryQuery::Ranking(query) => {
            Ok(shared.feed.ranking(*query, shared.heartbeat.now()).map(HistoryReply::Ranking))
        }
        HistoryQuery::Events(query) => {
            shared.feed.page(query, call.audience).map(|page| page.map(HistoryReply::Events))
        }
    };
    let result = result.inspect_err(|error| tracing::error!(%error, "cannot read the feed"));
    result.unwrap_or(Err(HistoryFailure::Busy)).unwrap_or_else(HistoryReply::Failed)
}
