//! Waits for a condition.

use crate::{Failure, NoAnswer};
use std::time::{Duration, Instant};

/// Polls `check` until it returns true. Unlike `harness::poll`, this lets the clients on this thread run meanwhile.
pub async fn wait_until(
    condition: &str,
    timeout: Duration,
    mut check: impl AsyncFnMut() -> Result<bool, Failure>,
) -> Result<(), Failure> {
    let begin = Instant::now();
    while !check().await? {
        if begin.elapsed() > timeout {
            return Err(NoAnswer(format!("timed out after {} s waiting until {condition}", timeout.as_secs())).into());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}
