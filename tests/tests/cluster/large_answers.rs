//! Many callers read the largest answers at once. Each gets its answer or a 429, no connection is closed, and another player plays on.

use client::{Client, Error};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, Size, StandaloneGateway, must, until};
use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use world::{Change, ChannelAddress, ChannelHolder, CharacterId, ChunkId, Command, Edit, FieldId, Json};

const KIB: usize = 1 << 10;
const CALLERS: usize = 100;
const LINES: usize = 256;
const WORLD: &str = "
    collections = [{ name = 'board', on = 'key', read = 'public', write = 'service', max_bytes = 16384 }]
    channels = [
        { name = 'town', on = 'chunk', read = 'public', post = 'anybody', keep = 256, max_bytes = 4096 },
        { name = 'wall', on = 'player', read = 'public', post = 'anybody', keep = 256, max_bytes = 4096 },
        { name = 'news', on = 'key', read = 'public', post = 'anybody', keep = 256, max_bytes = 4096 },
    ]
";
const TOWN: &str = "/v1/chunks/484/127/channels/town";
/// The callers share an address, whose rate limit would refuse most of their reads before they reach the node.
const NO_RATE_LIMITS: &str = "http.requests_per_s = 1000000\nhttp.commands_per_s = 1000000\n";
/// Far above the usual time, because the tests' programs are not optimized.
const SLOWEST_COMMAND: Duration = Duration::from_secs(5);

/// A route whose answer players or services can make large.
struct Large {
    route: &'static str,
    /// `#` stands for a small number that differs between callers, so that few of their reads are equal.
    path: &'static str,
    /// The least size of the largest answer, which shows that [`fill`] has filled it.
    kib: usize,
    needs_service: bool,
    callers: usize,
}

impl Large {
    /// For an answer of many small values, which an unoptimized gateway encodes slowly.
    const fn by_few(self) -> Self {
        Self { callers: CALLERS / 5, ..self }
    }
}

const fn public(route: &'static str, path: &'static str, kib: usize) -> Large {
    Large { route, path, kib, needs_service: false, callers: CALLERS }
}

const fn private(route: &'static str, path: &'static str, kib: usize) -> Large {
    Large { route, path, kib, needs_service: true, callers: CALLERS }
}

const LARGE: &[Large] = &[
    public("/v1/chunks/{cx}/{cy}/channels/{channel}", "/v1/chunks/484/127/channels/town?after=#", 1_000),
    public("/v1/players/{name}/channels/{channel}", "/v1/players/farmer0/channels/wall?after=#&read=eventual", 1_000),
    public("/v1/channels/{channel}/{key}", "/v1/channels/news/elks", 1_000),
    public("/v1/data/{collection}/{key}", "/v1/data/board/#", 16),
    private("/v1/data/{collection}", "/v1/data/board?limit=200", 1_000),
    private("/v1/audit", "/v1/audit?limit=200", 32),
    private("/v1/events", "/v1/events?limit=1000", 128).by_few(),
    private("/v1/players/{name}/export", "/v1/players/farmer0/export", 1_000).by_few(),
    public("/v1/history", "/v1/history?x=30976&y=8128&w=64&h=64&limit=1000", 128).by_few(),
    public("/v1/view", "/v1/view?x=30976&y=8128&w=1#&h=64", 128).by_few(),
    public("/openapi.json", "/openapi.json", 128),
];

/// The other routes. They take the same way as those above.
const OTHERS: &[&str] = &[
    // These answers have at most 200 kB.
    "/v1/fields/{x}/{y}",
    "/v1/fields/{x}/{y}/data/{collection}",
    "/v1/fields/{x}/{y}/home",
    "/v1/logins",
    "/v1/players",
    "/v1/players/{name}",
    "/v1/players/{name}/account",
    "/v1/players/{name}/chunks",
    "/v1/players/{name}/data/{collection}",
    "/v1/players/{name}/inbox",
    "/v1/players/{name}/logins",
    "/v1/players/{name}/timers",
    "/v1/progress",
    "/v1/rankings/{board}",
    "/v1/rules",
    "/v1/sites",
    "/v1/trades",
    // These answers are large only with land or cheers in thousands of places, which would take minutes to fill.
    "/v1/cheers",
    "/v1/me",
    "/v1/players/{name}/land",
    "/v1/tiles/{level}/{bx}/{by}",
];

