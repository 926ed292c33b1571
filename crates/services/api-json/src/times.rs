//! Durations and moments as people type them. `icefarm` and `icefarm-load` accept the same forms.

use chrono::DateTime;
use humantime::DurationError;
use std::time::Duration;
use world::Millis;

/// Seconds since 1970 stay below this until the year 5138. A larger number is probably in milliseconds.
const MAX_UNIX_SECONDS: u64 = 100_000_000_000;

/// Why a text is no time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    /// It is no duration.
    #[error("write a time such as 10s or 500ms; longer units are m, h and d, as in 1h 30m")]
    Duration,
    /// It is no moment.
    #[error(
        "write a time with its zone, such as 2026-12-24T18:00:00Z or 2026-12-24T19:00:00+01:00, or seconds since 1970"
    )]
    Moment,
}

/// A number without a unit means seconds. A duration that overflows is [`Duration::MAX`], so that the caller can name its own limit.
pub fn parse_duration(text: &str) -> Result<Duration, TimeError> {
    let text = text.trim();
    // The library reads `30M` as months, and `1 30s` as 130 seconds.
    let words = || text.split_whitespace();
    let is_digit = |letter: char| letter.is_ascii_digit();
    let splits_number =
        words().zip(words().skip(1)).any(|(one, next)| one.ends_with(is_digit) && next.starts_with(is_digit));
    if text.contains('M') || splits_number {
        return Err(TimeError::Duration);
    }

    let unit = if text.bytes().all(|byte| byte.is_ascii_digit()) { "s" } else { "" };
    match humantime::parse_duration(&format!("{text}{unit}")) {
        // A fraction of a nanosecond is reported as an overflow too.
        Err(DurationError::NumberOverflow) if !text.contains('.') => Ok(Duration::MAX),
        parsed => parsed.map_err(|_| TimeError::Duration),
    }
}

/// Parses RFC 3339, or seconds since 1970. A time without a zone is refused, since a wrong guess would restore another hour.
pub fn parse_moment(text: &str) -> Result<Millis, TimeError> {
    let text = text.trim();
    let seconds = text.trim_start_matches('@').parse::<u64>().ok().filter(|seconds| *seconds < MAX_UNIX_SECONDS);
    let written = || u64::try_from(DateTime::parse_from_rfc3339(text).ok()?.timestamp_millis()).ok();
    seconds.map(|seconds| seconds * 1_000).or_else(written).map(Millis).ok_or(TimeError::Moment)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_may_have_several_units_a_fraction_or_no_unit() {
        for text in ["90", "90s", " 1m 30s ", "1min30s", "1.5m", "90000ms"] {
            assert_eq!(parse_duration(text), Ok(Duration::from_secs(90)), "{text}");
        }
        assert_eq!(parse_duration("99999999999999999999d"), Ok(Duration::MAX));
        for text in ["", "s", "-1s", "1 30s", "30M", "soon"] {
            assert_eq!(parse_duration(text), Err(TimeError::Duration), "{text}");
        }
    }
}
