//! The list of benchmarks.

use super::{
    args, backup, calls, claims, crowd, events, failover, fanout, faults, festival, gateway, growth, lines, memory,
    memory_limit, partitions, paths, reads, rebuild, regions, rounds, sites, sizing, slice, slow_disk, sockets, split,
    timers, trades, viewers, workers,
};
use generator::Failure;
use generator::crowd::visit;

#[derive(Debug, clap::Subcommand)]
pub enum Benchmark {
    /// Durable claims per second, compared with the best that the machine could do
    Claims(args::BenchArgs),
    /// What a claim costs with more shards, more voters and more land that is owned
    Scale(args::ScaleArgs),
    /// What one slow disk, of a node that leads nothing, costs everybody
    SlowDisk(args::SlowDiskArgs),
    /// Strong reads under a lease compared with confirmed and eventual ones, and with an echo
    Reads(args::ReadsArgs),
    /// Purchases and trades between players, compared with claims
    Trades(args::TradesArgs),
    /// Claims, farming and reads over HTTP and WebSocket beside the SDK, and compared with another build
    Gateway(gateway::GatewayArgs),
    /// Players who do what the web page does: players for each core, memory, and how long they wait
    Crowd(crowd::CrowdArgs),
    /// The machines, disks and traffic for some number of players, from reports of `bench crowd --footprint --json`
    Sizing(sizing::SizingArgs),
    /// One scripted visit of a player of the crowd; prints the requests of each step as JSON
    Visit(visit::VisitArgs),
    /// People who watch busy land through one node's WebSocket: memory, CPU, bytes, and how late they see changes
    Viewers(args::ViewersArgs),
    /// Queries of a ranking that the world file declares, beside those of `land`, with a million players
    Rankings(events::rankings::RankingsArgs),
    /// How late a line of a channel reaches 1,000 followers, beside a change of a field
    Lines(lines::LinesArgs),
    /// A gateway's fan-out beside nats-server and nginx with Nchan: CPU for each delivery, memory for each socket, delay
    Fanout(fanout::FanoutArgs),
    /// Kill the node that leads most, and see when each of its shards serves claims again; or play through a --fault
    Failover(args::FailoverArgs),
    /// How soon a full world serves again after a clean stop, and after every node was killed
    Restart(args::RestartArgs),
    /// What a continuous backup costs, and the time and memory of a backup and a restore
    Backup(args::BackupArgs),
    /// How late events arrive, and what the history service and its queries cost
    Events(args::EventsArgs),
    /// The rounds of the history service and the archiver in five regions, with few and many shards
    Rounds(args::RoundsArgs),
    /// Move a large replica to another node under load
    Rebuild(args::RebuildArgs),
    /// Exchange all nodes under load: three join, and the first three leave
    Growth(args::GrowthArgs),
    /// Split a shard with much land or a long journal: how long claims wait, there and in another shard
    Split(split::SplitArgs),
    /// A few dozen chunks suddenly get half of all commands: how the cluster splits, balances and merges by itself
    Festival(festival::FestivalArgs),
    /// 50,000 signed-in players through several gateways and generators, while a node is killed
    Sockets(sockets::SocketsArgs),
    /// One node with little memory: ten times as many documents, a restart, and registrations until it refuses them
    MemoryLimit(memory_limit::MemoryLimitArgs),
    /// One node, one gateway and the history service at their shares of a large world, and the machines that it needs
    Slice(slice::SliceArgs),
    /// Players in every region of an emulated network: claims and reads, beside what the distances allow
    Regions(args::RegionsArgs),
    /// Newcomers settle at suggested sites: their tries, their neighbours, and their towns
    Sites(sites::SitesArgs),
    /// What a call adds to the time of the game server and of its change
    Calls(calls::CallsArgs),
    /// A million timers: their memory, how late one takes effect, and how a backlog drains beside a crowd
    Timers(timers::TimersArgs),
    /// Claim, plant, harvest and abandon the same land over and over: do disk and memory level off?
    Soak(args::SoakArgs),
    /// Fill a world and show the memory it takes
    Fill(args::FillArgs),
    /// Memory and CPU of a cluster that does nothing
    Idle(args::IdleArgs),
    /// What a node gains from more workers, measured in this process
    Workers(args::WorkersArgs),
    /// The hot pure paths alone: nanoseconds, and instructions compared with the committed ones
    Paths(args::PathsArgs),
    /// Hash, range and round-robin under the same cities: balance, fan-out, and moves when a node joins
    Partitions(args::PartitionsArgs),
}

impl Benchmark {
    /// Whether a signal must stop servers first. The other benchmarks end at once.
    pub fn has_cluster(&self) -> bool {
        !matches!(self, Self::Workers(_) | Self::Paths(_) | Self::Partitions(_) | Self::Sizing(_))
    }

    pub async fn run(self) -> Result<(), Failure> {
        // Players and viewers have a socket each, and are tasks that share this thread.
        generator::protocol::dialer::raise_open_file_limit();
        tokio::task::LocalSet::new().run_until(Box::pin(self.dispatch())).await
    }

    async fn dispatch(self) -> Result<(), Failure> {
        match self {
            Self::Claims(args) => claims::bench(&args).await,
            Self::Scale(args) => claims::scale(&args).await,
            Self::SlowDisk(args) => slow_disk::bench(&args).await,
            Self::Reads(args) => reads::bench(&args).await,
            Self::Trades(args) => trades::bench(&args).await,
            Self::Gateway(args) => gateway::bench(&args).await,
            Self::Crowd(args) => crowd::bench(&args).await,
            Self::Sizing(args) => sizing::run(&args),
            Self::Visit(args) => visit::run(&args).await,
            Self::Viewers(args) => viewers::bench(&args).await,
            Self::Rankings(args) => events::rankings::bench(&args).await,
            Self::Lines(args) => lines::bench(&args).await,
            Self::Fanout(args) => fanout::bench(&args).await,
            Self::Failover(args) if args.fault.is_empty() => failover::bench(&args).await,
            Self::Failover(args) => faults::bench(&args).await,
            Self::Restart(args) => failover::restart(&args).await,
            Self::Backup(args) => backup::bench(&args).await,
            Self::Events(args) => events::bench(&args).await,
            Self::Rounds(args) => rounds::bench(&args).await,
            Self::Rebuild(args) => rebuild::bench(&args).await,
            Self::Growth(args) => growth::bench(&args).await,
            Self::Split(args) => split::bench(&args).await,
            Self::Festival(args) => festival::bench(&args).await,
            Self::Sockets(args) => sockets::bench(&args).await,
            Self::MemoryLimit(args) => memory_limit::bench(&args).await,
            Self::Slice(args) => slice::bench(&args).await,
            Self::Regions(args) => regions::bench(&args).await,
            Self::Calls(args) => calls::bench(&args).await,
            Self::Timers(args) => timers::bench(&args).await,
            Self::Sites(args) => sites::bench(&args).await,
            Self::Soak(args) => memory::soak(&args).await,
            Self::Fill(args) => memory::fill(&args).await,
            Self::Idle(args) => memory::idle(&args).await,
            Self::Workers(args) => workers::bench(&args),
            Self::Paths(args) => paths::run(&args),
            Self::Partitions(args) => partitions::run(&args),
        }
    }
}
