//! The bounded channels between a node's driver and its gateway: subscriptions go to the driver, and applied changes come back. The driver
//! never waits for the gateway: it drops changes instead, and reports the loss.

use crate::cluster::auditor::SharedAuditor;
use auth::Verified;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{mpsc, oneshot, watch};
use wire::accounts::TokenAsk;
use wire::audit::{AuditReport, Sample};
use wire::{AnswerBody, News, Receipt, Refusal};
use world::action::{Actor, Note};
use world::{Account, Block, PlayerName};

/// How many requests may wait for the driver.
const MAX_QUEUED_REQUESTS: usize = 1_024;
/// How many notes may wait for the audit log. The repair of a node takes a few for each of its shards.
const MAX_QUEUED_NOTES: usize = 16_384;
/// How many turns' changes may wait for the gateway.
const MAX_QUEUED_TURNS: usize = 256;
/// How many samples may wait for the auditor. The queue is short, because an old sample distorts the time to converge.
const MAX_QUEUED_SAMPLES: usize = 16;

/// A request from the gateway to its node.
#[derive(Debug)]
pub enum TapRequest {
    /// Report changes in this block from now on.
    Subscribe {
        /// The block.
        block: Block,
        /// Notified once changes are being reported.
        done: oneshot::Sender<()>,
    },
    /// Stop reporting changes in this block.
    Unsubscribe(Block),
    /// Report how fresh each replica is.
    Freshness(oneshot::Sender<Vec<Receipt>>),
}

/// A request from the node to its gateway, which can reach any shard and sign players' tokens.
#[derive(Debug)]
pub enum NodeCall {
    /// Does this player have this account?
    CheckAccount((PlayerName, Account), oneshot::Sender<Result<(), Unconfirmed>>),
    /// A client with this token asks for a player's token.
    Token(Box<(Verified, TokenAsk)>, oneshot::Sender<AnswerBody>),
}

/// An operator's change that the node has carried out, for the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorNote {
    /// Who asked for it.
    pub actor: Actor,
    /// Why.
    pub reason: String,
    /// What it was.
    pub note: Note,
}

/// Why an account was not confirmed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unconfirmed {
    /// The player has no such account.
    Lost(String),
    /// The account cannot be read now.
    Unavailable(String),
}

/// The changes of one turn.
#[derive(Debug)]
pub struct TapEvent {
    /// When the changes were applied.
    pub at: Instant,
    /// The changes; `None` if those of some turns were dropped.
    pub news: Option<Vec<News>>,
}

/// The gateway's end of the channel.
#[derive(Debug)]
pub struct Tap {
    pub(crate) requests: mpsc::Sender<TapRequest>,
    pub(crate) events: mpsc::Receiver<TapEvent>,
    pub(crate) recoveries: watch::Receiver<u32>,
    pub(crate) calls: mpsc::Receiver<NodeCall>,
    pub(crate) notes: mpsc::Receiver<OperatorNote>,
    /// Changes when open connections must check their tokens again.
    pub(crate) gate_version: watch::Receiver<u64>,
    pub(crate) leads_directory: watch::Receiver<bool>,
    pub(crate) samples: mpsc::Receiver<Box<Sample>>,
    pub(crate) auditor: Arc<SharedAuditor>,
}

/// The node's end of the channel.
#[derive(Debug)]
pub struct NodeTap {
    tap_requests: mpsc::Receiver<TapRequest>,
    events: mpsc::Sender<TapEvent>,
    recoveries: watch::Sender<u32>,
    calls: mpsc::Sender<NodeCall>,
    notes: mpsc::Sender<OperatorNote>,
    gate_version: watch::Sender<u64>,
    leads_directory: watch::Sender<bool>,
    samples: mpsc::Sender<Box<Sample>>,
    auditor: Arc<SharedAuditor>,
    lost: bool,
}

/// Creates the channel, and the auditor for a cluster whose clocks drift by at most `drift_ppm`.
pub fn tap(drift_ppm: u64) -> (Tap, NodeTap) {
    let (samples_tx, samples) = mpsc::channel(MAX_QUEUED_SAMPLES);
    let auditor = Arc::new(SharedAuditor::new(drift_ppm));
    let (tap_requests_tx, tap_requests) = mpsc::channel(MAX_QUEUED_REQUESTS);
    let (events_tx, events) = mpsc::channel(MAX_QUEUED_TURNS);
    let (recoveries_tx, recoveries) = watch::channel(0);
    let (calls_tx, calls) = mpsc::channel(MAX_QUEUED_REQUESTS);
    let (notes_tx, notes) = mpsc::channel(MAX_QUEUED_NOTES);
    let (gate_version_tx, gate_version) = watch::channel(0);
    let (leads_directory_tx, leads_directory) = watch::channel(false);
    (
        Tap {
            requests: tap_requests_tx,
            events,
            recoveries,
            calls,
            notes,
            gate_version,
            leads_directory,
            samples,
            auditor: auditor.clone(),
        },
        NodeTap {
            tap_requests,
            events: events_tx,
            recoveries: recoveries_tx,
            calls: calls_tx,
            notes: notes_tx,
            gate_version: gate_version_tx,
            leads_directory: leads_directory_tx,
            samples: samples_tx,
            auditor,
            lost: false,
        },
    )
}

