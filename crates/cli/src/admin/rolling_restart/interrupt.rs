//! The signals that end a rolling restart, and the time that they leave to its command, which may be between a node's stop and its start.

use crate::output::Failure;
use crate::runtime::{self, StopSignals};
use std::time::Duration;
use tokio::signal::unix::SignalKind;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// The first Ctrl-C or SIGTERM leaves a command this long. The second leaves it no time.
const STOP_GRACE: Duration = Duration::from_secs(5);
/// A closed terminal leaves a command longer, because nobody would see that its node is down.
const HANGUP_GRACE: Duration = Duration::from_mins(10);

/// Holds the command's deadline, once a signal has arrived.
pub struct Interrupt(watch::Receiver<Option<Instant>>);

impl Interrupt {
    pub fn install() -> Result<Self, Failure> {
        let mut stop = StopSignals::install()?;
        let mut hangup = runtime::signal(SignalKind::hangup())?;
        let (sender, deadline) = watch::channel(None::<Instant>);
        tokio::spawn(async move {
            let mut stop_grace = STOP_GRACE;
            loop {
                let grace = tokio::select! {
                    () = stop.recv() => std::mem::take(&mut stop_grace),
                    _ = hangup.recv() => HANGUP_GRACE,
                };
                let next = Instant::now() + grace;
                sender.send_modify(|deadline| *deadline = Some(deadline.map_or(next, |earlier| earlier.min(next))));
            }
        });
        Ok(Self(deadline))
    }

    pub fn has_occurred(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// Completes at the deadline. Until then, each signal calls `announce` with the time that is left.
    pub async fn expired(&self, announce: impl Fn(Duration)) {
        let mut deadline = self.0.clone();
        loop {
            let at = *deadline.borrow_and_update();
            if let Some(left) = at.and_then(|at| at.checked_duration_since(Instant::now())) {
                announce(left);
            }
            tokio::select! {
                () = sleep_until(at.unwrap_or_else(Instant::now)), if at.is_some() => return,
                // The task that sends the deadlines never ends.
                _ = deadline.changed() => {}
            }
        }
    }
}
