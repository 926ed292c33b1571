//! The client.

use super::convert::{self, forward};
use super::errors::{ActionError, Error, ReadError};
use super::player::Player;
use super::reads::{
    CensusRead, Completions, Detailed, EstateRead, FieldRead, PlayerRead, Read, Submitter, ViewRead, Watch,
};
use super::reports::{AuditReport, DirectoryAnswer, DirectoryAsk, NodeStatus, ReplicaChecksums, Shards, UpgradeReport};
use super::rules::{RuleBook, Ruleset};
use super::services::{History, Service};
use auth::SignedToken;
use client::{ConnectError, Consistency, NodeEntry, Options, Profile, ReadOptions, SlaCounts, Unanswered, WanSite};
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use transport::ClusterCert;
use wire::accounts::Issued;
use wire::{AnswerBody, Change, CheerCounts, Receipt, RequestBody, Session, UpgradeOrder};
use world::{Account, Block, FieldId, Millis, PlayerName, Rect, TerrainMap, WorldSeed};

/// Wraps [`client::Client`].
#[derive(Clone, Debug)]
pub struct Client(pub(super) client::Client, Arc<Mutex<KnownRules>>);

/// The rules in their released forms, which are converted once for each version.
#[derive(Clone, Debug)]
struct KnownRules {
    book: Arc<RuleBook>,
    all: Arc<Ruleset>,
}

impl KnownRules {
    fn new(current: &world::RuleBook) -> Self {
        let all = Ruleset::from(current.clone());
        Self { book: Arc::new(all.book.clone()), all: Arc::new(all) }
    }
}

/// The two interfaces can share one client.
impl From<client::Client> for Client {
    fn from(client: client::Client) -> Self {
        let rules = KnownRules::new(&client.rules());
        Self(client, Arc::new(Mutex::new(rules)))
    }
}

impl From<Client> for client::Client {
    fn from(client: Client) -> Self {
        client.0
    }
}

impl Client {
    forward! {
        async fn change(&self, shard: ShardId, change: Change) -> Result<(), Error>;
        async fn nodes(&self) -> Result<Vec<NodeStatus>, Error>;
        async fn shards(&self) -> Result<Shards, Error>;
        async fn checksums(&self) -> Result<BTreeMap<NodeId, Result<Vec<ReplicaChecksums>, Error>>, Error>;
        async fn upgrade(&self, order: UpgradeOrder) -> Result<UpgradeReport, Error>;
        async fn audit_reports(&self) -> Result<BTreeMap<NodeId, Result<AuditReport, Unanswered>>, Error>;
        async fn renew_token(&self) -> Result<Issued, ActionError>;
        async fn sign_out_everywhere(&self, key: &str, recovery_code: Option<&str>) -> Result<Issued, ActionError>;
        async fn cheers(&self, rect: Rect, options: ReadOptions) -> Result<(CheerCounts, Vec<Receipt>), Error>;
        async fn sla_counts(&self) -> Result<SlaCounts, Error>;
        async fn field(&self, field: FieldId, options: ReadOptions) -> Result<FieldRead, Error>;
        async fn view(&self, rect: Rect, options: ReadOptions) -> Result<ViewRead, Error>;
        async fn touched(&self, rect: Rect, options: ReadOptions) -> Result<ViewRead, Error>;
        async fn changes(&self, shard: ShardId, rect: Rect, seen: Slot, wait: bool, options: ReadOptions) -> Result<ViewRead, Error>;
        async fn census(&self, block: Block, options: ReadOptions) -> Result<CensusRead, Error>;
        async fn estate(&self, name: &str, options: ReadOptions) -> Result<EstateRead, Error>;
        async fn player_summary(&self, name: &str, options: ReadOptions) -> Result<PlayerRead, Error>;
        async fn account(&self, player: PlayerName) -> Result<Option<Account>, Error>;
        async fn session(&self) -> Result<Session, Error>;
        async fn resume(&self, session: Session) -> Result<(), Error>;
    }

