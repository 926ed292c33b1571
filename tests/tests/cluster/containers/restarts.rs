//! Pods return at new addresses, and some with empty volumes. Only an operator's command founds a world.

use super::pods::{Pods, USER};
use super::*;
use std::net::SocketAddrV4;

const THREE: [&str; 3] = ["n1", "n2", "n3"];

/// Asserts that the running nodes hear each other, and still decide nothing.
fn assert_waiting(pods: &mut Pods, nodes: &[&str]) {
    let operator = pods.operator();
    until("the nodes hear each other", LONG, || {
        let report = operator.icefarm("admin nodes --json").stdout;
        let rows = serde_json::from_str::<Value>(&report).unwrap_or_default()["nodes"].take();
        let hearing = list(&rows).iter().filter(|row| list(&row["hears"]).len() + 1 >= nodes.len()).count();
        check(hearing == nodes.len(), report)
    });

    let _ = operator.icefarm("claim 30980,8190 --as sid --timeout 2s").expect(4);
    pods.await_readiness(nodes, WAITING);
}

#[test]
#[ignore = "needs root"]
fn no_world_is_founded_until_every_founder_is_permitted() {
    let mut pods = Pods::prepare("permits", 3);
    let _ = pods.container("n3").icefarm("cluster found /data --timeout 1ms").expect(4).mentions(&["no founder"]);
    pods.start_nodes(&THREE);
    pods.found(&["n1", "n2"]);
    assert_waiting(&mut pods, &THREE);

    // A permit outlives its process.
    pods.kill(&["n1"]);
    pods.start("n1");
    pods.found(&["n3"]);
    pods.await_ready(&THREE);
    claim(&pods.http("n1"), "scrat", 0);

    let again = pods.exec("n1", "cluster found /data --json").expect(0).json();
    assert_eq!(again["nodes"][0]["outcome"], "exists");
}

#[test]
#[ignore = "needs root"]
fn all_pods_restart_at_new_addresses_and_a_gateway_finds_them() {
    let mut pods = Pods::founded("new-addresses", &THREE);
    pods.start("gateway");
    pods.await_ready(&["gateway"]);

    pods.kill(&THREE);
    pods.start_nodes(&THREE);
    pods.await_ready(&["n1", "n2", "n3", "gateway"]);
    assert_eq!(owner(&pods.http("gateway"), 0), "scrat");
    claim(&pods.http("gateway"), "sid", 1);
}

#[test]
#[ignore = "needs root"]
fn a_rolling_restart_at_new_addresses_needs_no_fresh_dns() {
    let mut pods = Pods::founded("stale-dns", &THREE);
    pods.start("gateway");
    pods.await_ready(&["gateway"]);
    pods.freeze_dns();

    for (nth, name) in (1..).zip(["n3", "n2", "n1"]) {
        let others = THREE.into_iter().filter(|other| *other != name);
        let files: Vec<PathBuf> = others.map(|other| pods.engine().volume(other, USER).join("ADDRESSES")).collect();
        pods.process(name).signal(Signal::TERM);
        pods.process(name).wait_ended(LONG);
        pods.start(name);
        pods.await_ready(&THREE);

        let address = must(pods.http(name).parse::<SocketAddrV4>());
        let stored = wire::codec::encode(&SocketAddrV4::new(*address.ip(), 4_400));
        let has_address = |file| fs::read(file).unwrap_or_default().windows(stored.len()).any(|part| *part == *stored);
        until("the others have stored the address", LONG, || check(files.iter().all(has_address), address));
        claim(&pods.http("gateway"), &format!("sid{nth}"), nth);
    }
}

#[test]
#[ignore = "needs root"]
fn a_pod_that_returns_with_an_empty_volume_is_repaired_and_votes_again() {
    let mut pods = Pods::founded("one-empty", &THREE);
    pods.kill(&["n2"]);
    pods.wipe(&["n2"]);
    pods.start("n2");
    let _ = pods.operator().icefarm("admin repair n2 --timeout 1m").expect(0);
    pods.await_ready(&THREE);

    pods.kill(&["n1"]);
    assert_eq!(owner(&pods.http("n2"), 0), "scrat");
    claim(&pods.http("n2"), "sid", 1);
}

#[test]
#[ignore = "needs root"]
fn all_pods_return_with_empty_volumes_and_wait_for_the_old_ones() {
    let mut pods = Pods::founded("all-empty", &THREE);
    let volumes = THREE.map(|name| pods.engine().volume(name, USER));
    pods.kill(&THREE);
    for volume in &volumes {
        must(fs::rename(volume, volume.with_extension("detached")));
    }
    pods.start_nodes(&THREE);
    assert_waiting(&mut pods, &THREE);

    pods.kill(&THREE);
    pods.wipe(&THREE);
    for volume in &volumes {
        must(fs::rename(volume.with_extension("detached"), volume));
    }
    pods.start_nodes(&THREE);
    pods.await_ready(&THREE);
    assert_eq!(owner(&pods.http("n3"), 0), "scrat");
}

#[test]
#[ignore = "needs root"]
fn a_single_node_keeps_its_world_and_founds_no_second_one() {
    let mut pods = Pods::founded("single-empty", &["n1"]);
    let permit = pods.engine().volume("n1", USER).join("PERMIT");
    let spent = must(fs::read(&permit));

    // A world from before the flag, or from a restore, has no permit.
    pods.kill(&["n1"]);
    must(fs::remove_file(&permit));
    pods.start("n1");
    pods.await_ready(&["n1"]);
    assert_eq!(owner(&pods.http("n1"), 0), "scrat");

    // Nor does the permit of another disk count.
    pods.kill(&["n1"]);
    pods.wipe(&["n1"]);
    must(fs::write(pods.engine().volume("n1", USER).join("PERMIT"), spent));
    pods.start("n1");
    assert_waiting(&mut pods, &["n1"]);
}

#[test]
#[ignore = "needs root"]
fn an_added_node_joins_in_its_pods_zone_without_a_permit() {
    let mut pods = Pods::founded("added-pod", &THREE);
    let _ = pods.cli().words("cluster add-node farm --node n4:4400,8080").expect(0);
    pods.update_files();
    let mut container = pods.container("n4");
    container.set_variable("ICEFARM_ZONE", "east-1d");
    pods.start_in("n4", container, "");

    let operator = pods.operator();
    until("n4 has replicas", LONG, || {
        let report = succeeded(operator.icefarm("admin nodes --json"))?;
        let added = must(serde_json::from_str::<Value>(&report))["nodes"][3].take();
        check(added["zone"] == "east-1d" && added["replicas"].as_u64() > Some(0), report)
    });
    pods.await_ready(&["n4"]);
    assert_eq!(owner(&pods.http("n4"), 0), "scrat");
}
