//! Divides the limit on open files between storage and connections. A node that cannot open its next log segment must exit, so it refuses
//! connections long before the descriptors run out.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Descriptors reserved for the log (a few, however long it is), the checkpoints, the metadata files and handshakes.
const RESERVED: u64 = 256;

/// Raises the process's limit of open files as far as the system allows, and returns it.
pub fn raise() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    // If this fails, the current limit stays.
    let raised = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).is_ok();
    let files = if raised { maximum } else { current };
    files.unwrap_or(u64::MAX)
}

/// The number of connections that a limit of `files` allows.
pub fn for_connections(files: u64) -> usize {
    let connections = files.saturating_sub(RESERVED).max(1);
    if connections < 1_024 {
        tracing::warn!(
            connections,
            "only a few connections can be accepted: the system allows this process few open files"
        );
    }
    usize::try_from(connections).unwrap_or(usize::MAX)
}
