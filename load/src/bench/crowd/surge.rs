//! `--surge`: what settled players and newcomers notice before, during and after a wave of arrivals.

use super::args::CrowdArgs;
use super::newcomers::{Admissions, PROBES, Wave, probe};
use super::report::list;
use super::service::Service;
use generator::cluster::Gateway;
use generator::crowd::{Crowd, Options, VILLAGERS};
use generator::{Failure, Missed};
use harness::procfs;
use serde::Serialize;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const MEMORY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Serialize)]
pub struct Surge {
    before: Phase,
    during: Phase,
    after: Phase,
    /// From the wave's departure until a newcomer came who got in at the first try; `None` if none did.
    recovered_s: Option<f64>,
}

#[derive(Debug, Serialize)]
struct Phase {
    #[serde(flatten)]
    observed: Observed,
    newcomers: Admissions,
}

#[derive(Debug, Serialize)]
struct Observed {
    settled: Service,
    /// The most anonymous resident memory that any one gateway has had.
    gateway_peak_bytes: u64,
    gateway_cores: f64,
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
        observed.map(|observed| (Phase { observed, newcomers }, open_after))
    };

    // Laying out the villages has held up this thread's players.
    crowd.take_tally();
    let (before, _) = calm(first_probe).await?;

    let wave = Wave::start(Options { players: first + newcomers, ..options }, first..first + newcomers, within)?;
    let during = Phase { observed: observe(crowd, gateways, within + time).await?, newcomers: wave.leave().await? };

    let (after, recovered) = calm(first_probe + PROBES).await?;
    Ok(Surge { before, during, after, recovered_s: recovered.map(|after| after.as_secs_f64()) })
}

async fn observe(crowd: &Crowd, gateways: &[Gateway], time: Duration) -> Result<Observed, Failure> {
    let cpu = || gateways.iter().map(|gateway| procfs::cpu_seconds(gateway.pid)).sum::<Result<f64, _>>();
    let (begun, cpu_before, mut gateway_peak_bytes) = (Instant::now(), cpu()?, 0);
    while begun.elapsed() < time {
        sleep(MEMORY_INTERVAL).await;
        for gateway in gateways {
            gateway_peak_bytes = procfs::memory_bytes(gateway.pid, "RssAnon")?.max(gateway_peak_bytes);
        }
    }

    let gateway_cores = (cpu()? - cpu_before) / begun.elapsed().as_secs_f64();
    Ok(Observed { settled: Service::new(crowd.finish().await, time), gateway_peak_bytes, gateway_cores })
}

impl Surge {
    /// Fails unless the gateways have recovered.
    pub fn verdict(&self) -> Result<(), Failure> {
        let failure = || Missed("after the surge, no newcomer got in at the first try".to_owned()).into();
        self.recovered_s.map(drop).ok_or_else(failure)
    }
}

impl fmt::Display for Surge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let phases = [&self.before, &self.during, &self.after];
        writeln!(f, "| surge | before | during | after |\n|---|---|---|---|")?;
        Service::write_rows(f, &phases.map(|phase| &phase.observed.settled))?;

        let mut row =
            |name: &str, cell: fn(&Phase) -> String| writeln!(f, "| {name} | {} |", phases.map(cell).join(" | "));
        row("newcomers admitted", |phase| format!("{} of {}", phase.newcomers.admitted, phase.newcomers.came))?;
        row("turned away at least once", |phase| phase.newcomers.turned_away.to_string())?;
        row("newcomers' errors", |phase| list(&phase.newcomers.errors))?;
        row("peak memory of a gateway", |phase| format!("{:.1} MB", phase.observed.gateway_peak_bytes as f64 / 1e6))?;
        row("gateways' cores", |phase| format!("{:.3}", phase.observed.gateway_cores))?;

        self.recovered_s
            .map_or(Ok(()), |after| writeln!(f, "\na newcomer got in at the first try {after:.2} s after the surge"))
    }
}
