//! A cluster over three regions, whose distances are emulated: shards are led from where they should be, and a region may be cut off.

use cluster_tests::{Cluster, LONG, Size, until};
use serde_json::json;
use std::fs;

pub const REGIONS: &str = "local_rtt_ms = 0.5\n[regions.EAST]\nname = 'East'\n[regions.MID]\nname = 'Middle'\n[regions.WEST]\nname = 'West'\n\
                       [rtt_ms]\nEAST = { MID = 20, WEST = 50 }\nMID = { WEST = 30 }\n";

#[test]
fn three_regions_a_shard_moves_home_one_region_is_cut_off_and_the_others_go_on_until_all_agree() {
    let mut cluster = Cluster::prepare("regions", Size { nodes: 3, shards: 4 });
    let file = cluster.folder().join("regions.toml");
    fs::write(&file, REGIONS).expect("a file");
    cluster.up_with(&["--regions", file.to_str().expect("its name")]);
    let cli = cluster.cli();

    until("the regions know how far they are apart", LONG, || {
        let answer = cli.words("admin regions --json");
        if answer.status != Some(0) {
            return Err(answer.stderr);
        }
        let regions = answer.json();
        let (east, west) = (&regions["regions"][0], &regions["regions"][2]);
        match west["rtt_ms"]["EAST"].as_f64() {
            Some(ms) if (50.0..80.0).contains(&ms) && east["nodes"][0] == "n1" => Ok(()),
            _ => Err(format!("{regions}")),
        }
    });
    for region in ["EAST", "WEST", "MID"] {
        let _ = cli.words(&format!("admin move-home 3 {region}")).expect(0);
        until(&format!("shard 3 is led from {region}"), LONG, || {
            let why = cli.json("admin why 3", 0);
            let leader =
                ["EAST", "MID", "WEST"].iter().position(|name| *name == region).map(|nth| format!("n{}", nth + 1));
            if why["leader"].as_str().map(str::to_owned) == leader { Ok(()) } else { Err(format!("{why}")) }
        });
    }
    let unknown = cli.words("admin move-home 3 NORTH").expect(2);
    assert!(unknown.stderr.contains("EAST, MID and WEST"), "{unknown:?}");

    let slow = cli.json("wan slow WEST --by 100ms --jitter 5ms --loss 1", 0);
    assert_eq!((&slow["rtt_ms"]["EAST"]["WEST"], &slow["rtt_ms"]["MID"]["EAST"]), (&json!(250.0), &json!(20.0)));
    let _ = cli.words("wan heal WEST").expect(0);
    let _ = cli.words("wan cut WEST EAST").expect(0);
    assert_eq!(cli.json("wan heal EAST", 0)["troubles"], json!([]));
    let _ = cli.words("wan cut WEST").expect(0);
    let refused = cli.words("claim 30980,8190 --as scrat --region WEST --timeout 2s").expect(4);
    assert!(refused.stderr.contains("n1"), "it names who is missing: {refused:?}");
    // (The shard may have been led from there.)
    let _ = cli.words("claim 30980,8190 --as sid --region EAST --timeout 30s").expect(0);
    let seen = |level: &str| cli.json(&format!("field 30980,8190 --region WEST --read {level}"), 0);
    assert_eq!(seen("eventual")["field"]["owner"], serde_json::Value::Null, "nobody could tell it");
    cluster_tests::until_contains("from n3 (WEST), although all of them run", || cli.words("admin status").stdout);
    let _ = cli.words("wan heal").expect(0);
    until("the region knows what it missed", LONG, || {
        let field = seen("eventual");
        if field["field"]["owner"] == "sid" { Ok(()) } else { Err(format!("{field}")) }
    });
    cluster.down();
}