fn start(name: &str, live: &str, arguments: &[&str]) -> (Cluster, StandaloneGateway) {
    let mut cluster = Cluster::prepare_exclusive(name, Size { nodes: 1, shards: 2 });
    cluster.found_with(WORLD);
    must(std::fs::write(cluster.home(N1).join("live.toml"), live));
    cluster.up_with(arguments);

    let (data, address) = (cluster.data(), cluster.spare_address());
    cluster.cli().json(&format!("cluster add-gateway {} --http {address}", data.display()), 0);
    must(std::fs::write(data.join("g1/live.toml"), live));
    let gateway = StandaloneGateway::spawn_in(&cluster.cli(), data, address);
    gateway.await_readiness(200);
    (cluster, gateway)
}

fn text(bytes: usize) -> Json {
    must(Json::parse(&format!("\"{}\"", "x".repeat(bytes - 2))))
}

async fn fill_channel(client: &Client, name: &str, holder: ChannelHolder) {
    let channel = ChannelAddress { name: must(name.parse()), holder };
    let post = async |_| _ = must(client.service().post(channel, text(4 * KIB), None).await);
    stream::iter(0..LINES).for_each_concurrent(64, post).await;
}

async fn fill_town(client: &Client) {
    fill_channel(client, "town", ChannelHolder::Chunk(must(ChunkId::new(484, 127)))).await;
}

async fn fill(client: &Client) {
    // The largest view has 64 times as many fields, which an unoptimized gateway would encode for minutes.
    let claim_row = async |row: u32| {
        let farmer = must(client.player(&format!("farmer{row}")));
        must(farmer.submit(Command::Register).await);
        let claim = async |column: u32| {
            let field = must(FieldId::new(30_976 + column, 8_128 + row));
            let claimed = farmer.submit(Command::Claim { field, character: CharacterId(0) }).await;
            assert!(matches!(claimed, Ok(_) | Err(Error::Rejected(..))), "{claimed:?}");
        };
        stream::iter(0..64).for_each_concurrent(None, claim).await;
    };
    stream::iter(0..16).for_each_concurrent(None, claim_row).await;

    let write = async |nth: usize| {
        let edits = vec![Edit::write(must("board".parse()), text(16 * KIB))];
        must(
            client
                .service()
                .change(None, Change::default().with_key(must(format!("{nth:02}").parse()), edits), None)
                .await,
        );
    };
    stream::iter(0..CALLERS).for_each_concurrent(16, write).await;

    fill_town(client).await;
    fill_channel(client, "wall", ChannelHolder::Player(must("farmer0".parse()))).await;
    fill_channel(client, "news", ChannelHolder::Key(must("elks".parse()))).await;
}

/// Sends all requests before it reads any answer. Returns the number of answers by status, and the size of the largest.
fn read_at_once(callers: &[Api], path: &str) -> (BTreeMap<u16, usize>, usize) {
    let connections: Vec<_> = callers.iter().map(|caller| must(TcpStream::connect(&caller.addr))).collect();
    for (nth, (mut connection, caller)) in connections.iter().zip(callers).enumerate() {
        let path = path.replace('#', &format!("{nth:02}"));
        let token =
            caller.token.as_ref().map_or_else(String::new, |token| format!("Authorization: Bearer {token}\r\n"));
        let request = format!("GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n{token}\r\n");
        must(connection.write_all(request.as_bytes()));
    }

    let (mut statuses, mut largest) = (BTreeMap::new(), 0);
    for mut connection in connections {
        let mut response = Vec::new();
        must(connection.set_read_timeout(Some(LONG)).and_then(|()| connection.read_to_end(&mut response)));
        let status = String::from_utf8_lossy(response.get(9..12).expect("the gateway answers")).parse();
        *statuses.entry(must(status)).or_default() += 1;
        largest = largest.max(response.len());
    }
    (statuses, largest)
}

/// Runs `work` while `player` posts a line every 20 ms. Returns the time of the slowest post.
fn while_playing(player: &Api, work: impl FnOnce()) -> Duration {
    let (playing, stop) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        let slowest = scope.spawn(move || {
            let mut slowest = Duration::ZERO;
            while stop.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
                let began = Instant::now();
                player.post("/v1/chunks/9/9/channels/town", &json!({"value": 1})).expect(200);
                slowest = slowest.max(began.elapsed());
            }
            slowest
        });

        // The sender is dropped also if `work` panics.
        let playing = playing;
        work();
        drop(playing);
        slowest.join().expect("every post succeeds")
    })
}

fn service(cluster: &Cluster) -> Api {
    Api::holding(cluster, N1, &cluster.cli().json("cluster token --service studio --may read,export,audit,events", 0))
}

