//! Handles Ctrl-C and SIGTERM, which end a measurement and the servers that were started for it.

use crate::Failure;
use std::io;
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Ctrl-C goes to servers and clients too. If their end is noticed first, the signal follows within this time.
const SIGNAL_DELAY: Duration = Duration::from_millis(100);

/// Ended early, by this signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Interrupted {
    /// Ctrl-C.
    #[error("interrupted")]
    Int = 2,
    /// `kill`
    #[error("terminated")]
    Term = 15,
}

/// The signals that come from now on. None is lost while nobody waits for it.
#[derive(Debug)]
pub struct Signals {
    int: Signal,
    term: Signal,
}

impl Signals {
    /// Begins to listen. From now on neither signal ends this process by itself, which would leave its servers behind.
    pub fn listen() -> io::Result<Self> {
        Ok(Self { int: signal(SignalKind::interrupt())?, term: signal(SignalKind::terminate())? })
    }

    /// Works until a signal comes. The work is then dropped, and the servers that it has started end.
    pub async fn interruptible<T>(&mut self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let failure = tokio::select! {
            biased;
            signal = self.next() => return Err(signal.into()),
            ended = work => match ended {
                Ok(done) => return Ok(done),
                Err(failure) => failure,
            },
        };
        let signal = tokio::time::timeout(SIGNAL_DELAY, self.next()).await;
        Err(signal.map_or(failure, Failure::from))
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Interrupted {
        tokio::select! {
            _ = self.int.recv() => Interrupted::Int,
            _ = self.term.recv() => Interrupted::Term,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rustix::process::{getpid, kill_process};
    use std::future::{pending, ready};

    #[tokio::test]
    async fn a_signal_ends_the_work_also_if_that_fails_because_of_it() {
        let mut signals = Signals::listen().unwrap();
        assert_eq!(signals.interruptible(ready(Ok(7))).await.unwrap(), 7);
        let failure = signals.interruptible(ready(Err::<(), _>("a server ended".into()))).await.unwrap_err();
        assert_eq!(failure.to_string(), "a server ended");
        kill_process(getpid(), rustix::process::Signal::TERM).unwrap();
        let failure = signals.interruptible(pending::<Result<(), Failure>>()).await.unwrap_err();
        assert_eq!(failure.downcast_ref(), Some(&Interrupted::Term));
        kill_process(getpid(), rustix::process::Signal::INT).unwrap();
        let failure = signals.interruptible(ready(Err::<(), _>("a server ended".into()))).await.unwrap_err();
        assert_eq!(failure.downcast_ref(), Some(&Interrupted::Int));
    }
}