    forward! {
        fn renew(&self, profile: &Profile) -> Result<(), ConnectError>;
        fn set_credentials(&self, authority: &ClusterCert, token: &SignedToken) -> Result<(), ConnectError>;
        fn terrain(&self) -> &TerrainMap;
        fn seed(&self) -> WorldSeed;
        fn time(&self) -> Millis;
        fn overloads(&self) -> u64;
        fn known_nodes(&self) -> Vec<NodeEntry>;
    }

    pub async fn directory(&self, ask: DirectoryAsk) -> Result<DirectoryAnswer, Error> {
        convert::result(self.0.directory(ask.into()).await)
    }

    pub async fn ask_node(&self, node: NodeId, body: RequestBody, timeout: Duration) -> Result<AnswerBody, Unanswered> {
        self.0.ask_node(node, body, timeout).await
    }

    pub async fn field_with(
        &self,
        field: FieldId,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<FieldRead>, ReadError> {
        let mut read = self.0.field(field, consistency).await?;
        Ok(Detailed {
            cheers: take(&mut read.cheers),
            sla: read.sla.take(),
            value: convert::result::<_, _, Error>(Ok(read))?,
        })
    }

    pub async fn view_with(
        &self,
        rect: Rect,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<ViewRead>, ReadError> {
        let mut read = self.0.view(rect, consistency).await?;
        Ok(Detailed {
            cheers: take(&mut read.cheers),
            sla: read.sla.take(),
            value: convert::result::<_, _, Error>(Ok(read))?,
        })
    }

    pub async fn player_summary_with(
        &self,
        name: &str,
        consistency: impl Into<Consistency>,
    ) -> Result<Detailed<PlayerRead>, ReadError> {
        let mut read = self.0.player_summary(name, consistency).await?;
        Ok(Detailed {
            cheers: CheerCounts::NONE,
            sla: read.sla.take(),
            value: convert::result::<_, _, Error>(Ok(read))?,
        })
    }

    pub async fn watch(&self, rect: Rect, options: ReadOptions) -> Result<(ViewRead, Watch), Error> {
        let (view, watch) = self.0.watch(rect, options).await?;
        convert::result(Ok(view)).map(|view| (view, Watch(watch)))
    }

    pub async fn connect(profile: Profile, options: Options) -> Result<Self, ConnectError> {
        Self::connect_with(profile, options, None, None).await
    }

    pub async fn connect_from(site: WanSite, profile: Profile, options: Options) -> Result<Self, ConnectError> {
        Self::connect_with(profile, options, Some(site), None).await
    }

    pub async fn connect_with(
        profile: Profile,
        options: Options,
        site: Option<WanSite>,
        reason: Option<String>,
    ) -> Result<Self, ConnectError> {
        client::Client::connect_with(profile, options, site, reason).await.map(Self::from)
    }

    pub fn player(&self, name: &str) -> Result<Player, Error> {
        Ok(Player(self.0.player(name)?, self.0.clone()))
    }

    pub fn service(&self) -> Service {
        Service(self.0.service())
    }

    pub fn history(&self) -> History {
        History(self.0.history())
    }

    pub fn default_player(&self) -> Option<Player> {
        Some(Player(self.0.default_player()?, self.0.clone()))
    }

    pub fn rules(&self) -> Arc<RuleBook> {
        self.known_rules().book
    }

    pub fn ruleset(&self) -> Arc<Ruleset> {
        self.known_rules().all
    }

    pub fn pipeline(&self, depth: usize) -> (Submitter, Completions) {
        let (submitter, completions) = self.0.pipeline(depth);
        (Submitter(submitter), Completions(completions))
    }

    pub async fn close(self) {
        self.0.close().await;
    }

    pub async fn try_all_nodes(&self) {
        self.0.try_all_nodes().await;
    }

    pub fn shows_all(&self, session: &Session, read: Read, receipts: &[Receipt]) -> bool {
        self.0.shows_all(session, read.into(), receipts)
    }

    fn known_rules(&self) -> KnownRules {
        let (latest, mut known) = (self.0.rules(), self.1.lock().unwrap_or_else(PoisonError::into_inner));
        if latest.version > known.book.version {
            *known = KnownRules::new(&latest);
        }
        known.clone()
    }
}
