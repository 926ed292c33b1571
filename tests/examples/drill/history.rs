//! A site's history service: one process on files, or two on PostgreSQL.

use cluster_tests::{Cli, LONG, Program, Signal, must, until};
use harness::Postgres;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Where the service keeps the feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Store {
    Files,
    Database,
}

impl Store {
    pub fn of_seed(seed: u64) -> Self {
        if seed.is_multiple_of(2) { Self::Database } else { Self::Files }
    }
}

pub struct History {
    cli: Cli,
    directories: Vec<PathBuf>,
    /// One for each directory, or none.
    processes: Vec<Process>,
    database: Option<Postgres>,
}

impl History {
    /// Starts the database, if there is one, but no process.
    pub fn new(cli: Cli, folder: &Path, store: Store) -> Self {
        let (names, database) = match store {
            Store::Files => (&["history"][..], None),
            Store::Database => (&["history-0", "history-1"][..], Some(must(Postgres::start()))),
        };
        Self { cli, directories: names.iter().map(|name| folder.join(name)).collect(), processes: Vec::new(), database }
    }

    /// The program of the next start.
    pub fn set_program(&mut self, program: &Path) {
        self.cli = self.cli.clone().with(program);
    }

    pub fn is_running(&self) -> bool {
        !self.processes.is_empty()
    }

    pub fn runs_on_database(&self) -> bool {
        self.is_running() && self.database.is_some()
    }

    pub fn database(&mut self) -> &mut Postgres {
        self.database.as_mut().expect("the procedure requires a database")
    }

    pub fn start(&mut self) {
        self.processes = self.directories.iter().map(|directory| self.spawn(directory)).collect();
    }

    pub fn kill(&mut self) {
        self.processes.clear();
    }

    /// Kills the service, and deletes all that it has stored.
    pub fn lose(&mut self) {
        self.kill();
        must(self.directories.iter().try_for_each(fs::remove_dir_all));
        self.database = self.database.take().map(|_| must(Postgres::start()));
    }

    /// Kills a process, and starts it again with an empty disk.
    pub fn replace(&mut self, nth: usize) {
        self.processes[nth].program.kill();
        must(fs::remove_dir_all(&self.directories[nth]));
        self.processes[nth] = self.spawn(&self.directories[nth]);
    }

    pub fn signal(&mut self, nth: usize, with: Signal) {
        self.processes[nth].program.signal(with);
    }

    /// Waits until a running process other than `except` holds the lease, and returns its index.
    pub fn await_holder(&mut self, except: Option<usize>) -> usize {
        until("a process holds the lease", LONG, || {
            let pid = must(self.database().sql("SELECT holder_pid FROM icefarm.status"));
            let holder = self.processes.iter().position(|process| process.program.pid().to_string() == pid);
            holder.filter(|_| holder != except).ok_or_else(|| format!("the holder's pid is {pid}"))
        })
    }

    pub fn check_running(&mut self) {
        must(self.processes.iter_mut().try_for_each(|process| process.program.check_running()));
    }

    fn spawn(&self, directory: &Path) -> Process {
        let mut command = self.cli.command();
        command.args(["history", "--data"]).arg(directory);
        if let Some(database) = &self.database {
            command.args(["--database", &database.url()]);
        }
        Process { program: Program::start("icefarm history", &mut command), log: directory.with_extension("log") }
    }
}

struct Process {
    program: Program,
    log: PathBuf,
}

/// Appends, because a failure may stem from an earlier holder of the lease.
impl Drop for Process {
    fn drop(&mut self) {
        let log = fs::File::options().create(true).append(true).open(&self.log);
        let _ = log.and_then(|mut log| log.write_all(self.program.stderr().as_bytes()));
    }
}
