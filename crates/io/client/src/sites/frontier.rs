//! The towns that take newcomers now. Their number follows the rate of arrivals: a quiet world fills one town after the other, and a launch
//! spreads over hundreds, so that no chunk is hot and few newcomers go for the same plot.

use super::plots::{Occupancy, distance};
use super::towns::{Town, Towns};
use paxos::NodeId;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use world::FieldId;

/// How many towns one request compares, and how many sites it gets.
pub(super) const SAMPLE: usize = 3;
/// One town is open for this many recent arrivals.
const ARRIVALS_PER_TOWN: usize = 6;
/// Up to this many recent arrivals share one town.
const QUIET_ARRIVALS: usize = 12;
/// Newcomers from other gateways may be about to take this many of a town's last plots.
const CONTESTED_ROOM: usize = 4;
const MAX_OPEN: usize = 512;
/// How long a request counts as an arrival. It is brief, so that a script which asks and never settles scatters nobody.
const REQUEST_WINDOW: Duration = Duration::from_secs(2);
/// How long a new settler counts as one. Settlers show the arrivals at all gateways together.
const SETTLER_WINDOW: Duration = Duration::from_secs(10);
/// A suggested plot is avoided for this long, while its player decides.
const HOLD: Duration = Duration::from_secs(30);
/// A plot is drawn from this many of the best: while one town is open, and otherwise.
const QUIET_DRAW: usize = SAMPLE;
const BUSY_DRAW: usize = 32;
/// A town whose read has failed is passed over for this long.
const SUSPENSION: Duration = Duration::from_secs(10);
/// In quiet times the search starts over this often, and finds land that has become free.
const RESTART_INTERVAL: Duration = Duration::from_mins(1);

/// A town as it was just read.
#[derive(Debug)]
pub(super) struct Survey {
    pub town: Town,
    pub occupancy: Occupancy,
    /// The node that answered.
    pub node: Option<NodeId>,
}

/// A suggested plot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Choice {
    pub field: FieldId,
    pub neighbours: usize,
    pub leader: Option<NodeId>,
}

#[derive(Debug)]
struct OpenTown {
    town: Town,
    /// Its number of players at the last read.
    settlers: Option<usize>,
    /// When each plot was last suggested first.
    suggested: BTreeMap<FieldId, Instant>,
    suspended_until: Option<Instant>,
}

#[derive(Debug)]
pub(super) struct Frontier {
    towns: Arc<Towns>,
    /// By position.
    open: BTreeMap<u64, OpenTown>,
    /// The position from which further towns are opened.
    next: u64,
    requests: Arrivals,
    settlers: Arrivals,
    started: Instant,
    random: fastrand::Rng,
}

impl Frontier {
    pub fn new(towns: Towns, random: fastrand::Rng) -> Self {
        let (open, requests, settlers) = Default::default();
        Self { towns: Arc::new(towns), open, next: 0, requests, settlers, started: Instant::now(), random }
    }

    pub fn towns(&self) -> Arc<Towns> {
        self.towns.clone()
    }

    pub fn note_request(&mut self, now: Instant) {
        self.requests.add(now, 1);
        if self.width(now) == 1 && now >= self.started + RESTART_INTERVAL {
            self.open.clear();
            (self.next, self.started) = (0, now);
        }
    }

    /// How many towns should be open.
    fn width(&self, now: Instant) -> usize {
        let (requests, settlers) =
            (self.requests.within(now, REQUEST_WINDOW), self.settlers.within(now, SETTLER_WINDOW));
        // A rush shows in requests first, and this gateway sees only a part of them.
        if requests.max(settlers) <= QUIET_ARRIVALS { 1 } else { settlers.max(2 * requests) / ARRIVALS_PER_TOWN }
    }

    /// A few random towns among those that should be open.
    pub fn sample(&mut self, now: Instant) -> Vec<Town> {
        let width = self.width(now);
        let is_usable = |open: &&OpenTown| open.suspended_until.is_none_or(|until| until <= now);
        let lacking = width.saturating_sub(self.open.values().filter(is_usable).count());
        for _ in 0..lacking.min(SAMPLE).min(MAX_OPEN - self.open.len()) {
            let Some(town) = self.towns.first_from(self.next) else { break };
            self.next = town.index + 1;
            self.open.insert(
                town.index,
                OpenTown { town, settlers: None, suggested: BTreeMap::new(), suspended_until: None },
            );
        }

        let mut sample = self.random.choose_multiple(self.open.values().filter(is_usable).take(width), SAMPLE);
        self.random.shuffle(&mut sample);
        sample.into_iter().map(|open| open.town.clone()).collect()
    }

