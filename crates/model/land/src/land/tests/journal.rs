//! The journal's segments answer as the journal of feature level 3 does, whatever is in memory.

use super::actions::request;
use super::pages::{Pages, checkpoint, reopen};
use super::*;
use ::actions::journal::{JournalEntry, JournalFilter};
use ::actions::{AccessChange, Acted, Action, ActionRejection, ActionRequest, KeyedCommand};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const NINETY_DAYS: u64 = 90 * 24;

/// A land that loads pages from its store as a replica does.
pub(super) struct Paged {
    land: Land,
    store: Pages,
    loads: usize,
}

impl Paged {
    pub fn at(level: FeatureLevel) -> Self {
        let mut land = land();
        land.raise(level);
        Self { land, store: Pages::new(), loads: 0 }
    }

    pub fn land(&self) -> &Land {
        &self.land
    }

    fn load(&mut self, pages: Vec<LazyPage>) {
        for page in pages {
            self.loads += 1;
            self.land.load_page(page, self.store.get(&page.key()).map(Vec::as_slice)).unwrap();
        }
    }

    pub fn act(&mut self, now: u64, request: &ActionRequest) -> Acted {
        self.load(self.land.journal().segments_for(request).filter(|page| self.land.lacks_page(*page)).collect());
        self.land.act(Millis(now), request).0
    }

    pub fn journal(&mut self, filter: JournalFilter) -> Vec<JournalEntry> {
        loop {
            match self.land.journal().latest(filter) {
                Ok(entries) => return entries,
                Err(missing) => self.load(missing),
            }
        }
    }

    /// All entries, the latest first, read in pages of `limit`.
    fn all(&mut self, player: Option<PlayerName>, limit: u32) -> Vec<JournalEntry> {
        let mut all: Vec<JournalEntry> = Vec::new();
        loop {
            let page =
                self.journal(JournalFilter { before: all.last().map(|it| it.id), player, limit, redacted: false });
            let is_last = page.len() < limit as usize;
            all.extend(page);
            if is_last {
                return all;
            }
        }
    }

    fn evict(&mut self) {
        checkpoint(&mut self.land, &mut self.store);
        for _ in 0..2 {
            self.land.evict_cold(usize::MAX);
        }
        assert_eq!(self.land.loaded_bytes(), 0);
    }

    pub fn restart(&mut self) {
        checkpoint(&mut self.land, &mut self.store);
        let level = self.land.env.level;
        self.land = reopen(&self.store).unwrap();
        self.land.raise(level);
    }

    fn split(&mut self, first: Bucket) -> Self {
        checkpoint(&mut self.land, &mut self.store);
        let mut child = Self { land: self.land.split_off(first), store: Pages::new(), loads: 0 };
        for (key, page) in std::mem::take(&mut self.store) {
            if let PageKey::JournalSegment(id) = key {
                for (store, half) in [&mut self.store, &mut child.store].into_iter().zip(id.cut(&page, first).unwrap())
                {
                    store.extend(half.map(|(id, page)| (PageKey::JournalSegment(id), page)));
                }
            } else {
                let goes = key.bucket(self.land.env.seed).is_some_and(|bucket| bucket >= first);
                if goes { &mut child.store } else { &mut self.store }.insert(key, page);
            }
        }
        child
    }

    fn absorb(&mut self, mut child: Self) {
        checkpoint(&mut child.land, &mut child.store);
        for (key, page) in child.store.into_iter().filter(|(key, _)| *key != PageKey::Head) {
            assert!(self.store.insert(key, page).is_none(), "both have {key:?}");
        }
        self.land.absorb(child.land);
    }
}

fn player(nth: u64) -> PlayerName {
    name(&format!("player {nth}"))
}

fn grant(nth: u64, key: u64) -> ActionRequest {
    request(&format!("day/{key}"), Action::Keyed(KeyedCommand::Grant(player(nth), Acorns(5))))
}

/// A world of one shard, or of two.
struct World {
    left: Paged,
    right: Option<(Bucket, Paged)>,
}

impl World {
    fn shards(&mut self) -> impl Iterator<Item = &mut Paged> {
        std::iter::once(&mut self.left).chain(self.right.as_mut().map(|(_, right)| right))
    }

    fn act(&mut self, now: u64, request: &ActionRequest) -> Acted {
        match &mut self.right {
            Some((first, right)) if request.action.bucket(right.land.env.seed) >= *first => right.act(now, request),
            _ => self.left.act(now, request),
        }
    }

    fn split_or_merge(&mut self, first: Bucket) {
        match self.right.take() {
            Some((_, right)) => self.left.absorb(right),
            None => self.right = Some((first, self.left.split(first))),
        }
    }

    /// The entries without their numbers, which the two levels count differently.
    fn entries(&mut self, player: Option<PlayerName>, limit: u32) -> Vec<JournalEntry> {
        let mut all: Vec<JournalEntry> = self.shards().flat_map(|shard| shard.all(player, limit)).collect();
        for entry in &mut all {
            entry.id.number = 0;
        }
        all
    }
}

