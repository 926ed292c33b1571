//! Cheers, SLAs and the audit on real processes, while one of three regions is cut off.

use crate::regions::REGIONS;
use cluster_tests::{Cluster, LONG, Size, http, until};
use paxos::NodeId;
use serde_json::{Value, json};
use std::fs;

const SLA: &str = "strong@2s=1,eventual@5s=0.2";
const WEST: NodeId = NodeId(3);

#[test]
fn a_region_that_is_cut_off_accepts_cheers_meets_a_weak_rank_and_shows_in_the_audit() {
    let mut cluster = Cluster::prepare("consistency", Size { nodes: 3, shards: 1 });
    let file = cluster.folder().join("regions.toml");
    fs::write(&file, REGIONS).expect("a file");
    cluster.up_with(&["--regions", file.to_str().expect("its name")]);
    let (cli, west) = (cluster.cli(), cluster.http(WEST));
    let get = |path: &str| http::ask(&west, &format!("GET {path}"), &[], None).unwrap();
    let field = |flags: &str, status| cli.json(&format!("field 30980,8190 {flags}"), status);
    cli.retry("admin move-home 1 EAST");
    until("the shard is led from EAST", LONG, || {
        let why = cli.json("admin why 1", 0);
        if why["leader"] == "n1" { Ok(()) } else { Err(why.to_string()) }
    });
    cli.retry("claim 30980,8190 --as scrat");
    let entered = http::ask(&west, "POST /v1/players", &[], Some(r#"{"name": "ellie"}"#)).unwrap().expect(201);
    let bearer = format!("Bearer {}", entered["token"].as_str().unwrap());
    let cheer = || http::ask(&west, "POST /v1/fields/30980/8190/cheer", &[("Authorization", &bearer)], None).unwrap();

    // A repeated cheer counts once.
    until("the cheer is decided", LONG, || {
        let cheered = cli.json("cheer 30980,8190 --as sid --region EAST", 0);
        assert_eq!(cheered["field"]["cheers"], 1, "{cheered}");
        if cheered["receipt"]["durability"] == "decided" { Ok(()) } else { Err(cheered.to_string()) }
    });
    until("a strong read meets the first rank, and WEST has the cheer", LONG, || {
        let (read, near) = (field(&format!("--sla {SLA}"), 0), field("--from n3 --read eventual", 0));
        let is_met = read["receipt"]["sla_rank"] == 1 && read["field"]["cheers"] == 1 && near["field"]["cheers"] == 1;
        if is_met { Ok(()) } else { Err(format!("{read} {near}")) }
    });
    assert_eq!(get("/v1/fields/30980/8190?sla=strong@20").problem(400), "bad-request");
    assert_eq!(get(&format!("/v1/fields/30980/8190?sla={SLA}&read=strong")).problem(400), "bad-request");
    let _ = cli.words("field 30980,8190 --sla eventual@1s=0.2,strong@1s=1").expect(2).mentions(&["best rank first"]);

    let _ = cli.words("wan cut WEST").expect(0);
    until("the cut has taken effect", LONG, || {
        let metrics = get("/metrics").body;
        let is_silent = |peer| metrics.contains(&format!(r#"icefarm_peer_heard{{peer="{peer}"}} 0"#));
        if is_silent("n1") && is_silent("n2") { Ok(()) } else { Err(metrics) }
    });
    let cheered = cheer().expect(200);
    assert_eq!((&cheered["receipt"]["durability"], &cheered["receipt"]["disks"]), (&json!("one disk"), &json!(["n3"])));
    assert_eq!(cli.json("cheer 30980,8190 --as manny --region WEST", 0)["receipt"]["disks"], json!(["n3"]));
    assert_eq!(get(&format!("/v1/fields/30980/8190?sla={SLA}")).expect(200)["receipt"]["sla_rank"], 2);
    assert_eq!(get("/v1/fields/30980/8190?sla=strong@200ms=1").problem(503), "sla-unmet");
    assert_eq!(field("--sla strong@200ms=1 --region WEST", 4)["reason"], "sla_unmet");
    let metrics = get("/metrics").body;
    for line in
        [r#"icefarm_sla_reads_total{rank="2"} 1"#, r#"icefarm_sla_reads_total{rank="none"} 1"#, "icefarm_held_cheers 2"]
    {
        assert!(metrics.lines().any(|metric| metric == line), "no {line} in {metrics}");
    }
    until("the audit finds strong reads unavailable in WEST, and eventual reads available", LONG, || {
        let _ = get("/v1/fields/30980/8190?read=eventual").expect(200);
        let audit = cli.json("admin consistency", 0);
        let unanswered = |level: &str| {
            let row = |row: &&Value| row["level"] == level && row["region"] == "WEST";
            let rows = audit["reads"].as_array().unwrap().iter().filter(row);
            rows.map(|row| row["samples"].as_u64().unwrap() - row["answered"].as_u64().unwrap()).sum::<u64>()
        };
        if unanswered("strong") > unanswered("eventual") { Ok(()) } else { Err(audit.to_string()) }
    });

    // The outbox is on disk.
    cluster.kill(WEST);
    cluster.restart(WEST);
    let _ = cli.words("wan heal").expect(0);
    cluster.wait_ready(&[WEST], LONG);
    until("all three cheers are counted", LONG, || {
        let reply = get("/v1/cheers?x=30980&y=8190");
        let is_counted = reply.status == 200 && reply.expect(200)["cheers"] == json!([[30_980, 8_190, 3]]);
        if is_counted { Ok(()) } else { Err(reply.body) }
    });
    let _ = cheer().expect(200);
    assert_eq!(field("--read strong", 0)["field"]["cheers"], 3);
    assert_eq!(cli.json("admin consistency", 0)["false_receipts"], 0);
    cluster.end();
}
