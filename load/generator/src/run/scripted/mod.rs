//! Scripted players in a run.
//!
//! One task owns everything: whose turn is next, which actions are in flight, and what their answers are checked against. Each of the SDK's
//! clients has a task of its own, and shares nothing with this one but its pipeline.

mod audit;
mod in_flight;
mod setup;

use super::faults::Faults;
use super::results::RunOutcome;
use super::runner::{Activity, Players, Runner, undo_faults};
use super::servers::Server;
use super::{Plan, SECOND};
use crate::common::grouped;
use crate::common::stats::Distribution;
use crate::gateway_players::{GatewayGroup, Gateways};
use crate::population::arrivals::Arrivals;
use crate::population::rng::Purpose;
use crate::population::{Behaviour, Population};
use crate::profile::{Group, Profile};
use crate::progress::Progress;
use crate::{Failure, Interrupted, Usage, WrongAnswer};
use client::{Client, Completion};
use harness::procfs;
use in_flight::InFlight;
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The most actions in flight in an open loop, over all connections together; a player that finds no room begins late.
const OPEN_IN_FLIGHT: usize = 1 << 15;
/// The number of batches of completions that may wait for the run.
const BATCHES: usize = 64;

pub(super) async fn play(
    runner: Runner<'_>,
    progress: &mut Progress,
    stop: impl Future<Output = Interrupted>,
) -> Result<RunOutcome, Failure> {
    let Runner { plan, clients, servers } = runner;
    let mut stop = pin!(stop);
    let mut faults = Faults::new(&plan.profile.faults, servers)?;
    let Ready { population, arrivals, bytes_per_player } = tokio::select! {
        biased;
        signal = stop.as_mut() => return Err(signal.into()),
        ready = prepare(plan, clients, progress) => ready?,
    };

    let gateways = gateways(plan, &clients[0], servers).map(Arc::new);
    let mut run = Run::new(plan, clients, population, arrivals, gateways.as_ref());
    let mut measured = runner.measure(&mut run, &mut faults, progress, stop.as_mut()).await?;

    let outcome = &mut measured.outcome;
    progress.event("waiting for the last answers");
    run.drain(plan.profile.run.timeout.0 + SECOND, &mut outcome.interrupted, stop.as_mut()).await?;
    undo_faults(faults, progress);

    if outcome.interrupted.is_none() {
        progress.event("looking again at what was claimed");
        tokio::select! {
            biased;
            signal = stop.as_mut() => outcome.interrupted = Some(signal),
            checked = check(&mut run, &clients[0], progress) => match checked {
                Ok(checked) => (outcome.checked.fields, outcome.checked.wallets) = checked,
                Err(failure) if failure.is::<WrongAnswer>() => return Err(failure),
                // What was measured is worth a report all the same.
                Err(failure) => outcome.unchecked = Some(failure.to_string()),
            },
        }
    }
    outcome.checked.contested_operations = run.actions.check_order();

    let (population, results) = run.actions.finish().await;
    outcome.steps = Distribution::counting(population.measured_steps());
    outcome.bytes_per_player = bytes_per_player;
    Ok(runner.conclude(measured, results, progress).await)
}

/// The players, prepared for the run.
struct Ready {
    population: Population,
    arrivals: Vec<Arrivals>,
    /// The generator's memory for each of them.
    bytes_per_player: u64,
}

/// Has the players enter and settle.
async fn prepare(plan: &Plan, clients: &[Client], progress: &mut Progress) -> Result<Ready, Failure> {
    let before = procfs::memory_bytes(std::process::id(), "VmRSS")?;
    let (mut population, arrivals) = populate(plan, &clients[0])?;
    let used = procfs::memory_bytes(std::process::id(), "VmRSS")?.saturating_sub(before);
    let bytes_per_player = used / u64::from(population.count()).max(1);
    population.enter(clients, plan).await?;
    let settled = plan.profile.players.settled;
    if settled > 0 {
        progress.event(&format!("{} players settle on {settled} fields each", grouped(population.count().into())));
        population.settle(&clients[0], settled, room(&plan.profile)).await?;
    }
    Ok(Ready { population, arrivals, bytes_per_player })
}

/// Runs the final checks. Returns the numbers of fields read back and of wallets counted.
async fn check(run: &mut Run, client: &Client, progress: &mut Progress) -> Result<(usize, usize), Failure> {
    let verified = run.read_back(client).await?;
    let wallets = run.count_acorns(client).await.unwrap_or_else(|failure| {
        progress.event(&format!("the players' acorns were not counted: {failure}"));
        0
    });
    Ok((verified, wallets))
}

/// The most actions that may be in flight.
pub fn room(profile: &Profile) -> usize {
    let closed: usize = profile.groups.iter().filter_map(|group| group.arrival.in_flight).sum();
    let open = profile.groups.iter().any(|group| group.arrival.in_flight.is_none());
    (closed + if open { OPEN_IN_FLIGHT } else { 0 }).min(profile.players.count as usize)
}

