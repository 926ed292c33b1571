//! A cluster and its players. They use two of each region's three gateways, so that the third has seen no land.

use crate::bench::args::RegionsArgs;
use crate::bench::deployment::{Deployment, Variant};
use crate::bench::program::Program;
use crate::bench::soak::FAST_CROPS;
use futures_util::future::try_join_all;
use generator::Failure;
use generator::cluster::{Gateway, Shape};
use generator::crowd::settler::Settler;
use generator::crowd::{Crowd, Options};
use std::rc::Rc;
use std::time::Duration;

/// The number of regions. The players with lower numbers are in one each.
pub const REGIONS: u32 = 3;
const ARRIVAL_INTERVAL: Duration = Duration::from_millis(50);
/// The mean pause before a player's command, unless the run is too short for a round of four.
const PACE: Duration = Duration::from_millis(1_500);

pub struct Stage {
    pub deployment: Deployment,
    pub crowd: Rc<Crowd>,
    /// Its pages use each region's third gateway.
    pub spare: Rc<Crowd>,
    pub players: u32,
    pace: Duration,
    /// Keeps an unpacked program.
    _tested: Option<Program>,
}

impl Stage {
    /// Starts an empty cluster.
    pub async fn start(args: &RegionsArgs, variant: Variant, against: Option<&Program>) -> Result<Self, Failure> {
        crate::bench::raise_open_file_limit();
        let tested = args.players.program.as_deref().map(Program::open).transpose()?;
        let program = if variant == Variant::Baseline { against } else { tested.as_ref() };
        let shape = Shape {
            shards: args.shards,
            history: true,
            world_edit: Some((FAST_CROPS.0, FAST_CROPS.1.to_owned())),
            program: program.map(|program| program.path().to_owned()),
            ..Shape::default()
        };
        let data = args.common.data.as_ref().map(|data| data.join(variant.name()));
        let deployment = Deployment::start(variant, data, shape).await?;

        let players = REGIONS * args.players.players;
        let crowd_at = |gateways: &[Gateway]| {
            let gateways = gateways.iter().map(|gateway| gateway.http.clone()).collect();
            Crowd::new(Options { gateways, players, network: deployment.network.clone(), ..Options::default() })
        };
        let (used, spare) = deployment.gateways.split_at_checked(2 * REGIONS as usize).ok_or("nodes are missing")?;
        let (crowd, spare) = (crowd_at(used).await?, crowd_at(spare).await?);
        let pace = PACE.min(Duration::from_secs(args.players.seconds) / 4);
        Ok(Self { deployment, crowd, spare, players, pace, _tested: tested })
    }

    /// Lets all players arrive.
    pub async fn settle(&self) -> Result<Vec<Settler>, Failure> {
        let arrivals = (0..self.players).map(async |number| {
            tokio::time::sleep(ARRIVAL_INTERVAL * number).await;
            Settler::arrive(&self.crowd, number, self.pace).await
        });
        Ok(try_join_all(arrivals).await?)
    }
}
