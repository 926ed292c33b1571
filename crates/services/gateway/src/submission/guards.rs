//! Submits players' commands, each with the game server's verdict if its verb has a guard.
//!
//! A refused command is submitted too. Only its shard knows whether it is the retry of a command that has taken effect.
//!
//! Only a gateway's token may send a verdict, and the shard rejects a guarded verb without one. So neither a QUIC client nor a gateway with
//! old rules gets around a guard.

use crate::game_server::{GameServer, RequestKind, Topic, parse, shortened};
use client::{Error, Player, Reply, Submission};
use futures_util::future::{FutureExt, join_all};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use world::rules::logic::{Guard, Verdict};
use world::{Bargain, Command, FieldId, PlayerName, Rejection, RuleBook, Trade, TradeId};

/// A command's result, and what the game server tells the player.
#[derive(Debug)]
pub struct Decided {
    pub result: Result<Reply, Error>,
    pub message: Option<String>,
}

/// What the game server gets.
#[derive(Serialize)]
#[serde(tag = "type", rename = "guard")]
struct Question {
    verb: &'static str,
    player: PlayerName,
    field: Option<[u32; 2]>,
    arguments: Arguments,
    #[serde(skip_serializing_if = "Option::is_none")]
    trade: Option<api_json::Trade>,
    acquires: Vec<Acquisition>,
}

/// A command's arguments, as the player has named them.
#[derive(Serialize)]
#[serde(untagged)]
enum Arguments {
    /// The names and numbers of a built-in verb.
    Verb(Value),
    /// A line must not become a [`Value`], which would sort its keys and round its numbers.
    Post { channel: api_json::Channel, value: api_json::JsonValue },
}

/// What it gets for a guard with `batch = true`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "guards")]
struct Questions<'a> {
    commands: &'a [Question],
}

/// A field that would get a new owner.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Acquisition {
    x: u32,
    y: u32,
    player: PlayerName,
}

#[derive(Deserialize)]
struct Answer {
    #[serde(default)]
    allow: Option<bool>,
    refuse: Option<String>,
}

#[derive(Deserialize)]
struct Answers {
    verdicts: Vec<Box<RawValue>>,
}

/// What the gateway has found out about a command.
#[derive(Clone, Debug, Default)]
pub struct Ruling {
    verdict: Option<Verdict>,
    message: Option<String>,
    /// The command accepts this offer, which the player does not have. So there was nothing to ask about.
    unknown_trade: Option<TradeId>,
}

/// Submits a command.
pub fn submit(
    server: &GameServer,
    rules: &RuleBook,
    player: &Player,
    submission: Submission,
) -> impl Future<Output = Decided> {
    if rules.mechanics.logic.guard(submission.command()).is_none()
        && let Some(started) = player.try_submit(&submission)
    {
        return started.map(|result| Decided { result, message: None }).left_future();
    }

    // Boxed, so that a simple command does not pay for this future.
    Box::pin(submit_in_steps(server, rules, player, submission)).right_future()
}

async fn submit_in_steps(server: &GameServer, rules: &RuleBook, player: &Player, submission: Submission) -> Decided {
    if rules.mechanics.logic.guard(submission.command()).is_none() {
        return Decided { result: player.submit(submission).await, message: None };
    }

    match Box::pin(consult(server, rules, player, submission.command())).await {
        Ok(ruling) => ruling.submit(player, submission).await,
        Err(error) => Decided { result: Err(error), message: None },
    }
}

/// Submits independent commands of one verb concurrently, and returns the results in their order.
pub async fn submit_all(server: &GameServer, rules: &RuleBook, player: &Player, all: Vec<Submission>) -> Vec<Decided> {
    let commands: Vec<&Command> = all.iter().map(Submission::command).collect();
    let rulings = consult_all(server, rules, player.name(), &commands).await;

    let ruled: Vec<_> = all.into_iter().zip(&rulings).map(|(it, ruling)| it.with_verdict(ruling.verdict)).collect();
    let results = player.submit_all(ruled).await;
    rulings.into_iter().zip(results).map(|(ruling, result)| ruling.explain(result)).collect()
}

/// The rulings on commands of one verb about fields, in their order.
pub async fn consult_all(
    server: &GameServer,
    rules: &RuleBook,
    player: PlayerName,
    commands: &[&Command],
) -> Vec<Ruling> {
    let Some(guard) = commands.first().and_then(|first| rules.mechanics.logic.guard(first)) else {
        return vec![Ruling::default(); commands.len()];
    };
    let questions: Vec<Question> = commands.iter().map(|command| Question::new(player, command, None, rules)).collect();
    ask(server, guard, player, &questions).await
}

async fn consult(server: &GameServer, rules: &RuleBook, player: &Player, command: &Command) -> Result<Ruling, Error> {
    let Some(guard) = rules.mechanics.logic.guard(command) else { return Ok(Ruling::default()) };

    // An offer never changes, so the verdict on what is read here holds for what is accepted.
    let mut trade = None;
    if let Command::Trade(bargain) = command
        && let Bargain::Accept(id) = **bargain
    {
        trade = player.strong_trades().await?.into_iter().find(|trade| trade.offer.id == id);
        if trade.is_none() {
            return Ok(Ruling { unknown_trade: Some(id), ..Ruling::default() });
        }
    }

    let question = Question::new(player.name(), command, trade.as_ref(), rules);
    Ok(ask(server, guard, player.name(), &[question]).await.pop().unwrap_or_default())
}

