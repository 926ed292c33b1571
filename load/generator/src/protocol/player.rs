//! A player as a gateway knows it. The crowd, the scripted players and the benchmarks all make their requests here.

use super::http::Request;
use super::socket::Message;
use serde::Deserialize;
use serde_json::Value;
use std::hash::{BuildHasher, RandomState};
use world::{FieldId, PlayerName, Rect, Verb};

/// A command about a field, in the gateway's terms.
#[derive(Clone, Copy, Debug)]
pub struct FieldCommand<'a> {
    pub verb: Verb,
    pub field: FieldId,
    pub arguments: &'a Value,
}

/// What a page asks for in its `hello`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Hello {
    pub follows: &'static [&'static str],
    /// A page that resumes also waits in the gateway's queue.
    pub resumes: bool,
    pub quiet: bool,
    pub screen: bool,
}

/// The cluster recognizes a repeated command by its client and number, over any connection. So it takes effect once.
#[derive(Clone, Debug)]
pub struct Player {
    /// `None` until the player has registered.
    token: Option<String>,
    client: u64,
    number: u64,
}

impl Player {
    /// A new client.
    pub fn new(token: Option<String>) -> Self {
        // The system's randomness keys the hash.
        Self { token, client: RandomState::new().hash_one(()), number: 0 }
    }

    pub fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    pub fn set_token(&mut self, token: Option<String>) {
        self.token = token;
    }

    /// Begins the next command. Until then, each request is a retry of the present one.
    pub fn advance(&mut self) {
        self.number += 1;
    }

    pub fn hello(&self, Hello { follows, resumes, quiet, screen }: Hello) -> Message<'static> {
        let client = format!("load-{:016x}", self.client);
        Message::Hello {
            protocol: 1,
            client,
            token: self.token.clone(),
            follows,
            resumes,
            waits: resumes,
            quiet,
            screen,
        }
    }

    pub fn message<'a>(&self, id: u32, FieldCommand { verb, field, arguments }: FieldCommand<'a>) -> Message<'a> {
        let number = self.number;
        Message::Command { id, number, floor: number, r#do: verb.word(), x: field.x(), y: field.y(), arguments }
    }

    pub fn request(&self, FieldCommand { verb, field, arguments }: FieldCommand<'_>) -> Request<'_> {
        self.post(format!("/v1/fields/{}/{}/{verb}", field.x(), field.y()), arguments)
    }

    /// The present command, at any path.
    pub fn post(&self, path: String, body: &Value) -> Request<'_> {
        let key = format!("{:016x}{:016x}", self.client, self.number);
        Request { key: Some(key.into()), body: Some(body.to_string().into()), ..self.get(path) }
    }

    pub fn get(&self, path: String) -> Request<'_> {
        Request { token: self.token().unwrap_or_default(), ..Request::get(path) }
    }

    pub fn read_field(&self, field: FieldId, level: &str) -> Request<'_> {
        self.get(format!("/v1/fields/{}/{}?read={level}", field.x(), field.y()))
    }

    pub fn read_view(&self, rect: Rect, level: &str) -> Request<'_> {
        let corner = rect.corner();
        self.get(format!("/v1/view?x={}&y={}&w={}&h={}&read={level}", corner.x(), corner.y(), rect.w(), rect.h()))
    }
}

/// The keys that the results of all commands share.
#[derive(Debug, Deserialize)]
pub struct Answer {
    pub outcome: String,
    pub reason: Option<String>,
    pub retry_after_ms: Option<u64>,
    /// What a harvest has yielded.
    pub acorns: Option<u64>,
    /// The cursor after a page of events.
    pub next: Option<String>,
}

/// The token in the answer to a registration.
pub fn token_in(body: &[u8]) -> Option<String> {
    credentials_in(body).map(|(_, token)| token)
}

/// The same with the player's name, which may have got a tag.
pub fn credentials_in(body: &[u8]) -> Option<(PlayerName, String)> {
    #[derive(Deserialize)]
    struct Named {
        name: PlayerName,
    }
    #[derive(Deserialize)]
    struct Registered {
        player: Named,
        token: String,
    }

    serde_json::from_slice(body).ok().map(|Registered { player, token }| (player.name, token))
}

#[test]
fn a_command_has_its_number_and_only_its_own_arguments() {
    use serde_json::json;

    let command =
        FieldCommand { verb: Verb::Plant, field: FieldId::new(5, 6).unwrap(), arguments: &json!({ "crop": "lichen" }) };
    let mut player = Player::new(None);
    player.advance();
    assert_eq!(
        json!(player.message(7, command)),
        json!({ "type": "command", "id": 7, "number": 1, "floor": 1, "do": "plant", "x": 5, "y": 6, "crop": "lichen" })
    );
}
