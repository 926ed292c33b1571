//! A release of the chart, with the control plane and the kubelet that run it.

use super::control_plane::{CORE, ControlPlane};
use super::kubelet::{Kubelet, Pod, user_of};
use super::*;
use cluster_tests::copy;
use cluster_tests::program::run_to_end;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

pub const ADMIN: &str = "farm-admin-0";
pub const NODES: &str = "--selector=app.kubernetes.io/component=node";
const SYNC_INTERVAL: Duration = Duration::from_millis(300);

/// The arguments that name the nodes of the release `farm`.
pub fn sites(nodes: u32) -> String {
    (1..=nodes).map(|nth| format!("--node=farm-node-{nth}.farm-node:4400,8080")).collect::<Vec<_>>().join(" ")
}

pub struct Site {
    kubelet: Kubelet,
    plane: ControlPlane,
    values: Value,
}

impl Site {
    /// Starts a control plane; installs nothing.
    pub fn start(name: &str) -> Self {
        let engine = Engine::start(name);
        let mut plane = ControlPlane::start();
        plane.start_controllers();
        let values = json!({
            "image": "icefarm:test", "zoneSpread": "DoNotSchedule", "nodes": {"minReadySeconds": 1, "stopWaitSeconds": 5},
            "live": {"http": {"drain_s": 1}},
        });
        Self { kubelet: Kubelet::new(engine), plane, values }
    }

    pub fn plane(&self) -> &ControlPlane {
        &self.plane
    }

    pub fn kubelet(&self) -> &Kubelet {
        &self.kubelet
    }

    /// The values of the next upgrade.
    pub fn values_mut(&mut self) -> &mut Value {
        &mut self.values
    }

    pub fn set_chart(&mut self, chart: std::path::PathBuf) {
        self.plane.set_chart(chart);
    }

    pub fn set_pending(&mut self, pod: Option<&'static str>) {
        self.kubelet.set_pending(pod);
    }

    pub fn run_job(&mut self, object: &Value) -> String {
        self.kubelet.run_job(&self.plane, object)
    }

    pub fn try_upgrade(&self, dir: &str) -> Answer {
        self.plane.helm(dir, &self.values)
    }

    /// Installs a world of three nodes, in which `scrat` owns field 0.
    pub fn found(&mut self) {
        let _ = self.plane.cli().words(&format!("cluster init farm --shards 8 {}", sites(3))).expect(0);
        self.upgrade("farm");
        self.await_waiting();
        for nth in 1..=3 {
            let _ = self.exec(&format!("farm-node-{nth}"), "cluster found /data").expect(0);
        }
        self.await_rollout();
        self.await_history();
        claim(&self.public(), "scrat", 0);
        self.await_services("scrat", 1);
    }

