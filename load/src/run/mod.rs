//! A run: the players of a profile against a cluster.
//!
//! One task owns everything: whose turn is next, which actions are in flight, and what their answers are checked against. Each of the SDK's
//! clients has a task of its own, and shares nothing with this one but its pipeline.

mod alarm;
pub mod distribution;
mod ending;
pub mod faults;
mod flights;
pub mod results;
mod scraper;
pub mod servers;
pub mod spent;
mod tally;

use crate::common::grouped;
use crate::crowd::arrivals::Arrivals;
use crate::crowd::dice::Purpose;
use crate::crowd::{Crowd, Habits, Part};
use crate::profile::{FaultDeed, Group, Profile};
use crate::show::{Look, Show};
use crate::truth::{Histories, Receipts};
use crate::web::{Gateways, Web};
use crate::{Failure, Interrupted, Usage, WrongAnswer};
use alarm::Alarm;
use client::{Client, Completion};
use distribution::Distribution;
use faults::Faults;
use flights::Flights;
use harness::procfs;
use paxos::NodeId;
use results::{GroupResults, Shown};
use scraper::{BoundaryScrapes, Scraper};
use servers::Server;
use spent::Seen;
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The most actions in flight in an open loop, over all connections together; a player that finds no room begins late.
const OPEN_IN_FLIGHT: usize = 1 << 15;
/// The time between two updates of the display and the nodes' figures.
const SECOND: Duration = Duration::from_secs(1);
/// The number of batches of completions that may wait for the run.
const BATCHES: usize = 64;
/// If more than 1 of 100 actions begin later than this, the generator measures its own delay as well as the cluster,
const LATE: Duration = Duration::from_millis(5);
/// unless 1 of 100 answers takes more than this many times as long anyway.
const DROWNED: f64 = 4.0;
/// The same is true if the generator is behind at the end of more than this fraction of its seconds. (Once is an accident.)
const BEHIND: f64 = 0.1;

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
    show: &mut Show,
    stop: impl Future<Output = Interrupted>,
) -> Result<Shown, Failure> {
    let mut stop = pin!(stop);
    let mut faults = Faults::new(&plan.profile.faults, servers)?;
    let Ready { crowd, arrivals, bytes_per_player } = tokio::select! {
        biased;
        signal = stop.as_mut() => return Err(signal.into()),
        ready = prepare(plan, clients, show) => ready?,
    };
    let gateways = gateways(plan, &clients[0], servers).map(Arc::new);
    let mut run = Run::new(plan, clients, crowd, arrivals, gateways.as_ref());
    let mut measured = run.measure(clients, servers, &mut faults, show, stop.as_mut()).await?;
    show.event("waiting for the last answers");
    run.drain(plan.profile.run.timeout.0 + SECOND, &mut measured.interrupted, stop.as_mut()).await?;
    match faults.undo() {
        Ok(down) => down.iter().for_each(|node| {
            show.event(&format!("{node} is still down: `icefarm node --config` on its node.toml starts it"));
        }),
        Err(failure) => show.event(&failure.to_string()),
    }
    let (mut verified, mut wallets, mut unchecked) = (0, 0, None);
    if measured.interrupted.is_none() {
        show.event("looking again at what was claimed");
        tokio::select! {
            biased;
            signal = stop.as_mut() => measured.interrupted = Some(signal),
            checked = check(&mut run, &clients[0], show) => match checked {
                Ok(checked) => (verified, wallets) = checked,
                Err(failure) if failure.is::<WrongAnswer>() => return Err(failure),
                // What was measured is worth a report all the same.
                Err(failure) => unchecked = Some(failure.to_string()),
            },
        }
    }
    let ordered = run.flights.check_order();
    let servers = measured.figures.spent(measured.seen).await;
    let (crowd, results) = run.flights.finish().await;
    for sentence in &results.sentences {
        show.event(&format!("WRONG ANSWER: {sentence}"));
    }
    let late_ms = results.late.ms(0.99);
    measured.saturated |= late_ms > LATE.as_secs_f64() * 1e3 && late_ms > results.all.ms(0.99) / DROWNED;
    Ok(Shown {
        retries: measured.retries,
        results,
        verified,
        unchecked,
        ordered,
        wallets,
        time: measured.time,
        servers: servers.map(|spent| spent.shared_by(plan.part.of)),
        client_cpu_s: measured.client_cpu_s,
        faults: measured.faults,
        interrupted: measured.interrupted,
        began: measured.began,
        saturated: measured.saturated,
        steps: Distribution::counting(crowd.measured_steps()),
        bytes_per_player,
    })
}

