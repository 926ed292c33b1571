//! Many revocations beside open sockets, and when their records go.

use super::*;
use actions::{AccessChange, Action, PruneStep};
use auth::{Subject, Token, TokenKey};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Size, StandaloneGateway};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::{Instant, SystemTime};
use world::{Millis, TokenId};

const DAY_MS: u64 = 24 * 3_600_000;
/// A socket that is silent for three minutes is closed.
const PING_INTERVAL: Duration = Duration::from_mins(1);
const RECORDS: &str = "icefarm_access_records";
const CHECKS: &str = "icefarm_gateway_token_checks_total";

fn now() -> Millis {
    Millis(must(must(SystemTime::UNIX_EPOCH.elapsed()).as_millis().try_into()))
}

/// Does what the leader does when this many days have passed since the first revocation.
fn pass_days(cluster: &Cluster, days: u64) {
    let (sdk, step) = (cluster.operator(), PruneStep::Age { hours: 24 * days, wall: now().plus(days * DAY_MS) });
    sdk.run(apply_once(sdk.client().service(), AccessChange::Prune(step)));
}

/// Retries with one key. On a busy machine, a checkpoint or the pruning of a million records outlasts the client's time-out.
async fn apply_once(service: client::Service, change: AccessChange) {
    let key = format!("{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(format!("{change:?}")));
    let began = Instant::now();
    while let Err(error) = service.act_with_key(Action::Access(change), key.clone()).await {
        assert!(matches!(error, client::Error::Unavailable { .. }) && began.elapsed() < LONG, "{error}");
    }
}

/// Revokes `tokens` tokens that last a day and then `players` players, none of whom has one of the `sockets` at node 1. Prints the cost.
fn revoke_beside_sockets(nodes: u32, sockets: usize, tokens: u64, players: u64) {
    let maximum = getrlimit(Resource::Nofile).maximum;
    must(setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }));
    let mut cluster = Cluster::prepare("revocations", Size { nodes, shards: 1 });
    cluster.found();
    must(fs::write(cluster.home(N1).join("live.toml"), "[http]\nrequests_per_s = 100000\noverload_lag_ms = 0\n"));
    must(harness::Cluster::configure(&cluster, N1, Some("[storage]"), "memory_mib = 16"));
    cluster.up();

    let (sdk, pid, http) = (cluster.operator(), cluster.pid(N1), cluster.http(N1));
    let (key, id) = (must(TokenKey::load(&cluster.data().join("ca/token.key"))), cluster.profile().cluster);
    let token_of = |nth| key.issue(&Token::new(id, Subject::Player(must(format!("online {nth}").parse())), Millis(0)));
    let open = |nth| Viewer::welcomed(&http, &format!("the-page-of-player-{nth}"), Some(&token_of(nth).to_hex())).0;
    let mut pinged = Instant::now();
    let mut keep_alive = |sockets: &mut [Viewer]| {
        if pinged.elapsed() >= PING_INTERVAL {
            pinged = Instant::now();
            for socket in sockets {
                socket.send(&json!({"type": "ping", "id": 7}));
            }
        }
    };
    let mut open = (0..sockets).map(open).fold(Vec::new(), |mut all, socket| {
        all.push(socket);
        keep_alive(&mut all);
        all
    });
    let first_checks = cluster.metric(N1, CHECKS);

    let file_bytes = || fs::metadata(cluster.home(N1).join("data/ACCESS")).map_or(0, |file| file.len());
    let cpu = || must(harness::procfs::cpu_seconds(pid));
    let mut last = (Instant::now(), cpu());
    let mut report = |what: &str| {
        let (began, cpu_before) = std::mem::replace(&mut last, (Instant::now(), cpu()));
        let (seconds, cpu, memory) = (began.elapsed().as_secs_f64(), last.1 - cpu_before, memory_mib(pid, "VmRSS"));
        let (file, checks) = (file_bytes(), cluster.metric(N1, CHECKS));
        println!("{what}: {seconds:.1} s, {cpu:.1} s of CPU, {memory} MiB, ACCESS {file} bytes, {checks} checks");
    };
    let mut revoke = |count: u64, change: &dyn Fn(u64) -> AccessChange| {
        for first in (0..count).step_by(10_000) {
            in_bulk(&sdk, first..count.min(first + 10_000), |nth| apply_once(sdk.client().service(), change(nth)));
            keep_alive(&mut open);
        }
    };
    let await_records =
        |count| cluster.nodes().for_each(|node| _ = cluster.wait_metric(node, RECORDS, |it| it == count));
    report("sockets open");

    let (issued, expires) = (now(), now().plus(DAY_MS));
    let token = |nth: u64| TokenId(nth.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    revoke(tokens, &|nth| AccessChange::RevokeExpiring { token: token(nth), issued, expires });
    await_records(tokens);
    report("tokens revoked");
    revoke(players, &|nth| AccessChange::Revoke(must(format!("offline {nth}").parse())));
    await_records(tokens + players);
    report("players revoked");
    let whole_file = file_bytes();

    pass_days(&cluster, 1);
    await_records(tokens + players + 1);
    report("nothing pruned");
    pass_days(&cluster, 3);
    await_records(players + 1);
    until("the file is compacted", LONG, || (file_bytes() < whole_file / 2).then_some(()).ok_or_else(String::new));
    report("tokens pruned");
    let checks = cluster.metric(N1, CHECKS);
    assert_eq!(checks, first_checks);

    // This also answers the gateway's pings. After the close, those answers would fail before the goodbye is read.
    open[..2].iter_mut().for_each(assert_open);
    must(sdk.run(sdk.client().service().revoke_signed_token(&token_of(0))));
    must(sdk.run(sdk.client().service().ban(must("online 1".parse()))));
    assert_eq!([open[0].closed().2["status"].take(), open[1].closed().2["status"].take()], [401, 403]);
    assert_eq!(cluster.metric(N1, CHECKS), checks + 2);
    open[2..].iter_mut().for_each(assert_open);
}

