//! `cargo xtask test`: everything that CI runs.
//!
//! One build serves all steps. `cargo test` runs first, and then the tests that need set-up. These wait for disks and timers much of the
//! time, so the steps that only compute run in the background beside them.

use crate::{
    Failure, api, background, csharp, dist,
    executables::{self, TestExecutable},
    failed_tests, generate, lint, orchestrators, page, postgres, python, releases, run, setup, slowest, tidy,
    workspace::{ALL_TESTS, PROGRAMS_BUILT, Workspace, succeed},
};
use std::{
    env,
    ops::Range,
    path::PathBuf,
    process::Command,
    thread,
    time::{Duration, Instant},
};

/// The seeds that the simulator plays: in CI, and with `--all`. Seed 999 has a large cluster.
const SEEDS: Range<u64> = 800..1_000;
const ALL_SEEDS: Range<u64> = 0..1_000;
/// The arguments that make a test executable skip its `extended` modules, which only `--all` runs.
const SKIP_EXTENDED: [&str; 2] = ["--skip", "extended::"];
/// The harness limits the clusters that run at once. A test that waits to run alone holds a thread meanwhile, so there must be spare ones.
const CLUSTER_THREADS: &str = "24";
/// `RUST_TEST_THREADS` in `.cargo/config.toml`. Any other value is the user's, and is kept.
const DEFAULT_THREADS: &str = "12";

/// When a step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// In order, before anything else. The last of them is the build.
    Prepare,
    /// In order, after the build. Only the first may build in `target/debug`: later, a background step may hold cargo's lock.
    Foreground,
    /// At idle priority beside the foreground steps, so their results must not depend on timing.
    Background,
}

/// Which runs include a step that is not named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    Ci,
    All,
    Named,
}

use Phase::{Background, Foreground, Prepare};
use Scope::{All, Ci, Named};

struct Step {
    name: &'static str,
    about: &'static str,
    phase: Phase,
    scope: Scope,
    /// The cargo targets that must be built first.
    targets: &'static [&'static str],
    work: fn(&mut Run) -> Result<(), Failure>,
}

const BUILD: &str = "build";
/// All tests, and the programs that they start.
const EVERYTHING: &[&str] = &["--bins", "--examples", ALL_TESTS[0], ALL_TESTS[1]];

