//! A page's HTTP requests. They run beside its WebSocket, and reuse connections as a browser does.

use super::route::Route;
use super::view::View;
use super::{Crowd, StepError, TIMEOUT};
use crate::protocol::http::{Connection, Request, Response};
use crate::protocol::sites;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use serde_json::json;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;
use world::PlayerName;
use world::grid::CHUNK;

/// How often the page tries a request, and its pause unless the gateway names one.
const TRIES: u32 = 5;
pub const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Who sits at a page.
#[derive(Clone, Debug)]
pub struct Identity {
    pub number: u32,
    pub name: PlayerName,
    /// `None` until the player has registered.
    pub token: Option<String>,
    /// The middle of the player's plot, once one is chosen. Until the player has a field, another may take it.
    pub home: (u32, u32),
}

/// An HTTP request of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fetch {
    Logins,
    Sites,
    /// Where the chunk of a field is at home.
    Home((u32, u32)),
    Register,
    /// Asks whether the recovery code can be shown again later.
    RecoveryCode,
    Tiles(View),
    Fields(View),
    Inbox,
    Wallet,
    Estate,
    Progress,
    Trades,
}

impl Fetch {
    fn kind(self) -> &'static str {
        match self {
            Self::Logins => "GET /v1/logins",
            Self::Sites => "GET /v1/sites",
            Self::Home(_) => "GET /v1/fields/X/Y/home",
            Self::Register | Self::RecoveryCode => "POST /v1/players",
            Self::Tiles(_) => "GET /v1/tiles",
            Self::Fields(_) => "GET /v1/view",
            Self::Inbox => "GET /v1/players/NAME/inbox",
            Self::Wallet => "GET /v1/players/NAME",
            Self::Estate => "GET /v1/players/NAME/land",
            Self::Progress => "GET /v1/progress",
            Self::Trades => "GET /v1/trades",
        }
    }

    fn request(self, Identity { number, name, token, .. }: &Identity) -> Request<'_> {
        let path = match self {
            Self::Logins => "/v1/logins".to_owned(),
            Self::Sites => sites::PATH.to_owned(),
            Self::Home((x, y)) => format!("/v1/fields/{x}/{y}/home"),
            Self::Register | Self::RecoveryCode => "/v1/players".to_owned(),
            Self::Tiles(View { level, x, y, .. }) => format!("/v1/tiles/{level}/{}/{}", x / CHUNK, y / CHUNK),
            Self::Fields(View { x, y, w, h, .. }) => format!("/v1/view?x={x}&y={y}&w={w}&h={h}"),
            Self::Inbox => format!("/v1/players/{name}/inbox?limit=100"),
            Self::Wallet => format!("/v1/players/{name}"),
            Self::Estate => format!("/v1/players/{name}/land"),
            Self::Progress => "/v1/progress".to_owned(),
            Self::Trades => "/v1/trades".to_owned(),
        };

        let registers = matches!(self, Self::Register | Self::RecoveryCode);
        let is_private = matches!(self, Self::RecoveryCode | Self::Inbox | Self::Progress | Self::Trades);
        Request {
            path: path.into(),
            token: token.as_deref().filter(|_| is_private).unwrap_or_default(),
            // Only these short answers are read.
            compressed: !matches!(self, Self::Register | Self::Sites | Self::Wallet),
            key: registers.then(|| format!("crowd-{self:?}-{number:020}").into()),
            body: registers.then(|| json!({ "name": name.as_str() }).to_string().into()),
        }
    }
}

/// The body of a successful response, and the connection that is free again.
type Exchanged = Result<(Bytes, Connection), String>;

/// The requests of one page that have no answer yet, and its idle connections.
pub struct Fetches {
    route: Rc<RefCell<Route>>,
    running: FuturesUnordered<LocalBoxFuture<'static, (Fetch, Exchanged)>>,
    idle: Vec<Connection>,
}

impl Fetches {
    pub fn new(route: Rc<RefCell<Route>>) -> Self {
        Self { route, running: FuturesUnordered::new(), idle: Vec::new() }
    }

    pub fn begin(&mut self, crowd: &Rc<Crowd>, who: &Identity, fetch: Fetch) {
        crowd.counter.borrow_mut().note_request(fetch.kind());
        self.idle.retain(Connection::is_open);
        let (crowd, route, who, idle) = (crowd.clone(), self.route.clone(), who.clone(), self.idle.pop());
        self.running.push(Box::pin(async move {
            let exchanged = tokio::time::timeout(TIMEOUT, exchange(&crowd, &route, &who, fetch, idle)).await;
            (fetch, exchanged.unwrap_or_else(|_| Err("timed out".to_owned())))
        }));
    }

    pub fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    /// Waits until a request has ended; `None` if none is running.
    pub async fn next(&mut self) -> Option<(Fetch, Result<Bytes, StepError>)> {
        let (fetch, exchanged) = self.running.next().await?;
        let body = exchanged.map(|(body, connection)| {
            self.idle.push(connection);
            body
        });
        Some((fetch, body.map_err(|why| StepError(format!("{}: {why}", fetch.kind())))))
    }

    /// Closes all idle connections but so many.
    pub fn keep_idle(&mut self, connections: usize) {
        self.idle.truncate(connections);
    }
}

/// Each attempt goes to the page's current gateway, and each failed one counts as an error.
async fn exchange(
    crowd: &Crowd,
    route: &RefCell<Route>,
    who: &Identity,
    fetch: Fetch,
    mut idle: Option<Connection>,
) -> Exchanged {
    let mut attempt = async || {
        let host = route.borrow().current().to_owned();
        let mut connection = match idle.take() {
            Some(connection) => connection,
            None => Connection::open(crowd.options.network.address(who.number, &host)).await?,
        };
        std::io::Result::Ok((connection.send(&fetch.request(who)).await?, connection))
    };

    for _ in 0..TRIES {
        let (why, pause) = match attempt().await {
            Ok((response, connection)) if matches!(response.status, 200 | 201) => {
                return Ok((response.body, connection));
            }
            Ok((Response { status, retry_after: Some(pause), .. }, _)) => {
                crowd.counter.borrow_mut().note_refusal(who.number);
                (format!("status {status}"), pause)
            }
            Ok((response, _)) => return Err(format!("status {}", response.status)),
            Err(_) => ("no connection".to_owned(), RETRY_PAUSE),
        };
        crowd.counter.borrow_mut().note_error(StepError(format!("{}: {why}", fetch.kind())));
        tokio::time::sleep(pause).await;
    }
    Err("given up".to_owned())
}
