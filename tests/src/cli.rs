//! Runs the `icefarm` command line as scripts do, and asserts on its exit status, JSON and messages.

use crate::program::{Program, icefarm};
use serde_json::Value;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Generous, because each request has its own timeout, and an admin job takes as long as the cluster needs.
const COMMAND_TIMEOUT: Duration = Duration::from_mins(5);

/// The result of running the program.
#[derive(Debug)]
pub struct Answer {
    /// The command that was run.
    pub words: String,
    /// Its exit status; `None` if a signal ended it.
    pub status: Option<i32>,
    /// What the program wrote to stdout.
    pub stdout: String,
    /// What the program wrote to stderr.
    pub stderr: String,
}

impl Answer {
    /// Asserts that the program ended with this status.
    #[must_use]
    pub fn expect(self, status: i32) -> Self {
        assert_eq!(self.status, Some(status), "{self:#?}");
        self
    }

    /// The single JSON object on stdout.
    pub fn json(&self) -> Value {
        let value: Value = serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error} in {self:#?}"));
        assert!(value.is_object(), "not one object: {self:#?}");
        assert_eq!(self.stdout.trim_end().lines().count(), 1, "not on one line: {self:#?}");
        value
    }

    /// The JSON object on the last line of stdout.
    pub fn last_json(&self) -> Value {
        let last = self.stdout.lines().next_back().unwrap_or_default();
        serde_json::from_str(last).unwrap_or_else(|error| panic!("{error} in {self:#?}"))
    }

    /// Asserts that stderr mentions each of `words`.
    #[must_use]
    pub fn mentions(self, words: &[&str]) -> Self {
        for word in words {
            assert!(self.stderr.contains(word), "stderr does not mention '{word}': {self:#?}");
        }
        self
    }
}

/// Runs `icefarm` against one cluster.
#[derive(Clone, Debug)]
pub struct Cli {
    program: PathBuf,
    profile: PathBuf,
    folder: PathBuf,
    environment: Vec<(&'static str, String)>,
}

impl Cli {
    /// For the cluster with this client profile; the program runs in `folder`.
    pub fn new(profile: &Path, folder: &Path) -> Self {
        Self { program: icefarm(), profile: profile.to_owned(), folder: folder.to_owned(), environment: Vec::new() }
    }

    /// The same, with the program of another version.
    #[must_use]
    pub fn with(self, program: &Path) -> Self {
        Self { program: program.to_owned(), ..self }
    }

    /// The same, with these environment variables.
    #[must_use]
    pub fn with_environment(self, environment: Vec<(&'static str, String)>) -> Self {
        Self { environment, ..self }
    }

    /// Starts the program with `words`, split at blanks.
    pub fn spawn(&self, words: &str) -> Program {
        Program::start(&format!("icefarm {words}"), self.command().args(words.split_whitespace()))
    }

    /// The program, not started yet. It learns about the cluster only from `ICEFARM_CLUSTER`.
    pub fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.current_dir(&self.folder).env("ICEFARM_CLUSTER", &self.profile);
        for name in ["ICEFARM_DATABASE", "ICEFARM_KEY_FILE", "ICEFARM_LOG", "RUST_LOG", "CLICOLOR_FORCE", "FORCE_COLOR"]
        {
            command.env_remove(name);
        }
        harness::Postgres::hide_variables(&mut command);
        command.envs(self.environment.clone());
        command
    }

    /// Runs the program to its end.
    pub fn run<S: AsRef<OsStr>>(&self, words: &[S]) -> Answer {
        let mut command = self.command();
        run(command.args(words))
    }

    /// Runs the program with `words`, split at blanks, and `--json`; it must end with `status`.
    pub fn json(&self, words: &str, status: i32) -> Value {
        let words: Vec<&str> = words.split_whitespace().chain(["--json"]).collect();
        self.run(&words).expect(status).json()
    }

    /// Repeats a command until it succeeds: a shard may be without a leader for a moment.
    pub fn retry(&self, words: &str) {
        crate::until(&format!("`{words}` succeeds"), crate::LONG, || match self.words(words) {
            answer if answer.status == Some(0) => Ok(()),
            answer => Err(format!("{answer:?}")),
        });
    }

    /// Runs the program with `words`, split at blanks.
    pub fn words(&self, words: &str) -> Answer {
        self.run(&words.split_whitespace().collect::<Vec<_>>())
    }
}

/// Runs any command to its end.
pub fn run(command: &mut Command) -> Answer {
    let words: Vec<_> = command.get_args().map(|word| word.to_string_lossy().into_owned()).collect();
    let words = format!("icefarm {}", words.join(" "));
    let mut program = Program::start(&words, command);
    let status = program.wait_ended(COMMAND_TIMEOUT).code();
    Answer { words, status, stdout: program.stdout(), stderr: program.stderr() }
}
