//! `cargo xtask test`: everything that CI runs.
//!
//! The cheap checks come first. Then cargo builds all that the chosen steps need. The tests that follow wait for disks and
//! timers much of the time, so the steps that only compute run in the background beside them.

use crate::{
    Failure, api, background, code_size, csharp,
    executables::{self, TestExecutable},
    generate, lint, orchestrators, page, postgres, python, releases, run, setup, tidy,
    workspace::{Workspace, succeed},
};
use std::{
    process::Command,
    thread,
    time::{Duration, Instant},
};

/// The number of clusters that the simulator plays in CI.
const SEEDS: &str = "1000";
/// The test target whose tests start real clusters.
pub const CLUSTER_TESTS: &str = "cluster";
/// The arguments that make a test executable skip its `extended` modules, which only `--all` runs.
pub const SKIP_EXTENDED: [&str; 2] = ["--skip", "extended::"];

/// When a step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// In order, before anything else. The last of them is the build.
    Prepare,
    /// In order, after the build. These steps must not invoke cargo on the workspace: it would wait for the background steps' lock.
    Foreground,
    /// At idle priority beside the foreground steps, so their results must not depend on timing.
    Background,
}

use Phase::{Background, Foreground, Prepare};

struct Step {
    name: &'static str,
    about: &'static str,
    phase: Phase,
    /// The cargo targets that must be built first.
    targets: &'static [&'static str],
    work: fn(&mut Run) -> Result<(), Failure>,
}

const BUILD: &str = "build";
/// This step needs the .NET SDK, so it runs only with `--all`, or by name.
const CSHARP: &str = "csharp";

/// The foreground steps that are least sensitive to timing come first, while the background is busiest.
#[rustfmt::skip]
static STEPS: [Step; 19] = [
    Step { name: "setup", about: "programs that the tests need", phase: Prepare, targets: &[], work: set_up },
    Step { name: "fmt", about: "formatting", phase: Prepare, targets: &[], work: |run| lint::format(&run.workspace) },
    Step { name: "tidy", about: "house rules", phase: Prepare, targets: &[], work: |_| tidy::run() },
    Step { name: "page", about: "the web page: lints, types, unit tests, build", phase: Prepare, targets: &[],
        work: |run| page::check(&run.workspace) },
    Step { name: "releases", about: "the SDKs of earlier releases; with --all, their programs", phase: Prepare, targets: &[],
        work: |run| releases::prepare(&run.workspace, run.options.all) },
    Step { name: BUILD, about: "the programs and tests that the other steps need", phase: Prepare, targets: &[], work: build },
    Step { name: "generated", about: "generated files are current", phase: Foreground, targets: &[generate::TARGET],
        work: |run| generate::verify(&run.workspace) },
    Step { name: "size", about: "the program's machine code is within its budget", phase: Foreground, targets: &["--bin=icefarm"],
        work: |run| code_size::check(&run.workspace.tested_program("icefarm"), code_size::DEV_BUDGET) },
    Step { name: "unit", about: "each crate's own tests", phase: Foreground, targets: &["--test=*"], work: unit },
    Step { name: "api", about: "the HTTP API against its OpenAPI document, and client programs", phase: Foreground,
        targets: &["--bin=icefarm", "--example=openapi_conformance", "--example=programs"],
        work: |run| api::check(&run.workspace, run.options.all) },
    Step { name: "test", about: "clusters of real processes", phase: Foreground,
        targets: &["--bin=icefarm", "--bin=icefarm-load", "--test=cluster", "--example=release_*"], work: clusters },
    Step { name: "drill", about: "a minute of the runbook's procedures in combination", phase: Foreground, targets: run::DRILL_TARGETS,
        work: |run| succeed(Command::new(run.workspace.tested_program("examples/drill")).args(["--from", "1", "--minutes", "1"])) },
    Step { name: "browser", about: "the web page in a browser", phase: Foreground, targets: &["--bin=icefarm", "--bin=icefarm-load"],
        work: |run| page::browse(&run.workspace) },
    Step { name: CSHARP, about: "with --all, the C# SDK: format, lints, vectors, a real cluster", phase: Foreground,
        targets: &["--bin=icefarm"], work: |run| csharp::check(&run.workspace, &run.options.passed_on) },
    Step { name: "clippy", about: "lints; warnings are errors", phase: Background, targets: &[],
        work: |run| lint::clippy(&run.workspace) },
    Step { name: "doc", about: "the documentation and its examples", phase: Background, targets: &[],
        work: |run| lint::doc(&run.workspace) },
    Step { name: "paths", about: "instruction counts of the hot paths", phase: Background, targets: &["--bin=icefarm-load"],
        work: paths },
    Step { name: "fuzz", about: "the parsers, with a fixed set of mutated inputs", phase: Background, targets: &["--bin=fuzz"],
        work: |run| succeed(&mut Command::new(run.workspace.tested_program("fuzz"))) },
    Step { name: "sim", about: "1,000 simulated clusters under faults", phase: Background, targets: &["--bin=sim"],
        work: |run| run::seeds(&run.workspace, SEEDS) },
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
    let program = std::env::current_exe().map_err(|source| Failure::Start { program: "xtask".to_owned(), source })?;
    let beside = background::run(&program, &names, || run.in_order(&foreground, &mut times))?;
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
    STEPS.iter().map(|step| format!("  {:<10} {}", step.name, step.about)).collect::<Vec<_>>().join("\n")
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

    fn names(&self, step: &str) -> bool {
        if self.steps.is_empty() { self.all || step != CSHARP } else { self.steps.iter().any(|name| name == step) }
    }

    /// The cargo targets of the chosen steps, or of all steps if `build` itself is chosen.
    fn targets(&self) -> Vec<&'static str> {
        let steps = STEPS.iter().filter(|step| self.names(BUILD) || self.names(step.name));
        let mut targets: Vec<_> = steps.flat_map(|step| step.targets).copied().collect();
        targets.sort_unstable();
        targets.dedup();
        targets
    }

    /// The chosen steps and their prerequisites, by phase. Without foreground steps, the background steps run in the foreground.
    fn schedule(&self) -> (Vec<&'static Step>, Vec<&'static Step>, Vec<&'static Step>) {
        let is_needed = |step: &Step| match step.name {
            BUILD => !self.targets().is_empty(),
            "releases" => self.names("releases") || self.names("test"),
            name => self.names(name),
        };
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

    /// Runs the cluster tests, or all other tests, on this many threads.
    fn test(&self, clusters: bool, threads: usize) -> Result<(), Failure> {
        let skipped = SKIP_EXTENDED.into_iter().filter(|_| !self.options.all);
        let arguments: Vec<&str> = skipped.chain(self.options.passed_on.iter().map(String::as_str)).collect();
        let chosen = self.executables.iter().filter(|executable| (executable.target == CLUSTER_TESTS) == clusters);
        executables::run(chosen, threads, &arguments)
    }
}

fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

fn set_up(_: &mut Run) -> Result<(), Failure> {
    setup::programs()?;
    setup::test_programs()?;
    postgres::provide()?;
    setup::components()
}

fn build(run: &mut Run) -> Result<(), Failure> {
    if run.options.names(BUILD) || run.options.names("unit") {
        // `cargo test` uses the unoptimized profile, which suits only the unit tests.
        run.executables =
            executables::build(&mut run.workspace.cargo_for_all("test", &["--no-run", "--lib", "--bins"]))?;
    }
    run.executables.extend(executables::build(&mut run.workspace.cargo_for_all("build", &run.options.targets()))?);
    Ok(())
}

fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

fn unit(run: &mut Run) -> Result<(), Failure> {
    run.test(false, cores())
}

/// A cluster waits most of the time, so there are more clusters than cores. The limit is for the disk, which all of them sync.
fn clusters(run: &mut Run) -> Result<(), Failure> {
    python::install(&run.workspace, "s3")?;
    if run.options.all {
        orchestrators::provide(&run.workspace)?;
    }
    run.test(true, (2 * cores()).min(8))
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
    fn without_names_every_step_runs_once_and_setup_is_first() {
        assert_eq!(scheduled("--all").join(" "), STEPS.each_ref().map(|step| step.name).join(" "));
        assert_eq!(STEPS[0].name, "setup");
    }

    #[test]
    fn the_csharp_step_needs_all_or_its_name() {
        assert_eq!(scheduled("").join(" "), scheduled("--all").join(" ").replace(" csharp", ""));
        assert_eq!(scheduled("csharp"), ["build", "csharp", ""]);
    }

    #[test]
    fn named_steps_run_in_the_usual_order_after_their_prerequisites() {
        assert_eq!(scheduled("sim test fmt"), ["fmt releases build", "test", "sim"]);
        assert_eq!(scheduled("tidy"), ["tidy", "", ""]);
    }

    #[test]
    fn background_steps_run_in_the_foreground_if_nothing_else_does() {
        assert_eq!(scheduled("sim clippy"), ["build", "clippy sim", ""]);
    }

    #[test]
    fn only_what_the_chosen_steps_need_is_built() {
        assert_eq!(parse("sim browser").unwrap().targets(), ["--bin=icefarm", "--bin=icefarm-load", "--bin=sim"]);
        assert_eq!(parse("build").unwrap().targets(), parse("").unwrap().targets());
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
        assert!(failure.to_string().contains("'lint', only setup, fmt,"), "{failure}");
    }

    #[test]
    fn a_failed_step_says_how_to_run_it_again() {
        let failure = Failure::Step { name: "tidy", cause: Box::new(Failure::Untidy(2)) };
        assert_eq!(failure.status(), 1);
        assert!(failure.to_string().ends_with("cargo xtask test tidy"), "{failure}");
    }
}