/// The shared state of players who connect through gateways; `None` if there are none.
fn gateways(plan: &Plan, client: &Client, servers: &[Server]) -> Option<Gateways> {
    plan.profile.groups.iter().any(|group| group.through.is_some()).then(|| Gateways {
        nodes: if plan.gateways.is_empty() {
            servers.iter().map(|server| server.http.clone()).collect()
        } else {
            plan.gateways.clone()
        },
        dialer: plan.dialer.clone(),
        operator: plan.token.clone(),
        rules: client.rules(),
        terrain: *client.terrain(),
        timeout: plan.profile.run.timeout.0,
    })
}

struct Run {
    actions: InFlight,
    completions: mpsc::Receiver<Vec<Completion>>,
    /// The tasks that forward completions to the run.
    forwarders: JoinSet<()>,
    begin: Instant,
}

/// The players, and when those of each group act.
fn populate(plan: &Plan, client: &Client) -> Result<(Population, Vec<Arrivals>), Failure> {
    let profile = &plan.profile;
    let population =
        Population::new(profile, plan.seed, plan.part, client.terrain(), &client.rules()).map_err(Usage)?;
    // The players of two generators must not act at the same moments.
    let seed = Purpose::Pace.seed(plan.seed.wrapping_add(u64::from(plan.part.nth) << 32));
    let arrivals = profile.groups.iter().zip(population.groups()).map(|(group, Behaviour { players, join, .. })| {
        let (own, players) = (players.end - players.start, players.clone());
        match (group.curve(), group.arrival.in_flight) {
            (Some(curve), _) => {
                // Each generator produces the rate of its own players.
                let curve = curve.scaled(plan.times * f64::from(own) / f64::from(group.players));
                Arrivals::open(curve, players, *join, seed, profile.run.warm_up.0)
            }
            (None, in_flight) => Arrivals::closed(players, plan.part.share(in_flight.unwrap_or(1)).min(own as usize)),
        }
    });
    let arrivals = arrivals.collect();
    Ok((population, arrivals))
}

impl Run {
    fn new(
        plan: &Plan,
        clients: &[Client],
        population: Population,
        arrivals: Vec<Arrivals>,
        gateways: Option<&Arc<Gateways>>,
    ) -> Self {
        let profile = &plan.profile;
        let room = room(profile).min(population.count() as usize);
        let warm_up = profile.run.warm_up.0;
        let (done, completions) = mpsc::channel(BATCHES);
        let mut forwarders = JoinSet::new();
        let mut submitters = Vec::new();
        for client in clients {
            let (submitter, mut completed) = client.pipeline(room);
            submitters.push(submitter);
            let done = done.clone();
            forwarders.spawn(async move {
                loop {
                    let mut batch = Vec::new();
                    completed.recv_many(&mut batch).await;
                    if done.send(batch).await.is_err() {
                        return;
                    }
                }
            });
        }
        let web = |(group, behaviour): (&Group, &Behaviour)| {
            Some(GatewayGroup::new(
                group.through?,
                group,
                behaviour.players.clone(),
                gateways?.clone(),
                done.clone(),
                warm_up,
            ))
        };
        let gateway_groups = profile.groups.iter().zip(population.groups()).map(web).collect();
        let actions = InFlight::new(profile, population, arrivals, submitters, gateway_groups);
        Self { actions, completions, forwarders, begin: Instant::now() }
    }

    fn now(&self) -> Duration {
        self.begin.elapsed()
    }

    async fn on_completions(&mut self, batch: Option<Vec<Completion>>) -> Result<(), Failure> {
        let now = self.now();
        self.actions.on_completions(batch.unwrap_or_default(), now).await
    }

    /// Waits for the actions still in flight, and for those that were due and could not begin yet. What is not answered within `timeout`
    /// counts as an error. Once the run is `interrupted`, nothing more begins.
    async fn drain<S: Future<Output = Interrupted>>(
        &mut self,
        timeout: Duration,
        interrupted: &mut Option<Interrupted>,
        mut stop: Pin<&mut S>,
    ) -> Result<(), Failure> {
        let timeout = tokio::time::sleep(timeout);
        let mut timeout = pin!(timeout);
        loop {
            match interrupted {
                None => self.actions.begin_due(self.now()).await?,
                Some(_) => self.actions.leave_due(self.now()),
            }
            if self.actions.in_flight() == 0 {
                break;
            }
            tokio::select! {
                batch = self.completions.recv() => self.on_completions(batch).await?,
                () = &mut timeout => break,
                signal = &mut stop, if interrupted.is_none() => *interrupted = Some(signal),
            }
        }
        self.actions.write_off(self.now());
        self.forwarders.abort_all();
        Ok(())
    }
}

