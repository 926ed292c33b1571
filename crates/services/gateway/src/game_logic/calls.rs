//! Makes a player's call: asks the game server, and submits its answer as the player's numbered command.
//!
//! A retry asks the server again. The caller's shard remembers the first answer that it has logged, and returns that one's outcome.

use super::guards::Decided;
use crate::access::rate_limits::payload_cost;
use crate::cluster::{commands, idempotency};
use crate::game_server::{Failure, RequestKind, shortened};
use crate::protocol::problem::{Kind, Problem};
use crate::state::AppState;
use api_json::{JsonValue, escapes};
use client::Error;
use serde::{Deserialize, Serialize};
use world::change::MAX_RESULT_BYTES;
use world::{CallAnswer, Change, Command, PlayerName, RuleBook};

/// What the game server gets.
#[derive(Serialize)]
#[serde(tag = "type", rename = "call")]
pub struct Call<'a> {
    pub name: &'a str,
    pub player: PlayerName,
    pub arguments: JsonValue,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Answer {
    result: Option<JsonValue>,
    change: Option<api_json::Change>,
    refuse: Option<String>,
}

impl Answer {
    /// The answer for the log, and the text of a refusal.
    fn check(self, rules: &RuleBook) -> Result<(CallAnswer, Option<String>), String> {
        // Go writes the members that were not set: an empty text, and an empty change.
        let is_done = self.result.is_some() || self.change.is_some();
        let refusal = self.refuse.filter(|text| !text.is_empty() || !is_done);
        let mut change = Change::try_from(self.change.unwrap_or_default()).map_err(|error| error.to_string())?;
        if let Some(text) = refusal {
            if self.result.is_some() || change != Change::default() {
                return Err("`refuse` comes without `result` and `change`".to_owned());
            }
            return Ok((CallAnswer::Refused, Some(shortened(text))));
        }

        let mut result = self.result.map(|JsonValue(json)| json);
        if let Some(result) = &mut result {
            escapes::fit(result, MAX_RESULT_BYTES);
        }
        escapes::fit_documents(&mut change, rules);

        let answer = CallAnswer::Done(result, change);
        answer.check().map_err(|invalid| invalid.to_string())?;
        Ok((answer, None))
    }
}

/// Makes the call, which takes effect once for its `Idempotency-Key`.
pub async fn make(app: &AppState, call: &Call<'_>, key: Option<&str>) -> Result<Decided, Problem> {
    let (client, player) = (app.client()?, call.player);
    let fingerprint = format!("call {} {}", call.name, call.arguments.0.as_str());
    let numbered = key.map(|key| idempotency::for_key(player, key, fingerprint.as_bytes()));

    // The key is bound while the server thinks.
    let id = numbered.map_or_else(|| fastrand::u128(..), |(_, given)| given.client.0);
    let claim = async {
        let Some(key) = key else { return Ok(()) };
        app.idempotency_keys.claim(&client, player, key, fingerprint.as_bytes()).await
    };
    let check = |answer: Answer| answer.check(&client.rules());
    let (claimed, answered) = tokio::join!(claim, app.game_server.ask((RequestKind::Call, id), call, check));
    claimed?;

    // Every replica keeps the result for ten minutes, so a large one counts against the player's rate like large arguments.
    if let Ok((CallAnswer::Done(Some(result), _), _)) = &answered
        && let extra @ 1.. = payload_cost(result.bytes()) - 1
    {
        app.charge_commands(player, extra)?;
    }

    let player = client.player(player.as_str())?;
    let submit = |answer| player.submit(commands::submission(Command::Call(Box::new(answer)), numbered));
    match answered {
        Ok((answer, message)) => Ok(Decided { result: submit(answer).await, message }),
        Err(failure) if numbered.is_none() => Err(failure.into()),
        // An earlier attempt may have taken effect.
        Err(failure) => match submit(CallAnswer::Missing).await {
            Err(Error::Invalid { .. }) => Err(failure.into()),
            result => Ok(Decided { result, message: None }),
        },
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let kind = match failure {
            Failure::NotConfigured => Kind::NoGameServer,
            Failure::NotFound => Kind::NoSuchCall,
            Failure::Silent(_) => Kind::ServerSilent,
            Failure::BadAnswer(_) => Kind::BadAnswer,
        };
        Self::new(kind, failure)
    }
}
