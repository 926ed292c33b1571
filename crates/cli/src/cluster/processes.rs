//! Spawns, inspects and signals the processes of local nodes.

use crate::output::{Failure, json_log, log, stdout};
use memory_guard::MemoryLimit;
use rustix::process::{Pid, Signal, kill_process};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::num::NonZeroU16;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};

const STDERR_TAIL_BYTES: u64 = 4_096;

/// The number of equal parts into which the children divide the memory.
#[derive(Clone, Copy, Debug)]
pub struct MemoryShares(NonZeroU16);

impl MemoryShares {
    /// This process may itself have only a share.
    pub fn among(children: usize) -> Self {
        let children = NonZeroU16::new(u16::try_from(children).unwrap_or(u16::MAX)).unwrap_or(NonZeroU16::MIN);
        Self(MemoryLimit::shares().saturating_mul(children))
    }
}

/// A node, a gateway or the history service that runs as a child process.
#[derive(Debug)]
pub struct ChildProcess {
    name: String,
    home: PathBuf,
    child: Child,
    /// The pipe closes however this process ends, and then the node stops too.
    _stdin: Option<ChildStdin>,
    shares: MemoryShares,
    ended: bool,
}

impl ChildProcess {
    /// `verb` is `node` or `gateway`.
    pub fn start(verb: &str, home: &Path, name: &str, shares: MemoryShares) -> Result<Self, Failure> {
        let (config, logs) = (home.join(format!("{verb}.toml")), home.join("logs"));
        Self::spawn(
            home,
            name,
            &[verb.as_ref(), "--config".as_ref(), config.as_ref(), "--log-dir".as_ref(), logs.as_ref()],
            shares,
        )
    }

    /// Starts the history service of the cluster in `data`.
    pub fn start_history(data: &Path, shares: MemoryShares) -> Result<Self, Failure> {
        let (home, profile) = (data.join("history"), data.join("client.toml"));
        let process = Self::spawn(
            &home,
            "history",
            &["history".as_ref(), "--data".as_ref(), home.as_ref(), "--cluster".as_ref(), profile.as_ref()],
            shares,
        )?;
        let path = home.join("pid");
        fs::write(&path, format!("{}\n", process.pid())).map_err(|error| Failure::io("write", &path, &error))?;
        Ok(process)
    }

    fn spawn(home: &Path, name: &str, arguments: &[&OsStr], shares: MemoryShares) -> Result<Self, Failure> {
        let logs = home.join("logs");
        fs::create_dir_all(&logs).map_err(|error| Failure::io("create", &logs, &error))?;
        let stderr_path = logs.join("stderr.log");
        // The last words of a process that has failed outlast the next start.
        if stderr_path.metadata().is_ok_and(|file| file.len() > 0) {
            fs::rename(&stderr_path, logs.join("stderr.previous.log"))
                .map_err(|error| Failure::io("rename", &stderr_path, &error))?;
        }
        let stderr = File::create(&stderr_path).map_err(|error| Failure::io("create", &stderr_path, &error))?;
        let program = std::env::current_exe()
            .map_err(|error| Failure::machine(format!("cannot find this program's own file: {error}")))?;
        let mut child = Command::new(&program)
            .args(arguments)
            // A local world must not move into the database of another.
            .env_remove("ICEFARM_DATABASE")
            .env(log::FORMAT_VARIABLE, if log::is_json() { "json" } else { "text" })
            .env(MemoryLimit::SHARES_VARIABLE, shares.0.to_string())
            .arg("--until-stdin-closes")
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(stderr)
            // A Ctrl-C on the terminal is meant for this process, which then stops the nodes.
            .process_group(0)
            .spawn()
            .map_err(|error| Failure::io("start", &program, &error))?;
        tracing::info!(name, pid = child.id(), logs = %logs.display(), "started a process");

        let pipe = child.stdin.take();
        Ok(Self { name: name.to_owned(), home: home.to_owned(), child, _stdin: pipe, shares, ended: false })
    }

