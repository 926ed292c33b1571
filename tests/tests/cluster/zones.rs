//! Nine nodes in three regions adopt zones. One region is cut off, is given up, and returns.

use crate::regions::REGIONS;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cli, Cluster, LONG, Size, until};
use paxos::NodeId;
use serde_json::{Value, json};
use std::fs;

const WEST: [NodeId; 3] = [NodeId(3), NodeId(6), NodeId(9)];

/// Applies `survive = "zone"` with these shares, and waits until all shards meet it.
fn adopt(cluster: &Cluster, shares: &str) -> Value {
    let policy = format!("[[policies]]\nsurvive = 'zone'\nhomes = {{ {shares} }}");
    fs::write(cluster.folder().join("zones.toml"), policy).expect("a folder of ours");
    let applied = succeed(&cluster.cli(), "admin policy apply zones.toml");

    until("the policy is met", 2 * LONG, || {
        let unmet = &succeed(&cluster.cli(), "admin policy show")["unmet"];
        let regions = succeed(&cluster.cli(), "admin regions");
        let leads: u64 =
            regions["regions"].as_array().into_iter().flatten().filter_map(|it| it["leads"].as_u64()).sum();
        if leads == 8 && *unmet == json!({ "replicas": [], "spread": [], "home": [], "residency": [] }) {
            Ok(())
        } else {
            Err(unmet.to_string())
        }
    });
    applied
}

fn succeed(cli: &Cli, words: &str) -> Value {
    until(words, LONG, || match cli.words(&format!("{words} --json")) {
        answer if answer.status == Some(0) => Ok(answer.last_json()),
        answer => Err(format!("{answer:?}")),
    })
}

fn coordinates(site: &Value) -> (u32, u32) {
    serde_json::from_value(json!([site["x"], site["y"]])).expect("a site has coordinates")
}

/// Claims the site that the player's gateway suggests in the west.
fn settle(player: &Api) -> (u32, u32) {
    let site = &player.get("/v1/sites").expect(200)["sites"][0];
    assert_eq!(site["region"], "WEST");
    player.command(coordinates(site), "claim", &json!({})).expect(200);
    coordinates(site)
}

#[test]
#[ignore = "needs the machine for itself"]
fn a_region_plays_while_it_is_cut_off_and_is_refused_after_its_land_was_recovered() {
    let mut cluster = Cluster::prepare_exclusive("zones", Size { nodes: 9, shards: 8 });
    let (file, cli) = (cluster.folder().join("regions.toml"), cluster.cli());
    fs::write(&file, REGIONS).unwrap();
    cluster.up_with(&["--regions", file.to_str().unwrap()]);
    assert_eq!(cli.json("sites", 0)["sites"].as_array().unwrap().len(), 3, "sites need no homes");

    let applied = adopt(&cluster, "EAST = 1, MID = 1, WEST = 1");
    assert!(applied["caveats"][0].as_str().unwrap().contains("wallets and logins"), "{applied}");
    let why = succeed(&cli, "admin why 2");
    assert!(why["survive"] == "zone" && why["replicas"][3]["role"] == "remote_copy", "{why}");

    // The first read at each gateway goes to its own node, which has pushed the shard's new members.
    let (x, y) = coordinates(&cli.json("sites --region WEST", 0)["sites"][0]);
    for node in WEST {
        let read = Api::of(&cluster, node).get(&format!("/v1/fields/{x}/{y}?read=eventual")).expect(200);
        assert_eq!(read["receipt"]["node"], node.to_string());
    }

    let entered = enter_outside_the_west(&cluster);
    let copied = settle(&Api::holding(&cluster, WEST[0], &entered));
    until("the remote copies have everything", LONG, || {
        let shards = cli.words("admin status").stdout;
        if shards.contains("0 slots behind") { Ok(()) } else { Err(shards) }
    });
    let rehearsed = succeed(&cli, "admin simulate --lose WEST")["stopped"].take();
    assert!(rehearsed["shards"] != json!([]) && rehearsed["without_copy"] == json!([]), "{rehearsed}");

    let _ = cli.words("wan cut WEST").expect(0);
    until("the shards stop that the rehearsal has named", LONG, || {
        let leaderless =
            cli.words("admin status --json --region EAST --timeout 2s").json()["shards"]["leaderless"].take();
        if leaderless == rehearsed["shards"] { Ok(()) } else { Err(format!("{leaderless}, not {rehearsed}")) }
    });
    until("the west is known to be unreachable", LONG, || {
        let home = Api::of(&cluster, NodeId(1)).get(&format!("/v1/fields/{x}/{y}/home")).expect(200);
        if home == json!({ "region": "WEST", "rtt_ms": null }) { Ok(()) } else { Err(home.to_string()) }
    });
    let lost = settle(&Api::holding(&cluster, WEST[1], &entered));

    succeed(&cli, "admin recover --lost n3,n6,n9 --yes --region EAST");
    let _ = cli.words("wan heal").expect(0);
    for node in WEST {
        until("a node that was given up stops", LONG, || {
            std::net::TcpStream::connect(cluster.http(node)).map_or(Ok(()), |_| Err(cluster.log(node)))
        });
    }
    let owners = [copied, lost].map(|(x, y)| succeed(&cli, &format!("field {x},{y}"))["field"]["owner"].take());
    assert_eq!(owners, [entered["player"]["name"].clone(), Value::Null]);
    let moved = adopt(&cluster, "EAST = 1, MID = 1");
    assert!(moved["homes"].as_array().unwrap().iter().all(|change| change["from"] == "WEST"), "{moved}");

    connect_without_the_wallet(&cluster, &entered);
    cluster.down();
}

/// Registers a player whose wallet is led from another region.
fn enter_outside_the_west(cluster: &Cluster) -> Value {
    let enter =
        |nth| Api::of(cluster, WEST[0]).post("/v1/players", &json!({ "name": format!("settler{nth}") })).expect(201);
    let is_elsewhere = |entered: &Value| WEST.iter().all(|node| entered["receipt"]["node"] != node.to_string());
    (2..20).map(enter).find(is_elsewhere).expect("two thirds of the wallets are")
}

/// After a recovery a token is renewed once. Then it works on both sides of a cut, although only one has the account.
fn connect_without_the_wallet(cluster: &Cluster, entered: &Value) {
    let (client, mut page) = ("a-page-that-renews", Viewer::connect(&cluster.http(NodeId(1))));
    page.send(&json!({ "type": "hello", "protocol": 1, "client": client, "token": entered["token"], "renews": true }));
    page.control("welcome");
    let renewed = page.control("renewed");

    let _ = cluster.cli().words("wan cut MID").expect(0);
    until("the cut is in effect", LONG, || {
        let nodes = cluster.cli().json("admin nodes", 0);
        if nodes["nodes"][0]["hears"] == json!(["n4", "n7"]) { Ok(()) } else { Err(nodes.to_string()) }
    });
    for node in [NodeId(4), NodeId(5)] {
        let (_, welcome) = Viewer::welcomed(&cluster.http(node), client, renewed["token"].as_str());
        assert_eq!(welcome["player"], entered["player"]["name"]);
    }
}
