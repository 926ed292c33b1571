//! Submits a player's commands.

use super::{Player, mismatched_answer};
use crate::client::ReadOptions;
use crate::driver::{self, Operation};
use crate::error::Error;
use client_proto::{Given, Read, Success};
use futures_util::future::{FutureExt, join_all};
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;
use tokio::time::timeout;
use wire::{CheerCounts, Envelope, Level, Receipt, RequestNo};
use world::rules::logic::Verdict;
use world::{Bargain, Command, Deed, FieldView, Outcome, Trade};

/// How long the reply to a paid command waits for its cheers. Counts are lower bounds, so it may go without them.
const CHEERS_TIMEOUT: Duration = Duration::from_millis(100);

/// A command with options. A plain [`Command`] or [`Bargain`] converts into one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Submission {
    command: Command,
    given: Option<(RequestNo, Given)>,
    verdict: Option<Verdict>,
    registers: bool,
    reads_cheers: bool,
}

impl From<Command> for Submission {
    fn from(command: Command) -> Self {
        Self {
            registers: !matches!(command, Command::Register),
            command,
            given: None,
            verdict: None,
            reads_cheers: false,
        }
    }
}

impl From<Bargain> for Submission {
    fn from(bargain: Bargain) -> Self {
        Command::from(bargain).into()
    }
}

impl Submission {
    /// The command.
    pub fn command(&self) -> &Command {
        &self.command
    }

    /// Saves the request that registers the player, if the caller knows that the player is in the world.
    pub fn without_registration(self) -> Self {
        Self { registers: false, ..self }
    }

    /// Sends the command under the number that another client has given it. A repeat, through any client, gets the first answer again.
    pub fn numbered(self, given: impl Into<Option<(RequestNo, Given)>>) -> Self {
        Self { given: given.into(), ..self }
    }

    /// For a gateway: adds the game server's verdict.
    #[doc(hidden)]
    pub fn with_verdict(self, verdict: Option<Verdict>) -> Self {
        Self { verdict, ..self }
    }

    /// Fills [`Reply::cheers`] for a paid command too. That takes a further read, because the wallet's shard answers such a command.
    pub fn with_cheers(self) -> Self {
        Self { reads_cheers: true, ..self }
    }
}

/// The reply to a command that has taken effect: it is durable on a majority, and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reply {
    /// What the command has done. A rejection is an [`Error::Rejected`] instead.
    pub outcome: Outcome,
    /// The receipt of the shard that decided.
    pub receipt: Receipt,
    /// The receipts of all shards that took part.
    pub receipts: Vec<Receipt>,
    /// The cheers of the field.
    pub cheers: CheerCounts,
}

impl Reply {
    /// The reply with this outcome and these receipts, or the rejection.
    #[doc(hidden)]
    pub fn new(outcome: Outcome, receipts: Vec<Receipt>, cheers: CheerCounts) -> Result<Self, Error> {
        match (outcome, receipts.last().copied()) {
            (Outcome::Rejected(rejection), _) => Err(Error::Rejected(rejection, receipts)),
            (Outcome::UnderWay(_) | Outcome::Agreed, _) | (_, None) => Err(mismatched_answer()),
            (outcome, Some(receipt)) => Ok(Self { outcome, receipt, receipts, cheers }),
        }
    }

    fn of((result, details): driver::Outcome) -> Result<Self, Error> {
        match result? {
            Success::Command { outcome, receipt } => Self::new(outcome, vec![receipt], details.cheers),
            Success::Settled { outcome, receipts } => Self::new(outcome, receipts, details.cheers),
            _ => Err(mismatched_answer()),
        }
    }

    /// What a command about a field has done; [`Error::Invalid`] after any other command.
    pub fn deed(&self) -> Result<Deed, Error> {
        if let Outcome::Done { deed, .. } = self.outcome { Ok(deed) } else { Err(not_about("field")) }
    }

    /// The field after a command about it; [`Error::Invalid`] after any other command.
    pub fn field(&self) -> Result<&FieldView, Error> {
        if let Outcome::Done { field, .. } = &self.outcome { Ok(field) } else { Err(not_about("field")) }
    }

    /// The trade after a command about it; [`Error::Invalid`] after any other command.
    pub fn trade(&self) -> Result<&Trade, Error> {
        if let Outcome::Trade(trade) = &self.outcome { Ok(trade) } else { Err(not_about("trade")) }
    }
}

fn not_about(what: &str) -> Error {
    Error::Invalid { reason: format!("this is not the reply to a command about a {what}") }
}

impl Player {
    /// Gives a command. It takes effect at most once, however often it has to be sent, and dropping the future does not take it back.
    ///
    /// A player's first command through this client also registers the player. Otherwise, the land would fall to whoever registers that
    /// name first.
    pub async fn submit(&self, submission: impl Into<Submission>) -> Result<Reply, Error> {
        let submission = submission.into();
        self.registering(std::slice::from_ref(&submission), pin!(self.send(&submission))).await
    }

    /// [Submits](Player::submit) independent commands concurrently, and returns the results in their order.
    pub async fn submit_all(&self, all: impl IntoIterator<Item = impl Into<Submission>>) -> Vec<Result<Reply, Error>> {
        let mut all: Vec<Submission> = all.into_iter().map(Into::into).collect();
        let rounds = self.share_out(&mut all).await;
        self.registering(&all, pin!(self.send_rounds(&all, rounds))).await
    }

