//! The node whose settings a new folder gets, so that a new process does not open what the others have closed, such as the registration.

use super::files::{node_dirs, was_removed};
use crate::output::{Failure, stdout};
use settings::{Http, NodeFile, read_text};
use std::fs;
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};
use toml::{Table, Value};

/// The keys of `live.toml` whose values are paths.
const PATH_KEYS: [&str; 5] = ["tls_certificate", "tls_key", "secret_file", "client_secret_file", "file"];
/// The folder of the secrets that stored settings name.
const SECRETS: &str = "secrets";
/// The keys of `live.toml` that mean nothing to a standalone gateway.
pub const NODE_KEYS: &[&str] = &["replace_after_s", "audit_per_s"];

/// The files of an existing node.
#[derive(Debug)]
pub struct Template {
    home: PathBuf,
    pub file: NodeFile,
    /// The text of its `live.toml`, and its table.
    live: Option<(String, Table)>,
}

impl Template {
    /// The first node in a cluster's folder that has a `live.toml`, or else the first. Removed nodes come last.
    pub fn of_cluster(dir: &Path) -> Result<Self, Failure> {
        let homes = node_dirs(dir)?.into_iter().map(|node| (was_removed(dir, node), dir.join(node.to_string())));
        let finished = homes.filter(|(_, home)| home.join("node.toml").is_file());
        let (_, home) = finished
            .min_by_key(|(is_removed, home)| (*is_removed, !home.join("live.toml").exists()))
            .ok_or_else(|| Failure::machine(format!("{} has no node's folder left to copy from", dir.display())))?;
        Self::of_node(&home)
    }

    pub fn of_node(home: &Path) -> Result<Self, Failure> {
        let path = home.join("node.toml");
        let text = read_text(&path).map_err(|error| Failure::io("read", &path, &error))?;
        let file = toml::from_str(&text).map_err(|error| Failure::machine(format!("{}: {error}", path.display())))?;

        let path = home.join("live.toml");
        let live = match read_text(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(Failure::io("read", &path, &error)),
            Ok(text) => {
                let table = text.parse().map_err(|error| Failure::usage(format!("{}: {error}", path.display())))?;
                Some((text, table))
            }
        };
        Ok(Self { home: home.to_owned(), file, live })
    }

    /// Says where the settings come from: the files on the nodes' machines may have been edited since.
    pub fn announce(&self) {
        let files = match &self.live {
            None => "its node.toml; it has no live.toml, so registration is open unless the stored settings close it",
            Some((_, live)) if live.contains_key("http_admin") => "its node.toml, and its live.toml without http_admin",
            Some(_) => "its node.toml and live.toml",
        };
        stdout::note(format_args!("the settings are those of {} ({files})", self.home.display()));
    }

    /// Writes `live.toml` without the `omitted` keys into the folder `to`, with the files that the settings name. Returns the table
    /// `[http]` for that folder's main file.
    pub fn copy_to(&self, to: &Path, omitted: &[&str]) -> Result<Http, Failure> {
        fs::create_dir_all(to).map_err(|error| Failure::io("create", to, &error))?;
        let mut http = self.file.http.clone();
        for file in http.tls_certificate.iter_mut().chain(&mut http.tls_key) {
            *file = self.carry(file, to)?;
        }

        // Stored settings may name any of these.
        for secret in fs::read_dir(self.home.join(SECRETS)).into_iter().flatten().flatten() {
            if secret.path().is_file() {
                self.carry(&Path::new(SECRETS).join(secret.file_name()), to)?;
            }
        }

        let Some((text, original)) = &self.live else { return Ok(http) };
        let mut live = original.clone();
        live.retain(|key, _| !omitted.contains(&key));
        // The operators' address is the node's own, but what it implies for the public one stays.
        if live.remove("http_admin").is_some()
            && let Value::Table(http) = live.entry("http").or_insert_with(|| Table::new().into())
        {
            http.entry("operators_only").or_insert(true.into());
        }
        self.carry_all(&mut live, to)?;

        // An unchanged file keeps its comments. It may hold a secret.
        let text = if live == *original { text.clone() } else { live.to_string() };
        transport::key_file::write_secret(&to.join("live.toml"), text.as_bytes()).map_err(Failure::machine)?;
        Ok(http)
    }

    fn carry_all(&self, table: &mut Table, to: &Path) -> Result<(), Failure> {
        for (key, value) in table {
            match value {
                Value::String(file) if PATH_KEYS.contains(&key.as_str()) => {
                    *file = self.carry(Path::new(file), to)?.display().to_string();
                }
                Value::Table(inner) => self.carry_all(inner, to)?,
                Value::Array(rows) => {
                    rows.iter_mut().filter_map(Value::as_table_mut).try_for_each(|row| self.carry_all(row, to))?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Copies a `file` that lies in the node's folder. Returns the path by which the folder `to` finds the file.
    fn carry(&self, file: &Path, to: &Path) -> Result<PathBuf, Failure> {
        let source = self.home.join(file);
        let target = to.join(file);
        if !source.is_file() {
            stdout::note(format_args!(
                "the settings name {}, which is not here: provide it before the start",
                file.display()
            ));
        } else if file.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            let copied = fs::create_dir_all(target.with_file_name("")).and_then(|()| fs::copy(&source, &target));
            copied.map_err(|error| Failure::io("copy", &source, &error))?;
        } else if !target.is_file() {
            return std::path::absolute(&source).map_err(|error| Failure::io("find", &source, &error));
        }
        Ok(file.to_owned())
    }
}
