//! The HTTP/1.1 server: the accept loop, time-outs, size limits and graceful shutdown.

use super::connection_limits::ConnectionPermit;
use crate::config::Timeouts;
use crate::protocol::problem::{Kind, Problem};
use crate::server::connection_limits::{Admitted, ConnectionLimiter};
use crate::server::request_id::{REQUEST_ID, RequestIds};
use crate::server::timing::{Label, SERVER_TIMING, SlowLog, Timing};
use axum::{
    Router,
    body::Body,
    extract::{DefaultBodyLimit, Request},
    http::{HeaderValue, Method, StatusCode, Uri, header},
    response::Response,
};
use futures_util::future::{BoxFuture, FutureExt};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::SockRef;
use std::{
    convert::Infallible,
    future::Future,
    io,
    net::{IpAddr, SocketAddr},
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
    time,
};
use tokio_io_timeout::TimeoutStream;
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt;

/// The largest request line and header fields together, in bytes.
pub const MAX_HEADER_BYTES: usize = 16 << 10;
/// The most header fields in one request.
pub const MAX_HEADER_FIELDS: usize = 64;
/// The largest body, in bytes.
pub const MAX_BODY_BYTES: usize = 64 << 10;
/// `TCP_NOTSENT_LOWAT`. Data beyond it waits in the gateway, where later changes can still replace earlier ones.
const MAX_UNSENT_BYTES: u32 = 64 << 10;

/// The time-outs of a refused connection. They are short, so that it soon frees its permit.
const REFUSAL_TIMEOUTS: Timeouts = Timeouts {
    header: Duration::from_secs(1),
    response: Duration::from_secs(1),
    write: Duration::from_secs(1),
    grace: Duration::ZERO,
    socket_idle: Duration::ZERO,
};

/// The most connections taken from the backlog at shutdown.
const MAX_ACCEPTED_AT_SHUTDOWN: usize = 1_024;
/// After shutdown begins, connections still read for this long: a proxy's request may be in flight.
const IN_FLIGHT_WINDOW: Duration = Duration::from_millis(200);
/// How long a request in flight may take once its connection has been displaced.
const DISPLACEMENT_GRACE: Duration = Duration::from_secs(1);
/// The pause after `accept` fails, usually for lack of descriptors or memory.
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The listener yields after this many connections, so that a storm of handshakes waits in the kernel, and not ahead of players' commands.
const ACCEPT_BATCH: u64 = 16;

/// The client's IP address, as a request extension.
#[derive(Clone, Copy, Debug)]
pub struct ClientAddr(pub IpAddr);

/// Answers requests.
pub trait Handler: Send + Sync {
    /// The response to a request from this address.
    fn respond(&self, request: Request, from: ClientAddr) -> BoxFuture<'_, Response>;
}

impl Handler for Router {
    fn respond(&self, mut request: Request, from: ClientAddr) -> BoxFuture<'_, Response> {
        request.extensions_mut().insert(from);
        DefaultBodyLimit::max(MAX_BODY_BYTES).apply(&mut request);
        Box::pin(self.clone().oneshot(request).map(|Ok(response)| response))
    }
}

/// The routes of a server.
#[derive(Clone)]
pub struct Service {
    /// For connections within the limit.
    pub routes: Arc<dyn Handler>,
    /// For connections above the limit: see [`at_capacity_routes`].
    pub at_capacity: Router,
    /// For requests that have timed out: see [`timed_out_routes`].
    pub timed_out: Router,
    /// Gets the timing of every request but long polls.
    pub slow_log: Arc<SlowLog>,
}

