//! `cargo xtask drill`: runs random sequences of the runbook's procedures on real processes while players play, and compares the cluster
//! with a model after each. A seed fixes the procedures and their interruptions, but not the timing of the processes.
//!
//! | seed | site |
//! |---|---|
//! | 1, 4, 7, ... | three nodes without zones |
//! | 2, 5, 8, ... | four nodes in three zones |
//! | 3, 6, 9, ... | six nodes in three regions, with `survive = "zone"`, on an emulated network |
//! | even | the history service is two processes on PostgreSQL |
//! | 1, 2, 5, 6, 9, ... | the archive is encrypted |
//! | 5, 10, 15, ... | a player has the largest documents, also on every field of one chunk |
//!
//! | module | content |
//! |---|---|
//! | `dice` | the random choices of a seed |
//! | `model` | which land, wallets and credentials are valid |
//! | `copies`, `copy_watch` | which copies each shard has and must have, at rest and while they move |
//! | `topology`, `wan` | a seed's regions and zones, and the network between them |
//! | `settings` | the settings that every process must have |
//! | `arrangements` | the operator's drains, pins, pause and policy |
//! | `site` | the nodes, the archiver and the history service, and what the drill has broken there |
//! | `history` | the history service: on files for odd seeds, on PostgreSQL for even ones |
//! | `gateway`, `game_server` | a region's standalone gateway; the server that guards claims |
//! | `hoard` | the documents of a player at the limits |
//! | `players` | the thread that plays |
//! | `run` | one seed's run: its `procedures`, those of `accounts` among them, and the `checks` after each |

mod arrangements;
mod copies;
mod copy_watch;
mod dice;
mod game_server;
mod gateway;
mod history;
mod hoard;
mod model;
mod players;
mod run;
mod settings;
mod site;
mod topology;
mod wan;

use clap::Parser;
use clap::builder::PossibleValuesParser;
use run::Drill;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

/// Run random sequences of the runbook's procedures on real processes
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask drill")]
struct Args {
    /// The first seed [default: a new one]
    #[arg(long, value_name = "SEED")]
    from: Option<u64>,
    /// The number of seeds
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with = "minutes")]
    seeds: u64,
    /// Go on with further seeds, and begin no procedure after this time
    #[arg(long, value_name = "N")]
    minutes: Option<u32>,
    /// The number of procedures for each seed
    #[arg(long, value_name = "N", default_value_t = 12)]
    steps: usize,
    /// Run only these procedures, unless none of them is possible
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = PossibleValuesParser::new(run::procedure_names()))]
    only: Vec<String>,
    /// How many seeds run at the same time, up to three for each core
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=64))]
    jobs: u32,
    /// The `icefarm` to drill [default: the tests' build]
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// The last release's `icefarm`; `--upgrade` in its place builds it. Seeds 1, 4, 5, 8, 9, ... then begin with an upgrade from it
    #[arg(long, value_name = "FILE")]
    previous: Option<PathBuf>,
}

impl Args {
    fn command_for(&self, seed: u64) -> String {
        let mut words = vec![format!("cargo xtask drill --from {seed} --steps {}", self.steps)];
        if !self.only.is_empty() {
            words.push(format!("--only {:?}", self.only.join(",")));
        }
        words.extend(self.previous_for(seed).map(|previous| format!("--previous {}", previous.display())));
        words.join(" ")
    }

    /// The program that founds the seed's site, if the seed begins with an upgrade. Half of the seeds of each kind of site do.
    fn previous_for(&self, seed: u64) -> Option<&Path> {
        self.previous.as_deref().filter(|_| seed % 4 < 2)
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    let first = args.from.unwrap_or_else(|| SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs());
    let deadline = args.minutes.map(|minutes| Instant::now() + Duration::from_mins(minutes.into()));
    let has_time = || deadline.is_none_or(|deadline| Instant::now() < deadline);
    let [begun, passed, failed] = [0; 3].map(AtomicU64::new);

    let work = || {
        while let nth = begun.fetch_add(1, Ordering::Relaxed)
            && has_time()
            && (deadline.is_some() || nth < args.seeds)
        {
            let seed = first.wrapping_add(nth);
            if std::panic::catch_unwind(|| run(&args, seed, has_time)).is_ok() {
                passed.fetch_add(1, Ordering::Relaxed);
            } else {
                failed.fetch_add(1, Ordering::Relaxed);
                println!("seed {seed} FAILED: repeat it with `{}`", args.command_for(seed));
            }
        }
    };
    thread::scope(|scope| (0..args.jobs).for_each(|_| _ = scope.spawn(work)));

    let passed = passed.into_inner();
    let failed = failed.into_inner();
    println!("seeds from {first}: {passed} passed, {failed} failed");
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Panics at the first violation.
fn run(args: &Args, seed: u64, has_time: impl Fn() -> bool) {
    let program = args.program.clone().unwrap_or_else(cluster_tests::program::icefarm);
    let previous = args.previous_for(seed);
    let mut drill = Drill::start(seed, &program, previous);
    drill.check();
    if previous.is_some() {
        drill.upgrade();
        drill.check();
    }

    for _ in (0..args.steps).take_while(|_| has_time()) {
        drill.run_any_procedure(&args.only);
        drill.check();
    }

    drill.log("follow the advice");
    drill.follow_advice();
    drill.check();
}
