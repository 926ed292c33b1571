//! The workloads of `bench-gateway`, their names and their sizes.

use std::fmt;

/// How players reach the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Path {
    Sdk,
    Socket,
    Http,
}

impl Path {
    /// The default number of measured operations: enough for a few seconds.
    pub fn operations(self, operation: Operation) -> u64 {
        match self {
            Self::Sdk if operation == Operation::Read => 1_500_000,
            Self::Sdk => 150_000,
            Self::Socket => 50_000,
            Self::Http => 40_000,
        }
    }
}

/// What players do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Claim free fields.
    Claim,
    /// Harvest a field and plant it again; each of the two commands counts.
    Farm,
    /// Read their own fields at the level `strong`.
    Read,
}

/// What a run measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Workload {
    /// Players with one operation in flight each.
    Players(Path, Operation),
    /// The claims of a million players through the SDK's pipeline, as in `bench-claims`.
    SdkMillion,
    /// Pairs of players who buy a field from each other through the SDK, as in `bench-trades`.
    Purchases,
}

impl Workload {
    /// All workloads and their names.
    pub const ALL: [(&'static str, Self); 11] = [
        ("sdk-claim", Self::Players(Path::Sdk, Operation::Claim)),
        ("ws-claim", Self::Players(Path::Socket, Operation::Claim)),
        ("http-claim", Self::Players(Path::Http, Operation::Claim)),
        ("sdk-farm", Self::Players(Path::Sdk, Operation::Farm)),
        ("ws-farm", Self::Players(Path::Socket, Operation::Farm)),
        ("http-farm", Self::Players(Path::Http, Operation::Farm)),
        ("sdk-read", Self::Players(Path::Sdk, Operation::Read)),
        ("ws-read", Self::Players(Path::Socket, Operation::Read)),
        ("http-read", Self::Players(Path::Http, Operation::Read)),
        ("sdk-million", Self::SdkMillion),
        ("purchases", Self::Purchases),
    ];

    /// The workload with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find_map(|(known, workload)| (known == name).then_some(workload))
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::ALL.iter().find(|(_, workload)| workload == self).map_or("", |(name, _)| *name))
    }
}
