//! Channels over HTTP, the WebSocket, the command line and the Rust SDK.

use client::{Client, Options, Profile};
use cluster_tests::http::Reply;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::studio::{Follower, listener, service};
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, SMALL, must, until};
use serde_json::{Value, json};
use world::document::Reader;
use world::{ChannelAddress, ChannelHolder, Json};

const CHANNELS: &str = "
    collections = [{ name = 'members', on = 'key', read = 'readers', write = 'service', max_bytes = 64 }]
    channels = [
        { name = 'town', on = 'chunk', read = 'public', post = 'anybody', keep = 100, max_bytes = 200 },
        { name = 'mail', on = 'player', read = 'owner', post = 'anybody', keep = 3, max_bytes = 200 },
        { name = 'board', on = 'key', read = 'readers', post = 'readers', readers = 'members', keep = 9, max_bytes = 200 },
    ]
";
const TOWN: &str = "/v1/chunks/484/127/channels/town";
const MAIL: &str = "/v1/players/sid/channels/mail";
const BOARD: &str = "/v1/channels/board/elks";

fn prepare(name: &str, more: &str) -> Cluster {
    let cluster = Cluster::prepare(name, SMALL);
    cluster.found_with(&format!("{CHANNELS}{more}"));
    cluster
}

fn start(name: &str) -> Cluster {
    let mut cluster = prepare(name, "");
    cluster.up();
    cluster
}

fn post(api: &Api, path: &str, value: impl Into<Value>) -> Reply {
    api.post(path, &json!({"value": value.into()}))
}

fn values(message: &Value) -> Vec<Value> {
    message["lines"].as_array().expect("lines").iter().map(|line| line["value"].clone()).collect()
}

fn eventually<T>(condition: &str, mut check: impl FnMut() -> Option<T>) -> T {
    until(condition, LONG, || check().ok_or_else(|| "not yet".to_owned()))
}

#[test]
fn a_hundred_players_post_at_once_and_readers_and_followers_agree_on_the_order() {
    let mut cluster = start("crowded-town");
    let players: Vec<Api> =
        (0..100).map(|nth| Api::enter(&cluster, [N1, N2, N3][nth % 3], &format!("p{nth}"))).collect();
    let mut follower = listener(&Api::of(&cluster, N2), &json!({"name": "town", "chunk": [484, 127]}), 0);
    assert_eq!(follower.control("lines"), json!({"type": "lines", "id": 7, "lines": [], "next": 0, "kept": []}));

    let mut posted: Vec<(u64, String)> = std::thread::scope(|scope| {
        let say =
            |nth: usize| (post(&players[nth], TOWN, nth).expect(200)["number"].as_u64().unwrap(), format!("p{nth}"));
        let posts: Vec<_> = (0..100).map(|nth| scope.spawn(move || say(nth))).collect();
        posts.into_iter().map(|post| post.join().unwrap()).collect()
    });
    posted.sort();
    assert!(posted.iter().map(|(number, _)| *number).eq(1..=100));

    let authors = |message: Value| -> Vec<(u64, String)> {
        let author = |line: &Value| (line["number"].as_u64().unwrap(), line["player"].as_str().unwrap().to_owned());
        message["lines"].as_array().unwrap().iter().map(author).collect()
    };
    let mut followed = Vec::new();
    while followed.len() < 100 {
        followed.extend(authors(follower.control("lines")));
    }
    assert_eq!(followed, posted);

    cluster.down();
    cluster.up();
    let anybody = Api::of(&cluster, N3);
    assert_eq!(authors(anybody.get(&format!("{TOWN}?read=strong")).expect(200)), posted);
    assert_eq!(values(&anybody.get(&format!("{TOWN}?read=strong&after=99")).expect(200)).len(), 1);
}

