//! Submits the commands of one WebSocket message, and passes their answers back to the session.

use super::events::{Completion, Events};
use crate::cluster::idempotency;
use crate::protocol::messages::{FromGateway, Outcome};
use crate::state::AppState;
use client::{Answered, Detailed, Error, Given, Player};
use futures_util::FutureExt;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use wire::{ClientId, RequestNo};
use world::{Command, Purchase, Ruleset, Verb};

/// What all commands of a message have in common.
#[derive(Clone)]
pub struct CommandBatch {
    pub app: Arc<AppState>,
    pub rules: Arc<Ruleset>,
    pub player: Player,
    /// The client that has numbered the commands, and its lowest number without an answer.
    pub client: ClientId,
    pub floor: RequestNo,
    pub is_single: bool,
    /// Set if that command buys a field at a given version.
    pub purchase: Option<Purchase>,
}

impl CommandBatch {
    /// Submits the commands. The answers get consecutive ids, starting at `id`.
    pub fn submit(self, id: u32, all: Vec<(RequestNo, Command)>, events: &mut Events) {
        if all.len() > 1 && all.iter().all(|(_, command)| command.verb() == Some(Verb::Buy)) {
            let answers = all.iter().map(|_| Some(events.promise())).collect();
            tokio::spawn(self.run_purchases(id, all, answers));
            return;
        }
        for (nth, (number, command)) in (0..).zip(all) {
            let (batch, id) = (self.clone(), id.wrapping_add(nth));
            // A task of its own would be a large part of what a simple command costs the gateway.
            match self.player.try_start(command, Some(self.numbered(number))) {
                Some(started) => {
                    events.add_request(started.map(move |answer| batch.complete(id, number, &command, answer)));
                }
                None => events.spawn(batch.run(id, number, command)),
            }
        }
    }

    fn numbered(&self, number: RequestNo) -> (RequestNo, Given) {
        (number, Given { client: self.client, floor: self.floor })
    }

    /// Purchases draw on one wallet, so they are submitted in the rounds that the SDK plans.
    async fn run_purchases(
        self,
        id: u32,
        all: Vec<(RequestNo, Command)>,
        mut answers: Vec<Option<oneshot::Sender<Completion>>>,
    ) {
        let (numbers, mut commands): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        for round in self.player.share_out(&mut commands).await {
            let purchase = |nth: usize| {
                let (id, answer) = (id.wrapping_add(u32::try_from(nth).unwrap_or(u32::MAX)), answers[nth].take()?);
                // If the client has disconnected, it will retry.
                Some(self.clone().run(id, numbers[nth], commands[nth]).map(|completion| _ = answer.send(completion)))
            };
            round.into_iter().filter_map(purchase).collect::<JoinSet<()>>().join_all().await;
        }
    }

    /// Sends a command to the cluster.
    ///
    /// Below feature level 3 a purchase goes without its version. Gateways of earlier releases ignore that key too, so a page can always
    /// send it.
    async fn send(&self, number: RequestNo, command: Command) -> Detailed<Answered> {
        let numbered = Some(self.numbered(number));
        if let Some(purchase) = self.purchase {
            let bought = self.player.answer_purchase_detailed(purchase, numbered).await;
            if !matches!(bought.result, Err(Error::Invalid { .. })) {
                return bought;
            }
        }
        self.player.answer_detailed(command, numbered).await
    }

    async fn run(self, id: u32, number: RequestNo, command: Command) -> Completion {
        self.complete(id, number, &command, self.send(number, command).await)
    }

    fn complete(&self, id: u32, number: RequestNo, command: &Command, answer: Detailed<Answered>) -> Completion {
        let Detailed { value: given, cheers, .. } = answer;
        let answered = |result| FromGateway::Answer { id, number: Some(number.0), result };
        let answer = match given.result {
            result if idempotency::answers_other_command(command, &result) => {
                self.app.request_numbers.forget_number(self.client, number);
                let problem = idempotency::number_reused(number).details();
                if self.is_single {
                    FromGateway::Problem { id: Some(id), problem }
                } else {
                    // A `problem` message would refer to all fields of the request.
                    answered(Outcome::Refused(api_json::Refusal::Invalid { message: problem.sentence() }))
                }
            }
            Ok(done) => answered(Outcome::Done(api_json::Done::new(&done, &cheers, &self.rules))),
            Err(error) => answered(Outcome::Refused(api_json::Refusal::of_command(&error, self.purchase, &self.rules))),
        };
        Completion { answer, seen: given.receipts }
    }
}
