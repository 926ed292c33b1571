//! The keys of `live.toml` that the directory can store for all processes. The file's own parser validates them.

use crate::file_keys::{flatten, is_within};
use crate::live_toml::{ServingConfig, unknown_key};
use crate::origins;
use crate::secret_files::SecretFiles;
use crate::{ConfigError, ReloadableSettings};
use outbound::{is_masked_url, mask_url};
use placement::{SettingChanges, StoredSettings};
use std::fmt::Write as _;
use std::path::Path;
use toml::Value;

pub use outbound::mask_urls;

/// Every node stores the settings, and every gateway gets them.
const MAX_BYTES: usize = 32 << 10;
/// What errors name in place of a file.
const ORIGIN: &str = "the stored settings";
/// The only table whose keys make no sense apart.
const GAME_SERVER: &str = "game_server";
/// The key of the allowed origins, which is a list.
pub const ALLOW_ORIGINS: &str = "http.allow_origins";
const GAME_SERVER_KEYS: [&str; 3] = ["game_server.url", "game_server.secret_file", "game_server.timeout_ms"];

/// A key, or a table, that is overridden and applied as a whole.
pub(crate) struct Setting {
    pub name: &'static str,
    /// Copies it from the second argument to the first.
    pub copy: fn(&mut ReloadableSettings, &ReloadableSettings),
}

macro_rules! setting {
    ($name:expr, $($($field:ident).+),+) => {
        Setting { name: $name, copy: |to, from| { $(to.$($field).+.clone_from(&from.$($field).+);)+ } }
    };
}

pub(crate) const SETTINGS: [Setting; 14] = [
    setting!("log", log),
    setting!("http.commands_per_s", commands_per_s, is_command_rate_set),
    setting!("http.requests_per_s", requests_per_s),
    setting!("http.operators_only", operators_only),
    setting!(ALLOW_ORIGINS, allow_origins),
    setting!("http.overload_lag_ms", overload_lag),
    setting!("http.slow_request_ms", slow_request),
    setting!("accounts.registration", accounts.is_registration_closed),
    setting!("accounts.registrations_per_hour", accounts.registrations_per_hour),
    setting!("accounts.local_wallets", accounts.has_local_wallets),
    setting!("accounts.token_days", accounts.token_lifetime),
    setting!("accounts.deletion_wait", accounts.deletion_wait),
    setting!("accounts.providers", accounts.providers),
    setting!(GAME_SERVER, game_server),
];

impl Setting {
    /// The defaults with this setting's stored value; `None` if it has none.
    pub(crate) fn resolve(
        &self,
        stored: &StoredSettings,
        secrets: SecretFiles<'_>,
    ) -> Option<Result<ReloadableSettings, ConfigError>> {
        let mut text = String::new();
        for (key, value) in stored.0.iter().filter(|(key, _)| is_within(key, self.name)) {
            let _ = writeln!(text, "{key} = {value}");
        }
        (!text.is_empty()).then(|| ServingConfig::of_text(&text, Path::new(ORIGIN), secrets).map(|config| config.live))
    }
}

/// Whether a process may have to read a file for these settings.
pub(crate) fn names_secrets(stored: &StoredSettings) -> bool {
    stored.0.keys().any(|key| key == "accounts.providers" || is_within(key, GAME_SERVER))
}

/// The keys that can be stored.
pub fn keys() -> impl Iterator<Item = &'static str> {
    SETTINGS.iter().map(|setting| setting.name).filter(|name| *name != GAME_SERVER).chain(GAME_SERVER_KEYS)
}

/// Refuses what `live.toml` would refuse, and the keys that belong to a machine.
pub fn check(stored: &StoredSettings) -> Result<(), String> {
    let bytes: usize = stored.0.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > MAX_BYTES {
        return Err(format!("{ORIGIN} would have {bytes} bytes: at most {MAX_BYTES} are allowed"));
    }

    for (key, value) in &stored.0 {
        check_key(key)?;
        // Anything else could smuggle in further keys, or further lines of a node's roster.
        if value.contains(char::is_control) || value.parse::<Value>().is_err() {
            return Err(format!("{key}: the value is not one line of TOML"));
        }
    }
    let mut resolved = SETTINGS.iter().filter_map(|setting| setting.resolve(stored, SecretFiles::Unread));
    resolved.try_for_each(|resolved| resolved.map(drop).map_err(|error| error.to_string()))
}

