//! `pgbouncer` in each of its modes.

use crate::database::certificates;
use crate::database::configuration::assert_refused;
use crate::database::site::{Site, await_deliveries};
use crate::database::takeovers::await_takeover;
use cluster_tests::program::run_to_end;
use cluster_tests::{Signal, must};

const UNAVAILABLE: &str = "the database is unavailable";

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn in_transaction_mode_a_standby_takes_over_from_a_paused_holder() {
    let mut site = Site::start("pooler-transaction");
    let pooler =
        must(site.database().start_pooler("pool_mode = transaction\ndefault_pool_size = 3\nserver_round_robin = 1"));
    let receiver = site.webhook("a");
    let mut first = site.process_at(pooler.url(), "a", "following the cluster");
    let second = site.process_at(pooler.url(), "b", "standing by");
    first.wait_stderr("stored webhooks.toml");

    site.claim(20);
    site.query_in_parallel();
    site.cluster().cli().retry("admin split 1");
    site.claim(20);
    site.assert_complete();

    first.signal(Signal::STOP);
    await_takeover(&mut site, first.pid());
    await_deliveries(&receiver, &site.assert_complete());
    for log in [first.stderr(), second.stderr()] {
        assert!(log.contains("behind a pooler") && !log.contains("prepared statement"), "{log}");
    }
}

#[test]
#[ignore = "needs PostgreSQL, PgBouncer and openssl"]
fn in_transaction_mode_with_tls_nothing_is_left_in_the_shared_session() {
    let mut site = Site::start("pooler-shared");
    certificates::issue(&site, "server", "");
    certificates::serve(&mut site, "server");
    let pooler = must(site.database().start_pooler(
        "pool_mode = transaction\ndefault_pool_size = 1\nclient_tls_sslmode = require\n\
         client_tls_cert_file = data/server.crt\nclient_tls_key_file = data/server.key",
    ));

    let _holder = site.process_at(&format!("{}?sslmode=require", pooler.url()), "a", "following the cluster");
    site.claim(3);
    site.query_in_parallel();
    site.assert_complete();

    let leftovers = "SELECT name FROM pg_prepared_statements
        UNION SELECT name FROM pg_settings WHERE source = 'session' AND name NOT IN ('application_name', 'client_encoding')";
    assert_eq!(run_to_end("psql", &mut site.database().psql_command(pooler.url(), leftovers)).trim(), "");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn in_session_mode_queries_take_turns_when_the_pooler_stalls_or_refuses_logins() {
    for limit in ["default_pool_size = 2", "max_client_conn = 2"] {
        let mut site = Site::start("pooler-session");
        let pooler = must(site.database().start_pooler(&format!("pool_mode = session\n{limit}")));
        let holder = site.process_at(pooler.url(), "a", "following the cluster");

        site.play_until("the limit is named", |site| {
            site.query_in_parallel();
            if holder.stderr().contains("queries take turns") { Ok(()) } else { Err(holder.stderr()) }
        });
        site.assert_complete();
        assert!(!holder.stderr().contains(UNAVAILABLE), "{limit}: {}", holder.stderr());
    }
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn statement_mode_and_refused_logins_end_the_service_with_the_cause() {
    let site = Site::start("pooler-mistakes");
    let pooler = must(site.database().start_pooler("pool_mode = statement"));

    let url = pooler.url();
    assert_refused(&site, url, "statement pooling mode");
    assert_refused(&site, &url.replace('@', "-mistyped@"), "authentication failed");
    assert_refused(&site, &url.replace("/history", "/absent"), "no such database");
    assert_refused(&site, &format!("{url}?options=-cwork_mem%3D8MB"), "unsupported startup parameter");
}