#[test]
fn a_post_takes_effect_once_within_its_channels_limits_and_past_a_guard() {
    let mut cluster = prepare("guarded-mail", "guards = [{ verbs = ['post'], when_silent = 'refuse' }]");
    let server = HttpServer::start();
    cluster.use_game_server(&server.url);
    cluster.up();
    let answer = |body: &'static str| server.answer(move |_| response("200 OK", body));
    let [sid, scrat] = ["sid", "scrat"].map(|name| Api::enter(&cluster, N1, name));
    let studio = service(&cluster, "write,export");

    answer(r#"{"allow":true}"#);
    let keyed = |api: &Api, body| api.ask(&format!("POST {MAIL}"), &[("Idempotency-Key", "once")], Some(body));
    for (api, number) in [(&scrat, 1), (&scrat.at(&cluster, N3), 1), (&studio, 2), (&studio.at(&cluster, N3), 2)] {
        assert_eq!(keyed(api, r#"{"value":"hi"}"#).expect(200)["number"], number);
    }
    assert_eq!([&scrat, &studio].map(|api| keyed(api, r#"{"value":"ho"}"#).status), [422; 2]);

    let refused = [
        (post(&scrat, MAIL, "x".repeat(199)), 413),
        (post(&scrat, MAIL, Value::Null), 400),
        (post(&scrat, "/v1/players/sid/channels/town", 1), 400),
        (post(&scrat, "/v1/chunks/15625/0/channels/town", 1), 400),
        (post(&scrat, "/v1/players/nobody/channels/mail", 1), 409),
        (post(&Api::of(&cluster, N1), MAIL, 1), 401),
        (post(&service(&cluster, "read"), MAIL, 1), 403),
        (scrat.get(MAIL), 403),
        (studio.get(MAIL), 403),
    ];
    assert_eq!(refused.each_ref().map(|(reply, _)| reply.status), refused.each_ref().map(|(_, status)| *status));

    sid.post("/v1/players/scrat/block", &json!({})).expect(200);
    assert_eq!(post(&scrat, MAIL, 1).expect(409)["reason"], "blocked");
    answer(r#"{"refuse":"Mind your words."}"#);
    assert_eq!(post(&sid, TOWN, 1).expect(409)["message"], "Mind your words.");

    let export = studio.get("/v1/players/sid/export").expect(200);
    let authors: Vec<_> = export["lines"].as_array().unwrap().iter().map(|line| &line["player"]).collect();
    assert_eq!(authors, [&json!("scrat"), &Value::Null]);
}

#[test]
fn a_follower_resumes_by_number_and_gets_no_line_once_it_is_no_reader() {
    let cluster = start("followers");
    let [sid, scrat] = ["sid", "scrat"].map(|name| Api::enter(&cluster, N1, name));
    for value in 1..=5 {
        post(&scrat, MAIL, value).expect(200);
    }
    let mail = json!({"name": "mail", "player": "sid"});
    let resumed = |after| {
        eventually("the last line arrives", || {
            Some(listener(&sid, &mail, after).control("lines")).filter(|it| it["next"] == 5)
        })
    };
    assert_eq!(json!([values(&resumed(4)), resumed(2)["gap"], resumed(1)["gap"]]), json!([["5"], null, true]));
    assert_eq!(listener(&scrat, &mail, 0).control("problem")["problem"]["status"], 403);

    let board = json!({"name": "board", "key": "elks"});
    cluster.cli().json("data write elks members 1 --readers sid scrat", 0);
    let mut followers = [&sid, &scrat].map(|api| listener(api, &board, 0));
    assert_eq!(followers.each_mut().map(|follower| follower.control("lines")["next"].take()), [0, 0]);
    post(&sid, BOARD, 1).expect(200);
    assert_eq!(followers.each_mut().map(|follower| values(&follower.control("lines"))), [["1"], ["1"]]);

    cluster.cli().json("data write elks members 1 --readers scrat", 0);
    assert_eq!(post(&sid, BOARD, 2).status, 403);
    post(&scrat, BOARD, 3).expect(200);
    let [mut removed, mut member] = followers;
    assert_eq!(values(&member.control("lines")), ["3"]);
    let ended = std::iter::from_fn(|| removed.receive_control()).next().expect("a message");
    assert_eq!(json!([ended["type"], ended["id"], ended["problem"]["status"]]), json!(["problem", 7, 403]));
}

#[test]
fn support_finds_and_removes_a_reported_line_and_a_deletion_hides_the_others() {
    let mut cluster = prepare("reports", "");
    cluster.up_with(&["--history"]);
    let [sid, scrat] = ["sid", "scrat"].map(|name| Api::enter(&cluster, N1, name));
    let support = service(&cluster, "ban,delete,events");
    let hostile = "\u{202e}=1+1\u{9b}31m";
    for text in [hostile, "second"] {
        post(&scrat, TOWN, text).expect(200);
    }
    let shown = cluster.cli().words("channel read 30980,8190 town --read strong").expect(0).stdout;
    assert!(shown.contains(r"\u{202e}=1+1\u{9b}31m") && shown.is_ascii(), "{shown}");

    let mut follower = listener(&sid, &json!({"name": "town", "chunk": [484, 127]}), 0);
    follower.control_where("lines", |message| message["next"] == 2);
    sid.post(&format!("{TOWN}/lines/1/report"), &json!({})).expect(200);
    let reports = |api: &Api| api.get("/v1/events?type=line_reported").expect(200)["events"].take();
    let report = eventually("the report is in the feed", || reports(&support).get(0).cloned());
    assert_eq!(json!([report["player"], report["other"], report["line"]["value"]]), json!(["sid", "scrat", hostile]));
    assert_eq!(report["line"]["channel"], json!({"name": "town", "chunk": [484, 127]}));
    assert_eq!(reports(&scrat), json!([]));
    assert!(!scrat.get("/v1/players/scrat/export").expect(200).to_string().contains("line_reported"));

    let remove = |api: &Api| api.post(&format!("{TOWN}/lines/1/remove"), &json!({"reason": "spam"})).status;
    assert_eq!([remove(&sid), remove(&support), remove(&support)], [403, 200, 200]);
    assert_eq!(follower.control("lines")["removed"], json!([1]));

    support.post("/v1/players/scrat/delete", &json!({})).expect(200);
    assert_eq!(follower.control("lines")["removed"], json!([2]));
    eventually("the lines are hidden", || values(&sid.get(TOWN).expect(200)).is_empty().then_some(()));
    eventually("the report has lost its text", || reports(&support)[0]["line"]["value"].is_null().then_some(()));
}

#[test]
fn a_flood_of_mail_spares_older_lines_and_a_socket_has_what_a_read_returns() {
    let mut cluster = Cluster::prepare("flood", SMALL);
    cluster.found_with(&CHANNELS.replace("keep = 3", "keep = 8"));
    cluster.up();
    let [sid, friend, stranger] = ["sid", "friend", "stranger"].map(|name| Api::enter(&cluster, N1, name));
    let mut follower = Follower::new(&sid.at(&cluster, N2), &json!({"name": "mail", "player": "sid"}));

    for author in [&service(&cluster, "write"), &friend] {
        post(author, MAIL, "unread").expect(200);
    }
    assert_eq!(follower.await_read(&sid, MAIL), [1, 2]);
    for _ in 0..20 {
        post(&stranger, MAIL, "spam").expect(200);
    }
    assert_eq!(follower.await_read(&sid, MAIL), [1, 2, 17, 18, 19, 20, 21, 22]);
    assert_eq!(sid.get(&format!("{MAIL}?read=strong&after=9")).expect(200)["kept"], json!([[1, 2], [17, 22]]));

    post(&friend, MAIL, "more").expect(200);
    assert_eq!(follower.await_read(&sid, MAIL), [1, 2, 18, 19, 20, 21, 22, 23]);
    cluster.cli().retry("admin player delete stranger");
    eventually("the spam is hidden", || {
        (values(&sid.get(&format!("{MAIL}?read=strong")).expect(200)).len() == 3).then_some(())
    });
    assert_eq!(follower.await_read(&sid, MAIL), [1, 2, 23]);
}

#[test]
fn the_sdk_follows_a_channel_with_an_operators_token_and_with_a_players() {
    let cluster = start("sdk-channels");
    let sid = Api::enter(&cluster, N1, "sid");
    let operator = cluster.operator();
    let profile = Profile { token: must(sid.token.as_deref().unwrap().parse()), ..cluster.profile() };
    let mail = ChannelAddress { name: must("mail".parse()), holder: ChannelHolder::Player(must("sid".parse())) };

    operator.run(async {
        let own = must(Client::connect(profile, Options::default()).await);
        let reader = Reader::Player(must("sid".parse()));
        let mut followers = [operator.client().follow_channel(mail, 0, reader), own.follow_channel(mail, 0, reader)];
        for follower in &mut followers {
            assert_eq!(must(follower.next().await).lines, []);
        }

        let posted = must(must(own.player("sid")).post(mail, must(Json::parse("1"))).await);
        for follower in &mut followers {
            assert_eq!(must(follower.next().await).lines[0].time, posted.stamp.time);
        }
        assert!(own.lines(mail, 0, Reader::Service, client::ReadOptions::strong()).await.is_err());
    });

    assert_eq!(cluster.cli().json("channel post sid mail 2 --key once", 0)["number"], 2);
    assert_eq!(cluster.cli().json("channel report sid mail 2 --as sid", 0)["outcome"], "reported");
    assert_eq!(cluster.cli().json("channel remove sid mail 1", 0)["outcome"], "removed");
    assert_eq!(values(&cluster.cli().json("channel read sid mail --as sid --read strong", 0)), [2]);
    let _ = cluster.cli().words("channel read sid post").expect(2).mentions(&["town, mail and board"]);
}
