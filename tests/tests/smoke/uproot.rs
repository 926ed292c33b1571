//! A verb that exists only as a row of the table and a rule reaches every interface.

use cluster_tests::feed::{events, types};
use cluster_tests::raw_client::{RawClient, hello};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, N1, SMALL, must};
use icefarm_client::api::{Command, Deed, EventKind, Profile};
use serde_json::{Value, json};
use wire::codec::{encode, encode_named};
use wire::history::{
    Audience, EventFilter, EventPage, EventQuery, HistoryAnswer, HistoryAsk, HistoryCall, HistoryQuery, HistoryReply,
    PageStart,
};
use wire::{Answer, AnswerBody, Hello, Request, RequestBody};
use world::FeatureLevel;

const AT: (u32, u32) = (30_980, 8_190);

#[test]
fn every_interface_uproots_and_the_feed_reports_it() {
    let mut cluster = Cluster::prepare("uproot", SMALL);
    cluster.found();
    cluster.up_with(&["--history"]);
    let (cli, sid) = (cluster.cli(), Api::enter(&cluster, N1, "sid"));
    let plant = || cli.json("plant 30980,8190 lichen --as sid", 0);
    let assert_uprooted = |answer: &Value| {
        assert_eq!(
            json!([answer["outcome"], answer["field"]["owner"], answer["field"]["crop"]]),
            json!(["uprooted", "sid", null])
        );
    };

    cli.json("claim 30980,8190 --as sid", 0);
    assert_eq!(cli.json("uproot 30980,8190 --as sid", 3)["reason"], "nothing_planted");
    plant();
    assert_eq!(cli.json("uproot 30980,8190 --as manny", 3)["reason"], "not_owner");
    assert_uprooted(&cli.json("uproot 30980,8190 --as sid", 0));

    plant();
    assert_uprooted(&sid.command(AT, "uproot", &json!({})).expect(200));

    plant();
    let (mut page, _) = Viewer::welcomed(&cluster.http(N1), "one-instance-of-a-page", sid.token.as_deref());
    page.send(&json!({"type": "command", "id": 1, "number": 1, "floor": 1, "do": "uproot", "x": AT.0, "y": AT.1}));
    assert_uprooted(&page.control("answer")["result"]);

    plant();
    let operator = cluster.operator();
    let uproot = Command::Uproot { field: must("30980,8190".parse()) };
    assert_eq!(must(operator.run(must(operator.client().player("sid")).submit(uproot))).deed(), Ok(Deed::Uprooted));

    let feed = events(&cli, "--type uprooted");
    assert_eq!(types(&feed), ["uprooted"; 4]);
    assert_eq!(json!([feed[0]["player"], feed[0]["crop"]]), json!(["sid", "lichen"]));
    assert_eq!(cli.json("player sid", 0)["player"]["acorns"], 100);

    let profile = cluster.profile();
    let older = operator.run(feed_at_level_3(&profile));
    let count = |kind| older.events.iter().filter(|it| it.event.kind == kind).count();
    assert_eq!([EventKind::Planted, EventKind::Uprooted].map(count), [4, 0]);
    assert_eq!(feed[3]["cursor"], older.next.to_string());
}

async fn feed_at_level_3(profile: &Profile) -> EventPage {
    let mut raw = RawClient::connect(profile, &profile.nodes[0]).await;
    raw.frame(&encode_named(&Hello { reads: FeatureLevel::THIRD, ..hello(profile.token.as_bytes()) })).await;
    raw.read().await;

    let query = HistoryQuery::Events(EventQuery {
        filter: EventFilter::default(),
        start: PageStart::Oldest,
        limit: 100,
        wait_ms: 0,
    });
    let call = HistoryAsk::Call(HistoryCall { query, audience: Audience::Trusted, sync: true });
    raw.frame(&encode(&vec![Request::new(1, RequestBody::History(Box::new(call)))])).await;

    // The node may also send answers that nobody has asked for.
    loop {
        for answer in must(Answer::decode_list(&raw.read().await)) {
            if let AnswerBody::History(answer) = answer.body {
                let HistoryAnswer::Reply(HistoryReply::Events(page)) = *answer else { panic!("{answer:?}") };
                return page;
            }
        }
    }
}
