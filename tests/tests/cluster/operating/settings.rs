//! The settings that the cluster stores, and the files that may override them.

use super::{await_status, operator_api};
use cluster_tests::backup::restore_stopped;
use cluster_tests::http::{self, Reply};
use cluster_tests::{
    Api, Cluster, LONG, N1, N2, N3, Operator, Signal, Size, StandaloneGateway, THREE, must, until, until_contains,
};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use wire::DirectoryAsk;

const ONE_NODE: Size = Size { nodes: 1, shards: 1 };
/// The time within which a stored setting must be in force in every reachable process.
const IN_FORCE: Duration = Duration::from_secs(5);
/// Keeps a stranger below the limit on requests.
const KNOCK_INTERVAL: Duration = Duration::from_millis(20);
const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

/// Registers a new name, because one that is taken would be refused anyway.
fn register(address: &str) -> Result<Reply, String> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let body = json!({ "name": format!("stranger{}", NEXT.fetch_add(1, Ordering::Relaxed)) });
    http::ask(address, "POST /v1/players", &[], Some(&body.to_string()))
}

#[track_caller]
fn await_registration(address: &str, status: u16, within: Duration) {
    until(&format!("a registration at {address} gets {status}"), within, || match register(address)? {
        reply if reply.status == status => Ok(()),
        reply => Err(format!("{reply:?}")),
    });
}

/// Keeps trying to register at an address, whether or not a process listens there.
struct Stranger {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl Stranger {
    fn knock(address: String) -> Self {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(KNOCK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Ok(reply) = register(&address) {
                    assert!(matches!(reply.status, 403 | 503), "at {address}: {reply:?}");
                }
            }
        });
        Self { stop, thread }
    }

    fn assert_never_admitted(self) {
        drop(self.stop);
        self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    }
}

/// Waits until `admin status` has a warning of this kind, and returns it.
#[track_caller]
fn await_warning(cluster: &Cluster, kind: &str) -> Value {
    until(&format!("status warns of {kind}"), LONG, || {
        let status = cluster.cli().words("admin status --json").json();
        let mut warnings = status["warnings"].as_array().into_iter().flatten();
        warnings.find(|warning| warning["kind"] == kind).cloned().ok_or_else(|| status.to_string())
    })
}

#[test]
fn a_closed_registration_stays_closed_through_restarts_a_join_and_a_restore() {
    let mut cluster = Cluster::start("settings-closed", Size { nodes: 3, shards: 2 });
    let cli = cluster.cli();
    let mut gateway = StandaloneGateway::start(&cluster);
    let gateway_address = must(gateway.http.parse());
    await_registration(&gateway.http, 201, LONG);

    // The disk of n3 says that registration is open.
    cluster.stop(N3);
    cli.retry("admin settings set accounts.registration=closed");
    for address in [cluster.http(N1), cluster.http(N2), gateway.http.clone()] {
        await_registration(&address, 403, IN_FORCE);
    }

    let n4 = NodeId(4);
    let mut addresses = THREE.map(|node| cluster.http(node)).to_vec();
    addresses.extend([gateway.http.clone(), must(cluster.ports().of(n4)).to_string()]);
    let strangers: Vec<Stranger> = addresses.iter().cloned().map(Stranger::knock).collect();
    cluster.run_nodes(&[N3]);
    await_registration(&cluster.http(N3), 403, LONG);

    // The gateway and one node come back before the directory can have a leader.
    gateway.process.kill();
    cluster.kill_together(&THREE);
    cluster.kill_all();
    gateway = StandaloneGateway::spawn_in(&cli, cluster.data(), gateway_address);
    cluster.restart(N3);
    gateway.await_readiness(503);
    cluster.wait_unready(N3, "");
    cluster.run_nodes(&[N1, N2]);
    assert_eq!(cluster.add_node(), n4);
    for address in &addresses {
        await_registration(address, 403, LONG);
    }

    // Only the archive can tell the restored cluster.
    cli.retry("admin backup create archive");
    gateway.process.kill();
    cluster.kill_together(&cluster.nodes().collect::<Vec<_>>());
    restore_stopped(&mut cluster, &cli, "archive", 1);
    await_registration(&cluster.http(N1), 403, LONG);
    strangers.into_iter().for_each(Stranger::assert_never_admitted);

    cli.retry("admin settings unset accounts.registration");
    await_registration(&cluster.http(N1), 201, IN_FORCE);
}