fn listen(http: &str, after: usize) -> Viewer {
    let (mut viewer, _) = Viewer::welcomed(http, "a-listener-of-a-channel", None);
    viewer.send(&json!({"type": "listen", "id": 7, "channel": {"name": "town", "chunk": [484, 127]}, "after": after}));
    viewer
}

fn assert_all_routes_are_listed(document: &Value) {
    let paths = document["paths"].as_object().expect("the routes").iter();
    // The cluster's routes are for operators, and their answers grow only with the cluster.
    let documented = paths.filter(|(route, item)| item.get("get").is_some() && !route.starts_with("/v1/cluster"));
    let listed: BTreeSet<&str> = LARGE.iter().map(|large| large.route).chain(OTHERS.iter().copied()).collect();
    let unlisted: Vec<_> =
        documented.map(|(route, _)| route).filter(|route| !listed.contains(route.as_str())).collect();
    assert!(unlisted.is_empty(), "add {unlisted:?} to `LARGE` and to `fill`, or to `OTHERS`");
}

#[test]
fn many_callers_of_each_large_answer_get_200_or_429_and_no_connection_closes() {
    let (cluster, gateway) = start("large-answers", NO_RATE_LIMITS, &["--history"]);
    let (anybody, service, operator) = (Api::of(&cluster, N1), service(&cluster), cluster.operator());
    assert_all_routes_are_listed(&anybody.get("/openapi.json").expect(200));
    operator.run(fill(operator.client()));
    until("the history has the events", LONG, || {
        let reply = service.get("/v1/events?limit=1&sync=true");
        if reply.status == 200 { Ok(()) } else { Err(reply.body) }
    });

    let player = Api::enter(&cluster, N1, "sid");
    for addr in [&gateway.http, &anybody.addr] {
        let here = |caller: &Api| Api { addr: addr.clone(), token: caller.token.clone() };
        let check = |what: &str, work: &dyn Fn()| {
            let began = Instant::now();
            let slowest = while_playing(&here(&player), work);
            println!("{addr} {what}: {:?}, the slowest post {slowest:?}", began.elapsed());
            assert_eq!(cluster.metric(N1, "icefarm_slow_clients_total"), 0, "{what} has closed a connection");
            assert!(slowest < SLOWEST_COMMAND, "{what} has delayed a command by {slowest:?}");
        };

        for Large { route, path, kib, needs_service, callers } in LARGE {
            check(route, &|| {
                let callers = vec![here(if *needs_service { &service } else { &anybody }); *callers];
                let (statuses, largest) = read_at_once(&callers, path);
                println!("{statuses:?}, at most {largest} bytes");
                assert!(statuses.keys().all(|status| [200, 429].contains(status)), "{route}: {statuses:?}");
                assert!(largest >= kib * KIB, "{route}: the largest answer has only {largest} bytes");
            });
        }
        check("listen", &|| {
            let listeners: Vec<_> = (0..CALLERS).map(|after| listen(addr, after)).collect();
            for mut listener in listeners {
                let first = listener.receive_control().expect("the socket stays open");
                assert!(first["next"] == LINES || first["problem"]["status"] == 429, "{}", first["problem"]);
            }
        });
    }
    cluster.end();
}

#[test]
fn players_of_one_address_share_reads_of_a_full_channel_and_get_429_beyond_their_rate_unlike_a_service() {
    // A slow machine would never exceed the default rate. This one allows 2 MiB a second.
    let (cluster, gateway) = start("charged-answers", "http.requests_per_s = 64", &[]);
    let operator = cluster.operator();
    operator.run(fill_town(operator.client()));
    let enter = |nth| gateway.serving(&Api::enter(&cluster, N1, &format!("p{nth}")));
    let players: Vec<Api> = (0..CALLERS).map(enter).collect();

    let reads = || cluster.metric(N1, "icefarm_reads_total");
    let before = reads();
    let (statuses, _) = read_at_once(&players, TOWN);
    let asked = reads() - before;
    println!("{statuses:?} with {asked} reads at the node");
    assert!(statuses.keys().eq(&[200, 429]) && statuses[&200] < CALLERS / 2, "{statuses:?}");
    assert!(asked < CALLERS as u64 / 2, "{asked} reads at the node");

    // The address may be in debt now, which holds up neither its commands nor a service.
    players[0].post(TOWN, &json!({"value": 1})).expect(200);
    let services = vec![gateway.serving(&service(&cluster)); CALLERS];
    assert_eq!(read_at_once(&services, TOWN).0, [(200, CALLERS)].into());
    cluster.end();
}
