//! What each kind of greedy client does. Each kind has a loopback address of its own, and none honours `Retry-After`.

use crate::Failure;
use crate::population::rng::mix;
use crate::profile::GreedyProfile;
use crate::protocol::dialer::Dialer;
use crate::protocol::http::{Request, Response, Session};
use crate::protocol::player::{FieldCommand, Player, credentials_in};
use crate::protocol::socket::{self, Message};
use client::{Client, Options, Profile};
use futures_util::SinkExt;
use futures_util::future::try_join_all;
use serde_json::json;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::task::spawn_local;
use tokio::time::sleep;
use world::grid::GRID;
use world::{Acorns, Command, FieldId, PlayerName, Verb};

/// The pause after a refusal.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The pause between two connections of one client.
const DIAL_PAUSE: Duration = Duration::from_millis(10);
/// Just below the most that a player may have pending.
const PURCHASES_IN_FLIGHT: usize = 200;
/// A view of 128 blocks, in fields.
const VIEW: (u32, u32) = (1_024, 512);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Sockets = 1,
    Connections,
    Viewers,
    QuicClients,
    Purchases,
    Keys,
    Registrations,
}

#[derive(Default)]
struct Attempts {
    served: u64,
    refused: u64,
    last_refusal: String,
}

pub struct Clients {
    hosts: Vec<String>,
    profile: Profile,
    serial: Cell<u32>,
    attempts: RefCell<BTreeMap<Kind, Attempts>>,
}

impl Clients {
    pub fn new(hosts: Vec<String>, profile: Profile) -> Self {
        Self { hosts, profile, serial: Cell::new(0), attempts: RefCell::default() }
    }

    /// Starts all clients on the current `LocalSet`.
    pub fn spawn(self: &Rc<Self>, profile: GreedyProfile) {
        let at_each_gateway = if profile.room > 0 { self.hosts.len() } else { 0 };
        for (kind, count) in [
            (Kind::Sockets, at_each_gateway),
            (Kind::Connections, at_each_gateway),
            (Kind::Viewers, 1),
            (Kind::QuicClients, 1),
            (Kind::Purchases, profile.buyers.into()),
            (Kind::Keys, profile.key_senders.into()),
            (Kind::Registrations, profile.registrars.into()),
        ] {
            for host in self.hosts.iter().cycle().take(count) {
                let (this, host) = (self.clone(), host.clone());
                spawn_local(async move {
                    loop {
                        this.note(kind, Box::pin(this.run(kind, &host, profile)).await).await;
                    }
                });
            }
        }
    }

    pub fn summary(&self) -> Vec<String> {
        let line = |(kind, Attempts { served, refused, last_refusal }): (&Kind, &Attempts)| {
            format!("{kind:?}: {served} served, {refused} refused{last_refusal:.100}")
        };
        self.attempts.borrow().iter().map(line).collect()
    }

    /// Runs one client, until it has to begin again.
    async fn run(&self, kind: Kind, host: &str, profile: GreedyProfile) -> Result<(), Failure> {
        let dialer = &Dialer::new(&[[127, 0, 1, kind as u8].into()], None)?;
        let mut http = Session::new(dialer, host);
        match kind {
            Kind::Sockets => self.hoard(kind, profile.room, || open_socket(dialer, host, None)).await,
            Kind::Viewers => self.hoard(kind, profile.viewers, || open_socket(dialer, host, Some(self.next()))).await,
            Kind::Connections => self.hoard(kind, profile.room, || begin_request(dialer, host)).await,
            Kind::QuicClients => {
                let (_, token) = self.register(&mut http).await?;
                let open = async || {
                    let client = self.connect(&token).await?;
                    Ok(async move {
                        let _open = client;
                        std::future::pending::<()>().await;
                    })
                };
                self.hoard(kind, profile.quic_clients, open).await
            }
            Kind::Purchases => self.buy(http).await,
            Kind::Keys => self.send_keys(http).await,
            Kind::Registrations => self.register_and_sign_out(http).await,
        }
    }

