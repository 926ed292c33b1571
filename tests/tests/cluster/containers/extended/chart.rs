//! The Helm chart: a world from its installation to its restore, and the settings that this world does not use.

use super::control_plane::{CORE, ControlPlane};
use super::kubelet::{Kubelet, Pod, user_of};
use super::*;
use cluster_tests::copy;
use cluster_tests::program::run_to_end;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const ADMIN: &str = "farm-admin-0";
const NODES: &str = "--selector=app.kubernetes.io/component=node";
const SYNC_INTERVAL: Duration = Duration::from_millis(300);

/// The arguments that name the nodes of the release `farm`.
fn sites(nodes: u32) -> String {
    (1..=nodes).map(|nth| format!("--node=farm-node-{nth}.farm-node:4400,8080")).collect::<Vec<_>>().join(" ")
}

struct Site {
    kubelet: Kubelet,
    plane: ControlPlane,
    values: Value,
}

impl Site {
    /// Runs the pods until all exist and `condition` holds.
    fn until<T>(&mut self, what: &str, mut condition: impl FnMut(&mut Self) -> Result<T, String>) -> T {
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

    fn upgrade(&mut self, dir: &str) {
        let _ = self.plane.helm(dir, &self.values).expect(0);
        self.kubelet.update_volumes(&self.plane);
    }

    /// Waits until all workloads are up to date, and their pods ready.
    fn await_rollout(&mut self) {
        self.until("everything is rolled out", |site| {
            for kind in ["statefulsets", "deployments"] {
                for set in list(&site.plane.get(&format!("/apis/apps/v1/namespaces/games/{kind}"))["items"]) {
                    let (status, wanted) = (&set["status"], &set["spec"]["replicas"]);
                    let is_full =
                        ["replicas", "updatedReplicas", "readyReplicas"].iter().all(|key| status[key] == *wanted);
                    check(is_full && status["observedGeneration"] == set["metadata"]["generation"], status)?;
                }
            }
            Ok(())
        });
        for pod in self.pods("node").chain(self.pods("gateway")) {
            assert_eq!(pod.crashes(), [""; 0]);
        }
    }

    /// Waits until three nodes wait for a founding, and shows that the probes would leave them running.
    fn await_waiting(&mut self) {
        self.until("the nodes wait", |site| {
            let waits = |pod: &&Pod| pod.probe("readinessProbe").is_err_and(|body| body.contains(WAITING));
            check(site.pods("node").filter(waits).count() == 3, "too few do")
        });
        for pod in self.pods("node") {
            must(pod.probe("startupProbe").and(pod.probe("livenessProbe")));
        }
    }

    fn pods(&self, component: &str) -> impl Iterator<Item = &Pod> + use<'_> {
        let selector = json!({ "app.kubernetes.io/component": component });
        self.kubelet.pods().values().filter(move |pod| pod.is_selected_by(&selector))
    }

    fn exec(&self, pod: &str, words: &str) -> Answer {
        self.kubelet.pods()[pod].container().icefarm(words)
    }

    fn volume(&self, pod: &str) -> &Path {
        self.kubelet.pods()[pod].container().source_of("/data")
    }

    /// Like `kubectl cp` into the pod's `/data`.
    fn copy_to(&self, pod: &str, from: &str) {
        copy(&self.plane.folder().join(from), self.volume(pod));
        let owner = format!("+{0}:+{0}", user_of(self.kubelet.pods()[pod].object()));
        run_to_end("chown", Command::new("chown").args(["-R", &owner]).arg(self.volume(pod)));
    }

    /// The address to which the public Service forwards.
    fn public(&self) -> String {
        let spec = self.plane.get(&format!("{CORE}/services/farm-public"))["spec"].take();
        let serves = |pod: &&Pod| pod.is_ready() && pod.is_selected_by(&spec["selector"]);
        let pod = self.kubelet.pods().values().find(serves).expect("an endpoint");
        assert_eq!(pod.component(), "gateway");
        pod.address(&spec["ports"][0]["targetPort"])
    }

    fn addresses(&self) -> BTreeSet<std::net::Ipv4Addr> {
        self.kubelet.pods().values().map(|pod| pod.container().address()).collect()
    }

