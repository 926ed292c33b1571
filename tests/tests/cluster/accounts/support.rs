//! The recipes of docs/accounts.md, carried out with support's token.

use super::deletion::await_deleted;
use super::*;
use cluster_tests::Signal;
use cluster_tests::backup::{await_point, restore};
use cluster_tests::http::Reply;
use std::fs;

struct Desk {
    cluster: Cluster,
    studio: Api,
    support: Api,
}

impl Desk {
    fn open(name: &str) -> Self {
        let cluster = Cluster::start(name, SMALL);
        let service = |node, words| Api::holding(&cluster, node, &cluster.cli().json(words, 0));
        let studio = service(N1, "cluster token --service accounts --may login,grant");
        let support = service(N2, "cluster token --service support --may show,unlink,ban,unban,charge,delete,audit");
        Self { cluster, studio, support }
    }

    fn login(&self, external_id: &str) -> Reply {
        self.studio.post("/v1/logins", &json!({ "external_id": external_id }))
    }

    fn enrol(&self, external_id: &str, name: &str) -> Reply {
        self.studio.post("/v1/logins", &json!({ "external_id": external_id, "name": name }))
    }

    fn link(&self, external_id: &str, issued: &Value) -> Reply {
        self.studio.post("/v1/logins", &json!({ "external_id": external_id, "link": issued["token"] }))
    }

    fn act(&self, name: &str, verb: &str, body: &Value) -> Reply {
        self.support.post(&format!("/v1/players/{name}/{verb}"), body)
    }

    fn account(&self, name: &str) -> Value {
        self.support.get(&format!("/v1/players/{name}/account")).expect(200)["player"].clone()
    }

    /// What support has done, the earliest first.
    fn audited(&self) -> Vec<String> {
        let log = self.support.get("/v1/audit").expect(200);
        let entries =
            log["entries"].as_array().expect("a list").iter().rev().filter(|entry| entry["actor"] == "support");
        entries.map(|entry| ["action", "detail"].map(|key| entry[key].as_str().expect(key)).join(" ")).collect()
    }

    fn set_deletion_wait(&self, wait: &str, seconds: u64) {
        for node in THREE {
            must(fs::write(self.cluster.home(node).join("live.toml"), format!("[accounts]\ndeletion_wait = '{wait}'")));
            self.cluster.signal(node, Signal::HUP);
            until("the setting is read", LONG, || match Api::of(&self.cluster, node).get("/v1/logins").expect(200) {
                options if options["deletion_wait_s"] == seconds => Ok(()),
                options => Err(options.to_string()),
            });
        }
    }
}

fn offer_field(seller: &Api, name: &str) {
    seller.command(field(0), "claim", &json!({})).expect(200);
    seller.command(field(0), "offer", &json!({"price": 1})).expect(200);
    until("the estate index has the field", LONG, || {
        let estate = seller.get(&format!("/v1/players/{name}/chunks")).expect(200);
        if estate["chunks"][0].is_null() { Err(estate.to_string()) } else { Ok(()) }
    });
}

fn await_price_withdrawn(buyer: &Api) {
    until("the removal has reached the field's shard", LONG, || {
        let refusal = buyer.command(field(0), "buy", &json!({"at_most": 0})).expect(409);
        if refusal["reason"] == "not_for_sale" { Ok(()) } else { Err(refusal.to_string()) }
    });
}

#[test]
fn support_returns_a_stolen_account_that_its_thief_has_tried_to_delete() {
    let desk = Desk::open("stolen");
    desk.set_deletion_wait("14d", 14 * 86_400);
    let stolen = desk.enrol("owner", "Vera").expect(200);
    let thief = desk.link("thief", &stolen).expect(200);

    // The thief's own connection gets no shorter wait than HTTP.
    let sdk = Operator::connect(profile_of(&desk.cluster, &thief));
    assert_eq!(sdk.run(sdk.client().service().delete(must("Vera".parse()))), Ok(world::AccountStatus::Active));
    await_status(&desk.cluster, &thief, 403);
    assert_eq!(desk.login("owner").problem(403), "deletion-scheduled");

    let found = desk.support.post("/v1/accounts/find", &json!({"external_id": "owner"})).expect(200)["player"].clone();
    assert!(found["name"] == "Vera" && found["deletion_due_ms"].is_u64(), "{found}");
    assert_eq!(desk.act("vera", "unlink", &json!({"login": "studio"})).problem(400), "bad-request");
    let login = &found["identities"][1]["id"];
    assert_eq!(desk.act("vera", "unlink", &json!({ "login": login })).expect(200)["outcome"], "unlinked");
    desk.act("vera", "cancel-deletion", &json!({})).expect(200);
    assert_eq!(desk.act("vera", "cancel-deletion", &json!({})).expect(409)["reason"], "not_scheduled");

    assert_eq!(desk.login("thief").problem(404), "not-linked");
    assert_eq!(desk.link("accomplice", &thief).status, 401);
    await_status(&desk.cluster, &thief, 401);
    assert_eq!(recover(&desk.cluster, &thief), 403);
    await_status(&desk.cluster, &desk.login("owner").expect(200), 200);
    assert_eq!(desk.account("vera")["identities"], json!([found["identities"][0]]));
    let unlinked = format!("unlink login {}", login.as_str().unwrap());
    assert_eq!(desk.audited(), ["find ", &unlinked, "cancel-deletion ", "cancel-deletion "]);
    assert_eq!(desk.studio.post("/v1/players/vera/unlink", &json!({})).problem(403), "not-allowed");
    desk.cluster.end();
}

