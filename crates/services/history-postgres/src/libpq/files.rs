//! The service file and the password file.

use super::error::SettingsError;
use super::keywords::Keyword;
use super::syntax::Values;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// The text of a file, without a byte order mark.
pub(crate) fn read(path: &Path) -> Result<String, SettingsError> {
    let bytes = std::fs::read(path).map_err(|source| SettingsError::Read { path: path.to_owned(), source })?;
    Ok(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned())
}

/// The section `[name]` of a service file.
pub(super) fn service(path: &Path, name: &str) -> Result<Option<Values>, SettingsError> {
    let file = read(path)?;
    let heading = format!("[{name}]");
    let mut lines =
        (1..).zip(file.lines().map(str::trim)).filter(|(_, text)| !text.is_empty() && !text.starts_with('#'));
    if !lines.any(|(_, text)| text.starts_with(&heading)) {
        return Ok(None);
    }

    let mut values = Values::new();
    for (line, text) in lines.take_while(|(_, text)| !text.starts_with('[')) {
        let malformed = || SettingsError::ServiceSyntax { path: path.to_owned(), line };
        let (key, value) = text.split_once('=').filter(|(key, _)| *key != "service").ok_or_else(malformed)?;
        let keyword = Keyword::named(key).map_err(|_| malformed())?;
        values.entry(keyword.name).or_insert_with(|| value.into());
    }
    Ok(Some(values))
}

/// What selects a line of the password file.
pub(crate) struct Login<'a> {
    pub host: &'a str,
    pub port: u16,
    pub dbname: &'a str,
    pub user: &'a str,
}

impl Login<'_> {
    /// A file that cannot be used is no error, because the server may not ask for a password.
    pub fn password_from(&self, path: &Path) -> Option<String> {
        const GROUP_AND_OTHERS: u32 = 0o077;

        if path.metadata().ok()?.permissions().mode() & GROUP_AND_OTHERS != 0 {
            tracing::warn!("{} is ignored, because other users have access to it: use chmod 600", path.display());
            return None;
        }
        self.password_in(&read(path).inspect_err(|error| tracing::warn!("{error}")).ok()?)
    }

    fn password_in(&self, file: &str) -> Option<String> {
        let host = if self.host == "/var/run/postgresql" { "localhost" } else { self.host };
        let port = self.port.to_string();

        file.lines().find_map(|mut line| {
            for wanted in [host, &port, self.dbname, self.user] {
                let is_wildcard = line.starts_with("*:");
                if take_field(&mut line) != wanted && !is_wildcard {
                    return None;
                }
            }
            Some(take_field(&mut line))
        })
    }
}

fn take_field(line: &mut &str) -> String {
    let mut letters = line.chars();
    let mut field = String::new();
    while let Some(letter) = letters.next().filter(|letter| *letter != ':') {
        field.push(if letter == '\\' { letters.next().unwrap_or(letter) } else { letter });
    }
    *line = letters.as_str();
    field
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_matching_line_has_the_password() {
        let file = "#db:*:*:*:old\ndb:5433:*:*:port\n\\:\\:1:*:ice:sid:a\\:b\\\\\r\ndb:*:*:sid:first\ndb:*:*:*:second";
        let password = |host| Login { host, port: 5432, dbname: "ice", user: "sid" }.password_in(file);

        assert_eq!(password("db").unwrap(), "first");
        assert_eq!(password("::1").unwrap(), "a:b\\");
        assert_eq!(password("other"), None);
    }
}
