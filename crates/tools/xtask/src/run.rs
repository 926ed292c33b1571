//! Builds one of our programs and replaces this process with it (`exec`), so that signals reach the program itself and its exit status
//! is that of `cargo xtask`.

use crate::{
    Failure, page, postgres, redis, releases, setup,
    workspace::{Workspace, succeed},
};
use std::{fs, ops::Range, os::unix::process::CommandExt, path::PathBuf, process::Command};

/// The arguments for `up` if the user gives none: with some bots in it, the world is lively from the start.
const DEFAULT_UP_ARGUMENTS: [&str; 2] = ["--bots", "20"];
/// The cargo targets that the drill needs.
pub const DRILL_TARGETS: &[&str] = &["--bin=icefarm", "--example=drill"];
/// The verbs of `icefarm-load bench`, so that a typo is refused before the release build.
const BENCHMARKS: &str = "claims scale slow-disk reads trades gateway crowd sizing visit viewers rankings lines fanout failover \
                          restart backup events rounds rebuild growth split festival sockets memory-limit slice regions sites calls \
                          timers soak fill idle workers paths partitions";

/// `up [--release] [-- ARGS]`
pub fn up(arguments: &[String]) -> Result<(), Failure> {
    let (is_release, arguments) = match arguments {
        [flag, rest @ ..] if flag == "--release" => (true, rest),
        other => (false, other),
    };
    let default = DEFAULT_UP_ARGUMENTS.map(str::to_owned);
    let arguments = match arguments {
        [] => &default,
        [dashes, rest @ ..] if dashes == "--" => rest,
        other => other,
    };

    setup::programs()?;
    let workspace = Workspace::find()?;
    eprintln!("[1/2] Building the web page: a few seconds, or about 20 the first time.");
    page::build(&workspace)?;

    let (program, mut build) = if is_release {
        (workspace.program("icefarm"), workspace.cargo_for_all("build", &["--release"]))
    } else {
        (workspace.tested_program("icefarm"), workspace.build_for_tests(&[]))
    };
    eprintln!("[2/2] Building icefarm.");
    succeed(build.arg("--bin=icefarm"))?;

    let source = Command::new(program).arg("up").args(arguments).arg("--history").exec();
    Err(Failure::Start { program: "icefarm".to_owned(), source })
}

/// `sim ARGS`: the tests' build of the simulator, which has assertions and overflow checks.
pub fn sim(arguments: &[String]) -> Result<(), Failure> {
    let workspace = Workspace::find()?;
    build_simulator(&workspace)?;
    let source = Command::new(workspace.tested_program("sim")).args(arguments).exec();
    Err(Failure::Start { program: "sim".to_owned(), source })
}

/// Builds the simulator.
pub fn build_simulator(workspace: &Workspace) -> Result<(), Failure> {
    succeed(&mut workspace.build_for_tests(&["--bin=sim"]))
}

/// Has the built simulator play these seeds.
pub fn seeds(workspace: &Workspace, seeds: Range<u64>) -> Result<(), Failure> {
    let arguments = [format!("--from={}", seeds.start), format!("--seeds={}", seeds.end - seeds.start)];
    succeed(Command::new(workspace.tested_program("sim")).args(arguments))
}

/// `drill ARGS`: runs on the tests' build, whose nodes have assertions. `--upgrade` stands for `--previous` with the last release.
pub fn drill(arguments: &[String]) -> Result<(), Failure> {
    setup::programs()?;
    setup::drill_programs()?;
    postgres::provide()?;
    let workspace = Workspace::find()?;
    succeed(&mut workspace.build_for_tests(DRILL_TARGETS))?;

    let mut drill = workspace.example("drill");
    for argument in arguments {
        if argument == "--upgrade" {
            drill.arg("--previous").arg(releases::last_program(&workspace)?);
        } else {
            drill.arg(argument);
        }
    }
    Err(Failure::Start { program: "drill".to_owned(), source: drill.exec() })
}

