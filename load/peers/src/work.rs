//! The systems that take part in the race, their settings, and the workloads.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A system that takes part in the race.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[value(rename_all = "kebab-case")]
pub enum Peer {
    /// Ice Age Farmland: three nodes, TLS
    Ours,
    /// etcd: three nodes
    Etcd,
    /// ZooKeeper: three nodes
    Zookeeper,
    /// Redis: one node, unreplicated
    Redis,
    /// PostgreSQL: one node, unreplicated
    Postgres,
    /// Redis: a primary and two replicas; a write waits for two of the three disks
    RedisReplicated,
}

impl Peer {
    /// All peers.
    pub const ALL: [Self; 6] =
        [Self::Ours, Self::Etcd, Self::Zookeeper, Self::RedisReplicated, Self::Redis, Self::Postgres];

    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Ours => "Ice Age Farmland x3",
            Self::Etcd => "etcd x3",
            Self::Zookeeper => "ZooKeeper x3",
            Self::RedisReplicated => "Redis x3",
            Self::Redis => "Redis x1",
            Self::Postgres => "PostgreSQL x1",
        }
    }

    /// How its servers are configured.
    pub fn settings(self) -> &'static str {
        match self {
            Self::Ours => "`icefarm up`, nothing set: 3 voters, 64 shards, QUIC with TLS 1.3 to nodes and clients",
            Self::Etcd => {
                "--backend-batch-interval=5ms --backend-batch-limit=100 (several times its usual rate with small keys), \
                 --quota-backend-bytes=8G, a client on up to 8 connections to all members; not at 8,192, since it refuses more \
                 than 5,000; no TLS"
            }
            Self::Zookeeper => {
                "forceSync (its default), globalOutstandingLimit=100000, maxClientCnxns=0, 1 GB of heap, \
                 up to 12 sessions over all servers, each pipelined; no TLS"
            }
            Self::RedisReplicated => {
                "a primary and two replicas, each set up as Redis x1; a pipeline of writes ends with WAIT 1 and WAITAOF 1 1; \
                 no failover, and so no Sentinel"
            }
            Self::Redis => {
                "appendonly yes, appendfsync always, no RDB snapshots, rewrites as usual; up to 64 connections with pipelines of 16 (of 128 at 8,192); \
                 no TLS"
            }
            Self::Postgres => {
                "synchronous_commit=on, shared_buffers=1GB, max_wal_size=8GB, a Unix socket, prepared statements, up to 64 \
                 connections (more in flight: pipelined)"
            }
        }
    }

    /// The most operations in flight that it accepts.
    pub fn most_in_flight(self) -> usize {
        match self {
            // With more than 5,000 unapplied entries it answers "too many requests" (maxGapBetweenApplyAndCommitIndex).
            Self::Etcd => 4_096,
            Self::Ours | Self::Zookeeper | Self::RedisReplicated | Self::Redis | Self::Postgres => usize::MAX,
        }
    }

    /// How the peer does this work; `None` if it does not do it.
    pub fn way(self, work: Work) -> Option<&'static str> {
        use Work::{Claims, Contested, EventualReads, PackedViews, Puts, StrongReads, Views};
        match (self, work) {
            (Self::Ours, Claims) => Some("claim: rules checked, owner and request number recorded"),
            (Self::Ours, Contested) => Some("claim; who comes late is told the owner"),
            (Self::Ours, StrongReads) => Some("linearizable, under lease"),
            (Self::Ours, EventualReads) => Some("nearest replica, with a staleness bound"),
            (Self::Ours, Views) => {
                Some("32 x 32 fields, eventual; the client sees that they are whole and leaves them packed")
            }
            (Self::Etcd, Claims | Contested) => Some("Txn: put if version = 0"),
            (Self::Etcd, Puts) => Some("Put, unconditional: its best"),
            (Self::Etcd, StrongReads) => Some("Range, linearizable"),
            (Self::Etcd, EventualReads) => Some("Range, serializable"),
            (Self::Etcd, Views) => Some("Range of 1,024 keys, serializable"),
            (Self::Zookeeper, Claims | Contested) => Some("create"),
            (Self::Zookeeper, StrongReads) => Some("sync, getData"),
            (Self::Zookeeper, EventualReads) => Some("getData"),
            (Self::RedisReplicated, Claims) => Some("SET NX, pipelined, then WAITAOF for the primary and one replica"),
            (Self::RedisReplicated, StrongReads) => Some("GET at the primary, pipelined; no proof that it still leads"),
            (Self::Redis, Claims | Contested) => Some("SET NX, pipelined"),
            (Self::Redis, StrongReads) => Some("GET, pipelined"),
            (Self::Redis, Views) => Some("HGETALL of 1,024 entries"),
            (Self::Redis, PackedViews) => Some("GETRANGE of 1,024 records packed by the client"),
            (Self::Postgres, Claims | Contested) => Some("INSERT ON CONFLICT DO NOTHING"),
            (Self::Postgres, StrongReads) => Some("SELECT by primary key"),
            (Self::Postgres, Views) => Some("SELECT of 1,024 neighbouring keys"),
            (Self::Ours, Puts | PackedViews)
            | (Self::Etcd, PackedViews)
            | (Self::Zookeeper, Puts | Views | PackedViews)
            | (Self::RedisReplicated, Puts | Contested | EventualReads | Views | PackedViews)
            | (Self::Redis | Self::Postgres, Puts | EventualReads)
            | (Self::Postgres, PackedViews) => None,
        }
    }
}

