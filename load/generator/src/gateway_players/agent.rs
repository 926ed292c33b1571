//! One player behind a gateway: its token, its connection, and its retries.

use super::Gateways;
use super::json_answers::JsonAnswer;
use super::session::{self, Reply};
use crate::profile::Through;
use crate::protocol::frames::Row;
use crate::protocol::http::{self, Request, Response};
use crate::protocol::player::{FieldCommand, Player};
use crate::protocol::socket::Message;
use client::{Applied, Error, Job, Read, ReadOptions, Reason, Success};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use wire::Level;
use world::{Command, PlayerName, RuleBook};

/// The pause after the first connection that broke; it doubles up to the longest.
const FIRST_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_millis(500);

/// Why an attempt failed in a way that is worth a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// There was no connection, or it broke.
    Broken,
    /// The node is overloaded, and asks for this delay.
    After(Duration),
}

/// What became of a player when all connections broke.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconnect {
    /// It had never been connected.
    NeverConnected,
    /// It is connected again.
    Back,
    /// It has timed out.
    GaveUp,
}

/// What an attempt brings: an answer, unless another attempt is needed.
type Attempt = Result<Result<Success, Error>, Retry>;

/// A player's state and connections.
#[derive(Debug)]
pub struct Agent {
    /// Which gateway it uses.
    node: usize,
    player: Player,
    http: Option<http::Connection>,
    socket: Option<session::Connection>,
    /// Says when connections are cut.
    disconnects: watch::Receiver<()>,
}

impl Agent {
    /// A player without any connection.
    pub fn new(node: usize, disconnects: watch::Receiver<()>) -> Self {
        Self { node, player: Player::new(None), http: None, socket: None, disconnects }
    }

    /// Sends a job, and retries until there is an answer or `end` has come.
    pub async fn act(
        &mut self,
        through: Through,
        gateways: &Gateways,
        name: PlayerName,
        job: Job,
        end: Instant,
    ) -> Result<Success, Error> {
        self.player.advance();
        let mut backoff = FIRST_BACKOFF;
        loop {
            let failure = match timeout_at(end, self.attempt(through, gateways, name, job.clone())).await {
                Ok(Ok(answer)) => return answer,
                Ok(Err(retry)) => retry,
                // Treat a node that is silent for this long as failed.
                Err(_) => Retry::Broken,
            };
            if !self.back_off(failure, &mut backoff, end).await {
                break;
            }
        }
        let applied = if matches!(job, Job::Do(..)) { Applied::Unknown } else { Applied::No };
        Err(Error::Unavailable {
            applied,
            reason: Reason::Timeout,
            missing: Vec::new(),
            retry_after_ms: 0,
            unmet: None,
        })
    }

    /// Connects again, if the player had been there before, and tries until `end`.
    pub async fn reconnect(&mut self, through: Through, gateways: &Gateways, end: Instant) -> Reconnect {
        if self.player.token().is_none() {
            return Reconnect::NeverConnected;
        }

        let mut backoff = FIRST_BACKOFF;
        loop {
            // A paused node accepts a connection and then stays silent.
            let connected = timeout_at(end, async {
                match through {
                    Through::Http => self.http(gateways).await.map(|_| ()),
                    Through::Websocket => self.socket(gateways).await.map(|_| ()),
                }
            });
            let Err(failure) = connected.await.unwrap_or(Err(Retry::Broken)) else { return Reconnect::Back };
            if !self.back_off(failure, &mut backoff, end).await {
                return Reconnect::GaveUp;
            }
        }
    }

    /// Waits for the next attempt, which goes to the next node if the connection broke. Returns false if `end` comes first.
    async fn back_off(&mut self, failure: Retry, backoff: &mut Duration, end: Instant) -> bool {
        let wait = match failure {
            Retry::After(wait) => wait,
            Retry::Broken => {
                self.http = None;
                self.socket = None;
                self.node += 1;
                std::mem::replace(backoff, (*backoff * 2).min(MAX_BACKOFF))
            }
        };
        Instant::now() < end && timeout_at(end, sleep(wait)).await.is_ok()
    }

