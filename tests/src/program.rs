//! One child process and its output.

use crate::wait::until;
use rustix::process::{Pid, Signal, kill_process};
use std::io::Read;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

/// The `icefarm` program that was built together with the tests.
///
/// # Panics
/// If it does not exist.
pub fn icefarm() -> PathBuf {
    built("icefarm")
}

/// One of our programs that was built together with the tests.
///
/// # Panics
/// If it does not exist.
pub fn built(name: &str) -> PathBuf {
    let tests = std::env::current_exe().expect("this program has a file");
    let folder = tests.ancestors().nth(2).expect("test programs are in a folder of the build's");
    let program = folder.join(name);
    assert!(program.exists(), "{} is not there: run `cargo xtask test build` first", program.display());
    program
}

/// What `cargo xtask test releases` has prepared of the release that introduced feature level `level`: `sdk`, or with `--all` `icefarm`.
///
/// # Panics
/// If it does not exist.
pub fn released(level: u32, name: &str) -> PathBuf {
    let path = icefarm().with_file_name("../releases").join(level.to_string()).join(name);
    let missing = |_| panic!("{} is not there: run `cargo xtask test --all releases` first", path.display());
    path.canonicalize().unwrap_or_else(missing)
}

/// A child process; killed when dropped.
#[derive(Debug)]
pub struct Program {
    name: String,
    child: Child,
    stdout: Said,
    stderr: Said,
}

impl Program {
    /// Starts a process without stdin; panics refer to it as `name`.
    ///
    /// # Panics
    /// If the process cannot be started.
    pub fn start(name: &str, command: &mut Command) -> Self {
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = child.unwrap_or_else(|error| panic!("cannot start {name}: {error}"));
        let stdout = Said::listen(child.stdout.take().expect("piped above"));
        let stderr = Said::listen(child.stderr.take().expect("piped above"));
        Self { name: name.to_owned(), child, stdout, stderr }
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The exit status, if the process has ended.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be asked about")
    }

    /// Waits until the process has ended and all of its output has been read.
    ///
    /// # Panics
    /// If the process runs for longer than `within`.
    pub fn wait_ended(&mut self, within: Duration) -> ExitStatus {
        let what = format!("{} ends", self.name);
        let status = until(&what, within, || self.ended().ok_or_else(|| "it goes on".to_owned()));
        self.stdout.finish();
        self.stderr.finish();
        status
    }

    /// The output to stdout so far.
    pub fn stdout(&self) -> String {
        self.stdout.text()
    }

    /// The output to stderr so far.
    pub fn stderr(&self) -> String {
        self.stderr.text()
    }

    /// Waits until the process has written `line` to stdout.
    ///
    /// # Panics
    /// If it does not do so in time, or ends first; the message includes its output.
    pub fn wait_line(&mut self, line: &str, within: Duration) {
        let what = format!("{} says '{line}'", self.name);
        until(&what, within, || {
            if self.stdout().lines().any(|said| said == line) {
                return Ok(());
            }
            if let Some(status) = self.ended() {
                self.stderr.finish();
                panic!("{} ended ({status}) before it said '{line}': {}{}", self.name, self.stdout(), self.stderr());
            }
            Err(format!("it said {:?} and {:?}", self.stdout(), self.stderr()))
        });
    }

    /// Sends the process a signal.
    pub fn signal(&self, with: Signal) {
        signal(self.pid(), with);
    }

    /// Kills the process.
    pub fn kill(&mut self) {
        // The process may already have ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs another program to its end.
///
/// # Panics
/// If the program fails.
pub fn run_to_end(name: &str, command: &mut Command) {
    let mut program = Program::start(name, command);
    let status = program.wait_ended(Duration::from_mins(1));
    assert!(status.success(), "{name}: {status}: {}{}", program.stdout(), program.stderr());
}

/// Sends a signal to a process, unless it has already ended.
pub fn signal(pid: u32, with: Signal) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        let _ = kill_process(pid, with);
    }
}

/// Whether this process exists and has not ended. A zombie has ended, unless one of its threads is still in a sync, which keeps the files
/// and their locks open.
pub fn is_running(pid: u32) -> bool {
    let Ok(threads) = std::fs::read_dir(format!("/proc/{pid}/task")) else { return false };
    threads.flatten().any(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        // The state follows the name, which is in parentheses and may contain anything.
        let state = stat.rsplit_once(')').and_then(|(_, rest)| rest.trim_start().chars().next());
        !matches!(state, Some('Z' | 'X') | None)
    })
}

#[derive(Debug)]
struct Said {
    bytes: Arc<Mutex<Vec<u8>>>,
    listener: Option<JoinHandle<()>>,
}

impl Said {
    fn listen(mut from: impl Read + Send + 'static) -> Self {
        let bytes = Arc::new(Mutex::new(Vec::new()));
        let shared = bytes.clone();
        let listener = std::thread::spawn(move || {
            let mut buffer = [0; 4_096];
            while let Ok(count @ 1..) = from.read(&mut buffer) {
                shared.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(&buffer[..count]);
            }
        });
        Self { bytes, listener: Some(listener) }
    }

    /// Waits until all of the output has been read.
    fn finish(&mut self) {
        if let Some(listener) = self.listener.take() {
            listener.join().expect("listeners do not panic");
        }
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes.lock().unwrap_or_else(PoisonError::into_inner)).into_owned()
    }
}
