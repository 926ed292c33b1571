//! Which keys a process's own files set, so that they can win over stored settings, and edits can be named.

use super::node_toml::Http;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use toml::{Table, Value};

/// The dotted keys, each with a hash of its value, which may be a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileKeys(BTreeMap<String, u64>);

impl FileKeys {
    /// From the texts of `node.toml` or `gateway.toml`, and of `live.toml`.
    pub fn new(main: &str, live: &str) -> Self {
        let parse = |text: &str| flatten(text.parse().unwrap_or_default());
        let mut values = parse(main);

        // `cluster init` writes the defaults of `[http]`, which nobody has chosen.
        let defaults = Table::try_from(Http::default()).unwrap_or_default();
        values.retain(|key, value| key.strip_prefix("http.").and_then(|key| defaults.get(key)) != Some(value));
        values.extend(parse(live));

        let hash = |value: &Value| {
            let mut hasher = DefaultHasher::new();
            value.to_string().hash(&mut hasher);
            hasher.finish()
        };
        Self(values.into_iter().map(|(key, value)| (key, hash(&value))).collect())
    }

    /// Whether the files set `key`, or anything in the table of that name.
    pub fn has(&self, key: &str) -> bool {
        self.0.keys().any(|own| is_within(own, key))
    }

    /// The keys that were added, changed or removed since `earlier`.
    pub fn edited_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a str> {
        let removed = earlier.0.keys().filter(|key| !self.0.contains_key(*key));
        let changed = self.0.iter().filter(|(key, value)| earlier.0.get(*key) != Some(value)).map(|(key, _)| key);
        changed.chain(removed).map(String::as_str)
    }
}

/// Whether `key` is `table`, or one of its keys.
pub fn is_within(key: &str, table: &str) -> bool {
    key.strip_prefix(table).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// The values of a file by their dotted keys. An array of tables is one value.
pub fn flatten(file: Table) -> BTreeMap<String, Value> {
    let mut values = BTreeMap::new();
    for (name, value) in file {
        match value {
            Value::Table(table) => {
                values.extend(table.into_iter().map(|(key, value)| (format!("{name}.{key}"), value)));
            }
            value => _ = values.insert(name, value),
        }
    }
    values
}