    /// Keeps up to `count` connections. `open` returns a future that holds one until the server closes it.
    async fn hoard<H: Future<Output = ()> + 'static>(
        &self,
        kind: Kind,
        count: u16,
        open: impl AsyncFn() -> Result<H, Failure>,
    ) -> Result<(), Failure> {
        let wanted = Arc::new(Semaphore::new(count.into()));
        loop {
            let permit = wanted.clone().acquire_owned().await?;
            if let Some(held) = self.note(kind, open().await).await {
                spawn_local(async move {
                    held.await;
                    drop(permit);
                });
            }
            sleep(DIAL_PAUSE).await;
        }
    }

    async fn buy(&self, mut http: Session<'_>) -> Result<(), Failure> {
        let (name, token) = self.register(&mut http).await?;
        let client = self.connect(&token).await?;
        let player = client.player(name.as_str())?;
        let keep_buying = async |_| -> Result<(), Failure> {
            loop {
                let bought =
                    player.submit(Command::Buy { field: self.any_field()?, at_most: Acorns(0), version: None });
                self.note(Kind::Purchases, decided(bought.await)).await;
            }
        };
        try_join_all((0..PURCHASES_IN_FLIGHT).map(keep_buying)).await.map(drop)
    }

    async fn send_keys(&self, mut http: Session<'_>) -> Result<(), Failure> {
        let mut player = Player::new(Some(self.register(&mut http).await?.1));
        // One field, so that all keys crowd the request table of one shard.
        let command = FieldCommand { verb: Verb::Harvest, field: FieldId::new(0, 0)?, arguments: &json!({}) };
        loop {
            player.advance();
            self.note(Kind::Keys, served(http.send(&player.request(command)).await?)).await;
        }
    }

    async fn register_and_sign_out(&self, mut http: Session<'_>) -> Result<(), Failure> {
        loop {
            let (name, token) = self.register(&mut http).await?;
            let player = Player::new(Some(token));
            let sign_out = player.post(format!("/v1/players/{name}/sign-out"), &json!({}));
            self.note(Kind::Registrations, served(http.send(&sign_out).await?)).await;
        }
    }

    /// Returns a new player, and its token.
    async fn register(&self, http: &mut Session<'_>) -> Result<(PlayerName, String), Failure> {
        let name = format!("greedy{}", self.next()).parse()?;
        let response = served(http.send(&Request::register(name)).await?)?;
        Ok(credentials_in(&response.body).ok_or_else(|| response.to_string())?)
    }

    async fn connect(&self, token: &str) -> Result<Client, Failure> {
        Ok(Client::connect(Profile { token: token.parse()?, ..self.profile.clone() }, Options::default()).await?)
    }

    /// Counts an attempt, and pauses if it was refused.
    async fn note<T>(&self, kind: Kind, result: Result<T, Failure>) -> Option<T> {
        match &result {
            Ok(_) => self.attempts.borrow_mut().entry(kind).or_default().served += 1,
            Err(why) => {
                self.note_refusal(kind, why);
                sleep(RETRY_PAUSE).await;
            }
        }
        result.ok()
    }

    fn note_refusal(&self, kind: Kind, why: &Failure) {
        let mut all = self.attempts.borrow_mut();
        let attempts = all.entry(kind).or_default();
        attempts.refused += 1;
        attempts.last_refusal = format!("; {why}");
    }

    fn next(&self) -> u32 {
        self.serial.replace(self.serial.get().wrapping_add(1))
    }

    fn any_field(&self) -> Result<FieldId, Failure> {
        let coordinate = || u32::try_from(mix(self.next().into()) % u64::from(GRID));
        Ok(FieldId::new(coordinate()?, coordinate()?)?)
    }
}

/// A rejection by the rules counts as served.
fn decided<T>(result: Result<T, client::Error>) -> Result<(), Failure> {
    match result {
        Ok(_) | Err(client::Error::Rejected(..)) => Ok(()),
        Err(refusal) => Err(refusal.into()),
    }
}

/// The same over HTTP.
fn served(response: Response) -> Result<Response, Failure> {
    if matches!(response.status, 200 | 201 | 409) { Ok(response) } else { Err(response.to_string().into()) }
}

/// Opens a socket without a token, which watches the `view` with this number.
async fn open_socket(
    dialer: &Dialer,
    host: &str,
    view: Option<u32>,
) -> Result<impl Future<Output = ()> + use<>, Failure> {
    let mut socket = socket::sign_in(dialer, host, &Player::new(None)).await?;
    if let Some(nth) = view {
        let (w, h) = VIEW;
        let (x, y) = (nth % (GRID / w) * w, nth / (GRID / w) % (GRID / h) * h);
        socket
            .send(socket::encoded(&Message::Look { id: 1, level: 0, x, y, w, h, read: None, have: Vec::new() }))
            .await?;
    }
    Ok(async move { while socket::receive(&mut socket).await.is_ok() {} })
}

/// Sends the first line of a request, and no more.
async fn begin_request(dialer: &Dialer, host: &str) -> Result<impl Future<Output = ()> + use<>, Failure> {
    let mut stream = dialer.connect(&host.parse()?).await?;
    stream.write_all(b"GET /v1/world HTTP/1.1\r\n").await?;
    Ok(async move { _ = stream.read_u8().await })
}
