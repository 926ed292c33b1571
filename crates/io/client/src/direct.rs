//! Requests that go to one chosen node once, outside the protocol's routing and retries. The archiver and the gateway use them.

use std::collections::BTreeMap;
use tokio::sync::oneshot;
use wire::client::FIRST_INTERNAL_ID;
use wire::{Answer, AnswerBody, RequestBody};

/// The most requests that wait for an answer.
const MAX_WAITING: usize = 16_384;

/// Why a direct request has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unanswered {
    /// The node is not connected, or has not answered in time.
    #[error("{0}")]
    Unreachable(String),
    /// The node's program cannot decode the request.
    #[error("its version is too old")]
    TooOld,
}

pub(crate) type Caller = oneshot::Sender<Result<AnswerBody, Unanswered>>;

/// The direct requests in flight, by id, each with its link. Dropping a caller tells it that the node is unreachable.
#[derive(Debug, Default)]
pub(crate) struct DirectRequests {
    waiting: BTreeMap<u64, (usize, Caller)>,
    /// The requests that wait until their idle node is connected again, by link.
    held: BTreeMap<usize, Vec<(RequestBody, Caller)>>,
    sent: u32,
}

impl DirectRequests {
    /// Returns the id of a new request; `None` if too many are in flight.
    pub fn begin(&mut self, link: usize, caller: Caller) -> Option<u64> {
        if self.waiting.len() >= MAX_WAITING {
            self.waiting.retain(|_, (_, caller)| !caller.is_closed());
        }
        self.sent = self.sent.wrapping_add(1);
        let id = (self.waiting.len() < MAX_WAITING).then_some(FIRST_INTERNAL_ID + u64::from(self.sent))?;
        self.waiting.insert(id, (link, caller));
        Some(id)
    }

    /// Removes the answers to direct requests from `answers`, and passes them to their callers.
    pub fn take_answers(&mut self, answers: &mut Vec<Answer>) {
        for Answer { id, body, .. } in answers.extract_if(.., |answer| answer.id >= FIRST_INTERNAL_ID) {
            if let Some((_, caller)) = self.waiting.remove(&id) {
                // The caller may have timed out.
                let _ = caller.send(Ok(body));
            }
        }
    }

    pub fn disconnected(&mut self, link: usize) {
        self.waiting.retain(|_, (of, _)| *of != link);
        self.held.remove(&link);
    }

    /// Keeps a request until its node has welcomed the client, unless too many wait for that.
    pub fn hold(&mut self, link: usize, body: RequestBody, caller: Caller) {
        let held = self.held.entry(link).or_default();
        if held.len() < MAX_WAITING {
            held.push((body, caller));
        }
    }

    /// Takes the held requests whose callers still wait.
    pub fn release(&mut self, link: usize) -> impl Iterator<Item = (RequestBody, Caller)> + use<> {
        self.held.remove(&link).into_iter().flatten().filter(|(_, caller)| !caller.is_closed())
    }

    /// Whether a caller waits for an answer over `link`.
    pub fn is_waiting(&self, link: usize) -> bool {
        self.waiting.values().any(|(of, caller)| *of == link && !caller.is_closed())
    }
}
