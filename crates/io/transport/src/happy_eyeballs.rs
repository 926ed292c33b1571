//! Connection attempts that overlap, as in Happy Eyeballs (RFC 8305, section 5).

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::time::Duration;
use tokio::time::timeout;

/// The RFC's recommended Connection Attempt Delay.
const DELAY: Duration = Duration::from_millis(250);

/// Starts the attempts in order, each after a delay or as soon as one has failed. Returns the first success and drops the other
/// attempts; if all fail, returns their errors in the order of the attempts.
pub(crate) async fn race<T, E>(attempts: Vec<impl Future<Output = Result<T, E>>>) -> Result<T, Vec<E>> {
    let (mut running, mut errors) = (FuturesUnordered::new(), Vec::new());
    let mut waiting = attempts.into_iter().enumerate();
    loop {
        if let Some((nth, attempt)) = waiting.next() {
            running.push(async move { attempt.await.map_err(|error| (nth, error)) });
        }
        let ended = if waiting.len() == 0 { Ok(running.next().await) } else { timeout(DELAY, running.next()).await };
        match ended {
            Ok(Some(Ok(success))) => return Ok(success),
            Ok(Some(Err(error))) => errors.push(error),
            Ok(None) => break,
            Err(_) => {}
        }
    }
    errors.sort_by_key(|(nth, _)| *nth);
    Err(errors.into_iter().map(|(_, error)| error).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::Notify;

    #[tokio::test]
    async fn a_slow_attempt_goes_on_beside_later_ones_and_may_still_win() {
        let last_began = Notify::new();
        let attempt = async |nth| {
            match nth {
                0 => last_began.notified().await,
                1 => return Err(nth),
                _ => {
                    last_began.notify_one();
                    std::future::pending::<()>().await;
                }
            }
            Ok(nth)
        };
        assert_eq!(race(vec![attempt(0), attempt(1), attempt(2)]).await, Ok(0));
    }

    #[tokio::test]
    async fn if_all_attempts_fail_all_errors_are_returned() {
        let attempts = |count| (0..count).map(|nth| async move { Err::<(), _>(nth) }).collect();
        assert_eq!(race(attempts(3)).await, Err(vec![0, 1, 2]));
        assert_eq!(race(attempts(0)).await, Err(vec![]));
    }
}