    fn node_reports(&self) -> Value {
        self.exec(ADMIN, "admin nodes --json").expect(0).json()["nodes"].take()
    }

    /// The feed has only what happens after the history service's first round.
    fn await_history(&mut self) {
        self.until("the history service answers", |site| succeeded(site.exec(ADMIN, "events --timeout 2s")));
    }

    fn await_services(&mut self, player: &str, fields: u64) {
        self.until("the feed and the archive have the claim", |site| {
            let events = succeeded(site.exec(ADMIN, "events --timeout 2s"))?;
            check(events.contains(&format!("\"{player}\"")), events)?;
            let archiver = site.pods("archiver").next().ok_or("no archiver")?;
            let verified = succeeded(archiver.container().icefarm("admin backup verify /data/archive --json"))?;
            check_archive(&verified, fields)
        });
    }
}

#[test]
#[ignore = "needs root, Kubernetes and Helm"]
fn a_world_is_installed_grown_restarted_rotated_lost_and_restored() {
    let engine = Engine::start("chart");
    let mut plane = ControlPlane::start();
    plane.start_controllers();
    let values = json!({
        "image": "icefarm:test", "zoneSpread": "DoNotSchedule", "nodes": {"minReadySeconds": 1}, "live": {"http": {"drain_s": 1}},
    });
    let mut site = Site { kubelet: Kubelet::new(engine), plane, values };

    install(&mut site);
    evict(&mut site);
    grow(&mut site);
    rotate(&mut site);
    restart(&mut site);
    shrink(&mut site);
    restore(&mut site);

    assert_eq!([0, 1].map(|nth| owner(&site.public(), nth)), ["scrat", "sid"]);
    site.await_history();
    claim(&site.public(), "manny", 2);
    site.await_services("manny", 3);
}

fn install(site: &mut Site) {
    let _ = site.plane.cli().words(&format!("cluster init farm --shards 8 {}", sites(3))).expect(0);
    site.upgrade("farm");
    site.await_waiting();
    for nth in 1..=3 {
        let _ = site.exec(&format!("farm-node-{nth}"), "cluster found /data").expect(0);
    }
    site.await_rollout();
    site.await_history();
    claim(&site.public(), "scrat", 0);
    site.await_services("scrat", 1);

    let reports = site.node_reports();
    assert_eq!(list(&reports).iter().map(|row| text(&row["zone"])).collect::<BTreeSet<_>>(), ["a", "b", "c"].into());
    for pod in site.pods("node").chain(site.pods("gateway")) {
        assert_eq!(must(http::get(&pod.address(&json!("admin")), "/metrics")).0, 200);
        assert_eq!(must(http::get(&pod.address(&json!("http")), "/metrics")).0, 401);
    }

    let holders = |name: &str| -> BTreeSet<&str> {
        let holds = |pod: &&Pod| !pod.container().run(&["find", "/etc/icefarm/", "-name", name]).stdout.is_empty();
        site.kubelet.pods().values().filter(holds).map(Pod::component).collect()
    };
    assert!(holders("ca.key").is_empty() && holders("token.key").is_empty());
    assert_eq!(holders("players.key"), ["gateway", "node"].into());
    assert_eq!(holders("node.key"), ["node"].into());
}

/// The disruption budget lets one node go, and not a second.
fn evict(site: &mut Site) {
    let evict = |site: &Site, pod: &str| {
        let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}});
        site.plane.request(&format!("POST {CORE}/pods/{pod}/eviction"), &eviction)
    };
    let (status, body) = evict(site, "farm-node-1");
    assert_eq!(status, 201, "{body}");
    assert_eq!(evict(site, "farm-node-2").0, 429);
    site.await_rollout();
}

/// A new node and a new `live.toml` restart no pod.
fn grow(site: &mut Site) {
    let before = site.addresses();
    let _ = site.plane.cli().words("cluster add-node farm --node farm-node-4.farm-node:4400,8080").expect(0);
    site.values["live"]["accounts"] = json!({"registration": "closed"});
    site.upgrade("farm");
    site.await_rollout();
    site.until("n4 has replicas, and the registration is closed", |site| {
        let reports = site.node_reports();
        check(reports[3]["replicas"].as_u64() > Some(0) && !is_registration_open(&site.public()), reports)
    });
    assert!(site.addresses().is_superset(&before));

    site.values["live"]["accounts"] = json!({});
    site.upgrade("farm");
}

