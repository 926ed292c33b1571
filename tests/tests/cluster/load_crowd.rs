//! The crowd as a load profile, against a cluster that the generator has not started.

use cluster_tests::cli::{self, Answer};
use cluster_tests::{Cluster, LONG, N1, SMALL, must, program, until};
use serde_json::Value;
use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, SystemTime};
use std::{fs, thread};

const PROFILE: &str = r#"
about = "A test."
run = { warm_up = "2s", duration = "8s" }
[crowd]
players = 24
farmers = 0.8
command_every = "300ms"
move_every = "2s"
mix = { farm = 2, claim = 2, market = 1, cheer = 1, trade = 2, document = 1 }
"#;

/// A run waits for the steps that have begun, so even a busy machine settles these players.
const NEWCOMERS: &str = r#"
about = "A test."
run = { warm_up = "1s", duration = "2s", timeout = "120s" }
crowd = { players = 4, farmers = 1.0 }
"#;

fn load(cluster: &Cluster, words: &str) -> Answer {
    cli::run(Command::new(program::built("icefarm-load")).current_dir(cluster.folder()).args(words.split_whitespace()))
}

/// The report of a run that has succeeded, or for which this machine was too busy.
fn report(answer: &Answer) -> Value {
    assert!(matches!(answer.status, Some(0 | 3)), "{answer:#?}");
    must(serde_json::from_str(&answer.stdout))
}

fn count(report: &Value, kind: &str) -> u64 {
    report["latency_ms"][kind]["count"].as_u64().unwrap_or(0)
}

#[test]
fn prepared_players_are_used_again_by_parts_whose_logs_merge() {
    let cluster = Cluster::start("load-crowd-parts", SMALL);
    must(fs::write(cluster.folder().join("crowd.toml"), PROFILE));
    let run = format!("run crowd.toml --json --cluster {}", cluster.profile_file().display());
    let _ = load(&cluster, &format!("{run} --prepare-only")).expect(0).mentions(&["24 of them new"]);

    let start = humantime::format_rfc3339_seconds(SystemTime::now() + Duration::from_secs(15));
    let part = |nth| load(&cluster, &format!("{run} --part {nth}/2 --start-at {start} --out part-{nth}"));
    let answers = thread::scope(|scope| {
        [1, 2].map(|nth| scope.spawn(move || part(nth))).map(|part| part.join().expect("it ends"))
    });
    let answers = answers.map(|answer| answer.mentions(&["12 players are prepared, 0 of them new"]));
    let parts = answers.each_ref().map(report);

    must(fs::write(cluster.folder().join("parts.log"), answers.map(|answer| answer.stderr + &answer.stdout).concat()));
    let merging = load(&cluster, "merge parts.log --out all");
    assert!(matches!(merging.status, Some(0 | 3)), "{merging:#?}");
    let merged: Value = must(serde_json::from_slice(&must(fs::read(cluster.folder().join("all/report.json")))));
    for kind in ["claim", "plant", "cheer", "trade", "accept", "document"] {
        assert!(count(&merged, kind) > 0, "no {kind}: {merging:#?}");
        assert_eq!(count(&merged, kind), count(&parts[0], kind) + count(&parts[1], kind));
    }
    assert!(merged["players"] == 24 && merged["checked"]["fields"].as_u64() >= Some(12), "{merging:#?}");
    let _ = load(&cluster, "merge part-1 --out half").expect(2);
    cluster.end();
}

#[test]
fn newcomers_play_over_tls_only_if_they_trust_the_certificate() {
    let mut cluster = Cluster::prepare("load-crowd-tls", SMALL);
    cluster.found();
    let host = must(cluster.http(N1).parse::<SocketAddr>()).ip().to_string();
    let (home, identity) = (cluster.home(N1), must(rcgen::generate_simple_self_signed([host])));
    must(fs::write(home.join("web.crt"), identity.cert.pem()));
    must(fs::write(home.join("web.key"), identity.signing_key.serialize_pem()));
    must(fs::write(home.join("live.toml"), "[http]\ntls_certificate = 'web.crt'\ntls_key = 'web.key'\n"));
    must(fs::write(cluster.folder().join("crowd.toml"), NEWCOMERS));
    cluster.up();

    let run = format!("run crowd.toml --json --gateway https://{}", cluster.http(N1));
    let _ = load(&cluster, &run).expect(4).mentions(&["certificate"]);

    let answer = load(&cluster, &format!("{run} --ca {} --source 127.0.0.2,127.0.0.3", home.join("web.crt").display()));
    assert!(report(&answer)["checked"]["fields"].as_u64() >= Some(4), "{answer:#?}");

    // n1 serves no `/metrics` over plain HTTP. On a busy machine, any node may miss a scrape.
    let trusting = format!("{run} --ca {}", home.join("web.crt").display());
    until("a report has the nodes' figures", LONG, || {
        let answer = load(&cluster, &format!("{trusting} --cluster {}", cluster.profile_file().display()));
        report(&answer)["cpu_s_per_1000"]["servers"].as_f64().filter(|cpu| *cpu > 0.0).ok_or(answer.stderr)
    });
    cluster.end();
}

#[test]
fn a_crowd_gets_into_a_gateway_that_greedy_clients_have_filled() {
    const GREEDY: &str = r#"
        about = "A test."
        cluster = { nodes = 1, voters = 1, shards = 2 }
        run = { warm_up = "4s", duration = "4s", timeout = "120s" }
        crowd = { players = 8, farmers = 1.0, command_every = "1s", greedy = { room = 30, viewers = 1, quic_clients = 2, buyers = 1, key_senders = 1, registrars = 1 } }
    "#;
    let place = Cluster::prepare_exclusive("load-crowd-greedy", SMALL);
    must(fs::write(place.folder().join("greedy.toml"), GREEDY));
    let _ = load(&place, "run greedy.toml --gateway 127.0.0.1:1").expect(2).mentions(&["a cluster of its own"]);

    let answer = load(&place, "run greedy.toml --json").mentions(&["sockets of address 127.0.1.1"]);
    assert!(!answer.stderr.contains(": 0 served"), "{}", answer.stderr);
    assert_eq!(report(&answer)["errors"], serde_json::json!({}));
}
