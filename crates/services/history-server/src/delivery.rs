//! One delivery to a webhook, as the Standard Webhooks specification describes it.

use crate::webhook_file::Webhook;
use outbound::{SignedMessage, root_cause, with_proxy};
use reqwest::StatusCode;
use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};
use std::time::{Duration, SystemTime};
use world::Millis;

pub const TIMEOUT: Duration = Duration::from_secs(15);
/// Cap on `Retry-After`. It is the longest pause in the specification's own schedule.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(24);
/// A connection can be reused only after the whole reply was read. A larger or slower reply is not worth that.
const MAX_REPLY_BYTES: usize = 64 << 10;
const REPLY_TIMEOUT: Duration = Duration::from_millis(250);

/// Why a delivery has failed.
#[derive(Debug)]
pub enum Undelivered {
    /// The receiver wants no more events.
    Gone,
    Failed {
        why: String,
        retry_after: Duration,
    },
}

pub async fn post(
    http: &reqwest::Client,
    hook: &Webhook,
    message: &SignedMessage,
    now: Millis,
) -> Result<(), Undelivered> {
    let request = message.attach(http.post(hook.url.clone()), &hook.secrets, now);

    let unreachable = |error: reqwest::Error| Undelivered::Failed {
        why: with_proxy(root_cause(&error.without_url()), &hook.url),
        retry_after: Duration::ZERO,
    };
    let response = request.send().await.map_err(unreachable)?;
    let (status, retry_after) = (response.status(), retry_after(response.headers()).unwrap_or_default());
    let _ = tokio::time::timeout(REPLY_TIMEOUT, drain(response)).await;

    match status {
        _ if status.is_success() => Ok(()),
        StatusCode::GONE => Err(Undelivered::Gone),
        _ => Err(Undelivered::Failed {
            why: with_proxy(format!("the receiver answers {status}"), &hook.url),
            retry_after,
        }),
    }
}

async fn drain(mut response: reqwest::Response) {
    let mut read = 0;
    while read <= MAX_REPLY_BYTES
        && let Ok(Some(chunk)) = response.chunk().await
    {
        read += chunk.len();
    }
}

/// Seconds, or a date on the receiver's clock.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    let asked = match text(RETRY_AFTER)?.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => date(RETRY_AFTER)?.duration_since(date(DATE).unwrap_or_else(SystemTime::now)).ok()?,
    };
    Some(asked.min(MAX_RETRY_AFTER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date_and_at_most_a_day() {
        let pause = |asked: &str| {
            let headers = [(RETRY_AFTER, asked), (DATE, "Sun, 27 Dec 2026 10:00:00 GMT")];
            retry_after(&headers.into_iter().map(|(name, value)| (name, value.parse().unwrap())).collect())
                .map(|it| it.as_secs())
        };
        let asked = ["3600", "Sun, 27 Dec 2026 12:00:00 GMT", "999999999", "Sat, 26 Dec 2026 12:00:00 GMT", "soon"];
        assert_eq!(asked.map(pause), [Some(3_600), Some(7_200), Some(86_400), None, None]);
    }
}