#[test]
fn evictions_restarts_splits_and_merges_change_no_answer_and_no_page() {
    for seed in 0..12 {
        let mut draws = (0_u64..).map(|nth| xxh3_64_with_seed(&nth.to_be_bytes(), seed));
        let mut below = move |end: u64| draws.next().unwrap() % end;
        let mut worlds = [(); 3].map(|()| World { left: Paged::at(FeatureLevel::THIRD), right: None });
        let (mut now, raised_at) = (0, below(1_000));

        for step in 0..4_000 {
            let [released, calm, restless] = &mut worlds;
            if step == raised_at {
                calm.shards().chain(restless.shards()).for_each(|shard| shard.land.raise(FeatureLevel::FOURTH));
            }
            match below(1_000) {
                0..10 => restless.shards().for_each(Paged::evict),
                10..15 => restless.shards().for_each(Paged::restart),
                15..19 => {
                    let first = Bucket(1 + u16::try_from(below(65_535)).unwrap());
                    for world in &mut worlds {
                        world.split_or_merge(first);
                    }
                }
                19..22 => {
                    // The two shards may count their hours differently.
                    let (hours, shards) =
                        ([1, NINETY_DAYS / 2][usize::from(below(2) == 0)], 1 + usize::from(below(3) > 0));
                    for world in &mut worlds {
                        world.shards().take(shards).for_each(|shard| shard.land.tick(hours));
                    }
                }
                22..30 => {
                    let (about, limit) =
                        ((below(2) == 0).then(|| player(below(40))), 1 + u32::try_from(below(200)).unwrap());
                    assert_eq!(
                        restless.entries(about, limit),
                        released.entries(about, 200),
                        "seed {seed}, step {step}"
                    );
                }
                kind => {
                    now += below(4) / 3;
                    let (nth, key) = (below(40), below(60));
                    let ban = || request(&format!("ban/{key}"), Action::Access(AccessChange::Ban(player(nth))));
                    let request = if kind < 100 { ban() } else { grant(nth, key) };
                    let [released, calm, restless] = worlds.each_mut().map(|world| world.act(now, &request));
                    assert_eq!([&calm, &restless], [&released; 2], "seed {seed}, step {step}");
                }
            }
        }

        let [released, calm, restless] = &mut worlds;
        assert!(restless.left.loads > 0, "seed {seed}");
        for ((released, calm), restless) in released.shards().zip(calm.shards()).zip(restless.shards()) {
            calm.evict();
            restless.evict();
            assert!(calm.store == restless.store, "seed {seed}: replicas have different pages");
            assert_eq!(restless.land.parts().journal.len(), released.land.parts().journal.len());
        }
    }
}

#[test]
fn a_daily_grant_loads_nothing_writes_each_entry_once_and_levels_off() {
    const PLAYERS: u64 = 300;
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    let size = |store: &Pages| store.values().map(Vec::len).sum::<usize>();
    let (mut written, mut levels) = (0, Vec::new());

    for day in 0..120 {
        for nth in 0..PLAYERS {
            assert!(!shard.act(day * PLAYERS + nth, &grant(nth, day)).repeated);
        }
        shard.land.tick(24);
        written += shard.land.clone().take_changes().iter().flat_map(|(_, page)| page).map(Vec::len).sum::<usize>();
        shard.evict();
        levels.push((shard.land.parts().journal.len(), shard.store.len(), shard.land.heap_bytes()));
        if day == 89 {
            assert!(written < size(&shard.store) * 3 / 2, "{written} bytes written for {}", size(&shard.store));
        }
    }

    let ((entries, pages, bytes), last) = (levels[95], levels[119]);
    assert_eq!((entries as u64, shard.loads), (90 * PLAYERS, 0));
    assert_eq!((last.0, last.1), (entries, pages));
    assert!(last.2 < bytes + bytes / 10 && bytes < 20 * entries, "{bytes} bytes, then {}", last.2);
    assert!(shard.act(0, &grant(7, 30)).repeated && !shard.act(0, &grant(7, 29)).repeated);
    assert_eq!(shard.loads, 1);
    assert_eq!(shard.journal(JournalFilter { limit: 200, ..JournalFilter::default() }).len(), 200);
    assert!(shard.loads <= 5, "{} segments for one page of the audit log", shard.loads);
}

#[test]
fn entries_of_level_3_move_into_segments_and_keep_their_age() {
    let mut shard = Paged::at(FeatureLevel::THIRD);
    shard.act(5, &grant(1, 1));
    shard.land.tick(10);
    shard.restart();
    shard.land.raise(FeatureLevel::FOURTH);
    shard.land.tick(NINETY_DAYS - 10);
    shard.restart();

    assert!(!shard.store.keys().any(|key| matches!(key, PageKey::Journal(_))));
    let other = request("day/1", Action::Keyed(KeyedCommand::Grant(player(1), Acorns(6))));
    assert_eq!(shard.act(6, &other).outcome, Err(ActionRejection::KeyReused));
    shard.land.tick(1);
    assert!(!shard.act(7, &grant(1, 1)).repeated);
}

#[test]
fn a_damaged_or_missing_segment_is_refused() {
    let mut shard = Paged::at(FeatureLevel::FOURTH);
    for key in 0..3 {
        shard.act(0, &grant(1, key));
        shard.land.tick(key % 2);
    }
    shard.evict();
    let wanted = shard.land.journal().segments_for(&grant(1, 0)).next().unwrap();
    let page = &shard.store[&wanted.key()];

    assert!(shard.land.load_page(wanted, None).is_err());
    for cut in 0..page.len() {
        assert!(shard.land.load_page(wanted, Some(&page[..cut])).is_err(), "cut at {cut}");
    }
    let mut other_key = page.clone();
    other_key[page.windows(5).position(|bytes| bytes == b"day/0").unwrap()] = b'm';
    assert!(shard.land.load_page(wanted, Some(&other_key)).is_err(), "the index would not find it");
    shard.land.load_page(wanted, Some(page)).unwrap();
}
