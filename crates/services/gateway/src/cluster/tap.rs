//! The bounded channels to a gateway from its driver, which is a node's or a standalone gateway's. The driver never waits for the gateway.

use crate::cluster::access_watch::AccessWatchers;
use crate::cluster::auditor::SharedAuditor;
use crate::cluster::game_server_health::GameServerHealth;
use crate::cluster::key_places::KeyPlaces;
use crate::cluster::online_players::OnlinePlayers;
use actions::{Actor, Note};
use auth::{Subject, Verified};
use shares::{CallerId, Quota, QuotaPermit, Resource, Scarcity};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{mpsc, oneshot, watch};
use wire::accounts::TokenAsk;
use wire::audit::{AuditReport, Sample};
use wire::{AnswerBody, Refusal};
use world::access::AccessRecord;
use world::{Account, Bucket, FeatureLevel, Millis, PlayerName};

/// How many requests may wait for the gateway.
const MAX_QUEUED_REQUESTS: usize = 1_024;
/// How many requests the gateway works on at a time.
pub const MAX_RUNNING_REQUESTS: usize = 256;
/// How many notes may wait for the audit log. The repair of a node takes a few for each of its shards.
const MAX_QUEUED_NOTES: usize = 16_384;
/// How many samples may wait for the auditor. The queue is short, because an old sample distorts the time to converge.
const MAX_QUEUED_SAMPLES: usize = 16;
/// How many alarms may wait. An alarm that is dropped is repeated.
const MAX_QUEUED_ALARMS: usize = 4_096;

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

/// The gateway's end of the channel.
#[derive(Debug)]
pub struct Tap {
    pub(crate) level: watch::Receiver<FeatureLevel>,
    pub(crate) key_places: Arc<KeyPlaces>,
    pub(crate) recoveries: watch::Receiver<u32>,
    pub(crate) calls: mpsc::Receiver<NodeCall>,
    pub(crate) notes: mpsc::Receiver<OperatorNote>,
    /// Changes when all open connections must check their tokens again.
    pub(crate) gate_version: watch::Receiver<u64>,
    pub(crate) access_watchers: Arc<AccessWatchers>,
    pub(crate) gate_expiry: watch::Receiver<Option<boot_time::Instant>>,
    pub(crate) leads_directory: watch::Receiver<bool>,
    pub(crate) alarms: mpsc::Receiver<(Bucket, Millis)>,
    pub(crate) samples: mpsc::Receiver<Box<Sample>>,
    pub(crate) auditor: Arc<SharedAuditor>,
    pub(crate) game_server: Arc<GameServerHealth>,
    pub(crate) online: Arc<OnlinePlayers>,
    pub(crate) scarcity: Arc<Scarcity>,
}

/// The node's end of the channel.
#[derive(Debug)]
pub struct NodeTap {
    level: watch::Sender<FeatureLevel>,
    key_places: Arc<KeyPlaces>,
    recoveries: watch::Sender<u32>,
    calls: mpsc::Sender<NodeCall>,
    call_quota: Arc<Quota>,
    notes: mpsc::Sender<OperatorNote>,
    gate_version: watch::Sender<u64>,
    access_watchers: Arc<AccessWatchers>,
    gate_expiry: watch::Sender<Option<boot_time::Instant>>,
    leads_directory: watch::Sender<bool>,
    alarms: mpsc::Sender<(Bucket, Millis)>,
    samples: mpsc::Sender<Box<Sample>>,
    auditor: Arc<SharedAuditor>,
    game_server: Arc<GameServerHealth>,
    online: Arc<OnlinePlayers>,
    scarcity: Arc<Scarcity>,
}

