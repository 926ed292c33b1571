//! Where the service keeps the history: in its directory, or in a private PostgreSQL server.

use crate::bench::follower::history_command;
use crate::bench::meter::Meter;
use crate::bench::report::{Figures, figures};
use generator::Failure;
use generator::cluster::{Cluster, icefarm};
use generator::common::stats::figure;
use harness::{Postgres, Process};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The service logs this before it loads its state from the database.
pub const HOLDING: &str = "holding the lease";

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Kind {
    File,
    Postgres,
}

pub struct Store {
    directory: PathBuf,
    database: Option<Postgres>,
}

impl Store {
    pub fn create(kind: Kind, cluster: &Cluster) -> Result<Self, Failure> {
        let database = (kind == Kind::Postgres).then(Postgres::start).transpose()?;
        Ok(Self { directory: cluster.data().join("history"), database })
    }

    pub fn database(&self) -> Option<&Postgres> {
        self.database.as_ref()
    }

    pub fn start_service(&self, cluster: &Cluster, threads: Option<usize>) -> Result<Process, Failure> {
        self.start(cluster, &self.directory, threads)
    }

    /// Starts a second process, with an empty directory.
    pub fn start_standby(&self, cluster: &Cluster) -> Result<Process, Failure> {
        self.start(cluster, &self.directory.with_file_name("standby"), None)
    }

    fn start(&self, cluster: &Cluster, data: &Path, threads: Option<usize>) -> Result<Process, Failure> {
        let mut command = history_command(&icefarm()?, cluster, data);
        command.args(self.database().map(|database| format!("--database={}", database.url())));
        command.args(threads.map(|threads| format!("--threads={threads}")));
        Ok(Process::spawn("the history service", &mut command)?)
    }

    /// A meter of the database.
    pub fn meter(&self) -> Meter {
        Meter { database: self.database().map(Postgres::pid), ..Meter::default() }
    }

    /// The length of the feed's file, or the size of its tables.
    pub fn feed_bytes(&self) -> Result<u64, Failure> {
        match self.database() {
            Some(database) => table_bytes(database, false),
            None => Ok(self.directory.join("events.redb").metadata()?.len()),
        }
    }

    /// Allocated disk space, without PostgreSQL's write-ahead log: of the feed with its indexes and rankings, and of the copy of the world.
    pub fn bytes_per_event(&self, events: u64) -> Result<Figures, Failure> {
        // redb grows its files in large steps, and leaves the new part sparse.
        let allocated = |name| self.directory.join(name).metadata().map(|file| file.blocks() * 512);
        let (feed, checkpoints) = match self.database() {
            Some(database) => (table_bytes(database, false)?, table_bytes(database, true)?),
            None => (allocated("events.redb")?, allocated("world.redb")?),
        };
        Ok(figures!(feed = figure(feed) / figure(events), checkpoints = figure(checkpoints) / figure(events)))
    }
}

/// The size of the checkpoints' tables, or of all others, with indexes and TOAST.
fn table_bytes(database: &Postgres, of_checkpoints: bool) -> Result<u64, Failure> {
    let query = format!(
        "SELECT sum(pg_total_relation_size(oid)) FROM pg_class
         WHERE relnamespace = 'icefarm_store'::regnamespace AND relkind = 'r'
             AND (relname IN ('shards', 'layers', 'chunks')) = {of_checkpoints}"
    );
    Ok(database.sql(&query)?.parse()?)
}
