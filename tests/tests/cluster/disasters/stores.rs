//! Archives in stores that lose files, throttle, or lack a feature.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{S3Server, program};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

/// The archive's entries that meet a condition of `find`.
fn find(cluster: &Cluster, condition: &str) -> Vec<String> {
    let mut find = Command::new("find");
    let found = program::run_to_end("find", find.arg(cluster.folder().join("archive")).args(condition.split(' ')));
    found.lines().map(str::to_owned).collect()
}

#[test]
fn an_emptied_target_gets_a_new_base_and_a_listing_misses_no_pack() {
    let cluster = Cluster::start("emptied", SINGLE);
    let (archiver, archive) = (archiver(&cluster), cluster.folder().join("archive"));
    must(fs::rename(&archive, cluster.folder().join("gone")));
    claim_nth(&cluster, "sid", 0);
    await_point(&archiver);
    assert_eq!(archived_fields(&cluster, ""), 1);
    assert!(archiver.stdout().contains("is missing"), "{}", archiver.stdout());

    drop(archiver);
    must(fs::remove_dir_all(archive.join("pages")));
    let _ = cluster.cli().words("admin backup list archive").expect(6).mentions(&["pages/", "is missing"]);
}

#[test]
fn an_idle_archiver_writes_nothing_and_still_keeps_a_rival_out() {
    let cluster = Cluster::start("idle-archiver", SINGLE);
    let archiver = archiver(&cluster);
    until("two rounds have stored nothing", LONG, || {
        let (before, _) = (find(&cluster, "-type f").len(), [await_point(&archiver), await_point(&archiver)]);
        if find(&cluster, "-type f").len() == before { Ok(()) } else { Err(format!("{before} files")) }
    });
    let _ = cluster.cli().words("admin backup create archive").expect(6).mentions(&["another archiver"]);
}

#[test]
fn a_new_archive_is_private_and_a_shared_one_stays_shared() {
    let cluster = Cluster::start("archive-modes", SINGLE);
    cluster.cli().retry("admin backup create archive");
    assert_eq!(find(&cluster, "-perm /077"), [""; 0]);

    must(fs::set_permissions(cluster.folder().join("archive/ARCHIVE"), fs::Permissions::from_mode(0o640)));
    cluster.cli().retry("admin backup create archive");
    assert_eq!(find(&cluster, "-name 003 -perm 640").len(), 1);
}

#[test]
fn a_directory_needs_no_hard_links() {
    let cluster = Cluster::start("no-hard-links", SINGLE);
    let (source, library) = (cluster.folder().join("no-links.c"), cluster.folder().join("no-links.so"));
    must(fs::write(
        &source,
        "#include <errno.h>\nint link() { errno = EPERM; return -1; }\nint linkat() { return link(); }\n",
    ));
    program::run_to_end("cc", Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]));

    let cli = cluster.cli().with_environment(vec![("LD_PRELOAD", library.display().to_string())]);
    let _ = cli.words("admin backup create archive").expect(0);
    assert_eq!(archived_fields(&cluster, ""), 0);
}

#[test]
#[ignore = "needs an S3 server"]
fn s3_may_throttle_conflict_and_demand_checksums_but_needs_conditional_writes() {
    let cluster = Cluster::start("s3-faults", SINGLE);
    let (address, proxy) = (cluster.spare_address(), HttpServer::start());
    let (server, target) = (S3Server::start(address), format!("s3://{}/farm", S3Server::BUCKET));
    let mut environment = server.environment();
    environment.push(("AWS_ENDPOINT_URL", proxy.url.clone()));
    let cli = cluster.cli().with_environment(environment.clone());
    let run = |verb: &str| cli.words(&format!("admin backup {verb} {target}"));
    let error = |status, code, message| {
        response(status, &format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>"))
    };
    let fail = |prefix: &'static str, times: usize, failure: Vec<u8>| {
        let mut failures = std::iter::repeat_n(failure, times);
        proxy.answer(move |request| {
            request
                .head
                .starts_with(prefix)
                .then(|| failures.next())
                .flatten()
                .unwrap_or_else(|| request.forward(address))
        });
    };

    fail(
        "PUT /backups/farm/records",
        2,
        error("409 Conflict", "ConditionalRequestConflict", "A conflicting operation occurred."),
    );
    let _ = run("create").expect(0);
    fail("GET", 12, error("503 Slow Down", "SlowDown", "Please reduce your request rate."));
    let _ = run("verify").expect(0).mentions(&["SlowDown", "retrying"]);

    let locked = error("400 Bad Request", "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required");
    proxy.answer(move |request| {
        let is_refused = request.head.starts_with("PUT") && !request.head.contains("x-amz-checksum-sha256:");
        if is_refused { locked.clone() } else { request.forward(address) }
    });
    let _ = run("create").expect(0);

    let _ = run("prune --keep 1ms").expect(0);
    let deletes_both = |body: &str| body.contains("000/001<") && body.contains("000/002<");
    assert!(proxy.requests().iter().any(|request| deletes_both(&String::from_utf8_lossy(&request.body))));

    fail("PUT", usize::MAX, error("501 Not Implemented", "NotImplemented", "A header you provided is not implemented"));
    let _ = run("create").expect(6).mentions(&["conditional writes"]);

    environment.extend(super::webhooks::without_roots(&cluster));
    cluster.cli().with_environment(environment).json(&format!("admin backup list {target}"), 0);
}
