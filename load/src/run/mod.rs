//! The event loop of a run: drives a profile's players against a cluster through warm-up, measurement and drain.
//!
//! One task owns everything: whose turn is next, which actions are in flight, and what their answers are checked against. Each of the SDK's
//! clients has a task of its own, and shares nothing with this one but its pipeline.

mod audit;
pub mod faults;
mod in_flight;
mod recorder;
pub mod results;
mod scraper;
pub mod server_usage;
pub mod servers;
mod setup;
pub mod sla_ranks;
pub mod slow_disk;
mod timer;

use crate::common::grouped;
use crate::common::stats::Distribution;
use crate::gateway_players::{GatewayGroup, Gateways};
use crate::population::arrivals::Arrivals;
use crate::population::rng::Purpose;
use crate::population::{Behaviour, Part, Population};
use crate::profile::{FaultKind, Group, Profile};
use crate::progress::{Progress, Snapshot};
use crate::verify::{Histories, Receipts};
use crate::{Failure, Interrupted, Usage, WrongAnswer};
use client::{Client, Completion};
use faults::Faults;
use harness::procfs;
use in_flight::InFlight;
use paxos::NodeId;
use results::{GroupResults, RunOutcome};
use scraper::{BoundaryScrapes, Scraper};
use server_usage::ProcessHistory;
use servers::Server;
use sla_ranks::SlaRanks;
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use timer::PreciseTimer;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The most actions in flight in an open loop, over all connections together; a player that finds no room begins late.
const OPEN_IN_FLIGHT: usize = 1 << 15;
/// The time between two updates of the display and the nodes' figures.
const SECOND: Duration = Duration::from_secs(1);
/// The number of batches of completions that may wait for the run.
const BATCHES: usize = 64;
/// The generator counts as saturated if the p99 of its own delay exceeds this,
const MAX_LATENESS: Duration = Duration::from_millis(5);
/// unless the p99 latency is more than this many times as long anyway.
const NEGLIGIBLE_RATIO: f64 = 4.0;
/// It also counts as saturated if it is behind at the end of more than this fraction of its seconds. A single second is noise.
const MAX_BEHIND_SHARE: f64 = 0.1;

/// The input of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// What the players do.
    pub profile: Profile,
    /// The seed of all random choices and of the players' names.
    pub seed: u64,
    /// Which of several generators this is.
    pub part: Part,
    /// A factor for the rates of all open loops.
    pub times: f64,
    /// The operator's token, which gives players theirs if they come through gateways.
    pub token: String,
    /// When the players begin, so that several generators do so together.
    pub start_at: Option<SystemTime>,
}

/// Plays `plan` on the cluster, with a connection for each of `clients`, until the run is over or `stop` completes. If that happens before
/// anything is measured, there is nothing to report.
pub async fn play(
    plan: &Plan,
    clients: &[Client],
    servers: &[Server],
    progress: &mut Progress,
    stop: impl Future<Output = Interrupted>,
) -> Result<RunOutcome, Failure> {
    let mut stop = pin!(stop);
    let mut faults = Faults::new(&plan.profile.faults, servers)?;
    let Ready { population, arrivals, bytes_per_player } = tokio::select! {
        biased;
        signal = stop.as_mut() => return Err(signal.into()),
        ready = prepare(plan, clients, progress) => ready?,
    };
    let gateways = gateways(plan, &clients[0], servers).map(Arc::new);
    let mut run = Run::new(plan, clients, population, arrivals, gateways.as_ref());
    let mut measured = run.measure(plan, clients, servers, &mut faults, progress, stop.as_mut()).await?;
    progress.event("waiting for the last answers");
    run.drain(plan.profile.run.timeout.0 + SECOND, &mut measured.interrupted, stop.as_mut()).await?;
    match faults.undo() {
        Ok(down) => down.iter().for_each(|node| {
            progress.event(&format!("{node} is still down: `icefarm node --config` on its node.toml starts it"));
        }),
        Err(failure) => progress.event(&failure.to_string()),
    }
    let (mut verified, mut wallets, mut unchecked) = (0, 0, None);
    if measured.interrupted.is_none() {
        progress.event("looking again at what was claimed");
        tokio::select! {
            biased;
            signal = stop.as_mut() => measured.interrupted = Some(signal),
            checked = check(&mut run, &clients[0], progress) => match checked {
                Ok(checked) => (verified, wallets) = checked,
                Err(failure) if failure.is::<WrongAnswer>() => return Err(failure),
                // What was measured is worth a report all the same.
                Err(failure) => unchecked = Some(failure.to_string()),
            },
        }
    }
    let ordered = run.actions.check_order();
    let servers = measured.metrics.usage(measured.processes_seen).await;
    let (population, results) = run.actions.finish().await;
    for description in &results.violations {
        progress.event(&format!("WRONG ANSWER: {description}"));
    }
    let late_ms = results.late.ms(0.99);
    measured.saturated |=
        late_ms > MAX_LATENESS.as_secs_f64() * 1e3 && late_ms > results.all.ms(0.99) / NEGLIGIBLE_RATIO;
    Ok(RunOutcome {
        retries: measured.retries,
        sla: measured.sla,
        results,
        verified,
        unchecked,
        ordered,
        wallets,
        time: measured.time,
        servers: servers.map(|usage| usage.shared_by(plan.part.of)),
        client_cpu_s: measured.client_cpu_s,
        faults: measured.faults,
        interrupted: measured.interrupted,
        began: measured.began,
        saturated: measured.saturated,
        steps: Distribution::counting(population.measured_steps()),
        bytes_per_player,
    })
}

