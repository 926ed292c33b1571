//! Where a request's time went: the header `Server-Timing`, and the log of slow requests.

use super::log_context::LogContext;
use axum::http::{HeaderName, HeaderValue};
use client::Trace;
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use std::fmt::{Arguments, Write};
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

pub(crate) static SERVER_TIMING: HeaderName = HeaderName::from_static("server-timing");

const LINES_PER_S: NonZeroU32 = NonZeroU32::new(1).unwrap();
const LINES_IN_BURST: NonZeroU32 = NonZeroU32::new(10).unwrap();

/// The duration of a request, and its calls to the cluster.
#[derive(Debug)]
pub(crate) struct Timing {
    total: Duration,
    trace: Trace,
}

impl Timing {
    pub async fn of<T>(work: impl Future<Output = T> + Unpin) -> (T, Self) {
        let began = Instant::now();
        let (output, trace) = Trace::of(work).await;
        (output, Self { total: began.elapsed(), trace })
    }

    fn in_gateway(&self) -> Duration {
        self.total.saturating_sub(self.trace.waited)
    }

    pub fn header(&self) -> HeaderValue {
        let usual = [("total", self.total), ("gateway", self.in_gateway()), ("cluster", self.trace.waited)];
        let slow = self
            .trace
            .slowest
            .iter()
            .flat_map(|delay| [("retrying", delay.retrying), ("last_attempt", delay.last_attempt)]);

        let mut text = String::with_capacity(64);
        for (name, time) in usual.into_iter().chain(slow) {
            let comma = if text.is_empty() { "" } else { ", " };
            let _ = write!(text, "{comma}{name};dur={}.{}", millis(time), time.subsec_micros() / 100 % 10);
        }
        text.try_into().expect("the text is printable ASCII")
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Identifies a request in the log.
#[derive(Clone, Copy)]
pub(crate) struct Label<'a> {
    pub id: Arguments<'a>,
    pub request: Arguments<'a>,
}

/// Logs slow requests, at a bounded rate: when one request is slow, thousands usually are.
#[derive(Debug)]
pub struct SlowLog {
    threshold_ms: AtomicU64,
    lines: DefaultDirectRateLimiter,
    /// The slow requests since the last line.
    suppressed: AtomicU64,
}

impl Default for SlowLog {
    fn default() -> Self {
        let lines = RateLimiter::direct(Quota::per_second(LINES_PER_S).allow_burst(LINES_IN_BURST));
        Self { threshold_ms: AtomicU64::new(u64::MAX), lines, suppressed: AtomicU64::new(0) }
    }
}

impl SlowLog {
    pub(crate) fn set_threshold(&self, threshold: Option<Duration>) {
        self.threshold_ms.store(threshold.map_or(u64::MAX, millis), Ordering::Relaxed);
    }

    pub(crate) fn record(&self, label: Label<'_>, timing: &Timing) {
        if millis(timing.total) < self.threshold_ms.load(Ordering::Relaxed) {
            return;
        }
        if self.lines.check().is_err() {
            self.suppressed.fetch_add(1, Ordering::Relaxed);
            return;
        }

        let delay = timing.trace.slowest.as_deref();
        let context = LogContext::nested(&label.id.to_string());
        context.clone().sync_scope(|| {
            tracing::warn!(
                id = label.id,
                trace_id = context.trace_id.as_deref().map(display),
                request = label.request.to_string(),
                total_ms = millis(timing.total),
                gateway_ms = millis(timing.in_gateway()),
                cluster_ms = millis(timing.trace.waited),
                calls = timing.trace.calls,
                shard = delay.and_then(|delay| delay.shard).map(|shard| shard.0),
                leader = delay.and_then(|delay| delay.leader).map(display),
                node = delay.and_then(|delay| delay.node).map(display),
                retries = delay.map(|delay| delay.retries),
                cause = delay.and_then(|delay| delay.cause).map(|cause| display(cause.word())),
                retrying_ms = delay.map(|delay| millis(delay.retrying)),
                last_attempt_ms = delay.map(|delay| millis(delay.last_attempt)),
                suppressed = self.suppressed.swap(0, Ordering::Relaxed),
                "slow request"
            );
        });
    }
}
