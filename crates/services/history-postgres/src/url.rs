//! A connection URL as libpq reads it. No message and no `Debug` output has the password.

use crate::tls::{TlsOptions, Verify};
use percent_encoding::percent_decode_str;
use std::error::Error;
use std::str::FromStr;
use std::time::Duration;
use tokio_postgres::Config;
use tokio_postgres::config::{LoadBalanceHosts, SslMode, TargetSessionAttrs};

/// For each address. The next host of the URL is then tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// After this long without an acknowledgement, the kernel gives a connection up.
const TCP_TIMEOUT: Duration = Duration::from_secs(15);

/// Where a database is, and how to log in.
#[derive(Clone, Debug)]
pub struct DatabaseUrl {
    pub(crate) config: Config,
    pub(crate) tls: TlsOptions,
}

impl DatabaseUrl {
    /// Sets the password, unless the URL has one.
    #[must_use]
    pub fn or_password(mut self, password: Option<&str>) -> Self {
        if let Some(password) = password.filter(|_| self.config.get_password().is_none()) {
            self.config.password(password);
        }
        self
    }
}

impl FromStr for DatabaseUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (base, query) = text.trim().split_once('?').unwrap_or((text.trim(), ""));
        if !base.starts_with("postgres://") && !base.starts_with("postgresql://") {
            return Err("a URL looks like postgres://USER:PASSWORD@HOST/DATABASE".to_owned());
        }
        if base.matches('@').count() > 1
            || !base.contains('@') && query.split('=').next().is_some_and(|key| key.contains('@'))
        {
            return Err("in a user or a password, write @ as %40 and ? as %3F".to_owned());
        }

        let (mut tls, mut mode, mut others) = (TlsOptions::default(), None, Vec::new());
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            let value = Some(percent_decode_str(value).decode_utf8_lossy().into_owned());
            match key {
                "sslmode" => mode = value,
                "sslrootcert" => tls.roots = value,
                "sslcert" => tls.certificate = value,
                "sslkey" => tls.key = value,
                _ => others.push(pair.replace('@', "%40")),
            }
        }

        let explain = |error: tokio_postgres::Error| error.source().unwrap_or(&error).to_string();
        let mut config: Config = format!("{base}?{}", others.join("&")).parse().map_err(explain)?;
        if config.get_hosts().is_empty() && config.get_hostaddrs().is_empty() {
            return Err("the URL names no host; for a local socket, add ?host=/var/run/postgresql".to_owned());
        }
        config.ssl_mode(ssl_mode(mode.as_deref(), &mut tls)?);
        set_defaults(&mut config, query);
        Ok(Self { config, tls })
    }
}

/// Also sets what `tls` verifies.
fn ssl_mode(word: Option<&str>, tls: &mut TlsOptions) -> Result<SslMode, String> {
    let is_system = tls.roots.take_if(|roots| roots == "system").is_some();
    let by_roots = if tls.roots.is_some() { Verify::Issuer } else { Verify::Nothing };
    let (mode, verify) = match word {
        Some("verify-full") => (SslMode::Require, Verify::IssuerAndName),
        None if is_system => (SslMode::Require, Verify::IssuerAndName),
        // Anybody can get a certificate from a public authority.
        _ if is_system => return Err("sslrootcert=system needs sslmode=verify-full".to_owned()),
        Some("verify-ca") if tls.roots.is_none() => return Err("sslmode=verify-ca needs sslrootcert=FILE".to_owned()),
        Some("require" | "verify-ca") => (SslMode::Require, by_roots),
        None | Some("allow" | "prefer") => (SslMode::Prefer, by_roots),
        Some("disable") => (SslMode::Disable, Verify::Nothing),
        Some(_) => return Err("sslmode must be disable, prefer, require, verify-ca or verify-full".to_owned()),
    };
    tls.verify = verify;
    Ok(mode)
}

fn set_defaults(config: &mut Config, query: &str) {
    // A replica may lag, so every process needs the primary.
    config.target_session_attrs(TargetSessionAttrs::ReadWrite);
    // The time-out does not cover the handshake. In a fixed order, a host that accepts and then hangs would hide the others.
    config.load_balance_hosts(LoadBalanceHosts::Random);

    config.connect_timeout(config.get_connect_timeout().copied().unwrap_or(CONNECT_TIMEOUT));
    config.tcp_user_timeout(config.get_tcp_user_timeout().copied().unwrap_or(TCP_TIMEOUT));
    if !query.contains("keepalives") {
        config.keepalives_idle(TCP_TIMEOUT / 3).keepalives_interval(TCP_TIMEOUT / 3);
    }
    if config.get_application_name().is_none() {
        config.application_name("icefarm history");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ssl_modes_mean_what_they_mean_to_libpq() {
        for (query, expected) in [
            ("", (SslMode::Prefer, Verify::Nothing)),
            ("?sslmode=require", (SslMode::Require, Verify::Nothing)),
            ("?sslmode=require&sslrootcert=ca.pem", (SslMode::Require, Verify::Issuer)),
            ("?sslmode=verify-full&channel_binding=require", (SslMode::Require, Verify::IssuerAndName)),
            ("?sslrootcert=system", (SslMode::Require, Verify::IssuerAndName)),
        ] {
            let url: DatabaseUrl = format!(" postgresql://sid:a%40b@one,two:5433/ice{query}\r\n").parse().unwrap();
            assert_eq!((url.config.get_ssl_mode(), url.tls.verify), expected, "{query}");
            assert_eq!((url.config.get_password(), url.config.get_ports()), (Some(&b"a@b"[..]), &[5432, 5433][..]));
        }
    }

    #[test]
    fn mistakes_are_named_without_the_password() {
        for (url, cause) in [
            ("jdbc:postgresql://db/ice?password=acorn", "looks like"),
            ("postgres://sid:a@acorn@db/ice", "%40"),
            ("postgres://sid:a?acorn@db/ice", "%3F"),
            ("postgres://sid:acorn@db:port/ice", "port"),
            ("postgres://sid:acorn@db/ice?ssl_mode=require", "ssl_mode"),
            ("postgres://sid:acorn@db/ice?sslmode=verify-ca", "sslrootcert"),
            ("postgres:///ice", "no host"),
        ] {
            let error = url.parse::<DatabaseUrl>().unwrap_err();
            assert!(error.contains(cause) && !error.contains("acorn"), "{url}: {error}");
        }
    }
}
