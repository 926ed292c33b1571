//! `--surge`: what settled players and newcomers notice before, during and after a wave of arrivals.

use super::args::CrowdArgs;
use super::newcomers::{PROBES, Wave, probe};
use super::report::service;
use crate::bench::meter::Meter;
use crate::bench::report::{Figures, figures};
use generator::cluster::Gateway;
use generator::crowd::{Crowd, Options, VILLAGERS};
use generator::{Failure, Missed};
use harness::procfs;
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const MEMORY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Serialize)]
pub struct Surge {
    before: Figures,
    during: Figures,
    after: Figures,
    /// From the wave's departure until a newcomer came who got in at the first try; `None` if none did.
    recovered_s: Option<f64>,
}

/// Lets so many `newcomers` join the playing `crowd`, which has these `options`.
pub async fn run(
    args: &CrowdArgs,
    crowd: &Crowd,
    options: Options,
    gateways: &[Gateway],
    newcomers: u32,
) -> Result<Surge, Failure> {
    let (time, within) = (Duration::from_secs(args.seconds), Duration::from_secs(args.disturbance.surge_within));
    // In the fixed layout, newcomers found their own villages, so the settled players' work stays the same.
    let first_probe = options.players.next_multiple_of(VILLAGERS);
    let first = first_probe + 2 * PROBES;
    let probes = Crowd::new(Options { players: first, ..options.clone() }).await?;
    let calm = async |first| {
        let (observed, (newcomers, open_after)) = tokio::join!(observe(crowd, gateways, time), probe(&probes, first));
        observed.map(|observed| (observed.and(figures!(newcomers)), open_after))
    };

    // Laying out the villages has held up this thread's players.
    crowd.take_tally();
    let (before, _) = calm(first_probe).await?;

    let wave = Wave::start(Options { players: first + newcomers, ..options }, first..first + newcomers, within)?;
    let during = observe(crowd, gateways, within + time).await?.and(figures!(newcomers = wave.leave().await?));

    let (after, recovered) = calm(first_probe + PROBES).await?;
    Ok(Surge { before, during, after, recovered_s: recovered.map(|after| after.as_secs_f64()) })
}

async fn observe(crowd: &Crowd, gateways: &[Gateway], time: Duration) -> Result<Figures, Failure> {
    let before = Meter { gateways: gateways.iter().map(|gateway| gateway.pid).collect(), ..Meter::default() }.read()?;
    let begun = Instant::now();
    // The most anonymous resident memory that any one gateway has had.
    let mut gateway_peak_bytes = 0;
    while begun.elapsed() < time {
        sleep(MEMORY_INTERVAL).await;
        for gateway in gateways {
            gateway_peak_bytes = procfs::memory_bytes(gateway.pid, "RssAnon")?.max(gateway_peak_bytes);
        }
    }

    let gateway_cores = before.used_since()?.cores.gateways;
    Ok(figures!(settled = service(&crowd.finish().await, time), gateway_peak_bytes, gateway_cores))
}

impl Surge {
    /// Fails unless the gateways have recovered.
    pub fn verdict(&self) -> Result<(), Failure> {
        let failure = || Missed("after the surge, no newcomer got in at the first try".to_owned()).into();
        self.recovered_s.map(drop).ok_or_else(failure)
    }
}