    /// Sends a command at once, so that it proceeds whether or not the future is polled.
    ///
    /// Returns `None`, and sends nothing, if the client's queue is full or the submission may need a second request.
    #[doc(hidden)]
    pub fn try_submit(&self, submission: &Submission) -> Option<impl Future<Output = Result<Reply, Error>> + use<>> {
        if submission.registers || submission.command.needs_wallet() {
            return None;
        }
        Some(self.client.try_ask(self.operation(submission))?.map(Reply::of))
    }

    /// Runs `work`, and registers the player if `all` call for that: first if they need the wallet, and otherwise concurrently.
    async fn registering<T>(&self, all: &[Submission], work: impl Future<Output = T> + Unpin) -> T {
        let needs_wallet = all.iter().any(|it| it.command.needs_wallet());
        let registration =
            all.iter().any(|it| it.registers).then(|| self.client.begin_registration(self.name, needs_wallet));
        let Some(registration) = registration.flatten() else { return work.await };

        // Boxed, so that this rare path does not enlarge the future of every command.
        let register = Box::pin(async { registration.done(&self.send(&Command::Register.into()).await) });
        if needs_wallet {
            register.await;
            work.await
        } else {
            tokio::join!(register, work).1
        }
    }

    async fn send(&self, submission: &Submission) -> Result<Reply, Error> {
        self.reply(submission, self.client.ask_detailed(self.operation(submission)).await).await
    }

    async fn send_rounds(&self, all: &[Submission], rounds: [Vec<usize>; 2]) -> Vec<Result<Reply, Error>> {
        let mut outcomes = Vec::with_capacity(all.len());
        for round in rounds {
            let results = self.client.ask_each(round.iter().map(|&nth| self.operation(&all[nth]))).await;
            outcomes.extend(round.into_iter().zip(results));
        }

        outcomes.sort_unstable_by_key(|(nth, _)| *nth);
        join_all(outcomes.into_iter().map(|(nth, outcome)| self.reply(&all[nth], outcome))).await
    }

    async fn reply(&self, submission: &Submission, outcome: driver::Outcome) -> Result<Reply, Error> {
        let mut reply = Reply::of(outcome)?;
        if submission.reads_cheers
            && reply.receipts.len() > 1
            && let Some(field) = submission.command.field()
            && let Ok(Ok(read)) =
                timeout(CHEERS_TIMEOUT, Box::pin(self.client.field(field, ReadOptions::eventual()))).await
        {
            reply.cheers = read.cheers;
        }
        Ok(reply)
    }

    /// Prepares concurrent commands. Returns the indices of those to send first, and of those to send after these have ended.
    ///
    /// A purchase reserves its maximum price, so concurrent purchases could exhaust the wallet. Each is therefore capped at its field's
    /// current price. Purchases whose price is unknown may reserve the whole wallet, and go in the second round.
    #[doc(hidden)]
    pub async fn share_out(&self, all: &mut [Submission]) -> [Vec<usize>; 2] {
        let is_purchase = |nth: &usize| matches!(all[*nth].command, Command::Buy { .. });
        let purchases: Vec<usize> = (0..all.len()).filter(is_purchase).collect();
        let mut unseen = BTreeSet::new();
        if purchases.len() > 1 {
            let fields = purchases.iter().filter_map(|&nth| all[nth].command.field());
            let level = Some(Level::Strong);
            let reads = fields.map(|field| Operation::Read { read: Read::Field(field), level, from: None });
            let seen = self.client.ask_each(reads).await;
            for (nth, seen) in purchases.into_iter().zip(seen) {
                let price = if let Ok(Success::Field { field, .. }) = seen.0 { field.price } else { None };
                if let (Command::Buy { at_most, .. }, Some(price)) = (&mut all[nth].command, price) {
                    *at_most = price.min(*at_most);
                } else {
                    unseen.insert(nth);
                }
            }
        }
        let (last, first) = (0..all.len()).partition(|nth| unseen.contains(nth));
        [first, last]
    }

    fn operation(&self, submission: &Submission) -> Operation {
        let envelope = Envelope::unnumbered(self.name, submission.command.clone());
        Operation::Write(envelope.with_verdict(submission.verdict), submission.given)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{NodeId, Slot};
    use placement::ShardId;
    use world::Acorns;
    use world::{Rejection, Terrain};

    #[test]
    fn an_answer_has_the_receipts_of_all_shards_and_the_deed_that_of_the_fields() {
        let receipt = |shard| Receipt {
            shard: ShardId(shard),
            node: NodeId(1),
            slot: Slot(9),
            level: Level::Strong,
            bound_ms: Some(0),
        };
        let (wallet, land) = (receipt(1), receipt(2));
        let field = FieldView {
            field: "5,6".parse().unwrap(),
            terrain: Terrain::Snow,
            owner: None,
            character: None,
            crop: None,
            structures: Vec::new(),
            price: None,
            version: 2,
        };
        let settled = |outcome| Reply::new(outcome, vec![wallet, land], CheerCounts::NONE);
        let deed = Deed::Bought(Acorns(30));
        let bought = settled(Outcome::Done { deed, field: field.clone() });
        let bought = bought.unwrap();
        assert_eq!((bought.field(), bought.receipt, &bought.receipts[..]), (Ok(&field), land, &[wallet, land][..]));
        let why = Rejection::NotForSale { field: "5,6".parse().unwrap(), owner: None };
        let refused = settled(Outcome::Rejected(why));
        assert_eq!(refused, Err(Error::Rejected(why, vec![wallet, land])));
    }
}
