//! `ETag`, `If-Match` and `If-None-Match` on documents (RFC 9110, section 13). A document's tag is its version, which is 0 if there is none.

use crate::protocol::problem::{Kind, Problem};
use axum::extract::FromRequestParts;
use axum::http::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName};
use axum::response::{IntoResponse, Response};
use std::convert::Infallible;
use utoipa::IntoParams;

/// A version that no document has. A write that is bound to fail expects it, and so still goes to its shard, which checks the caller's
/// rights first, and recognizes a retry.
const NO_VERSION: u64 = (1 << 53) - 1;

/// The conditions in a request's headers.
#[derive(Clone, Debug, IntoParams)]
#[into_params(parameter_in = Header)]
pub struct Preconditions {
    /// Only at this version, as `ETag` has it. `*` means any document.
    #[param(rename = "If-Match", value_type = Option<String>, nullable = false)]
    required: Option<Tags>,
    /// Not at this version. `*` means that there must be no document.
    #[param(rename = "If-None-Match", value_type = Option<String>, nullable = false)]
    excluded: Option<Tags>,
}

#[derive(Clone, Debug)]
enum Tags {
    Any,
    Versions(Vec<u64>),
}

impl<S: Send + Sync> FromRequestParts<S> for Preconditions {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self { required: Tags::of(&parts.headers, &IF_MATCH), excluded: Tags::of(&parts.headers, &IF_NONE_MATCH) })
    }
}

impl Preconditions {
    /// Whether `If-Match` holds.
    pub fn matches(&self, version: u64) -> bool {
        self.required.as_ref().is_none_or(|tags| tags.contains(version))
    }

    /// Whether both headers hold.
    pub fn hold(&self, version: u64) -> bool {
        self.matches(version) && !self.excluded.as_ref().is_some_and(|tags| tags.contains(version))
    }

    /// The version that a write must expect, if its body states `stated`. A shard compares with one version only, so `current` is awaited
    /// if the headers allow several.
    pub async fn expected<E>(
        &self,
        stated: Option<u64>,
        current: impl Future<Output = Result<u64, E>>,
    ) -> Result<Option<u64>, E> {
        let version = match (stated, &self.required, &self.excluded) {
            (None, None, None) => return Ok(None),
            (Some(version), ..) => version,
            (_, Some(Tags::Versions(versions)), _) if versions.len() == 1 => versions[0],
            (.., Some(Tags::Any)) => 0,
            _ => current.await?,
        };
        Ok(Some(if self.hold(version) { version } else { NO_VERSION }))
    }
}

impl Tags {
    fn of(headers: &HeaderMap, name: &HeaderName) -> Option<Self> {
        if headers.get(name)? == "*" {
            return Some(Self::Any);
        }

        // A proxy that compresses marks a tag as weak. It still names one version.
        let version = |tag: &str| tag.trim().trim_start_matches("W/").trim_matches('"').parse().ok();
        let lines = headers.get_all(name).iter().filter_map(|line| line.to_str().ok());
        Some(Self::Versions(lines.flat_map(|line| line.split(',')).filter_map(version).collect()))
    }

    fn contains(&self, version: u64) -> bool {
        match self {
            Self::Any => version > 0,
            Self::Versions(versions) => versions.contains(&version),
        }
    }
}

/// Adds the `ETag` of a document.
pub fn tagged(version: u64, response: impl IntoResponse) -> Response {
    ([(ETAG, format!("\"{version}\""))], response).into_response()
}

/// The document is at `version`, which the headers rule out.
pub fn failed(version: u64) -> Problem {
    let detail = match version {
        0 => "there is no document".to_owned(),
        _ => format!("the document is at version {version}"),
    };
    Problem::new(Kind::PreconditionFailed, detail).with("version", version.into())
}
