//! Homes whose shards stay in their allowed regions, and a reserve that a later region takes.

use cluster_tests::studio::put;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, N3, Size, http, must, until, until_contains};
use paxos::NodeId;
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

const MARKER: &str = "qzjx-kvbw-pfgy-7391";
/// n1 to n3 are in Virginia, and n4 to n6 in Ireland.
const REGIONS: [&str; 6] = ["VA", "VA", "VA", "IR", "IR", "IR"];
const IRISH: [NodeId; 3] = [NodeId(4), NodeId(5), NodeId(6)];
const HOMES: &str = "[[policies]]\nhomes = { VA = 1, IR = 1 }\nsurvive = 'zone'";
const COLLECTIONS: &str = "
    collections = [
        { name = 'diary', on = 'player', read = 'owner', write = 'owner', max_bytes = 200 },
        { name = 'sign', on = 'field', read = 'public', write = 'owner', max_bytes = 200 },
    ]
";

fn sites(cluster: &Cluster, regions: &[&str]) -> Vec<String> {
    cluster.nodes().zip(regions).map(|(node, region)| format!("{},{region}", must(cluster.site(node)))).collect()
}

fn start(name: &str, regions: &[&str], shards: u32, policy: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: must(regions.len().try_into()), shards });
    let world = cluster.folder().join("own-world.toml");
    must(fs::write(&world, cluster_tests::world_with(COLLECTIONS)));
    must(cluster.init(&sites(&cluster, regions), &["--world", &world.display().to_string()]));
    cluster.run_nodes(&cluster.nodes().collect::<Vec<_>>());

    cluster.cli().retry("admin settings set accounts.local_wallets=true");
    apply(&cluster, policy, "", 0);
    await_policy(&cluster);
    cluster
}

fn apply(cluster: &Cluster, policy: &str, options: &str, status: i32) -> Value {
    must(fs::write(cluster.folder().join("policy.toml"), policy));
    cluster.cli().json(&format!("admin policy apply policy.toml {options}"), status)
}

/// Waits until the homes are assigned and met, and no node has a replica that it should not.
fn await_policy(cluster: &Cluster) {
    until("the policy is met", 2 * LONG, || {
        let status = cluster.cli().words("admin status --json").json();
        let is_met = status["policy"]["unmet"] == json!({ "replicas": [], "spread": [], "home": [], "residency": [] });
        if is_met && !status.to_string().contains("replicas_outside") { Ok(()) } else { Err(status.to_string()) }
    });
}

/// Registers a player at the gateway of `node`, who claims the site that it suggests.
fn settle(cluster: &Cluster, node: NodeId, region: &str) -> (Api, String, (u32, u32)) {
    let stranger = Api::of(cluster, node);
    let site = until("the gateway knows the homes", LONG, || {
        let site: Value = must(serde_json::from_str::<Value>(&stranger.get("/v1/sites").body))["sites"][0].take();
        let home = stranger.get(&format!("/v1/fields/{}/{}/home", site["x"], site["y"])).body;
        if home.contains(region) { Ok(site) } else { Err(home) }
    });
    let issued = stranger.post("/v1/players", &json!({ "name": "Anna" })).expect(201);

    let player = Api::holding(cluster, node, &issued);
    let field = must(serde_json::from_value(json!([site["x"], site["y"]])));
    player.command(field, "claim", &json!({})).expect(200);
    (player, issued["player"]["name"].as_str().expect("a name").to_owned(), field)
}

/// The nodes that have the marker in any of their files.
fn holders(cluster: &Cluster) -> Vec<NodeId> {
    let has_marker =
        |node: &NodeId| must(Command::new("grep").args(["-rqaF", MARKER]).arg(cluster.home(*node)).status()).success();
    cluster.nodes().filter(has_marker).collect()
}

