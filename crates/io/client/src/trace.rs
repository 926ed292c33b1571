//! Measures how long a piece of work waits for the cluster, whichever calls of the SDK it makes.

use client_proto::{Delay, Details};
use std::cell::RefCell;
use std::pin::pin;
use std::time::{Duration, Instant};

tokio::task_local! {
    static RECORDER: RefCell<Recorder>;
}

/// The calls of one piece of work.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    /// The number of calls.
    pub calls: u32,
    /// The time during which at least one call was waiting.
    pub waited: Duration,
    /// The slowest call, if any was slow.
    pub slowest: Option<Box<Delay>>,
}

impl Trace {
    /// Runs `work`. Tasks that it spawns are not traced.
    pub async fn of<T>(work: impl Future<Output = T> + Unpin) -> (T, Self) {
        let mut scope = pin!(RECORDER.scope(RefCell::default(), work));
        let output = scope.as_mut().await;

        // A time-out leaves calls behind.
        let mut recorder = scope.take_value().unwrap_or_default().into_inner();
        recorder.stop_clock();
        (output, recorder.trace)
    }
}

#[derive(Default)]
struct Recorder {
    trace: Trace,
    waiting: u32,
    waiting_since: Option<Instant>,
}

impl Recorder {
    fn stop_clock(&mut self) {
        self.trace.waited += self.waiting_since.take().map(|since| since.elapsed()).unwrap_or_default();
    }
}

/// A call that waits for the cluster, until this is dropped.
pub(crate) struct Wait {
    is_traced: bool,
}

impl Wait {
    pub fn begin() -> Self {
        let is_traced = update(|recorder| {
            recorder.trace.calls += 1;
            recorder.waiting += 1;
            recorder.waiting_since.get_or_insert_with(Instant::now);
        });
        Self { is_traced }
    }

    pub fn end(self, details: &mut Details) {
        let Some(delay) = details.delay.take().filter(|_| self.is_traced) else { return };
        update(|Recorder { trace, .. }| {
            trace.slowest =
                trace.slowest.take().into_iter().chain([delay]).max_by_key(|it| it.retrying + it.last_attempt);
        });
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        if self.is_traced {
            update(|recorder| {
                recorder.waiting = recorder.waiting.saturating_sub(1);
                if recorder.waiting == 0 {
                    recorder.stop_clock();
                }
            });
        }
    }
}

/// Changes the current trace, and returns whether there is one.
fn update(change: impl FnOnce(&mut Recorder)) -> bool {
    RECORDER.try_with(|recorder| change(&mut recorder.borrow_mut())).is_ok()
}
