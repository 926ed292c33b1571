//! Three nodes and a standalone gateway, each in a network namespace of its own. This process reaches them all, whatever is cut.

use super::kinds::{Effect, Fault, G1, N1, N2, N3, Victim};
use crate::bench::drive::claim_all;
use client::{Client, Profile};
use generator::cluster::LIVE_TOML;
use generator::common::fresh_land::{self, FreshLand};
use generator::protocol::http::{Connection, Request, Response};
use generator::wait::wait_until;
use generator::{Failure, NoAnswer, Usage};
use harness::{Cluster, Network, Process, Signal, Size, SmallDisk, TempDir};
use paxos::NodeId;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};
use tokio::time::{Instant, interval_at, sleep, timeout};

const NODES: [NodeId; 3] = [N1, N2, N3];
const DISK_BYTES: u64 = 1 << 30;
/// A disk that is filled is in memory, and so is all that fills it.
const FULL_DISK_BYTES: u64 = 64 << 20;
/// With the default sizes, it would take a long burst of claims to use up the space that a node has allocated.
const SMALL_ALLOCATIONS: [&str; 2] = ["segment_mib = 1", "checkpoint_kib = 1"];
/// The claims that make a node need space, and the pause after them.
const BURST: usize = 2_000;
const BURST_INTERVAL: Duration = Duration::from_millis(100);
/// How long a flapping link stays down, and then up.
const FLAP: Duration = Duration::from_secs(2);
const START_TIMEOUT: Duration = Duration::from_secs(90);
/// The limit for `/readyz` and `/metrics`.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A server at which players play.
#[derive(Clone, Debug)]
pub struct Gateway {
    pub name: String,
    pub http: String,
    /// Whether it can exchange packets with a majority during the fault.
    pub has_majority: bool,
}

impl Gateway {
    pub async fn get(&self, path: &str) -> io::Result<Response> {
        let request = Request::get(path.to_owned());
        timeout(PROBE_TIMEOUT, async { Connection::open(&self.http).await?.send(&request).await }).await?
    }
}

pub struct Stage {
    fault: &'static Fault,
    program: PathBuf,
    // Fields are dropped in order: the processes end before their disk, their network and their files are removed.
    standalone: Option<Process>,
    cluster: Cluster,
    /// The data directory of n1, if the fault is one of its disk.
    disk: Option<SmallDisk>,
    network: Network,
    folder: TempDir,
}

impl Stage {
    /// Founds a cluster in `data`, or else in a temporary directory, and waits until all gateways are ready.
    pub async fn start(
        fault: &'static Fault,
        program: &Path,
        shards: u32,
        data: Option<PathBuf>,
    ) -> Result<Self, Failure> {
        if let Some(data) = data.as_ref().filter(|data| data.exists()) {
            return Err(Usage(format!("--data: {} exists already, name another", data.display())).into());
        }
        let network = Network::build(G1.0).map_err(|error| format!("--fault needs root and iproute2: {error}"))?;
        let folder = TempDir::new("faults")?;
        let data = data.unwrap_or_else(|| folder.path().join("data"));
        let cluster = Cluster::new(program.to_owned(), data, Size { nodes: N3.0, shards })?;
        let mut stage =
            Self { fault, program: program.to_owned(), standalone: None, cluster, disk: None, network, folder };
        stage.found()?;
        stage.launch().await?;
        Ok(stage)
    }

    fn found(&mut self) -> Result<(), Failure> {
        self.cluster.init(&self.network.sites()[..NODES.len()], &[])?;
        let mut add = Command::new(&self.program);
        add.args(["cluster", "add-gateway", "--http", &self.network.http(G1)]).arg(self.data());
        Process::run("`icefarm cluster add-gateway`", &mut add)?;
        for gateway in self.gateways() {
            fs::write(self.data().join(gateway.name).join("live.toml"), LIVE_TOML)?;
        }

        let path = self.cluster.home(N1).join("data");
        self.disk = match self.fault.effect {
            Effect::HungDisk => Some(SmallDisk::mount_image(&path, DISK_BYTES, &self.folder.path().join("disk"))?),
            Effect::FullDisk => {
                SMALL_ALLOCATIONS.iter().try_for_each(|setting| self.cluster.configure(N1, None, setting))?;
                Some(SmallDisk::mount(&path, FULL_DISK_BYTES)?)
            }
            Effect::Crash | Effect::Pause | Effect::Cut(_) | Effect::Flap(_) => None,
        };
        Ok(())
    }

    async fn launch(&mut self) -> Result<(), Failure> {
        NODES.into_iter().try_for_each(|node| self.start_node(node))?;
        let (mut command, home) = (Command::new(&self.program), self.data().join("g1"));
        command.args(["gateway", "--config"]).arg(home.join("gateway.toml")).arg("--log-dir").arg(home.join("logs"));
        self.standalone = Some(Process::spawn("`icefarm gateway`", &mut self.network.enter(G1, &command))?);

        for gateway in self.gateways() {
            wait_until(&format!("{} is ready", gateway.name), START_TIMEOUT, async || {
                NODES.into_iter().try_for_each(|node| self.cluster.check_started(node))?;
                self.standalone.as_mut().map(Process::check_running).transpose()?;
                Ok(gateway.get("/readyz").await.is_ok_and(|response| response.status == 200))
            })
            .await?;
        }
        Ok(())
    }

