//! Makes a player's call: gives [its protocol](gateway_proto::calls) the game server and the player's limits.

use crate::cluster::process::Process;
use crate::game_server::{Failure, Origin, RequestKind, Topic, shortened};
use crate::protocol::problem::{Kind, Problem};
use crate::submission::http_commands::HttpCommands;
use api_json::{JsonValue, escapes};
use client::{Client, Error, Reply};
use futures_util::future::BoxFuture;
use gateway_proto::calls::{self, Ended};
use gateway_proto::keys::for_key;
use serde::{Deserialize, Serialize};
use shares::payload_cost;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::CheerCounts;
use world::change::MAX_RESULT_BYTES;
use world::{CallAnswer, Change, Json, PlayerName, RuleBook};

/// A player's call.
pub struct Call<'a> {
    pub name: &'a str,
    pub player: PlayerName,
    pub arguments: JsonValue,
}

/// What the game server gets.
#[derive(Serialize)]
#[serde(tag = "type", rename = "call")]
struct Question<'a> {
    name: &'a str,
    player: PlayerName,
    arguments: &'a JsonValue,
    #[serde(flatten)]
    origin: Origin,
}

/// How a call has ended.
pub struct Called {
    pub result: Result<Reply, Error>,
    /// What the game server tells the player.
    pub message: Option<String>,
    /// The counter for which the change was rejected.
    pub counter: Option<String>,
}

/// The game server's answer to a call or a timer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answer {
    result: Option<JsonValue>,
    change: Option<api_json::Change>,
    refuse: Option<String>,
}

impl Answer {
    /// The answer for the log, and the text of a refusal.
    pub fn check(self, rules: &RuleBook) -> Result<(CallAnswer, Option<String>), String> {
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
pub async fn make(http_commands: &HttpCommands, call: &Call<'_>, key: Option<&str>) -> Result<Called, Problem> {
    let process = Process { cluster: &http_commands.cluster, client: http_commands.cluster.client()? };
    let (client, rules) = (&process.client, &process.client.rules());
    let fingerprint = format!("call {} {}", call.name, call.arguments.0.as_str());
    let key = key.map(|key| (key, fingerprint.as_bytes()));
    let given = key.map(|(key, fingerprint)| for_key(call.player, key, fingerprint).1);

    let caller = Caller { http_commands, client, rules, call, key, charged: AtomicUsize::new(1) };
    let retries_conflicts = rules.mechanics.logic.retries_conflicts;
    let call = calls::Call { name: call.name, player: call.player, given, retries_conflicts };
    let Ended { result, message, rejected } = calls::make(&process, &caller, call).await?;
    let reply = |(outcome, receipts)| Reply::new(outcome, receipts, CheerCounts::NONE);
    let result = result.map_err(Error::from).and_then(reply);
    let counter = match (&result, rejected) {
        (Err(error), Some(change)) => client.rejected_counter(call.player, &change, error).await,
        _ => None,
    };
    Ok(Called { result, message, counter })
}

struct Caller<'a> {
    http_commands: &'a HttpCommands,
    client: &'a Client,
    rules: &'a RuleBook,
    call: &'a Call<'a>,
    /// The `Idempotency-Key`, and the call's fingerprint.
    key: Option<(&'a str, &'a [u8])>,
    /// The commands that the call's results have cost the player so far.
    charged: AtomicUsize,
}

impl calls::Caller<Problem> for Caller<'_> {
    fn claim_key(&self) -> BoxFuture<'_, Result<(), Problem>> {
        Box::pin(async {
            let Some((key, fingerprint)) = self.key else { return Ok(()) };
            self.http_commands.idempotency_keys.claim(self.client, self.call.player, key, fingerprint).await
        })
    }

    fn ask(&self, id: u128) -> BoxFuture<'_, Result<calls::Answer, Problem>> {
        Box::pin(async move {
            let Call { name, player, ref arguments } = *self.call;
            let origin = Origin::new(&self.http_commands.cluster, self.client.time());
            let (topic, question) =
                (Topic { kind: RequestKind::Call, name, player }, Question { name, player, arguments, origin });
            Ok(self
                .http_commands
                .game_server
                .ask(topic, id, &question, |answer: Answer| answer.check(self.rules))
                .await?)
        })
    }

    /// Every replica keeps the result for ten minutes, so a large one counts against the player's rate like large arguments.
    fn charge_result(&self, result: &Json) -> Result<(), Problem> {
        let cost = payload_cost(result.bytes());
        match cost.saturating_sub(self.charged.fetch_max(cost, Ordering::Relaxed)) {
            0 => Ok(()),
            extra => self.http_commands.limits.charge_commands(self.call.player, extra),
        }
    }

    fn charge_attempt(&self) -> bool {
        self.http_commands.limits.rates.commands(self.call.player, 1).is_ok()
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
