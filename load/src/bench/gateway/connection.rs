//! A player's actions as calls of the SDK, WebSocket messages or HTTP requests. Only the status or the outcome of an answer is read.

use super::retries::Sample;
use super::script::{Action, CHARACTER, CROP};
use super::workload::Path;
use client::{Client, ReadOptions, Submission};
use futures_util::SinkExt;
use generator::protocol::dialer::Dialer;
use generator::protocol::http::{Request, Response};
use generator::protocol::player::{FieldCommand, Player, token_in};
use generator::protocol::socket::{Control, Message, Socket, encoded, is_control};
use generator::protocol::{http, socket};
use generator::{Failure, NoAnswer};
use serde::Deserialize;
use serde_json::{Value, json};
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use world::{Command, FieldId, PlayerName, RuleBook};

/// The pause before a registration that was refused because of load is sent again.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Which of the optional headers are sent.
#[derive(Clone, Copy, Debug)]
pub struct Headers {
    pub accept_encoding: bool,
    pub idempotency_key: bool,
}

/// An answer: success, or why the operation was refused.
pub type Answer = Result<(), String>;

/// The arguments of each command, which are the same for all fields and players.
#[derive(Debug)]
pub struct Arguments {
    claim: Value,
    plant: Value,
    none: Value,
}

impl Arguments {
    pub fn new(rules: &RuleBook) -> Result<Self, Failure> {
        let character = rules.characters.get(usize::from(CHARACTER.0)).ok_or("the world has no character")?;
        let crop = rules.crops.get(usize::from(CROP.0)).ok_or("the world has no crop")?;
        Ok(Self { claim: json!({ "character": character.name }), plant: json!({ "crop": crop.name }), none: json!({}) })
    }

    /// `None` for a read.
    fn command(&self, action: Action, field: FieldId) -> Option<FieldCommand<'_>> {
        let arguments = match action {
            Action::Claim => &self.claim,
            Action::Plant => &self.plant,
            Action::Harvest | Action::Read => &self.none,
        };
        Some(FieldCommand { verb: action.command(field)?.verb()?, field, arguments })
    }
}

#[derive(Debug)]
pub enum Connection {
    Sdk(Box<(Client, client::Player)>),
    Socket(Box<OverSocket>),
    Http(Box<OverHttp>),
}

impl Connection {
    /// Registers a player at the gateway at `host`, and connects it.
    pub async fn open(
        client: &Client,
        host: &str,
        name: PlayerName,
        path: Path,
        arguments: &Rc<Arguments>,
        headers: Headers,
    ) -> Result<Self, Failure> {
        Ok(match path {
            Path::Sdk => {
                let player = client.player(name.as_str())?;
                player.submit(Command::Register).await?;
                Self::Sdk(Box::new((client.clone(), player)))
            }
            Path::Socket => {
                let OverHttp { player, arguments, .. } = OverHttp::register(host, name, arguments, headers).await?;
                let socket = socket::sign_in(&Dialer::default(), host, &player).await?;
                Self::Socket(Box::new(OverSocket { socket, player, arguments, id: 0 }))
            }
            Path::Http => Self::Http(Box::new(OverHttp::register(host, name, arguments, headers).await?)),
        })
    }

    /// Sends one operation, and waits for its answer. A broken connection is an error, because nothing should break in this benchmark.
    pub async fn perform(&mut self, action: Action, field: FieldId) -> Result<Answer, Failure> {
        let answer = match self {
            Self::Sdk(sdk) => {
                let (client, player) = &**sdk;
                let done = match action.command(field) {
                    Some(command) => player.submit(Submission::from(command).without_registration()).await.map(drop),
                    None => client.field(field, ReadOptions::strong()).await.map(drop),
                };
                Ok(done.map_err(|error| error.to_string()))
            }
            Self::Socket(socket) => socket.perform(action, field).await,
            Self::Http(http) => http.perform(action, field).await,
        };
        answer.map_err(|error| NoAnswer(format!("a player's connection failed: {error}")).into())
    }
}

#[derive(Debug)]
pub struct OverHttp {
    connection: http::Connection,
    player: Player,
    arguments: Rc<Arguments>,
    headers: Headers,
}

impl OverHttp {
    async fn register(
        host: &str,
        name: PlayerName,
        arguments: &Rc<Arguments>,
        headers: Headers,
    ) -> Result<Self, Failure> {
        let mut connection = http::Connection::open(host).await?;
        let token = loop {
            let response = connection.send(&Request::register(name)).await?;
            match response.status {
                201 => break token_in(&response.body),
                429 | 503 => sleep(RETRY_INTERVAL).await,
                _ => return Err(NoAnswer(format!("cannot register {name}: {response}")).into()),
            }
        };

        Ok(Self { connection, player: Player::new(token), arguments: arguments.clone(), headers })
    }

