//! Birth numbers, which tell apart accounts that had the same name at different times.

use serde::{Deserialize, Serialize};

/// The random number that an account gets when it is registered, from feature level 3 on. It is no secret.
///
/// A restore can free a name, which another player may then take. Credentials name the birth number, so those of the former owner do not
/// open the new account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Birth(pub u64);

/// A registered player's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Its birth number; `None` if it was registered below feature level 3.
    pub birth: Option<Birth>,
}