/// The new keys reach nodes and gateways in a rolling update.
fn rotate(site: &mut Site) {
    let step = |site: &mut Site, words: &str, status| {
        let _ = site.exec(ADMIN, &format!("admin rotate token-key {words} --cluster farm/client.toml")).expect(status);
        must(fs::remove_dir_all(site.plane.folder().join("farm")));
        copy(&site.volume(ADMIN).join("farm"), site.plane.folder());
        site.upgrade("farm");
        site.await_rollout();
    };
    site.copy_to(ADMIN, "farm");
    step(site, "", 4);
    step(site, "", 0);
    step(site, "--finish", 0);
}

/// All nodes return at new addresses, and then one with an empty volume.
fn restart(site: &mut Site) {
    site.plane.kubectl(&format!("delete pods {NODES} --wait=false"));
    site.await_rollout();
    assert_eq!(owner(&site.public(), 0), "scrat");

    site.plane.kubectl("delete persistentvolumeclaim/data-farm-node-2 pod/farm-node-2 --wait=false");
    site.until("n2 is back", |site| site.kubelet.pods().get("farm-node-2").ok_or("no pod")?.probe("livenessProbe"));
    let _ = site.exec(ADMIN, "admin repair n2 --timeout 1m").expect(0);
    site.await_rollout();
    claim(&site.public(), "sid", 1);
    site.await_services("sid", 2);
}

fn shrink(site: &mut Site) {
    let _ = site.exec(ADMIN, "admin remove-node n4 --timeout 1m").expect(0);
    must(fs::remove_dir_all(site.plane.folder().join("farm/n4")));
    site.upgrade("farm");
    site.await_rollout();
    assert_eq!(site.pods("node").count(), 3);
}

/// All nodes return with empty volumes, and wait. The archive then becomes a new cluster.
fn restore(site: &mut Site) {
    site.plane.kubectl(&format!("delete persistentvolumeclaims,pods {NODES} --wait=false"));
    site.await_waiting();
    let _ = site.exec(ADMIN, "claim 30980,8190 --as diego --timeout 3s").expect(4);

    site.values["maintenance"] = true.into();
    site.upgrade("farm");
    let archive = site.until("the archiver's volume can be copied", |site| {
        let archiver = site.pods("archiver").find(|pod| pod.object()["spec"]["containers"][0]["args"].is_null());
        Ok(archiver.ok_or("it still runs")?.container().source_of("/data").join("archive"))
    });
    let words = format!("admin restore {} --data restored --keys farm {}", archive.display(), sites(3));
    let _ = site.plane.cli().words(&words).expect(0);

    site.plane.uninstall();
    site.plane.kubectl("delete persistentvolumeclaims --selector=app.kubernetes.io/instance=farm");
    site.until("all pods are gone", |site| check(site.kubelet.pods().is_empty(), "some are left"));
    site.upgrade("restored");
    site.until("the nodes' pods run", |site| check(site.pods("node").count() == 3, "too few do"));
    for nth in 1..=3 {
        site.copy_to(&format!("farm-node-{nth}"), &format!("restored/n{nth}/data/."));
    }

    site.values["maintenance"] = false.into();
    site.upgrade("restored");
    site.plane.kubectl(&format!("delete pods {NODES} --wait=false"));
    site.await_rollout();
}

