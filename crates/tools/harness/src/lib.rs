//! The cluster harness of the tests and the benchmarks: real `icefarm` processes on this machine. No process outlives its handle, and
//! every failure is an [`Error`], because benchmarks are programs that must not panic.
//!
//! | module | purpose |
//! |---|---|
//! | `cluster` | founds a cluster; starts, signals, stops and reconfigures its nodes |
//! | `network` | a private network whose links can be cut |
//! | `small_disk` | a file system that can fill up or hang |
//! | `postgres` | a private PostgreSQL server, and a pooler in front of it |
//! | `process` | a child process and its captured output |
//! | [`procfs`] | the state, CPU time, memory and ports of processes |
//! | `temp_dir` | directories that concurrent clusters do not share |

mod cluster;
mod network;
mod postgres;
mod process;
pub mod procfs;
mod small_disk;
mod temp_dir;

pub use cluster::{Cluster, Size, node_command};
pub use network::Network;
pub use postgres::{Pooler, Postgres};
pub use process::{Process, signal};
pub use rustix::process::Signal;
pub use small_disk::SmallDisk;
pub use temp_dir::TempDir;
pub use test_ports::Ports;

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

/// The bounds of the pause between two checks of [`poll`].
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_millis(400);

/// A failure of the harness or of a process that it started.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message describes its variant")]
pub enum Error {
    #[error("cannot {action}: {source}")]
    Io { action: String, source: io::Error },
    #[error("timed out after {timeout:?} waiting until {condition}: {last}")]
    TimedOut { condition: String, timeout: Duration, last: String },
    #[error("{name} ended ({status}) before it printed '{line}':{output}")]
    EndedEarly { name: String, status: ExitStatus, line: String, output: String },
    #[error("{name} ended ({status}):{output}")]
    Ended { name: String, status: ExitStatus, output: String },
    #[error("{0} is not running")]
    NotRunning(String),
    #[error("{} has no {expected}", path.display())]
    Malformed { path: PathBuf, expected: String },
    #[error(transparent)]
    NoPort(#[from] test_ports::NoPort),
}

impl Error {
    fn io<E: Into<io::Error>>(action: String) -> impl FnOnce(E) -> Self {
        |source| Self::Io { action, source: source.into() }
    }
}

/// Polls `check` until it succeeds. After `timeout`, the error quotes the last reason that `check` gave.
pub fn poll<T>(condition: &str, timeout: Duration, mut check: impl FnMut() -> Result<T, String>) -> Result<T, Error> {
    let begin = Instant::now();
    loop {
        let checking = Instant::now();
        match check() {
            Ok(found) => return Ok(found),
            // A check may start a process. Repeated without a pause, it would take a core from the cluster that it waits for.
            Err(_) if begin.elapsed() < timeout => thread::sleep((8 * checking.elapsed()).clamp(MIN_PAUSE, MAX_PAUSE)),
            Err(last) => return Err(Error::TimedOut { condition: condition.to_owned(), timeout, last }),
        }
    }
}

/// Runs a short command that changes the machine, such as `ip`, and must succeed.
fn administer(command: &mut Command) -> Result<(), Error> {
    let name = format!("`{}`", format!("{command:?}").replace('"', ""));
    // A process group of its own keeps Ctrl-C from ending the command, which may be part of a cleanup.
    let output = command.process_group(0).output().map_err(Error::io(format!("start {name}")))?;
    if output.status.success() {
        return Ok(());
    }
    let said = format!(" {}", String::from_utf8_lossy(&output.stderr).trim_end());
    Err(Error::Ended { name, status: output.status, output: said })
}

fn read(path: &Path) -> Result<String, Error> {
    fs::read_to_string(path).map_err(Error::io(format!("read {}", path.display())))
}