#[test]
fn concurrent_changes_are_all_stored_and_audited_and_what_is_shown_can_be_applied() {
    let cluster = Cluster::start("settings-edits", ONE_NODE);
    let cli = cluster.cli();
    let api = operator_api(&cluster);

    let pairs = ["http.commands_per_s=20", "accounts.deletion_wait=14d", "log=info"];
    let operators = pairs.map(|pair| cli.spawn(&format!("admin settings set {pair}")));
    api.post("/v1/cluster/settings", &json!({ "set": { "http.allow_origins": "['https://play.example']" } }))
        .expect(200);
    for mut operator in operators {
        assert!(operator.wait_ended(LONG).success(), "{}", operator.stderr());
    }
    let stored = json!({
        "accounts.deletion_wait": r#""14d""#,
        "http.allow_origins": r#"["https://play.example"]"#,
        "http.commands_per_s": "20",
        "log": r#""info""#,
    });
    assert_eq!(cli.json("admin settings show", 0)["settings"], stored);
    assert_eq!(api.get("/v1/cluster/settings").expect(200)["settings"], stored);
    until_contains("set http.commands_per_s = 20", || cli.words("admin audit").stdout);

    let allowed = |origin| api.ask("GET /v1/rules", &[("Origin", origin)], None).header("access-control-allow-origin");
    until("other origins are refused", IN_FORCE, || allowed("https://other.example").map_or(Ok(()), Err));
    assert_eq!(allowed("https://play.example").as_deref(), Some("https://play.example"));

    let anonymous = Api::of(&cluster, N1);
    assert_eq!(anonymous.get("/v1/cluster/settings").status, 401);
    assert_eq!(anonymous.post("/v1/cluster/settings", &json!({ "unset": ["log"] })).status, 401);
    assert_eq!(Api::enter(&cluster, N1, "scrat").get("/v1/cluster/settings").status, 403);

    must(fs::write(cluster.folder().join("shown.toml"), cli.words("admin settings show").expect(0).stdout));
    assert_eq!(cli.json("admin settings apply shown.toml", 0)["outcome"], "unchanged");
    api.post("/v1/cluster/settings", &json!({ "set": { "accounts.token_days": "3" }, "unset": ["log"] })).expect(200);
    // Without its revision, the file is what earlier releases printed.
    let shown = must(fs::read_to_string(cluster.folder().join("shown.toml")));
    must(fs::write(cluster.folder().join("shown.toml"), shown.split_once('\n').unwrap().1));
    let applied = cli.json("admin settings apply shown.toml", 0);
    assert_eq!(applied["changed"], json!(["accounts.token_days", "log"]));
    assert_eq!(applied["settings"], stored);
}

#[test]
fn an_invalid_setting_is_refused_with_the_message_of_the_file_and_nothing_is_stored() {
    let cluster = Cluster::start("settings-invalid", ONE_NODE);
    let cli = cluster.cli();
    let api = operator_api(&cluster);
    let url = format!("http://{}", cluster.spare_address());

    // Each mistake comes with valid keys, which must not be stored either.
    for (key, value, message) in [
        ("accounts.registrations", "closed", "unknown field `registrations`"),
        ("accounts.registration", "shut", "expected `open` or `closed`"),
        ("http.commands_per_s", "0", "nobody could play"),
        ("http.sockets", "5", "stay in files"),
        ("game_server.secret", SECRET, "stay in files"),
        ("game_server.secret_file", "../keys/players.key", "not a bare name"),
    ] {
        let mut set = BTreeMap::from([("game_server.url", url.as_str()), ("game_server.secret_file", "game")]);
        set.insert(key, value);

        let pairs: Vec<String> = set.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let _ = cli.words(&format!("admin settings set {}", pairs.join(" "))).expect(2).mentions(&[message]);
        let refused = api.post("/v1/cluster/settings", &json!({ "set": set }));
        assert!(refused.status == 400 && refused.body.contains(message), "{refused:?}");
    }
    assert_eq!(cli.json("admin settings show", 0)["settings"], json!({}));
}