/// Refuses a key that cannot be stored.
pub fn check_key(key: &str) -> Result<(), String> {
    if keys().any(|known| known == key) {
        return Ok(());
    }
    Err(unknown_key(key).unwrap_or_else(|| {
        let keys: Vec<&str> = keys().collect();
        format!("{key:?} cannot be stored: secrets, addresses and sizes stay in files. These can: {}", keys.join(", "))
    }))
}

/// The TOML form of a value as people type it, where text needs no quotes.
pub fn typed_value(text: &str) -> Result<String, String> {
    let text = text.trim();
    match text.parse::<Value>() {
        Ok(value) => Ok(value.to_string()),
        Err(error) if text.starts_with(['[', '{', '"', '\'']) => Err(mask_urls(error.to_string().trim_end())),
        Err(_) => Ok(Value::from(text).to_string()),
    }
}

/// The settings of a file in the form of `live.toml`.
pub fn parse_file(text: &str) -> Result<StoredSettings, String> {
    let file = text.parse().map_err(|error: toml::de::Error| mask_urls(error.to_string().trim_end()))?;
    let stored = StoredSettings(flatten(file).into_iter().map(|(key, value)| (key, value.to_string())).collect());
    check(&stored).map(|()| stored)
}

/// The settings as people may see them: without the credentials in their URLs.
pub fn masked(stored: &StoredSettings) -> StoredSettings {
    StoredSettings(stored.0.iter().map(|(key, value)| (key.clone(), mask_urls(value))).collect())
}

/// `wanted`, with each masked URL replaced by the one that it stands for in the same key of `stored`.
pub fn unmasked(mut wanted: StoredSettings, stored: &StoredSettings) -> StoredSettings {
    for (key, text) in &mut wanted.0 {
        let Some(stored_text) = stored.0.get(key) else { continue };
        let (Ok(mut value), Ok(mut old)) = (text.parse::<Value>(), stored_text.parse::<Value>()) else { continue };
        // An unedited value is restored whole, even if several of its URLs look alike when they are masked.
        if mask_urls(stored_text).parse::<Value>().is_ok_and(|shown| shown == value) {
            text.clone_from(stored_text);
            continue;
        }

        let originals = strings(&mut old);
        for url in strings(&mut value).into_iter().filter(|url| is_masked_url(url)) {
            let mut matches = originals.iter().filter(|original| mask_url(original.trim()) == url.trim());
            if let Some(original) = matches.next().filter(|first| matches.all(|other| other == *first)) {
                url.clone_from(original);
            }
        }
        *text = value.to_string();
    }
    wanted
}

/// A value that is valid in a file, but would not work once it is stored.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// A URL of this key has a mask in place of a credential.
    #[error("{0}: it is unclear which stored URL the one with *** stands for: write it with its credentials")]
    MaskedUrl(String),
    /// No page has this origin.
    #[error(
        "{ALLOW_ORIGINS}: no page has the origin {0:?}: write https://play.example.org, https://*.example.org or *"
    )]
    Origin(String),
}

/// Refuses a masked URL that [`unmasked`] has left: its host may be another, which must not get the stored credentials. Also refuses an
/// origin that matches nothing. Earlier releases stored those, so only new values are checked.
pub fn check_changes(changes: &SettingChanges) -> Result<(), ChangeError> {
    for (key, text) in changes {
        let Some(mut value) = text.as_ref().and_then(|text| text.parse().ok()) else { continue };
        for item in strings(&mut value) {
            if is_masked_url(item) {
                return Err(ChangeError::MaskedUrl(key.clone()));
            }
            if key == ALLOW_ORIGINS && !origins::can_match(&origins::normalize(item)) {
                let shown = if item.contains(['@', '?']) { mask_urls(item) } else { item.clone() };
                return Err(ChangeError::Origin(shown));
            }
        }
    }
    Ok(())
}

/// A fingerprint of the settings as people may see them, so that it does not help to guess a credential.
pub fn revision(stored: &StoredSettings) -> String {
    let mut digest = ring::digest::Context::new(&ring::digest::SHA256);
    for (key, value) in masked(stored).0 {
        digest.update(format!("{key} = {value}\n").as_bytes());
    }
    let first = digest.finish().as_ref().first_chunk().copied().expect("a digest has 32 bytes");
    format!("{:016x}", u64::from_be_bytes(first))
}

