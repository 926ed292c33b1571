//! The table `[accounts]` of `live.toml`: who may register, how long tokens last and deletions wait, and the login providers.

use super::secret_files::SecretFiles;
use crate::{AccountSettings, ClientAuth, ClientKey, ClientSecret, Provider};
use actions::MAX_LABEL;
use serde::Deserialize;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;
use url::{Host, Url};
use world::rules::duration;

/// As for `icefarm cluster token --days`.
const MAX_TOKEN_DAYS: u32 = 1_000_000;
const MAX_DELETION_WAIT_DAYS: u64 = 365;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AccountsTable {
    registration: Registration,
    registrations_per_hour: Option<u32>,
    local_wallets: bool,
    token_days: Option<u32>,
    deletion_wait: Option<String>,
    providers: Vec<ProviderRow>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Registration {
    #[default]
    Open,
    Closed,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ProviderRow {
    name: String,
    issuer: String,
    client_id: String,
    #[serde(default)]
    other_client_ids: Vec<String>,
    #[serde(default)]
    trusted_audiences: Vec<String>,
    tenants: Option<Vec<String>>,
    client_secret_file: Option<PathBuf>,
    client_key: Option<ClientKeyTable>,
    client_auth: Option<ClientAuth>,
    #[serde(default)]
    scopes: Vec<String>,
    #[serde(default)]
    id_token_only: bool,
    jwks_uri: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientKeyTable {
    file: PathBuf,
    id: String,
    team: String,
}

impl AccountsTable {
    /// Checks the table, and reads the secrets that it names.
    pub fn check(self, secrets: SecretFiles<'_>) -> Result<AccountSettings, String> {
        if self.registrations_per_hour == Some(0) {
            return Err("registrations_per_hour is 0: write `registration = \"closed\"` instead".to_owned());
        }
        if let Some(days) = self.token_days.filter(|days| !(1..=MAX_TOKEN_DAYS).contains(days)) {
            return Err(format!("token_days is {days} (1 to {MAX_TOKEN_DAYS}; omit it for tokens that do not expire)"));
        }
        let deletion_wait = self.deletion_wait.map(|text| duration::millis(text.trim(), MAX_DELETION_WAIT_DAYS));
        let deletion_wait = deletion_wait.transpose().map_err(|why| format!("deletion_wait: {why}"))?;

        let mut providers: Vec<Provider> = Vec::new();
        for row in self.providers {
            if providers.iter().any(|known| known.name == row.name) {
                return Err(format!("providers: {:?} is listed twice", row.name));
            }
            let name = row.name.clone();
            providers.push(row.check(secrets).map_err(|what| format!("providers: {name:?}: {what}"))?);
        }
        Ok(AccountSettings {
            is_registration_closed: self.registration == Registration::Closed,
            registrations_per_hour: self.registrations_per_hour.and_then(NonZeroU32::new),
            has_local_wallets: self.local_wallets,
            token_lifetime: self.token_days.map(|days| Duration::from_hours(24 * u64::from(days))),
            deletion_wait: deletion_wait.map(Duration::from_millis),
            providers,
        })
    }
}

impl ProviderRow {
    fn check(self, secrets: SecretFiles<'_>) -> Result<Provider, String> {
        let (issuer, client_id) = (self.issuer.trim().to_owned(), self.client_id.trim().to_owned());
        if !(1..=MAX_LABEL).contains(&self.name.len()) || client_id.is_empty() {
            return Err(format!("a provider needs a name of 1 to {MAX_LABEL} bytes, and a client_id"));
        }
        if secure_url("the issuer", &issuer)?.path().contains("/.well-known/") {
            return Err(format!("the issuer is the part of {issuer} before /.well-known/"));
        }
        if let Some(keys) = &self.jwks_uri {
            secure_url("jwks_uri", keys)?;
        }
        if self.tenants.as_ref().is_some_and(Vec::is_empty) {
            return Err("`tenants` admits nobody: omit it to admit all".to_owned());
        }

        Ok(Provider {
            client_secret: self.secret(secrets)?,
            name: self.name,
            issuer,
            client_id,
            other_client_ids: trimmed("other_client_ids", &self.other_client_ids)?,
            trusted_audiences: trimmed("trusted_audiences", &self.trusted_audiences)?,
            tenants: trimmed("tenants", &self.tenants.unwrap_or_default())?,
            client_auth: self.client_auth,
            scopes: trimmed("scopes", &self.scopes)?,
            // Without the provider's metadata there are no endpoints.
            is_id_token_only: self.id_token_only || self.jwks_uri.is_some(),
            jwks_uri: self.jwks_uri,
        })
    }

    fn secret(&self, secrets: SecretFiles<'_>) -> Result<Option<ClientSecret>, String> {
        match (&self.client_secret_file, &self.client_key) {
            (None, None) => Ok(None),
            (Some(file), None) => Ok(secrets.read(file)?.map(|text| ClientSecret::Fixed(text.trim().to_owned()))),
            (None, Some(ClientKeyTable { file, id, team })) => {
                let Some(pem) = secrets.read(file)? else { return Ok(None) };
                let key = ClientKey::new(id.clone(), team.clone(), &pem);
                key.map(|key| Some(ClientSecret::Signed(key))).map_err(|why| format!("{}: {why}", file.display()))
            }
            (Some(_), Some(_)) => Err("give client_secret_file or client_key, not both".to_owned()),
        }
    }
}

fn secure_url(what: &str, text: &str) -> Result<Url, String> {
    let url = Url::parse(text)
        .map_err(|error| format!("{what} {text:?} is not a URL like https://id.example.org: {error}"))?;
    let is_local = match url.host() {
        Some(Host::Domain(domain)) => domain == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };

    if url.scheme() != "https" && !(url.scheme() == "http" && is_local) {
        return Err(format!(
            "{what} {text} must use https: whoever could change its keys on the way could log in as anyone"
        ));
    }
    Ok(url)
}

fn trimmed(key: &str, entries: &[String]) -> Result<Vec<String>, String> {
    if entries.iter().any(|entry| entry.trim().is_empty()) {
        return Err(format!("`{key}` has an empty entry"));
    }
    Ok(entries.iter().map(|entry| entry.trim().to_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(text: &str) -> Result<AccountSettings, String> {
        toml::from_str::<AccountsTable>(text).map_err(|error| error.to_string())?.check(SecretFiles::Any(".".as_ref()))
    }

    fn provider(issuer: &str) -> String {
        format!("[[providers]]\nname = 'Acme'\nissuer = '{issuer}'\nclient_id = 'farm'\n")
    }

    #[test]
    fn a_mistake_is_named() {
        assert_eq!(checked(""), Ok(AccountSettings::default()));
        assert!(
            checked(&provider("https://id.example.org")).is_ok() && checked(&provider("http://[::1]:9000")).is_ok()
        );
        for (text, cause) in [
            ("registration = 'shut'".to_owned(), "closed"),
            ("registrations_per_hour = 0".to_owned(), "closed"),
            ("deletion_wait = '2 weeks'".to_owned(), "such as"),
            ("token_days = 0".to_owned(), "1 to"),
            (provider("http://id.example.org"), "https"),
            (provider("id.example.org"), "not a URL"),
            (provider("https://id.example.org/.well-known/openid-configuration"), "before"),
            (provider("https://a.example").repeat(2), "twice"),
            (provider("https://a.example") + "client_secret_file = 'missing'", "cannot read"),
            (provider("https://a.example") + "jwks_uri = 'http://a.example/keys'", "https"),
            (provider("https://a.example") + "tenants = []", "omit"),
            (provider("https://a.example") + "other_client_ids = ['']", "empty"),
            (provider("https://a.example") + "client_auth = 'jwt'", "post"),
            (provider("https://a.example") + "client_key = { file = 'Cargo.toml', id = 'K', team = 'T' }", "PEM"),
        ] {
            assert!(checked(&text).is_err_and(|error| error.contains(cause)), "{text}");
        }
    }
}
