//! The memory limit of the process's container, or of its systemd unit: the lowest of its control group and of those above it.
//!
//! CPU quotas need no such module. [`std::thread::available_parallelism`] follows them in both versions of cgroups, rounded down.

use crate::control_group::{self, ControlGroup, ReadFile};
use std::num::NonZeroU16;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The undivided limit as it was last read. An operator may change it while the process runs.
static LATEST: LazyLock<Mutex<MemoryLimit>> =
    LazyLock::new(|| Mutex::new(MemoryLimit::read(&control_group::read_file)));

/// The memory that a process may use, if that is less than the machine has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryLimit {
    bytes: Option<u64>,
    /// The memory of the machine, if it is known.
    machine: Option<u64>,
}

impl MemoryLimit {
    /// The variable that says how many processes divide the limit, or else the machine.
    pub const SHARES_VARIABLE: &str = "ICEFARM_MEMORY_SHARES";

    /// This process's part of the limit. It follows changes once a [`MemoryGuard`](crate::MemoryGuard) measures the process.
    pub fn of_process() -> Self {
        Self::undivided().divided(Self::shares())
    }

    /// The same for a node with this `nodes_per_machine`. The nodes are among the processes of [`Self::SHARES_VARIABLE`].
    pub fn of_one_in(nodes: NonZeroU16) -> Self {
        if nodes.get() == 1 { Self::of_process() } else { Self::undivided().shared_by(nodes.max(Self::shares())) }
    }

    /// The value of [`Self::SHARES_VARIABLE`], or 1.
    pub fn shares() -> NonZeroU16 {
        static SHARES: LazyLock<NonZeroU16> = LazyLock::new(|| {
            let text = std::env::var(MemoryLimit::SHARES_VARIABLE).unwrap_or_default();
            let shares = text.trim().parse();
            if shares.is_err() && !text.is_empty() {
                tracing::warn!("{}={text} is ignored: expected 1 to 65535", MemoryLimit::SHARES_VARIABLE);
            }
            shares.unwrap_or(NonZeroU16::MIN)
        });
        *SHARES
    }

