//! Tells the gateway's threads, which answer the probes, when the driver's loop has stopped.

use gateway::Missing;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A driver resets its watchdog at least once a second, also while it waits for a disk or a peer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The time of the last reset. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Watchdog(Arc<Mutex<Instant>>);

impl Watchdog {
    pub fn start() -> Self {
        Self(Arc::new(Mutex::new(Instant::now())))
    }

    pub fn reset(&self) {
        *self.lock() = Instant::now();
    }

    pub fn expired(&self) -> Option<Missing> {
        let silence = self.lock().elapsed();
        (silence >= TIMEOUT).then(|| Missing {
            what: "stalled",
            detail: format!("the main thread has made no turn for {} s: restart the process", silence.as_secs()),
        })
    }

    fn lock(&self) -> MutexGuard<'_, Instant> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
