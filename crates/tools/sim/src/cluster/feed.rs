//! Runs the history service, kills it now and then, and reads its feed as a consumer does.

use super::Cluster;
use super::backups::{CLUSTER, scratch};
use crate::clock::{MS, Micros, SECOND};
use crate::oracle::{Base, Lands};
use crate::plan::FeedPlan;
use crate::random::Random;
use crate::stats::Stats;
use crate::tools::Environment;
use archive::{Horizon, Nodes, Replay, Workers};
use futures_util::future::{Either, select};
use history::{Error, Feed, Publisher, PublisherConfig, Retention, Step};
use land::Land;
use paxos::Slot;
use placement::ShardId;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use wire::history::{
    Audience, Board, EventFilter, EventQuery, FeedEvent, MAX_ENTRIES, MAX_EVENTS, PageStart, Period, RankingPart,
    ScoreQuery,
};
use world::{FieldId, RankingName};

const ROUND_INTERVAL: Micros = Micros::from_ms(400);
const KEEP_ALL: Retention = Retention { age: Duration::from_hours(24 * 365), events: u64::MAX };

/// The service's durable state, and what it shares with the event loop.
#[derive(Debug)]
pub(super) struct FeedService {
    feed: Feed,
    environment: Rc<Environment>,
    workers: Option<Arc<dyn Workers>>,
    /// Whether the service is still killed.
    pub has_faults: Cell<bool>,
    /// The fields that players have touched. The event loop keeps them current, so that a base can record them.
    touched: RefCell<Vec<FieldId>>,
    /// The latest base.
    base: RefCell<Option<Base>>,
    /// The slots whose events are in the feed.
    published: RefCell<BTreeMap<ShardId, Slot>>,
    /// What a consumer has received that resumes from its cursor after each round.
    consumed: RefCell<Vec<FeedEvent>>,
    pub stats: RefCell<Stats>,
    /// An error that no injected fault explains.
    failure: RefCell<Option<Error>>,
}

impl FeedService {
    async fn supervise(self: Rc<Self>, plan: FeedPlan, memory_bytes: usize, mut random: Random) {
        let Err(error) = self.restart_forever(plan, memory_bytes, &mut random).await;
        self.failure.replace(Some(error));
    }

    async fn restart_forever(
        &self,
        plan: FeedPlan,
        memory_bytes: usize,
        random: &mut Random,
    ) -> Result<std::convert::Infallible, Error> {
        let (new_world, mut stored) = (|| Ok(scratch(memory_bytes)), None);
        loop {
            let config = PublisherConfig {
                cluster: CLUSTER,
                retention: KEEP_ALL,
                checkpoint_interval: plan.checkpoint_interval,
                commit_events: 2,
                has_predecessor: false,
                workers: self.workers.as_deref(),
                new_world: &new_world,
            };
            let mut publisher = Publisher::new(&*self.environment, &self.feed, stored, config)?;
            let lifetime = plan.max_lifetime.map(|most| random.duration(most));
            let killed = async {
                self.environment.pause(lifetime.unwrap_or(Micros::MAX)).await;
                if !self.has_faults.get() {
                    std::future::pending::<()>().await;
                }
            };
            if let Either::Left((failed, _)) = select(pin!(self.publish(&mut publisher, plan)), pin!(killed)).await {
                return failed;
            }
            self.stats.borrow_mut().killed_feeds += 1;
            stored = publisher.into_world().map(|world| Replay::new(world.into_pages(), memory_bytes));
            self.feed.reload()?;
            self.environment.pause(random.duration(2 * SECOND)).await;
        }
    }

    async fn publish(&self, publisher: &mut Publisher<'_>, plan: FeedPlan) -> Result<std::convert::Infallible, Error> {
        let mut rounds = 0;
        loop {
            let horizon = if rounds == 0 { Horizon::Acknowledged } else { Horizon::Reported };
            rounds = (rounds + 1) % (plan.unconfirmed_rounds + 1);

            let step = publisher
                .step(horizon)
                .await
                .map(Some)
                .or_else(|error| if error.is_transient() { Ok(None) } else { Err(error) })?;
            publisher.maintain()?;

            let after = self.consumed.borrow().last().map_or(PageStart::Oldest, |event| PageStart::After(event.cursor));
            self.consumed.borrow_mut().extend(self.read(after)?);
            if let Some(world) = publisher.world() {
                if step == Some(Step::Base) {
                    self.record_base(world)?;
                }
                self.published.replace(world.shards().map(|(shard, slot, _)| (shard, slot)).collect());
            }
            self.environment.pause(if self.feed.has_base() { ROUND_INTERVAL } else { 50 * MS }).await;
        }
    }

