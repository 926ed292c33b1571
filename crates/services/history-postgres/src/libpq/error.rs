//! Why settings are refused.

use std::io;
use std::path::PathBuf;

/// Why a URL, a `PG*` variable or a file that they name is refused.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum SettingsError {
    #[error("a URL looks like postgres://USER:PASSWORD@HOST/DATABASE")]
    Syntax,
    #[error("in a user or a password, write @ as %40 and ? as %3F")]
    Unescaped,
    #[error("unknown option `{0}`")]
    UnknownKeyword(String),
    #[error("{name} must be {expected}")]
    Invalid { name: &'static str, expected: &'static str },
    #[error("{name} must be one of: {}", .choices.join(", "))]
    NotAChoice { name: &'static str, choices: &'static [&'static str] },
    #[error("{name} asks for {feature}, which is not supported")]
    Unsupported { name: &'static str, feature: &'static str },
    #[error("{setting} needs {needed}")]
    Needs { setting: &'static str, needed: &'static str },
    #[error("the URL names no host; for a local socket, add ?host=/var/run/postgresql")]
    NoHost,
    #[error("no service file defines the service `{0}`")]
    UnknownService(String),
    #[error("{path}, line {line}: expected KEYWORD=VALUE, other than `service`")]
    ServiceSyntax { path: PathBuf, line: usize },
    #[error("cannot read {path}: {source}")]
    Read { path: PathBuf, source: io::Error },
    #[error("{path} has no {expected}")]
    Lacks { path: PathBuf, expected: &'static str },
    #[error("cannot set up TLS: {0}")]
    Tls(#[from] rustls::Error),
}
