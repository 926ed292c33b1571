//! Documents under keys, gifts and boosts.

use super::*;
use cluster_tests::viewer::Viewer;
use std::collections::BTreeSet;

fn start(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, SMALL);
    cluster.found_with(SHARED_LOGIC);
    cluster.up();
    cluster
}

fn follower(api: &Api) -> Viewer {
    let (mut viewer, _) = Viewer::welcomed(&api.addr, "a-follower-of-a-chest", api.token.as_deref());
    viewer.send(&json!({"type": "follow", "id": 1, "documents": [["chest", "elks"]]}));
    viewer
}

#[test]
fn only_its_readers_read_and_follow_a_chest_and_only_a_service_writes_it() {
    let cluster = start("readers");
    let [sid, scrat] = ["sid", "scrat"].map(|name| Api::enter(&cluster, N1, name));
    let studio = service(&cluster, "read,write");
    let mut followers = [&sid, &scrat].map(follower);
    let mut next = |nth: usize| followers[nth].control("document");
    assert_eq!([0, 1].map(|nth| next(nth)["version"].take()), [0, 0]);

    let version = put(&studio, CHEST, &json!({"value": 1, "readers": ["sid"]})).expect(200)["version"].take();
    assert_eq!(
        next(0),
        json!({"type": "document", "collection": "chest", "key": "elks", "value": "1", "version": version})
    );
    assert_eq!([&sid, &studio].map(|api| api.get(CHEST).expect(200)["readers"].take()), [json!(null), json!(["sid"])]);
    let refused = [
        scrat.get(CHEST),
        scrat.get("/v1/data/chest/none"),
        Api::of(&cluster, N3).get(CHEST),
        sid.get("/v1/data/board"),
        put(&sid, CHEST, &json!({"value": 9})),
    ];
    assert_eq!(refused.map(|reply| reply.status), [403; 5]);

    cluster.cli().json("data write elks chest 2 --readers scrat", 0);
    assert_eq!([0, 1].map(|nth| next(nth)["value"].take()), [json!(null), json!("2")]);
    assert_eq!(put(&studio, CHEST, &json!({"value": 3, "version": version})).expect(409)["reason"], "stale_version");
    put(&studio, CHEST, &json!({"value": 3})).expect(200);
    put(&studio, CHEST, &json!({"value": 4, "readers": ["sid"]})).expect(200);
    assert_eq!(next(0)["value"], "4", "nothing was pushed while sid was no reader");

    studio.ask(&format!("DELETE {CHEST}"), &[], None).expect(200);
    assert_eq!(next(0)["value"], json!(null));
    assert_eq!(studio.get(CHEST).problem(404), "no-such-document");
}

#[test]
fn open_sockets_get_what_new_rules_let_them_read() {
    let cluster = start("read-rules");
    let sid = Api::enter(&cluster, N1, "sid");
    cluster.cli().json("data write sid pack 1", 0);
    cluster.cli().json("data write elks chest 1", 0);
    let mut own = Viewer::following(&sid.addr, sid.token.as_deref(), "me");
    own.control_where("me", |me| me["documents"]["pack"].is_object());
    let mut chest = follower(&sid);
    assert_eq!(chest.control("document")["value"], json!(null));

    let path = cluster.folder().join("world.toml");
    let text = must(std::fs::read_to_string(&path))
        .replace("read = 'owner'", "read = 'service'")
        .replace("'readers'", "'public'");
    must(std::fs::write(&path, text.replace("\nversion = ", "\nversion = 9")));
    cluster.cli().json(&format!("admin rules apply {}", path.display()), 0);
    own.control_where("me", |me| me["documents"].is_null());
    assert_eq!(chest.control("document")["value"], "1");
}

#[test]
fn a_list_has_every_document_once_also_after_a_restart() {
    let mut cluster = start("lists");
    let studio = service(&cluster, "read,write");
    let mut keys: BTreeSet<String> = (0..40).map(|nth| format!("guild-{nth}")).collect();
    for key in &keys {
        put(&studio, &format!("/v1/data/board/{key}"), &json!({"value": "x".repeat(16_000)})).expect(200);
    }
    put(&studio, &format!("/v1/data/board/~{:0<32}", "2e2e2f"), &json!({"value": 1})).expect(200);
    keys.insert("../".to_owned());
    cluster.cli().json("data remove guild-7 board", 0);
    keys.remove("guild-7");
    cluster.down();
    cluster.up();

    for limit in [7, 200] {
        let mut listed = Vec::new();
        let mut next = json!("");
        while let Some(after) = next.as_str() {
            let mut page =
                studio.at(&cluster, N3).get(&format!("/v1/data/board?limit={limit}&after={after}")).expect(200);
            let documents = page["documents"].as_array().unwrap();
            assert!(documents.len() <= limit);
            listed.extend(documents.iter().map(|it| it["key"].as_str().unwrap().to_owned()));
            next = page["next"].take();
        }
        listed.sort();
        assert_eq!(listed, Vec::from_iter(keys.clone()));
    }
    for path in ["board?after=guild-1", "board?limit=201", "unknown", &format!("board/{}", "k".repeat(65))] {
        assert_eq!(studio.at(&cluster, N3).get(&format!("/v1/data/{path}")).status, 400, "{path}");
    }
}

#[test]
fn a_change_reaches_another_player_a_key_or_a_crop() {
    let cluster = start("second-parts");
    let sid = farmer(&cluster);
    let scrat = Api::enter(&cluster, N3, "scrat");
    let studio = service(&cluster, "write,charge");
    let change = |body: Value| studio.post("/v1/players/sid/change", &body);
    let to = |player| json!({"player": player, "documents": {"pack": {"version": 0, "value": 1}}});

    change(json!({"key": "gift", "documents": {"pack": {"value": 0}}, "other": to("scrat")})).expect(200);
    assert_eq!(scrat.get("/v1/players/scrat/data/pack").expect(200)["value"], 1);
    for (player, reason) in [("scrat", "stale_version"), ("sid", "same_player"), ("manny", "no_such_player")] {
        assert_eq!(change(json!({"key": player, "charge": 1, "other": to(player)})).expect(409)["reason"], reason);
    }
    assert_eq!(change(json!({"key": "three", "other": to("scrat"), "shared": {"key": "elks"}})).status, 400);

    let dues = json!({"charge": 5, "shared": {"key": "elks", "documents": {"chest": {"value": 5}}}});
    for repeated in [false, true] {
        let paid = cluster.cli().json(&format!("data change sid {dues} --key dues"), 0);
        assert_eq!(json!([paid["repeated"], paid["player"]["acorns"]]), json!([repeated, 95]));
    }
    assert_eq!(cluster.cli().json("data list chest", 0)["value"], 5);

    sid.command(AT, "plant", &json!({"crop": "lichen"})).expect(200);
    let boost = |key, boost| change(json!({"key": key, "field": {"x": AT.0, "y": AT.1, "boost": boost}}));
    assert_eq!(boost("more", json!({"harvest": 1})).expect(409)["reason"], "boost_too_high");
    boost("sooner", json!({"ripening": 100})).expect(200);
    sid.command(AT, "harvest", &json!({})).expect(200);
}