#[rustfmt::skip]
static STEPS: [Step; 26] = [
    Step { name: "setup", about: "programs that the tests need", phase: Prepare, scope: Ci, targets: &[], work: set_up },
    Step { name: "releases", about: "installs the SDKs of earlier releases, and builds their programs", phase: Prepare, scope: All, targets: &[],
        work: |run| releases::prepare(&run.workspace, run.options.all) },
    Step { name: BUILD, about: "the programs and tests that the other steps need", phase: Prepare, scope: Ci, targets: EVERYTHING,
        work: build },

    Step { name: "cargo", about: "`cargo test`, with the suites that it leaves out", phase: Foreground, scope: Ci, targets: EVERYTHING, work: cargo_test },
    Step { name: "page", about: "the web page: lints, types, unit tests, build", phase: Foreground, scope: Ci, targets: &[],
        work: |run| page::check(&run.workspace) },
    Step { name: "generated", about: "generated files are current", phase: Foreground, scope: Ci, targets: &[generate::TARGET],
        work: |run| generate::verify(&run.workspace) },
    Step { name: "ignored", about: "the tests that `cargo test` ignores; needs root", phase: Foreground, scope: Ci, targets: EVERYTHING,
        work: |run| run.crate_tests("--ignored").and(run.cluster_tests("--ignored")) },
    Step { name: "unit", about: "each crate's own tests, ignored or not", phase: Foreground, scope: Named, targets: &ALL_TESTS,
        work: |run| run.crate_tests("--include-ignored") },
    Step { name: "test", about: "clusters of real processes, ignored or not", phase: Foreground, scope: Named,
        targets: &["--bin=icefarm", "--bin=icefarm-load", "--test=cluster", "--test=smoke", "--example=release_*", "--example=large_gateway"],
        work: |run| run.cluster_tests("--include-ignored") },
    Step { name: "slowest", about: "runs the tests of `cargo`, and lists the slowest", phase: Foreground, scope: Named, targets: EVERYTHING,
        work: |run| slowest::list(&run.executables, &run.options.passed_on) },
    Step { name: "api", about: "the HTTP API against its OpenAPI document, and client programs", phase: Foreground, scope: Ci,
        targets: &["--bin=icefarm", "--example=openapi_conformance", "--example=programs"],
        work: |run| api::check(&run.workspace, run.options.all) },
    Step { name: "drill", about: "a minute of the runbook's procedures in combination", phase: Foreground, scope: Ci,
        targets: run::DRILL_TARGETS, work: |run| run::test_drill(&run.workspace, run.options.all) },
    Step { name: "browser", about: "the web page in a browser", phase: Foreground, scope: Ci,
        targets: &["--bin=icefarm", "--bin=icefarm-load"], work: |run| page::browse(&run.workspace, run.options.all) },
    Step { name: "engines", about: "the web page in Firefox and WebKit", phase: Foreground, scope: All, targets: &["--bin=icefarm"],
        work: |run| page::browse_in_other_engines(&run.workspace) },
    Step { name: "csharp", about: "the C# SDK: format, lints, vectors, a real cluster; also under Mono", phase: Foreground, scope: All,
        targets: &["--bin=icefarm"], work: |run| csharp::check(&run.workspace, &run.options.passed_on) },
    Step { name: "peers", about: "the race in load/peers compiles", phase: Foreground, scope: All, targets: &[],
        work: |run| run::compile_race(&run.workspace) },
    Step { name: "dist", about: "`dist --try`: the archive runs in a bare Debian", phase: Foreground, scope: All, targets: &[],
        work: |_| dist::run(&["--try".to_owned()]) },
    Step { name: "size", about: "prints the size of the program's machine code", phase: Foreground, scope: Named,
        targets: &["--bin=icefarm"], work: |run| succeed(Command::new("size").arg(run.workspace.tested_program("icefarm"))) },

    Step { name: "fmt", about: "formatting", phase: Background, scope: Ci, targets: &[], work: |run| lint::format(&run.workspace) },
    Step { name: "tidy", about: "house rules", phase: Background, scope: Ci, targets: &[], work: |_| tidy::run() },
    Step { name: "clippy", about: "lints; warnings are errors", phase: Background, scope: Ci, targets: &[],
        work: |run| lint::clippy(&run.workspace) },
    Step { name: "doc", about: "the documentation builds without warnings", phase: Background, scope: Ci, targets: &[],
        work: |run| lint::doc(&run.workspace) },
    Step { name: "doctests", about: "the examples in the documentation", phase: Background, scope: Ci, targets: &[],
        work: |run| succeed(&mut run.workspace.cargo_for_tests("test", &["--doc", "--no-fail-fast"])) },
    Step { name: "paths", about: "instruction counts of the hot paths", phase: Background, scope: Ci, targets: &["--bin=icefarm-load"],
        work: paths },
    Step { name: "fuzz", about: "the parsers, with earlier findings and a fixed set of mutated inputs", phase: Background, scope: Ci, targets: &["--bin=fuzz"],
        work: |run| succeed(&mut Command::new(run.workspace.tested_program("fuzz"))) },
    Step { name: "sim", about: "simulated clusters under faults", phase: Background, scope: Ci, targets: &["--bin=sim"],
        work: |run| run::seeds(&run.workspace, if run.options.all { ALL_SEEDS } else { SEEDS }) },
];

/// The command line of `test`.
#[derive(Debug, Default, PartialEq, Eq)]
struct Options {
    /// Whether the extended tests run too.
    all: bool,
    /// The chosen steps; none means all.
    steps: Vec<String>,
    /// Arguments for the test executables, such as a filter.
    passed_on: Vec<String>,
}

/// The state that the steps share.
struct Run {
    workspace: Workspace,
    options: Options,
    /// The test executables, once they are built.
    executables: Vec<TestExecutable>,
}

