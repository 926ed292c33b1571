//! Newcomers and gateways in virtual time, on land that keeps the rules of camps.

use super::plots::distance;
use super::*;
use placement::HomeMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use world::{FieldView, World};

struct Commons {
    world: World,
    now: Mutex<Instant>,
    camps: Mutex<BTreeMap<ChunkId, Vec<FieldView>>>,
    reads: AtomicUsize,
    unavailable: Option<ChunkId>,
    /// The homes in which every read times out.
    silent_homes: Vec<&'static str>,
}

impl LandReader for Commons {
    fn now(&self) -> Instant {
        *self.now.lock().unwrap()
    }

    fn read(&self, chunk: ChunkId, _: ReadOptions) -> BoxFuture<'_, Result<ViewRead, Error>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        if self.silent_homes.contains(&self.home_of(chunk).as_str()) {
            *self.now.lock().unwrap() += READ_TIMEOUT;
            return std::future::ready(Err(unavailable(Reason::Timeout))).boxed();
        }

        let fields = self.camps.lock().unwrap().get(&chunk).cloned().unwrap_or_default();
        let view = (self.unavailable != Some(chunk)).then(|| ViewRead { fields, ..ViewRead::default() });
        std::future::ready(view.ok_or_else(|| unavailable(Reason::NoQuorum))).boxed()
    }
}

/// Eight shards in two regions, seen from a third.
fn homes() -> HomesReport {
    HomesReport {
        map: HomeMap { regions: vec!["IR".into(), "VA".into()], assigned: [2, 1].repeat(4), ..HomeMap::default() },
        region: "TO".into(),
        round_trips: [("TO".into(), 0), ("VA".into(), 200), ("IR".into(), 280)].into(),
    }
}

impl Commons {
    fn new() -> Self {
        let world = World::parse("commons", include_str!("../../../../../maps/worlds/commons.toml")).unwrap();
        Self {
            world,
            now: Mutex::new(Instant::now()),
            camps: Mutex::default(),
            reads: AtomicUsize::new(0),
            unavailable: None,
            silent_homes: Vec::new(),
        }
    }

    fn gateway(&self, number: u64, terrain: Option<Terrain>) -> Mutex<Frontier> {
        self.frontier(HomeFilter::ranked(&homes(), None).remove(0), number, terrain)
    }

    fn frontier(&self, filter: HomeFilter, number: u64, terrain: Option<Terrain>) -> Mutex<Frontier> {
        let plots = PlotRules::new(&self.world.rules, terrain);
        let towns = Towns::new(self.world.seed, plots, Arc::new(homes()), filter, origin::plain().chunk());
        Mutex::new(Frontier::new(towns, fastrand::Rng::with_seed(number)))
    }

    async fn ask(&self, frontier: &Mutex<Frontier>) -> FieldId {
        Search { frontier, land: self, anchor: origin::plain() }.run(None).await.unwrap()[0].field
    }

    fn home_of(&self, chunk: ChunkId) -> String {
        homes().map.of(Bucket::of_chunk(self.world.seed, chunk)).unwrap().to_owned()
    }

    /// The home of the site that a newcomer gets.
    async fn suggested_home(&self, failover: &HomeFailover) -> Result<String, Error> {
        let search = |home, give_up_at| async move {
            Search { frontier: &self.frontier(home, 0, None), land: self, anchor: origin::plain() }
                .run(give_up_at)
                .await
        };
        let sites = failover.run(self, HomeFilter::ranked(&homes(), None), search).await?;
        Ok(self.home_of(sites[0].field.chunk()))
    }

    fn found_camp(&self, field: FieldId) -> bool {
        let (rules, mut camps) = (self.world.rules.mechanics.camps.as_ref().unwrap(), self.camps.lock().unwrap());
        let town = camps.entry(field.chunk()).or_default();
        let is_clear = town.iter().all(|camp| distance(camp.field, field) > 2 * u32::from(rules.reserves));
        let fits = is_clear && town.len() < rules.per_chunk.into();

        let owner = format!("settler-{}", town.len()).parse().ok();
        town.extend(fits.then(|| FieldView {
            field,
            terrain: Terrain::Snow,
            owner,
            character: None,
            crop: None,
            structures: vec![rules.building],
            price: None,
            version: 1,
        }));
        fits
    }

