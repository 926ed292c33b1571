//! One player who comes through a gateway: its token, its connection, and how often it tries.

use super::Gateways;
use super::answers::Said;
use super::frames::Row;
use super::http::{self, Asked, Told};
use super::socket::{self, Heard, Message};
use crate::profile::Through;
use client::{Applied, Failure, Job, Read, ReadOptions, Reason, Success};
use hyper::Method;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use wire::Level;
use world::{Command, FieldId, PlayerName, RuleBook};

/// The pause after the first connection that broke; it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// Why an attempt brought no answer, and another may.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Again {
    /// There was no connection, or it broke.
    Broken,
    /// The node has no room, and says how long to wait.
    After(Duration),
}

/// What became of a player when all connections broke.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Return {
    /// It had never been connected.
    NeverThere,
    /// It is connected again.
    Back,
    /// It has lost its patience.
    GaveUp,
}

/// What an attempt brings: an answer, unless another attempt is needed.
type Attempt = Result<Result<Success, Failure>, Again>;

/// See the module.
#[derive(Debug)]
pub struct Agent {
    /// Which gateway it uses.
    node: usize,
    /// Its secret; a player gets one by entering the world.
    token: Option<String>,
    http: Option<http::Connection>,
    socket: Option<socket::Connection>,
    /// Its name among clients, and the number of its last action. Both are the same in each attempt, so a command takes effect once.
    client: String,
    number: u64,
    /// Says when connections are cut.
    cuts: watch::Receiver<()>,
}

impl Agent {
    /// A player without any connection.
    pub fn new(node: usize, cuts: watch::Receiver<()>) -> Self {
        let client = format!("load-{:016x}", getrandom::u64().unwrap_or(0));
        Self { node, token: None, http: None, socket: None, client, number: 0, cuts }
    }

    /// Does something, and tries until there is an answer or `end` has come.
    pub async fn act(
        &mut self,
        through: Through,
        gateways: &Gateways,
        name: PlayerName,
        job: Job,
        end: Instant,
    ) -> Result<Success, Failure> {
        self.number += 1;
        let mut pause = PAUSE;
        loop {
            let wait = match timeout_at(end, self.attempt(through, gateways, name, job)).await {
                Ok(Ok(answer)) => return answer,
                Ok(Err(Again::After(wait))) => wait,
                Ok(Err(Again::Broken)) => self.pause_after_break(&mut pause),
                Err(_) => {
                    // A node that says nothing for so long has gone, as far as the player can tell.
                    self.pause_after_break(&mut pause);
                    break;
                }
            };
            if timeout_at(end, sleep(wait)).await.is_err() {
                break;
            }
        }
        let applied = if matches!(job, Job::Do(..)) { Applied::Unknown } else { Applied::No };
        Err(Failure::Unavailable { applied, reason: Reason::Timeout, missing: Vec::new(), retry_after_ms: 0 })
    }

    /// Connects again, if the player had been there before, and tries until `end`.
    pub async fn come_back(&mut self, through: Through, gateways: &Gateways, end: Instant) -> Return {
        let Some(token) = self.token.clone() else { return Return::NeverThere };
        let mut pause = PAUSE;
        loop {
            // A node that stands still takes a connection and then says nothing.
            let connected = timeout_at(end, async {
                match through {
                    Through::Http => self.http(gateways).await.map(|_| ()),
                    Through::Websocket => self.socket(gateways, &token).await.map(|_| ()),
                }
            });
            let wait = match connected.await {
                Ok(Ok(())) => return Return::Back,
                Ok(Err(Again::After(wait))) => wait,
                Ok(Err(Again::Broken)) => self.pause_after_break(&mut pause),
                Err(_) => {
                    self.pause_after_break(&mut pause);
                    return Return::GaveUp;
                }
            };
            if timeout_at(end, sleep(wait)).await.is_err() {
                return Return::GaveUp;
            }
        }
    }