fn strings(value: &mut Value) -> Vec<&mut String> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter_mut().flat_map(strings).collect(),
        Value::Table(table) => table.iter_mut().flat_map(|(_, item)| strings(item)).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(key: &str, typed: &str) -> Result<(), String> {
        check(&StoredSettings([(key.to_owned(), typed_value(typed)?)].into()))
    }

    fn provider(secret: &str) -> String {
        format!("[{{ name = 'A', issuer = 'https://a.example', client_id = 'farm', client_secret_file = '{secret}' }}]")
    }

    #[test]
    fn values_are_taken_as_typed() {
        for (key, value) in [
            ("accounts.registration", " closed "),
            ("accounts.registration", "'closed'"),
            ("accounts.deletion_wait", "14d"),
            ("http.commands_per_s", "1_000"),
            ("http.allow_origins", "['https://play.example.org']"),
            ("accounts.providers", &provider("acme.txt")),
        ] {
            assert_eq!(checked(key, value), Ok(()), "{key}={value}");
        }
    }

    #[test]
    fn a_mistake_gets_the_message_of_the_file() {
        for (key, value, cause) in [
            ("accounts.registrations", "closed", "unknown field `registrations`"),
            ("accounts.registration", "shut", "expected `open` or `closed`"),
            ("http.commands_per_s", "0", "nobody could play"),
            ("http.commands_per_s", "-1", "a whole number"),
            ("http.allow_origins", "['a", "TOML parse error"),
            ("log", "loud", "there is no level"),
            ("log", "info\nhttp_admin = '0.0.0.0:1'", "one line"),
            ("game_server.url", "https://game.example", "secret_file"),
            ("game_server.secret", "whsec_AAAA", "stay in files"),
            ("http.sockets", "5", "stay in files"),
        ] {
            let error = checked(key, value).unwrap_err();
            assert!(error.contains(cause), "{key}={value}: {error}");
        }
    }

    fn with_key_urls(urls: &[&str]) -> StoredSettings {
        let rows: Vec<String> = urls.iter().map(|url| format!("{{ jwks_uri = {} }}", Value::from(*url))).collect();
        StoredSettings(
            [("accounts.providers".to_owned(), typed_value(&format!("[{}]", rows.join(","))).unwrap())].into(),
        )
    }

    #[test]
    fn a_masked_url_keeps_the_stored_one_unless_it_is_edited_or_ambiguous() {
        let quoted = "https://s:a'c\"orn@a.example/keys";
        let stored = with_key_urls(&[quoted, "https://b.example?k=1", "https://b.example?k=2"]);
        assert_eq!(unmasked(masked(&stored), &stored), stored);

        let edited = |url| unmasked(with_key_urls(&["https://c.example", url]), &stored);
        assert_eq!(edited("https://***@a.example/keys"), with_key_urls(&["https://c.example", quoted]));
        for url in ["https://***@other.example/keys", "https://b.example?***"] {
            assert!(check_changes(&stored.changes_to(&edited(url))).is_err(), "{url}");
        }
    }

    #[test]
    fn the_error_for_an_invalid_url_lacks_its_password() {
        for error in [
            checked("game_server.url", "'https://s:acorn@game.example").unwrap_err(),
            checked("accounts.providers", &provider("a").replace("https://", "http://s:acorn@")).unwrap_err(),
            parse_file("game_server.url = https://s:acorn@game.example").unwrap_err(),
        ] {
            assert!(error.contains("://***") && !error.contains("acorn"), "{error}");
        }
    }

    #[test]
    fn a_secret_cannot_be_named_by_a_path() {
        for path in ["../keys/players.key", "/etc/shadow", "a/b", "..", "", "~", "a\\b"] {
            assert!(checked("accounts.providers", &provider(path)).is_err_and(|error| error.contains("bare name")));
        }
    }

    #[test]
    fn a_file_may_use_tables_and_arrays_of_tables() {
        let text = "log = 'warn'\n[[accounts.providers]]\nname = 'A'\nissuer = 'https://a.example'\nclient_id = 'farm'";
        let stored = parse_file(text).unwrap();
        assert_eq!(stored.0.keys().collect::<Vec<_>>(), ["accounts.providers", "log"]);
    }
}
