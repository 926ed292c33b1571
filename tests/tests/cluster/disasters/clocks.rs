//! Processes that start with a wrong wall clock.

use super::*;
use cluster_tests::clock;
use cluster_tests::viewer::Viewer;

#[test]
#[ignore = "needs faketime"]
fn a_wrong_clock_at_the_archiver_spoils_no_time_and_prunes_nothing() {
    let cluster = Cluster::start("archiver-clock", SINGLE);
    let ahead = cluster.cli().with_environment(clock::shifted("+400d"));
    let _ = cluster.cli().words("admin backup create archive").expect(0);
    let _ = ahead.words("admin backup create archive").expect(0);

    let archiver = archiver(&cluster);
    claim_nth(&cluster, "sid", 0);
    await_point(&archiver);
    let time = humantime::format_rfc3339_millis(std::time::SystemTime::now());
    claim_nth(&cluster, "sid", 1);
    await_point(&archiver);

    assert_eq!(archived_fields(&cluster, &format!("--at {time}")), 1);
    assert_eq!(ahead.json("admin backup prune archive --keep 7d", 0)["generations"], 0);
}

#[test]
#[ignore = "needs faketime"]
fn after_a_start_40_days_ahead_countdowns_are_true_and_the_offset_is_reported() {
    let mut cluster = Cluster::start("clock-ahead", SINGLE);
    let cli = cluster.cli();
    claim_nth(&cluster, "sid", 0);
    cluster.down();
    let mut wrong = cluster.node_command(N1);
    wrong.envs(clock::shifted("+40d"));
    must(cluster.start_node(N1, wrong));
    cluster.wait_ready(&[N1], LONG);
    claim_nth(&cluster, "sid", 1);
    cluster.stop(N1);
    cluster.run_nodes(&[N1]);

    let planted = cli.words("plant 30930,8190 lichen --as sid").expect(0).stdout;
    assert!((15..=21).any(|seconds| planted.contains(&format!("ripe in {seconds} s"))), "{planted}");
    let ripe = cli.json("field 30930,8190", 0)["field"]["crop"]["ripe_ms"].as_u64().unwrap();
    let page_time = Viewer::welcomed(&cluster.http(N1), "a-page-that-counts-down", None).1["time_ms"].as_u64().unwrap();
    assert!(ripe.abs_diff(page_time) < 22_000, "the page counts from {page_time} to {ripe}");

    let offset = cli.json("admin status", 0)["time_offset_ms"].as_u64().unwrap();
    assert!(offset.abs_diff(40 * 86_400_000) < 120_000, "{offset}");
    await_metric(&cluster, "icefarm_log_time_offset_seconds 345");
    let _ = cli.words("admin audit").expect(0).mentions(&["ahead of", "--at"]);
}

#[test]
#[ignore = "needs faketime"]
fn a_history_service_whose_clock_is_a_year_ahead_keeps_its_events() {
    let cluster = Cluster::start("history-clock", SINGLE);
    let (cli, first) = (cluster.cli(), service(&cluster, ""));
    claim_nth(&cluster, "sid", 0);
    let before = events(&cli, "");
    drop(first);

    let ahead = cluster.cli().with_environment(clock::shifted("+400d")).spawn("history --data history");
    ahead.wait_stderr("following the cluster");
    assert_eq!(events(&cli, ""), before);
}

#[test]
#[ignore = "needs faketime"]
fn a_base_shares_no_pack_with_one_that_is_a_week_older() {
    let mut cluster = Cluster::start("weekly-base", SINGLE);
    let cli = cluster.cli();
    claim_nth(&cluster, "sid", 0);
    let folder = cluster.folder().to_owned();
    let _ = cli.words("admin backup create archive").expect(0);
    let first_packs: Vec<_> =
        must(fs::read_dir(folder.join("archive/pages"))).map(|pack| must(pack).file_name()).collect();
    let new_base_restores_alone = |trial: &str| {
        let _ = cli.words("admin backup create archive").expect(0);
        copy(&folder.join("archive"), &folder.join(trial));
        for pack in &first_packs {
            must(fs::remove_file(folder.join(trial).join("pages").join(pack)));
        }
        cli.words(&format!("admin restore {trial} --data {trial}-data --nodes 1")).status == Some(0)
    };
    assert!(!new_base_restores_alone("today"));

    cluster.down();
    let mut later = cluster.node_command(N1);
    later.envs(clock::shifted("+7d"));
    must(cluster.start_node(N1, later));
    cluster.wait_ready(&[N1], LONG);
    assert!(new_base_restores_alone("next-week"));
}
