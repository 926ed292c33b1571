//! The permissions in the token of a studio's server.

use serde::{Deserialize, Serialize};

pub use primitives::permission::{NotAPermission, Permission};

/// A studio's server, and what it may do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// Its name in the audit log.
    pub name: String,
    permissions: u32,
    /// The most acorns in one grant or charge.
    pub max_acorns: u64,
}

impl Service {
    /// A service that has these permissions.
    pub fn new(name: String, permissions: &[Permission], max_acorns: u64) -> Self {
        Self { name, permissions: permissions.iter().fold(0, |all, permission| all | permission.bit()), max_acorns }
    }

    /// Whether it has this permission.
    pub fn may(&self, permission: Permission) -> bool {
        self.permissions & permission.bit() != 0
    }
}
