//! Follows a cluster round by round, and appends its events to the feed.

use crate::error::Error;
use crate::feed::Feed;
use crate::retention::Retention;
use crate::store::{Head, Row, Scores};
use archive::{AppliedSlot, EventSink, Flush, Followed, Follower, Horizon, Lineage, Nodes, Replay, Workers};
use paxos::Slot;
use placement::{ClusterId, SKIPPED_SLOTS, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::history::EventId;
use world::access::{AccessEntry, AccessRecord};
use world::{AccountStatus, ErrandId, EventKind, FeatureLevel, PlayerName, WorldEvent};
use xxhash_rust::xxh3::xxh3_128;

/// A node that does not answer may have the slots that the others lack. A new base loses events, so it waits this long for the node.
const GAP_PATIENCE: Duration = Duration::from_secs(15);

/// What a step has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The world was loaded from the cluster. Unless this begins the world's first feed, the feed has a gap here.
    Base,
    /// A round has ended.
    Round(Followed),
}

/// What a [`Publisher`] works with.
#[derive(Clone, Copy)]
pub struct PublisherConfig<'a> {
    /// The cluster.
    pub cluster: ClusterId,
    /// How long events are kept.
    pub retention: Retention,
    /// The time between two checkpoints of a shard.
    pub checkpoint_interval: Duration,
    /// A round with more events than this may take several commits.
    pub commit_events: usize,
    /// Whether the cluster has had a history service. If the feed is new, that service's consumers have missed events.
    pub has_predecessor: bool,
    /// Further threads for the replay.
    pub workers: Option<&'a dyn Workers>,
    /// Replaces the world's store by an empty one.
    pub new_world: &'a dyn Fn() -> Result<Replay, archive::Error>,
}

/// The writer of a feed.
pub struct Publisher<'a> {
    nodes: &'a dyn Nodes,
    feed: &'a Feed,
    config: PublisherConfig<'a>,
    follower: Option<Follower>,
    /// The shards have had their turns for a checkpoint up to this time.
    checkpointed: Duration,
    gap_since: Option<Duration>,
    synced: Option<Duration>,
    /// When a complete round began, and the trades that it has left open. A trade is acknowledged before its outcome is in the logs.
    unsettled: Option<(Duration, BTreeSet<ErrandId>)>,
    /// The deleted players, as of the world's slots.
    deleted: BTreeSet<PlayerName>,
}

impl<'a> Publisher<'a> {
    /// `stored` has the world's store if the feed [has a base](Feed::has_base).
    pub fn new(
        nodes: &'a dyn Nodes,
        feed: &'a Feed,
        stored: Option<Replay>,
        config: PublisherConfig<'a>,
    ) -> Result<Self, Error> {
        feed.check_cluster(config.cluster)?;

        let head = feed.head();
        let follower = head
            .source
            .zip(stored)
            .filter(|_| head.has_base)
            .map(|(source, world)| Follower::open(source, world, head.lineage));
        // An operator empties a store of checkpoints that is damaged.
        let follower = follower.transpose()?.filter(|follower| follower.world().shards().next().is_some());
        let checkpointed = nodes.elapsed();
        let deleted = follower.iter().flat_map(|it| players_with(it.world(), AccountStatus::is_deleted)).collect();
        Ok(Self {
            nodes,
            feed,
            config,
            follower,
            checkpointed,
            gap_since: None,
            synced: None,
            unsettled: None,
            deleted,
        })
    }

    /// The feed has everything that was acknowledged before this time of [`Nodes::elapsed`].
    pub fn synced(&self) -> Option<Duration> {
        self.synced
    }

    /// The world, once it has a base.
    pub fn world(&mut self) -> Option<&mut Replay> {
        self.follower.as_mut().map(Follower::world_mut)
    }

    /// Stops publishing.
    pub fn into_world(self) -> Option<Replay> {
        self.follower.map(Follower::into_world)
    }

