//! A cluster and its players. They use two of each region's three gateways, so that the third has seen no land.

use crate::bench::args::RegionsArgs;
use crate::bench::deployment::{Deployment, Variant};
use crate::bench::game_server::GameServer;
use crate::bench::program::Program;
use futures_util::future::try_join_all;
use generator::Failure;
use generator::cluster::{Gateway, Shape};
use generator::crowd::settler::{CALL_PRICE, Settler, neighbours};
use generator::crowd::{Crowd, Options, StepError};
use generator::protocol::http::{Connection, Request};
use generator::wait::wait_until;
use std::rc::Rc;
use std::time::Duration;

/// The number of regions. The players with lower numbers are in one each.
pub const REGIONS: u32 = 3;
const ARRIVAL_INTERVAL: Duration = Duration::from_millis(50);
/// The mean pause before a player's command, unless the run is too short for a round of four.
const PACE: Duration = Duration::from_millis(1_500);
const RELOAD_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Stage {
    pub deployment: Deployment,
    pub crowd: Rc<Crowd>,
    /// Its pages use each region's third gateway.
    pub spare: Rc<Crowd>,
    pub players: u32,
    pub has_local_wallets: bool,
    /// `None` with another program, which may lack calls.
    game_server: Option<GameServer>,
    pace: Duration,
    /// Keeps an unpacked program.
    _tested: Option<Program>,
}

impl Stage {
    /// Starts an empty cluster.
    pub async fn start(args: &RegionsArgs, variant: Variant, against: Option<&Program>) -> Result<Self, Failure> {
        let tested = args.players.program.as_deref().map(Program::open).transpose()?;
        let program = if variant == Variant::Baseline { against } else { tested.as_ref() };
        let shape = Shape {
            shards: args.shards,
            history: true,
            program: program.map(|program| program.path().to_owned()),
            ..Shape::fast_crops()
        };
        let data = args.common.data_of(variant.into());
        let deployment = Deployment::start(variant, data, shape).await?;

        let has_local_wallets = program.is_none() && variant != Variant::Baseline && !args.players.far_wallets;
        let game_server = if program.is_none() { Some(configure(&deployment, has_local_wallets).await?) } else { None };

        let players = REGIONS * args.players.players;
        let crowd_at = |gateways: &[Gateway]| {
            let gateways = gateways.iter().map(|gateway| gateway.http.clone()).collect();
            Crowd::new(Options { gateways, players, network: deployment.network.clone(), ..Options::default() })
        };
        let (used, spare) = deployment.gateways.split_at_checked(2 * REGIONS as usize).ok_or("nodes are missing")?;
        let (crowd, spare) = (crowd_at(used).await?, crowd_at(spare).await?);
        let pace = PACE.min(Duration::from_secs(args.players.seconds) / 4);
        Ok(Self { deployment, crowd, spare, players, has_local_wallets, game_server, pace, _tested: tested })
    }

    /// Lets all players arrive.
    pub async fn settle(&self) -> Result<Vec<Settler>, Failure> {
        let arrivals = (0..self.players).map(async |number| {
            tokio::time::sleep(ARRIVAL_INTERVAL * number).await;
            Settler::arrive(&self.crowd, number, self.pace).await
        });
        Ok(try_join_all(arrivals).await?)
    }

    /// Each player calls the game server. Those who have a neighbour buy a field from each other, and trade it back.
    pub async fn deal(&self, settlers: &mut [Settler]) -> Result<(), StepError> {
        if self.game_server.is_none() {
            return Ok(());
        }

        let deals = neighbours(settlers).map(async |group| {
            try_join_all(group.iter_mut().map(Settler::call)).await?;
            if let [one, other] = group {
                one.deal_with(other).await?;
                other.deal_with(one).await?;
            }
            Ok(())
        });
        try_join_all(deals).await.map(drop)
    }
}

/// Starts the game server. No gateway is delayed on its way there, as if each region had one.
async fn configure(deployment: &Deployment, has_local_wallets: bool) -> Result<GameServer, Failure> {
    let server = GameServer::start(&format!(r#""charge":{CALL_PRICE}"#)).await?;
    deployment.bed.cluster.reload(&format!("{}[accounts]\nlocal_wallets = {has_local_wallets}\n", server.table()))?;

    for gateway in deployment.gateways.iter().filter(|_| has_local_wallets) {
        let mut connection = Connection::open(&gateway.http).await?;
        wait_until("the gateway has local wallets", RELOAD_TIMEOUT, async || {
            let options = connection.send(&Request::get("/v1/logins".to_owned())).await?;
            Ok(serde_json::from_slice::<serde_json::Value>(&options.body)?["local_wallets"] == true)
        })
        .await?;
    }
    Ok(server)
}
