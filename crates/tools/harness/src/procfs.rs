//! The state, CPU time, memory and ports of processes, read from `/proc`.

use crate::{Error, read};
use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Whether a process exists and has not ended. A zombie counts as running while one of its threads is still in a sync, because that
/// keeps its files and their locks open.
pub fn is_running(pid: u32) -> bool {
    thread_states(pid).any(|state| !matches!(state, 'Z' | 'X'))
}

/// Whether every thread of a process has been stopped by a signal, or has ended.
pub(crate) fn is_stopped(pid: u32) -> bool {
    thread_states(pid).all(|state| matches!(state, 'T' | 'Z' | 'X'))
}

fn thread_states(pid: u32) -> impl Iterator<Item = char> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    threads.filter_map(|thread| fields(&fs::read_to_string(thread.path().join("stat")).ok()?).next()?.chars().next())
}

/// The user and system CPU time of a process, in seconds.
pub fn cpu_seconds(pid: u32) -> Result<f64, Error> {
    let path = PathBuf::from(format!("/proc/{pid}/stat"));
    sum(&read(&path)?, 11..13).map(seconds).ok_or(Error::Malformed { path, expected: "CPU times".to_owned() })
}

/// The name and the CPU seconds of each thread of a process that still runs. The first thread is called `main`.
pub fn thread_cpu_seconds(pid: u32) -> Result<Vec<(String, f64)>, Error> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).map_err(Error::io(format!("list the threads of {pid}")))?;
    let named = threads.flatten().filter_map(|thread| {
        let stat = fs::read_to_string(thread.path().join("stat")).ok()?;
        let (id, name) = stat.rsplit_once(')')?.0.split_once(" (")?;
        let name = if id.parse() == Ok(pid) { "main" } else { name };
        Some((name.to_owned(), seconds(sum(&stat, 11..13)?)))
    });
    Ok(named.collect())
}

/// The CPU seconds of these processes and all of their descendants, including those that have ended and been reaped.
pub fn tree_cpu_seconds(roots: &[u32]) -> Result<f64, Error> {
    let entries = fs::read_dir("/proc").map_err(Error::io("read /proc".to_owned()))?;
    // A process may end while it is being read.
    let parent_and_ticks = entries.flatten().filter_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
        Some((pid, (fields(&stat).nth(1)?.parse().ok()?, sum(&stat, 11..15)?)))
    });
    let all: BTreeMap<u32, (u32, u64)> = parent_and_ticks.collect();
    let ancestors = |pid| std::iter::successors(Some(pid), |pid| Some(all.get(pid)?.0).filter(|parent| parent != pid));
    let tree = all.iter().filter(|(pid, _)| ancestors(**pid).any(|pid| roots.contains(&pid)));
    Ok(seconds(tree.map(|(_, (_, ticks))| ticks).sum()))
}

/// A line of a process's `status`, such as `VmRSS` or `RssAnon`, in bytes.
pub fn memory_bytes(pid: u32, key: &str) -> Result<u64, Error> {
    let path = PathBuf::from(format!("/proc/{pid}/status"));
    let kib = read(&path)?.lines().find_map(|line| line.strip_prefix(key)?.split_whitespace().nth(1)?.parse().ok());
    kib.map(|kib: u64| kib << 10).ok_or(Error::Malformed { path, expected: key.to_owned() })
}

/// The local ports of a process's UDP sockets.
pub fn udp_ports(pid: u32) -> Result<Vec<u16>, Error> {
    let files = fs::read_dir(format!("/proc/{pid}/fd")).map_err(Error::io(format!("list the files of {pid}")))?;
    let open: Vec<PathBuf> = files.flatten().flat_map(|file| fs::read_link(file.path())).collect();

    // A kernel without IPv6 has no second table.
    let table = |name| read(Path::new(&format!("/proc/{pid}/net/{name}")));
    let sockets = table("udp")? + &table("udp6").unwrap_or_default();
    let port = |line: &str| {
        let mut columns = line.split_whitespace();
        let (address, inode) = (columns.nth(1)?, columns.nth(7)?);
        let port = u16::from_str_radix(address.split_once(':')?.1, 16).ok()?;
        open.contains(&format!("socket:[{inode}]").into()).then_some(port)
    };
    Ok(sockets.lines().filter_map(port).collect())
}

/// The busy and the total CPU seconds of this machine since it booted.
pub fn machine_cpu_seconds() -> Result<(f64, f64), Error> {
    let path = Path::new("/proc/stat");
    // user nice system idle iowait irq softirq steal; the later fields are included in these.
    let ticks: Vec<u64> = read(path)?.split_whitespace().skip(1).take(8).flat_map(str::parse).collect();
    let [_, _, _, idle, iowait, ..] = ticks[..] else {
        return Err(Error::Malformed { path: path.to_owned(), expected: "CPU times".to_owned() });
    };
    let total: u64 = ticks.iter().sum();
    Ok((seconds(total - idle - iowait), seconds(total)))
}

/// The fields of a `stat` file from the state on. They follow the program's name, which is in parentheses and may contain anything.
fn fields(stat: &str) -> impl Iterator<Item = &str> {
    stat.rsplit_once(')').map_or("", |(_, rest)| rest).split_whitespace()
}

fn sum(stat: &str, indices: Range<usize>) -> Option<u64> {
    indices.map(|index| fields(stat).nth(index)?.parse::<u64>().ok()).sum()
}

#[allow(clippy::cast_precision_loss, reason = "hundredths of a second")]
fn seconds(ticks: u64) -> f64 {
    ticks as f64 / rustix::param::clock_ticks_per_second() as f64
}
