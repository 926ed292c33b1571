//! Reads of land and players: their options, methods and results.

use super::Client;
use crate::direct::Unanswered;
use crate::driver::{Call, Operation, Outcome};
use crate::error::{Error, Unmet};
use crate::player::mismatched_answer;
use crate::shared_reads::SharedRead;
use crate::watch::Watch;
use client_proto::{Applied, Details, Read, Reason, SlaCounts, SlaResult, Success};
use futures_util::future::{Either, TryFutureExt};
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};
use wire::records::{RecordQuery, RecordReply};
use wire::{AnswerBody, CheerCounts, Holdings, Level, Query, Receipt, Reply, RequestBody, ShardSetDigest, Sla};
use world::document::Reader;
use world::rules::channels::ChannelAccess;
use world::{Account, Acorns, Block, Census, ChunkId, FieldId, FieldView, PlayerName, PlayerView, Rect};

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

/// The consistency that a read asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// A fixed level, or the shard's default level or SLA.
    Options(ReadOptions),
    /// The best rank of this SLA that can be met.
    Sla(Sla),
}

impl From<ReadOptions> for Consistency {
    fn from(options: ReadOptions) -> Self {
        Self::Options(options)
    }
}

impl From<Sla> for Consistency {
    fn from(sla: Sla) -> Self {
        Self::Sla(sla)
    }
}

/// The result of reading a field.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FieldRead {
    /// The field.
    pub field: FieldView,
    /// How fresh the answer is, and where it comes from.
    pub receipt: Receipt,
    /// The cheers of the fields that were read.
    pub cheers: CheerCounts,
    /// For a read under an SLA: which rank it met.
    pub sla: Option<SlaResult>,
}

/// The result of reading a rectangle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ViewRead {
    /// The rectangle's fields that have an owner, by packed id. All others are untouched land.
    pub fields: Vec<FieldView>,
    /// One receipt per shard. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
    /// The cheers of the fields that were read.
    pub cheers: CheerCounts,
    /// For a read under an SLA: which rank it met.
    pub sla: Option<SlaResult>,
}

/// The result of reading where a player has land.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EstateRead {
    /// The chunks in which the player has fields and the number of fields in each, ordered by chunk.
    pub chunks: Vec<(ChunkId, u16)>,
    /// One receipt per shard. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// The result of reading an overview of land.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CensusRead {
    /// The cells of the block that contain owned fields, by their place in the block.
    pub cells: Vec<(u16, Census)>,
    /// One receipt per shard that holds a part of the block. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
}

/// The result of reading a player.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlayerRead {
    /// The player, or `None` if that player never registered.
    pub player: Option<PlayerView>,
    /// What the player has on the land of all shards.
    pub holdings: Holdings,
    /// One receipt per shard and query. There is no snapshot across shards.
    pub receipts: Vec<Receipt>,
    /// For a read under an SLA: which rank it met.
    pub sla: Option<SlaResult>,
}

/// How long to wait for the leaders to say what a player has. After that, each shard is asked separately.
const HOLDINGS_TIMEOUT: Duration = Duration::from_millis(250);
const ACCOUNT_TIMEOUT: Duration = Duration::from_secs(1);
const ACCOUNT_ATTEMPTS: usize = 4;

impl Client {
    /// Reads one field.
    pub async fn field(&self, field: FieldId, consistency: impl Into<Consistency>) -> Result<FieldRead, Error> {
        let (success, Details { cheers, sla, .. }) = self.read_with(Read::Field(field), consistency.into()).await?;
        let Success::Field { field, receipt } = success else { return Err(mismatched_answer()) };
        Ok(FieldRead { field, receipt, cheers, sla: sla.map(|sla| *sla) })
    }

    /// Reads the cheers in a rectangle without its fields, with one receipt per shard. The default level is eventual.
    pub async fn cheers(&self, rect: Rect, options: ReadOptions) -> Result<(CheerCounts, Vec<Receipt>), Error> {
        let options = ReadOptions { level: options.level.or(Some(Level::Eventual)), ..options };
        self.view_of(Read::Cheers(rect), options.into()).await.map(|view| (view.cheers, view.receipts))
    }

