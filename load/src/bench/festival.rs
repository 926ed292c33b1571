//! `bench festival`: a few dozen chunks suddenly get half of all commands, and no operator steps in.
//!
//! The commands are harvests of land that nobody owns. A shard's log decides each, and none causes a payment or a report in another shard.

use super::args::Common;
use super::drive::{Claimants, IN_FLIGHT};
use super::report::{Figures, figures};
use super::testbed::Testbed;
use clap::{Args, value_parser};
use client::{Client, Job, NodeState, NodeStatus};
use generator::cluster::Shape;
use generator::common::stats::figure;
use generator::{Failure, NoAnswer};
use harness::TempDir;
use paxos::NodeId;
use placement::ShardId;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, interval, sleep};
use world::{Command, FieldId};

const ORDINARY_CHUNKS: usize = 4_096;
const PLAYERS: u32 = 1_000;
const STEPS_PER_SECOND: u32 = 10;
/// Each line of progress, and each ratio, covers this time.
const PERIOD_SECONDS: u32 = 15;
const PERIODS_PER_MINUTE: u32 = 60 / PERIOD_SECONDS;
const LEADER_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Shards merge after ten quiet minutes.
const MERGE_TIMEOUT: Duration = Duration::from_mins(30);

#[derive(Debug, Args)]
pub struct FestivalArgs {
    #[command(flatten)]
    common: Common,
    /// Nodes; each shard has three voters
    #[arg(long, value_name = "N", default_value_t = 12, value_parser = value_parser!(u32).range(3..=64))]
    nodes: u32,
    /// Shards at the start, a power of two
    #[arg(long, value_name = "N", default_value_t = 64)]
    shards: u32,
    /// Commands a second all over the world; the festival adds as many, and an eighth is left afterwards
    #[arg(long, value_name = "N", default_value_t = 320, value_parser = value_parser!(u32).range(80..=100_000))]
    rate: u32,
    /// The chunks of the festival
    #[arg(long, value_name = "N", default_value_t = 36, value_parser = value_parser!(u16).range(1..))]
    chunks: u16,
    /// The policy's limit for a shard's commands a second
    #[arg(long, value_name = "N", default_value_t = 20)]
    split_above_per_s: u32,
    /// Minutes of ordinary play before the festival
    #[arg(long, value_name = "N", default_value_t = 1)]
    minutes_before: u16,
    /// Minutes of the festival; 0 measures only its onset
    #[arg(long, value_name = "N", default_value_t = 7)]
    minutes: u16,
    /// End with the festival, instead of waiting a quarter of an hour for the added shards to merge
    #[arg(long)]
    skip_merges: bool,
}