#[test]
#[ignore = "takes a long time"]
fn a_restricted_players_private_document_reaches_no_disk_abroad_not_even_in_a_restore() {
    let mut cluster = start("residency", &REGIONS, 4, HOMES);
    let cli = cluster.cli();
    let before = cli.words("admin backup create archive --json").expect(0).last_json();
    let restricted = format!("{HOMES}\nonly_in = {{ IR = ['IR'] }}");
    let planned = apply(&cluster, &restricted, "--dry-run", 0);
    assert!(planned["caveats"].to_string().contains("no remote copy of the shards of IR"), "{planned}");
    apply(&cluster, &restricted, "", 0);
    await_policy(&cluster);

    let (anna, name, _) = settle(&cluster, IRISH[0], "IR");
    let (_, _, (x, y)) = settle(&cluster, N1, "VA");
    let shown = cli.json(&format!("admin player show {name}"), 0);
    assert_eq!(shown["home"], "IR");
    let shard = &shown["shard"];

    // She travels, and also writes to land abroad.
    let abroad = anna.at(&cluster, N1);
    put(&abroad, &format!("/v1/players/{name}/data/diary"), &json!({ "value": MARKER })).expect(200);
    abroad.command((x + 1, y), "claim", &json!({})).expect(200);
    let _page = Viewer::welcomed(&cluster.http(N1), "a-page-that-is-abroad", abroad.token.as_deref());

    for words in
        [format!("replica add {shard} n1"), format!("replica replace {shard} n4 n1"), format!("move-home {shard} VA")]
    {
        assert!(cli.words(&format!("admin {words}")).mentions(&["only_in"]).status != Some(0));
    }
    let _ = cli.words("admin drain n4").expect(3).mentions(&["only_in"]);
    apply(&cluster, "[[policies]]\nhomes = { VA = 1 }", "", 3);
    assert!(apply(&cluster, HOMES, "", 0)["caveats"].to_string().contains("stays in force"));
    cli.retry(&format!("admin split {shard}"));

    // Readers abroad keep asking, for as long as the controller needs to add a standby of another shard.
    let (unrestricted, copy) = until("another shard has a copy abroad", LONG, || {
        let shards = cli.json("admin shards", 0)["shards"].take();
        let copy = |it: &Value| Some((it["shard"].clone(), it["standbys"][0].as_str()?.to_owned()));
        shards.as_array().unwrap().iter().find_map(copy).ok_or(shards.to_string())
    });
    cli.retry(&format!("admin replica remove {unrestricted} {copy} --yes"));
    until("another shard has regained its copy abroad", LONG, || {
        for _ in 0..10 {
            assert_eq!(abroad.get(&format!("/v1/players/{name}/data/diary?read=eventual")).status, 200);
        }
        let standbys = cli.json(&format!("admin shard {unrestricted}"), 0)["standbys"].take();
        if standbys == json!([]) { Err(standbys.to_string()) } else { Ok(()) }
    });
    cli.retry("admin backup create archive");
    must(cluster.stop_nodes(&cluster.nodes().collect::<Vec<_>>(), cluster_tests::Signal::TERM));
    assert_eq!(holders(&cluster), IRISH);

    // The restored cluster has its Irish nodes first, so that no replica is right by its node's number.
    for at in [String::new(), format!("--at {}", before["point"]["time"].as_str().unwrap())] {
        let _ =
            cli.words(&format!("admin restore archive --data local {at}")).expect(2).mentions(&["only_in", "--policy"]);
    }
    must(fs::rename(cluster.data(), cluster.folder().join("old")));
    let nodes = sites(&cluster, &["IR", "IR", "IR", "VA", "VA", "VA"]).join(" --node ");
    let _ = cli.words(&format!("admin restore archive --data data --keys old --node {nodes}")).expect(0);
    cluster.run_nodes(&cluster.nodes().collect::<Vec<_>>());
    await_policy(&cluster);
    assert!(anna.get(&format!("/v1/players/{name}/data/diary")).body.contains(MARKER));
    assert_eq!(holders(&cluster), cluster_tests::THREE);

    must(fs::write(cluster.folder().join("lifted.toml"), "only_in = {}"));
    let _ = cli.words("admin restore archive --data local --policy lifted.toml").expect(0);
}

#[test]
#[ignore = "takes a long time"]
fn status_and_a_metric_name_a_replica_from_before_the_restriction_until_it_has_left() {
    let mut cluster = start("outside", &REGIONS, 4, "[[policies]]\nhomes = { VA = 1, IR = 1 }");
    let shards = cluster.cli().json("admin shards", 0);
    let is_irish = |it: &&Value| it["shard"] != 1 && IRISH.iter().any(|node| it["leader"] == node.to_string());
    let irish = shards["shards"].as_array().unwrap().iter().find(is_irish).expect("Ireland has a shard");
    let absent = IRISH
        .into_iter()
        .find(|node| !irish["voters"].to_string().contains(&node.to_string()))
        .expect("it has voters abroad");
    // Without that node, one voter has nowhere to go.
    cluster.stop(absent);

    until("the policy is accepted", LONG, || {
        must(fs::write(
            cluster.folder().join("policy.toml"),
            "only_in.IR = ['IR']\n[[policies]]\nhomes = { VA = 1, IR = 1 }",
        ));
        let answer = cluster.cli().words("admin policy apply policy.toml");
        if answer.status == Some(0) { Ok(()) } else { Err(answer.stderr) }
    });
    let said = until_contains("outside their allowed regions", || cluster.cli().words("admin status").stdout);
    assert!(said.contains(&irish["shard"].to_string()), "{said}");
    until_contains("fault=\"replicas_outside\"} 1", || {
        (1..=3).map(|node| must(http::get(&cluster.http(NodeId(node)), "/metrics")).1).collect()
    });

    cluster.run_nodes(&[absent]);
    await_policy(&cluster);
}

