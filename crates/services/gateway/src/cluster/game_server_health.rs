//! Whether the game's server answers, for the driver's report to operators.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Without another request, a failure counts for this long. The gateway sends no probes, so it may never see the server return.
const FAILURE_LIFETIME: Duration = Duration::from_mins(2);

/// Calls that succeed must not hide a guard that fails.
#[derive(Debug, Default)]
pub struct GameServerHealth {
    pub calls: LastFailure,
    pub guards: LastFailure,
}

impl GameServerHealth {
    pub fn failure(&self) -> Option<&'static str> {
        self.guards.recent().or_else(|| self.calls.recent())
    }
}

/// Why the last request has failed, and when.
#[derive(Debug, Default)]
pub struct LastFailure(Mutex<Option<(&'static str, Instant)>>);

impl LastFailure {
    pub fn record(&self, failure: Option<&'static str>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = failure.map(|why| (why, Instant::now()));
    }

    fn recent(&self) -> Option<&'static str> {
        let (why, at) = (*self.0.lock().unwrap_or_else(PoisonError::into_inner))?;
        (at.elapsed() < FAILURE_LIFETIME).then_some(why)
    }
}
