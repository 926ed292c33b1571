//! The archiver: takes a base, and then appends one restore point per round.
//!
//! Every archiver begins with a base of its own, so it needs no state from an earlier process, and a generation never depends on the log of
//! another. While it uploads a later base, the rounds of the current generation go on.

use crate::base::{self, UploadedBase};
use crate::chain::{self, ChainWriter};
use crate::cut;
use crate::error::Error;
use crate::inventory;
use crate::layout::{Body, PackId, Point, Run, Source};
use crate::lineage::{ClusterBoots, Lineage};
use crate::nodes::{Nodes, retry};
use crate::replay::Replay;
use crate::store::Store;
use crate::survey::{self, ClusterSurvey};
use futures_util::future::LocalBoxFuture;
use futures_util::future::{Either, select};
use paxos::{Slot, Value};
use placement::{ClusterId, ShardId};
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;
use wire::backup::Retention;

/// A round that fetches more log than this spans several records.
const RECORD_BYTES: usize = 8 << 20;
/// A killed archiver's hold on the log expires after this long.
const HOLD_MS: u64 = 120_000;
/// The hold is renewed at least this often, however rare the rounds are. That also tells a second archiver that this one runs.
const HOLD_INTERVAL: Duration = Duration::from_secs(1);
/// How often the archiver checks that its generation's files still exist.
const INVENTORY_INTERVAL: Duration = Duration::from_secs(30);
/// How often the boots are stored without a new one. They include each log's length, which reveals a snapshot of a running machine.
const BOOTS_INTERVAL: Duration = Duration::from_secs(30);
/// If the clock is set back by more than this, a new generation begins.
const MAX_CLOCK_STEP_MS: u64 = 5_000;

/// When the archiver does what.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// The time between the beginnings of two rounds.
    pub round_interval: Duration,
    /// A round that finds no change stores nothing, unless the last record is this old.
    pub idle_interval: Duration,
    /// A new base is taken after this long. Only whole generations can be pruned.
    pub base_interval: Duration,
    /// A new base is also taken once the log exceeds both this size and that of the base, which bounds the time of a restore.
    pub log_bytes: u64,
    /// How long an unavailable cluster is retried, unless the archiver follows it.
    pub patience: Duration,
}

impl Default for Schedule {
    fn default() -> Self {
        let (round_interval, patience) = (Duration::from_secs(1), Duration::from_secs(10));
        Self {
            round_interval,
            idle_interval: Duration::ZERO,
            base_interval: Duration::from_hours(6),
            log_bytes: 256 << 20,
            patience,
        }
    }
}

/// A step of a backup.
#[derive(Debug)]
pub enum Progress<'a> {
    /// A base is stored.
    Base {
        /// The number of shards.
        shards: usize,
        /// Its compressed size.
        bytes: u64,
        /// The part of that size that no earlier base had.
        uploaded_bytes: u64,
    },
    /// A restore point is stored. After a round without a change this is the previous point, with a later `began`.
    Point(&'a Point),
    /// The nodes have truncated a slot of this shard before it was archived, so a new base is needed.
    Gap(ShardId),
    /// The generation cannot be continued, so a new base is needed.
    Abandoned(&'a Error),
    /// A step has failed, and will be retried.
    Retry(&'a Error),
}

/// The generation that the rounds extend.
struct Generation {
    skeleton: Replay,
    lineage: Lineage,
    /// When the boots were last stored, and the lineage then.
    boots_stored: Option<(Duration, Lineage)>,
    /// The packs of its base.
    packs: BTreeSet<PackId>,
    began: Duration,
    /// When its last point was stored, and when its files were last seen.
    stored: Duration,
    inventoried: Duration,
    has_gap: bool,
    /// The merged shards whose logs some node retains, although they are archived.
    merged: Vec<ShardId>,
}

impl Generation {
    /// The part of `boots` that the next record must hold: all, or nothing.
    fn boots_to_store(&mut self, now: Duration, boots: &ClusterBoots) -> ClusterBoots {
        let is_recent =
            |(at, then): &(Duration, Lineage)| now < *at + BOOTS_INTERVAL && then.has_same_boots(&self.lineage);
        if boots.is_empty() || self.boots_stored.as_ref().is_some_and(is_recent) {
            return ClusterBoots::default();
        }
        self.boots_stored = Some((now, self.lineage.clone()));
        boots.clone()
    }
}

/// Copies a running cluster into an archive.
pub struct Archiver<'a> {
    nodes: &'a dyn Nodes,
    store: &'a dyn Store,
    report: &'a dyn Fn(Progress<'_>),
    schedule: Schedule,
    source: Source,
    id: u64,
    chain: ChainWriter,
    generation: Option<Generation>,
    /// How many bases this archiver has begun.
    bases: u64,
    /// A base that is not needed for the next point waits until then.
    next_base: Duration,
    next_round: Duration,
    /// When the hold is renewed next, after a round if one is due.
    next_step: Duration,
    /// When the last round began that has ended with a complete point.
    point_began: Option<Duration>,
}

