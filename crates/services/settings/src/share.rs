//! A process's share of the cores and the memory that it sees.

use super::Threads;
use memory_guard::MemoryLimit;
use std::num::{NonZeroU16, NonZeroUsize};

/// One of this many equal parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Share(NonZeroU16);

impl Share {
    pub const WHOLE: Self = Self(NonZeroU16::MIN);

    pub fn of_one_in(nodes: Option<NonZeroU16>) -> Self {
        nodes.map_or(Self::WHOLE, Self)
    }

    pub fn of(self, whole: u64) -> u64 {
        whole / u64::from(self.0.get())
    }

    pub fn memory(self) -> MemoryLimit {
        MemoryLimit::of_one_in(self.0)
    }

    /// Checks the number that `key` has, or supplies one thread for each core that is not `reserved`.
    pub fn threads(self, key: &str, count: Option<usize>, reserved: usize) -> Result<NonZeroUsize, String> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from) / usize::from(self.0.get());
        let count = count.unwrap_or(cores.saturating_sub(reserved).clamp(1, Threads::MAX));
        let valid = NonZeroUsize::new(count).filter(|count| count.get() <= Threads::MAX);
        valid.ok_or_else(|| format!("threads: {key} is {count} (1 to {}; omit it to use all cores)", Threads::MAX))
    }
}