/// Players who can begin.
struct Ready {
    crowd: Crowd,
    arrivals: Vec<Arrivals>,
    /// The generator's memory for each of them.
    bytes_per_player: u64,
}

/// Has the players enter and settle, and waits for the moment when they begin.
async fn prepare(plan: &Plan, clients: &[Client], show: &mut Show) -> Result<Ready, Failure> {
    let before = procfs::memory_bytes(std::process::id(), "VmRSS")?;
    let (mut crowd, arrivals) = muster(plan, &clients[0])?;
    let used = procfs::memory_bytes(std::process::id(), "VmRSS")?.saturating_sub(before);
    let bytes_per_player = used / u64::from(crowd.count()).max(1);
    crowd.enter(clients, plan).await?;
    let settled = plan.profile.players.settled;
    if settled > 0 {
        show.event(&format!("{} players settle on {settled} fields each", grouped(crowd.count().into())));
        crowd.settle(&clients[0], settled, room(&plan.profile)).await?;
    }
    if let Some(start_at) = plan.start_at {
        let late =
            |_| Usage("the moment in --start-at passed before the players were ready: choose a later one".to_owned());
        let pause = start_at.duration_since(SystemTime::now()).map_err(late)?;
        show.event(&format!("ready, {:.0} s before the players begin", pause.as_secs_f64()));
        tokio::time::sleep(pause).await;
    }
    Ok(Ready { crowd, arrivals, bytes_per_player })
}

