//! Sends events to webhooks as the Standard Webhooks specification describes: at least once, and in order for each webhook.

use super::publishing::SharedFeed;
use super::webhook_file::{self, Start, Webhook};
use crate::cluster::init;
use crate::output::Failure;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::Client;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use ring::hmac;
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use wire::history::{Audience, Cursor, EventId, EventQuery, FeedEvent, HistoryFailure, PageStart};
use world::{EventKind, WorldEvent};

/// How often `webhooks.toml` is read.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(15);
/// The pause after a failed delivery doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_mins(5);
/// The shortest time between two saves of a cursor. After a crash, the events since the last save are sent again.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
const PAGE_EVENTS: u32 = 32;

/// Runs the webhooks of the file at `path`, beginning with `hooks`, until the feed fails.
pub async fn serve(client: &Client, shared: &Arc<SharedFeed>, (path, mut hooks): (&Path, Vec<Webhook>)) -> Failure {
    loop {
        let mut senders = JoinSet::new();
        for hook in &hooks {
            match http_client() {
                Ok(http) => senders
                    .spawn(Sender { hook: hook.clone(), http, client: client.clone(), shared: shared.clone() }.run()),
                Err(error) => return Failure::cannot("send webhooks", error),
            };
        }
        hooks = tokio::select! {
            Some(Ok(Err(error))) = senders.join_next() => return Failure::cannot("send webhooks", error),
            changed = changed(path, &hooks) => changed,
        };
        tracing::info!(webhooks = hooks.len(), "webhooks.toml has changed");
    }
}

/// Waits until the file has other webhooks than `known`.
async fn changed(path: &Path, known: &[Webhook]) -> Vec<Webhook> {
    let mut reported = None;
    loop {
        sleep(RELOAD_INTERVAL).await;
        match webhook_file::read(path) {
            Ok(hooks) if hooks != known => return hooks,
            Err(error) if reported.replace(error.clone()).as_ref() != Some(&error) => {
                tracing::error!("{error}; the webhooks stay as they were");
            }
            Ok(_) | Err(_) => {}
        }
    }
}

fn http_client() -> reqwest::Result<reqwest::Client> {
    // Another part of the program may have installed it.
    let _ = rustls::crypto::ring::default_provider().install_default();
    reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).timeout(DELIVERY_TIMEOUT).build()
}

struct Sender {
    hook: Webhook,
    http: reqwest::Client,
    client: Client,
    shared: Arc<SharedFeed>,
}

/// Why a delivery has failed, and how long the receiver wants to be left alone.
struct Undelivered(String, Option<Duration>);

impl Sender {
    async fn run(self) -> Result<(), history::Error> {
        let (feed, mut saved_at) = (&self.shared.feed, Instant::now());
        let mut saved = feed.consumer(&self.hook.name)?;
        let first = if self.hook.start == Start::Oldest { PageStart::Oldest } else { PageStart::Now };
        let mut start = saved.map_or(first, PageStart::After);
        loop {
            let query = EventQuery { filter: self.hook.filter.clone(), start, limit: PAGE_EVENTS, wait_ms: 0 };
            let (events, next) = match feed.page(&query, Audience::Trusted)? {
                Ok(page) => (page.events, page.next),
                Err(HistoryFailure::Expired(oldest)) => (vec![gap(oldest)], oldest),
                Err(_) => (vec![gap(feed.end())], feed.end()),
            };
            if saved.is_none() {
                // A new webhook whose first delivery fails must not begin later after a restart.
                let before =
                    events.first().map_or(next, |event| Cursor { position: event.cursor.position - 1, ..next });
                saved = Some(self.save(before).await?);
            }
            for event in &events {
                self.deliver(event).await;
            }
            start = PageStart::After(next);
            let is_idle = tokio::time::timeout(SAVE_INTERVAL, self.shared.grown_beyond(next)).await.is_err();
            if saved != Some(next) && (is_idle || saved_at.elapsed() >= SAVE_INTERVAL) {
                (saved, saved_at) = (Some(self.save(next).await?), Instant::now());
            }
            tokio::task::yield_now().await;
        }
    }

    async fn save(&self, cursor: Cursor) -> Result<Cursor, history::Error> {
        let (shared, name) = (self.shared.clone(), self.hook.name.clone());
        let saved = tokio::task::spawn_blocking(move || shared.feed.save_consumer(&name, cursor)).await;
        saved.unwrap_or(Ok(())).map(|()| cursor)
    }

    /// Retries until the receiver accepts the event.
    async fn deliver(&self, event: &FeedEvent) {
        let (id, data) = (event.id.to_string(), json::Event::new(event, &self.client.rules()));
        let time = chrono::DateTime::from_timestamp_millis(event.time.0.cast_signed()).unwrap_or_default();
        let timestamp = time.to_rfc3339_opts(chrono::SecondsFormat::Millis, true);
        let body = json!({ "type": event.event.kind.word(), "timestamp": timestamp, "data": data }).to_string();
        let mut pause = FIRST_PAUSE;
        while let Err(Undelivered(why, asked)) = self.post(&id, &body).await {
            // Jitter keeps the webhooks of one receiver from retrying together.
            let jitter = pause / 4 * u32::from(getrandom::u32().unwrap_or_default().to_le_bytes()[0]) / 255;
            let wait = (pause + jitter).max(asked.unwrap_or_default()).min(LONGEST_PAUSE);
            tracing::warn!(webhook = self.hook.name, event = id, "{why}; retrying in {} s", wait.as_secs());
            sleep(wait).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    async fn post(&self, id: &str, body: &str) -> Result<(), Undelivered> {
        let seconds = init::now().0 / 1_000;
        let signatures: Vec<String> =
            self.hook.secrets.iter().map(|secret| signature(secret, id, seconds, body)).collect();
        let request =
            self.http.post(self.hook.url.clone()).header(CONTENT_TYPE, "application/json").body(body.to_owned());
        let request = request
            .header("webhook-id", id)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", signatures.join(" "));
        let response = request.send().await.map_err(|error| Undelivered(root_cause(&error.without_url()), None))?;
        let asked = response
            .headers()
            .get(RETRY_AFTER)
            .and_then(|value| value.to_str().ok()?.parse().ok())
            .map(Duration::from_secs);
        match response.status() {
            status if status.is_success() => Ok(()),
            status => Err(Undelivered(format!("the receiver answers {status}"), asked)),
        }
    }
}

fn signature(secret: &[u8], id: &str, seconds: u64, body: &str) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), format!("{id}.{seconds}.{body}").as_bytes());
    format!("v1,{}", STANDARD.encode(tag))
}

/// Tells a receiver that the events before `cursor` expired before it accepted them.
fn gap(cursor: Cursor) -> FeedEvent {
    let id = EventId(u128::from(cursor.feed) << 64 | u128::from(cursor.position));
    FeedEvent { id, cursor, time: init::now(), event: WorldEvent::new(EventKind::Gap) }
}

fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The vector is from the tests of the specification's reference libraries.
    #[test]
    fn the_signature_is_that_of_standard_webhooks() {
        let secret = STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signed = signature(&secret, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, r#"{"test": 2432232314}"#);
        assert_eq!(signed, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }
}
