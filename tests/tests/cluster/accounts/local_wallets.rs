//! With `local_wallets`, a new player's name gets a tag that puts the wallet into the gateway's region.

use super::{field, in_bulk, recover, register};
use crate::regions::REGIONS;
use cluster_tests::http::Reply;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, SMALL, Size, THREE, must, until, world_with};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::{fs, thread};
use world::Bucket;

/// The regions of the three nodes, and the homes of the shards 2 to 4. Shard 1 has the directory.
const HOMES: [&str; 3] = ["EAST", "MID", "WEST"];

fn start_in_regions(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: 3, shards: 4 });
    let policy = |(shard, home)| format!("[[policies]]\nshards = [{shard}, {shard}]\nhome = '{home}'\n");
    let world = world_with("") + &(2..).zip(HOMES).map(policy).collect::<String>();
    let [regions, world] = [("regions.toml", REGIONS), ("homes.toml", &world)].map(|(name, text)| {
        let path = cluster.folder().join(name);
        must(fs::write(&path, text));
        path.display().to_string()
    });
    cluster.up_with(&["--regions", &regions, "--world", &world, "--local-wallets"]);

    for (node, home) in THREE.into_iter().zip(HOMES) {
        let api = Api::of(&cluster, node);
        until("the gateway knows the homes", LONG, || {
            let sites: Value = must(serde_json::from_str(&api.get("/v1/sites").body));
            let found = api.get(&format!("/v1/fields/{}/{}/home", sites["sites"][0]["x"], sites["sites"][0]["y"])).body;
            if found.contains(home) { Ok(()) } else { Err(found) }
        });
    }
    cluster
}

fn start(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, SMALL);
    cluster.up_with(&["--local-wallets"]);
    cluster
}

fn operator(cluster: &Cluster, node: NodeId) -> Api {
    Api::holding(cluster, node, &json!({ "token": cluster.profile().token.to_hex() }))
}

