//! Runs the protocols of [`gateway_proto`] at several gateways at once, and fails, delays or kills a gateway at any of its steps.
//!
//! A step is one strong read or one write, and the rest of the simulator checks that those are linearizable. So here one replica's real
//! state machine stands for the whole cluster. An [`Episode`] thereby costs milliseconds, and can wait for the ten minutes after which
//! reservations, intents and keys expire. No write arrives, and no gateway pauses, for that long: the protocols assume so.
//!
//! | module | what it holds |
//! |---|---|
//! | `ledger` | the state machine, and what each write has done to it |
//! | `process` | one gateway with one request, and the fates of its steps |
//! | `invariants` | what must hold after any faults |
//! | `seeded` | the requests and faults that a seed draws |

mod invariants;
mod ledger;
mod process;
mod seeded;

pub use invariants::Violation;
pub use process::{Fate, Faults, Step};
pub use seeded::run;

use crate::clock::{Micros, Time};
use crate::event_queue::EventQueue;
use crate::random::Random;
use crate::stats::Stats;
use crate::tools::Tools;
use crate::trace::Trace;
use actions::{AccessChange, BindingId};
use futures_channel::oneshot;
use futures_util::FutureExt;
use gateway_proto::logins::{Entered, First};
use ledger::Ledger;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use wire::Envelope;
use world::{FeatureLevel, Outcome, PlayerName, Standing};

/// An external identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity(pub u8);

impl Identity {
    /// The id of its binding.
    pub fn id(self) -> BindingId {
        BindingId::Identity(u128::from(self.0) << 120)
    }
}

/// What a gateway is asked to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Registers a player.
    Register {
        /// The name that is asked for.
        name: PlayerName,
        /// Whether the name gets a tag.
        is_tagged: bool,
        /// The idempotency key.
        key: u64,
    },
    /// Enters by an identity.
    Login(Identity, Option<First<'static>>),
    /// Makes a call under this idempotency key. All calls write one document, so they conflict.
    Call(u64),
    /// Runs the cleanup job until no deletion or removal of logins is left.
    Cleanup,
    /// Releases the reservation of a name.
    Release(PlayerName),
}

/// How a request has ended, unless its gateway died or its outcome is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The new player; `None` if the name is taken.
    Registered(Option<PlayerName>),
    /// The result of a login.
    Entered(Entered),
    /// This player may not play.
    Barred(PlayerName),
    /// The outcome of a call.
    Called(Outcome),
}

#[derive(Debug)]
enum Event {
    Wake(oneshot::Sender<()>),
    /// A write arrives whose sender no longer waits for it.
    Arrive(Request, Box<Envelope>),
}

/// What all gateways of an episode share.
#[derive(Debug)]
struct Shared {
    now: Time,
    queue: EventQueue<Event>,
    random: Random,
    ledger: Ledger,
    /// Every request that has begun, with its answer.
    requests: Vec<(Request, Option<Answer>)>,
    /// The identities of the logins that have met a fault.
    disturbed: BTreeSet<Identity>,
    stats: Stats,
    trace: Trace,
}

/// The protocols' futures are `Send`, so they share the state through a mutex, although there is only one thread.
#[derive(Clone, Debug)]
struct Handle(Arc<Mutex<Shared>>);

impl Handle {
    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.0.try_lock().expect("no guard is held across a step")
    }
}

/// One world, in which gateways serve requests.
#[derive(Debug)]
pub struct Episode {
    shared: Handle,
    gateways: Tools,
    /// The number of requests that [`Episode::settle`] has dealt with.
    settled: usize,
    /// Whether records have expired while requests were under way.
    has_met_expiry: bool,
}

impl Episode {
    /// A world at this feature level, without accounts but that of the player who makes the calls.
    pub fn new(seed: u64, level: FeatureLevel, traced: bool) -> Self {
        let shared = Shared {
            now: Time::ZERO,
            queue: EventQueue::default(),
            random: Random::new(seed),
            ledger: Ledger::new(level),
            requests: Vec::new(),
            disturbed: BTreeSet::new(),
            stats: Stats::default(),
            trace: Trace::new(traced),
        };
        let shared = Handle(Arc::new(Mutex::new(shared)));
        Self { shared, gateways: Tools::new(Vec::new()), settled: 0, has_met_expiry: false }
    }

    /// Begins a request at a gateway of its own, whose copy of the access list is `lag` behind.
    pub fn start(&mut self, request: Request, lag: Micros, faults: Faults) {
        self.gateways.spawn(process::serve(&self.shared, request, lag, faults));
        self.gateways.poll(self.now());
    }

    /// Serves a request without faults, while the others go on.
    pub fn ask(&mut self, request: Request) -> Option<Answer> {
        let (number, (running, mut ended)) = (self.shared.lock().requests.len(), oneshot::channel::<()>());
        let served = process::serve(&self.shared, request, Micros(0), Box::new(|_| Fate::PROMPT));
        self.gateways.spawn(served.map(|()| drop(running)));
        self.gateways.poll(self.now());
        while ended.try_recv().is_ok() && self.step() {}
        self.shared.lock().requests[number].1.clone()
    }

    /// Changes the access list, as an operator or a player would. Returns the player's standing, unless the change was rejected.
    pub fn change_access(&mut self, change: AccessChange) -> Option<Standing> {
        let Shared { now, ledger, trace, .. } = &mut *self.shared.lock();
        trace.note(*now, || format!("** {change:?}"));
        ledger.change_access(*now, change)
    }

    /// Runs for `duration`.
    pub fn run_for(&mut self, duration: Micros) {
        let until = self.now().plus(duration);
        while self.shared.lock().queue.next_at().is_some_and(|at| at <= until) {
            self.step();
        }
        self.shared.lock().now = until;
    }

    /// Runs until every request has ended and every write has arrived. Then the clients repeat their requests that have a key, and a
    /// gateway without faults runs the cleanup job.
    pub fn settle(&mut self) {
        while self.step() {}
        let begun = self.shared.lock().requests[self.settled..].to_vec();
        for (request, _) in begun {
            if matches!(request, Request::Register { .. } | Request::Call(_)) {
                self.ask(request);
            }
        }
        self.ask(Request::Cleanup);
        self.settled = self.shared.lock().requests.len();
    }

    /// The time of the episode.
    pub fn now(&self) -> Time {
        self.shared.lock().now
    }

    /// Processes the next event. Returns false if there is none.
    fn step(&mut self) -> bool {
        let mut shared = self.shared.lock();
        let Some((at, event)) = shared.queue.pop() else { return false };
        shared.now = at;
        match event {
            Event::Wake(sleeper) => _ = sleeper.send(()),
            Event::Arrive(request, envelope) => {
                let result = shared.ledger.write(at, Some(request), &envelope);
                shared.stats.late_writes += 1;
                shared.trace.note(at, || format!("late {envelope:?}: {result:?}"));
            }
        }
        drop(shared);
        self.gateways.poll(at);
        true
    }
}
