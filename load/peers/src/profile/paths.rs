//! Flame graphs of the hot pure paths, each run alone in a process.

use super::perf;
use crate::Failure;
use crate::cli::PathsArgs;
use crate::common::signals::Signals;
use std::process::Stdio;
use tokio::process::Command;

/// The names that `icefarm-load paths` uses.
const PATHS: [&str; 9] = ["paxos-slot", "claim", "plant", "request", "answer", "pack", "unpack", "terrain", "bucket"];

/// The function that runs a path; the rest of the process is preparation.
const PATH_FUNCTION: &str = "hot_paths::Scene::run;";

/// Draws the flame graphs of all paths.
pub async fn run(args: &PathsArgs) -> Result<(), Failure> {
    perf::check()?;
    std::fs::create_dir_all(&args.out).map_err(|error| format!("{}: {error}", args.out.display()))?;
    let mut signals = Signals::listen()?;
    for path in PATHS {
        let mut command = Command::new(&args.load);
        // It is killed once it has been sampled for long enough.
        command.args(["paths", "--path", path, "--seconds", &(2 * args.seconds + 10).to_string()]);
        let mut running = command.stdin(Stdio::null()).kill_on_drop(true).spawn().map_err(|error| {
            format!("{}: {error}: `cargo build --release -p icefarm-load` makes it", args.load.display())
        })?;
        let pid = running.id().ok_or_else(|| format!("{path} ended at once"))?;
        let stacks = signals.interruptible(perf::stacks(pid, args.seconds, &args.out)).await.inspect_err(|_| {
            let _ = std::fs::remove_file(args.out.join(format!("{pid}.perf")));
        })?;
        running.kill().await?;
        let running = |stack: &String| Some(stack.split_once(PATH_FUNCTION)?.1.to_owned());
        let stacks: Vec<String> = stacks.iter().filter_map(running).collect();
        if stacks.is_empty() {
            return Err(format!("perf saw nothing of {path}").into());
        }
        let file = args.out.join(format!("flame-{path}.svg"));
        perf::draw(&stacks, path, &file)?;
        say!("{}", file.display());
    }
    Ok(())
}