    pub fn observe(&mut self, now: Instant, Survey { town, occupancy, .. }: &Survey) {
        let Some(open) = self.open.get_mut(&town.index) else { return };
        let count = occupancy.settlers.len();
        self.settlers.add(now, count.saturating_sub(open.settlers.unwrap_or(count)));
        open.settlers = open.settlers.max(Some(count));

        if occupancy.room == 0 {
            self.open.remove(&town.index);
        }
    }

    pub fn suspend(&mut self, now: Instant, town: &Town) {
        if let Some(open) = self.open.get_mut(&town.index) {
            open.suspended_until = Some(now + SUSPENSION);
        }
    }

    /// The first position that may have room.
    pub fn start(&self) -> u64 {
        self.open.keys().next().copied().unwrap_or(self.next)
    }

    /// Closes the towns before position `index`.
    pub fn skip_to(&mut self, index: u64) {
        self.open = self.open.split_off(&index);
        self.next = self.next.max(index);
    }

    /// Chooses plots in these towns, which have room.
    pub fn choose(&mut self, now: Instant, mut surveys: Vec<Survey>, anchor: FieldId) -> Vec<Choice> {
        // Best is a town whose only player waits for company; worst is one whose last plots others are about to take.
        surveys.sort_by_cached_key(|survey| {
            let expected = survey
                .occupancy
                .free
                .iter()
                .filter(|plot| self.was_suggested(&survey.town, **plot, now, REQUEST_WINDOW))
                .count();
            let company = survey.occupancy.settlers.len() + expected;
            let room = survey.occupancy.room.saturating_sub(expected);
            (room == 0, room <= CONTESTED_ROOM, company == 0, company > 1)
        });

        let drawn: Vec<Vec<FieldId>> = surveys.iter().map(|survey| self.draw(now, survey, anchor)).collect();
        if let Some((survey, plots)) = surveys.first().zip(drawn.first())
            && let Some(open) = self.open.get_mut(&survey.town.index)
        {
            open.suggested.extend(plots.first().map(|plot| (*plot, now)));
        }

        // The alternatives are in other towns if possible, because the first may be full by then.
        let nth_of_each = |nth: usize| {
            surveys.iter().zip(&drawn).filter_map(move |(survey, plots)| {
                Some(Choice {
                    field: *plots.get(nth)?,
                    neighbours: survey.occupancy.settlers.len(),
                    leader: survey.node,
                })
            })
        };
        (0..SAMPLE).flat_map(nth_of_each).take(SAMPLE).collect()
    }

    /// The free plots nearest to a town's players and to `anchor`, in random order. Those that were suggested lately come last.
    fn draw(&mut self, now: Instant, Survey { town, occupancy, .. }: &Survey, anchor: FieldId) -> Vec<FieldId> {
        let Occupancy { settlers, free, .. } = occupancy;
        let remoteness = |plot: &FieldId| {
            2 * settlers.iter().map(|settler| distance(*plot, *settler)).min().unwrap_or(0) + distance(*plot, anchor)
        };

        let mut plots = free.clone();
        self.random.shuffle(&mut plots);
        plots.sort_by_cached_key(|plot| (self.was_suggested(town, *plot, now, REQUEST_WINDOW), remoteness(plot)));
        plots.truncate(if self.width(now) == 1 { QUIET_DRAW } else { BUSY_DRAW });
        self.random.shuffle(&mut plots);
        plots.sort_by_key(|plot| self.was_suggested(town, *plot, now, HOLD));
        plots
    }

    fn was_suggested(&self, town: &Town, plot: FieldId, now: Instant, within: Duration) -> bool {
        self.open.get(&town.index).and_then(|open| open.suggested.get(&plot)).is_some_and(|at| now < *at + within)
    }
}

/// The times of the latest arrivals: as many as open the most towns.
#[derive(Debug, Default)]
struct Arrivals(VecDeque<Instant>);

impl Arrivals {
    fn add(&mut self, now: Instant, count: usize) {
        self.0.extend(std::iter::repeat_n(now, count));
        self.0.drain(..self.0.len().saturating_sub(MAX_OPEN * ARRIVALS_PER_TOWN));
    }

    fn within(&self, now: Instant, window: Duration) -> usize {
        self.0.len() - self.0.partition_point(|at| *at + window <= now)
    }
}
