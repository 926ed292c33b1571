//! No number is used twice: whichever way a cluster goes back, all that a client may remember has moved on, or the client starts over.

use super::*;
use crate::backups::world_of;
use cluster_tests::Api;
use std::collections::BTreeMap;

const MAIL: &str = "/v1/players/scrat/channels/mail";
const TOWN: &str = "/v1/chunks/484/127/channels/town";
const FIELD: (u32, u32) = (30_980, 8_190);

/// Two players who remember every number that the cluster has given them.
struct Players {
    sid: Api,
    scrat: Api,
    highest: BTreeMap<&'static str, u64>,
}

impl Players {
    fn new(cluster: &Cluster) -> Self {
        let [sid, scrat] = ["sid", "scrat"].map(|name| Api::enter(cluster, N1, name));
        sid.command(FIELD, "claim", &json!({})).expect(200);
        Self { sid, scrat, highest: BTreeMap::new() }
    }

    /// Draws a number of each kind, and checks that it exceeds all earlier ones, and that a reader who resumes gets the new line.
    fn play(&mut self, when: &str) {
        let Self { sid, scrat, highest } = self;
        let line = sid.post(MAIL, &json!({"value": when})).expect(200);
        let field = sid.command(FIELD, "offer", &json!({"price": 7})).expect(200);
        let sign = json!({"value": when}).to_string();
        let sign = sid.ask("PUT /v1/fields/30980/8190/data/sign", &[], Some(&sign)).expect(200);
        let offer = sid.post("/v1/trades", &json!({"with": "scrat", "give": {"acorns": 1}})).expect(201);
        let offer = offer["trade"].as_str().and_then(|id| id.strip_prefix("sid-")?.parse().ok());

        let resumed = format!("{MAIL}?read=strong&after={}", highest.get("line").unwrap_or(&0));
        assert_eq!(scrat.get(&resumed).expect(200)["lines"][0]["value"], when);
        for (kind, number) in [
            ("line", line["number"].as_u64()),
            ("field version", field["field"]["version"].as_u64()),
            ("document version", sign["version"].as_u64()),
            ("offer", offer),
        ] {
            let number = number.unwrap_or_else(|| panic!("no {kind}"));
            let before = highest.insert(kind, number);
            assert!(before < Some(number), "{when}, the {kind} {number} follows {before:?}");
        }
    }
}

/// Floors follow the clock in seconds.
fn await_next_second() {
    let second = || must(std::time::SystemTime::UNIX_EPOCH.elapsed()).as_secs();
    let begun = second();
    until("the next second begins", LONG, || if second() > begun { Ok(()) } else { Err(String::new()) });
}

#[test]
fn numbers_move_on_after_each_restore_of_one_archive() {
    let mut cluster = Cluster::start("numbers-restore", SINGLE);
    let (cli, mut players) = (cluster.cli(), Players::new(&cluster));
    let _ = cli.words("admin backup create archive").expect(0);
    players.play("after the backup");
    copy(cluster.data(), &cluster.folder().join("keys"));

    for when in ["after a restore", "after another"] {
        await_next_second();
        restore(&mut cluster, &cli, "archive --keys keys", 1);
        must(fs::remove_dir_all(cluster.folder().join("old")));
        players.play(when);
    }
}

#[test]
fn numbers_move_on_after_each_announced_return_to_a_copy_of_the_disks() {
    let mut cluster = Cluster::start("numbers-copy", SINGLE);
    let (mut players, copied) = (Players::new(&cluster), cluster.folder().join("copy"));
    cluster.down();
    copy(cluster.data(), &copied);
    cluster.up();
    players.play("after the copy");
    let mut worlds = vec![world_of(&cluster)];

    for when in ["after a rollback", "after another"] {
        cluster.down();
        must(fs::remove_dir_all(cluster.data()));
        copy(&copied, cluster.data());
        cluster.up();

        let read = players.scrat.get(&format!("{MAIL}?after={}", players.highest["line"])).expect(200);
        assert_eq!(json!([read["gap"], read["next"]]), json!([true, 0]), "a reader who is ahead starts over");

        await_next_second();
        assert_eq!(cluster.cli().json("admin announce-rollback", 0)["shards"], 4);
        let world = world_of(&cluster);
        assert!(!worlds.contains(&world), "pages see another world once the command has ended");
        worlds.push(world);
        players.play(when);
    }
}

#[test]
fn a_restore_repeats_the_removals_in_the_log_and_in_a_later_base_unless_they_are_left_out() {
    let mut cluster = Cluster::start("restore-removed", SINGLE);
    let (cli, sid) = (cluster.cli(), Api::enter(&cluster, N1, "sid"));
    for text in ["removed in a gap", "removed in the log", "kept"] {
        sid.post(TOWN, &json!({"value": text})).expect(200);
    }
    let time = await_point(&archiver(&cluster));
    cli.json("channel remove 30980,8190 town 1", 0);
    let following = archiver(&cluster);
    cli.json("channel remove 30980,8190 town 2", 0);
    await_point(&following);
    drop(following);
    copy(cluster.data(), &cluster.folder().join("keys"));

    let named = cli.words(&format!("admin restore archive --data look --nodes 1 --at {time}")).expect(0);
    let _ = named.mentions(&["line 1 in town of chunk 484,127", "line 2 in"]);
    for (option, shown) in [("", [[3, 3]]), ("--skip-removals", [[1, 3]])] {
        restore(&mut cluster, &cli, &format!("archive --keys keys --at {time} {option}"), 1);
        must(fs::remove_dir_all(cluster.folder().join("old")));
        assert_eq!(sid.get(TOWN).expect(200)["kept"], json!(shown));
    }
}
