//! One player behind a gateway: its token, its connection, and its retries.

use super::Gateways;
use super::json_answers::JsonAnswer;
use super::session::{self, Reply};
use crate::profile::Through;
use crate::protocol::frames::Row;
use crate::protocol::http::{self, Request, Response};
use crate::protocol::socket::Message;
use client::{Applied, Error, Job, Read, ReadOptions, Reason, Success};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use wire::Level;
use world::{Command, FieldId, PlayerName, RuleBook};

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
    /// Its secret; a player gets one by entering the world.
    token: Option<String>,
    http: Option<http::Connection>,
    socket: Option<session::Connection>,
    /// Its name among clients, and the number of its last action. Both are the same in each attempt, so a command takes effect once.
    client: String,
    number: u64,
    /// Says when connections are cut.
    disconnects: watch::Receiver<()>,
}

impl Agent {
    /// A player without any connection.
    pub fn new(node: usize, disconnects: watch::Receiver<()>) -> Self {
        let client = format!("load-{:016x}", getrandom::u64().unwrap_or(0));
        Self { node, token: None, http: None, socket: None, client, number: 0, disconnects }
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
        self.number += 1;
        let mut backoff = FIRST_BACKOFF;
        loop {
            let wait = match timeout_at(end, self.attempt(through, gateways, name, job.clone())).await {
                Ok(Ok(answer)) => return answer,
                Ok(Err(Retry::After(wait))) => wait,
                Ok(Err(Retry::Broken)) => self.fail_over(&mut backoff),
                Err(_) => {
                    // Treat a node that is silent for this long as failed.
                    self.fail_over(&mut backoff);
                    break;
                }
            };
            if timeout_at(end, sleep(wait)).await.is_err() {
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
        let Some(token) = self.token.clone() else { return Reconnect::NeverConnected };
        let mut backoff = FIRST_BACKOFF;
        loop {
            // A paused node accepts a connection and then stays silent.
            let connected = timeout_at(end, async {
                match through {
                    Through::Http => self.http(gateways).await.map(|_| ()),
                    Through::Websocket => self.socket(gateways, &token).await.map(|_| ()),
                }
            });
            let wait = match connected.await {
                Ok(Ok(())) => return Reconnect::Back,
                Ok(Err(Retry::After(wait))) => wait,
                Ok(Err(Retry::Broken)) => self.fail_over(&mut backoff),
                Err(_) => {
                    self.fail_over(&mut backoff);
                    return Reconnect::GaveUp;
                }
            };
            if timeout_at(end, sleep(wait)).await.is_err() {
                return Reconnect::GaveUp;
            }
        }
    }

    /// Moves on to the next node, and returns the backoff before the next attempt.
    fn fail_over(&mut self, backoff: &mut Duration) -> Duration {
        (self.http, self.socket) = (None, None);
        self.node += 1;
        std::mem::replace(backoff, (*backoff * 2).min(MAX_BACKOFF))
    }

    async fn attempt(&mut self, through: Through, gateways: &Gateways, name: PlayerName, job: Job) -> Attempt {
        if matches!(job, Job::Do(_, Command::Register)) {
            return self.enter(gateways, name).await;
        }
        // A player who was in the world before this run has no token here.
        if self.token.is_none()
            && let Err(failure) = self.enter(gateways, name).await?
        {
            return Ok(Err(failure));
        }
        let token = self.token.clone().unwrap_or_default();
        match through {
            Through::Http => self.request(gateways, name, &token, job).await,
            Through::Websocket => self.message(gateways, name, &token, job).await,
        }
    }

    /// Enters the world, and gets a token.
    async fn enter(&mut self, gateways: &Gateways, name: PlayerName) -> Attempt {
        let response = self.send(gateways, &Request { token: &gateways.operator, ..Request::register(name) }).await?;
        Ok(parse_response(&response).and_then(|answer| {
            self.token.clone_from(&answer.token);
            answer.to_command(gateways, name, Command::Register)
        }))
    }

    async fn request(&mut self, gateways: &Gateways, name: PlayerName, token: &str, job: Job) -> Attempt {
        let of_field = |field: FieldId| format!("/v1/fields/{}/{}", field.x(), field.y());
        let (path, body) = match job.clone() {
            Job::Do(_, command) => {
                let (Some(verb), Some(field)) = (command.verb(), command.field()) else {
                    return Ok(Err(unsupported()));
                };
                (format!("{}/{verb}", of_field(field)), Some(arguments(&command, &gateways.rules)))
            }
            Job::Ask(Read::Field(field), options) => (format!("{}?{}", of_field(field), read(options)), None),
            Job::Ask(Read::View(rect), options) => {
                let (corner, read) = (rect.corner(), read(options));
                let (x, y, w, h) = (corner.x(), corner.y(), rect.w(), rect.h());
                (format!("/v1/view?x={x}&y={y}&w={w}&h={h}&{read}"), None)
            }
            _ => return Ok(Err(unsupported())),
        };

        let key = body.as_ref().map(|_| format!("{}-{}", self.client, self.number).into());
        let body = body.map(|body| body.to_string().into());
        let response = self.send(gateways, &Request { path: path.into(), token, compressed: false, key, body }).await?;
        Ok(parse_response(&response).and_then(|answer| match job {
            Job::Do(_, command) => answer.to_command(gateways, name, command),
            Job::Ask(Read::Field(_), _) => answer.to_look(gateways),
            _ => answer.to_view(gateways),
        }))
    }

    async fn message(&mut self, gateways: &Gateways, name: PlayerName, token: &str, job: Job) -> Attempt {
        let number = self.number;
        let socket = self.socket(gateways, token).await?;
        let level = |options: ReadOptions| options.level.unwrap_or(Level::Eventual).to_string();
        let reply = match job.clone() {
            Job::Do(_, command) => {
                let (Some(verb), Some(field)) = (command.verb(), command.field()) else {
                    return Ok(Err(unsupported()));
                };
                let (x, y, arguments) = (field.x(), field.y(), &arguments(&command, &gateways.rules));
                let command = |id| Message::Command { id, number, floor: number, r#do: verb.word(), x, y, arguments };
                socket.send(command, None).await?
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
        let is_cut = self.disconnects.borrow_and_update().has_changed();
        let open = self.http.take().filter(|open| !is_cut && open.is_open());
        let open = match open {
            Some(open) => open,
            None => http::Connection::open(self.gateway(gateways)).await.map_err(|_| Retry::Broken)?,
        };
        Ok(self.http.insert(open))
    }

    /// The WebSocket, made first if there is none.
    async fn socket(&mut self, gateways: &Gateways, token: &str) -> Result<&mut session::Connection, Retry> {
        let open = self.socket.take().filter(session::Connection::is_open);
        let open = match open {
            Some(open) => open,
            None => {
                session::Connection::open(self.gateway(gateways), self.disconnects.clone(), token, &self.client).await?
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

fn read(options: ReadOptions) -> String {
    format!("read={}", options.level.unwrap_or(Level::Eventual))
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
        let gateways = Gateways { nodes, operator: String::new(), rules, terrain, timeout: Duration::ZERO };
        let disconnects = watch::Sender::new(());
        let mut agent = Agent::new(0, disconnects.subscribe());
        let through = Through::Websocket;
        assert_eq!(agent.reconnect(through, &gateways, Instant::now()).await, Reconnect::NeverConnected);
        agent.token = Some("secret".to_owned());
        assert_eq!(agent.reconnect(through, &gateways, Instant::now()).await, Reconnect::GaveUp);
        assert_eq!(agent.gateway(&gateways), "elsewhere");
        let mut agent = Agent::new(0, disconnects.subscribe());
        let register = Job::Do("scrat".parse().unwrap(), Command::Register);
        let reply = agent.act(through, &gateways, "scrat".parse().unwrap(), register, Instant::now()).await;
        assert!(matches!(reply, Err(Error::Unavailable { applied: Applied::Unknown, .. })), "{reply:?}");
        assert_eq!(agent.gateway(&gateways), "elsewhere");
    }
}
