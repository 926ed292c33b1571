//! Runs one sender for each entry of `webhooks.toml`. A sender delivers its events at least once, and in order.

use crate::ServiceError;
use crate::delivery::{self, Undelivered};
use crate::shared::SharedFeed;
use crate::webhook_file::{self, Start, Webhook};
use client::Client;
use history::{Consumer, DatabaseFault};
use outbound::SignedMessage;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep};
use wire::history::{
    Audience, Cursor, EventFilter, EventId, EventPage, EventQuery, FeedEvent, HistoryFailure, PageStart,
};
use world::{EventKind, PlayerName, WorldEvent};

/// How often `webhooks.toml` is read.
pub const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failed delivery doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_mins(5);
/// The shortest time between two saves of a cursor. After a crash, the events since the last save are sent again.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
const PAGE_EVENTS: u32 = 32;

/// The body of a delivery.
#[derive(serde::Serialize)]
struct Payload {
    data: api_json::Event,
    timestamp: String,
    r#type: &'static str,
}

/// Runs the webhooks until the feed fails.
pub async fn serve(client: &Client, shared: &Arc<SharedFeed>) -> Result<Infallible, history::Error> {
    let mut hooks = changed(shared, None).await;
    let (mut senders, mut running) = (JoinSet::new(), Vec::<(Webhook, AbortHandle)>::new());
    loop {
        // An entry that has not changed keeps its sender, and so the pause that its receiver has asked for.
        for (hook, sender) in running.extract_if(.., |(hook, _)| !hooks.contains(hook)) {
            sender.abort();
            shared.heartbeat.set_webhook(&hook.name, None);
        }
        for hook in &hooks {
            if running.iter().all(|(known, _)| known != hook) {
                running.push((hook.clone(), senders.spawn(send(hook.clone(), client.clone(), shared.clone()))));
            }
        }
        mark_removed(shared, &hooks).await?;

        hooks = loop {
            tokio::select! {
                Some(ended) = senders.join_next() => ended.unwrap_or(Ok(()))?,
                changed = changed(shared, Some(&hooks)) => break changed,
            }
        };
        tracing::info!(webhooks = hooks.len(), "webhooks.toml has changed");
    }
}

/// Waits until the file has other webhooks than `known`.
async fn changed(shared: &Arc<SharedFeed>, known: Option<&[Webhook]>) -> Vec<Webhook> {
    let mut reported = None;
    loop {
        match shared.access(configured).await.map_err(|error| error.to_string()) {
            Ok(hooks) if Some(&hooks[..]) != known => return hooks,
            Err(error) if reported.replace(error.clone()).as_ref() != Some(&error) => {
                tracing::error!("{error}; the webhooks stay as they were");
            }
            Ok(_) | Err(_) => {}
        }
        sleep(RELOAD_INTERVAL).await;
    }
}

/// Until the database has got the file, this process's own applies.
fn configured(shared: &SharedFeed) -> Result<Vec<Webhook>, ServiceError> {
    match shared
        .database
        .as_ref()
        .map_or(Ok(None), |database| database.webhooks())
        .map_err(ServiceError::in_database)?
    {
        Some(text) => webhook_file::parse(&text)
            .map_err(|reason| ServiceError::WebhookFile { path: "webhooks.toml".into(), reason }),
        None => webhook_file::read(&shared.directory.webhooks_file()),
    }
}

/// Keeps the cursors of entries that are gone, but only for their own receivers.
async fn mark_removed(shared: &Arc<SharedFeed>, hooks: &[Webhook]) -> Result<(), history::Error> {
    for (name, saved) in consumers(shared).await? {
        if let Some(tag) = webhook_file::removed_tag(&saved.tag).filter(|_| hooks.iter().all(|hook| hook.name != name))
        {
            save(shared, name, Consumer { tag, ..saved }).await?;
        }
    }
    Ok(())
}

async fn save(shared: &Arc<SharedFeed>, name: String, consumer: Consumer) -> Result<(), history::Error> {
    shared.access(move |shared| shared.feed.store().save_consumer(&name, &consumer)).await
}

