//! Validates and submits the commands of one WebSocket message, and passes their answers back to the session.

use super::connection::Connection;
use super::events::{Completion, Events, Promise};
use crate::cluster::{commands, idempotency};
use crate::player_meters::RequestKind;
use crate::protocol::messages::{Each, FromGateway, Outcome};
use crate::protocol::problem::Problem;
use crate::server::log_context::LogContext;
use crate::server::timing::{Label, Timing};
use crate::submission::guards::{self, Decided, Ruling};
use client::{Error, Given, Player, Submission};
use futures_util::FutureExt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use wire::{ClientId, RequestNo};
use world::{Command, FieldId, RuleBook, Verb};

/// Submits the command for every field. All are admitted, or none. `pause` is the time since the client's previous command.
pub fn submit(connection: &Arc<Connection>, each: &Each, pause: Duration, events: &mut Events) -> Result<(), Problem> {
    let &(ref player, client) = connection.require_player()?;
    let rules = connection.client.rules();
    let all = parse(each, &rules)?;
    connection.shared.limits.charge_commands(player.name(), all.len())?;
    connection.shared.request_numbers.record_numbers(player.name(), client, &all)?;
    events.check_room(all.len())?;

    let may_wait = pause >= Duration::from_millis(pacing::BATCH_AFTER_PAUSE_MS);
    let player = if may_wait { player.clone().batched() } else { player.clone() };
    let floor = RequestNo(each.floor);
    let batch =
        CommandBatch { connection: connection.clone(), rules, player, client, floor, is_single: all.len() == 1 };
    batch.submit(each.id, all, events);
    Ok(())
}

/// The command for each field, with its number.
fn parse(each: &Each, rules: &RuleBook) -> Result<Vec<(RequestNo, Command)>, Problem> {
    let Each { number, floor, .. } = *each;
    if number == 0 || floor == 0 || floor > number {
        return Err(Problem::bad_request(format!("number {number} and floor {floor}: 1 <= floor <= number")));
    }
    commands::check_field_count(each.fields.len())?;
    // Fields that shared the last number would get each other's answers.
    let Some(last) = number.checked_add(each.fields.len() as u64 - 1) else {
        return Err(Problem::bad_request(format!("number {number}: the last field's must be at most {}", u64::MAX)));
    };

    let verb: Verb = each.r#do.parse().map_err(Problem::bad_request)?;
    let numbered = |(number, &(x, y)): (u64, &(u32, u32))| {
        let field = FieldId::new(x, y).map_err(Problem::bad_request)?;
        Ok((RequestNo(number), commands::parse(verb, field, &each.words, rules)?))
    };
    let all = (number..=last).zip(&each.fields).map(numbered).collect::<Result<Vec<_>, Problem>>()?;
    if each.words.version.is_some() && verb.arguments().contains(&api_json::Arguments::VERSION) && all.len() > 1 {
        return Err(Problem::bad_request("`version` belongs to one field: send a `command` for each"));
    }
    Ok(all)
}

/// What all commands of a message have in common.
#[derive(Clone)]
struct CommandBatch {
    connection: Arc<Connection>,
    rules: Arc<RuleBook>,
    player: Player,
    /// The client that has numbered the commands, and its lowest number without an answer.
    client: ClientId,
    floor: RequestNo,
    is_single: bool,
}

impl CommandBatch {
    /// Submits the commands. The answers get consecutive ids, starting at `id`.
    fn submit(self, id: u32, all: Vec<(RequestNo, Command)>, events: &mut Events) {
        if let [(_, first), _, ..] = &all[..]
            && (first.verb() == Some(Verb::Buy) || self.is_batched(first))
        {
            let answers =
                all.iter().map(|_| Some(events.promise(self.connection.measure(RequestKind::Command)))).collect();
            tokio::spawn(LogContext::inherit(self.run_together(id, all, answers)));
            return;
        }
        for (nth, (number, command)) in (0..).zip(all) {
            let (batch, id) = (self.clone(), id.wrapping_add(nth));
            let measurement = self.connection.measure(RequestKind::Command);
            // A task of its own would be a large part of what a simple command costs the gateway.
            let is_plain = self.rules.mechanics.logic.guard(&command).is_none();
            match is_plain.then(|| self.player.try_submit(&self.submission(number, command.clone()))).flatten() {
                Some(started) => {
                    let started = started.map(|result| Decided { result, message: None });
                    events.add_request(measurement, async move {
                        batch.complete(id, number, &command, Timing::of(pin!(started)).await)
                    });
                }
                None => events.spawn(measurement, batch.run(id, number, command, None)),
            }
        }
    }

