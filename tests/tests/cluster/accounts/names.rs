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

#[test]
fn names_and_codes_work_as_phones_and_japanese_keyboards_type_them() {
    let cluster = Cluster::start("typed-names", SMALL);
    let (cli, anybody, sdk) = (cluster.cli(), Api::of(&cluster, N2), cluster.operator());
    let found = |typed: &str| {
        let encoded = typed.bytes().map(|byte| format!("%{byte:02X}")).collect::<Vec<_>>().concat();
        anybody.get(&format!("/v1/players/{encoded}")).expect(200)["player"]["name"].clone()
    };

    // The last one has more than 32 bytes as it is typed.
    let wide = "ＳｉｄＴｈｅＳｌｏｔｈ２";
    let names =
        [("O’Brien", "O'Brien"), ("山田\u{3000}太郎", "山田 太郎"), ("Anna  Lee", "Anna Lee"), (wide, "SidTheSloth2")];
    let [brien, ..] = names.map(|(typed, name)| {
        let issued = register(&cluster, typed);
        assert_eq!((&issued["player"]["name"], found(typed)), (&json!(name), json!(name)));
        issued
    });
    assert_eq!(cli.json("admin player show o’brien", 0)["player"], cli.json("admin player show O'Brien", 0)["player"]);
    assert_eq!(cli.json(&format!("trade offer --as o’brien --with {wide} --give 1"), 0)["with"], "SidTheSloth2");
    let offer = json!({"with": wide, "give": {"acorns": 1}});
    assert_eq!(Api::holding(&cluster, N3, &brien).post("/v1/trades", &offer).expect(201)["with"], "SidTheSloth2");
    assert_eq!(cli.json("claim 30930,8190 --as D’Arcy", 0)["field"]["owner"], "D'Arcy");

    // In its Japanese mode, a keyboard types wide letters, and a long vowel mark for the hyphen.
    let widen = |letter| if letter == '-' { 'ー' } else { char::from_u32(u32::from(letter) + 0xfee0).unwrap() };
    let code: String = brien["recovery_code"].as_str().unwrap().chars().map(widen).collect();
    anybody.post("/v1/players", &json!({"name": "O’Brien", "recovery_code": code})).expect(201);

    // The Rust SDK takes names literally, as earlier command lines did.
    for (name, typed) in [("علي7", "علي٧"), ("ليلى.4821", "ليلى.٤٨٢١"), ("राम.२०२४", "राम.२०२४")]
    {
        must(sdk.run(must(sdk.client().player(name)).submit(world::Command::Register)));
        assert_eq!(found(typed), name);
        anybody.post("/v1/players", &json!({ "name": typed })).expect(409);
    }
    for old in ["D’artagnan", "Old  Timer"] {
        must(sdk.run(must(sdk.client().player(old)).submit(world::Command::Register)));
        assert_eq!([found(old), found(&old.to_lowercase())], [old, old].map(|name| json!(name)));
    }
    cluster.end();
}

#[test]
#[ignore = "needs faketime"]
fn a_failed_registration_frees_its_lookalikes_after_ten_minutes_and_a_deleted_account_does_not() {
    let mut cluster = Cluster::start("reservations", SMALL);
    let (anybody, sdk) = (Api::of(&cluster, N1), cluster.operator());
    assert!(must(sdk.run(::names::reserve(sdk.client(), must("Scrat".parse())))));
    register(&cluster, "Gone");
    cluster.cli().json("admin player delete Gone --detach", 0);
    super::deletion::await_deleted(&cluster, "Gone");
    let statuses = || ["scrat", "gone"].map(|name| anybody.post("/v1/players", &json!({ "name": name })).status);
    assert_eq!(statuses(), [409, 409]);

    assert!(must(sdk.run(::names::reserve(sdk.client(), must("Manny".parse())))));
    let survives_release = |cluster: &Cluster, name: &str| {
        let sdk = cluster.operator();
        must(sdk.run(::names::release(sdk.client(), must(name.parse()))));
        must(sdk.run(::names::is_taken(sdk.client(), must(name.to_lowercase().parse()))))
    };
    assert!(survives_release(&cluster, "Manny"), "its registration may be under way");

    cluster.down();
    for node in THREE {
        let mut command = cluster.node_command(node);
        command.envs(cluster_tests::clock::shifted("+11m"));
        must(cluster.start_node(node, command));
    }
    cluster.wait_ready(&THREE, LONG);
    assert_eq!(["Manny", "Gone"].map(|name| survives_release(&cluster, name)), [false, true]);
    assert_eq!(statuses(), [201, 409]);
}