fn assert_open(socket: &mut Viewer) {
    socket.send(&json!({"type": "ping", "id": 8}));
    socket.control_where("pong", |pong| pong["id"] == 8);
}

#[test]
fn revocations_wake_only_their_own_sockets_and_are_pruned_at_every_node() {
    revoke_beside_sockets(3, 50, 3_000, 300);
}

#[test]
fn a_record_goes_when_its_token_has_expired_or_lost_its_key_even_at_a_node_that_was_down() {
    let mut cluster = Cluster::start("pruning", SMALL);
    let (cli, gateway) = (cluster.cli(), StandaloneGateway::start(&cluster));
    let scrat = register(&cluster, "scrat");
    let [short, long, lasting] =
        ["--days 1", "--days 30", ""].map(|days| cli.json(format!("cluster token scrat {days}").trim(), 0));
    let (mut socket, _) = Viewer::welcomed(&gateway.http, "the-page-of-a-thief", long["token"].as_str());
    let revoke = |issued: &Value| cli.json(&format!("admin token revoke {}", issued["token"].as_str().unwrap()), 0);
    let operator = Api::holding(&cluster, N2, &json!({ "token": cluster.profile().token.to_hex() }));
    operator.post("/v1/tokens/revoke", &json!({ "token": short["token"] })).expect(200);
    revoke(&long);
    revoke(&lasting);
    assert_eq!(socket.closed().2["status"], 401);
    drop(gateway);
    cluster.wait_metric(N3, RECORDS, |records| records == 3);

    cluster.kill(N3);
    pass_days(&cluster, 3);
    cli.json("admin player revoke scrat", 0);
    cluster.run_nodes(&[N3]);
    cluster.wait_metric(N3, RECORDS, |records| records == 4);
    let again = cli.json("cluster token scrat", 0);
    revoke(&again);
    await_status(&cluster, &again, 401);

    let _ = cli.words("admin rotate token-key").expect(0);
    let of_new_key = cli.json("cluster token scrat", 0);
    revoke(&of_new_key);
    await_status(&cluster, &again, 401);
    let _ = cli.words("admin rotate token-key --finish").expect(0);
    cluster.down();
    cluster.up();

    // The horizon, the player, and the token of the new key.
    for node in THREE {
        cluster.wait_metric(node, RECORDS, |records| records == 3);
    }
    for issued in [&again, &of_new_key] {
        await_status(&cluster, issued, 401);
    }
    await_status(&cluster, &cli.json("cluster token scrat", 0), 200);
    assert_eq!(recover(&cluster, &scrat), 403, "the player's record still voids the recovery code");
    cluster.end();
}

mod extended {
    #[test]
    #[ignore = "takes a long time"]
    fn a_million_revocations_beside_five_thousand_sockets() {
        super::revoke_beside_sockets(1, 5_000, 1_000_000, 100_000);
    }
}
