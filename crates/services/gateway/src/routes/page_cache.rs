//! Keeps the page's files as they were compressed. Compressing them anew would be most of what a first visit costs.

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use quick_cache::sync::Cache;
use std::sync::Arc;

/// There are about twenty files, and browsers send only a few different `Accept-Encoding` headers.
const MAX_RESPONSES: usize = 256;

/// Responses by path and `Accept-Encoding`.
type PageCache = Arc<Cache<(String, Vec<Vec<u8>>), (HeaderMap, Bytes)>>;

pub fn new() -> PageCache {
    Arc::new(Cache::new(MAX_RESPONSES))
}

pub async fn serve(State(cache): State<PageCache>, request: Request, next: Next) -> Response {
    if request.method() != Method::GET || request.headers().contains_key(header::IF_NONE_MATCH) {
        return next.run(request).await;
    }

    let encodings = request.headers().get_all(header::ACCEPT_ENCODING).iter().map(HeaderValue::as_bytes);
    let key = (request.uri().path().to_owned(), encodings.map(<[u8]>::to_vec).collect());
    if let Some(cached) = cache.get(&key) {
        return cached.into_response();
    }

    let (head, body) = next.run(request).await.into_parts();
    if head.status != StatusCode::OK {
        return (head, body).into_response();
    }
    let Ok(body) = to_bytes(body, usize::MAX).await else { return StatusCode::INTERNAL_SERVER_ERROR.into_response() };
    cache.insert(key, (head.headers.clone(), body.clone()));
    (head.headers, body).into_response()
}