#[test]
#[ignore = "needs Kubernetes and Helm"]
fn the_api_server_accepts_every_option_and_the_chart_refuses_mistakes() {
    let plane = ControlPlane::start();
    let _ = plane.cli().words("cluster init wrong --node 127.0.0.1:4400,8080").expect(0);
    let _ = plane.cli().words(&format!("cluster init farm {}", sites(64))).expect(0);
    let _ = plane.helm("wrong", &json!({"image": "a:1"})).expect(1).mentions(&["farm-node-1.farm-node:4400"]);
    let _ = plane.helm("farm", &json!({})).expect(1).mentions(&["set image"]);
    let _ = plane
        .helm("farm", &json!({"image": "a:1", "history": {"replicas": 2}}))
        .expect(1)
        .mentions(&["databaseSecret"]);

    let provider = json!({"name": "Herd \"ID\"", "issuer": "https://id.example.org", "client_id": "farm"});
    let values = json!({
        "image": "a:1", "imagePullSecrets": [{"name": "pull"}], "user": null, "listen": "[::]", "liveSecret": "logins",
        "live": {
            "log": "warn", "http": {"requests_per_s": 5_000_000, "trusted_proxies": ["10.0.0.0/8"]},
            "accounts": {"providers": [provider]},
        },
        "nodes": {"storageClass": "fast", "nodeSelector": {"pool": "farm"}, "tolerations": [{"operator": "Exists"}]},
        "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
        "ingress": {"host": "play.example.org", "className": "front", "tlsSecret": "tls"},
        "history": {"replicas": 2, "databaseSecret": "database", "webhooksSecret": "webhooks", "args": ["--keep-events", 7]},
        "archiver": {"target": "s3://backups/farm", "environmentSecret": "aws", "args": ["--interval", 10]},
        "monitoring": {"enabled": true, "labels": {"release": "prometheus"}},
        "load": {"enabled": true, "parts": 3, "startAt": "2030-01-31T18:00:00Z", "args": ["--players", 900]},
    });
    let installed = plane.helm("farm", &values).expect(0);
    assert!(!installed.stderr.contains("Warning") && !installed.stderr.contains("unknown field"), "{installed:#?}");

    // A gateway reads its keys after `live.toml`, so this error shows that it has accepted that file.
    let live = plane.get(&format!("{CORE}/configmaps/farm-config"))["data"]["live.toml"].take();
    must(fs::write(plane.folder().join("farm/g1/live.toml"), text(&live)));
    must(fs::remove_file(plane.folder().join("farm/g1/keys/ca.crt")));
    let _ = plane.cli().words("gateway --config farm/g1/gateway.toml").expect(6).mentions(&["ca.crt"]);

    let monitoring = "/apis/monitoring.coreos.com/v1/namespaces/games";
    let rules = plane.get(&format!("{monitoring}/prometheusrules/farm-alerts"));
    let shipped = must(fs::read_to_string(packaged("monitoring/alerts.yml"))).matches("- alert:").count();
    assert_eq!(list(&rules["spec"]["groups"][0]["rules"]).len(), shipped);
    assert_eq!(rules["metadata"]["labels"]["release"], "prometheus");
    let scraped = plane.get(&format!("{monitoring}/podmonitors/farm-node"))["spec"]["podMetricsEndpoints"][0].take();
    assert_eq!(scraped["relabelings"][0]["replacement"], "icefarm");

    let job = plane.get("/apis/batch/v1/namespaces/games/jobs")["items"][0]["spec"].take();
    assert_eq!((text(&job["completionMode"]), &job["parallelism"]), ("Indexed", &json!(3)));

    let mut least = values;
    least["load"] = json!({"enabled": false});
    (least["gateways"], least["admin"]) = (json!({"replicas": 0}), json!({"enabled": false}));
    (least["history"], least["archiver"]) = (json!({"replicas": 0}), json!({"enabled": false}));
    let _ = plane.helm("farm", &least).expect(0);
    assert_eq!(
        plane.kubectl("get secrets --selector=app.kubernetes.io/name=icefarm --output=name"),
        "secret/farm-node\n"
    );
    assert_eq!(
        plane.get(&format!("{CORE}/services/farm-public"))["spec"]["selector"]["app.kubernetes.io/component"],
        "node"
    );
}

#[test]
#[ignore = "needs Kubernetes and Helm"]
fn the_secrets_and_the_record_of_a_release_hold_320_nodes() {
    let plane = ControlPlane::start();
    let _ = plane.cli().words(&format!("cluster init farm {}", sites(320))).expect(0);
    let _ = plane.helm("farm", &json!({"image": "a:1"})).expect(0);

    let last = plane.get(&format!("{CORE}/secrets/farm-node-more-4"));
    assert!(last["data"]["farm-node-320_node.toml"].is_string());
    let list = plane.get(&format!("{CORE}/configmaps/farm-config"))["data"]["nodes.toml"].take();
    assert_eq!(text(&list).matches("[[nodes]]").count(), 320);
}
