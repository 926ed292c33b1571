//! What libpq's settings mean to the driver.

use crate::libpq::{Environment, Login, Settings, SettingsError};
use crate::tls::TlsOptions;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, LoadBalanceHosts, SslMode, TargetSessionAttrs};

/// For each address. The next one is then tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// After this long without an acknowledgement, the kernel gives a connection up.
const TCP_TIMEOUT: Duration = Duration::from_secs(15);

/// Where a database is, and how to log in. The `Debug` output has no password.
#[derive(Clone, Debug)]
pub struct DatabaseUrl {
    /// Never empty.
    pub(crate) servers: Vec<Server>,
    pub(crate) tls: TlsOptions,
    /// What all servers have in common.
    common: Config,
    password_file: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub(crate) struct Server {
    /// A name, an address, or the directory of a socket.
    host: String,
    address: Option<IpAddr>,
    port: u16,
}

impl DatabaseUrl {
    /// Reads a connection string, and completes it from the `PG*` variables and the home directory, as libpq does.
    pub fn with_environment(text: &str) -> Result<Self, SettingsError> {
        Self::new(text, &Environment::of_process())
    }

    fn new(text: &str, environment: &Environment) -> Result<Self, SettingsError> {
        let settings = Settings::gather(text, environment)?;
        let mut common = login(&settings)?;
        set_timeouts(&mut common, &settings);

        // A replica may lag, so every process needs the primary.
        common.target_session_attrs(TargetSessionAttrs::ReadWrite);
        // In a fixed order, an address that accepts and then hangs would hide the host's other addresses.
        common.load_balance_hosts(LoadBalanceHosts::Random);

        Ok(Self {
            servers: servers(&settings)?,
            tls: TlsOptions::new(&settings, environment)?,
            common,
            password_file: settings.path("passfile").or_else(|| environment.home_file(".pgpass")),
        })
    }

    /// Reads the password file.
    pub(crate) fn config(&self, server: &Server) -> Config {
        let mut config = self.common.clone();
        config.host(&server.host).port(server.port);
        if let Some(address) = server.address {
            config.hostaddr(address);
        }

        let is_socket = server.host.starts_with('/') && server.address.is_none();
        config.ssl_mode(if is_socket { SslMode::Disable } else { self.tls.mode }).ssl_negotiation(self.tls.negotiation);

        let user = self.common.get_user().unwrap_or_default();
        let login =
            Login { host: &server.host, port: server.port, dbname: self.common.get_dbname().unwrap_or(user), user };
        if config.get_password().is_none()
            && let Some(password) = self.password_file.as_ref().and_then(|path| login.password_from(path))
        {
            config.password(password);
        }
        config
    }
}

/// Ignores the environment.
impl FromStr for DatabaseUrl {
    type Err = SettingsError;