/// `test [--all] [STEP ...] [-- ARGS]`
pub fn run(arguments: &[String]) -> Result<(), Failure> {
    let options = Options::parse(arguments)?;
    let (prepare, foreground, background) = options.schedule();
    let (begun, workspace) = (Instant::now(), Workspace::find()?);
    let mut run = Run { workspace, options, executables: Vec::new() };
    let mut times = Vec::new();
    run.in_order(&prepare, &mut times)?;
    let names: Vec<_> = background.iter().map(|step| step.name).collect();
    // The build may have replaced this program's file.
    let program = PathBuf::from(format!("/proc/{}/exe", std::process::id()));
    let flags = if run.options.all { &["--all"][..] } else { &[] };
    let beside = background::run(&program, &names, flags, || run.in_order(&foreground, &mut times))?;
    // Each background step is a run with one named step, and must not claim that all steps passed.
    if run.options.steps.len() != 1 {
        println!("\nall steps passed in {}", seconds(begun.elapsed()));
        for (name, time) in times {
            println!("  {name:<10} {:>10}", seconds(time));
        }
        for (name, time) in beside {
            println!("  {name:<10} {:>10} in the background", seconds(time));
        }
    }
    Ok(())
}

/// The steps and what each checks, for the help.
pub fn describe_steps() -> String {
    let describe = |step: &Step| {
        let scope = match step.scope {
            Ci => "",
            All => " (with --all)",
            Named => " (only by name)",
        };
        format!("  {:<10} {}{scope}", step.name, step.about)
    };
    STEPS.each_ref().map(describe).join("\n")
}

impl Options {
    fn parse(arguments: &[String]) -> Result<Self, Failure> {
        let mut options = Self::default();
        let mut arguments = arguments.iter();
        while let Some(argument) = arguments.next() {
            match argument.as_str() {
                "--all" => options.all = true,
                "--" => options.passed_on.extend(arguments.by_ref().cloned()),
                name if STEPS.iter().any(|step| step.name == name) => options.steps.push(argument.clone()),
                unknown => {
                    let known = STEPS.each_ref().map(|step| step.name).join(", ");
                    return Err(Failure::Usage(format!("test has no step '{unknown}', only {known}")));
                }
            }
        }
        Ok(options)
    }

    fn includes(&self, step: &Step) -> bool {
        if self.steps.is_empty() {
            step.scope == Ci || step.scope == All && self.all
        } else {
            self.steps.iter().any(|name| name == step.name)
        }
    }

    /// The cargo targets of the chosen steps.
    fn targets(&self) -> Vec<&'static str> {
        let steps = STEPS.iter().filter(|step| self.includes(step));
        let mut targets: Vec<_> = steps.flat_map(|step| step.targets).copied().collect();
        targets.sort_unstable();
        targets.dedup();
        targets
    }

    /// The chosen steps and their prerequisites, by phase. Without foreground steps, the background steps run in the foreground.
    fn schedule(&self) -> (Vec<&'static Step>, Vec<&'static Step>, Vec<&'static Step>) {
        let is_needed = |step: &Step| self.includes(step) || step.name == BUILD && !self.targets().is_empty();
        let of = |phase| STEPS.iter().filter(|step| step.phase == phase && is_needed(step)).collect::<Vec<_>>();
        match of(Foreground) {
            foreground if foreground.is_empty() => (of(Prepare), of(Background), Vec::new()),
            foreground => (of(Prepare), foreground, of(Background)),
        }
    }
}

