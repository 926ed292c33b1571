//! The gateway's protocols of several writes. A gateway may die at any `await`, a write may take effect after it has failed, and other
//! gateways run the same protocols on the same records. So every step is idempotent, and all durable state is in the cluster.
//!
//! The crate has no clock, no socket and no randomness of its own: a [`Gateway`] supplies them. The simulator runs this code under those
//! faults (`tools/sim/src/gateways`).
//!
//! No write spans two shards, so a gateway that dies or stalls can leave these records. None of them admits anybody to an account.
//!
//! | left | after | until |
//! |---|---|---|
//! | an account whose credentials nobody has | a registration that is not repeated with its key within ten minutes | an operator issues a token |
//! | an account that its identity does not enter | a first login whose intent expires while a gateway is carrying it out | the same |
//! | an identity's binding to a deleted account | a login that is interrupted during the deletion; below feature level 7, also a removal of all logins that supersedes an interrupted removal | the identity's next login |
//! | an intent, with the name that it asked for | an interrupted first login | a login finds that the identity has no player |
//!
//! | module | contents |
//! |---|---|
//! | [`keys`] | the ids that all gateways derive from an idempotency key |
//! | [`standing`] | reads a player's entry in the access list |
//! | `identities` | which account an identity belongs to; removing logins |
//! | `local_names` | names whose wallets are in a region |
//! | [`registration`] | new players |
//! | `first_login` | registering or linking an identity, exactly once |
//! | [`logins`] | entering by an external identity |
//! | [`cleanup`] | the job that finishes deletions and removals of logins |
//! | [`calls`] | the chain of a call's attempts |
//! | [`timers`] | one attempt at a due timer |

pub mod calls;
pub mod cleanup;
mod first_login;
mod identities;
pub mod keys;
mod local_names;
pub mod logins;
pub mod registration;
pub mod standing;
pub mod timers;

use client_proto::{Applied, Cluster, Failure};
use futures_util::future::BoxFuture;
use names::InvalidName;
use std::time::Duration;
use world::{Account, FeatureLevel, PlayerName, Standing};

/// What a player's credentials name: the player, the account and the generation.
pub type Holder = (PlayerName, Account, u64);

/// Tells whether a name's wallet is at home in some region.
pub type IsLocal = Box<dyn Fn(&PlayerName) -> bool + Send + Sync>;

/// What every protocol needs of the process that runs it.
pub trait Process: Sync {
    /// The process's client.
    fn cluster(&self) -> &dyn Cluster;

    /// The cluster's feature level, as far as the process knows.
    fn level(&self) -> FeatureLevel;

    /// The time on a monotonic clock.
    fn elapsed(&self) -> Duration;

    /// Waits for `time`.
    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()>;
}

/// A gateway, as one caller's request about an account sees it.
pub trait Gateway: Sync {
    /// The gateway's client and clock.
    fn process(&self) -> &dyn Process;

    /// A player's entry in the gateway's copy of the access list, which may lag.
    fn known_standing(&self, player: PlayerName) -> Standing;

    /// Whether the caller's registrations have a rate limit.
    fn limits_registrations(&self) -> bool;

    /// Counts one registration against that limit.
    fn charge_registration(&self) -> Result<(), Error>;

    /// Notes whether `name` may be reserved without having an account, so that the gateway can release it later.
    fn note_reservation(&self, name: PlayerName, is_open: bool);

    /// Finds out which names have their wallets in `region`.
    fn local_names<'a>(&'a self, region: &'a str) -> BoxFuture<'a, Result<IsLocal, Error>>;
}

impl dyn Gateway + '_ {
    fn cluster(&self) -> &dyn Cluster {
        self.process().cluster()
    }
}

/// Why a protocol has ended without a result.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A read or a write has failed.
    #[error(transparent)]
    Cluster(#[from] Failure),
    /// The name is not allowed.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// No node is in the region that was asked for.
    #[error("no node is in the wallet's region '{region:.24}', only in {}", known.join(", "))]
    NoSuchRegion {
        /// The region.
        region: String,
        /// The regions that have nodes.
        known: Vec<String>,
    },
    /// The caller has registered as many players as it may.
    #[error("too many registrations: try again in {retry_after_ms} ms")]
    TooManyRegistrations {
        /// When the caller may register again.
        retry_after_ms: u64,
    },
    /// The player's credentials were revoked during the request.
    #[error("the credentials were revoked")]
    Revoked,
    /// The player has this standing, and may not play.
    #[error("{0} may not play")]
    MayNotPlay(PlayerName, Box<Standing>),
    /// The identity belonged to a player who was deleted during a ban.
    #[error("{0} was deleted, and stays banned")]
    KeptBan(PlayerName, Box<Standing>),
    /// The login has met too many others of its identity.
    #[error("too many first logins of this identity overlap: try again")]
    Contended,
    /// An answer does not match its request, which is a bug.
    #[error("the cluster has answered something else")]
    UnexpectedAnswer,
}

impl Error {
    /// Whether the step that has failed has certainly had no effect.
    fn is_refusal(&self) -> bool {
        !matches!(self, Self::UnexpectedAnswer | Self::Cluster(Failure::Unavailable { applied: Applied::Unknown, .. }))
    }
}
