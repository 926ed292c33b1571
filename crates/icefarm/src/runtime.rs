//! The runtime on which a command runs.

use crate::output::failure::{Exit, Failure};
use std::pin::{Pin, pin};

/// Runs `work` to its end, on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::new(Exit::Machine, format!("cannot start the runtime: {error}")))?;
    // Tokio has several ways to run a future, and the compiler makes each of them from all the code in it. Behind a pointer that code is
    // compiled once, which saves minutes.
    let work: Pin<&mut dyn Future<Output = Result<T, Failure>>> = pin!(work);
    let result = runtime.block_on(work);
    // (A name server that does not answer must not keep the program from ending.)
    runtime.shutdown_background();
    result
}