/// The players, prepared for the run.
struct Ready {
    population: Population,
    arrivals: Vec<Arrivals>,
    /// The generator's memory for each of them.
    bytes_per_player: u64,
}

/// Has the players enter and settle, and waits for the moment when they begin.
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
    if let Some(start_at) = plan.start_at {
        let late =
            |_| Usage("the moment in --start-at passed before the players were ready: choose a later one".to_owned());
        let pause = start_at.duration_since(SystemTime::now()).map_err(late)?;
        progress.event(&format!("ready, {:.0} s before the players begin", pause.as_secs_f64()));
        tokio::time::sleep(pause).await;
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
        nodes: servers.iter().map(|server| server.http.clone()).collect(),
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
    warm_up: Duration,
    end: Duration,
}

/// The results of `Run::measure`.
struct Measured {
    /// When the players began.
    began: SystemTime,
    time: Duration,
    metrics: BoundaryScrapes,
    processes_seen: ProcessHistory,
    client_cpu_s: f64,
    retries: u64,
    sla: Option<SlaRanks>,
    faults: Vec<(Duration, FaultKind, NodeId)>,
    interrupted: Option<Interrupted>,
    saturated: bool,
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
        let histories = Histories::new(population.contested());
        let warm_up = profile.run.warm_up.0;
        let end = warm_up + profile.run.duration.0;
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
        let names = profile.groups.iter().filter(|group| !group.name.is_empty()).map(|group| &group.name);
        let sizes = population.groups().iter().map(|Behaviour { players, .. }| players.end - players.start);
        let groups = names.zip(sizes).map(|(name, size)| GroupResults::new(name, size)).collect();
        // One more for the players who come through gateways.
        let receipts = Receipts::new(clients.len() + 1);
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
        let actions = InFlight::new(population, arrivals, receipts, histories, submitters, room, groups)
            .through(gateway_groups)
            .measuring(warm_up, end, profile.run.timeout.0);
        Self { actions, completions, forwarders, begin: Instant::now(), warm_up, end }
    }

    fn now(&self) -> Duration {
        self.begin.elapsed()
    }

    /// Runs the warm-up and then the measured time.
    async fn measure<S: Future<Output = Interrupted>>(
        &mut self,
        plan: &Plan,
        clients: &[Client],
        servers: &[Server],
        faults: &mut Faults,
        progress: &mut Progress,
        mut stop: Pin<&mut S>,
    ) -> Result<Measured, Failure> {
        let timer = PreciseTimer::new()?;
        let mut scraper = Scraper::new(servers).await;
        let overloads = || clients.iter().map(Client::overloads).sum::<u64>();
        let own_cpu = || procfs::cpu_seconds(std::process::id());
        let ranks = || SlaRanks::of(plan.profile.reads.sla.as_ref(), clients);
        let (mut metrics, mut before) = (BoundaryScrapes::default(), None);
        let mut happened = Vec::new();
        let (mut interrupted, mut behind) = (None, 0_u32);
        self.begin = Instant::now();
        let began = SystemTime::now();
        let mut next_second = SECOND;
        while self.now() < self.end && interrupted.is_none() {
            let now = self.now();
            if before.is_none() && now >= self.warm_up {
                metrics.scrape(servers);
                before = Some((own_cpu()?, overloads(), ranks().await?));
            }
            if now >= next_second {
                next_second += SECOND;
                behind += u32::from(self.actions.is_behind(now, MAX_LATENESS));
                self.end_second(now, servers, &scraper, progress);
                scraper.scrape();
            }
            let since = now.saturating_sub(self.warm_up);
            for (kind, node) in if now >= self.warm_up { faults.due(since)? } else { Vec::new() } {
                progress.event(&format!("{} {node}", kind.word()));
                happened.push((since, kind, node));
            }
            self.actions.begin_due(now).await?;
            let fault = faults.next().map(|at| self.warm_up + at);
            let warm = before.is_none().then_some(self.warm_up);
            let wake = [self.actions.wake(), fault, warm].into_iter().flatten();
            let wake = wake.fold(next_second.min(self.end), Duration::min);
            let pause = wake.saturating_sub(self.now());
            tokio::select! {
                biased;
                batch = self.completions.recv() => self.on_completions(batch).await?,
                () = scraper.scraped() => {}
                signal = &mut stop => interrupted = Some(signal),
                fired = timer.after(pause) => fired?,
            }
            while let Ok(batch) = self.completions.try_recv() {
                self.on_completions(Some(batch)).await?;
            }
        }
        // Answers that come after the end do not count for the throughput, so neither does the time.
        let ended = self.now().min(self.end);
        self.actions.ends(ended);
        while next_second <= ended {
            next_second += SECOND;
            self.end_second(ended, servers, &scraper, progress);
        }
        metrics.scrape(servers);
        let (cpu, refused, warm_ranks) = before.unwrap_or((own_cpu()?, overloads(), ranks().await?));
        Ok(Measured {
            began,
            time: ended.saturating_sub(self.warm_up),
            metrics,
            processes_seen: scraper.finish(),
            client_cpu_s: own_cpu()? - cpu,
            retries: overloads() - refused,
            sla: ranks().await?.zip(warm_ranks).map(|(all, earlier)| all.since(&earlier)),
            faults: happened,
            interrupted,
            saturated: behind > 1 && f64::from(behind) > MAX_BEHIND_SHARE * ended.as_secs_f64(),
        })
    }

    /// Ends a second, and shows it.
    fn end_second(&mut self, now: Duration, servers: &[Server], scraper: &Scraper, progress: &mut Progress) {
        self.actions.tick(now);
        let results = self.actions.results();
        let second = results.seconds.last().expect("it ended just now");
        progress.second(&Snapshot {
            second,
            results,
            warm: Duration::from_secs(second.nth.into()) >= self.warm_up,
            servers,
            metrics: scraper.latest(),
            by_kind: self.actions.by_kind(),
            players: self.actions.population().count(),
        });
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::profile::Through;
    use std::net::TcpListener;
    use world::TerrainMap;
    use world::rules::World;

    const PAGES: &str = "about = ''
players = {}
groups = [{ name = 'pages', players = 10, through = 'websocket', storms = ['3s'], arrival = { rate = 1000 }, mix = { claim = 1 } }]";

    /// Ten players who ask for a thousand pages a second until `end`.
    fn actions(profile: &Profile, world: &World, end: Duration) -> InFlight {
        let terrain = TerrainMap::new(world.seed);
        let population = Population::new(profile, 7, Part { nth: 0, of: 1 }, &terrain, &world.rules).unwrap();
        let arrivals = vec![Arrivals::open(profile.groups[0].curve().unwrap(), 0..10, None, 7, Duration::ZERO)];
        let (receipts, histories) = (Receipts::new(1), Histories::new(&[]));
        InFlight::new(population, arrivals, receipts, histories, Vec::new(), 10, Vec::new()).measuring(
            Duration::ZERO,
            end,
            Duration::ZERO,
        )
    }

    #[tokio::test]
    async fn every_turn_that_was_due_and_never_began_counts() {
        let rising = "rate = 1000, ramps = [{ at = '0s', to = 3000, over = '2s' }]";
        for (arrival, due) in [("rate = 1000", 2_000_u64), (rising, 4_000)] {
            let profile = Profile::parse("test", &PAGES.replace("rate = 1000", arrival)).unwrap();
            let mut actions = actions(&profile, &World::ice_age().without_mechanics(), 2 * SECOND);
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
        let actions = actions(&profile, &world, end);
        let (nodes, rules) = (vec![still.local_addr().unwrap().to_string()], Arc::new(world.rules));
        let gateways = Gateways { nodes, operator: String::new(), rules, terrain, timeout: Duration::ZERO };
        let (done, completions) = mpsc::channel(BATCHES);
        let web = GatewayGroup::new(Through::Websocket, group, 0..10, Arc::new(gateways), done, Duration::ZERO);
        let actions = actions.through(vec![Some(web)]);
        // The signal came after two seconds, when all players were due, and now a storm would be due as well.
        let begin = Instant::now().checked_sub(5 * SECOND).unwrap();
        let mut run = Run { actions, completions, forwarders: JoinSet::new(), begin, warm_up: Duration::ZERO, end };
        let stop = pin!(std::future::pending());
        run.drain(Duration::ZERO, &mut Some(Interrupted::Int), stop).await.unwrap();
        let (_, results) = run.actions.finish().await;
        assert!(results.errors.is_empty() && results.storms.is_empty(), "{:?} {:?}", results.errors, results.storms);
        assert_eq!(results.held_up.histogram().len(), 10, "each of them has waited");
    }
}
