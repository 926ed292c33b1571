//! The two forms of a connection string. The driver's parser refuses many keywords, and does not say which ones were given.

use super::error::SettingsError;
use super::keywords::Keyword;
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;

/// Values by keyword. A password need not be UTF-8.
pub(super) type Values = BTreeMap<&'static str, Vec<u8>>;

pub(super) fn parse(text: &str) -> Result<Values, SettingsError> {
    let text = text.trim();
    match text.strip_prefix("postgres://").or_else(|| text.strip_prefix("postgresql://")) {
        Some(rest) => parse_url(rest),
        None => parse_pairs(text),
    }
}

fn parse_url(text: &str) -> Result<Values, SettingsError> {
    let (base, query) = text.split_once('?').unwrap_or((text, ""));
    let (login, place) = base.split_once('@').unwrap_or(("", base));
    if place.contains('@') || query.split('=').next().is_some_and(|key| key.contains('@')) {
        return Err(SettingsError::Unescaped);
    }
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let (servers, dbname) = place.split_once('/').unwrap_or((place, ""));

    let mut hosts = Vec::new();
    let mut ports = Vec::new();
    for server in servers.split(',') {
        let (host, port) = server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, ""));
        // Checked here, because the query may be the rest of a password with a `?`, which its errors would quote.
        if !decode(port).iter().all(u8::is_ascii_digit) {
            return Err(SettingsError::Invalid { name: "port", expected: "a number" });
        }
        hosts.push(host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host));
        ports.push(port);
    }

    let mut values = Values::from([
        ("user", decode(user)),
        ("password", decode(password)),
        ("host", decode(&hosts.join(","))),
        ("port", decode(&ports.join(","))),
        ("dbname", decode(dbname)),
    ]);
    values.retain(|_, value| !value.is_empty());
    values.extend(parse_query(query)?);
    Ok(values)
}

fn parse_query(query: &str) -> Result<Values, SettingsError> {
    let mut values = Values::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (key, value) =
            pair.split_once('=').ok_or(SettingsError::Needs { setting: "an option", needed: "a value" })?;
        let key = percent_decode_str(key).decode_utf8_lossy();
        match (&*key, values.get_mut(&*key)) {
            // Version 0.4 reads repetitions as a list.
            ("host" | "hostaddr" | "port", Some(list)) => list.extend(decode(&format!(",{value}"))),
            _ => insert(&mut values, &key, &decode(value))?,
        }
    }
    Ok(values)
}

fn decode(text: &str) -> Vec<u8> {
    percent_decode_str(text).collect()
}

/// Reads `host=db password='it\'s'`. An empty text is refused: it may come from a variable that was meant to be set.
fn parse_pairs(mut text: &str) -> Result<Values, SettingsError> {
    let mut values = Values::new();
    loop {
        let (key, rest) = text.split_once('=').ok_or(SettingsError::Syntax)?;
        let key = key.trim();
        if !key.chars().all(|letter| letter.is_ascii_alphabetic() || letter == '_') {
            return Err(SettingsError::Syntax);
        }

        let quoted = rest.trim_start().strip_prefix('\'');
        let mut letters = quoted.unwrap_or(rest.trim_start()).chars();
        let mut value = String::new();
        loop {
            match letters.next() {
                Some('\\') => value.extend(letters.next()),
                Some('\'') if quoted.is_some() => break,
                None if quoted.is_some() => return Err(SettingsError::Syntax),
                Some(letter) if quoted.is_some() || !letter.is_ascii_whitespace() => value.push(letter),
                _ => break,
            }
        }
        insert(&mut values, key, value.as_bytes())?;

        text = letters.as_str();
        if text.is_empty() {
            return Ok(values);
        }
    }
}

/// Also translates the spellings of JDBC, of early versions of libpq, and of version 0.4.
fn insert(values: &mut Values, key: &str, value: &[u8]) -> Result<(), SettingsError> {
    match (key, value) {
        ("ssl", b"true") | ("requiressl", [b'1', ..]) => values.insert("sslmode", "require".into()),
        ("requiressl", _) => values.insert("sslmode", "prefer".into()),
        ("keepalives_retries", _) => values.insert("keepalives_count", value.into()),
        _ => values.insert(Keyword::named(key)?.name, value.into()),
    };
    Ok(())
}
