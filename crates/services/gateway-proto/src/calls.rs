//! Makes a player's call: asks the game server, and submits its answer as the player's numbered command.
//!
//! A retry asks the server again. The caller's shard remembers the first answer that it has logged, and returns that one's outcome.
//!
//! After a conflict, a world may have the gateway ask again. Attempt n is request n of the key's client, and begins only when the log has
//! [`Rejection::Retry`] for the one before. Every repeat of the call walks the same chain, so at most its last link takes effect.

use crate::Process;
use client_proto::{Failure, Given};
use futures_util::future::{BoxFuture, join};
use std::time::Duration;
use wire::{Receipt, RequestNo};
use world::{CallAnswer, Change, Command, FeatureLevel, Json, Outcome, PlayerName, Rejection};

/// These attempts are made whatever they take. Each further one counts against the player's rate.
const FREE_ATTEMPTS: u32 = 9;
const MAX_ATTEMPTS: u32 = 64;
/// After this time, the next attempt is the last one. The response is due after 15 s.
const RETRY_TIME: Duration = Duration::from_secs(8);
/// The pause is random, and at most this many times as long as the attempt. So about as many rivals get through one after the other.
const MAX_PAUSE_FACTOR: u32 = 8;
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// The game server's answer for the log, and the text of a refusal.
pub type Answer = (CallAnswer, Option<String>);

/// What one call needs of its gateway besides the cluster: the game server, and the player's limits. `E` is why either refuses.
pub trait Caller<E>: Sync {
    /// Records the call's key. Fails if the key came with another request before.
    fn claim_key(&self) -> BoxFuture<'_, Result<(), E>>;

    /// Asks the game server, in a message with this id.
    fn ask(&self, id: u128) -> BoxFuture<'_, Result<Answer, E>>;

    /// Charges the player for a result that is about to be submitted.
    fn charge_result(&self, result: &Json) -> Result<(), E>;

    /// Charges the player for a further attempt; false if the player's rate does not allow one.
    fn charge_attempt(&self) -> bool;
}

/// A player's call.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// Its name.
    pub name: &'a str,
    /// Who calls.
    pub player: PlayerName,
    /// The client of the call's idempotency key, if it has one.
    pub given: Option<Given>,
    /// Whether the world has a conflict lead to another attempt.
    pub retries_conflicts: bool,
}

/// How the last attempt has ended.
#[derive(Debug)]
pub struct Ended {
    /// The outcome in the log with its receipts, or why it is not known.
    pub result: Result<(Outcome, Vec<Receipt>), Failure>,
    /// What the game server tells the player.
    pub message: Option<String>,
    /// The change that this gateway has submitted, if it was rejected.
    pub rejected: Option<Change>,
}

impl Ended {
    fn without_answer(result: Result<(Outcome, Vec<Receipt>), Failure>) -> Self {
        Self { result, message: None, rejected: None }
    }
}

/// Makes the call, which takes effect once for its key.
pub async fn make<E>(process: &dyn Process, caller: &dyn Caller<E>, call: Call<'_>) -> Result<Ended, E> {
    let mut attempt = Attempt { process, caller, call, number: 1, call_began: process.elapsed() };

    // The key is bound while the server thinks.
    let (claimed, mut answered) = join(caller.claim_key(), caller.ask(attempt.message_id())).await;
    claimed?;

    let mut began = attempt.call_began;
    let mut conflicted = None;
    loop {
        let (answer, message) = match answered {
            Ok(answered) => answered,
            // An earlier request with the key may have taken effect.
            Err(failure) => return attempt.recall().await.ok_or(failure),
        };
        if let Some((Some(result), _)) = answer.content() {
            caller.charge_result(result)?;
        }
        let change = answer.content().map(|(_, change)| change.clone()).unwrap_or_default();
        if let Some(ended) = attempt.check_recipient(&change).await {
            return Ok(ended);
        }

        let is_repeat = conflicted.as_ref().is_some_and(|before| change.has_conditions_of(before));
        match attempt.submit(answer, is_repeat).await {
            Ok((Outcome::Rejected(Rejection::Retry), _)) => conflicted = Some(change),
            Ok((Outcome::Rejected(Rejection::RetryAfterLock), _)) => {}
            result => {
                let rejected = matches!(result, Ok((Outcome::Rejected(_), _))).then_some(change);
                return Ok(Ended { result, message, rejected });
            }
        }

        attempt.number += 1;
        if let Some(ended) = attempt.recall().await {
            return Ok(ended);
        }
        let longest = MAX_PAUSE.min(process.elapsed().saturating_sub(began) * attempt.number.min(MAX_PAUSE_FACTOR));
        let [share, ..] = process.cluster().random().to_le_bytes();
        process.sleep(longest * u32::from(share) / u32::from(u8::MAX)).await;
        began = process.elapsed();
        answered = caller.ask(attempt.message_id()).await;
    }
}

/// One link of a call's chain.
struct Attempt<'a, E> {
    process: &'a dyn Process,
    caller: &'a dyn Caller<E>,
    call: Call<'a>,
    number: u32,
    call_began: Duration,
}

impl<E> Attempt<'_, E> {
    fn message_id(&self) -> u128 {
        let random = || u128::from(self.process.cluster().random());
        let of_key = |given: Given| given.client.0.wrapping_add((self.number - 1).into());
        self.call.given.map_or_else(|| random() << 64 | random(), of_key)
    }

    /// Ends the call, without recording that, unless the recipient of the change's field is known to exist.
    async fn check_recipient(&mut self, change: &Change) -> Option<Ended> {
        let unknown = self.process.cluster().unknown_recipient(change).await.transpose()?;
        let result = unknown.map(|player| (Outcome::Rejected(Rejection::NoSuchPlayer { player }), Vec::new()));
        // An earlier request with the key may have had another answer, which has taken effect.
        Some(self.recall().await.unwrap_or(Ended::without_answer(result)))
    }

    /// An answer `is_repeat` if the same conditions have failed in an earlier attempt.
    async fn submit(&self, mut answer: CallAnswer, is_repeat: bool) -> Result<(Outcome, Vec<Receipt>), Failure> {
        // A call that changes nothing has no events to name it.
        if let CallAnswer::Done(_, change) = &mut answer
            && *change != Change::default()
            && self.process.level() >= FeatureLevel::SIXTH
        {
            change.call = Some(self.call.name.into());
        }

        let answer = match answer {
            CallAnswer::Done(result, change) if self.may_retry() => {
                let is_marked = is_repeat && self.process.level() >= FeatureLevel::SEVENTH;
                (if is_marked { CallAnswer::Repeat } else { CallAnswer::Attempt })(result, change)
            }
            last => last,
        };
        let numbered = self.call.given.map(|given| (RequestNo(self.number.into()), given));
        self.process.cluster().submit(self.call.player, Command::Call(Box::new(answer)), numbered).await
    }

    fn may_retry(&self) -> bool {
        let is_affordable = || self.process.elapsed() < self.call_began + RETRY_TIME && self.caller.charge_attempt();
        self.call.retries_conflicts && self.number < MAX_ATTEMPTS && (self.number < FREE_ATTEMPTS || is_affordable())
    }

    /// Skips the attempts that the log has already. Returns the call's outcome, if one of them was the last.
    async fn recall(&mut self) -> Option<Ended> {
        self.call.given?;
        loop {
            match self.submit(CallAnswer::Missing, false).await {
                Ok((Outcome::Rejected(Rejection::Retry | Rejection::RetryAfterLock), _)) => self.number += 1,
                Err(Failure::Invalid { .. }) => return None,
                result => return Some(Ended::without_answer(result)),
            }
        }
    }
}
