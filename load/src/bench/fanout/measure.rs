//! One run of one contestant, on a new server: a process does not return the memory that it has used.

use super::audience::{Audience, Received, Seating};
use super::land::{GROUPS, Painter, Schedule, View};
use super::peers::Peer;
use super::{Contestant, FanoutArgs};
use crate::bench::meter::{Meter, Used};
use crate::bench::program::Program;
use crate::bench::testbed::Testbed;
use generator::cluster::Shape;
use generator::{Failure, NoAnswer};
use harness::procfs;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// This covers the ping that NATS sends to each new client after about two seconds.
const WARM_UP_SECONDS: u64 = 3;
/// The interval of a gateway's pings: that of NATS, which sends them itself.
const PING: Duration = Duration::from_mins(2);
/// Changes count as undelivered when none has arrived for this long.
const QUIET: Duration = Duration::from_secs(1);

/// What was observed in a run.
#[derive(Debug)]
pub struct Run {
    pub sockets: u32,
    /// The changes, counted once for each socket of their group.
    pub expected: u64,
    pub received: Received,
    pub idle: Used,
    pub busy: Used,
    /// The server's memory before the viewers came, and after the changes.
    pub empty_bytes: u64,
    pub loaded_bytes: u64,
}

struct Server {
    contestant: Contestant,
    host: String,
    /// The contestant's processes are its `gateways`, and the nodes behind ours its `servers`.
    meter: Meter,
}

pub async fn run(args: &FanoutArgs, contestant: Contestant, round: u32) -> Result<Run, Failure> {
    if contestant != Contestant::Icefarm {
        let mut peer = Peer::start(contestant, args.sockets).await?;
        let meter = Meter { gateways: peer.pids()?, ..Meter::default() };
        let server = Server { contestant, host: peer.host().to_owned(), meter };
        return server.measure(args, async |schedule| peer.publish(schedule).await).await;
    }

    let program = Program::tested(args.program.as_deref())?;
    let shape = Shape { gateways: 1, program: Some(program.path().to_owned()), ..Shape::default() };
    let data = args.common.data_of(&round.to_string());
    let bed = Testbed::start(data, shape).await?;
    bed.cluster.raise_rate_limits()?;
    let painter = Painter::claim(&bed.client).await?;

    let gateway = bed.cluster.gateways().first().ok_or("the cluster has no gateway")?;
    let server = Server { contestant, host: gateway.http.clone(), meter: bed.meter()? };
    let run = server.measure(args, async |schedule| painter.publish(schedule).await).await?;

    bed.discard().await?;
    Ok(run)
}

impl Server {
    async fn measure(
        &self,
        args: &FanoutArgs,
        mut publish: impl AsyncFnMut(Schedule) -> Result<(), Failure>,
    ) -> Result<Run, Failure> {
        let (sockets, size, empty_bytes) = (args.sockets, (args.width, args.height), self.memory()?);
        let seating = Seating { server: self.contestant, host: &self.host, viewers: sockets, size, ping: PING };
        let audience = Audience::seat(seating).await?;
        let mut members = [0; GROUPS as usize];
        for group in (0..sockets).flat_map(|viewer| View::of(viewer, size).groups()) {
            members[group as usize] += 1;
        }

        let mut deliver = async |seconds| {
            let schedule = Schedule { clock: audience.clock, rate: args.rate, seconds };
            let expected = schedule.groups().map(|group| members[group as usize]).sum();
            audience.take()?;
            publish(schedule).await?;
            await_deliveries(&audience, expected).await;
            audience.take().map(|received| (expected, received))
        };
        deliver(WARM_UP_SECONDS).await?;
        let idle = self.meter.over(Duration::from_secs(args.seconds) / 2).await?;
        let before = self.meter.read()?;
        let (expected, received) = deliver(args.seconds).await?;
        let busy = before.used_since()?;
        let loaded_bytes = self.memory()?;

        audience.leave().await;
        if received.changes == 0 {
            return Err(NoAnswer(format!("{} has delivered none of {expected} changes", self.contestant)).into());
        }
        Ok(Run { sockets, expected, received, idle, busy, empty_bytes, loaded_bytes })
    }

    /// Resident memory, without the program's file. The memory that nginx's workers share counts once.
    fn memory(&self) -> Result<u64, Failure> {
        let (mut private, mut shared) = (0, 0);
        for pid in &self.meter.gateways {
            private += procfs::memory_bytes(*pid, "RssAnon")?;
            shared = procfs::memory_bytes(*pid, "RssShmem")?.max(shared);
        }
        Ok(private + shared)
    }
}

async fn await_deliveries(audience: &Audience, expected: u64) {
    let mut last_arrival = Instant::now();
    while audience.changes() < expected && last_arrival.elapsed() < QUIET {
        let before = audience.changes();
        sleep(Duration::from_millis(10)).await;
        if audience.changes() > before {
            last_arrival = Instant::now();
        }
    }
}