/// The work that a peer is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[value(rename_all = "kebab-case")]
pub enum Work {
    /// Put if absent, each on a key of its own, durable when acknowledged, 100 bytes
    Claims,
    /// Put whatever is there: for peers that do this better
    Puts,
    /// Put if absent, each key tried by eight: one may win
    Contested,
    /// One record, as of now
    StrongReads,
    /// One record, from any replica
    EventualReads,
    /// 1,024 records side by side
    Views,
    /// The same, from bytes that a client has packed before
    PackedViews,
}

impl Work {
    /// All kinds of work.
    pub const ALL: [Self; 7] = [
        Self::Claims,
        Self::Puts,
        Self::Contested,
        Self::StrongReads,
        Self::EventualReads,
        Self::Views,
        Self::PackedViews,
    ];

    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Claims => "Durable claims (put if absent, 100 B)",
            Self::Puts => "Durable puts (unconditional, 100 B)",
            Self::Contested => "Contested claims (eight for each)",
            Self::StrongReads => "Strong reads of one record",
            Self::EventualReads => "Eventual reads of one record",
            Self::Views => "Views of 1,024 records",
            Self::PackedViews => "Views of 1,024 records, packed by the client",
        }
    }

    /// The numbers of operations in flight at which it is measured.
    pub fn depths(self) -> &'static [usize] {
        match self {
            Self::Claims | Self::Puts | Self::Contested => &[1, 64, 1_024, 8_192],
            Self::StrongReads | Self::EventualReads => &[1, 64, 1_024],
            Self::Views | Self::PackedViews => &[1, 8],
        }
    }
}

/// A value as it is typed on the command line.
pub fn word(value: impl ValueEnum) -> String {
    value.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&word(*self))
    }
}

/// The number of records that reads choose from.
pub const RECORDS: u64 = 4_096;
/// Records in a view.
pub const VIEW: u64 = 1_024;
/// The number of clients that try to claim the same key.
pub const RIVALS: u64 = 8;
/// The replicas of [`Peer::RedisReplicated`], beside its primary.
pub const REDIS_REPLICAS: usize = 2;
/// The size of a record in bytes.
pub const BYTES: usize = 100;

/// The number of a record in a task's own range; no two tasks of a run share a record.
pub fn key(nth: u64, number: u64) -> u64 {
    nth << 32 | number
}

/// The content of a record: it contains the key, so that one answer can be told from another.
pub fn record(key: u64) -> Vec<u8> {
    let mut bytes = vec![b'.'; BYTES];
    bytes[..8].copy_from_slice(&key.to_be_bytes());
    bytes
}