/// Creates the channel, and the auditor for a cluster whose clocks drift by at most `drift_ppm`.
pub fn tap(drift_ppm: u64) -> (Tap, NodeTap) {
    let (samples_tx, samples) = mpsc::channel(MAX_QUEUED_SAMPLES);
    let (alarms_tx, alarms) = mpsc::channel(MAX_QUEUED_ALARMS);
    let auditor = Arc::new(SharedAuditor::new(drift_ppm));
    let game_server = Arc::<GameServerHealth>::default();
    let online = Arc::<OnlinePlayers>::default();
    let scarcity = Arc::<Scarcity>::default();
    let key_places = Arc::<KeyPlaces>::default();
    let (level_tx, level) = watch::channel(FeatureLevel::FIRST);
    let (recoveries_tx, recoveries) = watch::channel(0);
    let (calls_tx, calls) = mpsc::channel(MAX_QUEUED_REQUESTS);
    let (notes_tx, notes) = mpsc::channel(MAX_QUEUED_NOTES);
    let (gate_version_tx, gate_version) = watch::channel(0);
    let access_watchers = Arc::<AccessWatchers>::default();
    let (gate_expiry_tx, gate_expiry) = watch::channel(None);
    let (leads_directory_tx, leads_directory) = watch::channel(false);
    (
        Tap {
            level,
            key_places: key_places.clone(),
            recoveries,
            calls,
            notes,
            gate_version,
            access_watchers: access_watchers.clone(),
            gate_expiry,
            leads_directory,
            alarms,
            samples,
            auditor: auditor.clone(),
            game_server: game_server.clone(),
            online: online.clone(),
            scarcity: scarcity.clone(),
        },
        NodeTap {
            level: level_tx,
            key_places,
            recoveries: recoveries_tx,
            calls: calls_tx,
            call_quota: Quota::new(Resource::TOKEN_REQUESTS, MAX_RUNNING_REQUESTS, scarcity.clone()),
            notes: notes_tx,
            gate_version: gate_version_tx,
            access_watchers,
            gate_expiry: gate_expiry_tx,
            leads_directory: leads_directory_tx,
            alarms: alarms_tx,
            samples: samples_tx,
            auditor,
            game_server,
            online,
            scarcity,
        },
    )
}

impl NodeTap {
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

    /// Reports that timers are due at `time` in the shard of `bucket`, which the node leads.
    pub fn timers_due(&self, bucket: Bucket, time: Millis) {
        let _ = self.alarms.try_send((bucket, time));
    }

    /// Why the latest call or guard has had no valid answer.
    pub fn game_server_failure(&self) -> Option<&'static str> {
        self.game_server.failure()
    }

    /// How many players have a WebSocket at the gateway.
    pub fn players_online(&self) -> u64 {
        self.online.count()
    }

    /// What is short, and who has had to give way.
    pub fn scarcity(&self) -> &Arc<Scarcity> {
        &self.scarcity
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
        let permit = self.enqueue(Some(account.0), NodeCall::CheckAccount(account, done));
        async {
            let _permit = permit;
            checked
                .await
                .unwrap_or_else(|_| Err(Unconfirmed::Unavailable("too many accounts are being checked".to_owned())))
        }
    }

    /// Answers a client's request for a player's token.
    pub fn ask_token(&self, caller: Verified, ask: TokenAsk) -> impl Future<Output = AnswerBody> + use<> {
        let (done, answer) = oneshot::channel();
        let player = if let Subject::Player(player) = caller.subject { Some(player) } else { None };
        let permit = self.enqueue(player, NodeCall::Token(Box::new((caller, ask)), done));
        async {
            let _permit = permit;
            answer.await.unwrap_or(AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }))
        }
    }

    /// If the queue or the player's share of it is full, the dropped request ends its caller's wait.
    fn enqueue(&self, player: Option<PlayerName>, call: NodeCall) -> Option<QuotaPermit> {
        let permit = match player {
            Some(player) => Some(self.call_quota.take(CallerId::Player(player))?),
            None => None,
        };
        self.calls.try_send(call).ok().and(permit)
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

    /// Reports records that the gate now enforces, so that the sockets concerned check their tokens.
    pub fn note_access(&self, records: &[AccessRecord]) {
        self.access_watchers.wake(records);
    }

    /// Reports until when the gate counts as level with a node's. Without a lease, the gateway closes its players' connections.
    pub fn set_gate_lease(&self, end: Option<boot_time::Instant>) {
        self.gate_expiry.send_replace(Some(end.unwrap_or_else(boot_time::Instant::now)));
        if end.is_none() {
            self.gate_version.send_modify(|_| {});
        }
    }

    /// Reports the cluster's feature level.
    pub fn set_level(&self, level: FeatureLevel) {
        let before = *self.level.borrow();
        if before != level {
            self.key_places.handle_level(before, level, Instant::now());
            self.level.send_replace(level);
        }
    }
}

#[test]
fn one_players_requests_leave_room_for_anothers() {
    let (gateway, node) = tap(0);
    let check = |name: &str| node.check_account((name.parse().unwrap(), Account { birth: None }));

    let _flood: Vec<_> = (0..MAX_QUEUED_REQUESTS).map(|_| check("scrat")).collect();
    assert_eq!(gateway.calls.len(), MAX_RUNNING_REQUESTS / 2);
    let _other = check("sid");
    assert_eq!(gateway.calls.len(), MAX_RUNNING_REQUESTS / 2 + 1);
}