    /// In each round, `per_round` newcomers get a site before any of them builds. Returns how many have failed three times.
    async fn settle(&self, gateways: &[Mutex<Frontier>], newcomers: usize, per_round: usize, round: Duration) -> usize {
        let (mut arriving, mut waiting, mut failed) = ((0..newcomers).map(|player| (player, 1)), Vec::new(), 0);
        while arriving.len() + waiting.len() > 0 {
            let mut attempts = Vec::new();
            for (player, tries) in waiting.drain(..).chain(arriving.by_ref().take(per_round)) {
                attempts.push((player, tries, self.ask(&gateways[player % gateways.len()]).await));
            }
            *self.now.lock().unwrap() += round;

            for (player, tries, _) in attempts.into_iter().filter(|(.., field)| !self.found_camp(*field)) {
                failed += usize::from(tries == 3);
                waiting.extend((tries < 3).then_some((player, tries + 1)));
            }
        }
        failed
    }

    /// The origin that a new client chooses, if the newest origin has `settlers`.
    async fn origin(&self, settlers: usize, previous: Option<FieldId>) -> FieldId {
        let plain = Search { frontier: &self.gateway(0, None), land: self, anchor: origin::plain() }.census().await;
        let newest = origin::candidates(self.world.seed).pop().unwrap();
        origin::choose(&[plain, origin::Census { origin: newest, settlers, is_complete: true }], previous)
    }

    fn town_sizes(&self) -> Vec<usize> {
        self.camps.lock().unwrap().values().map(Vec::len).collect()
    }
}

#[tokio::test]
#[ignore = "takes a long time"]
async fn a_launch_settles_beside_neighbours_at_home_and_a_new_gateway_finds_its_end() {
    let commons = Commons::new();
    let gateways: Vec<_> = (0..9).map(|number| commons.gateway(number, None)).collect();
    let failed = commons.settle(&gateways, 10_000, 167, Duration::from_secs(1)).await;
    let alone = commons.town_sizes().into_iter().filter(|size| *size == 1).count();
    assert!(failed + alone < 100, "{failed} failed, and {alone} are alone");

    let founder = |chunk: &ChunkId| homes().map.founder(Bucket::of_chunk(commons.world.seed, *chunk)).0;
    let shards: BTreeSet<u32> = commons.camps.lock().unwrap().keys().map(founder).collect();
    assert_eq!(shards, [3, 5, 7].into(), "Virginia's shards, without the directory's");

    commons.reads.store(0, Ordering::Relaxed);
    assert!(commons.found_camp(commons.ask(&commons.gateway(9, None)).await));
    assert!(commons.reads.into_inner() < 30);
}

#[tokio::test]
async fn a_quiet_world_has_one_village() {
    let commons = Commons::new();
    let gateways = [0, 1, 2].map(|number| commons.gateway(number, None));
    assert_eq!(commons.settle(&gateways, 12, 1, Duration::from_secs(20)).await, 0);
    assert_eq!(commons.town_sizes(), [12]);
}

#[tokio::test]
async fn a_town_that_is_closed_to_strangers_takes_four_friends() {
    let commons = Commons::new();
    let gateways = [commons.gateway(0, None)];
    let anna = commons.ask(&gateways[0]).await;
    assert!(commons.found_camp(anna));
    commons.settle(&gateways, 20, 1, Duration::from_secs(20)).await;

    let beside = |anchor| Search { frontier: &gateways[0], land: &commons, anchor };
    let free_field = FieldId::new(anna.x() + 1, anna.y()).unwrap();
    assert!(beside(free_field).next_door().await.is_none());

    for _ in 0..4 {
        let site = beside(anna).next_door().await.unwrap()[0].field;
        assert_eq!(site.chunk(), anna.chunk());
        assert!(commons.found_camp(site));
    }
    assert!(beside(anna).next_door().await.is_none());
}

#[tokio::test]
async fn a_town_whose_shard_is_down_is_passed_over() {
    let mut commons = Commons::new();
    let gateway = commons.gateway(0, None);
    commons.unavailable = Some(commons.ask(&gateway).await.chunk());
    assert_ne!(Some(commons.ask(&gateway).await.chunk()), commons.unavailable);

    let village = commons.unavailable.take();
    *commons.now.lock().unwrap() += Duration::from_secs(10);
    assert_eq!(Some(commons.ask(&gateway).await.chunk()), village);
}