#[test]
#[ignore = "takes a long time"]
fn repair_of_a_wiped_node_skips_the_shards_that_exclude_it_and_repairs_the_others() {
    let homes = "[[policies]]\nhomes = { VA = 1, IR = 1 }";
    let mut cluster = start("excluded-repair", &["VA", "IR", "IR", "IR"], 8, homes);
    let cli = cluster.cli();
    // n4 is in service, empty and down, so every shard keeps its voter on n1.
    for words in ["drain n4", "balancing pause", "undrain n4"] {
        cli.retry(&format!("admin {words}"));
    }
    cluster.stop(NodeId(4));
    must(fs::write(cluster.folder().join("policy.toml"), format!("only_in.IR = ['IR']\n{homes}")));
    cli.retry("admin policy apply policy.toml");
    until_contains("outside their allowed regions", || cli.words("admin status").stdout);

    cluster.stop(N1);
    cluster.wipe(N1);
    cluster.restart(N1);
    let refusal = until_contains("only_in", || cli.words("admin repair n1").stderr);
    assert!(!refusal.contains("again"), "{refusal}");

    let tasks = cli.json("admin repair n1 --dry-run", 0)["shards"].take();
    let left: Vec<u64> = tasks.as_array().unwrap().iter().map(|task| task["shard"].as_u64().unwrap()).collect();
    assert_eq!(left.len(), 4, "only the Irish shards are left: {tasks}");
}

#[test]
#[ignore = "takes a long time"]
fn a_region_that_is_lost_with_the_directory_is_recovered_abroad_only_by_an_explicit_policy() {
    let cluster = start("confined", &["IR", "IR", "IR", "VA"], 2, "[[policies]]\nhome = 'IR'\nonly_in.IR = ['IR']");
    let cli = cluster.cli();
    let (_, name, (x, y)) = settle(&cluster, N1, "IR");
    cli.json("admin settings unset accounts.local_wallets", 0);
    until_contains("local_wallets is off", || cli.words("admin status").stdout);
    cli.retry("admin backup create archive");
    must(cluster.stop_nodes(&cluster_tests::THREE, cluster_tests::Signal::KILL));

    let recover = "admin recover --lost IR --archive archive --yes";
    until_contains("--policy", || cli.words(recover).stderr);
    must(fs::write(cluster.folder().join("lifted.toml"), "only_in = {}"));
    let _ = cli.words(&format!("{recover} --policy lifted.toml")).expect(0);
    until_contains(&name, || cli.words(&format!("field {x},{y}")).stdout);
    let policy = until_contains("home = \"IR\"", || cli.words("admin policy show").stdout);
    assert!(!policy.contains("only_in"), "{policy}");
}

#[test]
fn a_world_with_a_reserve_gains_a_region_without_moving_a_wallet_or_a_site() {
    let mut cluster =
        start("reserve", &["VA", "VA", "IR"], 16, "[[policies]]\nhomes = { VA = 1, IR = 1 }\nreserve = 1");
    let cli = cluster.cli();
    let settlers: Vec<_> = [(N1, "VA"), (N3, "IR")]
        .repeat(10)
        .into_iter()
        .map(|(node, region)| (settle(&cluster, node, region), region))
        .collect();

    let late = NodeId(4);
    cli.json(&format!("cluster add-node data --node {},SI", must(cluster.site(late))), 0);
    cluster.set_nodes(4);
    cluster.run_nodes(&[late]);
    must(fs::write(cluster.folder().join("policy.toml"), "[[policies]]\nhomes = { VA = 1, IR = 1, SI = 1 }"));
    cli.retry("admin policy apply policy.toml --dry-run");

    let moved = |policy| {
        let changes = apply(&cluster, policy, "--dry-run", 0)["homes"].take();
        let sum = |key: &str| changes.as_array().unwrap().iter().map(|it| it[key].as_u64().unwrap()).sum::<u64>();
        (sum("fields"), sum("wallets"))
    };
    until("the controller has counted everybody", LONG, || match moved("[[policies]]\nhome = 'SI'") {
        (20, 20) => Ok(()),
        counted => Err(format!("{counted:?}")),
    });
    let wider = "[[policies]]\nhomes = { VA = 1, IR = 1, SI = 1 }";
    assert_eq!(moved(wider), (0, 0));

    apply(&cluster, wider, "", 0);
    let (_, newcomer, _) = settle(&cluster, late, "SI");
    assert_eq!(cli.json(&format!("admin player show {newcomer}"), 0)["home"], "SI");
    for ((_, name, (x, y)), region) in settlers {
        assert_eq!(cli.json(&format!("admin player show {name}"), 0)["home"], region);
        assert_eq!(Api::of(&cluster, late).get(&format!("/v1/fields/{x}/{y}/home")).expect(200)["region"], region);
    }
}
