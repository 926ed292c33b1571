//! Deletes a cluster from its folder: only the files that belong to a cluster, and none that is in use.
//!
//! People keep other things there, such as a backup, a restored cluster, or a damaged disk's data beside a node's.

use super::files::visible_entries;
use super::processes;
use crate::output::Failure;
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

/// The entries of the cluster's folder, without the folders of processes.
const OF_CLUSTER: &[&str] = &["ca", "world.toml", "client.toml", "client.toml.nodes", "wan.toml", "regions.toml"];
const OF_NODE: &[&str] = &["node.toml", "live.toml", "keys", "data", "logs", "pid", "founded", "removed"];
const OF_GATEWAY: &[&str] = &["gateway.toml", "live.toml", "keys", "logs"];
const OF_HISTORY: &[&str] = &[
    "events.redb",
    "world.redb",
    "events.redb.imported",
    "world.redb.imported",
    "earlier.imported",
    "webhooks.toml",
    "webhooks.stored",
    "logs",
    "pid",
];
const OF_SERVICES: &[&str] = &["client.toml", "client.toml.nodes", "ca.crt"];

/// What a cluster's folder holds.
#[derive(Debug, Default)]
pub struct Contents {
    own: Vec<PathBuf>,
    /// The folders of processes. Each goes once it is empty.
    homes: Vec<PathBuf>,
    foreign: Vec<PathBuf>,
}

impl Contents {
    /// Sorts the entries of `dir`, apart from the `markers` that the caller manages.
    pub fn read(dir: &Path, markers: &[&str]) -> Result<Self, Failure> {
        let entries = |dir: &Path| visible_entries(dir).map_err(|error| Failure::io("read", dir, &error));

        let mut contents = Self::default();
        for entry in entries(dir)? {
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = entry.path();
            if let Some(own) = entries_of_home(&name).filter(|_| path.is_dir() && !is_self_contained(&path)) {
                entries(&path)?.into_iter().for_each(|inner| contents.sort(inner.path(), own));
                contents.homes.push(path);
            } else if !markers.contains(&without_temporary_suffix(&name)) {
                contents.sort(path, OF_CLUSTER);
            }
        }
        Ok(contents)
    }

    fn sort(&mut self, path: PathBuf, own: &[&str]) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if own.contains(&without_temporary_suffix(&name)) { &mut self.own } else { &mut self.foreign }.push(path);
    }

    /// What no command of ours puts there.
    pub fn foreign(&self) -> &[PathBuf] {
        &self.foreign
    }

    /// Fails if a node, a gateway or a history service runs from the folder.
    pub fn check_unused(&self) -> Result<(), Failure> {
        for home in &self.homes {
            if let Some(pid) = processes::running(home).or_else(|| processes::started_from(home)) {
                return Err(Failure::machine(format!("{} is still running (process {pid})", home.display()))
                    .hint(format!("stop it first: kill {pid}")));
            }
            // A process in a container is not listed here.
            if File::open(home.join("data/LOCK"))
                .is_ok_and(|lock| matches!(lock.try_lock(), Err(TryLockError::WouldBlock)))
            {
                return Err(Failure::machine(format!("{} is still running", home.display())).hint("stop it first"));
            }
        }
        Ok(())
    }

    /// Deletes everything but the foreign entries.
    pub fn erase(&self) -> Result<(), Failure> {
        for path in &self.own {
            remove(path).map_err(|error| Failure::io("delete", path, &error))?;
        }
        for home in &self.homes {
            // It stays if it has foreign entries, or is a mount point.
            let _ = fs::remove_dir(home);
        }
        Ok(())
    }
}

fn entries_of_home(name: &str) -> Option<&'static [&'static str]> {
    let is_numbered = |prefix| name.strip_prefix(prefix).is_some_and(|number| number.parse::<u32>().is_ok());
    match name {
        "history" => Some(OF_HISTORY),
        "services" => Some(OF_SERVICES),
        _ if is_numbered('n') => Some(OF_NODE),
        _ if is_numbered('g') => Some(OF_GATEWAY),
        _ => None,
    }
}

/// Whether `dir` is another cluster or an archive, whatever it is called.
fn is_self_contained(dir: &Path) -> bool {
    dir.join("cluster.toml").exists() || dir.join(archive::MARKER).exists()
}

/// An interrupted write of `NAME` leaves `NAME.PID.tmp`.
fn without_temporary_suffix(name: &str) -> &str {
    let parts = name.strip_suffix(".tmp").and_then(|rest| rest.rsplit_once('.'));
    parts.filter(|(_, pid)| pid.parse::<u32>().is_ok()).map_or(name, |(name, _)| name)
}

fn remove(path: &Path) -> io::Result<()> {
    if path.symlink_metadata()?.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
}