#[tokio::test]
async fn newcomers_settle_in_the_next_home_while_theirs_has_no_quorum() {
    let mut commons = Commons { silent_homes: vec!["VA"], ..Commons::new() };
    let failover = HomeFailover::default();
    let began = commons.now();
    for _ in 0..2 {
        assert_eq!(commons.suggested_home(&failover).await.unwrap(), "IR");
        assert_eq!(commons.now() - began, 2 * READ_TIMEOUT, "only the first newcomer waits");
    }

    commons.silent_homes.clear();
    *commons.now.lock().unwrap() += Duration::from_secs(10);
    assert_eq!(commons.suggested_home(&failover).await.unwrap(), "VA");

    commons.silent_homes = vec!["VA", "IR"];
    assert!(matches!(commons.suggested_home(&failover).await, Err(Error::Unavailable { .. })));
}

#[tokio::test]
async fn every_terrain_is_found_whatever_the_seed() {
    let mut commons = Commons::new();
    for (number, landscape) in (1..=8).zip([world::Landscape::Hills, world::Landscape::Continents].repeat(4)) {
        commons.world.seed = world::WorldSeed::new(landscape, number).unwrap();
        for terrain in Terrain::ALL.into_iter().filter(|terrain| terrain.claimable()) {
            let site = commons.ask(&commons.gateway(0, Some(terrain))).await;
            let map = world::TerrainMap::new(commons.world.seed);
            let reserve = (0..49).map(|nth| FieldId::new(site.x() + nth % 7 - 3, site.y() + nth / 7 - 3).unwrap());
            assert_eq!(map.at(site), terrain);
            assert!(reserve.filter(|field| map.at(*field) == terrain).count() >= 33, "{site} is mostly {terrain}");
        }
    }
}

#[test]
fn a_region_gets_its_own_shards_or_the_nearest_that_are_reachable() {
    let (mut homes, home) = (homes(), |region: &str| HomeFilter::Home(Some(region.to_owned())));
    assert_eq!(HomeFilter::ranked(&homes, Some("IR")), [home("IR"), home("VA")]);
    assert_eq!(HomeFilter::ranked(&homes, None), [home("VA"), home("IR")]);
    homes.round_trips.remove("VA");
    assert_eq!(HomeFilter::ranked(&homes, Some("VA")), [home("IR"), home("VA")]);
    assert_eq!(HomeFilter::ranked(&HomesReport::default(), None), [HomeFilter::Any]);
}

#[test]
fn the_spiral_visits_each_chunk_once() {
    let visited: BTreeSet<_> = (0..49).filter_map(|index| towns::spiral(ChunkId::new(1, 3).unwrap(), index)).collect();
    assert_eq!(visited, (0..5).flat_map(|x| (0..7).map(move |y| ChunkId::new(x, y).unwrap())).collect());
}

#[tokio::test]
async fn a_world_stays_on_the_plain_while_its_only_town_is_unavailable() {
    let mut commons = Commons::new();
    assert_ne!(commons.origin(0, None).await, origin::plain());

    let site = commons.ask(&commons.gateway(0, None)).await;
    assert!(commons.found_camp(site));
    commons.unavailable = Some(site.chunk());
    assert_eq!(commons.origin(0, None).await, origin::plain());
    assert_eq!(commons.origin(1, Some(origin::plain())).await, origin::plain());
}

#[tokio::test]
async fn a_world_stays_on_the_plain_after_its_first_towns_have_lapsed() {
    let commons = Commons::new();
    let gateways = [commons.gateway(0, None)];
    commons.settle(&gateways, 64, 1, Duration::from_mins(1)).await;
    let first_towns: Vec<ChunkId> = commons.camps.lock().unwrap().keys().copied().collect();
    commons.settle(&gateways, 160, 1, Duration::from_mins(1)).await;

    commons.camps.lock().unwrap().retain(|town, _| !first_towns.contains(town));
    assert_eq!(commons.origin(0, None).await, origin::plain());
}

#[test]
fn a_new_world_begins_inland_and_one_of_release_5_stays_on_its_shore() {
    let candidates = origin::candidates(World::ice_age().seed);
    let choose = |settlers: [usize; 3]| {
        let census = |(&origin, settlers)| origin::Census { origin, settlers, is_complete: true };
        origin::choose(&candidates.iter().zip(settlers).map(census).collect::<Vec<_>>(), None)
    };

    let new = choose([0, 0, 0]);
    assert!([new.x(), new.y()].iter().all(|at| (200_000..800_000).contains(at)), "{new}");
    assert_eq!(choose([0, 1, 1]).to_string(), "58448,2149");
}