#[test]
fn a_player_removes_logins_and_can_repeat_the_request() {
    let desk = Desk::open("own-unlink");
    let first = desk.enrol("phone", "sid").expect(200);
    for external_id in ["tablet", "console"] {
        desk.link(external_id, &first).expect(200);
    }

    let listed = Api::holding(&desk.cluster, N3, &first).get("/v1/players/sid/logins").expect(200);
    assert_eq!(listed["identities"], desk.account("sid")["identities"]);
    assert_eq!(Api::enter(&desk.cluster, N3, "stranger").get("/v1/players/sid/logins").status, 403);

    let (sid, body) = (Api::holding(&desk.cluster, N3, &first), json!({"login": "tablet"}).to_string());
    let unlink = |key| sid.ask("POST /v1/players/sid/unlink", &[("Idempotency-Key", key)], Some(&body));
    let fresh = unlink("one").expect(200);
    assert_eq!(unlink("one").expect(200)["recovery_code"], fresh["recovery_code"]);
    await_status(&desk.cluster, &first, 401);
    for _ in 0..20 {
        assert_eq!(unlink("another").status, 401, "a revoked token must not use up the player's rate limit");
    }

    let sdk = Operator::connect(profile_of(&desk.cluster, &fresh));
    must(sdk.run(sdk.client().unlink(Some("console"), "two", None)));
    assert_eq!(["phone", "tablet", "console"].map(|id| desk.login(id).status), [200, 404, 404]);
    desk.link("tablet", &desk.login("phone").expect(200)).expect(200);
    desk.login("tablet").expect(200);
    desk.cluster.end();
}

#[test]
fn a_late_retry_of_an_unlink_leaves_a_newer_login() {
    let desk = Desk::open("unlink-retry");
    let body = json!({"login": "studio"}).to_string();
    let unlink = || desk.support.ask("POST /v1/players/vera/unlink", &[("Idempotency-Key", "52")], Some(&body));
    desk.enrol("thief", "vera").expect(200);
    unlink().expect(200);

    let issued = desk.cluster.cli().json("cluster token vera", 0);
    desk.link("owner", &issued).expect(200);
    until("the provider's name means the new login", LONG, || {
        let reply = unlink();
        if reply.status == 422 { Ok(()) } else { Err(reply.body) }
    });
    assert_eq!(["thief", "owner"].map(|id| desk.login(id).status), [404, 200]);
    desk.cluster.end();
}

#[test]
fn a_chargeback_takes_what_is_left_once() {
    let desk = Desk::open("chargeback");
    desk.enrol("buyer", "manny").expect(200);
    let refund = json!({"acorns": 500, "key": "refund/1017", "up_to": true});
    assert_eq!(desk.act("manny", "charge", &refund).expect(200)["charged"], 100);

    desk.studio.post("/v1/players/manny/grant", &json!({"acorns": 50, "key": "order/1018"})).expect(200);
    let again = desk.cluster.cli().json("admin charge manny 500 --key refund/1017 --up-to", 0);
    assert_eq!(json!([again["repeated"], again["charged"], desk.account("manny")["acorns"]]), json!([true, 100, 50]));
    assert_eq!(desk.audited(), ["charge 100 of up to 500 acorns"]);
    desk.cluster.end();
}

