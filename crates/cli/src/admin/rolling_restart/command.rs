//! Runs the operator's command for one node.
//!
//! The command has a session of its own, and so no terminal. A prompt then fails at once, and the terminal's signals do not reach it.

use super::interrupt::Interrupt;
use super::{ACTION, domains};
use crate::cluster::processes;
use crate::output::{Exit, Failure, stdout};
use paxos::NodeId;
use placement::Location;
use rustix::process::Signal;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, io};

/// The time between SIGTERM and SIGKILL.
const KILL_DELAY: Duration = Duration::from_secs(1);

pub async fn run(script: &str, node: NodeId, location: &Location, interrupt: &Interrupt) -> Result<(), Failure> {
    // The standard library cannot begin a session without unsafe code. `setsid` executes the shell in its own process.
    let mut command = Command::new("setsid");
    command.args(["sh", "-c", script]).stdin(Stdio::null()).stdout(io::stderr());
    command.env("ICEFARM_NODE", node.to_string());
    command.env("ICEFARM_MACHINE", &location.machine);
    command.env("ICEFARM_HOST", domains::host(&location.quic));

    let mut child = command.spawn().map_err(|error| Failure::cannot("run the command with `setsid`", error))?;
    let session = child.id();
    let mut exit = tokio::task::spawn_blocking(move || child.wait());
    let announce = |left: Duration| {
        let left = left.as_secs_f64();
        stdout::note(format_args!("the command for {node} has {left:.0} s to finish; interrupt again to end it now"));
    };

    let problem = tokio::select! {
        biased;
        status = &mut exit => {
            let status = status.map_err(io::Error::other).flatten();
            match status.map_err(|error| Failure::cannot("wait for the command", error))? {
                status if status.success() => return Ok(()),
                status => format!("failed ({status})"),
            }
        }
        () = interrupt.expired(announce) => {
            signal_session(session, Signal::TERM);
            let _ = tokio::time::timeout(KILL_DELAY, exit).await;
            signal_session(session, Signal::KILL);
            "was interrupted".to_owned()
        }
    };
    Err(Failure::new(Exit::Rejected, format!("{ACTION}: the command for {node} {problem}, and {node} may be down")))
}

/// Signals every process of the session. One process group would not do: programs such as `timeout` begin their own.
fn signal_session(session: u32, signal: Signal) {
    let session_of = |pid: u32| -> Option<u32> {
        // The name is in parentheses, and may contain anything. The state, the parent, the group and the session follow it.
        let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
        String::from_utf8_lossy(&stat).rsplit_once(')')?.1.split_whitespace().nth(3)?.parse().ok()
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    for pid in pids.filter(|pid| session_of(*pid) == Some(session)) {
        processes::signal(pid, signal);
    }
}
