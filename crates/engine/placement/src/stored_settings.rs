//! The settings that the directory stores for all nodes and gateways. This crate only carries them; `settings` knows the keys.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The new value of each key; `None` removes the key.
pub type SettingChanges = BTreeMap<String, Option<String>>;

/// Keys of `live.toml`, such as `accounts.registration`, each with its value as one line of TOML.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StoredSettings(pub BTreeMap<String, String>);

impl StoredSettings {
    /// Whether no key is stored.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// These settings after `changes`.
    #[must_use]
    pub fn with(&self, changes: &SettingChanges) -> Self {
        let mut values = self.0.clone();
        for (key, value) in changes {
            match value {
                Some(value) => values.insert(key.clone(), value.clone()),
                None => values.remove(key),
            };
        }
        Self(values)
    }

    /// The changes that turn these settings into `wanted`.
    pub fn changes_to(&self, wanted: &Self) -> SettingChanges {
        let keys = self.0.keys().chain(wanted.0.keys());
        let changed = keys.filter(|key| self.0.get(*key) != wanted.0.get(*key));
        changed.map(|key| (key.clone(), wanted.0.get(key).cloned())).collect()
    }
}
