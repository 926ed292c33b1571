//! A time-out that counts ticks, so that it blames the remote side only for time in which this process has kept up.
//!
//! An overloaded process that makes many handshakes at once would otherwise abandon each shortly before it completes, and start them all
//! again, for as long as the overload lasts.

use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

/// More than the rounds of the scheduler that a handshake needs.
const TICKS: u32 = 32;

/// Runs `work` for `limit`, plus the time by which the runtime is late. Returns `None` if it has not completed by then.
pub async fn tick_timeout<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    let expiry = async {
        // An interval must not be empty, and its first tick is immediate.
        let mut ticks = interval((limit / TICKS).max(Duration::from_nanos(1)));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for _ in 0..=TICKS {
            ticks.tick().await;
        }
    };

    tokio::select! {
        biased;
        output = work => Some(output),
        () = expiry => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    const LIMIT: Duration = Duration::from_millis(32);

    #[tokio::test]
    async fn expires_and_never_early() {
        for limit in [Duration::ZERO, LIMIT] {
            let begun = Instant::now();
            assert_eq!(tick_timeout(limit, std::future::pending::<()>()).await, None);
            assert!(begun.elapsed() >= limit);
        }
    }

    #[tokio::test]
    async fn stalls_of_the_runtime_do_not_count() {
        for limit in [LIMIT, Duration::MAX] {
            let stalling = async {
                for _ in 0..4 {
                    let begun = Instant::now();
                    while begun.elapsed() < LIMIT {
                        std::hint::spin_loop();
                    }
                    tokio::task::yield_now().await;
                }
            };
            assert_eq!(tick_timeout(limit, stalling).await, Some(()));
        }
    }
}