    /// How many of this client's reads under SLAs have met each rank.
    pub async fn sla_counts(&self) -> Result<SlaCounts, Error> {
        let (caller, counts) = oneshot::channel();
        self.inner.calls.send(Call::SlaCounts(caller)).await.map_err(|_| Error::Closed)?;
        counts.await.map_err(|_| Error::Closed)
    }

    /// Reads the fields in a rectangle that have an owner. At the level *strong*, trades appear atomic, even across several
    /// shards. Under an SLA, every shard must meet the rank.
    pub async fn view(&self, rect: Rect, consistency: impl Into<Consistency>) -> Result<ViewRead, Error> {
        self.view_of(Read::View(rect), consistency.into()).await
    }

    /// Reads all fields in a rectangle that ever had an owner. This is the start for programs that go on with
    /// [`Client::changes`].
    pub async fn touched(&self, rect: Rect, options: ReadOptions) -> Result<ViewRead, Error> {
        self.view_of(Read::Watch(rect), options.into()).await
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
        self.view_of(Read::Changes { shard, rect, seen, wait }, options.into()).await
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

    pub(crate) async fn view_of(&self, read: Read, consistency: Consistency) -> Result<ViewRead, Error> {
        let (success, Details { cheers, sla, .. }) = self.read_with(read, consistency).await?;
        let Success::View { fields, receipts } = success else { return Err(mismatched_answer()) };
        Ok(ViewRead { fields: fields.unpack(), receipts, cheers, sla: sla.map(|sla| *sla) })
    }

    /// Reads a player's wallet, and sums up what the player has on every shard's land.
    pub async fn player_summary(&self, name: &str, consistency: impl Into<Consistency>) -> Result<PlayerRead, Error> {
        let (player, consistency) = (PlayerName::new(name)?, consistency.into());
        if let Consistency::Options(options @ ReadOptions { level: None | Some(Level::Strong), from: None }) =
            consistency
        {
            // Pending acorns could be credited between the two reads and count twice. Then the slow path lists each payment.
            let led = timeout(HOLDINGS_TIMEOUT, self.led_holdings(player)).await.ok().flatten();
            if let Some(holdings) = led.filter(|holdings| holdings.pending == Acorns::ZERO)
                && let Success::Wallet { player, receipt } = self.read(Read::Wallet(player), options).await?
            {
                return Ok(PlayerRead { player, holdings, receipts: vec![receipt], sla: None });
            }
        }

        let (success, details) = match consistency {
            // One shard's staleness bound says little about a read of all shards.
            Consistency::Options(options) => (self.read(Read::Player(player), options).await?, Details::default()),
            Consistency::Sla(_) => self.read_with(Read::Player(player), consistency).await?,
        };
        let Success::Player { player, holdings, receipts } = success else { return Err(mismatched_answer()) };
        Ok(PlayerRead { player, holdings, receipts, sla: details.sla.map(|sla| *sla) })
    }

    /// The account of `player`, by a strong read.
    #[doc(hidden)]
    pub async fn account(&self, player: PlayerName) -> Result<Option<Account>, Error> {
        match self.read(Read::Record(RecordQuery::Profile(player)), ReadOptions::strong()).await {
            Ok(Success::Record(record, _)) => {
                if let RecordReply::Profile(account, _) = *record {
                    Ok(account)
                } else {
                    Err(mismatched_answer())
                }
            }
            Ok(_) => Err(mismatched_answer()),
            Err(error @ Error::Unavailable { .. }) => Err(error),
            Err(_) => self.account_at_leader(player).await,
        }
    }

    /// The shard that has the wallet of `player`.
    #[doc(hidden)]
    pub async fn shard_of_wallet(&self, player: PlayerName) -> Result<ShardId, Error> {
        match self.read(Read::Wallet(player), ReadOptions::strong()).await? {
            Success::Wallet { receipt, .. } => Ok(receipt.shard),
            _ => Err(mismatched_answer()),
        }
    }

    /// For a token that may not read profiles, or a node that has none. No other node forwards this read.
    async fn account_at_leader(&self, player: PlayerName) -> Result<Option<Account>, Error> {
        // The wallet is read with the usual routing and retries. The node that has answered knows the account too.
        for _ in 0..ACCOUNT_ATTEMPTS {
            let Success::Wallet { player: wallet, receipt } =
                self.read(Read::Wallet(player), ReadOptions::strong()).await?
            else {
                break;
            };
            if wallet.is_none() {
                return Ok(None);
            }
            let Receipt { shard, node, slot, .. } = receipt;
            let read = RequestBody::Read {
                shard,
                query: Query::Account(player),
                level: Level::Session,
                after: slot,
                past: Vec::new(),
            };
            match self.ask_node(node, read, ACCOUNT_TIMEOUT).await {
                Ok(AnswerBody::Read { reply: Reply::Account(account), .. }) => return Ok(account),
                // While such a program runs, the cluster is below the level at which accounts get birth numbers.
                Err(Unanswered::TooOld) => return Ok(Some(Account { birth: None })),
                Ok(_) | Err(Unanswered::Unreachable(_)) => {}
            }
        }
        Err(Error::Unavailable {
            applied: Applied::No,
            reason: Reason::Timeout,
            missing: Vec::new(),
            retry_after_ms: 1_000,
            unmet: None,
        })
    }

    /// What a player has, according to the leaders of all shards. This takes one query per node, however many shards
    /// there are. Returns `None` if a shard has no leader that can answer alone, if two nodes have answered for the
    /// same shard or know of different ones, or if the cluster is of the first release.
    async fn led_holdings(&self, player: PlayerName) -> Option<Holdings> {
        let (mut total, mut counted, mut all) =
            (Holdings::default(), ShardSetDigest::default(), None::<ShardSetDigest>);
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

    pub(crate) async fn read_with(&self, read: Read, consistency: Consistency) -> Result<(Success, Details), Error> {
        let (mut result, mut details) = match consistency {
            Consistency::Options(options) => self.ask_read(read, options).await,
            Consistency::Sla(sla) => self.ask_detailed(Operation::SlaRead { read, sla, since: Instant::now() }).await,
        };

        if let Err(Error::Unavailable { unmet, .. }) = &mut result {
            let sla = details.sla.take().map(|ended| Unmet::Sla { sla: ended.sla, elapsed: ended.elapsed });
            *unmet = sla.or(details.refused_bound_ms.map(Unmet::Bound)).map(Box::new);
        }
        Ok((result?, details))
    }

    pub(crate) async fn read(&self, read: Read, options: ReadOptions) -> Result<Success, Error> {
        self.ask_read(read, options).await.0
    }

    fn ask_read(&self, read: Read, options: ReadOptions) -> impl Future<Output = Outcome> {
        match self.shares_reads.then(|| SharedRead::new(read, options)).flatten() {
            // Boxed, so that the future of a field's read stays small.
            Some(shared) => Either::Left(Box::pin(self.ask_shared(shared))),
            None => {
                Either::Right(self.ask_detailed(Operation::Read { read, level: options.level, from: options.from }))
            }
        }
    }

    /// All readers of a public channel get the same lines, so they ask without their own rights, and share one request.
    async fn ask_shared(&self, shared: SharedRead) -> Outcome {
        if let Read::Record(RecordQuery::Lines(channel, after, Reader::Player(_) | Reader::Service)) = shared.read
            && self.rules().mechanics.logic.channel_at(&channel).is_ok_and(|rules| rules.read == ChannelAccess::Anybody)
            && let Some(public) =
                SharedRead::new(Read::Record(RecordQuery::Lines(channel, after, Reader::Public)), shared.options)
        {
            match self.join(public).await {
                // The shard's rules differ from this client's.
                (Ok(Success::Record(record, _)), _) if matches!(*record, RecordReply::Rejected(_)) => {}
                outcome => return outcome,
            }
        }
        self.join(shared).await
    }

    async fn join(&self, shared: SharedRead) -> Outcome {
        let (caller, receiver) = oneshot::channel();
        // If the driver has ended, the dropped caller says so.
        let _ = self.inner.calls.send(Call::Share(Box::new(shared), caller)).await;
        super::outcome(receiver.map_ok(Arc::unwrap_or_clone)).await
    }
}