    fn record_base(&self, world: &mut Replay) -> Result<(), Error> {
        let fields = self
            .touched
            .borrow()
            .iter()
            .map(|field| Ok((*field, world.field(*field)?.2)))
            .collect::<Result<_, Error>>()?;
        let is_unused = |land: &&Land| {
            land.parts().ledger.totals() == land::Totals::default() && land.parts().ownership.owned() == 0
        };
        let (events_before, is_empty) = (self.consumed.borrow().len(), world.lands().iter().all(is_unused));
        self.base.replace(Some(Base { events_before, fields, is_empty }));
        self.stats.borrow_mut().feed_bases += 1;
        Ok(())
    }

    fn read(&self, mut start: PageStart) -> Result<Vec<FeedEvent>, Error> {
        let mut events = Vec::new();
        loop {
            let query = EventQuery { filter: EventFilter::default(), start, limit: MAX_EVENTS, wait_ms: 0 };
            let page = self.feed.page(&query, Audience::Trusted)?.expect("no event expires in a run");
            events.extend(page.events);
            if !page.has_more {
                return Ok(events);
            }
            start = PageStart::After(page.next);
        }
    }
}

impl Cluster {
    /// Starts the history service.
    pub fn start_feed(&mut self, plan: FeedPlan) {
        let (touched, base, published, consumed, stats, failure) = Default::default();
        let (feed, environment) = (Feed::in_memory(1).expect("memory does not fail"), self.tools.environment());
        let service = FeedService {
            feed,
            environment,
            workers: self.plan.workers.clone(),
            has_faults: Cell::new(true),
            touched,
            base,
            published,
            consumed,
            stats,
            failure,
        };
        let (service, random) = (Rc::clone(self.feed.insert(Rc::new(service))), Random::new(self.random.bits()));
        self.spawn(service.supervise(plan, self.plan.settings.memory_bytes, random));
    }

    /// The events that the feed's consumer has received.
    pub fn consumed_events(&self) -> Vec<FeedEvent> {
        self.feed.as_ref().map(|service| service.consumed.borrow().clone()).unwrap_or_default()
    }

    /// Must precede each poll of the tools.
    pub(super) fn prepare_feed(&mut self) {
        if let Some(service) = self.feed.as_ref().filter(|service| !service.feed.has_base()) {
            service.touched.replace(self.oracle.published_fields().collect());
        }
    }

    pub(super) fn check_feed_service(&mut self) {
        if let Some(error) = self.feed.as_ref().and_then(|service| service.failure.take()) {
            self.oracle.report(self.now, "feed", error);
        }
    }

    /// Describes a shard of which the feed lacks slots.
    pub fn feed_lag(&self) -> Option<String> {
        let service = self.feed.as_ref()?;
        let published = service.published.borrow();
        let lags =
            |shard: &ShardId| !service.feed.has_base() || published.get(shard) != Some(&self.oracle.applied(*shard));
        let shard = self.map.shards().iter().map(|info| info.shard).find(lags)?;
        Some(format!(
            "the feed has reached {:?} of shard {shard}, others {}",
            published.get(&shard),
            self.oracle.applied(shard)
        ))
    }

    pub(super) fn check_final_feed(&mut self, lands: &Lands) {
        let Some((service, base)) = self.feed.as_ref().and_then(|service| Some((service, service.base.take()?))) else {
            return;
        };
        let mut events = service.consumed.take();
        if service.read(PageStart::Oldest).ok().as_ref() != Some(&events) {
            return self.oracle.report(
                self.now,
                "feed",
                "a consumer that has resumed has other events than one that begins now",
            );
        }
        self.plan.sabotage.alter_events(&mut events);
        let top = |name| {
            let query = ScoreQuery::new(name, Period::AllTime, RankingPart::Top, MAX_ENTRIES);
            service.feed.ranking(query, self.tools.environment().now()).map(|it| it.entries).unwrap_or_default()
        };
        let [land, declared]: [_; 2] = [Board::Land.into(), "tally".parse::<RankingName>().expect("a name")].map(top);
        self.stats.declared_scores = declared.len() as u64;
        (self.stats.feed_events, self.stats.whole_feeds) = (events.len() as u64, u64::from(base.is_empty));
        self.oracle.check_feed(self.now, (&base, &events), [&land, &declared], lands);
    }
}
