//! Leaves a server a part of its core, so that it fills before the driver does.
//!
//! It stops and continues the process. A control group would need root, and has two versions.

use harness::Signal;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// A throttled server runs for one part in this many of the time.
pub const SLOWDOWN: u32 = 2;
/// How long it runs at once. This is short beside the limit of the p99.
const TURN: Duration = Duration::from_millis(5);

/// When dropped, it lets the server run all the time again.
pub struct Throttle(Option<(Sender<()>, JoinHandle<()>)>);

impl Throttle {
    pub fn start(server: u32) -> Self {
        let (sender, dropped) = channel();
        let thread = thread::spawn(move || {
            let (begun, mut has_run) = (Instant::now(), Duration::ZERO);
            let mut continued = begun;
            // A signal fails only if the server has ended, which the run notices by itself.
            while dropped.recv_timeout(TURN) == Err(RecvTimeoutError::Timeout) {
                let _ = harness::signal(server, Signal::STOP);
                // This thread may wake late, so the pause follows from the totals.
                has_run += continued.elapsed();
                thread::sleep((SLOWDOWN * has_run).saturating_sub(begun.elapsed()));
                continued = Instant::now();
                let _ = harness::signal(server, Signal::CONT);
            }
        });
        Self(Some((sender, thread)))
    }
}

impl Drop for Throttle {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.0.take() {
            drop(sender);
            let _ = thread.join();
        }
    }
}
