//! The game world of every run: its seed, its rule book, and a pool of claimable fields for each shard.

use placement::{ShardId, ShardMap};
use std::sync::OnceLock;
use world::rules::logic::GameLogic;
use world::rules::{Building, Character, Crop, Effects};
use world::{
    Acorns, Bucket, BuildingId, ChannelAddress, ChannelHolder, ChunkId, CollectionName, CropId, DocumentKey, FieldId,
    Holder, PlayerName, RuleBook, Terrain, TerrainMap, World, WorldSeed,
};

/// The world of every run.
pub const SEED: WorldSeed = WorldSeed(20_020_315);
/// The building that is a camp in the [`commons`].
pub const CAMP: BuildingId = BuildingId(1);
/// The crop of the [first orders](add_first_orders).
pub const CLOVER: CropId = CropId(3);
/// Fields taken from each chunk.
const FIELDS: usize = 24;
/// Chunks taken for each shard, so that every one sees many commands.
const CHUNKS_PER_SHARD: usize = 8;
/// Chunks looked at in each direction: with 256 shards, every one finds enough.
const CHUNKS: u32 = 80;

/// The founding shard of the `nth` pool.
pub fn shard(nth: usize) -> ShardId {
    ShardId(u32::try_from(nth + 1).expect("few shards"))
}

/// The bucket that holds `field`.
pub fn bucket_of(field: FieldId) -> Bucket {
    Bucket::of_chunk(SEED, field.chunk())
}

/// A claimable field in the `nth` of many chunks.
pub fn any_field(nth: usize) -> FieldId {
    all()[nth % all().len()].1[0]
}

/// The claimable fields of one shard, chunk by chunk.
#[derive(Clone, Debug, Default)]
pub struct FieldPool {
    chunks: Vec<&'static [FieldId]>,
}

impl FieldPool {
    /// The pool of each shard of `map`, in its order.
    pub fn of(map: &ShardMap) -> Vec<Self> {
        let mut pools = vec![Self::default(); map.shards().len()];
        let mut wanting = pools.len() * CHUNKS_PER_SHARD;
        for (bucket, fields) in all() {
            if wanting == 0 {
                break;
            }
            let shard = map.shard_of(*bucket).shard;
            let at = map.shards().iter().position(|info| info.shard == shard).expect("it is of this map");
            if pools[at].chunks.len() < CHUNKS_PER_SHARD {
                pools[at].chunks.push(fields);
                wanting -= 1;
            }
        }
        pools
    }

    /// The `nth` field, taken from the chunks in turn. `None` after the last.
    pub fn field(&self, nth: usize) -> Option<FieldId> {
        let chunk = self.chunks.get(nth % self.chunks.len().max(1))?;
        chunk.get(nth / self.chunks.len()).copied()
    }

    /// The pool's fields in `chunk`, if it has that chunk.
    pub fn fields_in(&self, chunk: ChunkId) -> Option<&'static [FieldId]> {
        self.chunks.iter().copied().find(|fields| fields[0].chunk() == chunk)
    }
}

/// The rule book of every run. Crops ripen within seconds.
fn rules() -> RuleBook {
    let effects = |harvest, ripening, tending| Effects { harvest, ripening, tending };
    let crop = |name: &str, ripens_after_ms, yields| Crop {
        name: name.to_owned(),
        glyph: 'c',
        about: String::new(),
        ripens_after_ms,
        yields: Acorns(yields),
        tending: 25,
        grows_on: Terrain::ALL.into_iter().collect(),
    };

    let mut rules = RuleBook::default();
    rules.version = 1;
    rules.name = "sim".into();
    rules.starting_acorns = Acorns(100);
    rules.fields_per_chunk = 64;
    rules.max_price = Acorns(1_000);
    rules.characters =
        vec![Character { name: "mammoth".to_owned(), glyph: 'M', about: String::new(), effects: effects(20, 0, 0) }];
    rules.crops = vec![crop("moss", 400, 3), crop("lichen", 3_000, 11)];
    rules.buildings = vec![Building {
        name: "igloo".to_owned(),
        glyph: 'o',
        about: String::new(),
        effects: effects(0, 5, 5),
        costs: Acorns(20),
    }];
    rules
}

