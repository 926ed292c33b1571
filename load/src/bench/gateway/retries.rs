//! Checks the guarantees of idempotency keys on a sample of commands, at another gateway than the one that answered first.

use bytes::Bytes;
use generator::protocol::dialer::Dialer;
use generator::protocol::http::{Request, Response, Session};
use generator::{Failure, NoAnswer, WrongAnswer};
use serde::Serialize;
use serde_json::{Map, Value};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};
use world::FieldId;

/// The age of the oldest key that is retried.
const MAX_AGE: Duration = Duration::from_mins(9);
/// The limit for one sample's checks. They must end before the oldest key may be forgotten.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A command that succeeded.
#[derive(Debug)]
pub struct Sample {
    pub sent: Instant,
    pub host: String,
    pub token: String,
    pub key: String,
    pub field: FieldId,
    pub path: String,
    pub body: String,
    pub answer: Bytes,
}

/// The keys that have passed.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Checked {
    pub keys: u64,
    pub oldest_s: f64,
}

/// The checks that wait for their keys to age. Each key is checked once, because a retry might renew it.
#[derive(Debug)]
pub struct Retries {
    gateways: Vec<String>,
    waiting: JoinSet<Result<Duration, Failure>>,
    checked: Checked,
}

impl Retries {
    pub fn new(gateways: Vec<String>) -> Self {
        Self { gateways, waiting: JoinSet::new(), checked: Checked::default() }
    }

    /// Spreads the samples' checks evenly over the time that is `left`, up to [`MAX_AGE`]. Must run in a `LocalSet`.
    pub fn schedule(&mut self, samples: Vec<Sample>, left: Duration) -> Result<(), Failure> {
        let steps = samples.len().saturating_sub(1).max(1);
        for (nth, sample) in samples.into_iter().enumerate() {
            let mut others = self.gateways.iter().filter(|host| **host != sample.host).cycle();
            let host = others.nth(nth).ok_or("there is no other gateway")?.clone();
            let age = left.min(MAX_AGE).mul_f64(nth as f64 / steps as f64);

            self.waiting.spawn_local(async move {
                sleep_until(sample.sent + age).await;
                let checked = timeout(TIMEOUT, sample.check(&host)).await;
                checked.map_err(|_| NoAnswer(format!("{host} has not answered a retry of {}", sample.path)))??;
                Ok(age)
            });
        }
        Ok(())
    }

    /// Waits for all checks that are scheduled, or until one fails. Cancel safe.
    pub async fn finish(&mut self) -> Result<Checked, Failure> {
        while let Some(age) = self.waiting.join_next().await {
            self.checked.oldest_s = self.checked.oldest_s.max(age??.as_secs_f64());
            self.checked.keys += 1;
        }
        Ok(self.checked)
    }
}

impl Sample {
    async fn check(&self, host: &str) -> Result<(), Failure> {
        let retry = self.send(host, &self.path, &self.body).await?;

        // Another verb goes to the same shard, and a distant field usually to another one.
        let (x, y) = (self.field.x(), self.field.y());
        let near = self.send(host, &format!("/v1/fields/{x}/{y}/tend"), "{}").await?;
        let far = self.send(host, &format!("/v1/fields/{y}/{x}/tend"), "{}").await?;

        judge(&self.answer, &retry, &[near, far]).map_err(|what| {
            let (path, key, age) = (&self.path, &self.key, self.sent.elapsed().as_secs());
            WrongAnswer(format!("{age} s after {path} with the key {key}, {what}")).into()
        })
    }

    /// Sends a command with the sample's key, and again while the gateway is overloaded.
    async fn send(&self, host: &str, path: &str, body: &str) -> Result<Response, NoAnswer> {
        let (key, body) = (Some(self.key.as_str().into()), Some(body.into()));
        let request = Request { path: path.into(), token: &self.token, key, body, ..Request::default() };
        let response = Session::new(&Dialer::default(), host).send_patiently(&request).await;
        response.map_err(|error| NoAnswer(format!("{host}: {error}")))
    }
}

/// A retry must get the `first` answer, and other commands with its key 422.
fn judge(first: &[u8], retry: &Response, others: &[Response]) -> Result<(), String> {
    // A retry goes through the log too, and its receipt names its own slot.
    let json = |body| {
        let mut answer: Map<String, Value> = serde_json::from_slice(body).ok()?;
        answer.remove("receipt");
        Some(answer)
    };

    if retry.status != 200 || json(first).is_none_or(|first| Some(first) != json(&retry.body)) {
        return Err(format!("a retry got {retry}; the first answer was {}", String::from_utf8_lossy(first)));
    }
    others.iter().find(|other| other.status != 422).map_or(Ok(()), |other| Err(format!("another command got {other}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_execution_or_a_forgotten_key_fails() {
        let response = |status, body: &'static str| {
            let mut response = Response::default();
            (response.status, response.body) = (status, body.into());
            response
        };
        let first = r#"{"field":{"version":2}}"#;
        let passes = |retry, other| judge(first.as_bytes(), &response(200, retry), &[response(other, "")]).is_ok();

        assert!(passes(r#"{"field":{"version":2},"receipt":{"slot":9}}"#, 422));
        assert!(!passes(r#"{"field":{"version":4}}"#, 422));
        assert!(!passes(first, 409));
    }
}
