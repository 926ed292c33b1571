//! The control groups that limit this process's memory, and what they are charged. The kernel's `admin-guide/cgroup-v2.rst` and
//! `admin-guide/cgroup-v1/memory.rst` describe the files.

use std::fs;
use std::path::{Path, PathBuf};

/// Returns the text of a file, which is empty if the file is missing.
pub type ReadFile<'a> = &'a dyn Fn(&Path) -> String;

pub fn read_file(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// The process's group, or one above it.
#[derive(Debug)]
pub struct ControlGroup {
    /// In bytes.
    pub limit: u64,
    folder: PathBuf,
    is_version_2: bool,
}

impl ControlGroup {
    /// The groups whose limit is less than the machine has.
    pub fn limited(read: ReadFile<'_>) -> Vec<Self> {
        let memberships = read(Path::new("/proc/self/cgroup"));
        // Version 1 writes a huge number for no limit.
        let unlimited = machine_bytes(read).unwrap_or(1 << 62);

        let mut groups = Vec::new();
        for mount in read(Path::new("/proc/self/mountinfo")).lines().filter_map(Mount::parse) {
            let Some(own) = mount.folder_of(&memberships) else { continue };
            for folder in own.ancestors().take_while(|folder| folder.starts_with(&mount.point)) {
                // A group is throttled above `memory.high`. A file without a limit says `max`.
                let limits = ["memory.max", "memory.high", "memory.limit_in_bytes"]
                    .map(|name| read(&folder.join(name)).trim().parse().ok());
                // Version 1 also tells the limits of the groups that a container cannot see.
                let inherited = number_after("hierarchical_memory_limit", &read(&folder.join("memory.stat")));

                let lowest = limits.into_iter().flatten().chain(inherited).min();
                if let Some(limit) = lowest.filter(|limit| *limit < unlimited) {
                    groups.push(Self { limit, folder: folder.to_owned(), is_version_2: mount.is_version_2 });
                }
            }
        }
        groups
    }

    /// The bytes that the group and those below it are charged, and that the kernel cannot reclaim without swap.
    ///
    /// `memory.current` is of no use: it includes the file cache, and is newer than the statistics that one could subtract.
    pub fn unreclaimable(&self, read: ReadFile<'_>) -> u64 {
        let stat = read(&self.folder.join("memory.stat"));
        let sum = |keys: &[&str]| keys.iter().filter_map(|key| number_after(key, &stat)).sum::<u64>();
        if !self.is_version_2 {
            // It does not charge sockets' buffers to this limit, and does not tell which kernel memory is reclaimable.
            return sum(&["total_rss", "total_shmem"]);
        }

        // Older kernels lack the total.
        let parts = sum(&["kernel_stack", "pagetables", "percpu", "slab_unreclaimable"]);
        let kernel = sum(&["kernel"]).saturating_sub(sum(&["slab_reclaimable"])).max(parts);
        sum(&["anon", "shmem", "sock"]) + kernel
    }
}

/// The memory of the machine, if it is known.
pub fn machine_bytes(read: ReadFile<'_>) -> Option<u64> {
    number_after("MemTotal:", &read(Path::new("/proc/meminfo"))).map(|kib| kib << 10)
}

/// A mounted hierarchy of control groups that may limit memory.
struct Mount {
    is_version_2: bool,
    /// The group that appears at `point`.
    root: PathBuf,
    point: PathBuf,
}

impl Mount {
    /// Parses a line of `mountinfo`, as proc(5) describes it.
    fn parse(line: &str) -> Option<Self> {
        let (mount, file_system) = line.split_once(" - ")?;
        let mut file_system = file_system.split(' ');
        let is_version_2 = match file_system.next()? {
            "cgroup2" => true,
            "cgroup" if names_memory(file_system.nth(1)?) => false,
            _ => return None,
        };

        let mut paths = mount.split(' ').skip(3).map(|path| path.replace("\\040", " ").replace("\\134", "\\").into());
        Some(Self { is_version_2, root: paths.next()?, point: paths.next()? })
    }

    /// The folder of the process's group, given `/proc/self/cgroup`.
    fn folder_of(&self, groups: &str) -> Option<PathBuf> {
        groups.lines().find_map(|line| {
            let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
            let is_here = if self.is_version_2 { controllers.is_empty() } else { names_memory(controllers) };
            Path::new(group).strip_prefix(&self.root).ok().filter(|_| is_here).map(|below| self.point.join(below))
        })
    }
}

fn names_memory(controllers: &str) -> bool {
    controllers.split(',').any(|controller| controller == "memory")
}

fn number_after(key: &str, text: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(' ')?.split_whitespace().next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unreclaimable(is_version_2: bool, stat: &str) -> u64 {
        ControlGroup { limit: 0, folder: PathBuf::new(), is_version_2 }.unreclaimable(&|_| stat.replace(", ", "\n"))
    }

    #[test]
    fn version_2_counts_sockets_tmpfs_and_kernel_memory_but_no_cache() {
        let stat = "anon_thp 7, anon 1000, file 90000, kernel_stack 1, pagetables 2, sock 200, shmem 30, \
                    slab_reclaimable 5000, slab_unreclaimable 3, slab 5003";
        assert_eq!(unreclaimable(true, stat), 1_236);
        assert_eq!(unreclaimable(true, &format!("{stat}, kernel 5009")), 1_239);
        assert_eq!(unreclaimable(true, ""), 0);
    }

    #[test]
    fn version_1_counts_anonymous_memory_and_tmpfs_of_the_whole_subtree() {
        let stat = "rss 1, shmem 1, total_cache 90000, total_rss_huge 7, total_rss 1000, total_shmem 30";
        assert_eq!(unreclaimable(false, stat), 1_030);
    }
}
