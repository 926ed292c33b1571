//! The id of an HTTP request: the caller's `X-Request-Id`, or the trace id of its `traceparent`, or else a random one.

use super::log_context::LogContext;
use axum::http::{HeaderMap, HeaderName, HeaderValue};

pub static REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
pub static TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");

const MAX_ID_BYTES: usize = 200;

/// Both values are printable ASCII, and so safe to log.
pub struct RequestIds {
    pub id: HeaderValue,
    pub trace: Option<HeaderValue>,
}

impl RequestIds {
    /// A header that is not valid is ignored: tracing must not fail a request.
    pub fn of(headers: &HeaderMap) -> Self {
        let is_valid = |id: &&HeaderValue| {
            (1..=MAX_ID_BYTES).contains(&id.len()) && id.as_bytes().iter().all(u8::is_ascii_graphic)
        };
        let trace = headers.get(&TRACEPARENT).and_then(|value| trace_id(value.to_str().ok()?)?.parse().ok());
        let random = || format!("{:016x}", fastrand::u64(..)).try_into().expect("digits are valid in a header");
        Self { id: headers.get(&REQUEST_ID).filter(is_valid).or(trace.as_ref()).cloned().unwrap_or_else(random), trace }
    }

    /// Copies the ids. A header shares the connection's read buffer, which a socket must not keep.
    pub fn log_context(&self) -> LogContext {
        let text = |id: &HeaderValue| id.to_str().unwrap_or_default().into();
        LogContext { request_id: text(&self.id), trace_id: self.trace.as_ref().map(text) }
    }
}

/// Parses `VERSION-TRACE-PARENT-FLAGS` by W3C Trace Context, section 3.2. Versions after `00` may append fields.
fn trace_id(traceparent: &str) -> Option<&str> {
    let mut fields = traceparent.split('-');
    let mut hex = |len| {
        fields.next().filter(|it| it.len() == len && it.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f')))
    };
    let (version, trace, parent, _flags) = (hex(2)?, hex(32)?, hex(16)?, hex(2)?);

    let is_set = |id: &str| id.bytes().any(|digit| digit != b'0');
    (version != "ff" && is_set(trace) && is_set(parent) && (version != "00" || fields.next().is_none()))
        .then_some(trace)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

    fn id(given: &str, traceparent: &str) -> HeaderValue {
        let headers =
            [(REQUEST_ID.clone(), given.parse().unwrap()), (TRACEPARENT.clone(), traceparent.parse().unwrap())];
        RequestIds::of(&headers.into_iter().collect()).id
    }

    #[test]
    fn the_callers_id_comes_first_and_invalid_headers_are_ignored() {
        let valid = format!("00-{TRACE}-00f067aa0ba902b7-01");
        assert_eq!(id("abc123", &valid), "abc123");
        for unusable in ["", "a shard=7", "größe", &"x".repeat(201)] {
            assert_eq!(id(unusable, &valid), TRACE);
        }
        assert_eq!(id("", &format!("01{}-later", &valid[2..])), TRACE);

        for invalid in [
            valid.to_uppercase(),
            format!("{valid}-x"),
            format!("ff{}", &valid[2..]),
            valid.replace(TRACE, &"0".repeat(32)),
        ] {
            assert_ne!(id("", &invalid), id("", &invalid), "{invalid}");
        }
    }
}