async fn consumers(shared: &Arc<SharedFeed>) -> Result<BTreeMap<String, Consumer>, history::Error> {
    shared.access(|shared| shared.feed.store().consumers()).await
}

/// Ends if the webhook cannot go on. The feed and the other webhooks do.
async fn send(hook: Webhook, client: Client, shared: Arc<SharedFeed>) -> Result<(), history::Error> {
    let why = match outbound::client(delivery::TIMEOUT) {
        Ok(http) => {
            Sender { hook: &hook, http, client, shared: &shared, saved: None }.run_until_gone().await?;
            "the receiver answers 410 Gone".to_owned()
        }
        Err(error) => outbound::root_cause(&error),
    };

    let why = format!("{why}; disabled until its entry changes or the service restarts");
    tracing::error!(webhook = hook.name, "{why}");
    shared.heartbeat.set_webhook(&hook.name, Some(&why));
    Ok(())
}

struct Sender<'a> {
    hook: &'a Webhook,
    http: reqwest::Client,
    client: Client,
    shared: &'a Arc<SharedFeed>,
    saved: Option<(Cursor, Instant)>,
}

impl Sender<'_> {
    async fn run_until_gone(mut self) -> Result<(), history::Error> {
        let feed = &self.shared.feed;
        let saved =
            consumers(self.shared).await?.remove(&self.hook.name).filter(|saved| self.hook.continues(&saved.tag));
        let (mut cursor, mut events) = match saved {
            Some(saved) => (feed.cursor(saved.position), Vec::new()),
            None => self.beginning().await?,
        };
        // Without a saved cursor, the next sender announces the gap again.
        if events.is_empty() {
            self.save(cursor).await?;
        }

        let mut next = cursor;
        loop {
            for event in &events {
                if !self.deliver(event, cursor).await? {
                    return Ok(());
                }
                cursor = event.cursor;
            }
            cursor = next;

            let is_idle = tokio::time::timeout(SAVE_INTERVAL, self.shared.grown_beyond(cursor)).await.is_err();
            if is_idle || self.saved.is_none_or(|(_, at)| at.elapsed() >= SAVE_INTERVAL) {
                self.save(cursor).await?;
            }

            let query = EventQuery {
                filter: self.hook.filter.clone(),
                start: PageStart::After(cursor),
                limit: PAGE_EVENTS,
                wait_ms: 0,
            };
            (events, next) = match self.page(query).await? {
                Ok(page) => (page.events, page.next),
                Err(HistoryFailure::Expired(oldest)) => (vec![self.gap(oldest)], oldest),
                // The database has gone back in time. The next term goes on from the cursor that the database has.
                Err(HistoryFailure::OtherFeed(_)) if self.shared.database.is_some() => {
                    return Err(DatabaseFault::Fenced.because("the feed lacks a webhook's cursor").into());
                }
                Err(HistoryFailure::OtherFeed(_)) => (vec![self.gap(feed.end())], feed.end()),
                Err(_) => (Vec::new(), cursor),
            };
        }
    }

    /// Where a webhook without a cursor begins, and what it is told first.
    async fn beginning(&self) -> Result<(Cursor, Vec<FeedEvent>), history::Error> {
        let (feed, end) = (&self.shared.feed, self.shared.feed.end());
        let query = EventQuery { filter: EventFilter::default(), start: PageStart::Oldest, limit: 1, wait_ms: 0 };
        let oldest = self.page(query).await?.ok().and_then(|mut page| page.events.pop());

        Ok(match oldest.filter(|oldest| oldest.cursor.position <= end.position) {
            Some(oldest) if self.hook.start == Start::Oldest => (feed.cursor(oldest.cursor.position - 1), Vec::new()),
            // This feed replaces a lost one, which may have had a cursor of this webhook.
            Some(oldest) if oldest.event.kind == EventKind::Gap => (end, vec![self.gap(end)]),
            _ => (end, Vec::new()),
        })
    }

    async fn page(&self, query: EventQuery) -> Result<Result<EventPage, HistoryFailure>, history::Error> {
        self.shared.access(move |shared| shared.feed.page(&query, Audience::Trusted)).await
    }

    async fn save(&mut self, cursor: Cursor) -> Result<(), history::Error> {
        if self.saved.is_none_or(|(saved, _)| saved != cursor) {
            save(self.shared, self.hook.name.clone(), Consumer { position: cursor.position, tag: self.hook.tag() })
                .await?;
            self.saved = Some((cursor, Instant::now()));
        }
        Ok(())
    }

    /// Retries until the receiver accepts the event, which follows `cursor`. Returns false if the receiver is gone.
    async fn deliver(&mut self, event: &FeedEvent, cursor: Cursor) -> Result<bool, history::Error> {
        let (hook, heartbeat) = (self.hook, &self.shared.heartbeat);
        let mut pause = FIRST_PAUSE;
        loop {
            let message = self.message(&self.redacted(event.clone()).await?);
            self.shared.exclusive().await;
            let Err(undelivered) = delivery::post(&self.http, hook, &message, heartbeat.now()).await else { break };

            if self.saved.is_some() {
                self.save(cursor).await?;
            }
            let Undelivered::Failed { why, retry_after } = undelivered else { return Ok(false) };

            // Jitter keeps the webhooks of one receiver from retrying together.
            let jitter = pause / 4 * u32::from(getrandom::u32().unwrap_or_default().to_le_bytes()[0]) / 255;
            let wait = (pause + jitter).min(LONGEST_PAUSE).max(retry_after);
            tracing::warn!(webhook = hook.name, event = message.id, "{why}; retrying in {} s", wait.as_secs());
            heartbeat.set_webhook(&hook.name, Some(&why));
            sleep(wait).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }

        heartbeat.set_webhook(&hook.name, None);
        Ok(true)
    }

    /// Removes the value of a document or a line if its player has been deleted since. A line may even be reported after that, so the
    /// lines of banned authors are withheld too.
    async fn redacted(&self, mut event: FeedEvent) -> Result<FeedEvent, history::Error> {
        if let Some(player) = event.event.quoted_player()
            && self.shared.feed.hides(player)
            && (event.event.line.is_some() || self.is_deleted_after(player, event.cursor).await?)
        {
            event.event = event.event.without_value();
        }
        Ok(event)
    }

    async fn is_deleted_after(&self, player: PlayerName, mut cursor: Cursor) -> Result<bool, history::Error> {
        let mut filter = EventFilter::default().player(player);
        filter.kinds.push(EventKind::Deleted);
        let end = self.shared.feed.end();

        while cursor.position < end.position {
            let query = EventQuery { filter: filter.clone(), start: PageStart::After(cursor), limit: 1, wait_ms: 0 };
            cursor = match self.page(query).await? {
                Ok(page) if page.next != cursor && page.events.iter().all(|it| it.event.kind != EventKind::Deleted) => {
                    page.next
                }
                // If the feed cannot tell, the value is withheld too.
                Ok(_) | Err(_) => return Ok(true),
            };
        }
        Ok(false)
    }

    fn message(&self, event: &FeedEvent) -> SignedMessage {
        let time = chrono::DateTime::from_timestamp_millis(event.time.0.cast_signed()).unwrap_or_default();
        let timestamp = time.to_rfc3339_opts(chrono::SecondsFormat::Millis, true);
        let data = api_json::Event::new(event, &self.client.rules());
        let body = serde_json::to_string(&Payload { data, timestamp, r#type: event.event.kind.word() });
        SignedMessage { id: event.id.to_string(), body: body.expect("an event has a JSON form") }
    }

    /// Tells the receiver that it will not get some events before `cursor`.
    fn gap(&self, cursor: Cursor) -> FeedEvent {
        let id = EventId(u128::from(cursor.feed) << 64 | u128::from(cursor.position));
        FeedEvent { id, cursor, time: self.shared.heartbeat.now(), event: WorldEvent::new(EventKind::Gap) }
    }
}