    fn submission(&self, number: RequestNo, command: Command) -> Submission {
        commands::submission(command, Some((number, Given { client: self.client, floor: self.floor })))
    }

    fn is_batched(&self, command: &Command) -> bool {
        self.rules.mechanics.logic.guard(command).is_some_and(|guard| guard.is_batched)
    }

    /// A batched guard is asked once. Purchases draw on one wallet, so they are submitted in the rounds that the SDK plans.
    async fn run_together(self, id: u32, all: Vec<(RequestNo, Command)>, mut answers: Vec<Option<Promise>>) {
        let batched: Vec<&Command> = all.iter().map(|(_, command)| command).filter(|it| self.is_batched(it)).collect();
        let game_server = &self.connection.shared.game_server;
        let rulings = guards::consult_all(game_server, &self.rules, self.player.name(), &batched).await;

        let (numbers, mut commands): (Vec<_>, Vec<_>) =
            all.into_iter().map(|(number, command)| (number, command.into())).unzip();
        for round in self.player.share_out(&mut commands).await {
            let run = |nth: usize| {
                let (id, answer) = (id.wrapping_add(u32::try_from(nth).unwrap_or(u32::MAX)), answers[nth].take()?);
                Some(
                    self.clone()
                        .run(id, numbers[nth], commands[nth].command().clone(), rulings.get(nth).cloned())
                        .map(|completion| answer.keep(completion)),
                )
            };
            round.into_iter().filter_map(run).collect::<JoinSet<()>>().join_all().await;
        }
    }

    /// Sends a command to the cluster.
    ///
    /// Below feature level 3 a purchase goes without its version. Gateways of earlier releases ignore that key too, so a page can always
    /// send it.
    async fn send(&self, number: RequestNo, command: &Command, ruling: Option<Ruling>) -> Decided {
        if let Some(ruling) = ruling {
            return ruling.submit(&self.player, self.submission(number, command.clone())).await;
        }

        let game_server = &self.connection.shared.game_server;
        let submit = |command| guards::submit(game_server, &self.rules, &self.player, self.submission(number, command));
        let unconditional = idempotency::unconditional(command);
        match submit(command.clone()).await {
            Decided { result: Err(Error::Invalid { .. }), .. } if unconditional != *command => {
                submit(unconditional).await
            }
            decided => decided,
        }
    }

    fn run(
        self,
        id: u32,
        number: RequestNo,
        command: Command,
        ruling: Option<Ruling>,
    ) -> impl Future<Output = Completion> {
        LogContext::nested(&format!("{}/{}", self.player.name(), number.0)).scope(async move {
            self.complete(id, number, &command, Timing::of(pin!(self.send(number, &command, ruling))).await)
        })
    }

    fn complete(
        &self,
        id: u32,
        number: RequestNo,
        command: &Command,
        (Decided { result: answer, message }, timing): (Decided, Timing),
    ) -> Completion {
        let label = Label {
            id: format_args!("{}/{}", self.player.name(), number.0),
            request: format_args!("ws {}", command.verb().map_or("", Verb::word)),
        };
        self.connection.shared.slow_log.record(label, &timing);

        let seen = commands::receipts(&answer).to_vec();
        let answered = |result| FromGateway::Answer { id, number: Some(number.0), result };
        let answer = match answer {
            result if idempotency::answers_other_command(command, &result) => {
                self.connection.shared.request_numbers.forget_number(self.player.name(), self.client, number);
                let problem = idempotency::number_reused(number).details();
                if self.is_single {
                    FromGateway::Problem { id: Some(id), problem }
                } else {
                    // A `problem` message would refer to all fields of the request.
                    answered(Outcome::Refused(api_json::Refusal::Invalid { message: problem.sentence() }))
                }
            }
            result => answered(match result.and_then(|reply| api_json::Done::new(&reply, &self.rules)) {
                Ok(done) => Outcome::Done(done),
                Err(error) => {
                    Outcome::Refused(api_json::Refusal::of(&error, &self.rules).explained(message.as_deref()))
                }
            }),
        };
        Completion { answer, seen }
    }
}