    /// The gateway answers 200 only if the operation succeeded.
    async fn perform(&mut self, action: Action, field: FieldId) -> Result<Answer, Failure> {
        let response = self.send(action, field, self.headers).await?;
        Ok(if response.status == 200 { Ok(()) } else { Err(response.to_string()) })
    }

    pub fn set_headers(&mut self, headers: Headers) {
        self.headers = headers;
    }

    /// Sends a command with a key, and keeps what a retry needs; `None` if it is refused.
    pub async fn sample(&mut self, action: Action, field: FieldId) -> Result<Option<Sample>, Failure> {
        let sent = Instant::now();
        let response = self.send(action, field, Headers { accept_encoding: false, idempotency_key: true }).await?;

        let command = self.arguments.command(action, field).filter(|_| response.status == 200);
        Ok(command.map(|command| self.player.request(command)).map(|request| Sample {
            sent,
            host: self.connection.host().to_owned(),
            token: request.token.to_owned(),
            key: request.key.unwrap_or_default().into(),
            field,
            path: request.path.into(),
            body: request.body.unwrap_or_default().into(),
            answer: response.body,
        }))
    }

    async fn send(&mut self, action: Action, field: FieldId, headers: Headers) -> Result<Response, Failure> {
        self.player.advance();
        let request = match self.arguments.command(action, field) {
            Some(command) => self.player.request(command),
            None => self.player.read_field(field, "strong"),
        };

        let key = request.key.filter(|_| headers.idempotency_key);
        Ok(self.connection.send(&Request { compressed: headers.accept_encoding, key, ..request }).await?)
    }
}

#[derive(Debug)]
pub struct OverSocket {
    socket: Socket,
    player: Player,
    arguments: Rc<Arguments>,
    /// The id of the last request.
    id: u32,
}

impl OverSocket {
    async fn perform(&mut self, action: Action, field: FieldId) -> Result<Answer, Failure> {
        self.id += 1;
        self.player.advance();
        let command = self.arguments.command(action, field);
        let success = command.map_or("ok", |command| command.verb.done());
        let message = match command {
            Some(command) => self.player.message(self.id, command),
            None => Message::Field { id: self.id, x: field.x(), y: field.y(), read: "strong" },
        };
        self.socket.send(encoded(&message)).await?;

        loop {
            if let Some(answer) = parse(&socket::receive(&mut self.socket).await?, self.id, success)? {
                return Ok(answer);
            }
        }
    }
}

#[derive(Debug, Deserialize)]
struct Outcome<'a> {
    outcome: &'a str,
    reason: Option<&'a str>,
}

/// The answer to the request `id`; `None` if the message is something else.
fn parse(message: &[u8], id: u32, success: &str) -> Result<Option<Answer>, Failure> {
    if !is_control(message) {
        return Ok(None);
    }
    let control: Control<'_, Outcome<'_>> = rmp_serde::from_slice(message)?;
    Ok(match control {
        Control { id: Some(other), .. } if other != id => None,
        Control { problem: Some(problem), .. } => Some(Err(problem.to_string())),
        Control { result: Some(Outcome { outcome, .. }), .. } if outcome == success => Some(Ok(())),
        Control { result: Some(Outcome { outcome, reason }), .. } => {
            Some(Err(format!("{outcome}: {}", reason.unwrap_or("no reason"))))
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What this message means to a player whose claim has the id 7.
    fn answer(message: &Value) -> Option<Answer> {
        parse(&rmp_serde::to_vec_named(message).unwrap(), 7, "claimed").unwrap()
    }

    #[test]
    fn only_the_verbs_own_outcome_is_a_success() {
        let with = |result: Value| answer(&json!({ "type": "answer", "id": 7, "number": 7, "result": result }));
        assert_eq!(with(json!({ "outcome": "claimed", "field": { "x": 1, "crop": null } })), Some(Ok(())));
        assert_eq!(with(json!({ "outcome": "rejected", "reason": "owned" })), Some(Err("rejected: owned".to_owned())));
        let problem = answer(&json!({ "type": "problem", "id": 7, "problem": { "title": "Busy", "detail": "wait" } }));
        assert_eq!(problem, Some(Err("Busy: wait".to_owned())));
    }

    #[test]
    fn frames_and_other_answers_are_skipped() {
        assert_eq!(answer(&json!([[2, 1_000, []]])), None);
        assert_eq!(answer(&json!({ "type": "answer", "id": 6, "result": { "outcome": "claimed" } })), None);
    }
}
