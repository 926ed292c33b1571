//! The connection string wins over the service file, and that over the variables.

use super::error::SettingsError;
use super::files;
use super::keywords::KEYWORDS;
use super::syntax::{self, Values};
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// What libpq reads besides the connection string.
#[derive(Default)]
pub(crate) struct Environment {
    pub variables: BTreeMap<OsString, OsString>,
    pub home: Option<PathBuf>,
}

impl Environment {
    pub fn of_process() -> Self {
        Self { variables: std::env::vars_os().collect(), home: std::env::home_dir() }
    }

    /// The path of this file in the home directory, if it exists.
    pub fn home_file(&self, name: &str) -> Option<PathBuf> {
        Some(self.home.as_ref()?.join(name)).filter(|path| path.exists())
    }

    fn get(&self, variable: &str) -> Option<&OsStr> {
        self.variables.get(OsStr::new(variable)).map(OsString::as_os_str)
    }

    fn service(&self, name: &str) -> Result<Values, SettingsError> {
        let own = self.get("PGSERVICEFILE").map(PathBuf::from).or_else(|| self.home_file(".pg_service.conf"));
        let system = self.get("PGSYSCONFDIR").map_or(Path::new("/etc/postgresql-common"), Path::new);
        let system = Some(system.join("pg_service.conf")).filter(|path| path.exists());

        let found = own.iter().chain(&system).find_map(|path| files::service(path, name).transpose());
        found.ok_or_else(|| SettingsError::UnknownService(name.to_owned()))?
    }
}

/// The checked values from all sources.
pub(crate) struct Settings(Values);

impl Settings {
    pub fn gather(text: &str, environment: &Environment) -> Result<Self, SettingsError> {
        let given = syntax::parse(text)?;
        let service = given.get("service").map(|name| OsStr::from_bytes(name)).or(environment.get("PGSERVICE"));
        let mut values = match service.filter(|name| !name.is_empty()) {
            Some(name) => environment.service(&name.to_string_lossy())?,
            None => Values::new(),
        };
        values.extend(given);

        for keyword in KEYWORDS {
            if let Some(value) = values.get(keyword.name) {
                keyword.check(keyword.name, value)?;
            } else if let Some(variable) = keyword.variable
                && let Some(value) = environment.get(variable)
            {
                keyword.check(variable, value.as_bytes())?;
                values.insert(keyword.name, value.as_bytes().to_vec());
            }
        }

        if environment.get("PGREQUIRESSL").is_some_and(|value| value.as_bytes().starts_with(b"1")) {
            values.entry("sslmode").or_insert_with(|| "require".into());
        }

        // An empty value hides the later sources, and selects the default.
        values.retain(|_, value| !value.is_empty());
        Ok(Self(values))
    }

    pub fn bytes(&self, keyword: &str) -> Option<&[u8]> {
        debug_assert!(KEYWORDS.iter().any(|known| known.name == keyword), "{keyword} is no keyword");
        self.0.get(keyword).map(Vec::as_slice)
    }

    pub fn text(&self, keyword: &str) -> Option<&str> {
        str::from_utf8(self.bytes(keyword)?).ok()
    }

    pub fn path(&self, keyword: &str) -> Option<PathBuf> {
        self.text(keyword).map(PathBuf::from)
    }

    pub fn list(&self, keyword: &str) -> Vec<&str> {
        self.text(keyword).into_iter().flat_map(|list| list.split(',')).collect()
    }

    /// `None` also for a negative number.
    pub fn number(&self, keyword: &str) -> Option<u32> {
        self.text(keyword)?.trim().parse().ok()
    }
}
