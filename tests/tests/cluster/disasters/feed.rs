//! The services beside a cluster that goes back in time, and the warnings about them.

use super::*;

#[test]
fn after_a_rollback_the_feed_has_a_gap_and_the_archive_a_new_base() {
    let mut cluster = Cluster::start("rollback", SINGLE);
    let (cli, cold) = (cluster.cli(), cluster.folder().join("cold"));
    for name in ["sid", "manny"] {
        register(&cluster, name);
    }
    cluster.down();
    copy(cluster.data(), &cold);
    cluster.up();
    let (history, archiver) = (service(&cluster, ""), archiver(&cluster));
    (0..3).for_each(|nth| claim_nth(&cluster, "sid", nth));
    let lost = events(&cli, "--type claimed");
    await_point(&archiver);
    drop(history);

    cluster.down();
    must(fs::remove_dir_all(cluster.data()).and_then(|()| fs::rename(cold, cluster.data())));
    cluster.up();
    (0..5).for_each(|nth| claim_nth(&cluster, "manny", nth));

    let _history = service(&cluster, "");
    assert_eq!(types(&events(&cli, &format!("--after {}", lost[2]["cursor"].as_str().unwrap()))), ["gap"]);
    assert_eq!(cli.json("ranking land", 0)["entries"], json!([{ "rank": 1, "player": "manny", "score": 5 }]));
    await_point(&archiver);
    restore(&mut cluster, &cli, "archive", 1);
    assert_eq!(cli.json("field 30930,8190", 0)["field"]["owner"], "manny");
}

#[test]
fn a_dead_service_and_an_unfinished_rotation_are_reported_until_the_advice_is_followed() {
    let mut cluster = Cluster::start("warnings", SINGLE);
    let (cli, services) = (cluster.cli(), [service(&cluster, ""), archiver(&cluster)]);
    await_warnings(&cluster, &[]);
    drop(services);
    let _ = cli.words("admin rotate token-key").expect(0);

    let all = ["service_down", "service_down", "rotation_unfinished"];
    await_warnings(&cluster, &all);
    cluster.down();
    cluster.up();
    await_warnings(&cluster, &all);
    await_metric(&cluster, "icefarm_service_expected{service=\"history\"} 1");
    await_metric(&cluster, "icefarm_service_working{service=\"history\"} 0");
    await_metric(&cluster, "icefarm_rotation_unfinished{key=\"token-key\"} 1");

    let _history = service(&cluster, "");
    cli.json("admin retire archiver", 0);
    let _ = cli.words("admin rotate token-key --finish").expect(0);
    await_warnings(&cluster, &[]);
}

#[test]
fn a_node_that_joins_while_a_service_is_down_misses_it_too() {
    let mut cluster = Cluster::start("warnings-inherited", SINGLE);
    let (history, expected) = (service(&cluster, ""), "icefarm_service_expected{service=\"history\"} 1");
    await_metric(&cluster, expected);
    drop(history);

    let added = cluster.add_node();
    until_contains(expected, || http::get(&cluster.http(added), "/metrics").unwrap_or_default().1);
}
