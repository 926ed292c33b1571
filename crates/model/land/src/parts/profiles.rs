//! Players' logins and progress.

use super::table::{Row, Table, keyed_by};
use actions::{BindingId, Link};
use serde::{Deserialize, Serialize};
use world::{PlayerName, Progress};

pub type Profiles = Table<Profile>;

/// What only some accounts have: the page of [`PageKey::Profile`](crate::PageKey::Profile).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Profile {
    pub links: Vec<Link>,
    pub is_deleted: bool,
    #[serde(default)]
    pub progress: Progress,
    /// Omitted below feature level 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed: Option<Box<RemovedLogins>>,
}

/// What the latest removal of logins has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedLogins {
    pub generation: u64,
    /// Their bindings may still exist, if the removal was interrupted.
    pub identities: Vec<BindingId>,
}

impl Profiles {
    /// Whether the account of this name was deleted.
    pub fn is_deleted(&self, name: &PlayerName) -> bool {
        self.get(name).is_some_and(|profile| profile.is_deleted)
    }
}

impl Row for Profile {
    type Key = PlayerName;
    type Index = ();

    keyed_by!(Profile(player));

    fn extra_bytes(&self) -> usize {
        let links: usize = self.links.iter().map(|link| size_of::<Link>() + link.provider.len()).sum();
        let removed =
            self.removed.as_ref().map_or(0, |it| size_of::<RemovedLogins>() + size_of_val(&it.identities[..]));
        links + removed + size_of_val(self.progress.blocked())
    }
}
