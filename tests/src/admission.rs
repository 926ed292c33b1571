//! Decides which clusters of a test process run at the same time.
//!
//! Most tests wait for elections, leases and disks, so their clusters share the machine; `--test-threads` bounds their number. A test that
//! saturates the processor or asserts a tight time limit runs exclusively.

use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

// A failed test poisons the lock, but has stopped its nodes all the same.
static MACHINE: RwLock<()> = RwLock::new(());

/// Permission to run one cluster. A thread must not ask for a second one while it holds the first.
#[derive(Debug)]
pub struct Admission {
    _shared: Option<RwLockReadGuard<'static, ()>>,
    _exclusive: Option<RwLockWriteGuard<'static, ()>>,
}

impl Admission {
    /// Waits until no exclusive cluster runs.
    pub fn shared() -> Self {
        Self { _shared: Some(MACHINE.read().unwrap_or_else(PoisonError::into_inner)), _exclusive: None }
    }

    /// Waits until no other cluster runs.
    pub fn exclusive() -> Self {
        Self { _shared: None, _exclusive: Some(MACHINE.write().unwrap_or_else(PoisonError::into_inner)) }
    }
}
