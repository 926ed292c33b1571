//! The command line of `icefarm`: runs nodes, plays, and operates clusters.
//!
//! The program decides nothing about the game or the cluster: it sends requests through the SDK and presents the answer in words, as a
//! drawing, or (`--json`) as one object whose shape scripts rely on. Scripts also rely on its exit status (`output::Exit`).
//!
//! A module imports only modules above it in this table.
//!
//! | module | contents |
//! |---|---|
//! | `output` | text, JSON, the log, errors and exit statuses |
//! | `args`, `runtime` | shared options and value parsers; the tokio runtime |
//! | `cluster` | `cluster`, `up`, `node`, `gateway` and `wan`: creates and runs clusters |
//! | `session` | the connection to a running cluster |
//! | `economy` | `rules check`: a world file's economy, for designers |
//! | `play` | the players' subcommands |
//! | `admin` | `admin`: the operators' subcommands |
//! | `history` | `history`, the service; `events` and `ranking`, which query it |
//! | `lab` | `lab`: compares textbook protocols |
//! | `cli` | the tree of subcommands |

mod admin;
mod args;
mod cli;
mod cluster;
mod economy;
mod history;
mod lab;
mod output;
mod play;
mod runtime;
mod session;
#[cfg(test)]
mod test_data;

use cli::{Cli, Verb};
use output::{Exit, Failure, log, stdout, streams};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::ExitCode;

/// Runs the command that the process was started with.
pub fn main() -> ExitCode {
    let cli = match Cli::from_args(std::env::args_os()) {
        Ok(cli) => cli,
        Err(error) => return report_usage_error(&error),
    };
    let json = cli.globals.json;
    // The values that the panic left in an uncertain state are dropped with it and never used again.
    let result = catch_unwind(AssertUnwindSafe(|| run(cli))).unwrap_or_else(|_| {
        Err(Failure::new(Exit::Bug, "this is a bug: the lines above say where")
            .hint("please report them with what you typed; whether a command took effect is unknown"))
    });
    let status = match result.and_then(|()| stdout::drain()) {
        Ok(()) => Exit::Done.into(),
        Err(failure) => {
            if json && !failure.json_printed {
                // If stdout itself is broken, stderr and the exit status still report the failure.
                let _ = stdout::json(&failure.refusal());
            }
            log::print_failure(&failure);
            let _ = stdout::drain();
            failure.status.into()
        }
    };
    streams::drain_logs();
    status
}

fn run(cli: Cli) -> Result<(), Failure> {
    match cli.verb {
        Verb::Up(args) => cluster::up::run(&args),
        Verb::Gateway(args) => cluster::gateway::run(&args, cli.globals.json),
        Verb::Node(args) => cluster::node::run(&args, cli.globals.json),
        Verb::Cluster(verb) => cluster::run(&cli.globals, &verb),
        Verb::Wan(verb) => cluster::wan::run(&cli.globals, verb),
        Verb::Play(verb) => play::run(&cli.globals, &verb),
        Verb::History(verb) => history::run(&cli.globals, &verb),
        Verb::Admin(verb) => admin::run(&cli.globals, verb),
        Verb::Lab(args) => lab::run(&args, cli.globals.json),
        Verb::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut cli::command(), "icefarm", &mut script);
            stdout::text(&String::from_utf8_lossy(&script))
        }
        Verb::Man { folder } => std::fs::create_dir_all(&folder)
            .and_then(|()| write_manual(&cli::command(), &folder))
            .map_err(|error| Failure::machine(format!("cannot write to {}: {error}", folder.display()))),
    }
}

/// Writes a manual page for `command` and for each of its subcommands.
fn write_manual(command: &clap::Command, folder: &Path) -> io::Result<()> {
    for verb in command.get_subcommands().filter(|verb| verb.get_name() != "help") {
        write_manual(verb, folder)?;
    }
    clap_mangen::Man::new(command.clone()).generate_to(folder).map(drop)
}

/// Prints help, the version or a usage error. With `--json`, an error is printed as JSON too.
fn report_usage_error(error: &clap::Error) -> ExitCode {
    let words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let text = error.render().to_string();
    let failure = Failure::usage(text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ").trim());

    if error.use_stderr() && words.iter().any(|word| word == "--json") {
        let _ = stdout::json(&failure.refusal());
    }
    if error.use_stderr() && cli::asks_for_json_log(&words) {
        log::choose_json();
        log::print_failure(&failure);
        return failure.status.into();
    }

    // If the reader has closed the pipe, that was its choice.
    let _ = error.print();
    if error.use_stderr() { Exit::Usage.into() } else { Exit::Done.into() }
}
