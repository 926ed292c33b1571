//! Timers: as changes set them, and as services read them.

use crate::changes::MalformedChange;
use crate::documents::JsonValue;
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;
use world::timer::Schedule;
use world::{Json, Millis};

/// Sets, replaces or cancels one timer. It has exactly one of `in_ms`, `at_ms` and `cancel`.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TimerEdit {
    /// The timer is due this many milliseconds after the change.
    #[schema(maximum = 316_224_000_000_u64)]
    in_ms: Option<u64>,
    /// The timer is due at this time of the world.
    #[schema(maximum = 8_796_093_022_207_u64)]
    at_ms: Option<u64>,
    /// What the game server gets; at most 1,024 bytes.
    #[schema(value_type = Value, required = false)]
    arguments: Option<JsonValue>,
    /// Removes the timer, if there is one.
    cancel: Option<bool>,
}

impl TimerEdit {
    pub(crate) fn into_edit(self, name: &str) -> Result<world::TimerEdit, MalformedChange> {
        let name = name.parse()?;
        let schedule = match (self.in_ms, self.at_ms, self.cancel.unwrap_or(false)) {
            (None, None, true) => return Ok(world::TimerEdit::cancel(name)),
            (Some(delay), None, false) => Schedule::In(delay),
            (None, Some(time), false) => Schedule::At(Millis(time)),
            _ => return Err(MalformedChange::Schedule(name)),
        };
        Ok(world::TimerEdit::set(name, schedule, self.arguments.map_or_else(Json::null, |JsonValue(json)| json)))
    }
}

/// A timer that has yet to take effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Timer {
    name: String,
    /// When it is due, by the world's time.
    #[ts(type = "number")]
    at_ms: u64,
    #[ts(type = "unknown")]
    #[schema(value_type = Value)]
    arguments: JsonValue,
    /// The attempts that have not ended it.
    attempts: u32,
    /// The `reason` for which the change of the last attempt was rejected, if it was.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    rejected: Option<&'static str>,
}

impl From<&world::Timer> for Timer {
    fn from(timer: &world::Timer) -> Self {
        Self {
            name: timer.name.to_string(),
            at_ms: timer.at.0,
            arguments: JsonValue(timer.arguments.clone()),
            attempts: timer.attempts,
            rejected: timer.rejection.as_ref().map(|rejection| rejection.reason()),
        }
    }
}

/// A player's timers, by their times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TimerList {
    timers: Vec<Timer>,
}

impl From<&[world::Timer]> for TimerList {
    fn from(timers: &[world::Timer]) -> Self {
        Self { timers: timers.iter().map(Timer::from).collect() }
    }
}

/// A timer has been made due.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TimerDue {
    #[ts(type = "\"due\"")]
    outcome: &'static str,
    name: String,
}

impl From<&world::TimerName> for TimerDue {
    fn from(name: &world::TimerName) -> Self {
        Self { outcome: "due", name: name.to_string() }
    }
}
