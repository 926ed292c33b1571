//! `cargo xtask`: sets up, runs, tests and packs the project. People and CI use the same commands.
//!
//! | module | purpose |
//! |---|---|
//! | [`setup`] | installs what must be on the machine before anything is built |
//! | [`postgres`] | installs or unpacks the database server that tests use |
//! | [`orchestrators`] | installs Kubernetes, Helm and Compose for the extended tests |
//! | [`redis`] | installs the Redis of the race |
//! | [`python`] | installs the Python programs that tests use |
//! | [`workspace`] | finds the workspace, and runs programs in it |
//! | [`run`] | builds one of our programs and executes it: `up`, `sim`, `drill`, `fuzz`, `bench` |
//! | [`check`] | the inner loop: lints and tests for what has changed |
//! | [`test`](mod@test) | everything that CI runs, step by step |
//! | [`background`] | runs steps at idle priority beside the tests |
//! | [`executables`] | builds and runs test executables |
//! | [`failed_tests`] | repeats the output of failed tests at the end |
//! | [`slowest`] | lists the tests that take longest |
//! | [`lint`] | rustfmt, clippy and rustdoc |
//! | [`api`] | checks the HTTP API against its OpenAPI document |
//! | [`releases`] | prepares earlier releases, for the tests that compare this version with them |
//! | [`page`] | the web page: its packages, checks and build |
//! | [`csharp`] | the C# SDK: its toolchain, checks and tests |
//! | [`dist`] | makes the archive that operators unpack |
//! | [`generate`] | generates files from others |
//! | [`figures`] | measures the published figures, and writes their tables |
//! | [`tidy`] | checks the house rules |
//! | [`mutants`] | mutation testing |
//! | [`failure`] | the reasons for a failure, and the exit status |

mod api;
mod background;
mod check;
mod csharp;
mod dist;
mod executables;
mod failed_tests;
mod failure;
mod figures;
mod generate;
mod lint;
mod mutants;
mod orchestrators;
mod page;
mod postgres;
mod python;
mod redis;
mod releases;
mod run;
mod setup;
mod slowest;
mod test;
mod tidy;
mod workspace;

use failure::Failure;
use std::process::ExitCode;

const HELP: &str = "\
Ice Age Farmland: set up, run, test.

  cargo xtask up [--release] [-- ARGS]
                                    build everything, start a local cluster with 20 bots, print where to look
                                    --release builds for longer, and gives the speed that load tests need
                                    ARGS go to `icefarm up` instead of `--bots 20`: try `cargo xtask up -- --help`
  cargo xtask check [--since REV]   the inner loop: format, lints, unit tests and 100 seeds for what differs from REV (HEAD)
  cargo xtask test [--all] [STEP ...]
                                    everything CI runs; --all adds the extended tests; `test --help` lists the steps
  cargo xtask tidy                  the house rules alone: layers, import cycles, lengths, leftovers
  cargo xtask generate              the files that are made from others: TypeScript's types of the gateway's messages, the tables of figures
  cargo xtask sim [--seeds N] [--minutes N] [--from S] [--trace] [--reshape] [--workers W]
                                    play clusters under faults, with assertions; the last line is `digest ...`
  cargo xtask drill [--seeds N] [--minutes N] [--from S] [--upgrade]
                                    run random sequences of the runbook's procedures on real processes, while players play
  cargo xtask fuzz [TARGET] [--guided] [--minutes N] [--seed N]
                                    fuzz what clients send, the log and the archive; --guided follows coverage; `fuzz --help` lists the targets
  cargo xtask bench WHAT [--json] [ARGS]
                                    measured on this machine: claims, scale, reads, trades, calls, timers, gateway, crowd, viewers, fanout, failover,
                                    slow-disk, rebuild, backup, events, rounds, growth, regions, sites, restart, workers, soak, idle, paths,
                                    split, festival, sockets, slice, large-gateway, memory-limit; in the simulator: slas, nodes.
                                    `bench WHAT --help` says what each does.
                                    --tuning, here and for `load`: an optimized build that follows an edit within minutes
  cargo xtask figures [RUN ...]     measure every published figure on one build, and write the tables: two hours, as root, on an
                                    idle machine; if interrupted, the next run continues; the RUNs are measured again in any case
  cargo xtask load PROFILE [ARGS]   run a load profile against a cluster; see load/profiles: village, claims,
                                    contest, day. `load village --help` says what else it takes
  cargo xtask race [ARGS]           beside etcd, ZooKeeper, Redis and PostgreSQL, and consensus beside other libraries':
                                    half an hour; `race --rounds 1 --seconds 1` for a first look, `race --help` for more
  cargo xtask race profile [ARGS]   where a claim's time goes: tables and flame graphs, in a minute
  cargo xtask race paths [ARGS]     flame graphs of the hot pure paths: consensus, game, codec, terrain
  cargo xtask dist [--try]          the archive for operators, in target/dist: the program without the sources;
                                    --try, as root, follows its Containerfile in a bare Debian and plays there
  cargo xtask mutants [PACKAGE ...]
                                    make mistakes in paxos, shard and host one by one, to see which no test notices;
                                    if interrupted, the next run continues. CARGO_MUTANTS_JOBS says how many at once (2)
  cargo xtask mutants --in-diff [REV]
                                    only in lines that differ from REV (HEAD: what is not committed)

New here? Run `cargo run -- up --bots 20 --history` in one terminal, then do what it says in another.
docs/tour.md has a five-minute tour, ARCHITECTURE.md the map of the code.

Exit status: 0 done, 1 failed, 2 wrong usage; `up`, `sim`, `drill`, `fuzz`, `bench`, `load` and `race` end as the program they start.
";

const TEST_HELP: &str = "\
cargo xtask test [--all] [STEP ...] [-- ARGS]

Runs everything that CI runs, or only the named steps. --all adds the extended tests and the long steps. ARGS go to the tests of
`cargo`, `ignored`, `unit`, `test`, `slowest` and `csharp`: `cargo xtask test test -- partitions:: --nocapture`.

Steps:";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match command(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::from(failure.status())
        }
    }
}

fn command(arguments: &[String]) -> Result<(), Failure> {
    let Some((name, rest)) = arguments.split_first() else {
        print!("{HELP}");
        return Ok(());
    };
    let asks_for_help = rest.len() == 1 && matches!(rest[0].as_str(), "-h" | "--help");
    match name.as_str() {
        "-h" | "--help" | "help" => {
            print!("{HELP}");
            Ok(())
        }
        "test" if asks_for_help => {
            println!("{TEST_HELP}\n{}", test::describe_steps());
            Ok(())
        }
        "check" | "tidy" | "generate" | "figures" | "dist" | "mutants" if asks_for_help => {
            print!("{HELP}");
            Ok(())
        }
        "up" => run::up(rest),
        "sim" => run::sim(rest),
        "drill" => run::drill(rest),
        "fuzz" => run::fuzz(rest),
        "bench" => run::bench(rest),
        "load" => run::load(rest),
        "race" => run::race(rest),
        "check" => check::run(rest),
        "test" => test::run(rest),
        "figures" => figures::run(rest),
        "dist" => dist::run(rest),
        "mutants" => mutants::run(rest),
        "tidy" if rest.is_empty() => tidy::run(),
        "generate" if rest.is_empty() => generate::run(),
        "tidy" | "generate" => {
            Err(Failure::Usage(format!("{name} takes no arguments, but was given '{}'", rest.join(" "))))
        }
        unknown => Err(Failure::Usage(format!("there is no command '{unknown}'"))),
    }
}