fn register_with_key(api: &Api, key: &str) -> Reply {
    api.ask("POST /v1/players", &[("Idempotency-Key", key)], Some(r#"{"name":"Anna"}"#))
}

fn name_of(issued: &Value) -> &str {
    issued["player"]["name"].as_str().expect("a name")
}

fn home_of_wallet(issued: &Value) -> &'static str {
    HOMES[must(serde_json::from_value::<usize>(issued["receipt"]["shard"].clone())) - 2]
}

/// Makes a request in all regions at once, and returns the different names in the answers.
fn race(apis: &[Api; 3], request: impl Fn(&Api, &str) -> Value + Sync) -> BTreeSet<String> {
    let request = &request;
    thread::scope(|scope| {
        let racers: Vec<_> =
            apis.iter().zip(HOMES).map(|(api, home)| scope.spawn(move || request(api, home))).collect();
        racers.into_iter().map(|racer| name_of(&racer.join().expect("a valid answer")).to_owned()).collect()
    })
}

#[test]
fn a_wallet_is_in_the_region_of_its_first_registration_and_a_repeat_anywhere_gets_the_same_name() {
    let cluster = start_in_regions("local-wallets");
    let apis = THREE.map(|node| Api::of(&cluster, node));
    for (api, home) in apis.iter().zip(HOMES) {
        let first = register_with_key(api, home).expect(201);
        assert_eq!((::names::untagged(name_of(&first)), home_of_wallet(&first)), (Some("Anna"), home));
        assert_eq!(race(&apis, |api, _| register_with_key(api, home).expect(201)), [name_of(&first).to_owned()].into());
    }

    let studios = THREE.map(|node| operator(&cluster, node));
    for id in ["a", "b", "c"] {
        assert_eq!(race(&apis, |api, _| register_with_key(api, id).expect(201)).len(), 1);
        let login = |home: &str| json!({ "external_id": id, "name": "Anna", "wallet_region": home });
        assert_eq!(race(&studios, |api, home| api.post("/v1/logins", &login(home)).expect(200)).len(), 1);
    }

    let sdk = cluster.operator();
    let issued = must(sdk.run(sdk.client().service().login_or_register_in("d", "Anna", "WEST")));
    assert_eq!(issued.receipt.shard.0, 4);
    cluster.end();
}

#[test]
fn operators_and_services_get_a_tag_only_if_they_ask() {
    let cluster = start("local-services");
    let studio = operator(&cluster, N1);
    assert_eq!(name_of(&studio.post("/v1/players", &json!({ "name": "Anna" })).expect(201)), "Anna");
    assert_eq!(name_of(&studio.post("/v1/logins", &json!({ "external_id": "1", "name": "Ben" })).expect(200)), "Ben");

    let asked = |region| studio.post("/v1/players", &json!({ "name": "Anna", "wallet_region": region }));
    assert_eq!(::names::untagged(name_of(&asked("local").expect(201))), Some("Anna"));
    assert!(asked("lokal").expect(400).to_string().contains("only in local"));
    cluster.end();
}

#[test]
fn a_tagged_player_returns_without_getting_a_second_account() {
    let cluster = start("local-return");
    let stranger = Api::of(&cluster, N2);
    let anna = register_with_key(&stranger, "key").expect(201);
    let own = Api::holding(&cluster, N3, &anna);
    own.command(field(0), "claim", &json!({})).expect(200);

    assert_eq!(recover(&cluster, &anna), 201);
    assert_eq!(name_of(&own.post("/v1/players", &json!({ "name": "anna" })).expect(201)), name_of(&anna));
    assert_ne!(name_of(&register(&cluster, "Anna")), name_of(&anna));

    let refusal = |body: Value, status| stranger.post("/v1/players", &body).expect(status).to_string();
    assert!(refusal(json!({ "name": name_of(&anna).to_lowercase() }), 409).contains("name_taken"));
    assert!(refusal(json!({ "name": "Anna", "recovery_code": anna["recovery_code"] }), 403).contains("digits"));
    assert!(refusal(json!({ "name": "a".repeat(28) }), 400).contains("27 bytes"));

    let _ = cluster.cli().words(&format!("admin player ban {}", name_of(&anna))).expect(0);
    super::await_status(&cluster, &anna, 403);
    register_with_key(&stranger, "key").expect(409);
    cluster.end();
}

mod extended {
    use super::*;

    /// A quarter of the buckets has about 2,250 short tags, so many of these race for the same one.
    #[test]
    #[ignore = "takes a long time"]
    fn five_thousand_annas_enter_in_one_region_at_once() {
        let cluster = start_in_regions("local-annas");
        let west = operator(&cluster, N3);
        let register = |nth: u32| {
            let body = r#"{"name":"Anna","wallet_region":"WEST"}"#;
            until("the rate limit allows it", LONG, || {
                let reply = west.ask("POST /v1/players", &[("Idempotency-Key", &nth.to_string())], Some(body));
                if matches!(reply.status, 429 | 503) {
                    Err(reply.body)
                } else {
                    Ok(name_of(&reply.expect(201)).to_owned())
                }
            })
        };
        let register_all = || -> Vec<String> {
            thread::scope(|scope| {
                let part = |first| scope.spawn(move || (first..4_000).step_by(100).map(register).collect::<Vec<_>>());
                let parts: Vec<_> = (0..100).map(part).collect();
                parts.into_iter().flat_map(|part| part.join().expect("valid answers")).collect()
            })
        };
        let names = register_all();
        assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), 4_000);
        assert!(register_all() == names, "a repeat has got another name");

        let sdk = cluster.operator();
        for first in (0..1_000).step_by(100) {
            in_bulk(&sdk, first..first + 100, |nth| {
                let client = sdk.client().clone();
                async move {
                    let issued = must(client.service().login_or_register_in(&nth.to_string(), "anna", "WEST").await);
                    assert!(Bucket::of_player(client.seed(), &issued.player.name).0 >= 3 << 14);
                }
            });
        }
        cluster.end();
    }
}
