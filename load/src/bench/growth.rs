//! `bench-growth`: what players notice while all nodes are replaced. Three nodes join, and the founders leave.

use crate::bench::args::GrowthArgs;
use crate::bench::claims::{self, Claimants, PLAYERS, Until};
use crate::bench::open_loop::OpenLoop;
use crate::bench::wait_until;
use client::{Client, Event, Player, ReadOptions};
use generator::cluster::{Cluster, Shape, total};
use generator::common::stats::figure;
use generator::{Failure, NoAnswer, WrongAnswer, say};
use paxos::NodeId;
use placement::directory::Task;
use serde::Serialize;
use std::cell::Cell;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{sleep, timeout};
use wire::{DirectoryAnswer, DirectoryAsk, JobState, Level};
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

/// What one step took, and what players noticed of it.
#[derive(Debug, Serialize)]
struct Step {
    what: String,
    seconds: f64,
    /// Bytes of checkpoints that went from node to node, in millions.
    moved_mb: f64,
    claims: u64,
    p99_ms: f64,
    max_ms: f64,
}

impl Step {
    fn line(&self) -> String {
        let Self { what, seconds, moved_mb, claims, p99_ms, max_ms } = self;
        let speed = moved_mb / seconds;
        format!("{what:<22} {seconds:>8.1} {moved_mb:>9.0} {speed:>7.0} {claims:>9} {p99_ms:>9.1} {max_ms:>9.1}")
    }
}

/// Runs one step under the load, and measures it.
async fn step(
    client: &Client,
    load: &OpenLoop<'_>,
    what: &str,
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<Step, Failure> {
    load.take_latency();
    let (begun, before) = (Instant::now(), total(client, |node| node.snapshot_bytes).await?);
    work.await?;
    let seconds = begun.elapsed().as_secs_f64();
    let moved_mb = figure(total(client, |node| node.snapshot_bytes).await?.saturating_sub(before)) / 1e6;
    let latency = load.take_latency();
    let (claims, p99_ms, max_ms) = (latency.histogram().len(), latency.ms(0.99), latency.ms(1.0));
    let step = Step { what: what.to_owned(), seconds, moved_mb, claims, p99_ms, max_ms };
    eprintln!("{}", step.line());
    Ok(step)
}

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

/// Starts an admin job, and waits until it is done.
pub(super) async fn job(client: &Client, task: Task) -> Result<(), Failure> {
    let DirectoryAnswer::Done(Some(id)) = client.directory(DirectoryAsk::Begin(task)).await? else {
        return Err(NoAnswer(format!("{task:?} is no job")).into());
    };
    wait_until(&format!("{task:?} is done"), STEP_TIMEOUT, async || {
        // The directory's shard moves too, and may be without a controller for a moment.
        let Ok(DirectoryAnswer::Jobs(jobs)) = client.directory(DirectoryAsk::Jobs).await else { return Ok(false) };
        let report = jobs.iter().find(|report| report.id == id);
        match report.map(|report| report.state) {
            Some(JobState::Failed) => Err(NoAnswer(format!("{task:?}: {report:?}")).into()),
            state => Ok(state == Some(JobState::Done)),
        }
    })
    .await
}

/// Grows a cluster from three nodes to six, lets the first three leave, and counts everybody's fields at the end.
pub async fn bench(args: &GrowthArgs) -> Result<(), Failure> {
    LocalSet::new().run_until(Box::pin(grow(args))).await
}

async fn grow(args: &GrowthArgs) -> Result<(), Failure> {
    let shape = Shape { nodes: FOUNDERS, shards: args.shards, ..Shape::default() };
    let (mut cluster, client, mut land) = Cluster::launch(args.common.data.clone(), shape).await?;
    let claimants = Claimants::new(PLAYERS);
    eprintln!("claiming {} fields", args.fields);
    let mut owned = claims::claim_fresh_land(&client, &mut land, &claimants, 32, 4_096, Until::Count(args.fields))
        .await?
        .all_claims;
    let highest = claims::claim_fresh_land(&client, &mut land, &claimants, 32, 4_096, Until::Time(TIME)).await?;
    owned += highest.all_claims;
    let rate = args.rate.unwrap_or(highest.per_s() / 2.0);
    land.leave_chunk();
    let watching = cluster.connect().await?;
    let stopping = Rc::new(Cell::new(false));
    let mut watchers = JoinSet::new();
    for nth in 0..args.watchers {
        let watcher = Watcher { player: watching.player(&format!("watcher{nth}"))?, field: land.next(1) };
        watchers.spawn_local(watcher.run(watching.clone(), Rc::clone(&stopping)));
    }
    land.leave_chunk();
    let load = OpenLoop::new(&client, rate, DEPTH);
    let steps = load.during(&mut land, 32, &claimants, Box::pin(change_all(&mut cluster, &client, &load))).await?;
    stopping.set(true);
    owned += load.answered();
    let mut seen = Vec::new();
    while let Some(times) = watchers.join_next().await {
        seen.extend(times??);
    }
    seen.sort_unstable();
    let latest = seen.last().copied().unwrap_or_default().as_secs_f64() * 1e3;
    let shards = client.shards().await?.shards;
    let counted: u64 = shards.iter().map(|shard| shard.fields).sum();
    if counted != owned {
        return Err(WrongAnswer(format!("{owned} fields were claimed, and {counted} have an owner")).into());
    }
    cluster.finish(client).await?;
    if args.common.json {
        let watched = serde_json::json!({ "watchers": args.watchers, "changes": seen.len(), "latest_ms": latest });
        let report = serde_json::json!({
            "shards": args.shards, "fields": owned, "rate": rate, "watched": watched, "steps": steps
        });
        say!("{report}");
        return Ok(());
    }
    say!("{} shards, {rate:.0} claims a second; all {owned} fields have their owners at the end", args.shards);
    let changes = seen.len();
    say!("{} watchers saw each of {changes} changes once, at the latest after {latest:.0} ms", args.watchers);
    say!("{:<22} {:>8} {:>9} {:>7} {:>9} {:>9} {:>9}", "", "seconds", "MB moved", "MB/s", "claims", "p99 ms", "max ms");
    for step in &steps {
        say!("{}", step.line());
    }
    Ok(())
}

/// All steps, one after the other.
async fn change_all(cluster: &mut Cluster, client: &Client, load: &OpenLoop<'_>) -> Result<Vec<Step>, Failure> {
    let idle = async || {
        sleep(TIME).await;
        Ok(())
    };
    let join = async {
        for _ in 0..FOUNDERS {
            let node = cluster.add_node()?;
            let command = cluster.node_command(node);
            cluster.start_node(node, command)?;
        }
        wait_until("the directory lists the new nodes", STEP_TIMEOUT, async || {
            let plan = client.directory(DirectoryAsk::Plan).await;
            Ok(matches!(plan, Ok(DirectoryAnswer::Plan(plan)) if plan.effects.len() == 2 * FOUNDERS as usize))
        })
        .await
    };
    let mut steps = vec![step(client, load, "before", idle()).await?];
    steps.push(step(client, load, "three nodes join", join).await?);
    steps.push(step(client, load, "and get their share", job(client, Task::Rebalance)).await?);
    for node in (1..=FOUNDERS).map(NodeId) {
        steps.push(step(client, load, &format!("{node} leaves"), job(client, Task::Remove(node))).await?);
    }
    steps.push(step(client, load, "afterwards", idle()).await?);
    Ok(steps)
}