/// Runs the built drill for a minute, and if `extended` also the seeds that upgrade and that meet the limits.
pub fn test_drill(workspace: &Workspace, extended: bool) -> Result<(), Failure> {
    succeed(workspace.example("drill").args(["--from", "1", "--minutes", "1"]))?;
    if !extended {
        return Ok(());
    }

    let previous = releases::last_program(workspace)?;
    // Seed 20 begins with an upgrade.
    for (seed, procedure) in [("20", "recover at the limits"), ("15", "restore at the limits")] {
        let arguments = ["--from", seed, "--steps", "2", "--only", procedure, "--previous"];
        succeed(workspace.example("drill").args(arguments).arg(&previous))?;
    }
    Ok(())
}

/// `fuzz ARGS`: the tests' build, in which an arithmetic overflow panics.
pub fn fuzz(arguments: &[String]) -> Result<(), Failure> {
    let workspace = Workspace::find()?;
    let program = if arguments.iter().any(|argument| argument == "--guided") {
        build_guided_fuzzer(&workspace)?
    } else {
        succeed(&mut workspace.build_for_tests(&["--bin=fuzz"]))?;
        workspace.tested_program("fuzz")
    };
    Err(Failure::Start { program: "fuzz".to_owned(), source: Command::new(program).args(arguments).exec() })
}

/// Returns the fuzzer with libFuzzer. Only our own crates are instrumented, so most dependencies are shared with the tests.
fn build_guided_fuzzer(workspace: &Workspace) -> Result<PathBuf, Failure> {
    setup::fuzz_programs()?;
    let mut build = workspace.build_for_tests(&["--bin=fuzz", "--features=fuzz/guided"]);
    succeed(build.env("RUSTC_WORKSPACE_WRAPPER", workspace.root.join("crates/tools/fuzz/instrument.sh")))?;

    // The fuzzer starts itself for each target, and by then an ordinary build may have replaced cargo's file.
    let path = workspace.tested_program("fuzz-guided");
    match fs::copy(workspace.tested_program("fuzz"), &path) {
        Ok(_) => Ok(path),
        Err(source) => Err(Failure::Write { path, source }),
    }
}

/// `bench WHAT [--json] ...`, and also `soak`.
pub fn bench(arguments: &[String]) -> Result<(), Failure> {
    let Some(what) = arguments.first() else {
        return Err(Failure::Usage("bench what? `cargo xtask bench claims`".to_owned()));
    };
    match what.as_str() {
        "events" | "rankings" | "slice" => postgres::provide()?,
        "fanout" => setup::fanout_programs()?,
        // These run in virtual time, so they need neither nodes nor a release build.
        "slas" | "nodes" => return sim(arguments),
        "large-gateway" => return large_gateway(&arguments[1..]),
        known if BENCHMARKS.split_whitespace().any(|name| name == known) => {}
        other => return Err(Failure::Usage(format!("there is no benchmark '{other}'"))),
    }
    setup::programs()?;
    exec_load_generator("bench", arguments)
}

/// This benchmark links the gateway, so it is a program of its own.
fn large_gateway(arguments: &[String]) -> Result<(), Failure> {
    setup::programs()?;
    let workspace = Workspace::find()?;
    succeed(&mut workspace.cargo_for_all("build", &["--release", "--bin=icefarm", "--example=large_gateway"]))?;
    let source = Command::new(workspace.program("examples/large_gateway")).args(arguments).exec();
    Err(Failure::Start { program: "large_gateway".to_owned(), source })
}

/// `load PROFILE [ARGS]`: the profile is a file, or the name of one in `load/profiles`.
pub fn load(arguments: &[String]) -> Result<(), Failure> {
    let Some((profile, rest)) = arguments.split_first() else {
        return Err(Failure::Usage("load what? `cargo xtask load village`, or a file".to_owned()));
    };
    let ours = Workspace::find()?.root.join("load/profiles").join(profile).with_extension("toml");
    let profile = if ours.exists() { ours.display().to_string() } else { profile.clone() };
    setup::programs()?;
    let arguments: Vec<String> = std::iter::once(profile).chain(rest.iter().cloned()).collect();
    exec_load_generator("run", &arguments)
}

