//! A histogram as text, so that one JSON report has all that `merge` needs.

use crate::common::stats::Distribution;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Deserializer, Serializer, V2DeflateSerializer};
use serde::{Deserialize, Serialize};

/// The compressed form of `HdrHistogram`, in Base64.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Packed(String);

impl Packed {
    pub fn new(distribution: &Distribution) -> Self {
        let mut bytes = Vec::new();
        V2DeflateSerializer::new().serialize(distribution.histogram(), &mut bytes).expect("writing to memory");
        Self(STANDARD.encode(bytes))
    }

    /// `None` if the text is damaged.
    pub fn unpack(&self) -> Option<Histogram<u64>> {
        Deserializer::new().deserialize(&mut &STANDARD.decode(&self.0).ok()?[..]).ok()
    }
}
