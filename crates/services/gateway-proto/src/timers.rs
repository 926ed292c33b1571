//! Fires timers: reads those that are due, and submits the game server's answers.
//!
//! The gateway keeps nothing. A timer stays due until its shard has logged an attempt, and the shard ignores an attempt at a timer that
//! has ended, or was replaced. So any gateway may stop, or repeat, at any step.

use crate::Process;
use actions::Action;
use client_proto::{Failure, mismatched_answer};
use futures_util::future::{Either, select};
use std::pin::pin;
use std::time::Duration;
use wire::records::{RecordQuery, RecordReply};
use world::timer::{DueCursor, Firing, TimerAnswer};
use world::{Bucket, Millis, Timer};

/// How long an attempt waits for other shards. Timers that depend on a shard that is down must not delay the others for longer.
const SHARD_PATIENCE: Duration = Duration::from_secs(1);

/// Some of the timers that are due at `time` in the shard of `bucket`, oldest first, and the cursor of any further ones.
pub async fn due(
    process: &dyn Process,
    (bucket, time): (Bucket, Millis),
    after: Option<DueCursor>,
) -> Result<(Vec<Timer>, Option<DueCursor>), Failure> {
    let reply = process.cluster().record(RecordQuery::DueTimers(bucket, time, after)).await?;
    if let RecordReply::Timers(timers, next) = reply { Ok((timers, next)) } else { Err(mismatched_answer()) }
}

/// Logs an attempt at `timer`. The shard records its outcome with the timer, so the caller needs none.
pub async fn submit(process: &dyn Process, timer: &Timer, mut answer: TimerAnswer) {
    let cluster = process.cluster();
    if let Some(change) = answer.change() {
        match within_patience(process, cluster.unknown_recipient(change)).await {
            Some(Ok(None)) => {}
            Some(Ok(Some(name))) => answer = TimerAnswer::NoRecipient(name),
            Some(Err(_)) | None => answer = TimerAnswer::Missing,
        }
    }

    let firing = Firing { name: timer.name.clone(), version: timer.version, answer };
    within_patience(process, cluster.try_act(Action::FireTimer(timer.player, Box::new(firing)))).await;
}

async fn within_patience<T>(process: &dyn Process, work: impl Future<Output = T>) -> Option<T> {
    match select(pin!(work), process.sleep(SHARD_PATIENCE)).await {
        Either::Left((result, _)) => Some(result),
        Either::Right(_) => None,
    }
}