/// `race [ARGS]`, `race profile [ARGS]`, `race paths [ARGS]`, or `race show FILE`.
pub fn race(arguments: &[String]) -> Result<(), Failure> {
    let profiles = arguments.first().is_some_and(|verb| verb == "profile" || verb == "paths");
    let needed = if profiles { setup::profile_programs } else { setup::race_programs };
    needed()?;
    let workspace = Workspace::find()?;
    build_for_load(&workspace, "release")?;
    let mut race = Command::new(build_race(&workspace)?);
    let icefarm = workspace.program("icefarm");
    let rest = match arguments {
        [show, ..] if show == "show" => arguments,
        [paths, rest @ ..] if paths == "paths" => {
            race.args(["paths", "--load"]).arg(workspace.program("icefarm-load"));
            rest
        }
        [_, rest @ ..] if profiles => {
            race.args(["profile", "--icefarm"]).arg(icefarm);
            rest
        }
        _ => {
            race.env("PATH", redis::provide(&workspace)?);
            race.args(["run", "--icefarm"]).arg(icefarm);
            arguments
        }
    };
    Err(Failure::Start { program: "race".to_owned(), source: race.args(rest).exec() })
}

/// Returns the race's program. It is a workspace of its own, so that building the game does not build its peers.
fn build_race(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let target = workspace.target.join("race");
    let mut build = workspace.cargo(&["build", "--release", "--manifest-path", "load/peers/Cargo.toml"]);
    succeed(build.arg("--target-dir").arg(&target))?;
    Ok(target.join("release/race"))
}

/// Compiles the race without optimization, to see that it still fits the workspace's crates.
pub fn compile_race(workspace: &Workspace) -> Result<(), Failure> {
    setup::race_build_programs()?;
    let mut build = workspace.cargo(&["build", "--locked", "--manifest-path", "load/peers/Cargo.toml"]);
    succeed(build.env("CARGO_PROFILE_DEV_DEBUG", "false").arg("--target-dir").arg(workspace.target.join("race")))
}

/// Installs and builds all that the benchmarks and the race need.
pub fn build_for_figures(workspace: &Workspace) -> Result<(), Failure> {
    setup::race_programs()?;
    setup::fanout_programs()?;
    postgres::provide()?;
    redis::provide(workspace)?;

    build_for_load(workspace, "release")?;
    build_simulator(workspace)?;
    build_race(workspace).map(drop)
}

/// Builds the optimized node and load generator. Cargo's progress goes to stderr, so stdout is left to the program.
fn build_for_load(workspace: &Workspace, profile: &str) -> Result<(), Failure> {
    succeed(&mut workspace.cargo_for_all("build", &["--profile", profile, "--bin=icefarm", "--bin=icefarm-load"]))
}

/// Turns this process into `icefarm-load VERB ARGUMENTS`; `--tuning` among them selects that profile. Returns only on failure.
fn exec_load_generator(verb: &str, arguments: &[String]) -> Result<(), Failure> {
    let (tuning, arguments): (Vec<_>, Vec<_>) = arguments.iter().partition(|argument| *argument == "--tuning");
    let profile = if tuning.is_empty() { "release" } else { "tuning" };

    let workspace = Workspace::find()?;
    build_for_load(&workspace, profile)?;
    let source = Command::new(workspace.target.join(profile).join("icefarm-load")).arg(verb).args(arguments).exec();
    Err(Failure::Start { program: "icefarm-load".to_owned(), source })
}

#[test]
fn bench_accepts_every_benchmark_of_the_load_generator() {
    let source = include_str!("../../../../load/src/bench/verbs.rs");
    let variants = source.lines().filter_map(|line| Some(line.strip_suffix("Args),")?.split_once('(')?.0));

    let variants: Vec<String> = variants.map(|name| name.trim().to_lowercase()).collect();
    let accepted: Vec<String> = BENCHMARKS.split_whitespace().map(|name| name.replace('-', "")).collect();
    assert_eq!(accepted, variants);
}
