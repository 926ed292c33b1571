//! Upgrades of a release: from the released chart, while a node is down, and to larger volumes.

use super::kubelet::Pod;
use super::site::Site;
use super::*;
use cluster_tests::program::run_to_end;

const STATEFUL_SET: &str = "/apis/apps/v1/namespaces/games/statefulsets/farm-node";

/// Extracts the chart of feature level 4, the first, from the repository's history.
fn released_chart(folder: &Path) -> PathBuf {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    let commit = must(fs::read_to_string(tests.join("releases/4/commit")));
    let archive = folder.join("released.tar");
    let mut git = Command::new("git");
    git.current_dir(tests.join("..")).args(["archive", "--output"]).arg(&archive);
    run_to_end("git archive", git.args([commit.trim(), "crates/icefarm/package"]));

    must(tar::Archive::new(must(fs::File::open(archive))).unpack(folder));
    folder.join("crates/icefarm/package/chart")
}

fn take_down(site: &mut Site, pod: &'static str) {
    site.set_pending(Some(pod));
    site.plane().kubectl(&format!("delete pod {pod} --wait=false"));
    await_ready_nodes(site, 2);
}

/// Waits until the controller has acted on the latest spec, and this many nodes run and are ready.
fn await_ready_nodes(site: &mut Site, count: usize) {
    site.until(&format!("{count} nodes are ready"), |site| {
        let set = site.plane().get(STATEFUL_SET);
        let status = &set["status"];
        check(status["observedGeneration"] == set["metadata"]["generation"], status)?;
        check(status["readyReplicas"] == count && site.pods("node").count() == count, status)?;
        check(site.pods("node").all(Pod::is_ready), "a node has just failed its probe")
    });
}

/// Upgrades while a node is down, and checks that the controller leaves the other two alone.
fn upgrade_without_restarts(site: &mut Site) {
    let addresses = |site: &Site| site.pods("node").map(|pod| pod.container().address()).collect::<Vec<_>>();
    let before = addresses(site);
    site.upgrade("farm");
    await_ready_nodes(site, 2);
    // The controller deletes a pod before it reports, so one more round would see that.
    await_ready_nodes(site, 2);
    assert_eq!(addresses(site), before, "a second node was stopped");
}

fn assert_refused(site: &Site, pod: &str) {
    let _ = site.try_upgrade("farm").expect(1).mentions(&[&format!("not ready: {pod}."), "OnDelete"]);
}

#[test]
#[ignore = "needs root, Kubernetes and Helm"]
fn upgrades_from_the_released_chart_on_stop_no_second_node() {
    let mut site = Site::start("chart-upgrades");
    site.set_chart(released_chart(site.plane().folder()));
    site.found();
    site.set_chart(packaged("chart"));

    take_down(&mut site, "farm-node-1");
    site.values_mut()["nodes"]["resources"] = json!({"limits": {"memory": "3Gi"}});
    assert_refused(&site, "farm-node-1");

    mend_the_first_node(&mut site);
    change_settings_while_a_node_is_down(&mut site);
    mend_the_last_node(&mut site);
    enlarge_volumes(&mut site);
    assert_eq!([0, 1].map(|nth| owner(&site.public(), nth)), ["scrat", "sid"]);
}

/// With `OnDelete`, the node that is down gets the change first.
fn mend_the_first_node(site: &mut Site) {
    site.plane().kubectl("delete statefulset farm-node --cascade=orphan");
    site.values_mut()["nodes"]["updateStrategy"] = "OnDelete".into();
    upgrade_without_restarts(site);
    assert!(!site.evict("farm-node-3"));
    claim(&site.public(), "sid", 1);

    site.values_mut()["nodes"]["updateStrategy"] = "RollingUpdate".into();
    assert_refused(site, "farm-node-1");

    site.plane().kubectl("delete pod farm-node-1 --wait=false");
    site.set_pending(None);
    await_ready_nodes(site, 3);
    let container = &site.kubelet().pods()["farm-node-1"].object()["spec"]["containers"][0];
    assert_eq!(container["resources"]["limits"]["memory"], "3Gi");

    site.upgrade("farm");
    site.await_rollout();
}

/// Only what would restart nodes is refused.
fn change_settings_while_a_node_is_down(site: &mut Site) {
    take_down(site, "farm-node-2");
    site.values_mut()["live"]["log"] = "warn".into();
    upgrade_without_restarts(site);

    site.values_mut()["image"] = "icefarm:next".into();
    assert_refused(site, "farm-node-2");
    site.values_mut()["nodes"]["updateStrategy"] = "OnDelete".into();
    upgrade_without_restarts(site);

    site.set_pending(None);
    await_ready_nodes(site, 3);
}

/// A bad image stops a rolling update at the last pod, where the next update begins.
fn mend_the_last_node(site: &mut Site) {
    take_down(site, "farm-node-3");
    site.values_mut()["nodes"]["updateStrategy"] = "RollingUpdate".into();
    upgrade_without_restarts(site);
    site.set_pending(None);
    site.await_rollout();
}

/// The recipe of the manual, but for the claims: no storage driver has bound them.
fn enlarge_volumes(site: &mut Site) {
    let before = site.addresses();
    site.plane().kubectl("delete statefulset farm-node --cascade=orphan");
    site.values_mut()["nodes"]["storage"] = "50Gi".into();
    site.upgrade("farm");
    site.await_rollout();

    let template = site.plane().get(STATEFUL_SET)["spec"]["volumeClaimTemplates"][0].take();
    assert_eq!(template["spec"]["resources"]["requests"]["storage"], "50Gi");
    assert_eq!(site.addresses(), before);
}
