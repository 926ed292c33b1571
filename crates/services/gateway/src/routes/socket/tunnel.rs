//! Serves the message `request`, so that a page needs no second connection.
//!
//! The request passes the same limits and the same handler as over HTTP. A `problem` in place of the `response` says that nothing was
//! changed, and that HTTP may still serve the request.

use crate::protocol::messages::{ApiRequest, ApiResponse, FromGateway};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::{ClientAddr, Handler, is_long_poll};
use crate::server::log_context::LogContext;
use crate::server::timing::{Label, SlowLog, Timing};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use axum::response::IntoResponse;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// A larger read would delay the land behind it, and HTTP compresses it.
const MAX_READ_BYTES: usize = 64 << 10;

pub struct Tunnel {
    pub routes: Box<dyn Handler>,
    pub timeout: Duration,
    pub slow_log: Arc<SlowLog>,
}

impl Tunnel {
    pub async fn serve(self: Arc<Self>, message: ApiRequest, from: ClientAddr) -> FromGateway {
        let id = message.id;
        let request_id = format!("{:016x}", fastrand::u64(..));
        match LogContext::nested(&request_id).scope(self.respond(message, from, request_id)).await {
            Ok(response) => FromGateway::Response(response),
            Err(problem) => FromGateway::Problem { id: Some(id), problem: problem.details() },
        }
    }

    async fn respond(&self, message: ApiRequest, from: ClientAddr, request_id: String) -> Result<ApiResponse, Problem> {
        let id = message.id;
        let request = http_request(message).map_err(Problem::bad_request)?;
        let method = request.method().clone();
        let uri = request.uri().clone();

        let (response, timing) = Timing::of(pin!(timeout(self.timeout, self.routes.respond(request, from)))).await;
        let response = response.unwrap_or_else(|_| Problem::timed_out().into_response());
        let status = response.status().as_u16();
        if !is_long_poll(&uri) {
            self.slow_log.record(
                Label {
                    id: format_args!("{request_id}"),
                    request: format_args!("ws {method} {} {status}", uri.path()),
                },
                &timing,
            );
        }

        // The outcome of a write must arrive. The limits on documents and calls bound its size.
        let limit = if method.is_safe() { MAX_READ_BYTES } else { usize::MAX };
        let too_large = |_| Problem::new(Kind::TooLarge, format!("the response exceeds {limit} bytes: use HTTP"));
        let body = to_bytes(response.into_body(), limit).await.map_err(too_large)?;
        Ok(ApiResponse { id, status, request_id, body: String::from_utf8_lossy(&body).into_owned() })
    }
}

fn http_request(ApiRequest { method, path, token, key, body, .. }: ApiRequest) -> axum::http::Result<Request> {
    let mut request = Request::builder().method(method.as_deref().unwrap_or("GET")).uri(path);
    if let Some(token) = token {
        request = request.header(AUTHORIZATION, format!("Bearer {token}"));
    }
    if let Some(key) = key {
        request = request.header("idempotency-key", key);
    }
    match body {
        Some(json) => request.header(CONTENT_TYPE, "application/json").body(json.into()),
        None => request.body(Body::empty()),
    }
}
