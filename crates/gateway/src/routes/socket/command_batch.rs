//! Submits the commands of one WebSocket message, and passes their answers back to the session.

use crate::cluster::{commands, idempotency};
use crate::protocol::messages::{FromGateway, Outcome};
use crate::state::AppState;
use client::{Answered, Client, Detailed, Error, Given};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use wire::{ClientId, Receipt, RequestNo};
use world::{Command, PlayerName, Purchase, RuleBook, Verb};

/// The result of a command or read that ran in its own task.
pub struct Completion {
    pub answer: FromGateway,
    /// The client's view must not fall behind these receipts.
    pub seen: Vec<Receipt>,
}

/// What all commands of a message have in common.
#[derive(Clone)]
pub struct CommandBatch {
    pub app: Arc<AppState>,
    pub sdk: Client,
    pub rules: Arc<RuleBook>,
    pub player: PlayerName,
    /// The client that has numbered the commands, and its lowest number without an answer.
    pub client: ClientId,
    pub floor: RequestNo,
    pub is_single: bool,
    /// Set if that command buys a field at a given version.
    pub purchase: Option<Purchase>,
    pub answers: mpsc::Sender<Completion>,
}

impl CommandBatch {
    /// Submits each command in its own task. The answers get consecutive ids, starting at `id`.
    pub fn spawn(self, id: u32, all: Vec<(RequestNo, Command)>) {
        if all.len() > 1 && all.iter().all(|(_, command)| command.verb() == Some(Verb::Buy)) {
            tokio::spawn(self.run_purchases(id, all));
            return;
        }
        for (nth, (number, command)) in (0..).zip(all) {
            tokio::spawn(self.clone().run(id.wrapping_add(nth), number, command));
        }
    }

    /// Purchases draw on one wallet, so they are submitted in the rounds that the SDK plans.
    async fn run_purchases(self, id: u32, all: Vec<(RequestNo, Command)>) {
        let (numbers, mut commands): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        let rounds = match self.sdk.player(self.player.as_str()) {
            Ok(player) => player.share_out(&mut commands).await,
            Err(_) => [(0..commands.len()).collect(), Vec::new()],
        };
        for round in rounds {
            let purchase = |nth: usize| {
                let id = id.wrapping_add(u32::try_from(nth).unwrap_or(u32::MAX));
                self.clone().run(id, numbers[nth], commands[nth])
            };
            round.into_iter().map(purchase).collect::<JoinSet<()>>().join_all().await;
        }
    }

    /// Sends a command to the cluster.
    ///
    /// Below feature level 3 a purchase goes without its version. Gateways of earlier releases ignore that key too, so a page can always
    /// send it.
    async fn send(&self, number: RequestNo, command: Command) -> Detailed<Answered> {
        let numbered = Some((number, Given { client: self.client, floor: self.floor }));
        if let Some(purchase) = self.purchase {
            let bought = commands::buy(&self.sdk, self.player, purchase, numbered).await;
            if !matches!(bought.result, Err(Error::Invalid { .. })) {
                return bought;
            }
        }
        commands::submit(&self.sdk, self.player, command, numbered).await
    }

    async fn run(self, id: u32, number: RequestNo, command: Command) {
        let Detailed { value: given, cheers, .. } = self.send(number, command).await;
        let answered = |result| FromGateway::Answer { id, number: Some(number.0), result };
        let answer = match given.result {
            result if idempotency::answers_other_command(&command, &result) => {
                self.app.request_numbers.forget_number(self.client, number);
                let problem = idempotency::number_reused(number).details();
                if self.is_single {
                    FromGateway::Problem { id: Some(id), problem }
                } else {
                    // A `problem` message would refer to all fields of the request.
                    answered(Outcome::Refused(json::Refusal::Invalid { message: problem.sentence() }))
                }
            }
            Ok(done) => answered(Outcome::Done(json::Done::new(&done, &cheers, &self.rules))),
            Err(error) => answered(Outcome::Refused(json::Refusal::of_command(&error, self.purchase, &self.rules))),
        };
        // If the client has disconnected, it will retry.
        let _ = self.answers.send(Completion { answer, seen: given.receipts }).await;
    }
}
