//! The callers who have recently had to give way, for the log and for `admin status`.

use super::CallerId;
use dashmap::DashMap;
use std::cmp::Reverse;
use std::time::{Duration, Instant};

/// A caller is forgotten after this long without a refusal.
const RETENTION: Duration = Duration::from_mins(1);
/// Further callers are not recorded.
const MAX_RECORDS: usize = 1_024;
const MAX_NAMED: usize = 8;

/// What a caller wants too much of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Resource {
    name: &'static str,
    /// The refusals after which the caller is named. An ordinary client meets a rate limit now and then.
    tolerated: u64,
}

#[expect(missing_docs, reason = "their names say it")]
impl Resource {
    pub const SOCKETS: Self = Self::held("sockets");
    pub const HTTP_CONNECTIONS: Self = Self::held("HTTP connections");
    pub const QUIC_CONNECTIONS: Self = Self::held("QUIC connections");
    pub const BLOCKS: Self = Self::held("watched blocks");
    pub const DOCUMENTS: Self = Self::held("watched documents");
    pub const FOLLOWED_DOCUMENTS: Self = Self::held("followed documents");
    pub const LONG_POLLS: Self = Self::held("long polls");
    pub const READS: Self = Self::held("reads under way");
    pub const TOKEN_REQUESTS: Self = Self::held("token requests");
    pub const UNREAD_ANSWERS: Self = Self::held("unread answers");
    pub const COMMANDS: Self = Self::rate("commands");
    pub const REQUESTS: Self = Self::rate("requests");
    pub const REGISTRATIONS: Self = Self::rate("registrations");

    const fn held(name: &'static str) -> Self {
        Self { name, tolerated: 0 }
    }

    const fn rate(name: &'static str) -> Self {
        Self { name, tolerated: 100 }
    }
}

#[derive(Debug)]
struct Refusals {
    count: u64,
    latest: Instant,
}

/// The table that all threads of a process share.
#[derive(Debug, Default)]
pub struct HeavyCallers(DashMap<(CallerId, Resource), Refusals>);

impl HeavyCallers {
    /// `caller` was refused, or has lost something that it held.
    pub fn note(&self, caller: CallerId, resource: Resource) {
        let key = (caller, resource);
        if !self.0.contains_key(&key) && self.0.len() >= MAX_RECORDS {
            return;
        }

        let latest = Instant::now();
        let mut refusals = self.0.entry(key).or_insert(Refusals { count: 0, latest });
        if refusals.count == resource.tolerated {
            tracing::warn!(%caller, resource = resource.name, "a heavy caller must give way");
        }
        *refusals = Refusals { count: refusals.count + 1, latest };
    }

    /// Forgets the callers who have not been refused for a minute.
    pub fn expire(&self) {
        self.0.retain(|_, refusals| refusals.latest.elapsed() < RETENTION);
    }

    /// Names the callers with the most refusals, if there are any.
    pub fn summary(&self) -> Option<String> {
        let heavy = self.0.iter().filter(|entry| entry.count > entry.key().1.tolerated);
        let mut heavy: Vec<_> = heavy.map(|entry| (Reverse(entry.count), *entry.key())).collect();
        heavy.sort_unstable();

        let named =
            heavy.iter().take(MAX_NAMED).map(|(_, (caller, resource))| format!("{} of {caller}", resource.name));
        (!heavy.is_empty()).then(|| named.collect::<Vec<_>>().join(", "))
    }
}
