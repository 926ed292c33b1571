//! Makes a player's call: asks the game server, and submits its answer as the player's numbered command.
//!
//! A retry asks the server again. The caller's shard remembers the first answer that it has logged, and returns that one's outcome.
//!
//! After a conflict, a world may have the gateway ask again. Attempt n is request n of the key's client, and begins only when the log has
//! [`Rejection::Retry`] for the one before. Every repeat of the call walks the same chain, so at most its last link takes effect.

use super::guards::Decided;
use crate::cluster::{commands, idempotency};
use crate::game_server::{Failure, RequestKind, shortened};
use crate::protocol::problem::{Kind, Problem};
use crate::submission::http_commands::HttpCommands;
use api_json::{JsonValue, escapes};
use client::{Error, Given, Player, Reply};
use serde::{Deserialize, Serialize};
use shares::payload_cost;
use std::time::{Duration, Instant};
use wire::RequestNo;
use world::change::MAX_RESULT_BYTES;
use world::{CallAnswer, Change, Command, FeatureLevel, PlayerName, Rejection, RuleBook};

/// These attempts are made whatever they take. Each further one counts against the player's rate.
const FREE_ATTEMPTS: u32 = 9;
const MAX_ATTEMPTS: u32 = 64;
/// After this time, the next attempt is the last one. The response is due after 15 s.
const RETRY_TIME: Duration = Duration::from_secs(8);
/// The pause is random, and at most this many times as long as the attempt. So about as many rivals get through one after the other.
const MAX_PAUSE_FACTOR: u32 = 8;
const MAX_PAUSE: Duration = Duration::from_millis(500);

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
pub async fn make(http_commands: &HttpCommands, call: &Call<'_>, key: Option<&str>) -> Result<Decided, Problem> {
    let client = http_commands.cluster.client()?;
    let fingerprint = format!("call {} {}", call.name, call.arguments.0.as_str());
    let given = key.map(|key| idempotency::for_key(call.player, key, fingerprint.as_bytes()).1);
    let mut attempt = Attempt {
        http_commands,
        call,
        rules: &client.rules(),
        player: client.player(call.player.as_str())?,
        given,
        number: 1,
        call_began: Instant::now(),
    };

    // The key is bound while the server thinks.
    let claim = async {
        let Some(key) = key else { return Ok(()) };
        http_commands.idempotency_keys.claim(&client, call.player, key, fingerprint.as_bytes()).await
    };
    let (claimed, mut answered) = tokio::join!(claim, attempt.ask());
    claimed?;

    let mut began = attempt.call_began;
    let mut charged = 1;
    loop {
        let (answer, message) = match answered {
            Ok(answered) => answered,
            // An earlier request with the key may have taken effect.
            Err(failure) => return attempt.recall().await.ok_or_else(|| failure.into()),
        };
        // Every replica keeps the result for ten minutes, so a large one counts against the player's rate like large arguments.
        if let Some((Some(result), _)) = answer.content()
            && let extra @ 1.. = payload_cost(result.bytes()).saturating_sub(charged)
        {
            http_commands.limits.charge_commands(call.player, extra)?;
            charged += extra;
        }
        let result = attempt.submit(answer).await;
        if !matches!(result, Err(Error::Rejected(Rejection::Retry, _))) {
            return Ok(Decided { result, message });
        }

        attempt.number += 1;
        if let Some(decided) = attempt.recall().await {
            return Ok(decided);
        }
        let longest = MAX_PAUSE.min(began.elapsed() * attempt.number.min(MAX_PAUSE_FACTOR));
        tokio::time::sleep(longest.mul_f32(fastrand::f32())).await;
        began = Instant::now();
        answered = attempt.ask().await;
    }
}

/// One link of a call's chain.
struct Attempt<'a> {
    http_commands: &'a HttpCommands,
    call: &'a Call<'a>,
    rules: &'a RuleBook,
    player: Player,
    /// The client of the call's key, if it has one.
    given: Option<Given>,
    number: u32,
    call_began: Instant,
}

impl Attempt<'_> {
    async fn ask(&self) -> Result<(CallAnswer, Option<String>), Failure> {
        let id = self
            .given
            .map_or_else(|| fastrand::u128(..), |given| given.client.0.wrapping_add((self.number - 1).into()));
        let check = |answer: Answer| answer.check(self.rules);
        self.http_commands.game_server.ask(RequestKind::Call, self.call.player, id, self.call, check).await
    }

    async fn submit(&self, mut answer: CallAnswer) -> Result<Reply, Error> {
        // A call that changes nothing has no events to name it.
        if let CallAnswer::Done(_, change) = &mut answer
            && *change != Change::default()
            && self.http_commands.cluster.level() >= FeatureLevel::SIXTH
        {
            change.call = Some(self.call.name.into());
        }

        let answer = match answer {
            CallAnswer::Done(result, change) if self.may_retry() => CallAnswer::Attempt(result, change),
            last => last,
        };
        let numbered = self.given.map(|given| (RequestNo(self.number.into()), given));
        self.player.submit(commands::submission(Command::Call(Box::new(answer)), numbered)).await
    }

    fn may_retry(&self) -> bool {
        let is_affordable = || {
            self.call_began.elapsed() < RETRY_TIME
                && self.http_commands.limits.rates.commands(self.call.player, 1).is_ok()
        };
        self.rules.mechanics.logic.retries_conflicts
            && self.number < MAX_ATTEMPTS
            && (self.number < FREE_ATTEMPTS || is_affordable())
    }

    /// Skips the attempts that the log has already. Returns the call's outcome, if one of them was the last.
    async fn recall(&mut self) -> Option<Decided> {
        self.given?;
        loop {
            match self.submit(CallAnswer::Missing).await {
                Err(Error::Rejected(Rejection::Retry, _)) => self.number += 1,
                Err(Error::Invalid { .. }) => return None,
                result => return Some(Decided { result, message: None }),
            }
        }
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