    /// The next attempt is at the next node, after this pause.
    fn pause_after_break(&mut self, pause: &mut Duration) -> Duration {
        (self.http, self.socket) = (None, None);
        self.node += 1;
        std::mem::replace(pause, (*pause * 2).min(LONGEST_PAUSE))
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
        let asked = Asked {
            method: Method::POST,
            path: "/v1/players".to_owned(),
            token: &gateways.operator,
            key: None,
            body: Some(json!({ "name": name.as_str() })),
        };
        let told = self.http(gateways).await?.ask(asked).await?;
        Ok(said(&told).and_then(|said| {
            self.token.clone_from(&said.token);
            said.to_command(gateways, name, Command::Register)
        }))
    }

    async fn request(&mut self, gateways: &Gateways, name: PlayerName, token: &str, job: Job) -> Attempt {
        let of_field = |field: FieldId| format!("/v1/fields/{}/{}", field.x(), field.y());
        let (method, path, body) = match job {
            Job::Do(_, command) => {
                let (Some(verb), Some(field)) = (command.verb(), command.field()) else { return Ok(Err(impossible())) };
                (Method::POST, format!("{}/{verb}", of_field(field)), Some(words(command, &gateways.rules)))
            }
            Job::Ask(Read::Field(field), options) => {
                (Method::GET, format!("{}?{}", of_field(field), read(options)), None)
            }
            Job::Ask(Read::View(rect), options) => {
                let (corner, read) = (rect.corner(), read(options));
                let (x, y, w, h) = (corner.x(), corner.y(), rect.w(), rect.h());
                (Method::GET, format!("/v1/view?x={x}&y={y}&w={w}&h={h}&{read}"), None)
            }
            Job::Ask(..) => return Ok(Err(impossible())),
        };
        let key = body.as_ref().map(|_| format!("{}-{}", self.client, self.number));
        let told = self.http(gateways).await?.ask(Asked { method, path, token, key, body }).await?;
        Ok(said(&told).and_then(|said| match job {
            Job::Do(_, command) => said.to_command(gateways, name, command),
            Job::Ask(Read::Field(_), _) => said.to_look(gateways),
            Job::Ask(..) => said.to_view(gateways),
        }))
    }

    async fn message(&mut self, gateways: &Gateways, name: PlayerName, token: &str, job: Job) -> Attempt {
        let number = self.number;
        let socket = self.socket(gateways, token).await?;
        let level = |options: ReadOptions| options.level.unwrap_or(Level::Eventual).to_string();
        let heard = match job {
            Job::Do(_, command) => {
                let (Some(verb), Some(field)) = (command.verb(), command.field()) else { return Ok(Err(impossible())) };
                let (x, y, words) = (field.x(), field.y(), words(command, &gateways.rules));
                let command = |id| Message::Command { id, number, floor: number, r#do: verb.word(), x, y, words };
                socket.ask(command, None).await?
            }
            Job::Ask(Read::Field(field), options) => {
                let (x, y, read) = (field.x(), field.y(), level(options));
                socket.ask(|id| Message::Field { id, x, y, read }, None).await?
            }
            Job::Ask(Read::View(rect), options) => {
                let (corner, w, h, read) = (rect.corner(), rect.w(), rect.h(), Some(level(options)));
                let look = |id| Message::Look { id, level: 0, x: corner.x(), y: corner.y(), w, h, read };
                socket.ask(look, Some(rect)).await?
            }
            Job::Ask(..) => return Ok(Err(impossible())),
        };
        match heard {
            Heard::Answer(said) if said.outcome == "unavailable" => {
                Err(Again::After(Duration::from_millis(said.retry_after_ms)))
            }
            Heard::Answer(said) => Ok(match job {
                Job::Do(_, command) => said.to_command(gateways, name, command),
                Job::Ask(..) => said.to_look(gateways),
            }),
            Heard::Land(fields, receipts) => {
                let field = |field: Row| field.view(&gateways.terrain);
                Ok(Ok(Success::View { fields: fields.into_iter().map(field).collect(), receipts }))
            }
            Heard::Problem(reason) => Ok(Err(Failure::Invalid { reason })),
        }
    }

    /// The connection for requests, made first if there is none.
    async fn http(&mut self, gateways: &Gateways) -> Result<&mut http::Connection, Again> {
        let open = self.http.take().filter(http::Connection::is_open);
        let open = match open {
            Some(open) => open,
            None => http::Connection::open(self.gateway(gateways), self.cuts.clone()).await?,
        };
        Ok(self.http.insert(open))
    }

    /// The WebSocket, made first if there is none.
    async fn socket(&mut self, gateways: &Gateways, token: &str) -> Result<&mut socket::Connection, Again> {
        let open = self.socket.take().filter(socket::Connection::is_open);
        let open = match open {
            Some(open) => open,
            None => socket::Connection::open(self.gateway(gateways), self.cuts.clone(), token, &self.client).await?,
        };
        // A page needs no other connection while this one is open.
        self.http = None;
        Ok(self.socket.insert(open))
    }

    fn gateway<'a>(&self, gateways: &'a Gateways) -> &'a str {
        &gateways.nodes[self.node % gateways.nodes.len()]
    }
}

