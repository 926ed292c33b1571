//! [`Client`]: connecting, closing, and submitting operations to the driver task.

use crate::connection::Dialer;
use crate::driver::{Call, Driver, Operation, Shared, Waiter};
use crate::error::{ConnectError, Error};
use crate::pipeline::{self, Completions, Submitter};
use crate::player::{Player, mismatched_answer};
use crate::profile::{NodeEntry, Profile};
use crate::status::{self, NodeStatus, Shards};
use crate::watch::Watch;
use client_proto::{ClientProto, Read, Success};
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, HashMap};
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;
use transport::{ClientEndpoint, ClientTuning, ClusterCert, WanSite};
use wire::codec::{MAX_CLIENT_FRAME, MAX_REQUEST_FRAME};
use wire::{
    Change, ClientId, DirectoryAnswer, DirectoryAsk, Hello, Holdings, Level, Receipt, ReplicaChecksums, Session, Tally,
    UpgradeOrder, UpgradeReport,
};
use world::{
    Acorns, Block, Bucket, Census, ChunkId, FeatureLevel, FieldId, FieldView, Millis, PlayerName, PlayerView, Rect,
    RuleBook, TerrainMap, WorldSeed,
};

/// The most calls that may wait for the driver.
const CALL_QUEUE: usize = 8_192;
/// The most frames of answers that may wait for the driver; when they are full, the network has to wait.
const EVENT_QUEUE: usize = 256;

/// What each of several nodes has answered.
type Answers = Vec<(NodeEntry, Result<Success, Error>)>;

/// The settings an embedder can choose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Time-outs and limits of requests.
    pub requests: client_proto::Options,
    /// A connection attempt that takes longer than this is given up, and tried again later.
    pub connect_timeout: Duration,
    /// The pause after the first failure to connect; it doubles up to `max_reconnect`.
    pub min_reconnect: Duration,
    /// The longest pause between two attempts to connect.
    pub max_reconnect: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            requests: client_proto::Options::default(),
            connect_timeout: Duration::from_secs(3),
            min_reconnect: Duration::from_millis(50),
            max_reconnect: Duration::from_secs(2),
        }
    }
}

/// Which consistency a read needs, and which node answers it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadOptions {
    /// The consistency level. `None` uses the shard's default from the map, or else strong for a field or a player and
    /// eventual for a view.
    pub level: Option<Level>,
    /// The only node to ask; `None` asks the node that can answer best.
    pub from: Option<NodeId>,
}

impl ReadOptions {
    /// A linearizable read.
    pub fn strong() -> Self {
        Self::at(Level::Strong)
    }

    /// A read of some prefix of the chosen commands, from the nearest replica.
    pub fn eventual() -> Self {
        Self::at(Level::Eventual)
    }

    /// A read at the default level.
    pub fn usual() -> Self {
        Self { level: None, from: None }
    }

    /// A read at the given level.
    pub fn at(level: Level) -> Self {
        Self { level: Some(level), from: None }
    }

    /// Asks only the given node.
    #[must_use]
    pub fn from(self, node: NodeId) -> Self {
        Self { from: Some(node), ..self }
    }
}

/// The result of reading a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldRead {
    /// The field.
    pub field: FieldView,
    /// How fresh the answer is, and where it comes from.
    pub receipt: Receipt,
}

/// The result of reading a rectangle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewRead {
    /// The rectangle's fields that have an owner, by packed id. All others are untouched land.
    pub fields: Vec<FieldView>,
    /// One receipt per shard. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// The result of reading where a player has land.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EstateRead {
    /// The chunks in which the player has fields and the number of fields in each, ordered by chunk.
    pub chunks: Vec<(ChunkId, u16)>,
    /// One receipt per shard. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// The result of reading an overview of land.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CensusRead {
    /// The cells of the block that contain owned fields, by their place in the block.
    pub cells: Vec<(u16, Census)>,
    /// One receipt per shard that holds a part of the block. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// The result of reading a player.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlayerRead {
    /// The player, or `None` if that player never registered.
    pub player: Option<PlayerView>,
    /// What the player has on the land of all shards.
    pub holdings: Holdings,
    /// One receipt per shard and query. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// A player's registration through this client. If it fails or is dropped, the next command tries again.
#[must_use]
pub(crate) struct Registration<'a> {
    client: &'a Client,
    player: PlayerName,
    is_registered: bool,
}

