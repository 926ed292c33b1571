//! External ids, closed and limited registration, and what a token may yield. The browser tests cover `OpenID` Connect.

use super::*;
use actions::{Action, ActionOutcome, Binding, BindingId, Link};
use client::Error;
use cluster_tests::{Operator, Signal};
use std::fs;

#[test]
fn a_studio_enters_its_players_by_their_ids_and_a_stranger_cannot_get_there_first() {
    let cluster = Cluster::start("logins", SMALL);
    let service = cluster.cli().json("cluster token --service accounts --may login", 0);
    let (studio, anybody) = (Api::holding(&cluster, N1, &service), Api::of(&cluster, N2));
    let login = |body: Value| studio.post("/v1/logins", &body);

    let stranger = register(&cluster, "acct-2");
    assert_eq!(login(json!({"external_id": "acct-2"})).problem(404), "not-linked");
    assert_eq!(login(json!({"external_id": "acct-2", "name": "acct-2"})).expect(409)["reason"], "name_taken");
    let first = login(json!({"external_id": "acct-2", "name": "Manny"})).expect(200);
    let again =
        studio.at(&cluster, N3).post("/v1/logins", &json!({"external_id": "acct-2", "name": "other"})).expect(200);
    assert_eq!(
        (&first["new"], &again["new"], &again["player"]["name"]),
        (&json!(true), &json!(false), &json!("Manny"))
    );
    assert_eq!(
        Api::holding(&cluster, N2, &again).command(field(0), "claim", &json!({})).expect(200)["field"]["owner"],
        "Manny"
    );
    assert_eq!(anybody.post("/v1/logins", &json!({"external_id": "acct-2"})).status, 401);
    assert_eq!(Api::holding(&cluster, N2, &stranger).post("/v1/logins", &json!({"external_id": "acct-2"})).status, 403);

    // The Rust SDK links an existing farm.
    let sdk = Operator::connect(profile_of(&cluster, &service));
    let (calls, token) = (sdk.client().service(), stranger["token"].as_str().unwrap());
    assert_eq!(sdk.run(calls.login("acct-3")), Err(Error::NotLinked));
    assert_eq!(sdk.run(calls.link("acct-2", token, None)), Err(Error::LinkedElsewhere));
    must(sdk.run(calls.link("acct-3", token, None)));
    assert_eq!(must(sdk.run(calls.login("acct-3"))).player.name.as_str(), "acct-2");

    // First logins of one identity race at three nodes, each with another name.
    for round in 0..5 {
        let entered = std::thread::scope(|scope| {
            let body = |node| json!({"external_id": format!("racer-{round}"), "name": format!("racer {node}x{round}")});
            let racers = THREE.map(|node| (studio.at(&cluster, node), body(node)));
            racers
                .map(|(api, body)| scope.spawn(move || api.post("/v1/logins", &body).expect(200)))
                .map(|racer| racer.join().unwrap())
        });
        assert!(entered.iter().all(|it| it["player"]["name"] == entered[0]["player"]["name"]), "{entered:?}");
        assert_eq!(entered.iter().filter(|it| it["new"] == true).count(), 1, "{entered:?}");
        let names = THREE.map(|node| anybody.post("/v1/players", &json!({"name": format!("Racer {node}x{round}")})));
        assert_eq!(names.iter().filter(|reply| reply.status == 201).count(), 2, "the other names stay free");
    }

    let configure = |accounts: &str| {
        must(fs::write(cluster.home(N2).join("live.toml"), format!("[accounts]\n{accounts}\n")));
        cluster.signal(N2, Signal::HUP);
    };
    let await_registration = |is_open: bool| {
        until("the setting is read", LONG, || match anybody.get("/v1/logins").expect(200) {
            options if options["registration_open"] == is_open => Ok(()),
            options => Err(options.to_string()),
        });
    };
    configure("registration = 'closed'");
    await_registration(false);
    assert_eq!(anybody.post("/v1/players", &json!({"name": "Diego"})).problem(403), "registration-closed");
    studio.at(&cluster, N2).post("/v1/logins", &json!({"external_id": "acct-4", "name": "Diego"})).expect(200);
    assert_eq!(recover(&cluster, &stranger), 201, "players still return");
    configure("registrations_per_hour = 2");
    await_registration(true);
    let statuses =
        ["Ellie", "Ellie", "Crash", "Eddie"].map(|name| anybody.post("/v1/players", &json!({ "name": name })).status);
    assert_eq!(statuses, [201, 409, 201, 429]);
    cluster.end();
}

#[test]
fn a_token_that_expires_yields_nothing_that_lasts_longer() {
    let cluster = Cluster::start("expiring", SMALL);
    let (cli, anna) = (cluster.cli(), register(&cluster, "anna"));
    let lent = cli.json("cluster token anna --days 1", 0);
    let borrower = Api::holding(&cluster, N1, &lent);
    let renewed = borrower.post("/v1/players", &json!({"name": "anna"})).expect(201);
    assert!(renewed["recovery_code"].as_str().is_none_or(str::is_empty), "{renewed}");
    let claims = |issued: &Value| {
        must(rmp_serde::from_slice::<auth::Token>(&profile_of(&cluster, issued).token.as_bytes()[64..]))
    };
    assert!(claims(&lent).expires.is_some() && claims(&renewed).expires == claims(&lent).expires);

    for verb in ["sign-out", "delete"] {
        assert_eq!(
            borrower.post(&format!("/v1/players/anna/{verb}"), &json!({})).problem(403),
            "not-allowed",
            "{verb}"
        );
    }
    let studio = Api::holding(&cluster, N2, &cli.json("cluster token --service accounts --may login", 0));
    assert_eq!(
        studio.post("/v1/logins", &json!({"external_id": "thief", "link": lent["token"]})).problem(403),
        "not-allowed"
    );
    borrower.post("/v1/players/anna/sign-out", &json!({"recovery_code": anna["recovery_code"]})).expect(200);
    cluster.end();
}

#[test]
fn the_next_login_finishes_one_that_was_interrupted_after_any_step() {
    let cluster = Cluster::start("interrupted-logins", SMALL);
    let studio = Api::holding(&cluster, N1, &cluster.cli().json("cluster token --service accounts --may login", 0));
    let sdk = cluster.operator();

    for steps in 1..=3 {
        let (external_id, player) = (format!("acct-{steps}"), must(format!("first{steps}").parse()));
        let hash = auth::identity::hash(auth::identity::STUDIO, &external_id);
        let (link, service) =
            (Link { id: BindingId::Identity(hash), provider: "studio".into() }, sdk.client().service());
        must(sdk.run(service.bind(BindingId::Identity(hash ^ 1), Binding { player, tag: u64::MAX })));
        if steps > 1
            && let ActionOutcome::Enrolled(account) = must(sdk.run(service.act(Action::Enrol(player, link.clone()))))
            && steps > 2
        {
            must(sdk.run(service.bind(link.id, Binding::to_account(player, account))));
        }

        let entered = studio.post("/v1/logins", &json!({"external_id": external_id, "name": "second"})).expect(200);
        assert_eq!(json!([entered["player"]["name"], entered["new"]]), json!([player, steps == 1]));
    }
    register(&cluster, "second");
    cluster.end();
}
