//! A child process whose output is captured.

use crate::{Error, Signal, poll, procfs};
use rustix::process::{Pid, kill_process};
use std::io::{self, Read};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The number of lines of each output stream that an error quotes.
const QUOTED_LINES: usize = 20;

/// A child process; killed when dropped.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
    stdout: Capture,
    stderr: Capture,
}

impl Process {
    /// Starts a process without stdin. Errors refer to it as `name`.
    pub fn spawn(name: &str, command: &mut Command) -> Result<Self, Error> {
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = child.map_err(Error::io(format!("start {name}")))?;
        let stdout = Capture::new(child.stdout.take().expect("piped above"));
        let stderr = Capture::new(child.stderr.take().expect("piped above"));
        Ok(Self { name: name.to_owned(), child, stdout, stderr })
    }

    /// Runs a process that must succeed within two minutes, and returns its stdout.
    pub fn run(name: &str, command: &mut Command) -> Result<String, Error> {
        let mut process = Self::spawn(name, command)?;
        let status = process.wait(Duration::from_mins(2))?;
        if status.success() { Ok(process.stdout()) } else { Err(process.ended_with(status)) }
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The output to stdout so far.
    pub fn stdout(&self) -> String {
        self.stdout.text()
    }

    /// The output to stderr so far.
    pub fn stderr(&self) -> String {
        self.stderr.text()
    }

    /// Fails, with the last lines of the output, if the process has ended.
    pub fn check_running(&mut self) -> Result<(), Error> {
        self.status().map_or(Ok(()), |status| Err(self.ended_with(status)))
    }

    /// Waits until the process has ended and all of its output has been read.
    pub fn wait(&mut self, timeout: Duration) -> Result<ExitStatus, Error> {
        let condition = format!("{} has ended", self.name);
        let status = poll(&condition, timeout, || self.status().ok_or_else(|| "still running".to_owned()))?;
        for reader in [&mut self.stdout.reader, &mut self.stderr.reader].into_iter().filter_map(Option::take) {
            let _ = reader.join();
        }
        Ok(status)
    }

    /// Waits until the process has printed `line` to stdout.
    pub fn wait_line(&mut self, line: &str, timeout: Duration) -> Result<(), Error> {
        let has_printed = |process: &Self| process.stdout().lines().any(|printed| printed == line);
        poll(&format!("{} prints '{line}'", self.name), timeout, || {
            if has_printed(self) || self.status().is_some() { Ok(()) } else { Err(self.last_lines()) }
        })?;
        if has_printed(self) {
            return Ok(());
        }
        let status = self.wait(timeout)?;
        Err(Error::EndedEarly { name: self.name.clone(), status, line: line.to_owned(), output: self.last_lines() })
    }

    /// Sends the process a signal, unless it has ended: its id may belong to another process by now.
    pub fn signal(&mut self, with: Signal) {
        if self.status().is_none() {
            let _ = deliver(self.pid(), with);
        }
    }

    /// Sends SIGKILL, and reaps the process.
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.child.wait();
    }

    fn status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    fn ended_with(&self, status: ExitStatus) -> Error {
        Error::Ended { name: self.name.clone(), status, output: self.last_lines() }
    }

    fn last_lines(&self) -> String {
        let texts = [self.stdout(), self.stderr()];
        let lines = texts.iter().flat_map(|text| text.lines().skip(text.lines().count().saturating_sub(QUOTED_LINES)));
        lines.flat_map(|line| ["\n  ", line]).collect()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Sends a signal to the process with this id.
pub fn signal(pid: u32, with: Signal) -> Result<(), Error> {
    let target = i32::try_from(pid).ok().and_then(Pid::from_raw).ok_or(io::ErrorKind::InvalidInput.into());
    let sent: io::Result<()> = target.and_then(|target| Ok(kill_process(target, with)?));
    sent.map_err(Error::io(format!("signal process {pid}")))
}

/// Sends a signal, and after SIGSTOP waits until the process has stopped. The kernel gives the signal to one thread, and the other threads
/// keep serving until that one is scheduled.
pub(crate) fn deliver(pid: u32, with: Signal) -> Result<(), Error> {
    signal(pid, with)?;
    if with != Signal::STOP {
        return Ok(());
    }
    poll(&format!("process {pid} has stopped"), Duration::from_mins(1), || {
        if procfs::is_stopped(pid) { Ok(()) } else { Err("a thread runs".to_owned()) }
    })
}

/// An output stream that a thread drains, so that the process never blocks on a full pipe.
#[derive(Debug)]
struct Capture {
    bytes: Arc<Mutex<Vec<u8>>>,
    reader: Option<JoinHandle<()>>,
}

impl Capture {
    fn new(mut stream: impl Read + Send + 'static) -> Self {
        let bytes = Arc::new(Mutex::new(Vec::new()));
        let shared = bytes.clone();
        let reader = thread::spawn(move || {
            let mut buffer = [0; 4_096];
            while let Ok(count @ 1..) = stream.read(&mut buffer) {
                shared.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(&buffer[..count]);
            }
        });
        Self { bytes, reader: Some(reader) }
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes.lock().unwrap_or_else(PoisonError::into_inner)).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_early_exit_and_a_timeout_are_errors_that_quote_the_output() {
        let shell = |script| Process::spawn("sh", Command::new("sh").args(["-c", script])).unwrap();
        let early = shell("echo no port >&2; exit 6").wait_line("ready", Duration::from_mins(1)).unwrap_err();
        assert!(matches!(&early, Error::EndedEarly { output, .. } if output.contains("no port")), "{early}");
        let mut server = shell("echo ready; exec sleep 600");
        server.wait_line("ready", Duration::from_mins(1)).unwrap();
        let late = server.wait_line("done", Duration::ZERO).unwrap_err();
        assert!(matches!(&late, Error::TimedOut { last, .. } if last.contains("ready")), "{late}");
        let pid = server.pid();
        drop(server);
        assert!(!procfs::is_running(pid));
    }

    #[test]
    fn a_process_has_stopped_when_sigstop_returns() {
        let mut process = Process::spawn("yes", Command::new("sh").args(["-c", "exec yes >/dev/null"])).unwrap();
        for _ in 0..20 {
            process.signal(Signal::STOP);
            assert!(procfs::is_stopped(process.pid()));
            process.signal(Signal::CONT);
            assert!(!procfs::is_stopped(process.pid()));
        }
    }
}