impl Registration<'_> {
    /// Records the result of the registration.
    pub fn done<T, E>(mut self, registered: &Result<T, E>) {
        self.is_registered = registered.is_ok();
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        let mut registered = self.client.inner.registered.lock().unwrap_or_else(PoisonError::into_inner);
        if self.is_registered {
            registered.insert(self.player, true);
        } else {
            registered.remove(&self.player);
        }
    }
}

/// A connected client. Clones share everything. When the last clone is dropped, operations under way are still finished
/// in the background.
#[derive(Clone, Debug)]
pub struct Client {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    calls: mpsc::Sender<Call>,
    shared: Arc<Shared>,
    seed: WorldSeed,
    terrain: TerrainMap,
    player: Option<PlayerName>,
    /// The players who are registered through this client (`true`), or are being registered.
    registered: Mutex<HashMap<PlayerName, bool>>,
}

/// The most players remembered in `registered`.
const MAX_REGISTERED: usize = 65_536;

/// How long a report waits for nodes that this client has not tried to reach yet.
const CONNECT_WINDOW: Duration = Duration::from_millis(1_500);
/// How long to wait for the leaders to say what a player has. After that, each shard is asked separately.
const HOLDINGS_TIMEOUT: Duration = Duration::from_millis(250);

impl Client {
    /// Connects to all nodes of `profile`, and returns as soon as one of them has welcomed this client. The other
    /// connections, and all reconnections, are made in the background. Call it inside a tokio runtime, whose tasks then
    /// do the work.
    pub async fn connect(profile: Profile, options: Options) -> Result<Self, ConnectError> {
        Self::connect_with(profile, options, None).await
    }

    /// Like [`Client::connect`], from a site of an emulated WAN.
    pub async fn connect_from(site: WanSite, profile: Profile, options: Options) -> Result<Self, ConnectError> {
        Self::connect_with(profile, options, Some(site)).await
    }

    async fn connect_with(profile: Profile, options: Options, site: Option<WanSite>) -> Result<Self, ConnectError> {
        let Profile { cluster, ca, token, nodes, player } = profile;
        if nodes.is_empty() {
            // No connection event would ever arrive.
            return Err(ConnectError::Nobody(Vec::new()));
        }
        let certificate = ClusterCert::load(&ca, cluster)?;
        let tuning = ClientTuning {
            connect: options.connect_timeout,
            frame: MAX_CLIENT_FRAME,
            request: MAX_REQUEST_FRAME,
            ..ClientTuning::default()
        };
        let endpoint = match site {
            Some(site) => ClientEndpoint::with_wan_emulation(&certificate, tuning, site),
            None => ClientEndpoint::with_tuning(&certificate, tuning),
        }?;
        let (mut id, home) = ([0; 16], options.requests.home);
        getrandom::fill(&mut id)?;
        let proto = ClientProto::new(ClientId(u128::from_le_bytes(id)), getrandom::u64()?, options.requests);
        let dialer = Arc::new(Dialer {
            endpoint,
            hello: Hello {
                version: wire::client::VERSION,
                token: token.as_bytes().to_vec(),
                reads: FeatureLevel::NEWEST,
                near: None,
            },
            near: home.map_or_else(OnceLock::new, OnceLock::from),
            greeting_timeout: options.connect_timeout,
            min_pause: options.min_reconnect,
            max_pause: options.max_reconnect,
            found: watch::Sender::default(),
            welcomes: watch::Sender::default(),
        });
        let (event_sender, events) = mpsc::channel(EVENT_QUEUE);
        let (call_sender, calls) = mpsc::channel(CALL_QUEUE);
        let mut driver = Driver::new(proto, nodes, calls, (event_sender, events), dialer);
        let (shared, seed) = driver.first_welcome().await?;
        // Boxed, the driver is compiled once, and not for each way in which tokio can run it.
        let work: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(driver.run());
        tokio::spawn(work);
        let terrain = TerrainMap::new(seed);
        Ok(Self {
            inner: Arc::new(Inner { calls: call_sender, shared, seed, terrain, player, registered: Mutex::default() }),
        })
    }

    /// Acts as the player `name`. This sends nothing: a player who is not in the world yet enters it with the first
    /// claim or other command about a field.
    pub fn player(&self, name: &str) -> Result<Player, Error> {
        Ok(Player::new(self.clone(), PlayerName::new(name)?))
    }

