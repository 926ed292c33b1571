//! `bench-growth`: what players notice while all nodes are replaced. Three nodes join, and the founders leave.

use super::args::GrowthArgs;
use super::drive::{Claimants, Claims, OpenLoop, PLAYERS, Step, Until};
use super::report::figures;
use super::testbed::Testbed;
use client::{Client, Event, Player, ReadOptions};
use futures_util::FutureExt;
use generator::cluster::Shape;
use generator::wait::wait_until;
use generator::{Failure, WrongAnswer};
use paxos::NodeId;
use placement::directory::Task;
use std::cell::Cell;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use wire::{DirectoryAnswer, DirectoryAsk, Level};
use world::{CharacterId, Command, FieldId, Rect};

/// The nodes at the beginning. As many join, and then these leave.
const FOUNDERS: u32 = 3;
/// How long the highest rate is measured, and the load before and after the changes.
const TIME: Duration = Duration::from_secs(6);
/// How long one change may take.
const STEP_TIMEOUT: Duration = Duration::from_mins(10);
/// The most claims in flight.
const DEPTH: usize = 16_384;
/// The time between two changes that a watcher looks out for.
const CHANGE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a change may take to reach its watcher.
const WATCH_TIMEOUT: Duration = Duration::from_secs(30);

/// A player who claims and abandons one field again and again, and watches it meanwhile.
struct Watcher {
    player: Player,
    field: FieldId,
}

impl Watcher {
    /// Makes changes until `stopping`. Each of them must be reported once, before the next one is made. Returns how long each took to be seen.
    async fn run(self, client: Client, stopping: Rc<Cell<bool>>) -> Result<Vec<Duration>, Failure> {
        let (_, mut watch) = client.watch(Rect::new(self.field, 1, 1)?, ReadOptions::at(Level::Session)).await?;
        let (mut times, mut owned) = (Vec::new(), false);
        // The field is nobody's at the end, so that it does not count among those that were claimed.
        while owned || !stopping.get() {
            let done = if owned {
                self.player.submit(Command::Abandon { field: self.field }).await?
            } else {
                self.player.submit(Command::Claim { field: self.field, character: CharacterId(0) }).await?
            };
            let (made, version) = (Instant::now(), done.field()?.version);
            owned = !owned;
            let seen = timeout(WATCH_TIMEOUT, async {
                loop {
                    if let Event::Changed { field, .. } = watch.next().await? {
                        return Ok::<_, client::Error>(field);
                    }
                }
            });
            let seen = seen.await.map_err(|_| WrongAnswer(format!("{} was never seen to change", self.field)))??;
            if seen.version != version {
                let what = format!("{} changed to version {version}, and its watcher saw {seen:?}", self.field);
                return Err(WrongAnswer(what).into());
            }
            times.push(made.elapsed());
            sleep(CHANGE_INTERVAL).await;
        }
        Ok(times)
    }
}

/// Grows a cluster from three nodes to six, lets the first three leave, and counts everybody's fields at the end.
pub async fn bench(args: &GrowthArgs) -> Result<(), Failure> {
    let shape = Shape { nodes: FOUNDERS, shards: args.shards, ..Shape::default() };
    let mut bed = Testbed::start(args.common.data.clone(), shape).await?;
    bed.fill(args.fields).await?;
    let claims = bed.claims(Claimants::new(PLAYERS));
    let highest = claims.run(Until::Time(TIME)).await?;
    let rate = args.rate.unwrap_or(highest.per_s() / 2.0);

    bed.land.borrow_mut().leave_chunk();
    let watching = bed.cluster.connect().await?;
    let stopping = Rc::new(Cell::new(false));
    let mut watchers = JoinSet::new();
    for nth in 0..args.watchers {
        let field = bed.land.borrow_mut().next(1);
        let watcher = Watcher { player: watching.player(&format!("watcher{nth}"))?, field };
        watchers.spawn_local(watcher.run(watching.clone(), Rc::clone(&stopping)));
    }

    let claims = Claims { in_flight: DEPTH, ..claims };
    let load = claims.at(rate);
    let steps = load.during(change_all(&mut bed, &load)).await?;
    stopping.set(true);
    let mut seen = Vec::new();
    while let Some(times) = watchers.join_next().await {
        seen.extend(times??);
    }

    let fields = args.fields + highest.all_claims + load.answered();
    let counted: u64 = bed.client.shards().await?.shards.iter().map(|shard| shard.fields).sum();
    if counted != fields {
        return Err(WrongAnswer(format!("{fields} fields were claimed, and {counted} have an owner")).into());
    }
    bed.finish().await?;

    let latest_ms = seen.iter().max().map_or(0.0, |time| time.as_secs_f64() * 1e3);
    let watched = figures!(watchers = args.watchers, changes = seen.len(), latest_ms);
    args.common.print(&figures!(shards = args.shards, fields, rate, watched, steps))
}

/// All steps, one after the other.
async fn change_all(bed: &mut Testbed, load: &OpenLoop<'_>) -> Result<Vec<Step>, Failure> {
    let join = async {
        for _ in 0..FOUNDERS {
            let node = bed.cluster.add_node()?;
            let command = bed.cluster.node_command(node);
            bed.cluster.start_node(node, command)?;
        }
        wait_until("the directory lists the new nodes", STEP_TIMEOUT, async || {
            let plan = bed.client.directory(DirectoryAsk::Plan).await;
            Ok(matches!(plan, Ok(DirectoryAnswer::Plan(plan)) if plan.effects.len() == 2 * FOUNDERS as usize))
        })
        .await
    };
    let mut steps = vec![load.step("before", sleep(TIME).map(Ok)).await?];
    steps.push(load.step("three nodes join", join).await?);
    steps.push(load.step("and get their share", bed.job(Task::Rebalance)).await?);
    for node in (1..=FOUNDERS).map(NodeId) {
        steps.push(load.step(&format!("{node} leaves"), bed.job(Task::Remove(node))).await?);
    }
    steps.push(load.step("afterwards", sleep(TIME).map(Ok)).await?);
    Ok(steps)
}
