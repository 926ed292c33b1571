//! Request extractors for paths, queries, headers and bodies. They report malformed input as problem details.

use crate::cluster::reads;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::MAX_BODY_BYTES;
use api_json::lenient;
use axum::body::Bytes;
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use client::{Consistency, ReadOptions};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use utoipa::IntoParams;
use world::FieldId;
use world::grid::{GRID, GridError};

/// The field in a path.
#[derive(Clone, Copy, Debug)]
pub struct Field(pub FieldId);

impl<S: Send + Sync> FromRequestParts<S> for Field {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let path = Path::<(String, String)>::from_request_parts(parts, state).await;
        let Path((x, y)) = path.map_err(Problem::bad_request)?;
        field(&x, &y).map(Self)
    }
}

/// The field at column `x`, row `y`, as they stand in a path or a query.
pub fn field(x: &str, y: &str) -> Result<FieldId, Problem> {
    format!("{x},{y}").parse().map_err(|error| match error {
        GridError::Syntax(text) => {
            let most = GRID - 1;
            Problem::bad_request(format!("'{text}' is not a field: x and y are whole numbers from 0 to {most}"))
        }
        error => Problem::bad_request(error),
    })
}

/// The only parameter of a path. Its [hex form](names::from_hex_form) is decoded.
#[derive(Clone, Debug)]
pub struct PathParam(pub String);

impl PathParam {
    pub fn decode(segment: String) -> Self {
        Self(names::from_hex_form(&segment).unwrap_or(segment))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for PathParam {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let path = Path::<String>::from_request_parts(parts, state).await;
        path.map(|Path(text)| Self::decode(text)).map_err(Problem::bad_request)
    }
}

/// A query string.
#[derive(Clone, Debug)]
pub struct QueryParams<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for QueryParams<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let query = Query::<T>::from_request_parts(parts, state).await;
        query.map(|Query(params)| Self(params)).map_err(|error| {
            let text = error.body_text();
            let what = text.strip_prefix("Failed to deserialize query string: ").unwrap_or(&text);
            Problem::bad_request(format!("the query: {what}"))
        })
    }
}

/// A body, without a byte order mark and the whitespace around it.
#[derive(Clone, Debug)]
pub struct RawBody(pub Bytes);

impl<S: Send + Sync> FromRequest<S> for RawBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        Self::read(request.into_body()).await
    }
}

/// A JSON body. An empty body and `null` count as `{}`.
#[derive(Clone, Debug)]
pub struct Body<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Body<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        RawBody::read(request.into_body()).await?.parse()
    }
}

impl RawBody {
    pub async fn read(body: axum::body::Body) -> Result<Self, Problem> {
        let collected = Limited::new(body, MAX_BODY_BYTES).collect().await.map_err(|error| {
            if error.is::<LengthLimitError>() {
                Problem::new(Kind::TooLarge, format!("a body has at most {MAX_BODY_BYTES} bytes"))
            } else {
                Problem::bad_request(format!("the body did not arrive completely: {error}"))
            }
        });

        let bytes = collected?.to_bytes();
        Ok(Self(bytes.slice_ref(lenient::trim(&bytes))))
    }

    pub fn parse<T: DeserializeOwned>(self) -> Result<Body<T>, Problem> {
        let text = match &self.0[..] {
            b"" | b"null" => b"{}",
            text => text,
        };
        lenient::parse(text).map(Body).map_err(invalid_body)
    }
}

pub fn invalid_body(error: impl Into<lenient::Error>) -> Problem {
    Problem::bad_request(format!("the body: {}", error.into()))
}

/// `Idempotency-Key`, if there is one.
#[derive(Clone, Debug, IntoParams)]
#[into_params(names("Idempotency-Key"), parameter_in = Header)]
pub struct IdempotencyKey(
    /// 1 to 64 printable ASCII characters. A request that is repeated with the same key takes effect once, and gets the same answer for
    /// ten minutes.
    #[param(pattern = "^[!-~]([ -~]{0,62}[!-~])?$", nullable = false)]
    pub Option<String>,
);

impl<S: Send + Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Self::of(&parts.headers)
    }
}

impl IdempotencyKey {
    pub fn of(headers: &HeaderMap) -> Result<Self, Problem> {
        let Some(value) = headers.get("idempotency-key") else { return Ok(Self(None)) };
        let key = unquoted(value.to_str().unwrap_or_default());
        let good = (1..=64).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ');
        if good {
            Ok(Self(Some(key)))
        } else {
            Err(Problem::bad_request("`Idempotency-Key` must be 1 to 64 printable ASCII characters"))
        }
    }
}

/// The header's specification makes the key a quoted string (RFC 8941, section 3.3.3), and most clients send it bare. Both mean the same.
fn unquoted(value: &str) -> String {
    let Some(quoted) = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).filter(|key| !key.is_empty())
    else {
        return value.to_owned();
    };
    let mut letters = quoted.chars();
    std::iter::from_fn(|| {
        letters.next().map(|letter| if letter == '\\' { letters.next().unwrap_or(letter) } else { letter })
    })
    .collect()
}

/// The consistency level or the SLA of a read.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ReadParams {
    /// `strong`, `bounded:MS`, `session` or `eventual`; by default what the map sets for the shard.
    #[param(pattern = "^(strong|session|eventual|bounded:[0-9]{1,9})$")]
    read: Option<String>,
    /// An SLA in place of `read`: ranks of `LEVEL@LATENCY=UTILITY`, best first. The receipt's `sla_rank` says which was met.
    #[param(example = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2")]
    sla: Option<String>,
}

impl ReadParams {
    pub fn at(read: Option<String>) -> Self {
        Self { read, sla: None }
    }

    pub fn consistency(&self) -> Result<Consistency, Problem> {
        reads::consistency(level(self.read.as_deref())?, self.sla.as_deref())
    }
}

/// Parses a consistency level; `None` means the shard's default.
pub fn level(read: Option<&str>) -> Result<ReadOptions, Problem> {
    let Some(read) = read else { return Ok(ReadOptions::usual()) };
    let level = read.parse().map_err(|error: wire::NotALevel| Problem::bad_request(format!("read={read}: {error}")))?;
    Ok(ReadOptions::at(level))
}