/// The answer in words, or what was wrong with the request.
fn said(told: &Told) -> Result<Said, Failure> {
    let text = || String::from_utf8_lossy(&told.body).into_owned();
    match told.status {
        200 | 201 | 409 => serde_json::from_slice(&told.body).map_err(|_| Failure::Invalid { reason: text() }),
        401 | 403 => Err(Failure::NotAllowed { reason: text() }),
        _ => Err(Failure::Invalid { reason: text() }),
    }
}

/// What goes with a command, by name.
fn words(command: Command, rules: &RuleBook) -> Value {
    match command {
        Command::Claim { character, .. } => {
            let character = rules.characters.get(usize::from(character.0)).map(|character| &character.name);
            json!({ "character": character })
        }
        Command::Plant { crop, .. } => json!({ "crop": rules.crops.get(usize::from(crop.0)).map(|crop| &crop.name) }),
        Command::Build { building, .. } | Command::BuildFor { building, .. } => {
            json!({ "building": rules.buildings.get(usize::from(building.0)).map(|building| &building.name) })
        }
        Command::Offer { price, .. } => json!({ "price": price.map(|price| price.0) }),
        Command::Buy { at_most, .. } => json!({ "at_most": at_most.0 }),
        Command::Register | Command::Tend { .. } | Command::Harvest { .. } | Command::Abandon { .. } => json!({}),
    }
}

fn read(options: ReadOptions) -> String {
    format!("read={}", options.level.unwrap_or(Level::Eventual))
}

/// The profile is checked for what no gateway answers.
fn impossible() -> Failure {
    Failure::Invalid { reason: "a gateway has no such request".to_owned() }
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
    async fn a_player_gives_up_on_a_gateway_that_stands_still_and_turns_to_another() {
        let still = TcpListener::bind("127.0.0.1:0").unwrap();
        let (node, world) = (still.local_addr().unwrap().to_string(), World::ice_age());
        let (terrain, rules) = (TerrainMap::new(world.seed), Arc::new(world.rules));
        let nodes = vec![node, "elsewhere".to_owned()];
        let gateways = Gateways { nodes, operator: String::new(), rules, terrain, patience: Duration::ZERO };
        let cuts = watch::Sender::new(());
        let mut agent = Agent::new(0, cuts.subscribe());
        let through = Through::Websocket;
        assert_eq!(agent.come_back(through, &gateways, Instant::now()).await, Return::NeverThere);
        agent.token = Some("secret".to_owned());
        assert_eq!(agent.come_back(through, &gateways, Instant::now()).await, Return::GaveUp);
        assert_eq!(agent.gateway(&gateways), "elsewhere");
        let mut agent = Agent::new(0, cuts.subscribe());
        let register = Job::Do("scrat".parse().unwrap(), Command::Register);
        let heard = agent.act(through, &gateways, "scrat".parse().unwrap(), register, Instant::now()).await;
        assert!(matches!(heard, Err(Failure::Unavailable { applied: Applied::Unknown, .. })), "{heard:?}");
        assert_eq!(agent.gateway(&gateways), "elsewhere");
    }
}
