//! Compresses a body once for all who ask for it. The route still runs for each request, so its limits and its freshness hold.

use super::middleware::compression;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, VARY};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use quick_cache::sync::Cache;
use std::convert::Infallible;
use std::sync::Arc;
use tower::{Layer, ServiceExt, service_fn};
use tower_http::compression::CompressionLevel;

/// The state of [`serve`].
pub struct CompressionCache {
    level: CompressionLevel,
    /// By path and `Accept-Encoding`. The header is copied, because its value shares the buffer of its connection.
    bodies: Cache<(String, Vec<u8>), Compressed>,
}

#[derive(Clone)]
struct Compressed {
    original: Bytes,
    encoding: HeaderValue,
    body: Bytes,
}

impl CompressionCache {
    pub fn new(level: CompressionLevel, max_bodies: usize) -> Arc<Self> {
        Arc::new(Self { level, bodies: Cache::new(max_bodies) })
    }

    /// `None` if the body is not worth compressing, or the client accepts no encoding that the gateway has.
    async fn compress(&self, accepted: HeaderValue, response: Response<Bytes>) -> Option<Compressed> {
        let mut request = Request::new(());
        request.headers_mut().insert(ACCEPT_ENCODING, accepted);
        let route = service_fn(|_| std::future::ready(Ok::<_, Infallible>(response.clone().map(Body::from))));
        let Ok(compressed) = compression(self.level).layer(route).oneshot(request).await;

        let encoding = compressed.headers().get(CONTENT_ENCODING)?.clone();
        let body = to_bytes(Body::new(compressed.into_body()), usize::MAX).await.ok()?;
        Some(Compressed { original: response.into_body(), encoding, body })
    }
}

pub async fn serve(State(cache): State<Arc<CompressionCache>>, request: Request, next: Next) -> Response {
    let accepted = request.headers().get(ACCEPT_ENCODING).filter(|_| request.method() == Method::GET);
    let Some(accepted) = accepted.cloned() else { return next.run(request).await };
    let key = (request.uri().path().to_owned(), accepted.as_bytes().to_vec());

    let (mut head, body) = next.run(request).await.into_parts();
    if head.status != StatusCode::OK {
        return (head, body).into_response();
    }
    let Ok(original) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };

    let mut compressed = cache.bodies.get(&key).filter(|cached| cached.original == original);
    if compressed.is_none() {
        compressed = cache.compress(accepted, Response::from_parts(head.clone(), original.clone())).await;
        if let Some(fresh) = &compressed {
            cache.bodies.insert(key, fresh.clone());
        }
    }
    let Some(Compressed { encoding, body, .. }) = compressed else {
        return Response::from_parts(head, original.into());
    };

    head.headers.remove(CONTENT_LENGTH);
    head.headers.insert(CONTENT_ENCODING, encoding);
    head.headers.append(VARY, ACCEPT_ENCODING.into());
    Response::from_parts(head, body.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::routes::middleware::FAST_COMPRESSION;
    use axum::Router;
    use axum::middleware::from_fn_with_state;
    use axum::routing::get;

    /// The encoding and the body of the response, if the route answers with `text`.
    async fn fetch(cache: &Arc<CompressionCache>, text: String, accepted: &str) -> (Option<HeaderValue>, Bytes) {
        let route = get(async move || text).layer(from_fn_with_state(cache.clone(), serve));
        let request = Request::get("/").header(ACCEPT_ENCODING, accepted).body(Body::empty()).unwrap();
        let Ok(response) = Router::new().route("/", route).oneshot(request).await;
        (response.headers().get(CONTENT_ENCODING).cloned(), to_bytes(response.into_body(), usize::MAX).await.unwrap())
    }

    #[tokio::test]
    async fn a_body_is_compressed_once_for_each_encoding_and_again_when_it_changes() {
        let cache = CompressionCache::new(FAST_COMPRESSION, 8);
        let (encoding, first) = fetch(&cache, "a".repeat(2_000), "br").await;
        assert_eq!(encoding.unwrap(), "br");
        assert_eq!(fetch(&cache, "a".repeat(2_000), "br").await.1.as_ptr(), first.as_ptr());

        assert_eq!(fetch(&cache, "a".repeat(2_000), "gzip").await.0.unwrap(), "gzip");
        assert_eq!(fetch(&cache, "a".repeat(2_000), "identity").await, (None, "a".repeat(2_000).into()));

        assert_ne!(fetch(&cache, "b".repeat(2_000), "br").await.1, first);
        assert_eq!(fetch(&cache, "b".to_owned(), "br").await, (None, "b".into()));
    }
}