/// The rules of most runs. With `levels`, every harvest also sends points to the player's shard.
pub fn usual_rules(levels: bool) -> RuleBook {
    let mut book = rules();
    book.mechanics.levels = levels.then(|| World::ice_age().rules.mechanics.levels).flatten();
    book
}

/// A collection on players, a public one on fields, one on keys, boosts, calls that may grant, and perhaps a channel on each kind of holder,
/// counters on players and keys, and a ranking.
pub fn logic(has_channels: bool, has_economy: bool) -> GameLogic {
    const TABLES: &str = "
        collections = [
            { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 20 },
            { name = 'soil', on = 'field', read = 'public', write = 'service', max_bytes = 20 },
            { name = 'chest', on = 'key', read = 'readers', write = 'service', max_bytes = 20 },
        ]
        calls = { max_grant = 10 }
        boosts = { max_ripening = 50, max_harvest = 100 }
    ";
    let channel = |keys| format!("{{ {keys}, keep = {KEPT_LINES}, max_age = '2h', max_bytes = 20 }}");
    let channels = [
        "name = 'town', on = 'chunk', read = 'landowners', post = 'landowners'",
        "name = 'board', on = 'key', read = 'readers', post = 'readers', readers = 'chest'",
        "name = 'mail', on = 'player', read = 'owner', post = 'anybody'",
    ];
    let channels = if has_channels { channels.map(channel).join(", ") } else { String::new() };

    let economy = "rankings = [{ name = 'tally', collection = 'tally', member = 'n' }]
        collections = [
            { name = 'tally', on = 'player', read = 'owner', write = 'service', max_bytes = 20 },
            { name = 'goal', on = 'key', read = 'public', write = 'service', max_bytes = 20 },";
    let tables = if has_economy { TABLES.replace("collections = [", economy) } else { TABLES.to_owned() };

    let world =
        World::parse("test", &format!("{tables}channels = [{channels}]\n{}", World::ice_age().without_mechanics()));
    world.expect("the tables are valid").rules.mechanics.logic
}

/// Adds the collections in which the workload of timers marks its changes, and lets it give land.
pub fn add_timers(logic: &mut GameLogic) {
    const TABLES: &str = "collections = [
        { name = 'diary', on = 'player', read = 'owner', write = 'service', max_bytes = 20 },
        { name = 'deed', on = 'field', read = 'public', write = 'service', max_bytes = 20, ends_with_ownership = false },
    ]";
    let world = World::parse("test", &format!("{TABLES}\n{}", World::ice_age().without_mechanics()));
    logic.collections.extend(world.expect("the tables are valid").rules.mechanics.logic.collections);
    logic.may_give_land = true;
}

/// The collection on players that [`add_timers`] adds.
pub fn diary() -> world::CollectionName {
    "diary".parse().expect("a name")
}

/// The collection on fields that [`add_timers`] adds.
pub fn deed() -> world::CollectionName {
    "deed".parse().expect("a name")
}

/// The lines that each channel keeps.
pub const KEPT_LINES: u16 = 8;

/// The channel of a chunk's landowners.
pub fn town(chunk: ChunkId) -> ChannelAddress {
    ChannelAddress { name: "town".parse().expect("a name"), holder: ChannelHolder::Chunk(chunk) }
}

/// The channel of a chest's readers.
pub fn board(guild: DocumentKey) -> ChannelAddress {
    ChannelAddress { name: "board".parse().expect("a name"), holder: ChannelHolder::Key(guild) }
}

/// A player's mailbox.
pub fn mail(player: PlayerName) -> ChannelAddress {
    ChannelAddress { name: "mail".parse().expect("a name"), holder: ChannelHolder::Player(player) }
}