    /// Loads a base if there is none, and otherwise runs a round. After an error that [is not transient](Error::is_transient), or if the
    /// future is dropped, the publisher must not be used again.
    pub async fn step(&mut self, horizon: Horizon) -> Result<Step, Error> {
        let Some(follower) = &mut self.follower else { return self.rebase().await.map(|()| Step::Base) };
        self.feed.follow_week(self.nodes.now())?;

        let began = self.nodes.elapsed();
        let (head, crops) = (self.feed.head(), crop_names(follower.world()));
        let mut sink = Sink {
            feed: self.feed,
            is_head_changed: crops != head.crops,
            head: Head { crops, ..head },
            cluster: self.config.cluster,
            nodes: self.nodes,
            rows: Vec::new(),
            deleted: &mut self.deleted,
            workers: self.config.workers,
            commit_events: self.config.commit_events,
        };
        let followed = match follower.round(self.nodes, horizon, self.config.workers, &mut sink).await {
            Err(error @ Error::Follow(archive::Error::RolledBack)) => {
                // The published slots will be decided again, and differently.
                self.follower = None;
                self.feed.append(Head { has_base: false, published: BTreeMap::new(), ..self.feed.head() }, &[])?;
                return Err(error);
            }
            followed => followed?,
        };

        fill_rankings(self.feed, follower.world_mut())?;

        let gap_since = self.gap_since.take().unwrap_or(began);
        match followed {
            Followed::Complete if horizon == Horizon::Acknowledged => {
                let open = open_trades(follower.world());
                self.note_complete(began, open);
            }
            Followed::Complete | Followed::Partial(_) => {}
            Followed::Gap { is_certain: false, .. } if began < gap_since + GAP_PATIENCE => {
                self.gap_since = Some(gap_since);
            }
            Followed::Gap { .. } => self.follower = None,
        }
        Ok(Step::Round(followed))
    }

    /// Replaces [`PublisherConfig::retention`].
    pub fn set_retention(&mut self, retention: Retention) {
        self.config.retention = retention;
    }

    /// The work between two steps, for which no event has to wait: checkpoints and retention. Each call stores only a few shards.
    pub fn maintain(&mut self) -> Result<(), Error> {
        let (Some(follower), now) = (&mut self.follower, self.nodes.elapsed()) else { return Ok(()) };

        let shards = u32::try_from(follower.world().shards().count()).unwrap_or(u32::MAX).max(1);
        let (turn, waited) = (self.config.checkpoint_interval / shards, now.saturating_sub(self.checkpointed));
        let due = (1..=shards).take_while(|count| turn * *count <= waited).last().unwrap_or(0);
        follower.checkpoint(due as usize, self.config.workers)?;
        self.checkpointed = if due == shards { now } else { self.checkpointed + turn * due };

        self.feed.prune(self.config.retention, now)
    }

    fn note_complete(&mut self, began: Duration, open: BTreeSet<ErrandId>) {
        if open.is_empty() {
            (self.synced, self.unsettled) = (Some(began), None);
            return;
        }
        if let Some((earlier, _)) = self.unsettled.take_if(|(_, trades)| trades.is_disjoint(&open)) {
            self.synced = Some(earlier);
        }
        self.unsettled.get_or_insert((began, open));
    }

