//! The server: accepting connections, routing, bounds on everything, and an orderly end.

use crate::config::Timeouts;
use crate::protocol::problem::{Kind, Problem};
use crate::server::connection_limits::{Admitted, ConnectionLimiter};
use axum::{
    Extension, Router,
    extract::{DefaultBodyLimit, Request},
    http::{HeaderValue, Method, StatusCode, Uri, header},
    middleware::{self, AddExtension, Next},
    response::{IntoResponse, Response},
};
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use socket2::SockRef;
use std::{
    future::Future,
    io,
    net::{IpAddr, SocketAddr},
    pin::{Pin, pin},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, watch},
    task::JoinSet,
    time,
};
use tokio_io_timeout::TimeoutStream;
use tokio_rustls::TlsAcceptor;
use tower::Layer;

/// The largest request line and header fields together, in bytes.
pub const MAX_HEADER_BYTES: usize = 16 << 10;
/// The most header fields in one request.
pub const MAX_HEADER_FIELDS: usize = 64;
/// The largest body, in bytes.
pub const MAX_BODY_BYTES: usize = 64 << 10;
/// How many unsent bytes the system buffers for one client. Everything beyond that waits in the gateway, where later changes can still
/// replace earlier ones.
const MAX_UNSENT_BYTES: u32 = 64 << 10;

/// The times of a connection for which there is no room. Its caller is answered as soon as it asks something, and must not keep others from
/// being told.
const REFUSAL_TIMEOUTS: Timeouts = Timeouts {
    header: Duration::from_secs(1),
    response: Duration::from_secs(1),
    write: Duration::from_secs(1),
    grace: Duration::ZERO,
};

/// The most connections that are accepted after the server was told to stop.
const MAX_ACCEPTED_AT_SHUTDOWN: usize = 1_024;
/// A server that was told to stop still reads requests for this long: a proxy may have sent one a moment ago, and get no answer if the
/// connection were closed now.
const IN_FLIGHT_WINDOW: Duration = Duration::from_millis(200);
/// How long to wait when the system cannot give us a new connection. It is mostly out of descriptors or memory, which passes when something is
/// closed.
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Where a request comes from.
#[derive(Clone, Copy, Debug)]
pub struct ClientAddr(pub IpAddr);

/// What a server answers.
#[derive(Clone, Debug)]
pub struct Service {
    /// The answers to those for whom there is room.
    pub routes: Router,
    /// The answer to everybody else: see [`at_capacity`].
    pub at_capacity: Router,
}

/// Serves on `listener` until `shutdown` completes, then lets requests in progress finish for a while. A connection for which there is no
/// place gets one answer, which says so, and is closed.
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
    let Service { routes, at_capacity } = service;
    let routes = with_limits(routes, timeouts, limiter.clone());
    let (stop, stopping) = watch::channel(false);
    let mut connections = JoinSet::new();
    let mut shutdown = pin!(shutdown);
    let admit = |(stream, from): (TcpStream, SocketAddr)| -> Option<ConnectionTask> {
        let Some(Admitted { stream, is_served, permit }) = limiter.admit(stream) else {
            tracing::debug!(%from, "closed: there is no room to refuse another connection");
            return None;
        };
        let (routes, timeouts) = if is_served { (&routes, timeouts) } else { (&at_capacity, REFUSAL_TIMEOUTS) };
        let routes = with_client_addr(routes, from);
        let options =
            ConnectionOptions { timeouts, keep_alive: is_served, stopping: stopping.clone(), _permit: permit };
        Some(match tls.clone() {
            None => Box::pin(serve_connection(stream, routes, options)),
            Some(tls) => Box::pin(async move {
                match time::timeout(timeouts.header, tls.accept(stream)).await {
                    Ok(Ok(stream)) => serve_connection(stream, routes, options).await,
                    Ok(Err(error)) => tracing::debug!(%error, "no TLS"),
                    Err(_) => tracing::debug!("no TLS in time"),
                }
            }),
        })
    };
    loop {
        tokio::select! {
            () = &mut shutdown => break,
            accepted = accept(&listener) => {
                if let Some(admit) = admit(accepted) {
                    connections.spawn(admit);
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

/// Adds problems as answers for unknown paths and methods. Layers that must see those answers too are added after this.
pub fn with_fallbacks(routes: Router) -> Router {
    routes.fallback(no_such_path).method_not_allowed_fallback(method_not_allowed)
}

/// The answer to callers for whom there is no room, whatever they ask. Like all answers, it needs the layers that browsers look for.
pub fn at_capacity_routes() -> Router {
    Router::new().fallback(refuse)
}

async fn refuse() -> Problem {
    Problem::at_capacity("this node has as many HTTP connections as it may: try again in a moment, or use another node")
}

/// Bounds the size of bodies, the time to answer, and how long a connection keeps its place.
fn with_limits(routes: Router, timeouts: Timeouts, limiter: ConnectionLimiter) -> Router {
    let answer = move |request, next| {
        let limiter = limiter.clone();
        async move {
            let response = with_timeout(timeouts.response, request, next).await;
            if limiter.is_nearly_full() { close_after(response) } else { response }
        }
    };
    routes.layer(DefaultBodyLimit::max(MAX_BODY_BYTES)).layer(middleware::from_fn(answer))
}

/// The last answer on its connection, unless that becomes a WebSocket.
pub(crate) fn close_after(mut response: Response) -> Response {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// The routes for one caller, whose address is attached to each request. (`Router::layer` would wrap every route anew, which took 50 kB for
/// each connection.)
type Routes = AddExtension<Router, ClientAddr>;

fn with_client_addr(routes: &Router, from: SocketAddr) -> Routes {
    Extension(ClientAddr(from.ip())).layer(routes.clone())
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

async fn with_timeout(time: Duration, request: Request, next: Next) -> Response {
    match time::timeout(time, next.run(request)).await {
        Ok(response) => response,
        Err(_) => Problem::timed_out().into_response(),
    }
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
                tracing::warn!(%error, "cannot take another HTTP connection just now");
                time::sleep(ACCEPT_RETRY_INTERVAL).await;
            }
        }
    }
}

/// Stops listening; returns the connections that wait to be accepted. They may have a request under way, which a proxy does not always send
/// elsewhere if it gets no answer.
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

/// A connection on its way to its end. (Boxed, this is compiled once, and not for each way in which tokio can run it.)
type ConnectionTask = Pin<Box<dyn Future<Output = ()> + Send>>;

/// How a connection is served.
struct ConnectionOptions {
    timeouts: Timeouts,
    /// Whether it may be used for more than one request.
    keep_alive: bool,
    /// Whether the server is about to end.
    stopping: watch::Receiver<bool>,
    _permit: OwnedSemaphorePermit,
}

/// Serves one connection, request after request, to its end.
async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    routes: Routes,
    options: ConnectionOptions,
) {
    let ConnectionOptions { timeouts, keep_alive, mut stopping, _permit } = options;
    let mut stream = TimeoutStream::new(stream);
    stream.set_write_timeout(Some(timeouts.write));
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .keep_alive(keep_alive)
        .header_read_timeout(timeouts.header)
        .max_buf_size(MAX_HEADER_BYTES)
        .max_headers(MAX_HEADER_FIELDS)
        .serve_connection(TokioIo::new(Box::pin(stream)), TowerToHyperService::new(routes))
        .with_upgrades();
    let mut connection = pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => Some(ended),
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
    // An error means that the server is gone, which amounts to the same.
    let _ = stopping.wait_for(|stop| *stop).await;
}
