//! `bench memory-limit`: one node stores more documents than it has memory, serves them after a crash, and then registers players until
//! it refuses them.

use super::args::Common;
use super::report::figures;
use super::testbed::Testbed;
use clap::{Args, value_parser};
use client::{Job, ReadOptions};
use futures_util::future::try_join_all;
use generator::cluster::{Cluster, Shape};
use generator::population::rng::Rng;
use generator::run::servers;
use generator::{Failure, Missed, WrongAnswer, closed_loop};
use harness::procfs;
use paxos::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use world::document::Reader;
use world::{Change, Command, Edit, Json, PlayerName};

const NODE: NodeId = NodeId(1);
const COLLECTION: &str =
    "[[collections]]\nname = 'pack'\non = 'player'\nread = 'owner'\nwrite = 'owner'\nmax_bytes = 16384\n\n[rules]\n";
const DOCUMENT_BYTES: u32 = 16_000;
const DOCUMENTS_IN_FLIGHT: usize = 128;
/// The registrations between two looks at the metrics.
const WAVE: u32 = 10_000;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Args)]
pub struct MemoryLimitArgs {
    #[command(flatten)]
    common: Common,
    /// The node's `memory_limit_mib`
    #[arg(long, value_name = "MIB", default_value_t = 512, value_parser = value_parser!(u32).range(64..=65_536))]
    limit: u32,
    /// The size of all documents; each player has 16,000 random characters
    #[arg(long, value_name = "MIB", default_value_t = 5_120, value_parser = value_parser!(u32).range(..=1_000_000))]
    documents: u32,
    /// Run this in place of `icefarm`, such as a script that starts it in a control group
    #[arg(long, value_name = "PROGRAM")]
    program: Option<PathBuf>,
}

/// The node's anonymous memory, in bytes.
#[derive(Debug, Serialize)]
struct Phase {
    what: String,
    seconds: f64,
    peak: u64,
    /// At the end of the phase, as are the `kinds` of `icefarm_memory_bytes`.
    used: u64,
    kinds: BTreeMap<String, f64>,
}

struct Node {
    bed: Testbed,
    http: String,
}

pub async fn bench(args: &MemoryLimitArgs) -> Result<(), Failure> {
    let world_edit = Some(("[rules]\n", COLLECTION.to_owned()));
    let shape = Shape { nodes: 1, voters: 1, world_edit, program: args.program.clone(), ..Shape::default() };
    let mut cluster = Cluster::start(args.common.data.clone(), shape)?;
    cluster.restart_with(&format!("memory_limit_mib = {}\n", args.limit))?;
    let owners = u32::try_from((u64::from(args.documents) << 20).div_ceil(DOCUMENT_BYTES.into()))?;

    let mut node = Node::connect(cluster).await?;
    let mut phases = vec![node.measure(node.write_documents(owners)).await?];
    node = node.crash().await?;
    phases.push(node.measure(node.read_documents(owners)).await?);
    phases.push(node.measure(node.register_without_end(owners)).await?);
    node = node.crash().await?;
    phases.push(node.measure(node.read_documents(owners / 10)).await?);
    node.bed.discard().await?;

    args.common.print(&figures!(phases))?;
    match phases.iter().find(|phase| phase.peak >> 20 >= args.limit.into()) {
        Some(phase) => Err(Missed(format!("the node was above its limit: {}", phase.what)).into()),
        None => Ok(()),
    }
}

impl Node {
    async fn connect(cluster: Cluster) -> Result<Self, Failure> {
        let bed = Testbed::connect(cluster).await?;
        Ok(Self { http: bed.node_gateways().await?.swap_remove(0).http, bed })
    }

    async fn crash(mut self) -> Result<Self, Failure> {
        self.bed.client.close().await;
        self.bed.cluster.kill_all();
        eprintln!("memory-limit: restarted after a kill in {:.1?}", self.bed.cluster.up()?);
        Self::connect(self.bed.cluster).await
    }