    async fn rebase(&mut self) -> Result<(), Error> {
        let (source, head) = (Follower::source(self.nodes, self.config.cluster).await?, self.feed.head());
        if head.has_base {
            self.feed.append(Head { has_base: false, ..head.clone() }, &[])?;
        }
        let follower = Follower::fetch_base(self.nodes, source, (self.config.new_world)()?).await?;
        let world = follower.world();
        // Otherwise the base would lack changes of land that the rankings will not count again.
        let behind = shard_behind(world, &head);
        // After a recovery, the cluster may never have those slots, or that shard, again.
        let is_patient = self.nodes.elapsed() < *self.gap_since.get_or_insert(self.nodes.elapsed()) + GAP_PATIENCE;
        if let Some(shard) = behind.filter(|_| is_patient) {
            return Err(
                archive::Error::Unavailable(format!("the checkpoint of shard {shard} is older than the feed")).into()
            );
        }
        let (now, lands) = (self.nodes.now(), world.lands());
        let id = EventId(xxh3_128(&[self.feed.cursor(head.next + 1).feed, head.next].map(u64::to_le_bytes).concat()));
        // The consumers of a restored world know events that it has lost.
        let is_restored = world.shards().any(|(_, slot, _)| slot.0 >= SKIPPED_SLOTS);
        let gap = (head.source.is_some() || self.config.has_predecessor || is_restored).then(|| Row {
            id,
            time: now,
            stored: now,
            event: WorldEvent::new(EventKind::Gap),
        });
        let hidden = players_with(world, |status| status != AccountStatus::Active);
        self.deleted = players_with(world, AccountStatus::is_deleted).collect();
        let head = Head {
            source: Some(source),
            has_base: true,
            published: BTreeMap::new(),
            lineage: follower.lineage().clone(),
            level: world.shards().map(|(.., state)| state.level()).fold(head.level, FeatureLevel::max),
            ..head
        };
        self.feed.rebase(
            head,
            gap.as_slice(),
            (lands.iter().copied().flat_map(|land| land.fields().owners()), hidden.collect()),
        )?;
        self.gap_since = None;

        // The declared rankings lack the gains of the gap, and readers must not see that until the next round has ended.
        fill_rankings(self.feed, self.follower.insert(follower).world_mut())
    }
}

/// The players on the access list whose status `matches`.
fn players_with(world: &Replay, matches: fn(AccountStatus) -> bool) -> impl Iterator<Item = PlayerName> {
    let records = world.lands().into_iter().flat_map(|land| land.access().after(0));
    records.filter_map(move |AccessRecord { entry, .. }| match entry {
        AccessEntry::Player(player, standing) => matches(standing.status).then_some(player),
        AccessEntry::Token(_) | AccessEntry::ExpiringToken(..) | AccessEntry::Horizon(_) => None,
    })
}

/// A shard whose published events `world` does not have yet.
fn shard_behind(world: &Replay, head: &Head) -> Option<ShardId> {
    let slots: BTreeMap<ShardId, _> = world.shards().map(|(shard, slot, _)| (shard, slot)).collect();
    let is_behind =
        |(shard, published): &(&ShardId, &Slot)| !world.ended().has(**shard) && slots.get(shard) < Some(*published);
    head.published.iter().find(is_behind).map(|(shard, _)| *shard)
}

/// Reads the declared rankings from the world, once for each version of the rules: a ranking that was absent from some version has
/// missed gains. All events of `world` must be in the feed.
fn fill_rankings(feed: &Feed, world: &mut Replay) -> Result<(), Error> {
    let lands = world.lands();
    let Some(rules) = lands.first().map(|land| land.rules()) else { return Ok(()) };
    let (version, declared) = (u64::from(rules.version), &rules.mechanics.logic.rankings);

    let filled = feed.read().rankings().filled().clone();
    if filled.rules == version || declared.is_empty() && filled.names.is_empty() {
        return Ok(());
    }
    if lands.iter().any(|land| land.rules().version != rules.version) || shard_behind(world, &feed.head()).is_some() {
        return Ok(());
    }

    let declared = declared.clone();
    let mut scores: BTreeMap<_, _> = declared.iter().map(|ranking| (ranking.name, Scores::new())).collect();
    if !declared.is_empty() {
        world.for_each_player_document(|player, document| {
            for ranking in &declared {
                let score = ranking.score(document);
                if score != 0 {
                    scores.entry(ranking.name).or_default().insert(player, score);
                }
            }
        })?;
    }
    feed.fill(version, scores)
}

fn crop_names(world: &Replay) -> Vec<String> {
    let game = world.shards().find_map(|(.., state)| state.game());
    game.iter().flat_map(|game| &game.rules().crops).map(|crop| crop.name.clone()).collect()
}

