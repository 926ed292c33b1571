//! An `Idempotency-Key` keeps its answer and its command, whatever happens to its shards.

use super::*;
use cluster_tests::Size;

#[test]
fn keys_outlast_a_split_a_merge_and_restarts() {
    let mut cluster = Cluster::start("idempotency-keys", Size { nodes: 1, shards: 1 });
    let scrat = Api::enter(&cluster, N1, "scrat");
    let send = |key: u32, verb| {
        let line = format!("POST /v1/fields/{}/{}/{verb}", 30_930 + 3 * key, 8_190 + 2 * (key % 2));
        scrat.ask(&line, &[("Idempotency-Key", &key.to_string())], Some("{}"))
    };
    let claim = |key| {
        let reply = send(key, "claim");
        (reply.status, reply.expect(reply.status)["field"].clone())
    };

    // The restart loads the checkpoints, and empties the gateway's own record of keys.
    let restart_and_retry = |cluster: &mut Cluster, answers: &[(u16, Value)]| {
        cluster.down();
        cluster.up();
        for (key, first) in (0..).zip(answers) {
            assert_eq!(send(key, "abandon").problem(422), "key-reused");
            assert_eq!(claim(key), *first);
        }
    };

    let mut answers: Vec<_> = (0..12).map(claim).collect();
    cluster.cli().retry("admin split 1");
    restart_and_retry(&mut cluster, &answers);

    answers.extend((12..24).map(claim));
    assert!(answers.iter().filter(|(status, _)| *status == 200).count() >= 16, "{answers:?}");
    cluster.cli().retry(&format!("admin merge 1 {}", cluster.operator().shards().shards[1].shard));
    restart_and_retry(&mut cluster, &answers);
    cluster.end();
}