impl<'a> Archiver<'a> {
    /// Opens the archive for the world of `cluster`. `id` is random.
    pub async fn open(
        (nodes, store): (&'a dyn Nodes, &'a dyn Store),
        (cluster, id): (ClusterId, u64),
        schedule: Schedule,
        is_following: bool,
        report: &'a dyn Fn(Progress<'_>),
    ) -> Result<Self, Error> {
        let source =
            retry(nodes, schedule.patience, async || ClusterSurvey::take(nodes, None).await?.source(cluster)).await?;
        let (chain, rival) = ChainWriter::open(store, source, id, is_following).await?;
        if let Some(rival) = rival {
            // Otherwise a quick backup would fence an archiver that works. An idle one writes nothing, but renews its hold.
            let before = survey::holds(nodes, rival).await;
            nodes.sleep(2 * schedule.round_interval.min(HOLD_INTERVAL)).await;
            let after = survey::holds(nodes, rival).await;
            let has_renewed = after.iter().any(|(node, hold)| before.get(node).is_some_and(|before| before < hold));
            if has_renewed || chain::last(store).await? >= Some(chain.next()) {
                return Err(Error::Fenced);
            }
        }

        let now = nodes.elapsed();
        Ok(Self {
            nodes,
            store,
            report,
            schedule,
            source,
            id,
            chain,
            generation: None,
            bases: 0,
            next_base: now,
            next_round: now,
            next_step: now,
            point_began: None,
        })
    }

    /// Stores a base and one complete point.
    ///
    /// This future and that of [`Self::follow`] are boxed so that they are compiled in this crate. Their caller is optimized for size.
    pub fn back_up(mut self) -> LocalBoxFuture<'a, Result<Point, Error>> {
        Box::pin(async move {
            let (nodes, patience) = (self.nodes, self.schedule.patience);
            let mut result = self.attempt().await;
            if matches!(result, Err(Error::Unavailable(_))) {
                result = retry(nodes, patience, async || self.attempt().await).await;
            }
            self.hold(Vec::new(), 0).await;
            result
        })
    }

    async fn attempt(&mut self) -> Result<Point, Error> {
        if self.needs_base() {
            self.take_base().await?;
        }
        let point = self.round().await?;
        self.hold(self.positions(), HOLD_MS).await;
        let silent: Vec<String> = point.silent.iter().map(ShardId::to_string).collect();
        match &silent[..] {
            [] => Ok(point),
            [shard] => Err(Error::Unavailable(format!("shard {shard} does not answer, so the backup is partial"))),
            [shard, others @ ..] => Err(Error::Unavailable(format!(
                "shard {shard} and {} others do not answer, so the backup is partial",
                others.len()
            ))),
        }
    }

    /// Stores a point in every round, until an error occurs that no retry can cure.
    pub fn follow(mut self) -> LocalBoxFuture<'a, Error> {
        Box::pin(async move {
            loop {
                let result = match self.follow_step().await {
                    Err(error @ (Error::Damaged { .. } | Error::Fenced)) => self.reopen(&error).await,
                    result => result,
                };
                if let Err(error) = result {
                    self.hold(Vec::new(), 0).await;
                    return error;
                }
                self.nodes.sleep(self.until_next_step()).await;
            }
        })
    }

    /// Continues after whatever the archive holds now, unless another archiver follows the cluster into it.
    async fn reopen(&mut self, cause: &Error) -> Result<(), Error> {
        self.abandon(cause);
        loop {
            self.nodes.sleep(self.schedule.round_interval.min(HOLD_INTERVAL)).await;
            match ChainWriter::open(self.store, self.source, self.id, true).await {
                Ok((chain, Some(_))) if matches!(cause, Error::Fenced) || chain.next() > self.chain.next() => {
                    return Err(Error::Fenced);
                }
                Ok((chain, _)) => {
                    self.chain = chain;
                    return Ok(());
                }
                Err(error) => self.tolerate(Err(error))?,
            }
        }
    }

    fn abandon(&mut self, cause: &Error) {
        (self.generation, self.point_began, self.next_base) = (None, None, Duration::ZERO);
        (self.report)(Progress::Abandoned(cause));
    }

    async fn follow_step(&mut self) -> Result<(), Error> {
        if self.generation.is_some() && self.nodes.now().plus(MAX_CLOCK_STEP_MS) < self.chain.time() {
            self.abandon(&Error::Unavailable("the clock was set back".to_owned()));
        }
        let inventoried = self.take_inventory().await;
        self.tolerate(inventoried)?;

        let began = self.nodes.elapsed();
        let has_gap = self.generation.as_ref().is_some_and(|generation| generation.has_gap);
        if has_gap || self.needs_base() && began >= self.next_base {
            let taken = self.take_base().await;
            // While restore points go on, failed attempts take at most a tenth of the time.
            if taken.is_err() && self.generation.is_some() {
                self.next_base = began + self.nodes.elapsed().saturating_sub(began) * 10;
            }
            self.tolerate(taken)?;
        }
        self.follow_once(false).await
    }

    /// Runs a round if one is due, and renews the hold. A base that `is_uploading` needs the whole log that the nodes have.
    async fn follow_once(&mut self, is_uploading: bool) -> Result<(), Error> {
        let (now, interval) = (self.nodes.elapsed(), self.schedule.round_interval);
        if self.generation.is_some() && now >= self.next_round {
            match self.round().await {
                // After a partial or a failed round, the next step tries again.
                Ok(point) if point.silent.is_empty() => self.next_round = now + interval,
                Err(error @ Error::RolledBack) => self.abandon(&error),
                result => self.tolerate(result.map(drop))?,
            }
        }

        self.next_step = now + interval.min(HOLD_INTERVAL);
        self.hold(if is_uploading { Vec::new() } else { self.positions() }, HOLD_MS).await;
        Ok(())
    }

    async fn take_inventory(&mut self) -> Result<(), Error> {
        let now = self.nodes.elapsed();
        let due = self.generation.as_mut().filter(|it| now >= it.inventoried + INVENTORY_INTERVAL);
        let Some(generation) = due else { return Ok(()) };

        self.chain.flush(self.store).await?;
        inventory::check(self.store, self.chain.summary().base..=self.chain.next() - 1, &generation.packs).await?;
        generation.inventoried = now;
        Ok(())
    }

    fn tolerate(&self, result: Result<(), Error>) -> Result<(), Error> {
        match result {
            Err(error) if error.is_transient() => {
                (self.report)(Progress::Retry(&error));
                Ok(())
            }
            result => result,
        }
    }

    fn until_next_step(&self) -> Duration {
        self.next_step.saturating_sub(self.nodes.elapsed())
    }

    fn needs_base(&self) -> bool {
        let (summary, schedule) = (self.chain.summary(), &self.schedule);
        self.generation.as_ref().is_none_or(|generation| {
            let is_long = summary.log_bytes > summary.base_bytes.max(schedule.log_bytes);
            let is_old = self.nodes.elapsed() >= generation.began + schedule.base_interval;
            generation.has_gap || (is_long || is_old) && summary.last.is_some()
        })
    }

    async fn take_base(&mut self) -> Result<(), Error> {
        self.chain.flush(self.store).await?;
        self.hold(Vec::new(), HOLD_MS).await;
        self.bases += 1;
        let first_pack = PackId::first(self.chain.next(), self.id, self.bases, self.nodes.now());
        let mut upload =
            pin!(base::upload((self.nodes, self.store), self.source, self.chain.summary().base, first_pack));
        let uploaded = loop {
            if let Either::Left((uploaded, _)) = select(upload.as_mut(), self.nodes.sleep(self.until_next_step())).await
            {
                break uploaded;
            }
            match select(upload.as_mut(), pin!(self.follow_once(true))).await {
                Either::Left((uploaded, round)) => break round.await.and(uploaded),
                Either::Right((round, _)) => round?,
            }
        };

        let UploadedBase { shards, uploaded_bytes, skeleton, lineage } = uploaded?;
        let (count, packs, began) = (shards.len(), inventory::packs_of(&shards), self.nodes.elapsed());
        self.chain.push_base(shards, uploaded_bytes);
        self.generation = Some(Generation {
            skeleton,
            lineage,
            boots_stored: None,
            packs,
            began,
            stored: began,
            inventoried: began,
            has_gap: false,
            merged: Vec::new(),
        });
        self.next_round = began;
        self.chain.flush(self.store).await?;
        (self.report)(Progress::Base { shards: count, bytes: self.chain.summary().base_bytes, uploaded_bytes });
        Ok(())
    }

    /// Stores the log up to a new point.
    async fn round(&mut self) -> Result<Point, Error> {
        let Self { nodes, store, chain, generation, report, .. } = self;
        let (nodes, store, generation) = (*nodes, *store, generation.as_mut().expect("a round follows a base"));
        chain.flush(store).await?;
        let (began, began_at) = (nodes.now(), nodes.elapsed());
        let (mut runs, mut bytes) = (Vec::new(), 0);
        let sink = async |run: Run| {
            bytes += run.values.iter().map(|value| size_of::<Value>() + value.len()).sum::<usize>();
            runs.push(run);
            if bytes >= RECORD_BYTES {
                bytes = 0;
                chain.push(Body::Log(std::mem::take(&mut runs)));
                chain.flush(store).await?;
            }
            Ok(())
        };
        // An error of the store leaves no run unqueued, and any other error ends the generation.
        let cut =
            cut::advance(nodes, self.source.world, &mut generation.skeleton, &mut generation.lineage, sink).await?;
        if let Some(shard) = cut.gap.filter(|_| !generation.has_gap) {
            generation.has_gap = true;
            report(Progress::Gap(shard));
        }
        let merged = cut.survey.nodes().values().flat_map(|survey| &survey.merged).map(|(shard, ..)| *shard);
        generation.merged = merged.filter(|shard| generation.skeleton.ended().has(*shard)).collect();

        let last = chain.summary().partial.as_ref().or(chain.summary().last.as_ref());
        let unchanged =
            last.filter(|last| runs.is_empty() && last.record + 1 == chain.next() && last.silent == cut.silent);
        let point = if let Some(last) = unchanged.filter(|_| began_at < generation.stored + self.schedule.idle_interval)
        {
            Point { began, ..last.clone() }
        } else {
            let point = chain.mark_point(began, nodes.now(), cut.silent);
            chain.push_with_boots(Body::Log(runs), generation.boots_to_store(began_at, cut.survey.boots()));
            chain.flush(store).await?;
            generation.stored = began_at;
            point
        };

        cut.survey.check_any()?;
        if point.silent.is_empty() {
            self.point_began = Some(began_at);
        }
        report(Progress::Point(&point));
        Ok(point)
    }

    /// The last slot that the archiver has of each shard.
    fn positions(&self) -> Vec<(ShardId, Slot)> {
        let Some(Generation { skeleton, merged, .. }) = &self.generation else { return Vec::new() };
        let last = |slot: Slot, is_frozen: bool| if is_frozen { Slot(u64::MAX) } else { slot };
        let live = skeleton.shards().map(|(shard, slot, state)| (shard, last(slot, state.frozen().is_some())));
        live.chain(merged.iter().map(|shard| (*shard, Slot(u64::MAX)))).collect()
    }

    async fn hold(&self, archived: Vec<(ShardId, Slot)>, keep_ms: u64) {
        let age = self.point_began.map(|began| self.nodes.elapsed().saturating_sub(began));
        let point_age_ms = age.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX));
        survey::retain(self.nodes, Retention { archiver: self.id, archived, replaces: true, keep_ms, point_age_ms })
            .await;
    }
}
