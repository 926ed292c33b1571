//! Which errors a retry may cure.

use crate::tls::describe_failure;
use history::{DatabaseError, DatabaseFault};
use std::error::Error;
use tokio_postgres::error::DbError;

/// From appendix A of PostgreSQL's manual: authorization, database, schema, and access rules.
const LASTING_CLASSES: [&str; 4] = ["28", "3D", "3F", "42"];
/// `pgbouncer` gives all its errors the code of a protocol violation, and does not translate them.
const LASTING_AT_POOLER: [&str; 7] = [
    "authentication failed",
    "login rejected",
    "no such user",
    "no such database",
    "SSL required",
    "unsupported startup parameter",
    "statement pooling mode",
];

pub(crate) fn unavailable(cause: impl std::fmt::Display) -> DatabaseError {
    DatabaseFault::Unavailable.because(cause)
}

pub(super) fn classify(error: &tokio_postgres::Error) -> DatabaseError {
    if let Some(reported) = error.as_db_error() {
        return classify_reported(reported);
    }

    // Besides I/O errors, the driver reports a missing password and a server without TLS. An error of rustls comes inside an I/O error.
    let Some(source) = error.source() else { return unavailable(error) };
    let Some(io) = source.downcast_ref::<std::io::Error>() else {
        return DatabaseFault::Misconfigured.because(format_args!("{error}: {source}"));
    };
    match io.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(tls) => DatabaseFault::Misconfigured.because(format_args!("{error}: {}", describe_failure(tls))),
        None => unavailable(format_args!("{error}: {source}")),
    }
}

fn classify_reported(error: &DbError) -> DatabaseError {
    const FENCED: &str = "IF001";
    const DISK_FULL: &str = "53100";
    const INVALID_SETTING: &str = "22023";
    const PROTOCOL_VIOLATION: &str = "08P01";
    const UNKNOWN_STATEMENT: &str = "26000";
    const DUPLICATE_STATEMENT: &str = "42P05";

    let message = error.message();
    match error.code().code() {
        FENCED => DatabaseFault::Fenced.because(message),
        DISK_FULL => DatabaseFault::Full.because(message),
        INVALID_SETTING => DatabaseFault::Misconfigured.because(message),
        PROTOCOL_VIOLATION if LASTING_AT_POOLER.iter().any(|text| message.contains(text)) => {
            DatabaseFault::Misconfigured.because(format_args!("the pooler says: {message}"))
        }
        UNKNOWN_STATEMENT | DUPLICATE_STATEMENT => DatabaseFault::Misconfigured
            .because(format_args!("{message}: a pooler that passes for the server must be in session mode")),
        code if LASTING_CLASSES.iter().any(|class| code.starts_with(class)) => {
            DatabaseFault::Misconfigured.because(message)
        }
        _ => unavailable(message),
    }
}