impl Run {
    fn in_order(&mut self, steps: &[&Step], times: &mut Vec<(&'static str, Duration)>) -> Result<(), Failure> {
        for step in steps {
            println!("\n== {}: {}", step.name, step.about);
            let begun = Instant::now();
            (step.work)(self).map_err(|cause| Failure::Step { name: step.name, cause: Box::new(cause) })?;
            times.push((step.name, begun.elapsed()));
        }
        Ok(())
    }

    /// `selection` is libtest's flag for ignored tests.
    fn crate_tests(&self, selection: &str) -> Result<(), Failure> {
        let chosen = self.executables.iter().filter(|executable| !executable.starts_clusters());
        executables::run(chosen, None, &self.test_arguments(selection))
    }

    fn cluster_tests(&self, selection: &str) -> Result<(), Failure> {
        install_for_clusters(&self.workspace, self.options.all)?;
        let chosen = self.executables.iter().filter(|executable| executable.starts_clusters());
        let is_default = env::var_os("RUST_TEST_THREADS").is_none_or(|threads| threads == DEFAULT_THREADS);
        executables::run(chosen, is_default.then_some(CLUSTER_THREADS), &self.test_arguments(selection))
    }

    fn test_arguments<'a>(&'a self, selection: &'a str) -> Vec<&'a str> {
        let skipped = SKIP_EXTENDED.into_iter().filter(|_| !self.options.all);
        skipped.chain([selection]).chain(self.options.passed_on.iter().map(String::as_str)).collect()
    }
}

fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

fn set_up(run: &mut Run) -> Result<(), Failure> {
    setup::programs()?;
    setup::test_programs()?;
    if run.options.all {
        setup::monitoring_programs()?;
        setup::pooler_programs()?;
    }
    postgres::provide()?;
    setup::components()
}

/// Each step installs the packages that it lacks. A whole run downloads them during the build instead.
fn build(run: &mut Run) -> Result<(), Failure> {
    let Run { workspace, options, executables } = run;
    let install = || install_for_clusters(workspace, options.all).and_then(|()| api::install(workspace).map(drop));

    thread::scope(|scope| {
        let installing = options.steps.is_empty().then(|| scope.spawn(install));
        *executables = executables::build(&mut workspace.build_for_tests(&options.targets()))?;
        installing.map_or(Ok(()), |thread| thread.join().expect("it does not panic"))
    })
}

fn install_for_clusters(workspace: &Workspace, extended: bool) -> Result<(), Failure> {
    python::install(workspace, "s3")?;
    releases::prepare(workspace, extended)?;
    if extended { orchestrators::provide(workspace) } else { Ok(()) }
}

fn cargo_test(run: &mut Run) -> Result<(), Failure> {
    let mut cargo = run.workspace.cargo_for_tests("test", &ALL_TESTS);
    failed_tests::run(cargo.args(["--no-fail-fast", "--"]).args(&run.options.passed_on).env(PROGRAMS_BUILT, "1"))
}

fn paths(run: &mut Run) -> Result<(), Failure> {
    let committed = run.workspace.root.join("load/instructions.toml");
    succeed(Command::new(run.workspace.tested_program("icefarm-load")).args(["paths", "--check"]).arg(committed))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options, Failure> {
        Options::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    fn scheduled(line: &str) -> [String; 3] {
        let phases: [_; 3] = parse(line).unwrap().schedule().into();
        phases.map(|steps| steps.iter().map(|step| step.name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn ci_runs_cargo_test_first_and_all_adds_the_long_steps() {
        let [prepare, foreground, background] = scheduled("");
        assert_eq!([&prepare, &foreground], ["setup build", "cargo page generated ignored api drill browser"]);
        assert_eq!(
            scheduled("--all"),
            ["setup releases build".into(), foreground + " engines csharp peers dist", background]
        );
    }

    #[test]
    fn named_steps_run_in_the_usual_order_after_their_prerequisites() {
        assert_eq!(scheduled("sim csharp test fmt"), ["build", "test csharp", "fmt sim"]);
        assert_eq!(scheduled("tidy"), ["", "tidy", ""]);
    }

    #[test]
    fn background_steps_run_in_the_foreground_if_nothing_else_does() {
        assert_eq!(scheduled("sim clippy"), ["build", "clippy sim", ""]);
    }

    #[test]
    fn only_what_the_chosen_steps_need_is_built() {
        assert_eq!(parse("sim browser").unwrap().targets(), ["--bin=icefarm", "--bin=icefarm-load", "--bin=sim"]);
        assert_eq!(parse("build").unwrap().targets(), ["--benches", "--bins", "--examples", "--tests"]);
    }

    #[test]
    fn arguments_after_two_dashes_are_passed_on() {
        let expected =
            Options { all: true, steps: vec!["test".into()], passed_on: vec!["storms".into(), "--all".into()] };
        assert_eq!(parse("test --all -- storms --all").unwrap(), expected);
    }

    #[test]
    fn an_unknown_step_is_a_mistake_in_usage_that_lists_the_steps() {
        let failure = parse("fmt lint").unwrap_err();
        assert_eq!(failure.status(), 2);
        assert!(failure.to_string().contains("'lint', only setup, releases,"), "{failure}");
    }

    #[test]
    fn a_failed_step_says_how_to_run_it_again() {
        let failure = Failure::Step { name: "tidy", cause: Box::new(Failure::Untidy(2)) };
        assert_eq!(failure.status(), 1);
        assert!(failure.to_string().ends_with("cargo xtask test tidy"), "{failure}");
    }
}
