//! Connections from the gateway's own process. A benchmark can open more of them than the system allows it sockets.

use super::http::{ClientAddr, Handler};
use axum::body::Body;
use axum::extract::Request;
use futures_util::FutureExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::net::Ipv4Addr;
use std::sync::Arc;
use tokio::io::DuplexStream;
use tokio::sync::mpsc;

/// Yields the gateway's end of each new connection.
pub type InMemoryListener = mpsc::Receiver<DuplexStream>;

pub(crate) async fn serve(mut streams: InMemoryListener, routes: Arc<dyn Handler>) {
    let from = ClientAddr(Ipv4Addr::LOCALHOST.into());
    while let Some(stream) = streams.recv().await {
        let routes = routes.clone();
        tokio::spawn(async move {
            let respond =
                |request: Request<Incoming>| routes.respond(request.map(Body::new), from).map(Ok::<_, Infallible>);
            http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(respond)).with_upgrades().await
        });
    }
}
