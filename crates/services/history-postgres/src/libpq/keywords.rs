//! Every connection keyword of libpq 18. A value that asks for a protection which we lack is refused.

use super::error::SettingsError;
use Accepts::{Bytes, Choice, Integer, Only, Text};

#[derive(Clone, Copy)]
enum Accepts {
    Bytes,
    Text,
    Integer,
    Choice(&'static [&'static str]),
    /// These values are harmless. Any other asks for the named feature.
    Only(&'static [&'static str], &'static str),
}

pub(super) struct Keyword {
    pub name: &'static str,
    pub variable: Option<&'static str>,
    accepts: Accepts,
}

const fn keyword(name: &'static str, variable: Option<&'static str>, accepts: Accepts) -> Keyword {
    Keyword { name, variable, accepts }
}

const SSL_MODES: &[&str] = &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];
const SESSION_KINDS: &[&str] = &["any", "read-write", "read-only", "primary", "standby", "prefer-standby"];

pub(super) const KEYWORDS: &[Keyword] = &[
    // Honoured.
    keyword("service", Some("PGSERVICE"), Text),
    keyword("host", Some("PGHOST"), Text),
    keyword("hostaddr", Some("PGHOSTADDR"), Text),
    keyword("port", Some("PGPORT"), Text),
    keyword("dbname", Some("PGDATABASE"), Text),
    keyword("user", Some("PGUSER"), Text),
    keyword("password", Some("PGPASSWORD"), Bytes),
    keyword("passfile", Some("PGPASSFILE"), Text),
    keyword("options", Some("PGOPTIONS"), Text),
    keyword("application_name", Some("PGAPPNAME"), Text),
    keyword("fallback_application_name", None, Text),
    keyword("connect_timeout", Some("PGCONNECT_TIMEOUT"), Integer),
    keyword("tcp_user_timeout", None, Integer),
    keyword("keepalives", None, Integer),
    keyword("keepalives_idle", None, Integer),
    keyword("keepalives_interval", None, Integer),
    keyword("keepalives_count", None, Integer),
    keyword("channel_binding", Some("PGCHANNELBINDING"), Choice(&["disable", "prefer", "require"])),
    keyword("sslmode", Some("PGSSLMODE"), Choice(SSL_MODES)),
    keyword("sslnegotiation", Some("PGSSLNEGOTIATION"), Choice(&["postgres", "direct"])),
    keyword("sslrootcert", Some("PGSSLROOTCERT"), Text),
    keyword("sslcert", Some("PGSSLCERT"), Text),
    keyword("sslkey", Some("PGSSLKEY"), Text),
    keyword("sslcertmode", Some("PGSSLCERTMODE"), Only(&["disable", "allow"], "a check of the login method")),
    keyword("sslsni", Some("PGSSLSNI"), Text),
    keyword("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION"), Text),
    keyword("ssl_max_protocol_version", Some("PGSSLMAXPROTOCOLVERSION"), Text),
    // Ignored: every process needs the primary, and UTF-8.
    keyword("target_session_attrs", Some("PGTARGETSESSIONATTRS"), Choice(SESSION_KINDS)),
    keyword("load_balance_hosts", Some("PGLOADBALANCEHOSTS"), Choice(&["disable", "random"])),
    keyword("client_encoding", Some("PGCLIENTENCODING"), Text),
    // Ignored: they protect nothing, and a key or a login that depends on one of them fails with its own error.
    keyword("max_protocol_version", Some("PGMAXPROTOCOLVERSION"), Text),
    keyword("sslcompression", Some("PGSSLCOMPRESSION"), Text),
    keyword("sslkeylogfile", None, Text),
    keyword("sslpassword", None, Bytes),
    keyword("krbsrvname", Some("PGKRBSRVNAME"), Text),
    keyword("gsslib", Some("PGGSSLIB"), Text),
    keyword("gssdelegation", Some("PGGSSDELEGATION"), Text),
    keyword("oauth_issuer", None, Text),
    keyword("oauth_client_id", None, Text),
    keyword("oauth_client_secret", None, Text),
    keyword("oauth_scope", None, Text),
    // Refused.
    keyword("gssencmode", Some("PGGSSENCMODE"), Only(&["disable", "prefer"], "GSSAPI encryption")),
    keyword("require_auth", Some("PGREQUIREAUTH"), Only(&[], "a check of the login method")),
    keyword("requirepeer", Some("PGREQUIREPEER"), Only(&[], "a check of the server's user")),
    keyword("sslcrl", Some("PGSSLCRL"), Only(&[], "a revocation list")),
    keyword("sslcrldir", Some("PGSSLCRLDIR"), Only(&[], "a revocation list")),
    keyword("min_protocol_version", Some("PGMINPROTOCOLVERSION"), Only(&["3.0"], "a protocol after 3.0")),
    keyword("replication", None, Only(&["0", "false", "off", "no"], "a replication connection")),
    keyword("scram_client_key", None, Only(&[], "a login with SCRAM keys")),
    keyword("scram_server_key", None, Only(&[], "a login with SCRAM keys")),
];

impl Keyword {
    pub fn named(name: &str) -> Result<&'static Self, SettingsError> {
        KEYWORDS.iter().find(|it| it.name == name).ok_or_else(|| SettingsError::UnknownKeyword(name.to_owned()))
    }

    /// `name` is the keyword or the variable, whichever the user has written.
    pub fn check(&self, name: &'static str, value: &[u8]) -> Result<(), SettingsError> {
        match (self.accepts, str::from_utf8(value)) {
            (Text | Integer | Choice(_) | Only(..), Err(_)) => Err(SettingsError::Invalid { name, expected: "UTF-8" }),
            (Integer, Ok(text)) if !text.is_empty() && text.trim().parse::<i32>().is_err() => {
                Err(SettingsError::Invalid { name, expected: "a whole number" })
            }
            (Choice(choices), Ok(text)) if !choices.contains(&text) => Err(SettingsError::NotAChoice { name, choices }),
            (Only(harmless, feature), Ok(text)) if !text.is_empty() && !harmless.contains(&text) => {
                Err(SettingsError::Unsupported { name, feature })
            }
            _ => Ok(()),
        }
    }
}