    async fn attempt(&mut self, through: Through, gateways: &Gateways, name: PlayerName, job: Job) -> Attempt {
        if matches!(job, Job::Do(_, Command::Register)) {
            return self.enter(gateways, name).await;
        }
        // A player who was in the world before this run has no token here.
        if self.player.token().is_none()
            && let Err(failure) = self.enter(gateways, name).await?
        {
            return Ok(Err(failure));
        }
        match through {
            Through::Http => self.request(gateways, name, job).await,
            Through::Websocket => self.message(gateways, name, job).await,
        }
    }

    /// Enters the world, and gets a token.
    async fn enter(&mut self, gateways: &Gateways, name: PlayerName) -> Attempt {
        let response = self.send(gateways, &Request { token: &gateways.operator, ..Request::register(name) }).await?;
        Ok(parse_response(&response).and_then(|answer| {
            self.player.set_token(answer.token.clone());
            answer.to_command(gateways, name, Command::Register)
        }))
    }

    async fn request(&mut self, gateways: &Gateways, name: PlayerName, job: Job) -> Attempt {
        let player = self.player.clone();
        let request = match &job {
            Job::Do(_, command) => {
                let Some((verb, field)) = command.verb().zip(command.field()) else { return Ok(Err(unsupported())) };
                player.request(FieldCommand { verb, field, arguments: &arguments(command, &gateways.rules) })
            }
            Job::Ask(Read::Field(field), options) => player.read_field(*field, &level(*options)),
            Job::Ask(Read::View(rect), options) => player.read_view(*rect, &level(*options)),
            _ => return Ok(Err(unsupported())),
        };

        let response = self.send(gateways, &request).await?;
        Ok(parse_response(&response).and_then(|answer| match job {
            Job::Do(_, command) => answer.to_command(gateways, name, command),
            Job::Ask(Read::Field(_), _) => answer.to_look(gateways),
            _ => answer.to_view(gateways),
        }))
    }

    async fn message(&mut self, gateways: &Gateways, name: PlayerName, job: Job) -> Attempt {
        let player = self.player.clone();
        let socket = self.socket(gateways).await?;
        let reply = match job.clone() {
            Job::Do(_, command) => {
                let (Some(verb), Some(field)) = (command.verb(), command.field()) else {
                    return Ok(Err(unsupported()));
                };
                let command = FieldCommand { verb, field, arguments: &arguments(&command, &gateways.rules) };
                socket.send(|id| player.message(id, command), None).await?
            }
            Job::Ask(Read::Field(field), options) => {
                let (x, y, read) = (field.x(), field.y(), &level(options));
                socket.send(|id| Message::Field { id, x, y, read }, None).await?
            }
            Job::Ask(Read::View(rect), options) => {
                let (corner, w, h, read) = (rect.corner(), rect.w(), rect.h(), Some(level(options)));
                let look =
                    |id| Message::Look { id, level: 0, x: corner.x(), y: corner.y(), w, h, read, have: Vec::new() };
                socket.send(look, Some(rect)).await?
            }
            _ => return Ok(Err(unsupported())),
        };
        match reply {
            Reply::Answer(answer) if answer.outcome == "unavailable" => {
                Err(Retry::After(Duration::from_millis(answer.retry_after_ms)))
            }
            Reply::Answer(answer) => Ok(match job {
                Job::Do(_, command) => answer.to_command(gateways, name, command),
                _ => answer.to_look(gateways),
            }),
            Reply::Land(fields, receipts) => {
                let field = |field: Row| field.view(&gateways.terrain);
                Ok(Ok(Success::View { fields: fields.into_iter().map(field).collect(), receipts }))
            }
            Reply::Problem(reason) => Ok(Err(Error::Invalid { reason })),
        }
    }

    /// Sends an HTTP request, which a storm may cut off.
    async fn send(&mut self, gateways: &Gateways, request: &Request<'_>) -> Result<Response, Retry> {
        let mut disconnects = self.disconnects.clone();
        let connection = self.http(gateways).await?;
        disconnects.mark_unchanged();

        let response = tokio::select! {
            response = connection.send(request) => response.map_err(|_| Retry::Broken)?,
            _ = disconnects.changed() => return Err(Retry::Broken),
        };
        response.retry_after.map_or(Ok(response), |wait| Err(Retry::After(wait)))
    }