#[test]
fn a_banned_cheater_moves_no_loot_and_does_not_return_by_a_deletion() {
    let desk = Desk::open("cheater");
    let (issued, mule) = (desk.enrol("cheat", "cheat").expect(200), Api::enter(&desk.cluster, N3, "mule"));
    let cheat = Api::holding(&desk.cluster, N1, &issued);
    cheat.command(field(0), "claim", &json!({})).expect(200);
    cheat.command(field(0), "offer", &json!({"price": 1})).expect(200);
    let offer = cheat.post("/v1/trades", &json!({"with": "mule", "give": {"acorns": 100}})).expect(201);
    let accept = format!("/v1/trades/{}/accept", offer["trade"].as_str().unwrap());

    let ban =
        || desk.support.ask("POST /v1/players/cheat/ban", &[("Idempotency-Key", "52")], Some(r#"{"for_s":3600}"#));
    ban().expect(200);
    await_status(&desk.cluster, &issued, 403);
    assert_eq!(desk.login("cheat").expect(403)["until_ms"], desk.account("cheat")["banned_until_ms"]);
    for reply in [mule.post(&accept, &json!({})), mule.command(field(0), "buy", &json!({"at_most": 1}))] {
        assert_eq!(reply.expect(409)["reason"], "suspended");
    }
    assert_eq!(desk.account("mule")["acorns"], 100);

    // A shorter ban replaces that one, and ends by itself.
    desk.cluster.cli().json("admin player ban cheat --for 1s", 0);
    await_status(&desk.cluster, &issued, 200);
    mule.post(&accept, &json!({})).expect(200);
    ban().expect(200);
    assert_eq!(desk.account("cheat")["banned"], false, "a late retry bans nobody");

    for verb in ["ban", "delete"] {
        desk.act("cheat", verb, &json!({})).expect(200);
    }
    await_deleted(&desk.cluster, "cheat");
    assert_eq!(desk.enrol("cheat", "fresh").problem(403), "banned");
    assert_eq!(desk.cluster.cli().json("admin player find --external-id cheat", 0)["player"]["name"], "cheat");
    assert!(desk.cluster.cli().words("admin player show cheat").stdout.starts_with("cheat is deleted, and banned\n"));
    desk.act("cheat", "unban", &json!({})).expect(200);
    assert_eq!(desk.account("cheat")["banned"], false);
    assert_eq!(desk.enrol("cheat", "fresh").expect(200)["new"], true);
    assert_eq!(desk.audited(), ["ban for 1h", "ban ", "delete ", "unban "]);
    desk.cluster.end();
}

#[test]
fn a_deletion_begins_by_itself_after_its_waiting_period_and_a_crash() {
    let mut desk = Desk::open("erasure");
    desk.set_deletion_wait("3s", 3);
    let erika = Api::holding(&desk.cluster, N3, &desk.enrol("erika", "erika").expect(200));
    erika.command(field(0), "claim", &json!({})).expect(200);
    let answer = erika.post("/v1/players/erika/delete", &json!({})).expect(200);
    assert_eq!(json!([answer["outcome"], answer["player"]["status"]]), json!(["scheduled", "active"]));

    desk.cluster.kill_together(&THREE);
    desk.cluster.kill_all();
    desk.cluster.up();
    await_deleted(&desk.cluster, "erika");
    assert_eq!(desk.account("erika")["fields"], 0);
    assert_eq!(desk.cluster.cli().json("admin player find --external-id erika", 3)["reason"], "not_linked");
    desk.cluster.end();
}

#[test]
fn a_restore_brings_back_no_login_or_price_that_was_removed_later() {
    let mut desk = Desk::open("restore-logins");
    let cli = desk.cluster.cli();
    for (name, others) in [("once", &["a"][..]), ("twice", &["b", "c"])] {
        let issued = desk.enrol(name, name).expect(200);
        for external_id in others {
            desk.link(external_id, &issued).expect(200);
        }
    }
    offer_field(&Api::holding(&desk.cluster, N1, &desk.login("a").expect(200)), "once");
    let mut archiver = cli.spawn("admin backup create archive --follow --json");
    let time = await_point(&archiver);

    for words in ["once --login a", "twice --login b", "twice --login c", "twice --login c"] {
        cli.json(&format!("admin player unlink {words}"), 0);
    }
    await_price_withdrawn(&Api::enter(&desk.cluster, N2, "fred"));
    await_point(&archiver);
    archiver.signal(Signal::TERM);
    archiver.wait_ended(LONG);

    restore(&mut desk.cluster, &cli, &format!("archive --at {time} --keys old"), 3);
    desk.studio = Api::holding(&desk.cluster, N1, &cli.json("cluster token --service accounts --may login", 0));
    assert_eq!(["once", "a", "b", "c"].map(|id| desk.login(id).status), [200, 404, 404, 404]);
    await_price_withdrawn(&Api::enter(&desk.cluster, N2, "wilma"));
    desk.cluster.end();
}

#[test]
fn unlinking_withdraws_a_thiefs_offers_and_prices() {
    let desk = Desk::open("stolen-offers");
    let thief = Api::holding(&desk.cluster, N1, &desk.enrol("owner", "vera").expect(200));
    let accomplice = Api::enter(&desk.cluster, N2, "fred");
    let offer = thief.post("/v1/trades", &json!({"with": "fred", "give": {"acorns": 50}})).expect(201);
    let id = offer["trade"].as_str().expect("an id");

    offer_field(&thief, "vera");

    desk.act("vera", "unlink", &json!({})).expect(200);
    until("the removal has reached the player's shard", LONG, || {
        let trades = accomplice.get("/v1/trades").body;
        if trades.contains("\"withdrawn\"") { Ok(()) } else { Err(trades) }
    });
    accomplice.post(&format!("/v1/trades/{id}/accept"), &json!({})).expect(409);
    await_price_withdrawn(&accomplice);
}
