//! The runtime on which a command runs.

use crate::output::failure::Failure;
use std::pin::{Pin, pin};
use tokio::signal::unix::{self, Signal, SignalKind};

/// Runs `work` to its end, on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::cannot("start the runtime", error))?;
    // Tokio has several ways to run a future, and the compiler makes each of them from all the code in it. Behind a pointer that code is
    // compiled once, which saves minutes.
    let work: Pin<&mut dyn Future<Output = Result<T, Failure>>> = pin!(work);
    let result = runtime.block_on(work);
    // (A name server that does not answer must not keep the program from ending.)
    runtime.shutdown_background();
    result
}

/// Installs a handler for a Unix signal.
pub fn signal(kind: SignalKind) -> Result<Signal, Failure> {
    unix::signal(kind).map_err(|error| Failure::cannot("listen for signals", error))
}

/// Handlers for SIGTERM and SIGINT.
pub struct StopSignals([Signal; 2]);

impl StopSignals {
    pub fn install() -> Result<Self, Failure> {
        Ok(Self([signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?]))
    }

    /// Waits for either signal.
    pub async fn recv(&mut self) {
        let [terminate, interrupt] = &mut self.0;
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    }
}