/// Checks in the end whether the cluster knows what players were told. Returns how many fields were read again, and how many players'
/// acorns were counted.
async fn check(run: &mut Run, client: &Client, show: &mut Show) -> Result<(usize, usize), Failure> {
    let verified = run.look_again(client).await?;
    let wallets = run.count_acorns(client).await.unwrap_or_else(|failure| {
        show.event(&format!("the players' acorns were not counted: {failure}"));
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

/// What players need who come through gateways; `None` if there are none.
fn gateways(plan: &Plan, client: &Client, servers: &[Server]) -> Option<Gateways> {
    plan.profile.groups.iter().any(|group| group.through.is_some()).then(|| Gateways {
        nodes: servers.iter().map(|server| server.http.clone()).collect(),
        operator: plan.token.clone(),
        rules: client.rules(),
        terrain: *client.terrain(),
        patience: plan.profile.run.timeout.0,
    })
}

struct Run {
    flights: Flights,
    completions: mpsc::Receiver<Vec<Completion>>,
    /// The tasks that forward completions to the run.
    lanes: JoinSet<()>,
    begin: Instant,
    warm_up: Duration,
    end: Duration,
}

/// The results of `Run::measure`.
struct Measured {
    /// When the players began.
    began: SystemTime,
    time: Duration,
    figures: BoundaryScrapes,
    seen: Seen,
    client_cpu_s: f64,
    retries: u64,
    faults: Vec<(Duration, FaultDeed, NodeId)>,
    interrupted: Option<Interrupted>,
    saturated: bool,
}

/// The players, and when those of each group act.
fn muster(plan: &Plan, client: &Client) -> Result<(Crowd, Vec<Arrivals>), Failure> {
    let profile = &plan.profile;
    let crowd = Crowd::new(profile, plan.seed, plan.part, client.terrain(), &client.rules()).map_err(Usage)?;
    // The players of two generators must not act at the same moments.
    let seed = Purpose::Pace.seed(plan.seed.wrapping_add(u64::from(plan.part.nth) << 32));
    let arrivals = profile.groups.iter().zip(crowd.groups()).map(|(group, Habits { players, join, .. })| {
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
    Ok((crowd, arrivals))
}

impl Run {
    fn new(
        plan: &Plan,
        clients: &[Client],
        crowd: Crowd,
        arrivals: Vec<Arrivals>,
        gateways: Option<&Arc<Gateways>>,
    ) -> Self {
        let profile = &plan.profile;
        let room = room(profile).min(crowd.count() as usize);
        let histories = Histories::new(crowd.contested());
        let warm_up = profile.run.warm_up.0;
        let end = warm_up + profile.run.duration.0;
        let (done, completions) = mpsc::channel(BATCHES);
        let mut lanes = JoinSet::new();
        let mut submitters = Vec::new();
        for client in clients {
            let (submitter, mut lane) = client.pipeline(room);
            submitters.push(submitter);
            let done = done.clone();
            lanes.spawn(async move {
                loop {
                    let mut batch = Vec::new();
                    lane.recv_many(&mut batch).await;
                    if done.send(batch).await.is_err() {
                        return;
                    }
                }
            });
        }
        let names = profile.groups.iter().filter(|group| !group.name.is_empty()).map(|group| &group.name);
        let counted = names.zip(crowd.groups());
        let groups = counted.map(|(name, Habits { players, .. })| GroupResults::new(name, players.end - players.start));
        let groups = groups.collect();
        // One more for the players who come through gateways.
        let receipts = Receipts::new(clients.len() + 1);
        let web = |(group, habits): (&Group, &Habits)| {
            Some(Web::new(group.through?, group, habits.players.clone(), gateways?.clone(), done.clone(), warm_up))
        };
        let webs = profile.groups.iter().zip(crowd.groups()).map(web).collect();
        let flights = Flights::new(crowd, arrivals, receipts, histories, submitters, room, groups)
            .through(webs)
            .measuring(warm_up, end, profile.run.timeout.0);
        Self { flights, completions, lanes, begin: Instant::now(), warm_up, end }
    }

    fn now(&self) -> Duration {
        self.begin.elapsed()
    }

    /// Runs the warm-up and then the measured time.
    async fn measure<S: Future<Output = Interrupted>>(
        &mut self,
        clients: &[Client],
        servers: &[Server],
        faults: &mut Faults,
        show: &mut Show,
        mut stop: Pin<&mut S>,
    ) -> Result<Measured, Failure> {
        let alarm = Alarm::new()?;
        let mut scraper = Scraper::new(servers).await;
        let overloads = || clients.iter().map(Client::overloads).sum::<u64>();
        let own_cpu = || procfs::cpu_seconds(std::process::id());
        let (mut figures, mut before) = (BoundaryScrapes::default(), None);
        let mut happened = Vec::new();
        let (mut interrupted, mut behind) = (None, 0_u32);
        self.begin = Instant::now();
        let began = SystemTime::now();
        let mut next_second = SECOND;
        while self.now() < self.end && interrupted.is_none() {
            let now = self.now();
            if before.is_none() && now >= self.warm_up {
                figures.scrape(servers);
                before = Some((own_cpu()?, overloads()));
            }
            if now >= next_second {
                next_second += SECOND;
                behind += u32::from(self.flights.is_behind(now, LATE));
                self.end_second(now, servers, &scraper, show);
                scraper.scrape();
            }
            let since = now.saturating_sub(self.warm_up);
            for (deed, node) in if now >= self.warm_up { faults.due(since)? } else { Vec::new() } {
                show.event(&format!("{} {node}", deed.word()));
                happened.push((since, deed, node));
            }
            self.flights.begin_due(now).await?;
            let fault = faults.next().map(|at| self.warm_up + at);
            let warm = before.is_none().then_some(self.warm_up);
            let wake = [self.flights.wake(), fault, warm].into_iter().flatten();
            let wake = wake.fold(next_second.min(self.end), Duration::min);
            let pause = wake.saturating_sub(self.now());
            tokio::select! {
                biased;
                batch = self.completions.recv() => self.hear(batch).await?,
                () = scraper.scraped() => {}
                signal = &mut stop => interrupted = Some(signal),
                rung = alarm.after(pause) => rung?,
            }
            while let Ok(batch) = self.completions.try_recv() {
                self.hear(Some(batch)).await?;
            }
        }
        // Answers that come after the end do not count for the throughput, so neither does the time.
        let ended = self.now().min(self.end);
        self.flights.ends(ended);
        while next_second <= ended {
            next_second += SECOND;
            self.end_second(ended, servers, &scraper, show);
        }
        figures.scrape(servers);
        let (cpu, refused) = before.unwrap_or((own_cpu()?, overloads()));
        Ok(Measured {
            began,
            time: ended.saturating_sub(self.warm_up),
            figures,
            seen: scraper.finish(),
            client_cpu_s: own_cpu()? - cpu,
            retries: overloads() - refused,
            faults: happened,
            interrupted,
            saturated: behind > 1 && f64::from(behind) > BEHIND * ended.as_secs_f64(),
        })
    }

    /// Ends a second, and shows it.
    fn end_second(&mut self, now: Duration, servers: &[Server], scraper: &Scraper, show: &mut Show) {
        self.flights.tick(now);
        let results = self.flights.results();
        let second = results.seconds.last().expect("it ended just now");
        show.second(&Look {
            second,
            results,
            warm: Duration::from_secs(second.nth.into()) >= self.warm_up,
            servers,
            figures: scraper.latest(),
            doing: self.flights.doing(),
            players: self.flights.crowd().count(),
        });
    }

    async fn hear(&mut self, batch: Option<Vec<Completion>>) -> Result<(), Failure> {
        let now = self.now();
        self.flights.hear(batch.unwrap_or_default(), now).await
    }

    /// Waits for the actions still in flight, and for those that were due and could not begin yet. What is not answered within `patience`
    /// counts as an error. Once the run is `interrupted`, nothing more begins.
    async fn drain<S: Future<Output = Interrupted>>(
        &mut self,
        patience: Duration,
        interrupted: &mut Option<Interrupted>,
        mut stop: Pin<&mut S>,
    ) -> Result<(), Failure> {
        let patience = tokio::time::sleep(patience);
        let mut patience = pin!(patience);
        loop {
            match interrupted {
                None => self.flights.begin_due(self.now()).await?,
                Some(_) => self.flights.leave_due(self.now()),
            }
            if self.flights.in_flight() == 0 {
                break;
            }
            tokio::select! {
                batch = self.completions.recv() => self.hear(batch).await?,
                () = &mut patience => break,
                signal = &mut stop, if interrupted.is_none() => *interrupted = Some(signal),
            }
        }
        self.flights.write_off(self.now());
        self.lanes.abort_all();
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
    fn flights(profile: &Profile, world: &World, end: Duration) -> Flights {
        let terrain = TerrainMap::new(world.seed);
        let crowd = Crowd::new(profile, 7, Part { nth: 0, of: 1 }, &terrain, &world.rules).unwrap();
        let arrivals = vec![Arrivals::open(profile.groups[0].curve().unwrap(), 0..10, None, 7, Duration::ZERO)];
        let (receipts, histories) = (Receipts::new(1), Histories::new(&[]));
        Flights::new(crowd, arrivals, receipts, histories, Vec::new(), 10, Vec::new()).measuring(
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
            let mut flights = flights(&profile, &World::ice_age(), 2 * SECOND);
            flights.write_off(5 * SECOND);
            let (_, results) = flights.finish().await;
            let missing = results.errors["not_begun"];
            assert!(missing.abs_diff(due) < due / 7, "{due} were due: {missing}");
            assert_eq!([results.due, results.all.histogram().len(), results.not_begun.histogram().len()], [missing; 3]);
            assert!(results.all.ms(0.0) > 2_900.0, "each has waited until now, at least three seconds");
            assert!(results.late.ms(1.0) < 1.0, "it was not the generator that was late");
        }
    }

    #[tokio::test]
    async fn a_run_that_is_interrupted_begins_nothing_more() {
        // A gateway that stands still, in case somebody comes.
        let still = TcpListener::bind("127.0.0.1:0").unwrap();
        let (world, profile) = (World::ice_age(), Profile::parse("test", PAGES).unwrap());
        let (terrain, group, end) = (TerrainMap::new(world.seed), &profile.groups[0], 2 * SECOND);
        let flights = flights(&profile, &world, end);
        let (nodes, rules) = (vec![still.local_addr().unwrap().to_string()], Arc::new(world.rules));
        let gateways = Gateways { nodes, operator: String::new(), rules, terrain, patience: Duration::ZERO };
        let (done, completions) = mpsc::channel(BATCHES);
        let web = Web::new(Through::Websocket, group, 0..10, Arc::new(gateways), done, Duration::ZERO);
        let flights = flights.through(vec![Some(web)]);
        // The signal came after two seconds, when all players were due, and now a storm would be due as well.
        let begin = Instant::now().checked_sub(5 * SECOND).unwrap();
        let mut run = Run { flights, completions, lanes: JoinSet::new(), begin, warm_up: Duration::ZERO, end };
        let stop = pin!(std::future::pending());
        run.drain(Duration::ZERO, &mut Some(Interrupted::Int), stop).await.unwrap();
        let (_, results) = run.flights.finish().await;
        assert!(results.errors.is_empty() && results.storms.is_empty(), "{:?} {:?}", results.errors, results.storms);
        assert_eq!(results.held_up.histogram().len(), 10, "each of them has waited");
    }
}