    /// Asks for the eviction of a pod. Returns whether the disruption budget has allowed it.
    pub fn evict(&self, pod: &str) -> bool {
        let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}});
        let (status, body) = self.plane.request(&format!("POST {CORE}/pods/{pod}/eviction"), &eviction);
        assert!(matches!(status, 201 | 429), "{body}");
        status == 201
    }

    /// Runs the pods until all exist and `condition` holds.
    pub fn until<T>(&mut self, what: &str, mut condition: impl FnMut(&mut Self) -> Result<T, String>) -> T {
        let deadline = Instant::now() + 4 * LONG;
        loop {
            let is_settled = self.kubelet.sync(&self.plane);
            match check(is_settled, "pods are coming or going").and_then(|()| condition(self)) {
                Ok(found) => return found,
                Err(why) => assert!(Instant::now() < deadline, "waiting until {what}: {why}\n{}", self.describe()),
            }
            // This polls less often than `until`, which would keep the API server busy.
            std::thread::sleep(SYNC_INTERVAL);
        }
    }

    fn describe(&self) -> String {
        let pods = self.kubelet.pods().iter().map(|(name, pod)| {
            format!("== {name}: {:?}\n{:?}\n{}", pod.probe("readinessProbe"), pod.crashes().last(), pod.log())
        });
        pods.chain([self.plane.kubectl("get pods,events")]).collect()
    }

    pub fn upgrade(&mut self, dir: &str) {
        let _ = self.try_upgrade(dir).expect(0);
        self.kubelet.update_volumes(&self.plane);
    }

    /// Waits until all workloads are up to date, and their pods ready.
    pub fn await_rollout(&mut self) {
        self.until("everything is rolled out", |site| {
            for kind in ["statefulsets", "deployments"] {
                for set in list(&site.plane.get(&format!("/apis/apps/v1/namespaces/games/{kind}"))["items"]) {
                    let status = &set["status"];
                    let wanted = &set["spec"]["replicas"];
                    let is_full =
                        ["replicas", "updatedReplicas", "readyReplicas"].iter().all(|key| status[key] == *wanted);
                    check(is_full && status["observedGeneration"] == set["metadata"]["generation"], status)?;
                }
            }
            check(site.pods("node").all(Pod::is_ready), "a node has just failed its probe")
        });
        for pod in self.pods("node").chain(self.pods("gateway")) {
            assert_eq!(pod.crashes(), [""; 0]);
        }
    }

    /// Waits until three nodes wait for a founding, and shows that the probes would leave them running.
    pub fn await_waiting(&mut self) {
        self.until("the nodes wait", |site| {
            let waits = |pod: &&Pod| pod.probe("readinessProbe").is_err_and(|body| body.contains(WAITING));
            check(site.pods("node").filter(waits).count() == 3, "too few do")
        });
        for pod in self.pods("node") {
            must(pod.probe("startupProbe").and(pod.probe("livenessProbe")));
        }
    }

    pub fn pods(&self, component: &str) -> impl Iterator<Item = &Pod> + use<'_> {
        let selector = json!({ "app.kubernetes.io/component": component });
        self.kubelet.pods().values().filter(move |pod| pod.is_selected_by(&selector))
    }

    pub fn exec(&self, pod: &str, words: &str) -> Answer {
        self.kubelet.pods()[pod].container().icefarm(words)
    }

    pub fn volume(&self, pod: &str) -> &Path {
        self.kubelet.pods()[pod].container().source_of("/data")
    }

    /// Like `kubectl cp` into the pod's `/data`.
    pub fn copy_to(&self, pod: &str, from: &str) {
        copy(&self.plane.folder().join(from), self.volume(pod));
        let owner = format!("+{0}:+{0}", user_of(self.kubelet.pods()[pod].object()));
        run_to_end("chown", Command::new("chown").args(["-R", &owner]).arg(self.volume(pod)));
    }

    /// The address to which the public Service forwards.
    pub fn public(&self) -> String {
        let spec = self.plane.get(&format!("{CORE}/services/farm-public"))["spec"].take();
        let serves = |pod: &&Pod| pod.is_ready() && pod.is_selected_by(&spec["selector"]);
        let pod = self.kubelet.pods().values().find(serves).expect("an endpoint");
        assert_eq!(pod.component(), "gateway");
        pod.address(&spec["ports"][0]["targetPort"])
    }

    pub fn addresses(&self) -> BTreeSet<std::net::Ipv4Addr> {
        self.kubelet.pods().values().map(|pod| pod.container().address()).collect()
    }

    pub fn node_reports(&self) -> Value {
        self.exec(ADMIN, "admin nodes --json").expect(0).json()["nodes"].take()
    }

    /// The feed has only what happens after the history service's first round.
    pub fn await_history(&mut self) {
        self.until("the history service answers", |site| succeeded(site.exec(ADMIN, "events --timeout 2s")));
    }

    pub fn await_services(&mut self, player: &str, fields: u64) {
        self.until("the feed and the archive have the claim", |site| {
            let events = succeeded(site.exec(ADMIN, "events --timeout 2s"))?;
            check(events.contains(&format!("\"{player}\"")), events)?;
            let archiver = site.pods("archiver").next().ok_or("no archiver")?;
            let verified = succeeded(archiver.container().icefarm("admin backup verify /data/archive --json"))?;
            check_archive(&verified, fields)
        });
    }
}