/// Serves on `listener` until `shutdown` completes, then gives requests in flight a grace period.
///
/// Fails only if the listener cannot be closed in an orderly way; an error on a connection ends that connection alone.
pub async fn serve(
    listener: TcpListener,
    service: Service,
    tls: Option<TlsAcceptor>,
    timeouts: Timeouts,
    limiter: ConnectionLimiter,
    shutdown: impl Future<Output = ()> + Send,
) -> io::Result<()> {
    let Service { routes, at_capacity, timed_out, slow_log } = service;
    let at_capacity: Arc<dyn Handler> = Arc::new(at_capacity);
    let (stop, stopping) = watch::channel(false);
    let mut connections = JoinSet::new();
    let mut shutdown = pin!(shutdown);
    let admit = |(stream, from): (TcpStream, SocketAddr)| -> Option<ConnectionTask> {
        let Some(Admitted { stream, permit }) = limiter.admit(stream, from.ip()) else {
            tracing::debug!(%from, "connection closed: the limit for refusals is reached");
            return None;
        };
        let is_served = matches!(permit, ConnectionPermit::Served(_));
        let (routes, timeouts) = if is_served { (&routes, timeouts) } else { (&at_capacity, REFUSAL_TIMEOUTS) };
        let routes = ConnectionRoutes {
            routes: routes.clone(),
            timed_out: timed_out.clone(),
            slow_log: slow_log.clone(),
            from: ClientAddr(from.ip()),
            timeout: timeouts.response,
            limiter: limiter.clone(),
        };
        let mut options = ConnectionOptions { timeouts, keep_alive: is_served, stopping: stopping.clone(), permit };
        Some(match tls.clone() {
            None => Box::pin(serve_connection(stream, routes, options)),
            Some(tls) => Box::pin(async move {
                let accepted = tokio::select! {
                    accepted = time::timeout(timeouts.header, tls.accept(stream)) => accepted,
                    () = options.permit.revoked() => return,
                };
                match accepted {
                    Ok(Ok(stream)) => serve_connection(stream, routes, options).await,
                    Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed"),
                    Err(_) => tracing::debug!("TLS handshake timed out"),
                }
            }),
        })
    };
    let mut accepts = 0_u64;
    loop {
        tokio::select! {
            () = &mut shutdown => break,
            accepted = accept(&listener) => {
                if let Some(admit) = admit(accepted) {
                    connections.spawn(admit);
                }
                accepts += 1;
                if accepts.is_multiple_of(ACCEPT_BATCH) {
                    tokio::task::yield_now().await;
                }
            }
            Some(_) = connections.join_next() => {}
        }
    }
    for admit in drain_backlog(listener)?.into_iter().filter_map(admit) {
        connections.spawn(admit);
    }
    stop.send_replace(true);
    let finish = async { while connections.join_next().await.is_some() {} };
    if time::timeout(timeouts.grace, finish).await.is_err() {
        tracing::warn!(connections = connections.len(), "closing HTTP connections that did not finish in time");
    }
    Ok(())
}

/// Answers unknown paths and methods with problem details. Add layers that must see those responses afterwards.
pub fn with_fallbacks(routes: Router) -> Router {
    routes.fallback(no_such_path).method_not_allowed_fallback(method_not_allowed)
}

/// Answers every request with 503. Browsers can read it only behind the CORS layer.
pub fn at_capacity_routes() -> Router {
    Router::new().fallback(refuse)
}

/// Answers every request as timed out. Browsers can read it only behind the CORS layer.
pub fn timed_out_routes() -> Router {
    Router::new().fallback(async || Problem::timed_out())
}

async fn refuse() -> Problem {
    Problem::at_capacity("this node has as many HTTP connections as it may: try again in a moment, or use another node")
}

/// The routes as one connection sees them. The limits are applied here and not as layers, because each layer of a `Router` costs every
/// request a clone of all layers within it.
struct ConnectionRoutes {
    routes: Arc<dyn Handler>,
    timed_out: Router,
    slow_log: Arc<SlowLog>,
    from: ClientAddr,
    timeout: Duration,
    limiter: ConnectionLimiter,
}

impl ConnectionRoutes {
    /// Limits the response time, and adds the request's id and timing. This is no `async fn`, whose future would hold the request.
    fn respond(&self, request: Request) -> impl Future<Output = Response> {
        let ids = RequestIds::of(request.headers());
        let method = request.method().clone();
        let uri = request.uri().clone();
        let origin = request.headers().get(header::ORIGIN).cloned();
        let context = ids.log_context();
        let work = context.clone().sync_scope(|| self.routes.respond(request, self.from));

        context.scope(async move {
            let (response, timing) = Timing::of(pin!(time::timeout(self.timeout, work))).await;
            let mut response = match response {
                Ok(response) => response,
                Err(_) => self.respond_to_timeout(origin).await,
            };

            if !is_long_poll(&uri) {
                let label = Label {
                    id: format_args!("{}", ids.id.to_str().unwrap_or_default()),
                    request: format_args!("{method} {} {}", uri.path(), response.status().as_u16()),
                };
                self.slow_log.record(label, &timing);
            }

            response.headers_mut().insert(&REQUEST_ID, ids.id);
            response.headers_mut().insert(&SERVER_TIMING, timing.header());
            if self.limiter.allows_keep_alive(self.from.0) { response } else { close_after(response) }
        })
    }

