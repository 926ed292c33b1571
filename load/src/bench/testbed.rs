//! What every benchmark with a cluster runs on: the cluster, an operator's client, and the land that is still free.

use super::drive::{Claimants, Claims, IN_FLIGHT, Outcomes, PER_CHUNK, PLAYERS, Until};
use super::meter::Meter;
use client::Client;
use generator::cluster::{Cluster, Gateway, Shape};
use generator::common::fresh_land::FreshLand;
use generator::wait::wait_until;
use generator::{Failure, NoAnswer};
use placement::directory::Task;
use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;
use wire::{DirectoryAnswer, DirectoryAsk, JobState};

const JOB_TIMEOUT: Duration = Duration::from_mins(10);

pub struct Testbed {
    pub cluster: Cluster,
    /// It is in no region, so nothing delays it or cuts it off.
    pub client: Client,
    pub land: Rc<RefCell<FreshLand>>,
}

impl Testbed {
    /// Founds a cluster in `data`, or else in a temporary directory.
    pub async fn start(data: Option<PathBuf>, shape: Shape) -> Result<Self, Failure> {
        Self::connect(Cluster::start(data, shape)?).await
    }

    pub async fn connect(cluster: Cluster) -> Result<Self, Failure> {
        let client = cluster.connect().await?;
        let land = Rc::new(FreshLand::new(client.terrain(), 0).into());
        Ok(Self { cluster, client, land })
    }

    /// The usual load: these players claim free land.
    pub fn claims(&self, players: Claimants) -> Claims {
        Claims {
            client: self.client.clone(),
            land: self.land.clone(),
            players,
            per_chunk: PER_CHUNK,
            in_flight: IN_FLIGHT,
        }
    }

    /// Has as many players as the game expects claim so many fields.
    pub async fn fill(&self, fields: u64) -> Result<Outcomes, Failure> {
        eprintln!("claiming {fields} fields");
        self.claims(Claimants::new(PLAYERS)).run(Until::Count(fields)).await
    }

    /// A meter of the nodes and the standalone gateways.
    pub fn meter(&self) -> Result<Meter, Failure> {
        let servers = self.cluster.nodes().map(|node| self.cluster.pid(node)).collect::<Result<_, _>>()?;
        let gateways = self.cluster.gateways().iter().map(|gateway| gateway.pid).collect();
        Ok(Meter { servers, gateways, ..Meter::default() })
    }

    pub async fn node_gateways(&self) -> Result<Vec<Gateway>, Failure> {
        self.cluster.node_gateways(&self.client).await
    }

    /// Starts an admin job, and waits until it is done.
    pub async fn job(&self, task: Task) -> Result<(), Failure> {
        let DirectoryAnswer::Done(Some(id)) = self.client.directory(DirectoryAsk::Begin(task)).await? else {
            return Err(NoAnswer(format!("{task:?} is no job")).into());
        };
        wait_until(&format!("{task:?} is done"), JOB_TIMEOUT, async || {
            // The directory's shard moves too, and may be without a controller for a moment.
            let Ok(DirectoryAnswer::Jobs(jobs)) = self.client.directory(DirectoryAsk::Jobs).await else {
                return Ok(false);
            };
            let report = jobs.iter().find(|report| report.id == id);
            match report.map(|report| report.state) {
                Some(JobState::Failed) => Err(NoAnswer(format!("{task:?}: {report:?}")).into()),
                state => Ok(state == Some(JobState::Done)),
            }
        })
        .await
    }

    /// Closes the client, and then stops the cluster.
    pub async fn finish(mut self) -> Result<(), Failure> {
        self.client.close().await;
        Ok(self.cluster.shut_down()?)
    }

    /// Like [`Self::finish`], but kills the servers.
    pub async fn discard(self) -> Result<(), Failure> {
        self.client.close().await;
        self.cluster.discard()
    }
}

/// The round, from 1, and the contestant, from 0, of each run of a comparison. Every second round is reversed, so that no contestant
/// always runs on a disk that is still busy with another's files.
pub fn alternate(rounds: u32, contestants: usize) -> impl Iterator<Item = (u32, usize)> {
    let place = move |round: u32, nth| if round.is_multiple_of(2) { contestants - 1 - nth } else { nth };
    (1..=rounds).flat_map(move |round| (0..contestants).map(move |nth| (round, place(round, nth))))
}

/// The names of the contestants when two builds or clusters are compared.
pub const ROLES: [&str; 2] = ["tested", "baseline"];
