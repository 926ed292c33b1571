//! A player's own state, cheers and news are pushed, and a quiet viewer gets nothing else.

use super::*;
use cluster_tests::viewer::Viewer;
use cluster_tests::{must, until};

fn acorns(me: &Value) -> u64 {
    me["player"]["acorns"].as_u64().expect("a number")
}

#[test]
fn two_tabs_and_the_sdk_follow_a_player_while_a_node_dies() {
    let cluster = Cluster::start("follows", SMALL);
    let (cli, operator, sid) = (cluster.cli(), cluster.operator(), Api::enter(&cluster, N1, "Sid"));
    let tab = |node| Viewer::following(&cluster.http(node), sid.token.as_deref(), "me");
    let (mut tabs, mut following) = ([N1, N2].map(tab), must(operator.client().player("Sid")).follow());
    let start = must(operator.run(following.next())).wallet.unwrap().acorns.0;
    assert_eq!(tabs.each_mut().map(|tab| acorns(&tab.control("me"))), [start; 2]);

    (0..2).for_each(|nth| _ = sid.command(field(nth), "claim", &json!({})).expect(200));
    let mut shown = tabs.each_mut().map(|tab| tab.control_where("me", |me| me["player"]["fields"] == 2)).to_vec();
    shown.extend([sid.get("/v1/me").expect(200), Api::of(&cluster, N3).get("/v1/players/sID/chunks").expect(200)]);
    for answer in shown {
        assert_eq!(json!([answer["chunks"], answer["chunk_fields"]]), json!([[[483, 127]], [2]]));
    }
    assert_eq!([sid.get("/v1/players/nobody/chunks").status, Api::of(&cluster, N3).get("/v1/me").status], [404, 401]);

    cluster.kill(N1);
    cli.retry("admin grant Sid 50 --key gift");
    assert_eq!(acorns(&tab(N3).control("me")), start + 50, "a wallet never goes back after a reconnect");
    assert_eq!(acorns(&tabs[1].control("me")), start + 50);
    let arrives = async { while must(following.next().await).wallet.unwrap().acorns.0 != start + 50 {} };
    must(operator.run(async { tokio::time::timeout(LONG, arrives).await }));

    drop((tabs, following));
    for node in [N2, N3] {
        cluster.wait_metric(node, "icefarm_subscribed_topics", |topics| topics == 0);
    }
}

#[test]
fn a_cheer_reaches_its_viewers_and_its_owner_and_tiles_can_be_cached() {
    let mut cluster = Cluster::prepare("news", SMALL);
    cluster.found();
    cluster.up_with(&["--history"]);
    let [sid, manny] = ["sid", "manny"].map(|name| Api::enter(&cluster, N1, name));
    let _ = sid.command(field(0), "claim", &json!({})).expect(200);
    let mut owner = Viewer::following(&cluster.http(N2), sid.token.as_deref(), "news");
    owner.control_where("news", |news| news["pushed"] == true);
    let mut early = Viewer::following(&cluster.http(N3), None, "cheers");
    early.look(VIEW, &json!([]));

    let _ = manny.command(field(0), "cheer", &json!({})).expect(200);
    owner.control("news");
    assert_eq!(sid.get("/v1/players/sid/inbox").expect(200)["events"][0]["type"], "cheered");
    let mut late = Viewer::following(&cluster.http(N2), None, "cheers");
    late.look(VIEW, &json!([]));
    for viewer in [&mut early, &mut late] {
        viewer.until("the cheer is shown", |viewer| viewer.seen().cheers == [((30_930, 8_190), 1)].into());
    }

    let tiles = until("the tiles state their age", LONG, || {
        Some(manny.get("/v1/tiles/7/0/0")).filter(|it| it.expect(200)["bound_ms"].is_u64()).ok_or_else(String::new)
    });
    assert_eq!(
        (tiles.header("cache-control").as_deref(), &tiles.expect(200)["rows"][0][2]),
        (Some("public, max-age=5"), &json!(1))
    );
    assert_eq!(["0/0/0", "8/0/0", "7/1/0", "x/0/0"].map(|at| manny.get(&format!("/v1/tiles/{at}")).status), [400; 4]);
}

#[test]
fn a_quiet_viewer_gets_one_message_for_a_change_and_none_at_rest_until_its_bound_worsens() {
    const GOOD_MS: u64 = 2_000;
    let mut cluster = Cluster::start("quiet", SMALL);
    let sid = Api::enter(&cluster, N1, "sid");
    let mut quiet = Viewer::connect(&cluster.http(N1));
    quiet.send(&json!({"type": "hello", "protocol": 1, "client": "a-page-that-is-quiet", "quiet": true}));
    quiet.control("welcome");
    quiet.look(VIEW, &json!([]));
    let is_good = |viewer: &Viewer| viewer.seen().bounds.last().is_some_and(|bound| *bound <= GOOD_MS);
    quiet.until("its view has a bound", is_good);

    // The other viewer's reports are the clock.
    let mut other = Viewer::following(&cluster.http(N1), None, "cheers");
    other.look(VIEW, &json!([]));
    let messages = quiet.seen().messages;
    let reports = quiet.seen().bounds.len();
    other.until("four seconds have passed", |viewer| viewer.seen().bounds.len() > 4);
    let _ = sid.command(field(0), "claim", &json!({})).expect(200);
    quiet.until("the claim is shown", |viewer| viewer.owner(30_930, 8_190).is_some());

    // On a starved machine the bound may worsen, which takes a report, and another one when it recovers.
    let poor = quiet.seen().bounds[reports..].iter().filter(|bound| **bound > GOOD_MS).count();
    assert!(quiet.seen().messages - messages <= 1 + 2 * poor, "{:?}", quiet.seen());

    let reports = quiet.seen().bounds.len();
    quiet.send(&json!({"type": "ping", "id": 2}));
    quiet.until("the ping brings a bound", |viewer| viewer.seen().bounds.len() > reports);

    cluster.kill_together(&[N2, N3]);
    quiet.until("the bound worsens", |viewer| !is_good(viewer));
    cluster.run_nodes(&[N2, N3]);
    quiet.until("the bound recovers", is_good);
}
