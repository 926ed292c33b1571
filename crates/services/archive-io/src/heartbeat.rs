//! A service's heartbeats. They tell the nodes how the service is doing, and their answers tell the service the nodes' time.

use client::Client;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::time::MissedTickBehavior;
use wire::processes::{ProcessFault, ProcessGroup, ProcessReport, ProcessState};
use wire::vitals::{HEARTBEAT_INTERVAL, Service, ServiceReport, Vitals, VitalsAsk};
use world::Millis;

/// A service counts as stalled once its next round is this late.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);
/// This machine's clock is more precise than the estimate of the nodes' clock, and is used while it is this close.
const CLOCK_TOLERANCE_MS: u64 = 5_000;
/// Keeps a report far below the size of a frame.
const MAX_TEXT_CHARS: usize = 200;

/// What a service reports, and what it has learnt of the nodes' clock. Its threads share it.
#[derive(Debug, Default)]
pub struct Heartbeat(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    nodes_clock: Option<(Millis, Instant)>,
    current_until: Option<Instant>,
    obstacle: Option<String>,
    failing_webhooks: BTreeMap<String, String>,
    faults: BTreeMap<ProcessFault, String>,
    /// The last report on the process.
    reported: Option<ProcessReport>,
}

impl Heartbeat {
    /// Reports to every node, for as long as it is polled. Processes with the same `group` can replace each other.
    pub async fn run(&self, client: &Client, service: Service, group: &str) -> Infallible {
        let mut process = ProcessReport {
            unreached: Vec::new(),
            group: ProcessGroup { kind: service.kind(), name: shortened(group) },
            id: RandomState::new().hash_one(()),
            is_leaving: false,
            state: ProcessState { label: service.word().to_owned(), ..ProcessState::default() },
        };

        let mut interval = tokio::time::interval(HEARTBEAT_INTERVAL);
        interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            interval.tick().await;
            process.state.faults.clone_from(&self.lock().faults);
            client.report_process(&process);
            self.lock().reported = Some(process.clone());
            self.exchange(client, VitalsAsk::Heartbeat(service, self.report())).await;
        }
    }

    /// Tells the nodes to expect one process fewer. They still miss the service if this was its last.
    pub async fn leave(&self, client: &Client) {
        let Some(last) = self.lock().reported.take() else { return };
        let farewell = VitalsAsk::Process(ProcessReport { is_leaving: true, ..last });
        let _ = tokio::time::timeout(HEARTBEAT_INTERVAL, client.vitals(farewell)).await;
    }

    /// Sets the cause of a fault; `None` if it has ended.
    pub fn set_fault(&self, fault: ProcessFault, cause: Option<&str>) {
        match cause {
            Some(cause) => self.lock().faults.insert(fault, shortened(cause)),
            None => self.lock().faults.remove(&fault),
        };
    }

    /// Sends `ask` to every node, and sets the clock by their answers.
    pub async fn exchange(&self, client: &Client, ask: VitalsAsk) -> Vec<Vitals> {
        // The service's own requests report a token that is refused.
        let mut all: Vec<Vitals> = client.vitals(ask).await.unwrap_or_default().into_values().collect();
        all.sort_by_key(|vitals| vitals.wall);
        if let Some(median) = all.get(all.len() / 2) {
            self.lock().nodes_clock = Some((median.wall, Instant::now()));
        }
        all
    }

    /// The nodes' wall clock. So restore points and the audit log agree, whatever the clock of this machine says.
    pub fn now(&self) -> Millis {
        let elapsed_ms = |since: Instant| u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
        let (own, theirs) = (wall_clock(), self.lock().nodes_clock.map(|(time, at)| time.plus(elapsed_ms(at))));
        theirs.filter(|theirs| theirs.0.abs_diff(own.0) > CLOCK_TOLERANCE_MS).unwrap_or(own)
    }

    /// A round is complete, and the next is due after `interval`.
    pub fn note_progress(&self, interval: Duration) {
        let mut state = self.lock();
        (state.current_until, state.obstacle) = (Some(Instant::now() + interval + STALL_TIMEOUT), None);
    }

    /// Names the cause, in case no further round completes in time.
    pub fn note_obstacle(&self, why: &str) {
        self.lock().obstacle = Some(shortened(why));
    }

    /// The earlier rounds are void, so the service is stalled at once.
    pub fn note_setback(&self, why: &str) {
        self.note_obstacle(why);
        self.lock().current_until = None;
    }

    /// A setback that is also logged, once for as long as it lasts.
    pub fn note_failure(&self, why: &str) {
        if self.lock().obstacle != Some(shortened(why)) {
            tracing::error!("{why}; retrying");
        }
        self.note_setback(why);
    }

    /// This process no longer sends the webhooks.
    pub fn clear_webhooks(&self) {
        self.lock().failing_webhooks.clear();
    }

    /// Sets why the webhook `name` fails; `None` if it does not.
    pub fn set_webhook(&self, name: &str, failure: Option<&str>) {
        match failure {
            Some(why) => self.lock().failing_webhooks.insert(shortened(name), shortened(why)),
            None => self.lock().failing_webhooks.remove(&shortened(name)),
        };
    }

    /// Whether the service has noted any progress or obstacle yet.
    pub fn has_report(&self) -> bool {
        let state = self.lock();
        state.current_until.is_some() || state.obstacle.is_some()
    }

    /// What the next heartbeat will say.
    pub fn report(&self) -> ServiceReport {
        let state = self.lock();
        let why = || state.obstacle.clone().unwrap_or_else(|| "it is catching up".to_owned());
        let stalled = (state.current_until < Some(Instant::now())).then(why);
        ServiceReport { stalled, failing_webhooks: state.failing_webhooks.clone() }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The time on this machine.
pub(crate) fn wall_clock() -> Millis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

fn shortened(text: &str) -> String {
    text.chars().take(MAX_TEXT_CHARS).collect()
}