    /// Returns a guard if the next command must register `player`: it is the first through this client, or it `needs_wallet` and the first
    /// registration has not finished.
    pub(crate) fn begin_registration(&self, player: PlayerName, needs_wallet: bool) -> Option<Registration<'_>> {
        let mut registered = self.inner.registered.lock().unwrap_or_else(PoisonError::into_inner);
        if registered.len() >= MAX_REGISTERED {
            registered.clear();
        }
        let begin_registration = registered.get(&player).is_none_or(|is_registered| needs_wallet && !is_registered);
        if begin_registration {
            registered.insert(player, false);
        }
        // Create the guard lazily, because dropping it removes the name.
        begin_registration.then(|| Registration { client: self, player, is_registered: false })
    }

    /// Acts as the profile's own player, if it names one.
    pub fn default_player(&self) -> Option<Player> {
        self.inner.player.map(|name| Player::new(self.clone(), name))
    }

    /// Reads one field.
    pub async fn field(&self, field: FieldId, options: ReadOptions) -> Result<FieldRead, Error> {
        match self.read(Read::Field(field), options).await? {
            Success::Field { field, receipt } => Ok(FieldRead { field, receipt }),
            _ => Err(mismatched_answer()),
        }
    }

    /// Reads the fields in a rectangle that have an owner. At the level *strong*, trades appear atomic, even across several
    /// shards.
    pub async fn view(&self, rect: Rect, options: ReadOptions) -> Result<ViewRead, Error> {
        self.view_of(Read::View(rect), options).await
    }

    /// Reads all fields in a rectangle that ever had an owner. This is the start for programs that go on with
    /// [`Client::changes`].
    pub async fn touched(&self, rect: Rect, options: ReadOptions) -> Result<ViewRead, Error> {
        self.view_of(Read::Watch(rect), options).await
    }

    /// Reads what has changed in a shard's part of a rectangle since a slot, which comes from an earlier receipt. If
    /// nothing has changed and `wait` is set, the answer waits for a while.
    pub async fn changes(
        &self,
        shard: ShardId,
        rect: Rect,
        seen: Slot,
        wait: bool,
        options: ReadOptions,
    ) -> Result<ViewRead, Error> {
        self.view_of(Read::Changes { shard, rect, seen, wait }, options).await
    }

    /// Reads how many fields each owner has in each cell of a block.
    pub async fn census(&self, block: Block, options: ReadOptions) -> Result<CensusRead, Error> {
        match self.read(Read::Census(block), options).await? {
            Success::Census { cells, receipts } => Ok(CensusRead { cells, receipts }),
            _ => Err(mismatched_answer()),
        }
    }

    /// Reads where a player has land.
    pub async fn estate(&self, name: &str, options: ReadOptions) -> Result<EstateRead, Error> {
        match self.read(Read::Estate(PlayerName::new(name)?), options).await? {
            Success::Estate { chunks, receipts } => Ok(EstateRead { chunks, receipts }),
            _ => Err(mismatched_answer()),
        }
    }

    /// Reads the fields in a rectangle that have an owner, and then reports what changes there.
    ///
    /// ```no_run
    /// # async fn look(client: client::Client, rect: world::Rect) -> Result<(), client::Error> {
    /// use client::{Event, ReadOptions};
    ///
    /// let (view, mut watch) = client.watch(rect, ReadOptions::usual()).await?;
    /// println!("{} fields are owned", view.fields.len());
    /// loop {
    ///     if let Event::Changed { field, .. } = watch.next().await? {
    ///         println!("{} belongs to {:?} now", field.field, field.owner);
    ///     }
    /// }
    /// # }
    /// ```
    pub async fn watch(&self, rect: Rect, options: ReadOptions) -> Result<(ViewRead, Watch), Error> {
        Watch::begin(self.clone(), rect, options).await
    }

    pub(crate) async fn view_of(&self, read: Read, options: ReadOptions) -> Result<ViewRead, Error> {
        match self.read(read, options).await? {
            Success::View { fields, receipts } => Ok(ViewRead { fields: fields.unpack(), receipts }),
            _ => Err(mismatched_answer()),
        }
    }

    /// Reads a player's wallet, and sums up what the player has on every shard's land.
    pub async fn player_summary(&self, name: &str, options: ReadOptions) -> Result<PlayerRead, Error> {
        let player = PlayerName::new(name)?;
        if matches!(options.level, None | Some(Level::Strong)) && options.from.is_none() {
            // Pending acorns could be credited between the two reads and count twice. Then the slow path lists each payment.
            let led = timeout(HOLDINGS_TIMEOUT, self.led_holdings(player)).await.ok().flatten();
            if let Some(holdings) = led.filter(|holdings| holdings.pending == Acorns::ZERO)
                && let Success::Wallet { player, receipt } = self.read(Read::Wallet(player), options).await?
            {
                return Ok(PlayerRead { player, holdings, receipts: vec![receipt] });
            }
        }
        match self.read(Read::Player(player), options).await? {
            Success::Player { player, holdings, receipts } => Ok(PlayerRead { player, holdings, receipts }),
            _ => Err(mismatched_answer()),
        }
    }

    /// What a player has, according to the leaders of all shards. This takes one query per node, however many shards
    /// there are. Returns `None` if a shard has no leader that can answer alone, if two nodes have answered for the
    /// same shard or know of different ones, or if the cluster is of the first release.
    async fn led_holdings(&self, player: PlayerName) -> Option<Holdings> {
        let (mut total, mut counted, mut all) = (Holdings::default(), Tally::default(), None::<Tally>);
        for answer in self.ask_all(|node| Operation::Holdings(node, player)).await.ok()? {
            // A node that does not answer may not lead any shard, so this need not matter.
            let (_, Ok(Success::Holdings(led))) = answer else { continue };
            total.fields += led.holdings.fields;
            total.pending.0 += led.holdings.pending.0;
            counted.add(led.counted);
            if all.as_ref().is_some_and(|all| *all != led.all) {
                // Some have yet to hear of a split or a merge.
                return None;
            }
            all = Some(led.all);
        }
        (all == Some(counted)).then_some(total)
    }

    /// The latest rule book that the nodes have sent.
    pub fn rules(&self) -> Arc<RuleBook> {
        self.inner.shared.rules.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The terrain of the world.
    pub fn terrain(&self) -> &TerrainMap {
        &self.inner.terrain
    }

    /// The seed that the world was generated from.
    pub fn seed(&self) -> WorldSeed {
        self.inner.seed
    }

    pub(crate) fn founders(&self) -> &BTreeMap<ShardId, Bucket> {
        &self.inner.shared.founders
    }

    /// The nodes' wall clock, as well as this client can tell. It determines when crops are ripe.
    pub fn time(&self) -> Millis {
        let (time, at) = *self.inner.shared.time.lock().unwrap_or_else(PoisonError::into_inner);
        time.plus(u64::try_from(at.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    /// How many attempts of this client have been refused because a node was overloaded. Each was repeated a little
    /// later, unless its request had run out of time.
    pub fn overloads(&self) -> u64 {
        self.inner.shared.overloads.load(Ordering::Relaxed)
    }

    /// Changes the members of a shard, as an operator. Returns once the change has been chosen; repeating it has no
    /// further effect. (For a transfer of leadership, returns once the transfer has begun.)
    pub async fn change(&self, shard: ShardId, change: Change) -> Result<(), Error> {
        match self.ask(Operation::Change { shard, change }).await? {
            Success::Changed => Ok(()),
            _ => Err(mismatched_answer()),
        }
    }

    /// Asks the directory about nodes and moves, or orders a change, as an operator.
    pub async fn directory(&self, ask: DirectoryAsk) -> Result<DirectoryAnswer, Error> {
        match self.ask(Operation::Directory(ask)).await? {
            Success::Directory(answer) => Ok(*answer),
            _ => Err(mismatched_answer()),
        }
    }

    /// The cluster's nodes, as far as this client knows: those of the profile and those that it was told of, except for nodes that were
    /// removed.
    pub fn known_nodes(&self) -> Vec<NodeEntry> {
        self.inner.shared.nodes.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// What this client has seen and written so far. Reads at the level *session* show at least that, both here and in
    /// any client that resumes from this token.
    pub async fn session(&self) -> Result<Session, Error> {
        let (caller, session) = oneshot::channel();
        self.inner.calls.send(Call::Session(caller)).await.map_err(|_| Error::Closed)?;
        session.await.map_err(|_| Error::Closed)
    }

    /// Continues the session of another client, or of an earlier run of this one.
    pub async fn resume(&self, session: Session) -> Result<(), Error> {
        self.inner.calls.send(Call::Resume(Box::new(session))).await.map_err(|_| Error::Closed)
    }

    /// Every known node with its report about itself, or the reason why there is none.
    pub async fn nodes(&self) -> Result<Vec<NodeStatus>, Error> {
        let answers = self.ask_all(Operation::Node).await?;
        // A cluster of the first release does not know feature levels.
        let levels = self.upgrade(UpgradeOrder::Status).await.map(|report| report.nodes).unwrap_or_default();
        let connection_errors = self.connection_errors();
        let status = |(entry, answer): (NodeEntry, _)| {
            let state = status::node_state(answer, connection_errors.get(&entry.id));
            let level = levels.iter().find(|level| level.node == entry.id).map(|level| level.data);
            NodeStatus { entry: status::completed(entry, &state), state, level }
        };
        Ok(answers.into_iter().map(status).collect())
    }

    /// Every shard, as put together from the nodes' reports about their replicas.
    pub async fn shards(&self) -> Result<Shards, Error> {
        let answers = self.ask_all(Operation::Shards).await?;
        let connection_errors = self.connection_errors();
        let reports = answers.into_iter().map(|(entry, answer)| {
            let replicas = match answer {
                Ok(Success::Shards(replicas)) => Ok(replicas),
                Ok(_) => Err(mismatched_answer().to_string()),
                Err(error) => Err(connection_errors.get(&entry.id).cloned().unwrap_or_else(|| error.to_string())),
            };
            (entry.id, replicas)
        });
        Ok(status::merge(reports.collect()))
    }

    /// The checksums of each node's replicas, to be compared with each other, or why a node did not answer. See
    /// [`wire::checksums`].
    pub async fn checksums(&self) -> Result<BTreeMap<NodeId, Result<Vec<ReplicaChecksums>, Error>>, Error> {
        let answers = self.ask_all(Operation::Checksums).await?;
        let answers = answers.into_iter().map(|(entry, answer)| match answer {
            Ok(Success::Checksums(reports)) => (entry.id, Ok(reports)),
            Ok(_) => (entry.id, Err(mismatched_answer())),
            Err(error) => (entry.id, Err(error)),
        });
        Ok(answers.collect())
    }

    /// Returns what the nodes know about the cluster's feature level or, for an operator, lets one of them change it. A
    /// cluster of the first release does not know feature levels, which gives [`Error::Invalid`].
    pub async fn upgrade(&self, order: UpgradeOrder) -> Result<UpgradeReport, Error> {
        let answers = self.ask_all(|node| Operation::Upgrade(node, UpgradeOrder::Status)).await?;
        let reports = answers.into_iter().map(|(entry, answer)| match answer {
            Ok(Success::Upgrade(report)) => Ok((entry.id, *report)),
            Ok(_) => Err(mismatched_answer()),
            Err(error) => Err(error),
        });
        let (reports, errors): (Vec<_>, Vec<_>) = reports.partition(Result::is_ok);
        // Each node counts only its own lagging replicas, and counts none before it has heard of the level.
        let level = reports.iter().flatten().map(|(_, report)| report.cluster).max();
        let behind = |(_, report): &(NodeId, UpgradeReport)| report.behind.max(u32::from(Some(report.cluster) < level));
        let behind = reports.iter().flatten().map(behind).max().unwrap_or_default();
        // The node that hears the most other nodes knows most.
        let heard = |report: &UpgradeReport| report.nodes.iter().filter(|node| node.heard).count();
        let known = reports.into_iter().flatten().max_by_key(|(_, report)| (report.cluster, heard(report)));
        let Some((node, report)) = known else {
            let mut errors = errors.into_iter().filter_map(Result::err);
            let (first, old) = (errors.next(), errors.find(|error| matches!(error, Error::Invalid { .. })));
            return Err(old.or(first).unwrap_or_else(mismatched_answer));
        };
        if order == UpgradeOrder::Status {
            return Ok(UpgradeReport { behind, ..report });
        }
        match self.ask(Operation::Upgrade(node, order)).await? {
            Success::Upgrade(report) => Ok(UpgradeReport { behind: behind.max(report.behind), ..*report }),
            _ => Err(mismatched_answer()),
        }
    }

    /// A pipeline for load generators and large numbers of bots. It takes up to `depth` submissions at a time, each
    /// with a tag that its completion carries, and needs no task and no channel per submission. (All pipelines and
    /// callers together are also limited by [`max_in_flight`](client_proto::Options::max_in_flight); anything beyond
    /// that waits.)
    ///
    /// ```no_run
    /// # async fn load(client: client::Client, fields: Vec<world::FieldId>) -> Result<(), client::Error> {
    /// use world::{CharacterId, Command};
    ///
    /// let (submitter, mut completions) = client.pipeline(4_096);
    /// let scrat = client.player("scrat")?.name();
    /// let count = fields.len();
    /// tokio::spawn(async move {
    ///     for (tag, field) in fields.into_iter().enumerate() {
    ///         let command = Command::Claim { field, character: CharacterId(0) };
    ///         if submitter.submit(scrat, command, tag as u64).await.is_err() {
    ///             return;
    ///         }
    ///     }
    /// });
    /// let mut done = Vec::new();
    /// while done.len() < count {
    ///     completions.recv_many(&mut done).await;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn pipeline(&self, depth: usize) -> (Submitter, Completions) {
        pipeline::pipeline(self.inner.calls.clone(), depth)
    }

    /// Accepts nothing more, finishes what is under way (each operation has its time-out), closes the connections,
    /// and returns when the nodes have been told. This closes all clones too.
    pub async fn close(self) {
        let (done, closed) = oneshot::channel();
        if self.inner.calls.send(Call::Close(done)).await.is_ok() {
            // An error means that the driver has ended already.
            let _ = closed.await;
        }
    }

    pub(crate) async fn ask(&self, operation: Operation) -> Result<Success, Error> {
        let (answer, outcome) = oneshot::channel();
        self.inner.calls.send(Call::Start(operation, Waiter::One(answer))).await.map_err(|_| Error::Closed)?;
        outcome.await.map_err(|_| Error::Closed)?
    }

    /// Asks everything at the same time.
    pub(crate) async fn ask_each(&self, operations: impl Iterator<Item = Operation>) -> Vec<Result<Success, Error>> {
        let mut outcomes = Vec::new();
        for operation in operations {
            let (answer, outcome) = oneshot::channel();
            let sent = self.inner.calls.send(Call::Start(operation, Waiter::One(answer))).await;
            outcomes.push(sent.map(|()| outcome));
        }
        let mut heard = Vec::with_capacity(outcomes.len());
        for outcome in outcomes {
            heard.push(match outcome {
                Ok(outcome) => outcome.await.unwrap_or(Err(Error::Closed)),
                Err(_) => Err(Error::Closed),
            });
        }
        heard
    }

    pub(crate) async fn read(&self, read: Read, options: ReadOptions) -> Result<Success, Error> {
        self.ask(Operation::Read { read, level: options.level, from: options.from }).await
    }

    /// Asks every known node at the same time. If one node does not allow it, the whole call fails, because no
    /// node would.
    async fn ask_all(&self, operation: impl Fn(NodeId) -> Operation) -> Result<Answers, Error> {
        // A client that has only just connected has not tried every node yet, and must not report the others as silent.
        let mut tried = self.inner.shared.tried.subscribe();
        let all_tried = tried.wait_for(|tried| self.known_nodes().iter().all(|node| tried.contains(&node.id)));
        let _ = tokio::time::timeout(CONNECT_WINDOW, all_tried).await;
        let nodes = self.known_nodes();
        let mut outcomes = Vec::with_capacity(nodes.len());
        for entry in nodes {
            let (answer, outcome) = oneshot::channel();
            let ask = Call::Start(operation(entry.id), Waiter::One(answer));
            self.inner.calls.send(ask).await.map_err(|_| Error::Closed)?;
            outcomes.push((entry, outcome));
        }
        let mut answers = Vec::with_capacity(outcomes.len());
        for (entry, outcome) in outcomes {
            match outcome.await.map_err(|_| Error::Closed)? {
                Err(Error::NotAllowed { reason }) => return Err(Error::NotAllowed { reason }),
                answer => answers.push((entry, answer)),
            }
        }
        Ok(answers)
    }

    fn connection_errors(&self) -> BTreeMap<NodeId, String> {
        self.inner.shared.connection_errors.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
