//! The error type of all `xtask` commands, and its exit status.

use std::{fmt, io};

/// Printed after `xtask: `, so each message says what happened and what to do next.
#[derive(Debug)]
pub enum Failure {
    /// The command line makes no sense.
    Usage(String),
    /// A program could not be started.
    Start {
        /// The program.
        program: String,
        /// The cause.
        source: io::Error,
    },
    /// A program failed, and has already said why.
    Ended {
        /// The command that was run.
        command: String,
        /// Its exit status.
        status: std::process::ExitStatus,
    },
    /// Something has to be installed on this machine first.
    Missing(String),
    /// A file could not be read.
    Read {
        /// The file.
        path: std::path::PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A file could not be written.
    Write {
        /// The file.
        path: std::path::PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A file of this repository is not as it should be.
    Malformed {
        /// The file.
        path: String,
        /// What is wrong with it.
        problem: String,
    },
    /// Cargo's output could not be understood.
    Cargo(String),
    /// A step of `cargo xtask test`.
    Step {
        /// The name of the step.
        name: &'static str,
        /// The failure of the step.
        cause: Box<Failure>,
    },
    /// House rules were broken; the findings have been printed.
    Untidy(usize),
    /// Mutants that no test notices, or unneeded entries in the list of accepted ones; both have been printed.
    Mutants {
        /// The number of survivors that are not on the list.
        survivors: usize,
        /// The number of entries without a survivor.
        stale: usize,
    },
}

impl Failure {
    /// The exit status of the process.
    pub fn status(&self) -> u8 {
        match self {
            Self::Usage(_) => 2,
            _ => 1,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Usage(problem) => write!(f, "{problem}: `cargo xtask help` lists what there is"),
            Self::Start { program, source } => write!(f, "cannot start {program}: {source}"),
            Self::Ended { command, status } => write!(f, "`{command}` failed ({status})"),
            Self::Missing(what) => f.write_str(what),
            Self::Read { path, source } => write!(f, "cannot read {}: {source}", path.display()),
            Self::Write { path, source } => write!(f, "cannot write {}: {source}", path.display()),
            Self::Malformed { path, problem } => write!(f, "{path}: {problem}"),
            Self::Cargo(problem) => write!(f, "unexpected output from cargo: {problem}"),
            Self::Step { name, cause } => {
                write!(f, "step {name} failed: {cause}\nxtask: to run just this step again: cargo xtask test {name}")
            }
            Self::Untidy(1) => f.write_str("1 house rule is broken, see above"),
            Self::Untidy(count) => write!(f, "{count} house rules are broken, see above"),
            Self::Mutants { survivors, stale } => write!(
                f,
                "{survivors} mutants survived and {stale} accepted ones did not, see above: kill them by a test or simpler \
                 code, or accept the equivalent in {} with a reason",
                crate::mutants::LIST
            ),
        }
    }
}