    /// `n1`, `n2`, ...
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Tells how to start the process again with these arguments. Under a memory limit it must keep to its share.
    pub fn print_restart_hint(&self, arguments: impl std::fmt::Display) {
        let variable = match MemoryLimit::of_process().mib() {
            Some(_) => format!("{}={} ", MemoryLimit::SHARES_VARIABLE, self.shares.0),
            None => String::new(),
        };
        stdout::note(format_args!("  to restart it: {variable}icefarm {arguments}"));
    }

    /// The exit status. It is returned only once.
    pub fn poll_exit(&mut self) -> Option<ExitStatus> {
        if self.ended {
            return None;
        }
        let status = self.child.try_wait().ok().flatten()?;
        self.ended = true;
        Some(status)
    }

    /// Whether [`ChildProcess::poll_exit`] has seen the process exit.
    pub fn has_exited(&self) -> bool {
        self.ended
    }

    pub fn stderr_tail(&self) -> String {
        let read = || -> std::io::Result<String> {
            let mut file = File::open(self.home.join("logs/stderr.log"))?;
            let len = file.metadata()?.len();
            file.seek(SeekFrom::Start(len.saturating_sub(STDERR_TAIL_BYTES)))?;
            let mut bytes = Vec::new();
            file.read_to_end(&mut bytes)?;
            Ok(String::from_utf8_lossy(&bytes).trim().lines().map(json_log::message_of).collect::<Vec<_>>().join("\n"))
        };
        read().unwrap_or_default()
    }

    /// Sends SIGTERM.
    pub fn terminate(&self) {
        if !self.ended {
            signal(self.child.id(), Signal::TERM);
        }
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        if !self.ended {
            let _ = self.child.kill();
        }
    }
}

/// The process in `home/pid`, if it is still a node. A user may have restarted the node by hand.
pub fn running(home: &Path) -> Option<u32> {
    let pid: u32 = fs::read_to_string(home.join("pid")).ok()?.trim().parse().ok()?;
    let command = fs::read(format!("/proc/{pid}/cmdline")).ok()?;
    let mut words = command.split(|&byte| byte == 0);
    words.any(|word| word == b"node").then_some(pid)
}

/// A node, a gateway or a history service whose arguments name `home`, or a file in it.
pub fn started_from(home: &Path) -> Option<u32> {
    let home = home.canonicalize().ok()?;
    let uses_home = |pid: &u32| {
        let command = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let words: Vec<&str> = command.split(['\0', '=']).collect();
        let paths = words.windows(2).filter(|pair| ["--config", "--data"].contains(&pair[0]));
        let mut paths =
            paths.filter_map(|pair| Path::new(&format!("/proc/{pid}/cwd")).join(pair[1]).canonicalize().ok());
        ["node", "gateway", "history"].iter().any(|verb| words.contains(verb))
            && paths.any(|path| path.starts_with(&home))
    };
    fs::read_dir("/proc").ok()?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).find(uses_home)
}

/// Whether any thread of the process is alive. A node removes its pid file before it unlocks its data, and a killed node holds the lock
/// while a thread is in `fsync`.
pub fn is_alive(pid: u32) -> bool {
    let Ok(threads) = fs::read_dir(format!("/proc/{pid}/task")) else { return false };
    threads.flatten().any(|thread| {
        let stat = fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        // The state follows the name, which is in parentheses and may contain anything. A process that has ended waits to be reaped (Z).
        let state = stat.rsplit_once(')').and_then(|(_, rest)| rest.trim_start().chars().next());
        !matches!(state, Some('Z' | 'X') | None)
    })
}

pub fn signal(pid: u32, signal: Signal) {
    // A process that has ended in the meantime needs no signal.
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        let _ = kill_process(pid, signal);
    }
}

pub fn describe(status: ExitStatus) -> String {
    use std::os::unix::process::ExitStatusExt;
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(9)) => "killed (SIGKILL)".into(),
        (None, Some(number)) => format!("signal {number}"),
        (None, None) => "unknown".into(),
    }
}