impl Players for Run {
    fn begin(&mut self, at: Instant) {
        self.begin = at;
    }

    async fn step(&mut self, now: Duration) -> Result<Option<Duration>, Failure> {
        self.actions.begin_due(now).await?;
        Ok(self.actions.wake())
    }

    async fn answers(&mut self) -> Option<Vec<Completion>> {
        self.completions.recv().await
    }

    async fn handle(&mut self, answers: Option<Vec<Completion>>) -> Result<(), Failure> {
        self.on_completions(answers).await?;
        while let Ok(batch) = self.completions.try_recv() {
            self.on_completions(Some(batch)).await?;
        }
        Ok(())
    }

    fn is_behind(&self, now: Duration, limit: Duration) -> bool {
        self.actions.is_behind(now, limit)
    }

    fn end_second(&mut self, now: Duration) -> Activity<'_> {
        self.actions.tick(now);
        Activity {
            results: self.actions.results(),
            by_kind: self.actions.by_kind(),
            players: self.actions.population().count(),
        }
    }

    fn end(&mut self, at: Duration) {
        self.actions.ends(at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::population::Part;
    use crate::profile::Through;
    use std::net::TcpListener;
    use world::TerrainMap;
    use world::rules::World;

    const PAGES: &str = "about = ''
players = {}
        run = { warm_up = '0s', duration = '4s', timeout = '1ms' }
groups = [{ name = 'pages', players = 10, through = 'websocket', storms = ['3s'], arrival = { rate = 1000 }, mix = { claim = 1 } }]";

    /// Ten players who ask for a thousand pages a second until `end`.
    fn actions(profile: &Profile, world: &World, end: Duration, web: Option<GatewayGroup>) -> InFlight {
        let terrain = TerrainMap::new(world.seed);
        let population = Population::new(profile, 7, Part { nth: 0, of: 1 }, &terrain, &world.rules).unwrap();
        let arrivals = vec![Arrivals::open(profile.groups[0].curve().unwrap(), 0..10, None, 7, Duration::ZERO)];
        let mut actions = InFlight::new(profile, population, arrivals, Vec::new(), vec![web]);
        actions.ends(end);
        actions
    }

    #[tokio::test]
    async fn every_turn_that_was_due_and_never_began_counts() {
        let rising = "rate = 1000, ramps = [{ at = '0s', to = 3000, over = '2s' }]";
        for (arrival, due) in [("rate = 1000", 2_000_u64), (rising, 4_000)] {
            let profile = Profile::parse("test", &PAGES.replace("rate = 1000", arrival)).unwrap();
            let mut actions = actions(&profile, &World::ice_age().without_mechanics(), 2 * SECOND, None);
            actions.write_off(5 * SECOND);
            let (_, results) = actions.finish().await;
            let missing = results.errors["not_begun"];
            assert!(missing.abs_diff(due) < due / 7, "{due} were due: {missing}");
            assert_eq!([results.due, results.all.histogram().len(), results.not_begun.histogram().len()], [missing; 3]);
            assert!(results.all.ms(0.0) > 2_900.0, "each has waited until now, at least three seconds");
            assert!(results.late.ms(1.0) < 1.0, "it was not the generator that was late");
        }
    }

    #[tokio::test]
    async fn a_run_that_is_interrupted_begins_nothing_more() {
        // A stalled gateway, in case a player connects.
        let still = TcpListener::bind("127.0.0.1:0").unwrap();
        let (world, profile) = (World::ice_age().without_mechanics(), Profile::parse("test", PAGES).unwrap());
        let (terrain, group, end) = (TerrainMap::new(world.seed), &profile.groups[0], 2 * SECOND);
        let (nodes, rules) = (vec![still.local_addr().unwrap().to_string()], Arc::new(world.rules.clone()));
        let gateways = Gateways {
            nodes,
            dialer: Arc::default(),
            operator: String::new(),
            rules,
            terrain,
            timeout: Duration::ZERO,
        };
        let (done, completions) = mpsc::channel(BATCHES);
        let web = GatewayGroup::new(Through::Websocket, group, 0..10, Arc::new(gateways), done, Duration::ZERO);
        let actions = actions(&profile, &world, end, Some(web));
        // The signal came after two seconds, when all players were due, and now a storm would be due as well.
        let begin = Instant::now().checked_sub(5 * SECOND).unwrap();
        let mut run = Run { actions, completions, forwarders: JoinSet::new(), begin };
        let stop = pin!(std::future::pending());
        run.drain(Duration::ZERO, &mut Some(Interrupted::Int), stop).await.unwrap();
        let (_, results) = run.actions.finish().await;
        assert!(results.errors.is_empty() && results.storms.is_empty(), "{:?} {:?}", results.errors, results.storms);
        assert_eq!(results.held_up.histogram().len(), 10, "each of them has waited");
    }
}
