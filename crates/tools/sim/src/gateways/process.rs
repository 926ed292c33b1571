//! One gateway that serves one request. It implements the traits of [`gateway_proto`], and gives each step a [`Fate`].

use super::ledger::{self, caller, unavailable};
use super::{Answer, Event, Handle, Request, Shared};
use crate::clock::{MS, Micros, SECOND, Time};
use crate::test_world;
use actions::{Acted, Action, ActionOutcome, Link};
use client_proto::{Answered, Applied, Cluster, Failure, Given, Read, Success};
use futures_channel::oneshot;
use futures_util::future::{AbortHandle, Abortable, BoxFuture, FutureExt, pending, ready};
use gateway_proto::calls::{self, Call, Caller};
use gateway_proto::cleanup::Job;
use gateway_proto::registration::Registration;
use gateway_proto::{Error, Gateway, IsLocal, Process, keys, logins};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use wire::records::RecordQuery;
use wire::{ClientId, Envelope, Level, RequestNo};
use world::document::{Reader, Selection};
use world::{Account, AccountStatus, CallAnswer, Change, Edit, FeatureLevel, Json, PlayerName, Standing};

/// The time after which a client reports an unknown outcome.
const TIMEOUT: Micros = Micros(50_000);
const CLEANUP_INTERVAL: Micros = Micros(250_000);
/// A cleanup job gives up after this many rounds, so that an episode ends even if a deletion does not.
const MAX_ROUNDS: usize = 200;
/// The probability that the game server refuses a call whose key is a multiple of ten.
const REFUSAL_PPM: u32 = 500_000;

/// What a gateway waits for.
#[derive(Clone, Copy, Debug)]
pub enum Step<'a> {
    /// A read.
    Read(Read),
    /// A write.
    Write(&'a Envelope),
    /// The game server's answer.
    Ask,
}

impl Step<'_> {
    /// The action, if the step is one.
    pub fn action(&self) -> Option<&Action> {
        if let Self::Write(Envelope::Action(call)) = self { Some(&call.request.action) } else { None }
    }
}

/// What becomes of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is carried out after this time, and answered.
    Served(Micros),
    /// It fails, and has no effect.
    Refused,
    /// It fails with an unknown outcome. A write takes effect after this time, or never.
    Unknown(Option<Micros>),
    /// The gateway dies. A write takes effect after this time, or never.
    Death(Option<Micros>),
    /// A deliberate bug that tests the invariants: an action is reported as done, and left out.
    Sabotaged,
}

impl Fate {
    /// No fault.
    pub const PROMPT: Self = Self::Served(MS);
}

