//! `admin recover`: the cluster goes on with one of three nodes.

use crate::backups::world_of;
use cluster_tests::backup::await_point;
use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Cluster, LONG, N1, N2, N3, Program, SMALL, Signal, until};
use serde_json::json;

const CLAIMS: Plan = Plan { clients: 4, distinct: 400, contested: 20, timeout: LONG };

#[test]
fn one_survivor_and_the_archive_keep_the_world_and_the_lost_nodes_stay_out() {
    let mut cluster = Cluster::start("lost-majority", SMALL);
    let cli = cluster.cli();
    let mut archiver = cli.spawn("admin backup create archive --follow --json");
    await_point(&archiver);
    let _ = cli.words("admin recover --lost n2 n3 --dry-run").expect(2).mentions(&["n2 is not lost"]);
    // The survivor misses these claims.
    cluster.stop(N1);
    let history = Workload::start(cluster.profile(), CLAIMS).finish();
    await_point(&archiver);
    archiver.signal(Signal::TERM);
    archiver.wait_ended(LONG);
    cluster.kill_together(&[N2, N3]);
    cluster.restart(N1);

    cli.retry("admin recover --lost n2 n3 --dry-run");
    let _ = cli.words("admin recover --lost n2 --dry-run").expect(2).mentions(&["n3 does not answer"]);
    let _ = cli.words("admin recover --lost n2 n3").expect(2).mentions(&["--yes"]);
    let planned = cli.json("admin recover --lost n2 n3 --archive archive --dry-run", 0);
    assert_eq!((planned["shards"].as_array().unwrap().len(), &planned["shards"][0]["from_archive"]), (8, &json!(true)));
    cli.json("claim 30980,8190 --as scrat --timeout 2s", 4);

    let world = world_of(&cluster);
    let recovered = cli.words("admin recover --lost n2 n3 --archive archive --yes --json").expect(0).last_json();
    assert_eq!((&recovered["outcome"], &recovered["difference"]), (&json!("recovered"), &json!(0)));
    cluster.wait_ready(&[N1], LONG);
    history.assert_equal_at(&cluster.operator(), [N1].into_iter());
    cli.json("claim 30980,8190 --as scrat", 0);

    assert_ne!(world_of(&cluster), world, "a page would keep what it holds");

    cluster.kill(N1);
    cluster.run_nodes(&[N1]);
    let mut returned = Program::start("the lost n2", &mut cluster.node_command(N2));
    returned.wait_ended(LONG);
    assert!(returned.stderr().contains("removed"), "{}", returned.stderr());

    let added = [cluster.add_node(), cluster.add_node()];
    cluster.wait_ready(&added, LONG);
    let operator = cluster.operator();
    until("every shard has three voters again", LONG, || {
        let short = operator.shards().shards.into_iter().find(|shard| shard.voters.len() != 3);
        short.map_or(Ok(()), |shard| Err(format!("{shard:?}")))
    });
    cluster.kill(N1);
    cli.retry("claim 30981,8190 --as scrat");
    history.assert_included_at(&operator, added[0]);
}
