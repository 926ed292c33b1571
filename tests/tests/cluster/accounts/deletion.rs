//! Export and deletion, and what a restore does with keys, bans and deleted accounts.

use super::*;
use cluster_tests::Signal;
use cluster_tests::backup::{await_point, restore};

pub(super) fn await_deleted(cluster: &Cluster, name: &str) {
    until(&format!("{name} is deleted"), LONG, || {
        match cluster.cli().words(&format!("admin player show {name} --json")) {
            shown if shown.status == Some(0) && shown.json()["player"]["status"] == "deleted" => Ok(()),
            shown => Err(format!("{shown:?}")),
        }
    });
}

#[test]
fn a_player_exports_and_deletes_an_account_and_the_deletion_outlives_a_crash() {
    let mut cluster = Cluster::start("deletion", SMALL);
    let (cli, sid) = (cluster.cli(), Api::enter(&cluster, N2, "sid"));
    let studio = Api::holding(&cluster, N1, &cli.json("cluster token --service accounts --may login", 0));
    let issued = studio.post("/v1/logins", &json!({"external_id": "acct-1", "name": "scrat"})).expect(200);
    let (scrat, fields) = (Api::holding(&cluster, N3, &issued), [field(0), field(1), field(50)]);
    for field in fields {
        scrat.command(field, "claim", &json!({})).expect(200);
    }
    scrat.post("/v1/trades", &json!({"with": "sid", "give": {"acorns": 1}})).expect(201);
    cli.json("admin grant scrat 5 --key internal-key --reason internal-note", 0);

    let export = scrat.get("/v1/players/scrat/export").expect(200);
    let lengths = ["fields", "trades", "actions"].map(|key| export[key].as_array().map(Vec::len));
    assert_eq!((lengths, &export["player"]["logins"]), ([Some(3), Some(1), Some(2)], &json!(["studio"])), "{export}");
    assert!(!export.to_string().contains("internal"), "{export}");
    assert_eq!(cli.json("admin player export scrat", 0), export);
    assert_eq!(
        [sid.get("/v1/players/scrat/export").status, sid.post("/v1/players/scrat/delete", &json!({})).status],
        [403; 2]
    );

    assert_eq!(scrat.post("/v1/players/scrat/delete", &json!({})).expect(200)["outcome"], "deleting");
    cluster.kill_together(&THREE);
    cluster.kill_all();
    cluster.up();
    await_deleted(&cluster, "scrat");
    let left = cli.json("admin player export scrat", 0);
    assert_eq!(
        json!([left["fields"], left["trades"], left["player"]["acorns"], left["player"]["logins"]]),
        json!([[], [], 0, []])
    );
    assert_eq!(sid.get("/v1/trades").expect(200)["trades"][0]["state"], "withdrawn");
    sid.command(fields[2], "claim", &json!({})).expect(200);
    await_status(&cluster, &issued, 401);
    assert_eq!(
        Api::of(&cluster, N1).post("/v1/players", &json!({"name": "scrat"})).status,
        409,
        "the name stays reserved"
    );
    assert_eq!(cli.json("admin grant scrat 5 --key late", 3)["reason"], "deleted");
    assert_eq!(
        studio.post("/v1/logins", &json!({"external_id": "acct-1", "name": "squirrel"})).expect(200)["new"],
        true
    );
    cluster.down();
    let _ = cli.words(&format!("admin verify {}", cluster.data().display())).expect(0);
}

#[test]
fn a_restore_keeps_keys_and_undoes_no_later_ban_revocation_or_deletion() {
    let mut cluster = Cluster::start("restore-accounts", SMALL);
    let cli = cluster.cli();
    let [banned, robbed, deleted, buyer] =
        ["banned", "robbed", "deleted", "buyer"].map(|name| register(&cluster, name));
    cli.json("claim 30930,8190 --as deleted", 0);
    cli.json("admin grant buyer 5 --key before", 0);
    let mut archiver = cli.spawn("admin backup create archive --follow --json");
    let time = await_point(&archiver);
    let paid = cli.json("admin grant buyer 7 --key after", 0);
    cli.json("admin player ban banned", 0);
    cli.json("admin player delete deleted --detach", 0);
    let fresh = Api::holding(&cluster, N1, &robbed).post("/v1/players/robbed/sign-out", &json!({})).expect(200);
    await_point(&archiver);
    archiver.signal(Signal::TERM);
    archiver.wait_ended(LONG);

    restore(&mut cluster, &cli, &format!("archive --at {time} --keys old"), 3);
    assert_eq!(cli.json("admin grant buyer 5 --key before", 0)["repeated"], true);
    let again = cli.json("admin grant buyer 7 --key after", 0);
    assert_eq!(
        (&again["repeated"], &again["player"]),
        (&json!(false), &paid["player"]),
        "the restore has undone this one"
    );
    for (issued, status) in [(&banned, 403), (&robbed, 401), (&deleted, 401), (&fresh, 200), (&buyer, 200)] {
        await_status(&cluster, issued, status);
    }
    assert_eq!((recover(&cluster, &robbed), recover(&cluster, &fresh)), (403, 201));
    await_deleted(&cluster, "deleted");
    assert_eq!(cli.json("field 30930,8190", 0)["field"]["owner"], Value::Null);
    cluster.end();
}