/// Decides the fate of each step of one request.
pub type Faults = Box<dyn FnMut(Step<'_>) -> Fate + Send>;

struct SimulatedGateway {
    shared: Handle,
    /// The request, and its place among all.
    request: Request,
    number: usize,
    lag: Micros,
    faults: Mutex<Faults>,
    death: AbortHandle,
}

/// Records the request, and returns the future that serves it until the gateway dies.
pub(super) fn serve(
    shared: &Handle,
    request: Request,
    lag: Micros,
    faults: Faults,
) -> impl Future<Output = ()> + use<> {
    let Shared { now, requests, stats, trace, .. } = &mut *shared.lock();
    let number = requests.len();
    requests.push((request, None));
    stats.gateway_requests += 1;
    trace.note(*now, || format!("g{number} begins {request:?}"));

    let (death, registration) = AbortHandle::new_pair();
    let gateway = SimulatedGateway { shared: shared.clone(), request, number, lag, faults: Mutex::new(faults), death };
    let work = async move {
        let answer = gateway.carry_out().await;
        gateway.note(|| format!("ends with {answer:?}"));
        gateway.shared.lock().requests[number].1 = answer;
    };
    Abortable::new(work, registration).map(drop)
}

impl SimulatedGateway {
    async fn carry_out(&self) -> Option<Answer> {
        let result = match self.request {
            Request::Register { name, is_tagged, key } => {
                let (wallet_region, key) = (is_tagged.then(String::new), key.to_string());
                let created = Registration { name, wallet_region, key: Some(&key) }.carry_out(self).await;
                created.map(|created| Answer::Registered(created.ok().map(|account| account.holder.0)))
            }
            Request::Login(identity, first) => {
                let link = Link { id: identity.id(), provider: "studio".to_owned() };
                logins::enter(self, &link, first).await.map(Answer::Entered)
            }
            Request::Call(key) => {
                let given = Some(keys::for_key(caller(), &key.to_string(), b"call").1);
                let retries_conflicts = self.level() >= FeatureLevel::FIFTH;
                let call = Call { name: "fish", player: caller(), given, retries_conflicts };
                return Some(Answer::Called(calls::make(self, self, call).await.ok()?.result.ok()?.0));
            }
            Request::Cleanup => return self.clean_up().map(|()| None).await,
            Request::Release(name) => return names::release(self, name).map(|_| None).await,
        };
        match result {
            Ok(answer) => Some(answer),
            Err(Error::MayNotPlay(player, _) | Error::KeptBan(player, _)) => Some(Answer::Barred(player)),
            Err(Error::Cluster(Failure::Unavailable { .. }) | Error::Revoked | Error::Contended) => None,
            Err(error) => panic!("{:?} has failed: {error}", self.request),
        }
    }

    async fn clean_up(&self) {
        let is_unfinished = |it: &Standing| it.status == AccountStatus::Deleting || it.pending_removal().is_some();
        let mut job = Job::new(1);
        for _ in 0..MAX_ROUNDS {
            if !self.access_list(Micros(0)).values().any(is_unfinished) {
                return;
            }
            job.round(self, self.access_list(self.lag).into_iter().collect()).await;
            self.wait(CLEANUP_INTERVAL).await;
        }
    }

    /// The access list as it was `lag` ago.
    fn access_list(&self, lag: Micros) -> BTreeMap<PlayerName, Standing> {
        let shared = self.shared.lock();
        shared.ledger.standings(Time(shared.now.since(Time(lag)))).collect()
    }

    fn note(&self, what: impl FnOnce() -> String) {
        let Shared { now, trace, .. } = &mut *self.shared.lock();
        trace.note(*now, || format!("g{} {}", self.number, what()));
    }

    fn wait(&self, time: Micros) -> impl Future<Output = ()> + use<> {
        let (wake, woken) = oneshot::channel();
        let Shared { now, queue, .. } = &mut *self.shared.lock();
        queue.schedule(now.plus(time), Event::Wake(wake));
        woken.map(drop)
    }

    /// Lets a step meet its fate. Returns that fate when the step is to be answered.
    async fn await_turn(&self, step: Step<'_>) -> Result<Fate, Failure> {
        let fate = (self.faults.lock().expect("no fault script panics"))(step);
        self.record(step, fate);
        match fate {
            Fate::Served(delay) => self.wait(delay).map(|()| Ok(fate)).await,
            Fate::Sabotaged => Ok(fate),
            Fate::Refused => self.wait(MS).map(|()| Err(unavailable(Applied::No))).await,
            Fate::Unknown(_) => {
                let applied = if matches!(step, Step::Write(_)) { Applied::Unknown } else { Applied::No };
                self.wait(TIMEOUT).map(|()| Err(unavailable(applied))).await
            }
            Fate::Death(_) => {
                self.death.abort();
                pending().await
            }
        }
    }

    /// Counts a fault, and sends a write on its way that nobody will wait for.
    fn record(&self, step: Step<'_>, fate: Fate) {
        // A gateway gives up on a slow read of the access list, and uses its own copy.
        let is_standing = matches!(step, Step::Read(Read::Record(RecordQuery::Standing(_))));
        if matches!(fate, Fate::Served(delay) if delay < SECOND || !is_standing) {
            return;
        }

        self.note(|| format!("** {fate:?} at {step:?}"));
        let Shared { now, queue, disturbed, stats, .. } = &mut *self.shared.lock();
        stats.killed_gateways += u64::from(matches!(fate, Fate::Death(_)));
        if let Request::Login(identity, _) = self.request {
            disturbed.insert(identity);
        }
        if let (Step::Write(envelope), Fate::Unknown(Some(delay)) | Fate::Death(Some(delay))) = (step, fate) {
            queue.schedule(now.plus(delay), Event::Arrive(self.request, Box::new(envelope.clone())));
        }
    }
}

impl Cluster for SimulatedGateway {
    fn read(&self, read: Read, _: Level) -> Answered<'_, Success> {
        Box::pin(async move {
            self.await_turn(Step::Read(read)).await?;
            let now = self.shared.lock().now;
            let success = self.shared.lock().ledger.read(now, read);
            self.note(|| format!("{read:?}: {success:?}"));
            Ok(success)
        })
    }

    fn write(&self, mut envelope: Envelope, given: Option<(RequestNo, Given)>) -> Answered<'_, Success> {
        let own = || (RequestNo(1), ClientId(self.random().into()));
        let (number, client) = given.map_or_else(own, |(number, given)| (number, given.client));
        ledger::stamp(&mut envelope, self.shared.lock().now, client, number);

        Box::pin(async move {
            let step = Step::Write(&envelope);
            if self.await_turn(step).await? == Fate::Sabotaged {
                let bound = if let Some(&Action::Bind(_, binding)) = step.action() { Some(binding) } else { None };
                let acted = Acted::new(Ok(bound.map_or(ActionOutcome::Done, ActionOutcome::Bound)), false);
                return Ok(Success::Acted(Box::new(acted), self.shared.lock().ledger.receipt()));
            }
            let now = self.shared.lock().now;
            let result = self.shared.lock().ledger.write(now, Some(self.request), &envelope);
            self.note(|| format!("{envelope:?}: {result:?}"));
            result
        })
    }

    fn account(&self, player: PlayerName) -> Answered<'_, Option<Account>> {
        Box::pin(async move { Ok(<dyn Cluster>::profile(self, player).await?.0) })
    }

    fn random(&self) -> u64 {
        self.shared.lock().random.bits()
    }
}