pub async fn bench(args: &FestivalArgs) -> Result<(), Failure> {
    eprintln!("starting {} nodes with {} shards", args.nodes, args.shards);
    let shape = Shape { nodes: args.nodes, shards: args.shards, ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;

    let folder = TempDir::new("policy")?;
    let policy =
        folder.write("policy.toml", format!("[[policies]]\nsplit_above_per_s = {}\n", args.split_above_per_s))?;
    bed.cluster.run(&["admin", "policy", "apply", &policy.to_string_lossy()])?;
    if let Some(gateway) = bed.node_gateways().await?.first() {
        eprintln!("watch the heat at http://{}/console", gateway.http);
    }

    let one_field_each = |chunks| (0..chunks).map(|_| bed.land.borrow_mut().next(1)).collect();
    let load = Load {
        everywhere: Place { fields: one_field_each(ORDINARY_CHUNKS), per_s: Cell::new(args.rate) },
        festival: Place { fields: one_field_each(args.chunks.into()), per_s: Cell::new(0) },
        answered: Cell::new(0),
        failed: Cell::new(0),
    };
    let report = tokio::select! {
        report = observe(args, &bed.client, &load) => report?,
        failure = load.send(&bed.client) => return Err(failure),
    };

    bed.discard().await?;
    args.common.print(&report)
}

/// Takes the load through its phases.
async fn observe(args: &FestivalArgs, client: &Client, load: &Load) -> Result<Figures, Failure> {
    let mut watch = Watch::new(client);
    for _ in 0..u32::from(args.minutes_before) * PERIODS_PER_MINUTE {
        watch.period("before").await?;
    }

    // Leaders may have moved while the new cluster came to rest.
    let mut watch = Watch::new(client);
    watch.note_shards().await?;
    load.festival.per_s.set(args.rate);
    let mut ratios = vec![watch.period("festival").await?];
    for _ in 1..u32::from(args.minutes) * PERIODS_PER_MINUTE {
        ratios.push(watch.period("festival").await?);
    }
    // A merge hands leaders over too, so these are counted now.
    let handovers = watch.handovers();
    let returns_to_a_former_leader = watch.returns();

    load.festival.per_s.set(0);
    load.everywhere.per_s.set(args.rate / 8);
    let deadline = Instant::now() + MERGE_TIMEOUT;
    while !args.skip_merges && watch.shards > args.shards as usize && Instant::now() < deadline {
        watch.period("quiet").await?;
    }

    let after_five_minutes = ratios.get(5 * PERIODS_PER_MINUTE as usize);
    Ok(figures!(
        nodes = args.nodes,
        busiest_over_mean = figures!(onset = ratios.first(), after_five_minutes, end = ratios.last()),
        shards = figures!(start = args.shards, most = watch.most_shards, end = watch.shards),
        handovers,
        returns_to_a_former_leader,
        commands = load.answered.get(),
        failed_commands = load.failed.get(),
    ))
}

/// Fields that get commands in turn.
struct Place {
    fields: Vec<FieldId>,
    per_s: Cell<u32>,
}

struct Load {
    everywhere: Place,
    festival: Place,
    answered: Cell<u64>,
    failed: Cell<u64>,
}

impl Load {
    /// Sends commands until the client takes no more. Unlike in the loops of `drive`, a command that fails is only counted.
    async fn send(&self, client: &Client) -> Failure {
        let (submitter, mut completions) = client.pipeline(IN_FLIGHT);
        let players = Claimants::new(PLAYERS);

        let submit = async |place: &Place| {
            let mut steps = interval(Duration::from_secs(1) / STEPS_PER_SECOND);
            let mut fields = place.fields.iter().cycle().enumerate();
            loop {
                steps.tick().await;
                let due = fields.by_ref().take((place.per_s.get() / STEPS_PER_SECOND) as usize);
                let jobs = due.map(|(nth, &field)| (Job::Do(players.nth(nth), Command::Harvest { field }), 0));
                if let Err(error) = submitter.submit_all(jobs).await {
                    return Failure::from(error);
                }
            }
        };
        let count = async {
            loop {
                let counter = if completions.recv().await.result.is_ok() { &self.answered } else { &self.failed };
                counter.set(counter.get() + 1);
            }
        };

        tokio::select! {
            failure = submit(&self.everywhere) => failure,
            failure = submit(&self.festival) => failure,
            never = count => never,
        }
    }
}

/// What the nodes have reported since some moment.
struct Watch<'a> {
    client: &'a Client,
    began: Instant,
    /// The leaders that each shard has had, in order. A leader that lasts for less than a poll may be missing.
    leaders: BTreeMap<ShardId, Vec<NodeId>>,
    shards: usize,
    most_shards: usize,
}

impl<'a> Watch<'a> {
    fn new(client: &'a Client) -> Self {
        Self { client, began: Instant::now(), leaders: BTreeMap::new(), shards: 0, most_shards: 0 }
    }

    /// Watches for one period, and prints a line. Returns the commands of the busiest node over those of the mean.
    async fn period(&mut self, phase: &str) -> Result<f64, Failure> {
        let start = Instant::now();
        let before = self.commands().await?;
        while start.elapsed() < Duration::from_secs(PERIOD_SECONDS.into()) {
            sleep(LEADER_POLL_INTERVAL).await;
            self.note_shards().await?;
        }

        let after = self.commands().await?;
        let commands = after.iter().zip(&before).map(|(after, before)| after.saturating_sub(*before));
        let total = figure(commands.clone().sum());
        let ratio = figure(commands.max().unwrap_or(0) * after.len() as u64) / total;

        let seconds = self.began.elapsed().as_secs();
        eprintln!(
            "{phase:<8} {:>2}:{:02}  {:>5.0} commands a second, busiest node {ratio:.2} times the mean, {} shards, {} handovers",
            seconds / 60,
            seconds % 60,
            total / start.elapsed().as_secs_f64(),
            self.shards,
            self.handovers(),
        );
        Ok(ratio)
    }

    /// How many commands each node has answered.
    async fn commands(&self) -> Result<Vec<u64>, Failure> {
        let count = |node: NodeStatus| match node.state {
            NodeState::Up(report) => Ok(report.figures.commands),
            NodeState::Down(why) => Err(NoAnswer(format!("{} is down: {why}", node.entry.id)).into()),
        };
        self.client.nodes().await?.into_iter().map(count).collect()
    }

    async fn note_shards(&mut self) -> Result<(), Failure> {
        let shards = self.client.shards().await?.shards;
        self.shards = shards.len();
        self.most_shards = self.most_shards.max(self.shards);

        for status in shards {
            let Some(leader) = status.leader else { continue };
            let leaders = self.leaders.entry(status.shard).or_default();
            if leaders.last() != Some(&leader) {
                leaders.push(leader);
            }
        }
        Ok(())
    }

    fn handovers(&self) -> usize {
        self.leaders.values().map(|leaders| leaders.len() - 1).sum()
    }

    /// The handovers to a node that had led the shard before.
    fn returns(&self) -> usize {
        let of_shard =
            |leaders: &Vec<NodeId>| (0..leaders.len()).filter(|&at| leaders[..at].contains(&leaders[at])).count();
        self.leaders.values().map(of_shard).sum()
    }
}
