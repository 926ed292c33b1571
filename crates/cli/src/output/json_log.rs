//! The log as one flat JSON object per line.
//!
//! Collectors index a key under one type, and drop the lines that have another. So the key decides the type, whatever the event has
//! recorded: see [`KeyType::of`]. That holds for the events of libraries too.

use super::streams;
use gateway::server::log_context::{self, LogContext};
use serde_json::Value;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::borrow::Cow;
use std::fmt;
use std::panic::PanicHookInfo;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// A key that ends with one of these is a number.
const UNITS: [&str; 5] = ["_bytes", "_mib", "_ms", "_s", "_us"];

/// The other keys that are numbers. A key's type must not change after its release.
#[rustfmt::skip]
const NUMBERS: &[&str] = &[
    "bits", "boot", "bytes", "calls", "configuration", "conn", "connections", "days", "exit_status",
    "feature_level", "gateway_threads", "job", "keep_events", "limit", "lines", "measured", "nodes", "number",
    "pid", "receive", "removed", "replicas", "retries", "rules", "segments", "send", "shard", "shards", "sockets",
    "suppressed", "threads", "version", "wanted", "webhooks", "workers", "writes",
];

#[derive(Clone, Copy, Debug)]
enum KeyType {
    Number,
    Flag,
    Text,
}

impl KeyType {
    fn of(key: &str) -> Self {
        if NUMBERS.contains(&key) || UNITS.iter().any(|unit| key.ends_with(unit)) {
            Self::Number
        } else if key.starts_with("is_") || matches!(key, "begins" | "installed") {
            Self::Flag
        } else {
            Self::Text
        }
    }

    /// The value of this type that is written as `text`, if there is one.
    fn parse(self, text: &str) -> Option<Value> {
        match self {
            Self::Number => text.parse().ok().map(Value::Number),
            Self::Flag => text.parse().ok().map(Value::Bool),
            Self::Text => Some(text.into()),
        }
    }
}

/// Formats events. The JSON format of `tracing_subscriber` cannot add the ids of a [`LogContext`].
pub struct JsonEvents;

impl<S, N> FormatEvent<S, N> for JsonEvents
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, _: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut line = JsonLine::new(*event.metadata().level());
        event.record(&mut line);
        writeln!(writer, "{line}")
    }
}

/// The members of a line, in order.
pub struct JsonLine(Vec<(Cow<'static, str>, Value)>);

impl JsonLine {
    fn new(level: Level) -> Self {
        let mut line = Self(Vec::new());
        line.set("timestamp", timestamp());
        line.set("level", level.as_str());
        line.set("process", log_context::process_name());
        if let Some(context) = LogContext::current() {
            line.set("request_id", &*context.request_id);
            line.set("trace_id", context.trace_id.as_deref());
        }
        line
    }

    pub fn message(level: Level, message: &str) -> Self {
        Self::new(level).with("message", message.trim())
    }

    pub fn panic(panic: &PanicHookInfo<'_>) -> Self {
        let backtrace = Backtrace::capture();
        Self::message(Level::ERROR, &format!("panic: {}", panic.payload_as_str().unwrap_or("no message")))
            .with("location", panic.location().map(ToString::to_string))
            .with("thread", std::thread::current().name())
            .with("backtrace", (backtrace.status() == BacktraceStatus::Captured).then(|| backtrace.to_string()))
    }

    /// Adds a member, unless the value is `None`.
    pub fn with(mut self, key: &'static str, value: impl Into<Value>) -> Self {
        self.set(key, value);
        self
    }

    /// Writes the line to stderr, whatever the log's level and destination are.
    pub fn print(&self) {
        streams::write_stderr(&format!("{self}\n"));
    }

    /// A value that does not fit the type of `key` goes under `KEY_text`.
    fn set(&mut self, key: &'static str, value: impl Into<Value>) {
        let value: Value = value.into();
        let text = match value {
            Value::Null => return,
            Value::String(text) => text,
            other => other.to_string(),
        };

        let (key, value) = match KeyType::of(key).parse(&text) {
            Some(value) => (Cow::Borrowed(key), value),
            None => (Cow::Owned(format!("{key}_text")), Value::String(text)),
        };
        if self.0.iter().all(|(known, _)| *known != key) {
            self.0.push((key, value));
        }
    }

    fn set_field(&mut self, field: &Field, value: impl Into<Value>) {
        // Collectors expect the severity under `level`.
        self.set(if field.name() == "level" { "feature_level" } else { field.name() }, value);
    }
}

impl fmt::Display for JsonLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members: Vec<String> =
            self.0.iter().map(|(key, value)| format!("{}:{value}", Value::from(&**key))).collect();
        write!(f, "{{{}}}", members.join(","))
    }
}

impl Visit for JsonLine {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.set_field(field, format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.set_field(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.set_field(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.set_field(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.set_field(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.set_field(field, value);
    }
}

/// The present time, as both formats of the log write it.
pub fn timestamp() -> String {
    let mut timestamp = String::new();
    // Writing to a string cannot fail.
    let _ = SystemTime.format_time(&mut Writer::new(&mut timestamp));
    timestamp
}

/// The message of a line of JSON. Any other line is its own message.
pub fn message_of(line: &str) -> String {
    serde_json::from_str::<Value>(line).unwrap_or_default()["message"].as_str().unwrap_or(line).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_key_decides_the_type() {
        let cases = [
            ("shard", json!(3), r#"{"shard":3}"#),
            ("shard", json!("3"), r#"{"shard":3}"#),
            ("lead_ms", json!("-1.5"), r#"{"lead_ms":-1.5}"#),
            ("nodes", json!("[n2, n3]"), r#"{"nodes_text":"[n2, n3]"}"#),
            ("is_new", json!(true), r#"{"is_new":true}"#),
            ("name", json!("007"), r#"{"name":"007"}"#),
            ("id", json!(7), r#"{"id":"7"}"#),
            ("shard", Value::Null, "{}"),
        ];
        for (key, value, expected) in cases {
            assert_eq!(JsonLine(Vec::new()).with(key, value).to_string(), expected);
        }
    }
}