/// Returns one ruling for each question.
async fn ask(server: &GameServer, guard: &Guard, player: PlayerName, questions: &[Question]) -> Vec<Ruling> {
    let id = || fastrand::u128(..);
    let topic = Topic { kind: RequestKind::Guard, name: &guard.verb, player };
    if !guard.is_batched {
        let asked: Vec<_> = questions.iter().map(|question| server.ask(topic, id(), question, Answer::check)).collect();
        return join_all(asked).await.into_iter().map(|answer| answer.unwrap_or_else(|_| Ruling::silent())).collect();
    }

    let check = |Answers { verdicts }| {
        if verdicts.len() != questions.len() {
            return Err(format!("it has {} `verdicts` for {} `commands`", verdicts.len(), questions.len()));
        }
        // One malformed verdict must not turn the refusals beside it into silence, which may pass.
        Ok(verdicts
            .iter()
            .map(|verdict| parse(verdict.get().as_bytes()).and_then(Answer::check).unwrap_or_else(|_| Ruling::silent()))
            .collect())
    };
    let answer = server.ask(topic, id(), &Questions { commands: questions }, check).await;
    answer.unwrap_or_else(|_| vec![Ruling::silent(); questions.len()])
}

impl Question {
    /// `trade` is the offer that the command accepts.
    fn new(player: PlayerName, command: &Command, trade: Option<&Trade>, rules: &RuleBook) -> Self {
        Self {
            verb: command.word(),
            player,
            field: command.field().map(|field| [field.x(), field.y()]),
            arguments: arguments(command, rules),
            trade: trade.map(api_json::Trade::from),
            acquires: acquisitions(player, command, trade, rules),
        }
    }
}

impl Answer {
    fn check(self) -> Result<Ruling, String> {
        // Go writes an empty text for one that was not set.
        let refusal = self.refuse.filter(|text| !text.is_empty() || self.allow.is_none());
        let verdict = match (self.allow, &refusal) {
            (Some(false), _) | (_, Some(_)) => Verdict::Refused,
            (Some(true), None) => Verdict::Allowed,
            (None, None) => return Err("a guard's answer has `allow` or `refuse`".to_owned()),
        };
        Ok(Ruling { verdict: Some(verdict), message: refusal.map(shortened), unknown_trade: None })
    }
}

impl Ruling {
    fn silent() -> Self {
        Self { verdict: Some(Verdict::Silent), ..Self::default() }
    }

    /// Submits the command that this is the ruling on.
    pub async fn submit(self, player: &Player, submission: Submission) -> Decided {
        let result = player.submit(submission.with_verdict(self.verdict)).await;
        self.explain(result)
    }

    fn explain(self, mut result: Result<Reply, Error>) -> Decided {
        if let (Err(Error::Rejected(why @ Rejection::NoVerdict, _)), Some(trade)) = (&mut result, self.unknown_trade) {
            *why = Rejection::NoSuchTrade { trade };
        }
        Decided { result, message: self.message }
    }
}

fn arguments(command: &Command, rules: &RuleBook) -> Arguments {
    Arguments::Verb(match *command {
        Command::Claim { character, .. } => json!({ "character": api_json::character_name(rules, character) }),
        Command::Plant { crop, .. } => json!({ "crop": api_json::crop_name(rules, crop) }),
        Command::Build { building, .. } => json!({ "building": api_json::building_name(rules, building) }),
        Command::Offer { price, .. } => json!({ "price": price }),
        Command::Buy { at_most, .. } => json!({ "at_most": at_most }),
        Command::Trade(ref bargain) => match &**bargain {
            Bargain::Offer { with, gives, wants, .. } => {
                json!({ "with": with, "give": api_json::Goods::from(gives), "want": api_json::Goods::from(wants) })
            }
            _ => json!({}),
        },
        Command::Post(ref post) => {
            return Arguments::Post { channel: (&post.channel).into(), value: api_json::JsonValue(post.value.clone()) };
        }
        _ => json!({}),
    })
}

/// Every field that the command would give to somebody. `trade` is the offer that it accepts.
fn acquisitions(player: PlayerName, command: &Command, trade: Option<&Trade>, rules: &RuleBook) -> Vec<Acquisition> {
    let to = |player| move |field: &FieldId| Acquisition { x: field.x(), y: field.y(), player };
    if let Some(Trade { offer, .. }) = trade {
        let given = offer.gives.fields.iter().map(to(offer.with));
        return given.chain(offer.wants.fields.iter().map(to(offer.id.by))).collect();
    }

    match command {
        Command::Claim { field, .. } | Command::Buy { field, .. } => vec![to(player)(field)],
        // A camp is founded on free land.
        Command::Build { field, building, .. } if rules.mechanics.camp(*building).is_some() => vec![to(player)(field)],
        _ => Vec::new(),
    }
}