    /// Samples the memory during `work`, which returns what it has done. Fails if the process ends.
    async fn measure(&self, work: impl Future<Output = Result<String, Failure>>) -> Result<Phase, Failure> {
        let (pid, begun) = (self.bed.cluster.pid(NODE)?, Instant::now());
        let used = || procfs::memory_bytes(pid, "RssAnon").map_err(|_| Missed("the node has died".to_owned()));
        let (mut work, mut peak) = (Box::pin(work), used()?);
        let mut samples = tokio::time::interval(SAMPLE_INTERVAL);
        let what = loop {
            tokio::select! {
                done = &mut work => break done?,
                _ = samples.tick() => peak = peak.max(used()?),
            }
        };

        let kinds = self.metric("icefarm_memory_bytes").await?;
        // Those buffers are allocated, but hardly resident.
        let resident = kinds.values().sum::<f64>() - kinds.get("quic_buffers").unwrap_or(&0.0);
        eprintln!("memory-limit: {what}; the kinds explain {:.0} % of the memory", 100.0 * resident / used()? as f64);
        Ok(Phase { what, seconds: begun.elapsed().as_secs_f64(), peak, used: used()?, kinds })
    }

    /// The values of a metric that has one label.
    async fn metric(&self, name: &str) -> Result<BTreeMap<String, f64>, Failure> {
        Ok(servers::by_label(&self.http, name).await?.into_iter().collect())
    }

    async fn register(&self, numbers: Range<u32>) -> Result<(), Failure> {
        let jobs = numbers.map(|nth| (Job::Do(name(nth), Command::Register), nth));
        closed_loop::run(&self.bed.client, 1_024, jobs, |_, _, _| Ok(())).await
    }

    async fn write_documents(&self, owners: u32) -> Result<String, Failure> {
        self.register(0..owners).await?;
        for_each_owner(owners, async |nth| {
            let change = Change::on(name(nth), Edit::write("pack".parse()?, Json::parse(&text(nth))?));
            self.bed.client.player(name(nth).as_str())?.edit(change).await?;
            Ok(())
        })
        .await?;
        Ok(format!("wrote {owners} documents"))
    }

    async fn read_documents(&self, owners: u32) -> Result<String, Failure> {
        for_each_owner(owners, async |nth| {
            let read =
                self.bed.client.document(name(nth), "pack".parse()?, Reader::Service, ReadOptions::strong()).await?;
            if read.document.and_then(|it| it.value).is_none_or(|value| value.as_str() != text(nth)) {
                return Err(WrongAnswer(format!("{} has lost its document", name(nth))).into());
            }
            Ok(())
        })
        .await?;
        Ok(format!("read {owners} documents"))
    }

    async fn register_without_end(&self, mut accounts: u32) -> Result<String, Failure> {
        let mut alert = None;
        let refusal = loop {
            if let Err(refusal) = self.register(accounts..accounts + WAVE).await {
                break refusal;
            }
            accounts += WAVE;
            if self.metric("icefarm_process_fault").await?.get("memory_high").is_some_and(|value| *value > 0.0) {
                alert.get_or_insert(accounts);
            }
        };

        eprintln!("memory-limit: {refusal}");
        match alert.filter(|_| refusal.to_string().contains("memory")) {
            Some(alert) => Ok(format!("alerted at {alert} accounts, refused at {accounts}")),
            None => {
                Err(Missed(format!("at {accounts} accounts, the alert or the refusal for memory is missing")).into())
            }
        }
    }
}

async fn for_each_owner(owners: u32, job: impl AsyncFn(u32) -> Result<(), Failure>) -> Result<(), Failure> {
    let lane = async |first: u32| {
        for nth in (first..owners).step_by(DOCUMENTS_IN_FLIGHT) {
            job(nth).await?;
        }
        Ok::<_, Failure>(())
    };
    try_join_all((0..).take(DOCUMENTS_IN_FLIGHT).map(lane)).await.map(drop)
}

fn name(nth: u32) -> PlayerName {
    format!("p{nth}").parse().expect("a letter and digits make a name")
}

/// A JSON string of random characters, none of which needs an escape.
fn text(nth: u32) -> String {
    let mut rng = Rng::new(0, nth, 0);
    let bytes = (0..DOCUMENT_BYTES / 8).flat_map(|_| rng.next_u64().to_le_bytes());
    let characters = bytes.map(|byte| b'#' + byte % 92).map(|byte| if byte == b'\\' { '!' } else { char::from(byte) });
    format!("\"{}\"", characters.collect::<String>())
}