impl Process for SimulatedGateway {
    fn cluster(&self) -> &dyn Cluster {
        self
    }

    fn level(&self) -> FeatureLevel {
        self.shared.lock().ledger.level()
    }

    fn elapsed(&self) -> Duration {
        Duration::from_micros(self.shared.lock().now.micros())
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()> {
        self.wait(Micros(u64::try_from(time.as_micros()).unwrap_or(u64::MAX))).boxed()
    }
}

impl Gateway for SimulatedGateway {
    fn process(&self) -> &dyn Process {
        self
    }

    fn known_standing(&self, player: PlayerName) -> Standing {
        self.access_list(self.lag).remove(&player).unwrap_or_default()
    }

    fn limits_registrations(&self) -> bool {
        false
    }

    fn charge_registration(&self) -> Result<(), Error> {
        Ok(())
    }

    /// The list is lost with its gateway, so an episode releases names at random times instead.
    fn note_reservation(&self, _: PlayerName, _: bool) {}

    /// Only a few tags count as local, so that registrations draw the same ones.
    fn local_names<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<IsLocal, Error>> {
        let is_local: IsLocal = Box::new(|name| name.as_str().ends_with("000"));
        ready(Ok(is_local)).boxed()
    }
}

impl Caller<Failure> for SimulatedGateway {
    fn claim_key(&self) -> BoxFuture<'_, Result<(), Failure>> {
        ready(Ok(())).boxed()
    }

    /// The game server replaces the version of the caller's pack that it has read, and never gives the same result twice.
    fn ask(&self, _: u128) -> BoxFuture<'_, Result<calls::Answer, Failure>> {
        Box::pin(async {
            let pack = Selection::One(caller().into(), test_world::pack());
            let found = self.shared.lock().ledger.land().documents().read_documents(pack, Reader::Service);
            let version = found.expect("the collection exists").pop().map_or(0, |document| document.version);
            self.await_turn(Step::Ask).await?;
            let may_refuse = matches!(self.request, Request::Call(key) if key.is_multiple_of(10));
            if may_refuse && self.shared.lock().random.chance(REFUSAL_PPM) {
                return Ok((CallAnswer::Refused, None));
            }

            let value = Json::parse(&(self.random() >> 32).to_string()).expect("a number");
            let mut change = Change::default();
            change.documents.push(Edit::write(test_world::pack(), value.clone()).expecting(Some(version)));
            Ok((CallAnswer::Done(Some(value), change), None))
        })
    }

    fn charge_result(&self, _: &Json) -> Result<(), Failure> {
        Ok(())
    }

    fn charge_attempt(&self) -> bool {
        self.random().is_multiple_of(2)
    }
}
