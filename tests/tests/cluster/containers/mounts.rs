//! Configurations and secrets that are read-only, belong to root, and are swapped while the processes run.

use super::pods::{Pods, USER};
use super::*;
use cluster_tests::http_server::HttpServer;

#[test]
#[ignore = "needs root"]
fn a_node_runs_from_a_read_only_folder_and_warns_once_that_it_leaves_no_marker() {
    let mut pods = Pods::prepare("read-only", 1);
    pods.set_node_flags("");
    pods.start("n1");
    pods.await_ready(&["n1"]);
    claim(&pods.http("n1"), "scrat", 0);

    let process = pods.process("n1");
    process.signal(Signal::TERM);
    assert!(process.wait_ended(LONG).success(), "{}", process.stderr());
    assert_eq!(process.stderr().matches("--await-founding").count(), 1, "{}", process.stderr());
}

#[test]
#[ignore = "needs root"]
fn secrets_that_everybody_may_read_or_the_group_may_write_are_still_refused() {
    let mut pods = Pods::prepare("exposed", 1);
    for mode in [0o444, 0o460] {
        pods.set_mode(mode);
        for name in ["n1", "gateway", "history"] {
            pods.start(name);
            let process = pods.process(name);
            assert!(!process.wait_ended(LONG).success());
            assert!(process.stderr().contains(&format!("by others (mode {mode:o})")), "{}", process.stderr());
        }
    }
}

#[test]
#[ignore = "needs root"]
fn a_swapped_live_toml_takes_effect_without_a_signal_unless_it_is_invalid() {
    let mut pods = Pods::founded("swapped-live", &["n1"]);
    pods.start("gateway");
    pods.await_ready(&["gateway"]);
    let servers = ["n1", "gateway"];
    assert!(servers.iter().all(|name| is_registration_open(&pods.http(name))));

    pods.set_live("[accounts]\nregistration = 'closed'");
    for name in servers {
        until("the registration is closed", LONG, || check(!is_registration_open(&pods.http(name)), name));
    }

    pods.set_live("[accounts]\nregistration = 'ajar'");
    for name in servers {
        until_contains("nothing was changed", || pods.log(name));
        assert!(!is_registration_open(&pods.http(name)));
    }
}

#[test]
#[ignore = "needs root"]
fn all_processes_follow_key_rotations_through_swapped_secrets() {
    let mut pods = Pods::founded("swapped-keys", &["n1"]);
    let (receiver, webhooks) = (HttpServer::start(), pods.engine().folder().join("webhooks"));
    let entry = format!("[[webhook]]\nname = 'all'\nurl = '{}'\nsecret = 'whsec_{}'", receiver.url, "QUJD".repeat(10));
    project(&webhooks, &[("webhooks.toml".to_owned(), entry.into())].into(), 0o440, USER);
    let mut history = pods.container("history");
    history.mount(&webhooks, "/etc/webhooks", Access::ReadOnly);
    pods.start_in("history", history, "--webhooks=/etc/webhooks/webhooks.toml");
    pods.start("archiver");
    pods.start("gateway");
    pods.await_ready(&["gateway"]);

    let operator = pods.operator();
    for kind in ["token-key", "authority"] {
        let mut rotation = operator.start(&["icefarm", "admin", "rotate", kind, "--timeout=1m"]);
        rotation.wait_stderr("wrote NODE/keys");
        pods.update_files();
        assert!(rotation.wait_ended(LONG).success(), "{}", rotation.stderr());

        // Only now does the folder have the services' new credentials.
        pods.update_files();
        let _ = operator.icefarm(&format!("admin rotate {kind} --finish --timeout=1m")).expect(0);
    }

    claim(&pods.http("gateway"), "sid", 1);
    until_contains("\"sid\"", || {
        receiver.requests().iter().map(|request| String::from_utf8_lossy(&request.body).into_owned()).collect()
    });
    let archive = pods.engine().volume("archiver", USER).join("archive");
    until("the archive has both claims", LONG, || {
        let verified = succeeded(pods.cli().words(&format!("admin backup verify {} --json", archive.display())))?;
        check_archive(&verified, 2)
    });
    assert!(!pods.log("n1").contains("marker"), "{}", pods.log("n1"));
}

#[test]
fn the_charts_values_are_stable_and_lack_the_keys_of_the_authority_and_the_operator() {
    let folder = must(cluster_tests::TempDir::new("helm-values"));
    let cli = Cli::new(&folder.path().join("farm/client.toml"), folder.path());
    let _ = cli.words("cluster helm-values farm").expect(2).mentions(&["holds no cluster"]);
    let _ = cli.words("cluster init farm --node 127.0.0.1:1,1").expect(0);
    let values = cli.words("cluster helm-values farm").expect(0).json();
    assert_eq!(cli.words("cluster helm-values farm").expect(0).json(), values);

    let holders = |path: &str| {
        let secret = must(fs::read(folder.path().join("farm").join(path)));
        let mut parts = ["nodes/127.0.0.1:1", "gateway", "services", "operator"].to_vec();
        parts.retain(|part| {
            let files = values.pointer(&format!("/cluster/{part}")).expect("a part");
            decode(files).values().any(|content| *content == secret)
        });
        parts
    };
    assert!(holders("ca/ca.key").is_empty() && holders("ca/token.key").is_empty());
    assert_eq!(holders("n1/keys/players.key"), ["nodes/127.0.0.1:1", "gateway"]);
    assert_eq!(holders("n1/keys/node.key"), ["nodes/127.0.0.1:1"]);
    assert_eq!(holders("services/client.toml"), ["services"]);
}

#[test]
#[ignore = "needs root"]
fn a_saved_profile_has_only_its_own_rights_and_never_replaces_the_founders() {
    let mut pods = Pods::founded("saved-profile", &["n1"]);
    let operator = pods.operator();
    let _ = operator.icefarm("cluster token --backup --save /data").expect(2).mentions(&["founder's profile"]);
    let _ = operator.icefarm("cluster token --backup --save /data/backup").expect(0);

    for profile in ["backup", "services"] {
        let _ = operator.icefarm(&format!("field 30980,8190 --cluster {profile}/client.toml")).expect(0);
        let _ = operator.icefarm(&format!("abandon 30980,8190 --as scrat --cluster {profile}/client.toml")).expect(5);
    }
}
