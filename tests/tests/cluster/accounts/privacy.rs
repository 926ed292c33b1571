//! What an export contains, and who still sees the name of a deleted player.

use super::*;
use actions::MAX_BLOCKED;
use client::ReadOptions;
use cluster_tests::feed::{events, service, types};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Program, Size};
use harness::Postgres;
use wire::history::{EventFilter, PageStart};

const ERIKA: &str = "ErikaMuster";

fn one_node(name: &str) -> Cluster {
    Cluster::start(name, Size { nodes: 1, shards: 2 })
}

fn give(api: &Api, nth: u32, verb: &str) {
    api.command(field(nth), verb, &json!({})).expect(200);
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn reasons(export: &Value) -> Vec<&Value> {
    list(&export["missing"]).iter().map(|missing| &missing["reason"]).collect()
}

/// Erika leaves her name on fred's land, in his inbox, in his trades and in his block list.
fn meet_and_delete(cluster: &Cluster, fred: &Api) {
    let erika = Api::enter(cluster, N1, ERIKA);
    give(&erika, 0, "claim");
    give(fred, 1, "claim");
    give(&erika, 1, "cheer");
    erika.post("/v1/trades", &json!({"with": "fred", "give": {"acorns": 1}})).expect(201);
    fred.post("/v1/trades", &json!({"with": ERIKA, "give": {"acorns": 2}})).expect(201);
    fred.post(&format!("/v1/players/{ERIKA}/block"), &json!({})).expect(200);

    assert!(fred.get("/v1/players/fred/inbox?sync=true").expect(200).to_string().contains(ERIKA));
    let _ = cluster.cli().words(&format!("admin player delete {ERIKA}")).expect(0);
}

fn assert_only_the_trusted_see_the_name(cluster: &Cluster, _history: &Program) {
    let issued = register(cluster, "fred");
    let (fred, anybody) = (Api::holding(cluster, N1, &issued), Api::of(cluster, N1));
    meet_and_delete(cluster, &fred);

    let mut shown = vec![
        anybody.get("/v1/events?sync=true").expect(200).to_string(),
        anybody.get("/v1/history?x=30930&y=8190&w=2&h=1").expect(200).to_string(),
    ];
    for path in ["events", "players/fred/inbox", "players/fred/export", "trades", "me"] {
        shown.push(fred.get(&format!("/v1/{path}")).expect(200).to_string());
    }

    let mut socket = Viewer::following(&cluster.http(N1), fred.token.as_deref(), "me");
    shown.push(socket.control("me").to_string());
    socket.send(&json!({"type": "events", "id": 1}));
    shown.push(socket.control("events").to_string());

    // A player's own connection passes no gateway.
    let sdk = Operator::connect(profile_of(cluster, &issued));
    let (player, history) = (must(sdk.client().player("fred")), sdk.client().history());
    shown.push(format!("{:?}", must(sdk.run(history.events(EventFilter::default(), PageStart::Oldest, 100)))));
    shown.push(format!("{:?}", must(sdk.run(player.trades()))));
    shown.push(format!("{:?}", must(sdk.run(player.state(ReadOptions::strong()))).trades));
    shown.push(format!("{:?}", must(sdk.run(player.follow().next())).trades));
    shown.push(cluster.cli().json("admin player export fred", 0).to_string());
    assert!(!format!("{:?}", must(sdk.run(player.progress()))).contains(ERIKA));
    for text in shown {
        assert!(!text.contains(ERIKA) && text.contains("~deleted"), "{text}");
    }
    assert_eq!(fred.get("/v1/progress").expect(200)["progress"]["blocked"], json!([]));
    assert!(!anybody.get("/v1/rankings/land").expect(200).to_string().contains(ERIKA));

    // Not even the cursor tells her name from one that nobody ever had.
    let by_name = |name: &str| anybody.get(&format!("/v1/events?player={name}&limit=1")).expect(200);
    assert_eq!([ERIKA, "erikamuster", "~deleted"].map(by_name), ["stranger"; 3].map(by_name));
    let filter = EventFilter::default().player(Some(must(ERIKA.parse())));
    assert_eq!(must(sdk.run(history.events(filter, PageStart::Oldest, 100))).events, []);
    assert_eq!(anybody.post("/v1/players", &json!({"name": "~deleted"})).status, 400);

    let studio = Api::holding(cluster, N1, &cluster.cli().json("cluster token --service crm --may events,export", 0));
    let hers = events(&cluster.cli(), &format!("--player {ERIKA} --type claimed"));
    assert_eq!(hers[0]["player"], ERIKA);
    assert_eq!(list(&studio.get(&format!("/v1/events?player={ERIKA}&type=claimed")).expect(200)["events"]), hers);
    assert!(list(&studio.get(&format!("/v1/players/{ERIKA}/export")).expect(200)["events"]).contains(&hers[0]));
}

#[test]
fn a_deleted_name_is_hidden_from_players_with_the_feed_in_a_file() {
    let cluster = one_node("redaction-file");
    assert_only_the_trusted_see_the_name(&cluster, &service(&cluster, ""));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_deleted_name_is_hidden_from_players_with_the_feed_in_a_database() {
    let (cluster, database) = (one_node("redaction-database"), must(Postgres::start()));
    assert_only_the_trusted_see_the_name(&cluster, &service(&cluster, &format!("--database {}", database.url())));
}

#[test]
fn a_deleted_name_takes_no_room_in_a_block_list() {
    let cluster = one_node("redaction-blocks");
    let (fred, operator) = (Api::enter(&cluster, N1, "fred"), cluster.operator());
    register(&cluster, "p0");
    in_bulk(&operator, 0..MAX_BLOCKED as u64, |nth| {
        let player = must(operator.client().player("fred"));
        async move { _ = must(player.block(must(format!("p{nth}").parse())).await) }
    });
    let block = |name: &str| fred.post(&format!("/v1/players/{name}/block"), &json!({}));
    assert_eq!(block("sid").expect(409)["reason"], "too_many_blocked");

    let _ = cluster.cli().words("admin player delete p0").expect(0);
    assert!(list(&block("sid").expect(200)["progress"]["blocked"]).contains(&json!("sid")));
    assert_eq!(block("manny").expect(409)["reason"], "too_many_blocked");
}

#[test]
fn an_export_has_events_cheers_and_scores_or_says_why_not() {
    let cluster = one_node("export");
    let (cli, fred) = (cluster.cli(), Api::enter(&cluster, N1, "fred"));
    let without = fred.get("/v1/players/fred/export").expect(200);
    assert_eq!(reasons(&without), ["no_history"]);
    assert_eq!(without["missing"][0]["parts"], json!(["events", "cheers", "scores"]));

    let _history = service(&cluster, "");
    let erika = Api::enter(&cluster, N1, "erika");
    give(&erika, 0, "claim");
    give(&fred, 0, "cheer");
    give(&erika, 1, "cheer");
    cli.json("admin grant erika 5 --key internal-key", 0);
    events(&cli, "");

    let export = erika.get("/v1/players/erika/export").expect(200);
    let mut kinds = types(list(&export["events"]));
    kinds.sort_unstable();
    assert_eq!(kinds, ["cheered", "cheered", "claimed", "granted", "registered"]);
    let cheers: Vec<_> = list(&export["cheers"]).iter().map(|cheer| json!([cheer["x"], cheer["y"]])).collect();
    assert_eq!(cheers, [json!(field(1))]);
    assert_eq!(export["scores"][0], json!({"board": "land", "period": "all", "rank": 1, "score": 1}));
    assert_eq!(export["missing"], json!([]));
    assert_eq!(cli.json("admin player export erika", 0), export, "an operator's export has no keys either");

    // Fred has registered before the feed began.
    cli.json("admin player ban fred", 0);
    assert_eq!(reasons(&cli.json("admin player export fred", 0)), ["retention", "banned"]);
}
