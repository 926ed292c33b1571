//! The settings of CORS and compression.

use super::api::SESSION;
use super::operator_auth::REASON;
use crate::server::request_id::{REQUEST_ID, TRACEPARENT};
use crate::server::timing::SERVER_TIMING;
use axum::http::{HeaderName, Method, header};
use settings::ReloadableSettings;
use std::time::Duration;
use tokio::sync::watch;
use tower_http::compression::predicate::SizeAbove;
use tower_http::compression::{CompressionLayer, CompressionLevel, DefaultPredicate, Predicate};
use tower_http::cors::{AllowOrigin, CorsLayer};

/// A smaller body fits into one packet anyway, and setting up an encoder for it costs more than the rest of the request.
const MIN_COMPRESSED_BYTES: u16 = 1_024;

/// The level for the API's answers. Above it, Brotli sets up megabytes of tables for every response.
pub const FAST_COMPRESSION: CompressionLevel = CompressionLevel::Precise(1);
/// The level for the page's files, whose size decides how soon the page shows.
pub const DENSE_COMPRESSION: CompressionLevel = CompressionLevel::Default;

/// Leaves a response alone that an inner layer has compressed.
pub fn compression(level: CompressionLevel) -> CompressionLayer<impl Predicate> {
    CompressionLayer::new()
        .quality(level)
        .compress_when(DefaultPredicate::new().and(SizeAbove::new(MIN_COMPRESSED_BYTES)))
}

/// The CORS layer for the origins that are allowed at the moment.
#[derive(Clone)]
pub struct Cors {
    settings: watch::Receiver<ReloadableSettings>,
    /// Answers `*`, which caches can share between origins.
    any: CorsLayer,
    /// Repeats the request's origin if that is allowed, so it is correct with any settings.
    listed: CorsLayer,
}

impl Cors {
    pub fn new(settings: watch::Receiver<ReloadableSettings>) -> Self {
        let current = settings.clone();
        let listed = AllowOrigin::predicate(move |origin, _| current.borrow().allows_origin(origin.as_bytes()));
        Self { settings, any: cors_layer(AllowOrigin::any()), listed: cors_layer(listed) }
    }

    pub fn current(&self) -> &CorsLayer {
        if self.settings.borrow().allows_origin(b"*") { &self.any } else { &self.listed }
    }

    /// A layer that follows the settings by itself.
    pub fn layer(&self) -> CorsLayer {
        self.listed.clone()
    }
}

fn cors_layer(allowed: AllowOrigin) -> CorsLayer {
    let key = HeaderName::from_static("idempotency-key");
    CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods([Method::GET, Method::POST, Method::PUT, Method::DELETE])
        .allow_headers([
            header::AUTHORIZATION,
            header::CONTENT_TYPE,
            header::IF_MATCH,
            header::IF_NONE_MATCH,
            key,
            SESSION.clone(),
            REASON.clone(),
            REQUEST_ID.clone(),
            TRACEPARENT.clone(),
            HeaderName::from_static("tracestate"),
        ])
        .expose_headers([header::ETAG, header::RETRY_AFTER, SESSION.clone(), REQUEST_ID.clone(), SERVER_TIMING.clone()])
        .max_age(Duration::from_hours(1))
}