#[test]
fn status_names_a_process_that_lacks_a_secret_or_overrides_a_stored_setting() {
    let cluster = Cluster::start("settings-unusable", ONE_NODE);
    let cli = cluster.cli();
    let gateway = StandaloneGateway::start(&cluster);
    let give_secret = |home: &str| {
        let secrets = cluster.data().join(home).join("secrets");
        must(fs::create_dir_all(&secrets));
        must(fs::write(secrets.join("game"), SECRET));
    };

    give_secret("n1");
    let game_server = format!("game_server.url=http://{} game_server.secret_file=game", cluster.spare_address());
    cli.json(&format!("admin settings set {game_server} accounts.registration=closed"), 0);
    await_registration(&gateway.http, 403, IN_FORCE);
    let unusable = await_warning(&cluster, "settings_unusable");
    assert!(unusable.to_string().contains("g1/secrets/game") && !unusable.to_string().contains("n1"), "{unusable}");
    give_secret("g1");
    await_status(&cluster, "/warnings", &json!([]));

    must(fs::write(cluster.home(N1).join("live.toml"), "[accounts]\nregistration = 'open'\n"));
    cluster.signal(N1, Signal::HUP);
    let overridden = await_warning(&cluster, "settings_overridden");
    assert!(overridden["about"] == "n1" && overridden.to_string().contains("accounts.registration"), "{overridden}");
    assert_eq!(must(register(&cluster.http(N1))).status, 201);
    assert_eq!(must(register(&gateway.http)).status, 403);
}