impl NodeTap {
    /// The next request. `None` means that the gateway has ended.
    pub async fn next_request(&mut self) -> Option<TapRequest> {
        self.tap_requests.recv().await
    }

    /// The next request, if there is one.
    pub fn try_next_request(&mut self) -> Option<TapRequest> {
        self.tap_requests.try_recv().ok()
    }

    /// Fails all pending and future requests.
    pub fn close(&mut self) {
        self.tap_requests.close();
        while self.tap_requests.try_recv().is_ok() {}
    }

    /// Reports the recovery counter, which grows when a recovery without a majority begins or ends.
    pub fn set_recoveries(&self, count: u32) {
        if self.recoveries.send_if_modified(|known| std::mem::replace(known, count) != count) {
            self.auditor.forget_slots();
        }
    }

    /// Passes a sample to the auditor, or drops it if the auditor is busy.
    pub fn audit(&self, sample: Box<Sample>) {
        let _ = self.samples.try_send(sample);
    }

    /// What the auditor has found recently.
    pub fn audit_report(&self) -> AuditReport {
        self.auditor.report()
    }

    /// Checks that a player has this account. The error is for the player.
    pub fn check_account(
        &self,
        account: (PlayerName, Account),
    ) -> impl Future<Output = Result<(), Unconfirmed>> + use<> {
        let (done, checked) = oneshot::channel();
        // If the queue is full, the dropped request ends the wait.
        let _ = self.calls.try_send(NodeCall::CheckAccount(account, done));
        async {
            checked
                .await
                .unwrap_or_else(|_| Err(Unconfirmed::Unavailable("too many accounts are being checked".to_owned())))
        }
    }

    /// Answers a client's request for a player's token.
    pub fn ask_token(&self, caller: Verified, ask: TokenAsk) -> impl Future<Output = AnswerBody> + use<> {
        let (done, answer) = oneshot::channel();
        // If the queue is full, the dropped request ends the wait.
        let _ = self.calls.try_send(NodeCall::Token(Box::new((caller, ask)), done));
        async { answer.await.unwrap_or(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 })) }
    }

    /// Adds an operator's change to the audit log.
    pub fn note(&self, note: OperatorNote) {
        if let Err(error) = self.notes.try_send(note) {
            tracing::error!(note = ?error.into_inner(), "the audit log lacks this change: too many wait for it");
        }
    }

    /// Reports the [version of the gate](auth::Gate::version), and whether this node leads the directory's shard.
    pub fn set_access(&self, gate_version: u64, leads_directory: bool) {
        self.gate_version.send_if_modified(|known| std::mem::replace(known, gate_version) != gate_version);
        self.leads_directory.send_replace(leads_directory);
    }

    /// Reports the changes of a turn; never waits.
    pub fn publish(&mut self, news: Vec<News>) {
        let at = Instant::now();
        if self.lost {
            // Report the loss before any later change.
            self.lost = self.events.try_send(TapEvent { at, news: None }).is_err();
        }
        if !self.lost && !news.is_empty() {
            self.lost = self.events.try_send(TapEvent { at, news: Some(news) }).is_err();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::Slot;
    use placement::ShardId;

    #[tokio::test]
    async fn a_loss_is_reported_before_later_changes() {
        let (mut gateway, mut node) = tap(0);
        let news = |slot| vec![News { shard: ShardId(1), slot: Slot(slot), changes: None }];
        for slot in 0..MAX_QUEUED_TURNS as u64 + 5 {
            node.publish(news(slot));
        }
        for slot in 0..MAX_QUEUED_TURNS as u64 {
            assert_eq!(gateway.events.recv().await.unwrap().news, Some(news(slot)));
        }
        node.publish(news(1_000));
        assert_eq!(gateway.events.recv().await.unwrap().news, None);
        assert_eq!(gateway.events.recv().await.unwrap().news, Some(news(1_000)));
        node.publish(Vec::new());
        assert!(gateway.events.try_recv().is_err(), "an empty turn sends nothing");
    }
}
