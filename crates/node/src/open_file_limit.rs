//! File descriptors: the log comes first. A node that cannot open its log's next segment must end, so connections are refused long before
//! the descriptors run out.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Descriptors for the log (a few, however long it is), the checkpoints, the node's own files, and connections that are being set up.
const RESERVED: u64 = 256;

/// Raises the process's limit of open files as far as the system allows, and returns it.
pub fn raise() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    // Raising the limit to the permitted maximum cannot fail; if it does, the present limit stays.
    let raised = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).is_ok();
    let files = if raised { maximum } else { current };
    files.unwrap_or(u64::MAX)
}

/// How many connections there may be if the process may open so many files.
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
