//! Runs the race round by round, each peer alone on the machine, starting with empty data.

use crate::Failure;
use crate::cli::RunArgs;
use crate::common::signals::Signals;
use crate::consensus::Library;
use crate::floors::Floor;
use crate::meter::Measured;
use crate::report::{self, Race, Sample, Subject, System};
use crate::servers::Servers;
use crate::subprocess::Measurement;
use crate::work::{Peer, Work, word};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// The warm-up of a peer that has just been started: claims in flight, and seconds.
const WARM_UP: (usize, u64) = (256, 6);

/// Runs the whole race, then writes and prints the results.
pub async fn run(args: &RunArgs) -> Result<(), Failure> {
    let icefarm = std::path::absolute(&args.icefarm)?;
    if args.peers.contains(&Peer::Ours) && !icefarm.is_file() {
        return Err(format!("{} is not there: `cargo build --release -p icefarm` makes it", icefarm.display()).into());
    }
    std::fs::create_dir_all(&args.out).map_err(|error| format!("{}: {error}", args.out.display()))?;
    let data = args.data.clone().unwrap_or_else(std::env::temp_dir);
    let (samples, missing) = (Vec::new(), Vec::new());
    let mut rounds = Rounds { args, icefarm, data, samples, missing, finished: 0, begun: Instant::now() };
    let mut signals = Signals::listen()?;
    let ended = signals.interruptible(rounds.all()).await;
    if ended.is_err() {
        eprintln!("race: ended early: {} of {} rounds were measured", rounds.finished, args.rounds);
    }
    // Samples taken before an interruption or a failure are still worth a look.
    let race = Race::new(args, rounds.finished, rounds.samples);
    report::write(&race, &args.out, args.json)?;
    ended?;
    match rounds.missing.len() {
        0 => Ok(()),
        count => Err(format!("{count} could not be measured: {}", rounds.missing.join("; ")).into()),
    }
}

struct Rounds<'a> {
    args: &'a RunArgs,
    icefarm: PathBuf,
    data: PathBuf,
    samples: Vec<Sample>,
    /// The measurements that failed, and why.
    missing: Vec<String>,
    /// The number of rounds that have come to their end.
    finished: u32,
    begun: Instant,
}

impl Rounds<'_> {
    async fn all(&mut self) -> Result<(), Failure> {
        for round in 1..=self.args.rounds {
            let mut peers = self.args.peers.clone();
            // Rotate the order, so that no peer always comes first or always follows the same other peer.
            let first = (round as usize - 1) % peers.len().max(1);
            peers.rotate_left(first);
            for peer in peers {
                self.peer(round, peer).await?;
            }
            if !self.args.no_floors {
                self.floors(round).await?;
            }
            if !self.args.no_cores {
                self.cores(round).await?;
            }
            self.finished = round;
        }
        Ok(())
    }

    async fn peer(&mut self, round: u32, peer: Peer) -> Result<(), Failure> {
        let works: Vec<Work> = self.args.works.iter().copied().filter(|work| peer.way(*work).is_some()).collect();
        if works.is_empty() {
            return Ok(());
        }
        let mut servers = Servers::start(peer, &self.data, &self.icefarm)?;
        // A warm-up for JIT compilers, caches and logs.
        drive(&mut servers, Work::Claims, WARM_UP.0, WARM_UP.1).await?;
        for work in works {
            let depths = self.depths(work.depths()).into_iter().filter(|depth| *depth <= peer.most_in_flight());
            for in_flight in depths {
                match drive(&mut servers, work, in_flight, self.args.seconds).await {
                    Ok(measured) => self.add(round, System::Peer(peer), Subject::Work(work), in_flight, measured),
                    // One missing figure is no reason to lose the others, so it is reported at the end.
                    Err(failure) => self.missing.push(format!("round {round}: {failure}")),
                }
            }
        }
        Ok(())
    }

    async fn floors(&mut self, round: u32) -> Result<(), Failure> {
        for (floor, depths) in Floor::ALL {
            for in_flight in self.depths(depths) {
                let flags = [("floor", word(floor)), ("data", self.data.display().to_string())];
                let measured = Measurement::start("floor", in_flight, self.args.seconds, &flags)?.finish().await?;
                self.add(round, System::Floor(floor), Subject::Floor, in_flight, measured);
            }
        }
        Ok(())
    }

    async fn cores(&mut self, round: u32) -> Result<(), Failure> {
        for in_flight in self.depths(&Library::DEPTHS) {
            for library in Library::ALL {
                let core = Measurement::start("core", in_flight, self.args.seconds, &[("library", word(library))])?;
                self.add(round, System::Core(library), Subject::Core, in_flight, core.finish().await?);
            }
        }
        Ok(())
    }

    /// The work's own depths, or those of them that were asked for.
    fn depths(&self, own: &[usize]) -> Vec<usize> {
        let asked = &self.args.in_flight;
        own.iter().copied().filter(|depth| asked.is_empty() || asked.contains(depth)).collect()
    }

    fn add(&mut self, round: u32, runner: System, subject: Subject, in_flight: usize, measured: Measured) {
        let (minutes, rounds) = (self.begun.elapsed().as_secs() / 60, self.args.rounds);
        let (who, what) = (runner.title(), subject.title());
        eprintln!(
            "[{minutes:>3} min] round {round} of {rounds}  {who:<46} {what:<44} {in_flight:>5} in flight {:>12.0}/s",
            measured.per_s
        );
        self.samples.push(Sample { round, runner, subject, in_flight, measured });
    }
}

/// Runs one client against these servers.
async fn drive(servers: &mut Servers, work: Work, in_flight: usize, seconds: u64) -> Result<Measured, Failure> {
    let measured = servers.drive(work, in_flight, seconds)?.finish().await;
    servers.check()?;
    measured
}

/// The first line that a program prints about its version, for the report.
pub fn version(program: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output().ok()?;
    let text = String::from_utf8(if output.stdout.is_empty() { output.stderr } else { output.stdout }).ok()?;
    text.lines().next().map(|line| line.trim().to_owned())
}