    /// The connection for requests, made first if there is none.
    async fn http(&mut self, gateways: &Gateways) -> Result<&mut http::Connection, Retry> {
        if self.disconnects.borrow_and_update().has_changed() {
            self.http = None;
        }
        let host = self.gateway(gateways);
        http::reuse_or_dial(&mut self.http, &gateways.dialer, host).await.map_err(|_| Retry::Broken)
    }

    /// The WebSocket, made first if there is none.
    async fn socket(&mut self, gateways: &Gateways) -> Result<&mut session::Connection, Retry> {
        let open = self.socket.take().filter(session::Connection::is_open);
        let open = match open {
            Some(open) => open,
            None => {
                session::Connection::open(
                    &gateways.dialer,
                    self.gateway(gateways),
                    &self.player,
                    self.disconnects.clone(),
                )
                .await?
            }
        };
        // A page needs no other connection while this one is open.
        self.http = None;
        Ok(self.socket.insert(open))
    }

    fn gateway<'a>(&self, gateways: &'a Gateways) -> &'a str {
        &gateways.nodes[self.node % gateways.nodes.len()]
    }
}

/// Parses the JSON answer, or returns what was wrong with the request.
fn parse_response(response: &Response) -> Result<JsonAnswer, Error> {
    let text = || String::from_utf8_lossy(&response.body).into_owned();
    match response.status {
        200 | 201 | 409 => serde_json::from_slice(&response.body).map_err(|_| Error::Invalid { reason: text() }),
        401 | 403 => Err(Error::NotAllowed { reason: text() }),
        _ => Err(Error::Invalid { reason: text() }),
    }
}

/// The JSON arguments of a command, with names from the rule book.
fn arguments(command: &Command, rules: &RuleBook) -> Value {
    match *command {
        Command::Claim { character, .. } => {
            let character = rules.characters.get(usize::from(character.0)).map(|character| &character.name);
            json!({ "character": character })
        }
        Command::Plant { crop, .. } => json!({ "crop": rules.crops.get(usize::from(crop.0)).map(|crop| &crop.name) }),
        Command::Build { building, .. } => {
            json!({ "building": rules.buildings.get(usize::from(building.0)).map(|building| &building.name) })
        }
        Command::Offer { price, .. } => json!({ "price": price.map(|price| price.0) }),
        Command::Buy { at_most, .. } => json!({ "at_most": at_most.0 }),
        _ => json!({}),
    }
}

fn level(options: ReadOptions) -> String {
    options.level.unwrap_or(Level::Eventual).to_string()
}

/// Profile validation rules these requests out.
fn unsupported() -> Error {
    Error::Invalid { reason: "a gateway has no such request".to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;
    use std::sync::Arc;
    use std::time::Duration;
    use world::TerrainMap;
    use world::rules::World;

    /// A gateway that stands still takes connections, and then says nothing.
    #[tokio::test]
    async fn a_player_times_out_on_a_stalled_gateway_and_fails_over() {
        let still = TcpListener::bind("127.0.0.1:0").unwrap();
        let (node, world) = (still.local_addr().unwrap().to_string(), World::ice_age().without_mechanics());
        let (terrain, rules) = (TerrainMap::new(world.seed), Arc::new(world.rules));
        let nodes = vec![node, "elsewhere".to_owned()];
        let gateways = Gateways {
            nodes,
            dialer: Arc::default(),
            operator: String::new(),
            rules,
            terrain,
            timeout: Duration::ZERO,
        };
        let disconnects = watch::Sender::new(());
        let mut agent = Agent::new(0, disconnects.subscribe());
        let through = Through::Websocket;
        assert_eq!(agent.reconnect(through, &gateways, Instant::now()).await, Reconnect::NeverConnected);
        agent.player.set_token(Some("secret".to_owned()));
        assert_eq!(agent.reconnect(through, &gateways, Instant::now()).await, Reconnect::GaveUp);
        assert_eq!(agent.gateway(&gateways), "elsewhere");
        let mut agent = Agent::new(0, disconnects.subscribe());
        let register = Job::Do("scrat".parse().unwrap(), Command::Register);
        let reply = agent.act(through, &gateways, "scrat".parse().unwrap(), register, Instant::now()).await;
        assert!(matches!(reply, Err(Error::Unavailable { applied: Applied::Unknown, .. })), "{reply:?}");
        assert_eq!(agent.gateway(&gateways), "elsewhere");
    }
}
