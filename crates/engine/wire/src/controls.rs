//! Operators' requests about stored settings, pins, balancing and rolling restarts.

use placement::directory::{Restart, RestartStep};
use placement::{SettingChanges, ShardId, StoredSettings};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use world::Millis;

/// The controller ends a rolling restart that is not renewed for this long.
pub const RESTART_LEASE: Duration = Duration::from_secs(30);

/// A request about the [`Controls`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlAsk {
    /// Asks for them.
    Read,
    /// Changes the stored settings. If they are no longer `base`, nothing changes, and the answer is that of [`ControlAsk::Read`].
    Settings {
        /// The settings that the changes were validated against.
        base: StoredSettings,
        /// The changes.
        changes: SettingChanges,
    },
    /// Pins or unpins these shards.
    Pin(Vec<ShardId>, bool),
    /// Pauses or resumes automatic balancing.
    PauseBalancing(bool),
    /// Takes a step of a rolling restart.
    Restart(RestartStep),
    /// Says that the cluster has gone back to a copy of its disks, at this time. It needs feature level 7.
    AnnounceRollback(Millis),
}

/// What operators have set for the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Controls {
    /// The stored settings.
    pub settings: StoredSettings,
    /// The shards that automatic balancing leaves where they are.
    pub pinned: BTreeSet<ShardId>,
    /// Whether automatic balancing is paused.
    pub is_balancing_paused: bool,
    /// The rolling restart that is under way.
    pub restart: Option<Restart>,
}
