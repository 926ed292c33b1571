//! The sites that a gateway suggests to newcomers.

use serde::Deserialize;
use world::FieldId;

pub const PATH: &str = "/v1/sites";
/// A newcomer gives up after so many sites.
pub const MAX_TRIES: u32 = 20;

/// The best site of an answer, if it has any.
pub fn best(body: &[u8]) -> Option<FieldId> {
    #[derive(Deserialize)]
    struct Answer {
        sites: Vec<Site>,
    }
    #[derive(Deserialize)]
    struct Site {
        x: u32,
        y: u32,
    }

    let site = serde_json::from_slice::<Answer>(body).ok()?.sites.into_iter().next()?;
    FieldId::new(site.x, site.y).ok()
}

/// Whether a rejection of a first field means that others were faster.
pub fn is_taken(reason: &str) -> bool {
    matches!(reason, "already_owned" | "reserved" | "too_many_camps")
}