/// The collection on players.
pub fn pack() -> CollectionName {
    "pack".parse().expect("a name")
}

/// The collection on fields.
pub fn soil() -> CollectionName {
    "soil".parse().expect("a name")
}

/// The collection on keys.
pub fn chest() -> CollectionName {
    "chest".parse().expect("a name")
}

/// The only member of the documents with counters.
pub const COUNTER: &str = "n";

/// The collection with the counter of a player or a key.
pub fn counters_on(holder: Holder) -> CollectionName {
    if holder.key().is_some() { "goal" } else { "tally" }.parse().expect("a name")
}

/// The keys of the chests.
pub fn guilds() -> [DocumentKey; 3] {
    ["elks", "owls", "yaks"].map(|key| key.parse().expect("a key"))
}

/// The collection on this kind of holder.
pub fn collection_on(holder: Holder) -> CollectionName {
    match holder {
        Holder::Player(_) => pack(),
        Holder::Field(_) => soil(),
        Holder::Key(_) => chest(),
    }
}

/// The mechanics of the shipped commons, at prices and counts that players reach within a run.
pub fn commons(lapses_after_h: u32) -> RuleBook {
    let shipped = World::parse("commons.toml", include_str!("../../../../maps/worlds/commons.toml"));
    let shipped = shipped.expect("the shipped world is valid").rules.mechanics;
    let mut book = rules();
    let mechanics = &mut book.mechanics;

    // A day's three orders differ in their crops.
    book.crops.push(Crop { name: "sedge".to_owned(), ripens_after_ms: 1_500, ..book.crops[0].clone() });
    for terrain in Terrain::ALL.into_iter().filter(|terrain| terrain.claimable()) {
        for (crop, count) in [(0, 2), (1, 1), (2, 1)] {
            let mut order = shipped.orders[0];
            (order.crop, order.terrain, order.count, order.pays) = (CropId(crop), terrain, count, Acorns(50));
            mechanics.orders.push(order);
        }
    }

    book.buildings.push(Building { name: "camp".to_owned(), ..book.buildings[0].clone() });
    let mut camps = shipped.camps.expect("the commons have camps");
    (camps.building, camps.costs, camps.per_chunk) = (CAMP, [0, 5, 20].map(Acorns).into(), 5);

    mechanics.camps = Some(camps);
    mechanics.helping = shipped.helping;
    mechanics.levels = shipped.levels;
    mechanics.binds_starting_acorns = shipped.binds_starting_acorns;
    mechanics.lapses_after_h = Some(lapses_after_h);
    book
}

/// Adds two first orders to the [`commons`]. No daily order has their crop, so the oracle can tell the deliveries apart.
pub fn add_first_orders(book: &mut RuleBook) {
    book.crops.push(Crop { name: "clover".to_owned(), ..book.crops[0].clone() });
    let mut order = World::ice_age().rules.mechanics.first_orders[0];
    for count in [1, 3] {
        (order.crop, order.count) = (CLOVER, count);
        book.mechanics.first_orders.push(order);
    }
}

fn all() -> &'static [(Bucket, Vec<FieldId>)] {
    static ALL: OnceLock<Vec<(Bucket, Vec<FieldId>)>> = OnceLock::new();
    ALL.get_or_init(|| {
        let terrain = TerrainMap::new(SEED);
        let mut all = Vec::new();
        for cy in 0..CHUNKS {
            for cx in 0..CHUNKS {
                let chunk = ChunkId::new(cx + 100, cy + 100).expect("on the grid");
                let fields = (0..4_096).step_by(37).filter_map(|offset| chunk.field(offset));
                let fields: Vec<FieldId> = fields.filter(|&field| terrain.at(field).claimable()).take(FIELDS).collect();
                if fields.len() == FIELDS {
                    all.push((Bucket::of_chunk(SEED, chunk), fields));
                }
            }
        }
        all
    })
}
