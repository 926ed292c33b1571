//! A minimal client of the gateway's WebSocket. It reads only the id and the outcome of an answer.

use super::players::{Answer, RuleNames};
use super::script::Action;
use crate::Failure;
use crate::gateway_players::socket::{Message as ToGateway, connect, encoded};
use futures_util::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::{Bytes, Message};
use world::{FieldId, Verb};

/// A player's WebSocket.
#[derive(Debug)]
pub struct Connection {
    socket: WebSocketStream<TcpStream>,
    names: RuleNames,
    /// The id of the last request, which is also the number of a command.
    id: u32,
}

impl Connection {
    /// Connects to the gateway at `host` as the player with this token.
    pub async fn open(host: &str, token: &str, names: &RuleNames) -> Result<Self, Failure> {
        let mut connection = Self { socket: connect(host).await?, names: names.clone(), id: 0 };
        let client = format!("{:016x}{:016x}", getrandom::u64()?, getrandom::u64()?);
        let hello = ToGateway::Hello { protocol: 1, client, token: Some(token.to_owned()), follows: &[] };
        connection.socket.send(encoded(&hello)).await?;
        let greeting = connection.receive().await?;
        match rmp_serde::from_slice(&greeting)? {
            Control { r#type: "welcome", .. } => Ok(connection),
            other => Err(format!("the gateway answered `hello` with {other:?}").into()),
        }
    }

    /// Sends one operation, and waits for its answer.
    pub async fn perform(&mut self, action: Action, field: FieldId) -> Result<Answer, Failure> {
        self.id += 1;
        let mut request = Vec::with_capacity(128);
        rmp_serde::encode::write_named(&mut request, &Request::new(self.id, action, field, &self.names))?;
        self.socket.send(Message::Binary(request.into())).await?;
        loop {
            let message = self.receive().await?;
            if let Some(answer) = parse(&message, self.id, action)? {
                return Ok(answer);
            }
        }
    }

    async fn receive(&mut self) -> Result<Bytes, Failure> {
        loop {
            match self.socket.next().await.transpose()? {
                Some(Message::Binary(bytes)) => return Ok(bytes),
                Some(Message::Ping(_) | Message::Pong(_)) => {}
                other => return Err(format!("the gateway ended the WebSocket: {other:?}").into()),
            }
        }
    }
}

/// A `command` or a `field` message. Unlike [`ToGateway`], it is built without allocations.
#[derive(Debug, Serialize)]
struct Request<'a> {
    r#type: &'static str,
    id: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    number: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    floor: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    r#do: Option<&'static str>,
    x: u32,
    y: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    character: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    crop: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    read: Option<&'static str>,
}

impl<'a> Request<'a> {
    fn new(id: u32, action: Action, field: FieldId, names: &'a RuleNames) -> Self {
        let is_command = action != Action::Read;
        Self {
            r#type: if is_command { "command" } else { "field" },
            id,
            number: is_command.then_some(id),
            floor: is_command.then_some(id),
            r#do: action.verb().map(Verb::word),
            x: field.x(),
            y: field.y(),
            character: (action == Action::Claim).then_some(names.character.as_str()),
            crop: (action == Action::Plant).then_some(names.crop.as_str()),
            read: (!is_command).then_some("strong"),
        }
    }
}

/// The keys of a control message that matter here.
#[derive(Debug, Deserialize)]
struct Control<'a> {
    r#type: &'a str,
    id: Option<u32>,
    #[serde(borrow)]
    result: Option<Outcome<'a>>,
    problem: Option<serde_json::Value>,
}

#[derive(Debug, Deserialize)]
struct Outcome<'a> {
    outcome: &'a str,
    reason: Option<&'a str>,
}

/// The answer to the request `id`; `None` if the message is something else.
fn parse(message: &[u8], id: u32, action: Action) -> Result<Option<Answer>, Failure> {
    // An array holds frames, which are about views.
    if matches!(message.first(), Some(0x90..=0x9f | 0xdc | 0xdd)) {
        return Ok(None);
    }
    let control: Control<'_> = rmp_serde::from_slice(message)?;
    let success = action.verb().map_or("ok", Verb::done);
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
    use serde_json::{Value, json};

    /// What this message means to a player whose claim has the id 7.
    fn answer(message: &Value) -> Option<Answer> {
        parse(&rmp_serde::to_vec_named(message).unwrap(), 7, Action::Claim).unwrap()
    }

    #[test]
    fn only_the_verbs_own_outcome_is_a_success() {
        let with = |result: Value| answer(&json!({ "type": "answer", "id": 7, "number": 7, "result": result }));
        assert_eq!(with(json!({ "outcome": "claimed", "field": { "x": 1, "crop": null } })), Some(Ok(())));
        assert_eq!(with(json!({ "outcome": "rejected", "reason": "owned" })), Some(Err("rejected: owned".to_owned())));
        let problem = answer(&json!({ "type": "problem", "id": 7, "problem": { "status": 429 } }));
        assert_eq!(problem, Some(Err(r#"{"status":429}"#.to_owned())));
    }

    #[test]
    fn frames_and_other_answers_are_skipped() {
        assert_eq!(answer(&json!([[2, 1_000, []]])), None);
        assert_eq!(answer(&json!({ "type": "answer", "id": 6, "result": { "outcome": "claimed" } })), None);
    }

    #[test]
    fn a_request_has_only_the_keys_of_its_action() {
        let names = RuleNames { character: "mammoth".to_owned(), crop: "lichen".to_owned() };
        let field = FieldId::new(5, 6).unwrap();
        let sent = |action| serde_json::to_value(Request::new(7, action, field, &names)).unwrap();
        assert_eq!(
            sent(Action::Plant),
            json!({ "type": "command", "id": 7, "number": 7, "floor": 7, "do": "plant", "x": 5, "y": 6, "crop": "lichen" })
        );
        assert_eq!(sent(Action::Read), json!({ "type": "field", "id": 7, "x": 5, "y": 6, "read": "strong" }));
    }
}