    fn respond_to_timeout(&self, origin: Option<HeaderValue>) -> BoxFuture<'_, Response> {
        let mut request = Request::new(Body::empty());
        request.headers_mut().extend(origin.map(|origin| (header::ORIGIN, origin)));
        self.timed_out.respond(request, self.from)
    }
}

/// Whether the request asks to wait, so that a late answer is no sign of trouble.
pub(crate) fn is_long_poll(uri: &Uri) -> bool {
    let waits = |pair: &str| pair.strip_prefix("wait_ms=").is_some_and(|ms| ms != "0");
    uri.path() == "/v1/events" && uri.query().is_some_and(|query| query.split('&').any(waits))
}

/// Closes the connection after `response`, unless it is a WebSocket upgrade.
pub(crate) fn close_after(mut response: Response) -> Response {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

async fn no_such_path(uri: Uri) -> Problem {
    Problem::new(Kind::NoSuchPath, format!("nothing at {}: /openapi.json lists all paths", uri.path()))
}

async fn method_not_allowed(method: Method, uri: Uri) -> Problem {
    Problem::new(
        Kind::MethodNotAllowed,
        format!("{} does not support {method}: the Allow header lists what it supports", uri.path()),
    )
}

/// Accepts the next connection.
async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, from)) => {
                // Messages are sent at once, and data for a slow reader does not pile up in the system.
                let _ = stream.set_nodelay(true);
                let _ = SockRef::from(&stream).set_tcp_notsent_lowat(MAX_UNSENT_BYTES);
                return (stream, from);
            }
            Err(error) if is_peer_error(&error) => {}
            Err(error) => {
                tracing::warn!(%error, "cannot accept an HTTP connection");
                time::sleep(ACCEPT_RETRY_INTERVAL).await;
            }
        }
    }
}

/// Stops listening, and returns the connections in the backlog. They may carry requests that a proxy would not retry.
fn drain_backlog(listener: TcpListener) -> io::Result<Vec<(TcpStream, SocketAddr)>> {
    let listener = listener.into_std()?;
    let waiting = std::iter::from_fn(|| listener.accept().ok()).take(MAX_ACCEPTED_AT_SHUTDOWN);
    let adopt = |(stream, from): (std::net::TcpStream, SocketAddr)| {
        stream.set_nonblocking(true).ok()?;
        Some((TcpStream::from_std(stream).ok()?, from))
    };
    Ok(waiting.filter_map(adopt).collect())
}

/// Whether the connection failed before it was accepted, which is not the listener's fault.
fn is_peer_error(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset | Interrupted)
}

/// The task of one connection. Boxed, so that tokio does not instantiate it several times, which saves build time.
type ConnectionTask = Pin<Box<dyn Future<Output = ()> + Send>>;

/// How a connection is served.
struct ConnectionOptions {
    timeouts: Timeouts,
    /// Whether it may be used for more than one request.
    keep_alive: bool,
    /// Whether the server is shutting down.
    stopping: watch::Receiver<bool>,
    permit: ConnectionPermit,
}

/// Serves one connection, request after request, to its end.
async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    routes: ConnectionRoutes,
    options: ConnectionOptions,
) {
    let ConnectionOptions { timeouts, keep_alive, mut stopping, mut permit } = options;
    let mut stream = TimeoutStream::new(stream);
    stream.set_write_timeout(Some(timeouts.write));
    let routes = &routes;
    let respond = move |request: Request<Incoming>| routes.respond(request.map(Body::new)).map(Ok::<_, Infallible>);
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .keep_alive(keep_alive)
        .header_read_timeout(timeouts.header)
        .max_buf_size(MAX_HEADER_BYTES)
        .max_headers(MAX_HEADER_FIELDS)
        .serve_connection(TokioIo::new(Box::pin(stream)), service_fn(respond))
        .with_upgrades();
    let mut connection = pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => Some(ended),
        () = permit.revoked() => {
            connection.as_mut().graceful_shutdown();
            Some(time::timeout(DISPLACEMENT_GRACE, connection.as_mut()).await.unwrap_or(Ok(())))
        }
        () = shutdown_signalled(&mut stopping) => None,
    };
    let ended = if let Some(ended) = ended {
        ended
    } else if let Ok(ended) = time::timeout(IN_FLIGHT_WINDOW, connection.as_mut()).await {
        ended
    } else {
        connection.as_mut().graceful_shutdown();
        connection.await
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "an HTTP connection ended early");
    }
}

/// Completes when shutdown is signalled.
pub(crate) async fn shutdown_signalled(stopping: &mut watch::Receiver<bool>) {
    // A dropped sender means shutdown too.
    let _ = stopping.wait_for(|stop| *stop).await;
}
