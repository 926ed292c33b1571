//! An event, as it is stored. The type is encoded by position.

use serde::{Deserialize, Serialize};
use wire::codec::{self, CodecError};
use wire::history::EventId;
use world::{Millis, WorldEvent};

/// A stored event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    /// The event's id.
    pub id: EventId,
    /// The log time of its shard.
    pub time: Millis,
    /// When it was stored, by the wall clock.
    pub stored: Millis,
    /// What has happened.
    pub event: WorldEvent,
}

impl Row {
    /// Encoding or counting an event is about as much work as applying this many bytes of log.
    pub const WORK_BYTES: usize = 64;

    /// Encodes all but the id into `buffer`, which is cleared first.
    pub fn encode_body(&self, buffer: &mut Vec<u8>) {
        codec::encode_into(&(self.time, self.stored, &self.event), buffer);
    }

    /// Decodes what [`Row::encode_body`] has written.
    pub fn decode_body(id: EventId, body: &[u8]) -> Result<Self, CodecError> {
        codec::decode("event", body).map(|(time, stored, event)| Self { id, time, stored, event })
    }
}