    fn start_node(&mut self, node: NodeId) -> Result<(), harness::Error> {
        self.cluster.start_node(node, self.network.enter(node, &self.cluster.node_command(node)))
    }

    pub fn data(&self) -> &Path {
        self.cluster.data()
    }

    /// The gateways of the nodes, and then the standalone one.
    pub fn gateways(&self) -> Vec<Gateway> {
        let gateway = |place: NodeId| Gateway {
            name: if place == G1 { "g1".to_owned() } else { place.to_string() },
            http: self.network.http(place),
            has_majority: place != N1 || self.fault.victim != Victim::IsolatedLeader,
        };
        NODES.into_iter().chain([G1]).map(gateway).collect()
    }

    pub fn profile(&self) -> Result<Profile, Failure> {
        Ok(Profile::load(&self.cluster.profile_file())?)
    }

    pub async fn connect(&self) -> Result<Client, Failure> {
        Ok(Client::connect(self.profile()?, client::Options::default()).await?)
    }

    /// The command `icefarm admin status` of the measured program.
    pub fn status_command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args(["admin", "status", "--cluster"]).arg(self.cluster.profile_file());
        command
    }

    /// Deals the shards out to their leaders in turn, n1 first. A follower gets none.
    pub async fn place_leaders(&self, client: &Client) -> Result<(), Failure> {
        let leaders = if self.fault.victim == Victim::Follower { &NODES[1..] } else { &NODES[..] };
        let mut shards = client.shards().await?.shards;
        shards.sort_by_key(|status| status.shard);
        // A transfer also pins its shard, which keeps the balancer from giving it back to a follower.
        let moves = |led_by: Option<NodeId>, leader| led_by != Some(leader) || self.fault.victim == Victim::Follower;
        for (status, leader) in shards.iter().zip(leaders.iter().cycle()) {
            if moves(status.leader, *leader) {
                self.cluster.run(&["admin", "transfer-leader", &status.shard.0.to_string(), &leader.to_string()])?;
            }
        }
        Ok(())
    }

    pub fn cause(&self) -> Result<(), harness::Error> {
        match self.fault.effect {
            Effect::Crash => self.cluster.signal(N1, Signal::KILL),
            Effect::Pause => self.cluster.signal(N1, Signal::STOP),
            Effect::Cut(links) | Effect::Flap(links) => {
                links.iter().try_for_each(|(from, to)| self.network.cut_one_way(*from, *to))
            }
            Effect::HungDisk => self.disk.iter().try_for_each(SmallDisk::freeze),
            Effect::FullDisk => self.disk.iter().try_for_each(|disk| disk.fill_but(0)),
        }
    }

    /// Does what the fault needs in order to last, until the future is dropped. Moves `began` forward while the fault has no effect yet.
    pub async fn sustain(&self, client: &Client, began: &Cell<Instant>) -> Result<(), Failure> {
        match self.fault.effect {
            Effect::Flap(_) => self.flap().await,
            Effect::FullDisk => self.keep_full(client, began).await,
            Effect::Crash | Effect::Pause | Effect::Cut(_) | Effect::HungDisk => Ok(()),
        }
    }

    async fn flap(&self) -> Result<(), Failure> {
        let mut flips = interval_at(Instant::now() + FLAP, FLAP);
        loop {
            flips.tick().await;
            self.network.heal()?;
            flips.tick().await;
            self.cause()?;
        }
    }

    /// A node has allocated space in advance, and frees more by dropping old log. The players alone might not use that up during the
    /// fault. So whenever n1 does not report a full disk, its disk is filled again, and a burst of claims makes it write.
    async fn keep_full(&self, client: &Client, began: &Cell<Instant>) -> Result<(), Failure> {
        // The players' land is in the northern half of the world.
        let mut land = FreshLand::new(client.terrain(), fresh_land::ALL / 2);
        let (n1, player) = (self.gateways().swap_remove(0), "filler".parse()?);
        let mut has_been_full = false;
        loop {
            let page = n1.get("/metrics").await.map(|response| response.body).unwrap_or_default();
            let page = String::from_utf8_lossy(&page);
            has_been_full |= page.contains("\nicefarm_disk_full 1\n");
            if page.contains("\nicefarm_disk_full 0\n") {
                if !has_been_full {
                    began.set(Instant::now());
                }
                self.cause()?;
                let claimed = claim_all(client, &mut land.take(BURST).into_iter().map(|field| (player, field))).await;
                // The players' commands show whether the cluster answers.
                claimed.or_else(|failure| if failure.is::<NoAnswer>() { Ok(()) } else { Err(failure) })?;
            }
            sleep(BURST_INTERVAL).await;
        }
    }

    /// Ends the fault, and starts n1 again if it has ended.
    pub fn heal(&mut self) -> Result<(), harness::Error> {
        match self.fault.effect {
            Effect::Crash => {}
            Effect::Pause => self.cluster.signal(N1, Signal::CONT)?,
            Effect::Cut(_) | Effect::Flap(_) => self.network.heal()?,
            Effect::HungDisk => self.disk.iter().try_for_each(SmallDisk::thaw)?,
            Effect::FullDisk => self.disk.iter().try_for_each(SmallDisk::clear)?,
        }
        if self.cluster.running(N1).is_none() { self.start_node(N1) } else { Ok(()) }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        // After Ctrl-C the disk may still be frozen, and the cluster would wait for ever for its node to die.
        if let Some(disk) = &self.disk {
            let _ = disk.thaw();
        }
    }
}
