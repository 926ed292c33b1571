//! Names that proxies and URL parsers would change.

use super::*;
use cluster_tests::must;
use std::fmt::Write;

fn hex_form(text: &str) -> String {
    let mut digits = String::new();
    for byte in text.bytes() {
        must(write!(digits, "{byte:02x}"));
    }
    format!("~{digits:0<32}")
}

/// A running cluster whose players have a document.
pub fn start(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, SMALL);
    cluster.found_with(
        "collections = [{ name = 'pack', on = 'player', read = 'public', write = 'service', max_bytes = 64 }]",
    );
    cluster.up();
    cluster
}

/// Asks at `address`, where the paths begin with `prefix`.
pub fn check_each_name_reaches_its_player(cluster: &Cluster, address: &str, prefix: &str) {
    let cli = cluster.cli();
    let issued = cli.json("cluster token --service studio --may grant,ban,write", 0);
    let studio = Api { addr: address.to_owned(), ..Api::holding(cluster, N1, &issued) };
    let sid = Api { addr: address.to_owned(), ..Api::enter(cluster, N1, "sid") };
    let register = |name| Api::of(cluster, N1).post("/v1/players", &json!({"name": name})).status;
    assert_eq!(["sid/", "sid\\"].map(register), [400; 2]);

    for name in ["sid/", "x/../sid", "sid\\", ".", "..", "si%64", "sid;a", "sid?", "sid#", "1,2"] {
        // An operator's command creates a player of any name, as earlier gateways did.
        let offered = cli.json(&format!("trade offer --with sid --give 1 --as {name}"), 0);
        let trade = hex_form(offered["trade"].as_str().expect("its name"));
        assert_eq!(sid.post(&format!("{prefix}/v1/trades/{trade}/decline"), &json!({})).expect(200)["by"], name);

        let path = format!("{prefix}/v1/players/{}", hex_form(name));
        let granted = studio.post(&format!("{path}/grant"), &json!({"acorns": 5, "key": "a"}));
        assert_eq!(granted.expect(200)["player"]["name"], name);
        studio.ask(&format!("PUT {path}/data/pack"), &[], Some(&json!({"value": name}).to_string())).expect(200);
        assert_eq!(cli.json(&format!("data read {} pack --read strong", hex_form(name)), 0)["value"], name);
        assert_eq!(studio.post(&format!("{path}/ban"), &json!({})).expect(200)["player"]["name"], name);
    }

    assert_eq!(register("sid/"), 409);
    assert_eq!(sid.get(&format!("{prefix}/v1/me")).expect(200)["player"]["acorns"], 100);
}

#[test]
fn new_names_have_no_slash_and_the_hex_form_reaches_any_player() {
    let cluster = start("path-names");
    check_each_name_reaches_its_player(&cluster, &cluster.http(N1), "");
}