    fn from_str(text: &str) -> Result<Self, SettingsError> {
        Self::new(text, &Environment::default())
    }
}

fn servers(settings: &Settings) -> Result<Vec<Server>, SettingsError> {
    const BAD_ADDRESS: SettingsError =
        SettingsError::Invalid { name: "hostaddr", expected: "an IP address for each host" };
    const BAD_PORT: SettingsError =
        SettingsError::Invalid { name: "port", expected: "a number from 1 to 65535, or one for each host" };

    let hosts = settings.list("host");
    let addresses = settings.list("hostaddr");
    let ports = settings.list("port");
    let count = hosts.len().max(addresses.len()).max(1);
    if !hosts.is_empty() && !addresses.is_empty() && hosts.len() != addresses.len() {
        return Err(BAD_ADDRESS);
    }
    if ports.len() > 1 && ports.len() != count {
        return Err(BAD_PORT);
    }

    let server = |index: usize| {
        let address = addresses.get(index).copied().filter(|it| !it.is_empty());
        let host = hosts.get(index).copied().filter(|it| !it.is_empty()).or(address).ok_or(SettingsError::NoHost)?;
        if host.starts_with('@') {
            return Err(SettingsError::Unsupported { name: "host", feature: "an abstract socket" });
        }

        let port = ports.get(index).or(ports.first()).copied().filter(|it| !it.is_empty()).unwrap_or("5432");
        Ok(Server {
            host: host.to_owned(),
            address: address.map(str::parse).transpose().map_err(|_| BAD_ADDRESS)?,
            port: port.trim().parse().ok().filter(|port| *port != 0).ok_or(BAD_PORT)?,
        })
    };
    (0..count).map(server).collect()
}

fn login(settings: &Settings) -> Result<Config, SettingsError> {
    let mut config = Config::new();
    let user = settings.text("user").map(str::to_owned).or_else(|| whoami::username().ok());
    config.user(user.ok_or(SettingsError::Needs { setting: "the URL", needed: "a user" })?);
    if let Some(password) = settings.bytes("password") {
        config.password(password);
    }
    if let Some(dbname) = settings.text("dbname") {
        config.dbname(dbname);
    }
    if let Some(options) = settings.text("options") {
        config.options(options);
    }

    let name = settings.text("application_name").or(settings.text("fallback_application_name"));
    config.application_name(name.unwrap_or("icefarm history"));
    config.channel_binding(match settings.text("channel_binding") {
        Some("disable") => ChannelBinding::Disable,
        Some("require") => ChannelBinding::Require,
        _ => ChannelBinding::Prefer,
    });
    Ok(config)
}

/// Zero selects our default. With libpq's, a failover would go unnoticed for hours.
fn set_timeouts(config: &mut Config, settings: &Settings) {
    let positive = |keyword| settings.number(keyword).filter(|number| *number > 0);
    let seconds = |keyword| positive(keyword).map(|number| Duration::from_secs(number.into()));

    config.connect_timeout(seconds("connect_timeout").unwrap_or(CONNECT_TIMEOUT));
    config.tcp_user_timeout(positive("tcp_user_timeout").map_or(TCP_TIMEOUT, |ms| Duration::from_millis(ms.into())));

    config.keepalives(settings.number("keepalives") != Some(0));
    config.keepalives_idle(seconds("keepalives_idle").unwrap_or(TCP_TIMEOUT / 3));
    config.keepalives_interval(seconds("keepalives_interval").unwrap_or(TCP_TIMEOUT / 3));
    if let Some(count) = positive("keepalives_count") {
        config.keepalives_retries(count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verifier::Verify;

    fn resolve(text: &str, variables: &str) -> Result<DatabaseUrl, SettingsError> {
        let pairs = variables.split(' ').filter_map(|pair| pair.split_once('='));
        let variables = pairs.map(|(name, value)| (name.into(), value.into())).collect();
        DatabaseUrl::new(text, &Environment { variables, home: None })
    }

    #[test]
    fn ssl_modes_mean_what_they_mean_to_libpq() {
        for (query, variables, mode, verify) in [
            ("", "", SslMode::Prefer, Verify::Nothing),
            ("?sslmode=require", "PGSSLMODE=disable", SslMode::Require, Verify::Nothing),
            ("?ssl=true", "", SslMode::Require, Verify::Nothing),
            ("", "PGREQUIRESSL=1", SslMode::Require, Verify::Nothing),
            ("?sslmode=require", "PGSSLROOTCERT=ca.pem", SslMode::Require, Verify::Issuer),
            ("", "PGSSLMODE=verify-full", SslMode::Require, Verify::IssuerAndName),
            ("?sslrootcert=system", "", SslMode::Require, Verify::IssuerAndName),
        ] {
            let url = resolve(&format!(" postgresql://sid@db/ice{query}\r\n"), variables).unwrap();
            assert_eq!(url.config(&url.servers[0]).get_ssl_mode(), mode, "{query} {variables}");
            assert_eq!(url.tls.verify, verify, "{query} {variables}");
        }
    }

    #[test]
    fn the_query_wins_over_the_rest_of_the_url_and_that_over_the_variables() {
        for (text, expected) in [
            ("postgres://", "env 7"),
            ("postgres://one", "one 7"),
            ("postgres://one:1?port=2&host=two", "two 2"),
            ("postgres://one,[::1]:2,[::2]", "one 5432, ::1 2, ::2 5432"),
            ("postgres://one,two?port=3", "one 3, two 3"),
            ("postgres://?host=one&port=1&host=two&port=2", "one 1, two 2"),
            ("postgres://%2Frun/ice", "/run 7"),
            ("host = one,two  port=''", "one 5432, two 5432"),
        ] {
            let servers = resolve(text, "PGHOST=env PGPORT=7 PGUSER=sid").unwrap().servers;
            let found: Vec<_> = servers.iter().map(|server| format!("{} {}", server.host, server.port)).collect();
            assert_eq!(found.join(", "), expected, "{text}");
        }
    }

    #[test]
    fn passwords_are_unescaped_and_not_printed() {
        for (text, password) in [
            ("postgres://sid:acorn%40%ff:/@db/ice", &b"acorn@\xff:/"[..]),
            ("postgres://sid@db?password=acorn@+", b"acorn@+"),
            (r"user=sid password='acorn\'s \\' host=db", br"acorn's \"),
        ] {
            let url = resolve(text, "PGPASSWORD=other").unwrap();
            assert_eq!(url.common.get_password(), Some(password), "{text}");
            assert!(!format!("{url:?}").contains("acorn"));
        }
    }

    #[test]
    fn a_protection_that_is_not_supported_is_refused_by_its_variable() {
        for variable in ["PGGSSENCMODE", "PGREQUIREAUTH", "PGREQUIREPEER", "PGSSLCRL", "PGSSLCRLDIR", "PGSSLCERTMODE"] {
            let error = resolve("postgres://sid@db", &format!("{variable}=require")).unwrap_err();
            assert!(matches!(error, SettingsError::Unsupported { name, .. } if name == variable), "{error}");
        }
    }

    #[test]
    fn mistakes_are_named_without_the_password() {
        for (url, cause) in [
            ("", "looks like"),
            ("jdbc:postgresql://db/ice?password=acorn", "looks like"),
            ("password=an acorn host=db", "looks like"),
            ("postgres://sid:a@acorn@db/ice", "%40"),
            ("postgres://sid:a?acorn@db/ice", "%3F"),
            ("postgres://sid:a?acorn=b@db/ice", "port"),
            ("postgres://sid:acorn@db:port/ice", "port"),
            ("postgres://sid:acorn@db/ice?port=1,2", "port"),
            ("postgres://sid:acorn@db/ice?ssl_mode=require", "ssl_mode"),
            ("postgres://sid:acorn@db/ice?sslmode=", "sslmode"),
            ("postgres://sid:acorn@db/ice?sslmode=verify-ca", "sslrootcert"),
            ("postgres://sid:acorn@db/ice?ssl_max_protocol_version=TLSv1.1", "ssl_max_protocol_version"),
            ("postgres://sid@/ice", "no host"),
        ] {
            let error = url.parse::<DatabaseUrl>().unwrap_err().to_string();
            assert!(error.contains(cause) && !error.contains("acorn"), "{url}: {error}");
        }
    }
}
