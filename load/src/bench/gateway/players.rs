//! A closed loop of players. Each has its own token and connection, and one operation in flight.

use super::connection::{Answer, Arguments, Connection, Headers};
use super::retries::Sample;
use super::script::Script;
use super::workload::{Operation, Path};
use crate::bench::drive::{Claimants, Until};
use crate::bench::testbed::Testbed;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use generator::common::stats::{Distribution, Summary};
use generator::{Failure, Missed, NoAnswer};
use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::{sleep_until, timeout};

/// The players who connect at a time: fewer than a listener's backlog.
const CONNECT_BATCH: usize = 128;
/// A run fails if it makes no progress for this long. The gateway's own time-out is shorter.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// A run fails if more than one in so many operations is refused.
pub const OPERATIONS_PER_REFUSAL: u64 = 1_000;

/// The players of a run.
#[derive(Debug)]
pub struct Players(Vec<Player>);

/// The results of one phase.
#[derive(Debug, Default)]
pub struct Played {
    /// The latencies of the successful operations.
    latency: Distribution,
    time: Duration,
    refused: u64,
    first_refusal: Option<String>,
    begun: u64,
    /// The most operations a second.
    rate: Option<u32>,
}

impl Players {
    /// Registers the players, spread over all gateways, connects them, and prepares their land.
    pub async fn enter(
        bed: &Testbed,
        count: u32,
        path: Path,
        operation: Operation,
        headers: Headers,
    ) -> Result<Self, Failure> {
        bed.cluster.raise_rate_limits()?;
        let client = &bed.client;
        let (nodes, players) = (client.known_nodes(), Claimants::new(count));
        let arguments = Rc::new(Arguments::new(&client.rules())?);
        let open = (0..count as usize)
            .zip(nodes.iter().cycle())
            .map(|(nth, node)| Connection::open(client, &node.http, players.nth(nth), path, &arguments, headers));
        let connections = stream::iter(open).buffered(CONNECT_BATCH).try_collect::<Vec<_>>();
        let connections = timeout(STALL_TIMEOUT, connections).await.map_err(|_| stalled())??;
        let scripts = Script::prepare(bed, count, operation).await?;
        Ok(Self(
            connections.into_iter().zip(scripts).map(|(connection, script)| Player { connection, script }).collect(),
        ))
    }

    /// Plays one phase, until every operation is answered. Must run in a `LocalSet`.
    pub async fn play(&mut self, length: Until) -> Result<Played, Failure> {
        let played = self.play_at(None, length).await?;
        played.check_refusals()?;
        Ok(played)
    }

    /// Like [`Self::play`], with at most `rate` operations a second. Refusals are left to the caller.
    pub async fn play_at(&mut self, rate: Option<u32>, length: Until) -> Result<Played, Failure> {
        let (played, begin) = (Rc::new(RefCell::new(Played { rate, ..Played::default() })), Instant::now());
        let mut playing = JoinSet::new();
        for player in self.0.drain(..) {
            playing.spawn_local(player.play(played.clone(), begin, length));
        }
        // One watchdog for all players costs less than a timer for each operation.
        loop {
            let begun = played.borrow().begun;
            match timeout(STALL_TIMEOUT, playing.join_next()).await {
                Ok(Some(player)) => self.0.push(player??),
                Ok(None) => break,
                Err(_) if played.borrow().begun == begun => return Err(stalled()),
                Err(_) => {}
            }
        }
        Ok(Played { time: begin.elapsed(), ..played.take() })
    }

    /// Changes the headers of the players who use HTTP.
    pub fn set_headers(&mut self, headers: Headers) {
        for player in &mut self.0 {
            if let Connection::Http(http) = &mut player.connection {
                http.set_headers(headers);
            }
        }
    }

    /// Has `count` players send their next command over HTTP, and returns those that succeeded.
    pub async fn sample(&mut self, count: usize) -> Result<Vec<Sample>, Failure> {
        let samples = self.0.iter_mut().take(count).map(async |Player { connection, script }| {
            let Connection::Http(http) = connection else { return Ok(None) };
            let (action, field) = script.next().await;
            http.sample(action, field).await
        });
        let samples = timeout(STALL_TIMEOUT, try_join_all(samples)).await.map_err(|_| stalled())??;
        Ok(samples.into_iter().flatten().collect())
    }
}

impl Played {
    pub fn summary(&self) -> Summary {
        Summary::new(&self.latency, self.time)
    }

    pub fn succeeded(&self) -> u64 {
        self.latency.histogram().len()
    }

    pub fn refused(&self) -> u64 {
        self.refused
    }

    pub fn first_refusal(&self) -> Option<&str> {
        self.first_refusal.as_deref()
    }

    /// When the operation that was admitted last is due, from the beginning of the phase; `None` without a rate.
    fn due(&self) -> Option<Duration> {
        self.rate.map(|rate| Duration::from_secs(self.begun) / rate)
    }

    /// Counts one more operation as begun, unless the phase is over.
    fn admit(&mut self, begin: Instant, length: Until) -> bool {
        let open = match length {
            Until::Count(count) => self.begun < count,
            Until::Time(time) => begin.elapsed() < time && self.due().is_none_or(|due| due < time),
        };
        self.begun += u64::from(open);
        open
    }

    fn note(&mut self, answer: Answer, time: Duration) {
        match answer {
            Ok(()) => self.latency.note(time),
            Err(reason) => {
                self.refused += 1;
                self.first_refusal.get_or_insert(reason);
            }
        }
    }

    /// A refusal costs the servers less than a success, so many of them would distort the figures.
    fn check_refusals(&self) -> Result<(), Missed> {
        match &self.first_refusal {
            Some(first) if self.refused * OPERATIONS_PER_REFUSAL > self.begun => {
                Err(Missed(format!("{} of {} operations were refused; the first: {first}", self.refused, self.begun)))
            }
            _ => Ok(()),
        }
    }
}

fn stalled() -> Failure {
    NoAnswer(format!("the players waited {} s for an answer", STALL_TIMEOUT.as_secs())).into()
}

#[derive(Debug)]
struct Player {
    connection: Connection,
    script: Script,
}

impl Player {
    async fn play(mut self, played: Rc<RefCell<Played>>, begin: Instant, length: Until) -> Result<Self, Failure> {
        while played.borrow_mut().admit(begin, length) {
            let due = played.borrow().due();
            if let Some(due) = due {
                sleep_until((begin + due).into()).await;
            }

            let (action, field) = self.script.next().await;
            let sent = Instant::now();
            let answer = self.connection.perform(action, field).await?;
            played.borrow_mut().note(answer, sent.elapsed());
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A phase of 2,000 operations, of which the first `refused` are refused.
    fn phase(refused: u64) -> Played {
        let mut played = Played::default();
        while played.admit(Instant::now(), Until::Count(2_000)) {
            let answer = if played.begun <= refused { Err(format!("reason {}", played.begun)) } else { Ok(()) };
            played.note(answer, Duration::from_millis(1));
        }
        played
    }

    #[test]
    fn refusals_do_not_count_and_too_many_fail_the_run() {
        let few = phase(2);
        assert_eq!(few.latency.histogram().len(), 1_998);
        assert!(few.check_refusals().is_ok());
        assert_eq!(phase(3).check_refusals().unwrap_err().0, "3 of 2000 operations were refused; the first: reason 1");
    }
}