fn open_trades(world: &Replay) -> BTreeSet<ErrandId> {
    world
        .lands()
        .into_iter()
        .flat_map(|land| {
            land.parts().activities.errands_after(None).filter_map(|errand| land.activities().transaction_of(errand.id))
        })
        .collect()
}

/// Collects the events of a round.
struct Sink<'a> {
    feed: &'a Feed,
    head: Head,
    cluster: ClusterId,
    nodes: &'a dyn Nodes,
    rows: Vec<Row>,
    deleted: &'a mut BTreeSet<PlayerName>,
    workers: Option<&'a dyn Workers>,
    commit_events: usize,
    is_head_changed: bool,
}

impl EventSink for Sink<'_> {
    type Error = Error;

    fn set_lineage(&mut self, lineage: &Lineage) {
        self.is_head_changed |= !self.head.lineage.has_same_boots(lineage);
        self.head.lineage.clone_from(lineage);
    }

    fn push(&mut self, applied: AppliedSlot, mut events: Vec<WorldEvent>) {
        withhold_hidden_lines(self.deleted, &mut events);
        let AppliedSlot { shard, slot, time, level } = applied;
        if events.is_empty() || self.head.published.get(&shard) >= Some(&slot) {
            return;
        }
        self.head.published.insert(shard, slot);
        self.head.level = self.head.level.max(level);

        // After a rollback, a slot is used again at another time. Consumers must not take its events for duplicates.
        let salt = if level >= FeatureLevel::FOURTH { u128::from(time.0) << 64 } else { 0 };
        let (stored, place) = (self.nodes.now(), xxh3_128(&wire::codec::encode(&(self.cluster, shard, slot))) ^ salt);
        let id = |nth: u128| EventId(xxh3_128(&place.wrapping_add(nth).to_le_bytes()));
        self.rows.extend((0..).zip(events).map(|(nth, event)| Row { id: id(nth), time, stored, event }));
    }

    fn due_flush(&mut self) -> Option<Flush<'_, Error>> {
        (self.rows.len() >= self.commit_events)
            .then(|| Box::new(|| append(self.feed, &mut self.head, &mut self.rows, self.workers)) as _)
    }

    fn flush(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.is_head_changed) || !self.rows.is_empty() {
            append(self.feed, &mut self.head, &mut self.rows, self.workers)?;
        }
        Ok(())
    }
}

/// Adds the deletions among `events` to `deleted`, and removes the quotations of those players' lines. A line can be reported between the
/// deletion of its author and its purge.
fn withhold_hidden_lines(deleted: &mut BTreeSet<PlayerName>, events: &mut [WorldEvent]) {
    for event in events {
        if event.kind == EventKind::Deleted {
            deleted.extend(event.player);
        } else if event.line.is_some() && event.quoted_player().is_some_and(|author| deleted.contains(&author)) {
            *event = event.clone().without_value();
        }
    }
}

fn append(feed: &Feed, head: &mut Head, rows: &mut Vec<Row>, workers: Option<&dyn Workers>) -> Result<(), Error> {
    feed.append_with(std::mem::take(head), rows, workers)?;
    rows.clear();
    *head = feed.head();
    Ok(())
}

#[test]
fn a_report_after_the_authors_deletion_is_stored_without_its_text() {
    use world::channel::{ChannelAddress, ChannelHolder, Line, Stamp};

    let sid: PlayerName = "sid".parse().unwrap();
    let mail = ChannelAddress { name: "mail".parse().unwrap(), holder: ChannelHolder::Player(sid) };
    let line = Line::new(Stamp { number: 1, time: world::Millis(0) }, Some(sid), world::Json::parse("7").unwrap());
    let report = WorldEvent::of_line(EventKind::LineReported, None, mail, line);

    let mut events = [report.clone(), WorldEvent::of(EventKind::Deleted, sid), report.clone()];
    withhold_hidden_lines(&mut BTreeSet::new(), &mut events);
    assert_eq!([&events[0], &events[2]], [&report, &report.clone().without_value()]);
}
