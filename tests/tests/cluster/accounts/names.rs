//! HTTP and the command line follow one rule for names.

use super::*;

#[test]
fn lookalikes_are_refused_and_a_name_finds_its_player_in_any_letter_case() {
    let cluster = Cluster::start("names", SMALL);
    let (cli, anybody) = (cluster.cli(), Api::of(&cluster, N2));
    let [_, joerg, _] = ["Bill", "Jörg", "Anna"].map(|name| register(&cluster, name));
    for alike in ["BiII", "bill", "BILL", "jörg"] {
        assert_eq!(
            anybody.post("/v1/players", &json!({ "name": alike })).expect(409)["reason"],
            "name_taken",
            "{alike}"
        );
    }
    assert_eq!(cli.json("claim 30930,8190 --as BiII", 3)["reason"], "name_taken");
    for name in ["محمّد", "דָּוִד", "ދިވެހި", "𞤀𞤣𞤤𞤢𞤥"] {
        assert_eq!(register(&cluster, name)["player"]["name"], name);
    }

    assert_eq!(cli.json("claim 30931,8190 --as anna", 0)["field"]["owner"], "Anna");
    let back =
        anybody.post("/v1/players", &json!({"name": "jörg", "recovery_code": joerg["recovery_code"]})).expect(201);
    assert_eq!(back["player"]["name"], "Jörg");
    assert_eq!(cli.json("trade offer --as anna --with jörg --give 1", 0)["with"], "Jörg");
    let offer = json!({"with": "ANNA", "give": {"acorns": 1}});
    assert_eq!(Api::holding(&cluster, N3, &joerg).post("/v1/trades", &offer).expect(201)["with"], "Anna");

    cli.json("claim 30932,8190 --as Diego", 0);
    assert_eq!(
        anybody.post("/v1/players", &json!({"name": "DIEGO"})).status,
        409,
        "the command line reserves names too"
    );
    cluster.end();
}