#[test]
fn status_names_a_refused_file_and_a_key_that_needs_a_restart() {
    let cluster = Cluster::start("settings-reload", ONE_NODE);
    let reload = |text: &str| {
        must(fs::write(cluster.home(N1).join("live.toml"), text));
        cluster.signal(N1, Signal::HUP);
    };

    reload("[accounts]\nregistration = 'closed'\n[http]\nsockets = 500\n");
    let pending = await_warning(&cluster, "settings_pending");
    assert!(pending["about"] == "n1" && pending.to_string().contains("http.sockets"), "{pending}");

    reload("[accounts]\nregistration = 'ajar'\n");
    let refused = await_warning(&cluster, "settings_refused");
    assert!(refused["about"] == "n1" && refused.to_string().contains("live.toml"), "{refused}");
    cluster.wait_metric(N1, r#"icefarm_process_fault{fault="settings_refused"}"#, |is_set| is_set == 1);
    assert_eq!(must(register(&cluster.http(N1))).status, 403, "the last valid file stays in force");

    reload("");
    await_status(&cluster, "/warnings", &json!([]));
}

#[test]
fn a_check_accepts_and_refuses_files_and_starts_nothing() {
    let cluster = Cluster::prepare("settings-check", ONE_NODE);
    cluster.found();
    let cli = cluster.cli();
    cli.json(&format!("cluster add-gateway data --http {}", cluster.spare_address()), 0);

    for (verb, folder) in [("node", "n1"), ("gateway", "g1")] {
        let check = format!("{verb} --config data/{folder}/{verb}.toml --check");
        let home = cluster.data().join(folder);
        let entries = || must(fs::read_dir(&home)).count();
        let before = entries();
        assert_eq!(cli.json(&check, 0)["outcome"], "valid");
        assert_eq!(entries(), before, "{check} has created files");

        must(fs::write(home.join("live.toml"), "[accounts]\nregistration = 'ajar'\n"));
        let _ = cli.words(&check).expect(2).mentions(&["live.toml", "expected `open` or `closed`"]);
        must(fs::write(home.join("live.toml"), "[http]\ntls_certificate = 'lost.crt'\ntls_key = 'lost.key'\n"));
        let _ = cli.words(&check).expect(6).mentions(&["lost.crt"]);
    }
}

#[test]
fn a_url_with_credentials_is_shown_masked_and_applying_the_mask_keeps_it() {
    const URL: &str = "http://studio:hunter2@127.0.0.1:9/calls?key=hunter2";
    const MASKED: &str = "http://***@127.0.0.1:9/calls?***";
    let cluster = Cluster::start("masked-url", ONE_NODE);
    let (cli, api) = (cluster.cli(), operator_api(&cluster));
    let assert_masked = |text: &str| assert!(text.contains(MASKED) && !text.contains("hunter2"), "{text}");
    let set = |url: &str| cli.words(&format!("admin settings set game_server.url={url} game_server.secret_file=game"));
    assert_masked(&set(URL).expect(0).stdout);

    let shown = cli.words("admin settings show").expect(0).stdout;
    assert_masked(&shown);
    must(fs::write(cluster.folder().join("shown.toml"), shown + "log = 'info'"));
    assert_masked(&cli.json("admin settings apply shown.toml", 0).to_string());
    let post = |url: &str| api.post("/v1/cluster/settings", &json!({ "set": { "game_server.url": url } }));
    assert_masked(&post(MASKED).expect(200).to_string());

    let elsewhere = MASKED.replace(":9/", ":10/");
    let _ = set(&elsewhere).expect(2).mentions(&["with its credentials"]);
    assert_eq!(post(&elsewhere).status, 400);
    let operator = cluster.operator();
    assert!(must(operator.run(operator.client().controls())).settings.0["game_server.url"].contains(URL));

    let issued = cli.json("cluster token", 0);
    assert_masked(&Api::holding(&cluster, N1, &issued).get("/v1/cluster/settings").body);
    assert_masked(&until_contains("game_server.url", || Api::holding(&cluster, N1, &issued).get("/v1/audit").body));

    let mut profile = cluster.profile();
    profile.token = must(issued["token"].as_str().expect("a token").parse());
    let observer = Operator::connect(profile);
    assert_masked(&format!("{:?}", must(observer.run(observer.client().controls()))));
    assert_masked(&format!("{:?}", must(observer.run(observer.client().directory(DirectoryAsk::Snapshot)))));
}

#[test]
fn a_stale_file_from_show_is_refused_and_a_dry_run_lists_what_a_file_would_remove() {
    let cluster = Cluster::start("stale-settings", ONE_NODE);
    let cli = cluster.cli();
    let save = |name: &str, text: &str| must(fs::write(cluster.folder().join(name), text));
    let stored = || cli.json("admin settings show", 0)["settings"].take();
    cli.retry("admin settings set log=debug");
    let shown = cli.words("admin settings show").expect(0).stdout;
    save("mine.toml", &shown.replace("debug", "warn").replace('\n', "\r\n"));

    cli.json("admin settings set accounts.registration=closed", 0);
    let before = stored();
    for options in ["", "--dry-run"] {
        let answer = cli.words(&format!("admin settings apply mine.toml {options}"));
        let _ = answer.expect(3).mentions(&["stale", "accounts.registration"]);
    }
    save("empty.toml", "");
    let planned = cli.json("admin settings apply empty.toml --dry-run", 0);
    assert_eq!(
        (&planned["outcome"], &planned["removed"]),
        (&json!("planned"), &json!(["accounts.registration", "log"]))
    );
    assert_eq!(stored(), before);

    // A repetition finds another revision, and nothing to change.
    save("mine.toml", &cli.words("admin settings show").stdout.replace("debug", "warn"));
    let outcomes = [0, 1].map(|_| cli.json("admin settings apply mine.toml", 0)["outcome"].take());
    assert_eq!(outcomes, ["changed", "unchanged"]);
    let said = cli.words("admin settings apply empty.toml").expect(0).stdout;
    assert!(said.contains("accounts.registration is no longer stored: its default replaces \"closed\""), "{said}");

    let _ =
        cli.words("admin settings set http.allow_origins=['http://localhost:*']").expect(2).mentions(&["localhost:*"]);
    let set = cli.json("admin settings set http.allow_origins=https://play.example", 0);
    assert_eq!(set["settings"]["http.allow_origins"], r#"["https://play.example"]"#);
}