    fn undivided() -> Self {
        *LATEST.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the process's limit from `groups`, which have just been read.
    pub(crate) fn refresh(groups: &[ControlGroup]) {
        let limit = Self::of_groups(groups, &control_group::read_file);
        // If nothing is known, the reads have failed, for example for lack of file descriptors.
        if limit != Self::default() {
            *LATEST.lock().unwrap_or_else(PoisonError::into_inner) = limit;
        }
    }

    /// One of equal parts. A part of the machine moves the marks, but is no limit, so sizes keep their defaults.
    fn divided(self, parts: NonZeroU16) -> Self {
        let part = |bytes: u64| bytes / u64::from(parts.get());
        Self { bytes: self.bytes.map(part), machine: self.machine.map(part) }
    }

    /// The limit of one of several processes that divide this limit, or else the machine.
    fn shared_by(self, processes: NonZeroU16) -> Self {
        Self { bytes: self.bytes.or(self.machine.filter(|_| processes.get() > 1)), ..self }.divided(processes)
    }

    /// The limit, lowered to what the operator has set.
    #[must_use]
    pub fn at_most(self, mib: Option<u64>) -> Self {
        Self { bytes: self.bytes.into_iter().chain(mib.map(|mib| mib << 20)).min(), ..self }
    }

    /// The limit, or else the memory of the machine.
    pub fn effective_bytes(self) -> usize {
        self.bytes.or(self.machine).and_then(|bytes| bytes.try_into().ok()).unwrap_or(usize::MAX)
    }

    /// The limit in MiB.
    pub fn mib(self) -> Option<u64> {
        self.bytes.map(|bytes| bytes >> 20)
    }

    /// The size of a cache of chunks in bytes: a quarter of the limit, or else `unlimited`. The rest is for what cannot be evicted, such
    /// as players, the index of owners and connections.
    pub fn chunk_cache(self, unlimited: usize) -> usize {
        self.divided_by(4).map_or(unlimited, |bytes| bytes.max(1 << 20))
    }

    /// How many WebSockets fit into half of the limit, or else `unlimited`. A signed-in page takes up to 64 KiB.
    pub fn sockets(self, unlimited: usize) -> usize {
        self.divided_by(2 * (64 << 10)).map_or(unlimited, |sockets| sockets.max(1))
    }

    /// The number of HTTP connections whose unfinished bodies fit a quarter of the limit.
    pub fn connections(self, unlimited: usize) -> usize {
        self.divided_by(4 * (64 << 10)).map_or(unlimited, |connections| connections.clamp(1, unlimited))
    }

    fn divided_by(self, divisor: u64) -> Option<usize> {
        self.bytes.and_then(|bytes| usize::try_from(bytes / divisor).ok())
    }

    fn read(read: ReadFile<'_>) -> Self {
        Self::of_groups(&ControlGroup::limited(read), read)
    }

    fn of_groups(groups: &[ControlGroup], read: ReadFile<'_>) -> Self {
        let lowest = groups.iter().map(|group| group.limit).min();
        Self { bytes: lowest, machine: control_group::machine_bytes(read) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    const VERSION_2: &str = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate";

    /// The limit in MiB on a machine with 16 GiB. The paths of `files` are below `/sys/fs/cgroup`.
    fn limit(groups: &str, mounts: &str, files: &[(&str, &str)]) -> Option<u64> {
        let read = |path: &Path| match path.to_str() {
            Some("/proc/self/cgroup") => groups.to_owned(),
            Some("/proc/self/mountinfo") => format!("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n{mounts}\n"),
            Some("/proc/meminfo") => "MemTotal:       16777216 kB\n".to_owned(),
            _ => {
                let file = files.iter().find(|(name, _)| Path::new("/sys/fs/cgroup").join(name) == path);
                file.map(|(_, text)| format!("{text}\n")).unwrap_or_default()
            }
        };
        MemoryLimit::read(&read).mib()
    }

    #[test]
    fn version_2_in_a_namespace_has_its_limit_at_the_top() {
        assert_eq!(limit("0::/", VERSION_2, &[("memory.max", "536870912"), ("memory.high", "max")]), Some(512));
        assert_eq!(limit("0::/", VERSION_2, &[("memory.max", "536870912"), ("memory.high", "268435456")]), Some(256));
    }

    #[test]
    fn the_lowest_of_nested_limits_counts() {
        let files = [
            ("pods/pod/node/memory.max", "max"),
            ("pods/pod/memory.max", "1073741824"),
            ("pods/memory.max", "4294967296"),
            ("pods/other/memory.max", "1048576"),
        ];
        assert_eq!(limit("0::/pods/pod/node", VERSION_2, &files), Some(1_024));
    }

    #[test]
    fn version_1_is_found_where_a_container_has_only_its_own_group_mounted() {
        let groups = "5:cpu,cpuacct:/elsewhere\n4:memory:/a\\x2db/c\n0::/";
        let mounts = "31 24 0:27 /elsewhere /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct\n\
                      32 24 0:28 /a\\134x2db/c /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory";
        let own = ("memory/memory.limit_in_bytes", "2147483648");
        assert_eq!(limit(groups, mounts, &[own]), Some(2_048));

        let hidden_parent = ("memory/memory.stat", "cache 0\nhierarchical_memory_limit 1073741824");
        assert_eq!(limit(groups, mounts, &[own, hidden_parent]), Some(1_024));
    }

    #[test]
    fn more_than_the_machine_has_is_no_limit() {
        let mount = "32 24 0:28 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory";
        assert_eq!(limit("4:memory:/", mount, &[("memory/memory.limit_in_bytes", "9223372036854771712")]), None);
        assert_eq!(limit("0::/", VERSION_2, &[("memory.max", "34359738368")]), None);
        assert_eq!(limit("", "", &[]), None);
    }

    #[test]
    fn the_cache_and_the_sockets_follow_the_limit() {
        let sizes = |mib: Option<u64>| {
            let limit = MemoryLimit { bytes: mib.map(|mib| mib << 20), machine: None };
            (limit.chunk_cache(1 << 30) >> 20, limit.sockets(16_384))
        };
        assert_eq!(sizes(None), (1_024, 16_384));
        assert_eq!(sizes(Some(512)), (128, 4_096));
        assert_eq!(sizes(Some(16_384)), (4_096, 131_072));
        assert_eq!(sizes(Some(0)), (1, 1));
    }

    #[test]
    fn shares_divide_a_limit_and_make_none_of_the_machine() {
        let third = |bytes| MemoryLimit { bytes, machine: Some(900 << 20) }.divided(NonZeroU16::new(3).unwrap());
        assert_eq!(third(Some(512 << 20)).mib(), Some(170));
        assert_eq!((third(None).mib(), third(None).effective_bytes()), (None, 300 << 20));
    }

    #[test]
    fn nodes_divide_their_limit_or_else_their_machine() {
        let share = |bytes, nodes| {
            MemoryLimit { bytes, machine: Some(64 << 20) }.shared_by(NonZeroU16::new(nodes).unwrap()).mib()
        };
        assert_eq!([share(None, 1), share(None, 8), share(Some(16 << 20), 8)], [None, Some(8), Some(2)]);
    }
}
