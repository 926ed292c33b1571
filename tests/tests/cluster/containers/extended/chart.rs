//! The Helm chart: a world from its installation to its restore, and the settings that this world does not use.

use super::control_plane::{CORE, ControlPlane};
use super::kubelet::Pod;
use super::site::{ADMIN, NODES, Site, sites};
use super::*;
use cluster_tests::copy;
use std::collections::{BTreeMap, BTreeSet};

#[test]
#[ignore = "needs root, Kubernetes and Helm"]
fn a_world_is_installed_grown_restarted_rotated_lost_and_restored() {
    let mut site = Site::start("chart");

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

#[test]
#[ignore = "needs Kubernetes and Helm"]
fn pods_spread_over_machines_without_a_zone() {
    let mut plane = ControlPlane::start();
    plane.start_controllers();
    for (name, cores) in [("large", "64"), ("small", "4"), ("tiny", "3")] {
        let room = json!({"cpu": cores, "memory": format!("{cores}0Gi"), "pods": "100"});
        let metadata = json!({"name": name, "labels": {"kubernetes.io/hostname": name, "pool": "bare"}});
        plane
            .create("/api/v1/nodes", &json!({"metadata": metadata, "status": {"capacity": room, "allocatable": room}}));
    }

    let _ = plane.cli().words(&format!("cluster init farm --shards 8 {}", sites(3))).expect(0);
    let _ =
        plane.helm("farm", &json!({"image": "icefarm:test", "nodes": {"nodeSelector": {"pool": "bare"}}})).expect(0);
    let machines = until("the nodes are scheduled", 3 * LONG, || {
        let pods = plane.get(&format!("{CORE}/pods?labelSelector=app.kubernetes.io/component%3Dnode"));
        let machines: Vec<String> =
            list(&pods["items"]).iter().filter_map(|pod| Some(pod["spec"]["nodeName"].as_str()?.to_owned())).collect();
        if machines.len() == 3 { Ok(machines) } else { Err(pods.to_string()) }
    });
    assert_eq!(machines.iter().collect::<BTreeSet<_>>().len(), 3, "{machines:?}");
}

/// In kubernetes#98215, the scheduler counted the pods that an update was about to delete.
#[test]
#[ignore = "needs Kubernetes and Helm"]
fn gateways_stay_on_three_machines_through_updates_and_restarts() {
    let mut plane = ControlPlane::start();
    plane.start_controllers();
    for (name, cores) in [("large", "16"), ("small", "8"), ("other", "8")] {
        let room = json!({"cpu": cores, "memory": format!("{cores}0Gi"), "pods": "100"});
        let labels = json!({"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": name, "pool": "public"});
        let status = json!({"capacity": room, "allocatable": room});
        plane.create("/api/v1/nodes", &json!({"metadata": {"name": name, "labels": labels}, "status": status}));
    }
    let _ = plane.cli().words(&format!("cluster init farm --shards 8 {}", sites(3))).expect(0);

    let mut former = BTreeMap::new();
    let mut check_update = |what: &str| {
        former = until(what, 3 * LONG, || replace_gateways(&plane, &former));
        assert_eq!(former.values().collect::<BTreeSet<_>>().len(), 3, "after {what}: {former:?}");
    };
    for (nth, zone_spread) in ["ScheduleAnyway", "ScheduleAnyway", "DoNotSchedule"].into_iter().enumerate() {
        let values = json!({
            "image": format!("icefarm:{nth}"), "zoneSpread": zone_spread, "nodes": {"updateStrategy": "OnDelete"},
            "gateways": {"replicas": 3, "nodeSelector": {"pool": "public"}},
        });
        let _ = plane.helm("farm", &values).expect(0);
        check_update(&format!("update {nth}"));
        plane.kubectl("rollout restart deployment/farm-gateway");
        check_update(&format!("restart {nth}"));
    }
}

/// Acts as the gateways' kubelet. Returns the machine of each pod, once three are ready and none of the `former` is left.
fn replace_gateways(
    plane: &ControlPlane,
    former: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>, String> {
    let pods = plane.get(&format!("{CORE}/pods?labelSelector=app.kubernetes.io/component%3Dgateway"));
    let mut machines = BTreeMap::new();
    for pod in list(&pods["items"]) {
        let name = text(&pod["metadata"]["name"]);
        let Some(machine) = pod["spec"]["nodeName"].as_str() else { continue };
        if !pod["metadata"]["deletionTimestamp"].is_null() {
            plane.request(&format!("DELETE {CORE}/pods/{name}"), &json!({"gracePeriodSeconds": 0}));
        } else if pod["status"]["phase"] != "Running" {
            let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
            plane.request(&format!("PATCH {CORE}/pods/{name}/status"), &json!({"status": status}));
        } else if !former.contains_key(name) {
            machines.insert(name.to_owned(), machine.to_owned());
        }
    }
    if machines.len() == 3 && list(&pods["items"]).len() == 3 { Ok(machines) } else { Err(format!("{machines:?}")) }
}

fn install(site: &mut Site) {
    site.found();

    let reports = site.node_reports();
    assert_eq!(list(&reports).iter().map(|row| text(&row["zone"])).collect::<BTreeSet<_>>(), ["a", "b", "c"].into());
    for pod in site.pods("node").chain(site.pods("gateway")) {
        assert_eq!(must(http::get(&pod.address(&json!("admin")), "/metrics")).0, 200);
        assert_eq!(must(http::get(&pod.address(&json!("http")), "/metrics")).0, 401);
    }

    let holders = |name: &str| -> BTreeSet<&str> {
        let holds = |pod: &&Pod| !pod.container().run(&["find", "/etc/icefarm/", "-name", name]).stdout.is_empty();
        site.kubelet().pods().values().filter(holds).map(Pod::component).collect()
    };
    assert!(holders("ca.key").is_empty() && holders("token.key").is_empty());
    assert_eq!(holders("players.key"), ["gateway", "node"].into());
    assert_eq!(holders("node.key"), ["node"].into());
}

/// The disruption budget lets one node go, and not a second.
fn evict(site: &mut Site) {
    assert!(site.evict("farm-node-1"));
    assert!(!site.evict("farm-node-2"));
    site.await_rollout();
}

/// A new node and a new `live.toml` restart no pod.
fn grow(site: &mut Site) {
    let before = site.addresses();
    let _ = site.plane().cli().words("cluster add-node farm --node farm-node-4.farm-node:4400,8080").expect(0);
    site.values_mut()["live"]["accounts"] = json!({"registration": "closed"});
    site.upgrade("farm");
    site.await_rollout();
    site.until("n4 has replicas, and the registration is closed", |site| {
        let reports = site.node_reports();
        check(reports[3]["replicas"].as_u64() > Some(0) && !is_registration_open(&site.public()), reports)
    });
    assert!(site.addresses().is_superset(&before));

    site.values_mut()["live"]["accounts"] = json!({});
    site.upgrade("farm");
    site.await_rollout();
}

/// The new keys reach nodes and gateways in a rolling update.
fn rotate(site: &mut Site) {
    let step = |site: &mut Site, words: &str, status| {
        let _ = site.exec(ADMIN, &format!("admin rotate token-key {words} --cluster farm/client.toml")).expect(status);
        must(fs::remove_dir_all(site.plane().folder().join("farm")));
        copy(&site.volume(ADMIN).join("farm"), site.plane().folder());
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
    site.plane().kubectl(&format!("delete pods {NODES} --wait=false"));
    site.await_rollout();
    assert_eq!(owner(&site.public(), 0), "scrat");

    site.plane().kubectl("delete persistentvolumeclaim/data-farm-node-2 pod/farm-node-2 --wait=false");
    site.until("n2 is back", |site| site.kubelet().pods().get("farm-node-2").ok_or("no pod")?.probe("livenessProbe"));
    let _ = site.exec(ADMIN, "admin repair n2 --timeout 1m").expect(0);
    site.await_rollout();
    claim(&site.public(), "sid", 1);
    site.await_services("sid", 2);
}

fn shrink(site: &mut Site) {
    let _ = site.exec(ADMIN, "admin remove-node n4 --timeout 1m").expect(0);
    must(fs::remove_dir_all(site.plane().folder().join("farm/n4")));
    site.upgrade("farm");
    site.await_rollout();
    assert_eq!(site.pods("node").count(), 3);
}

/// All nodes return with empty volumes, and wait. The archive then becomes a new cluster.
fn restore(site: &mut Site) {
    site.plane().kubectl(&format!("delete persistentvolumeclaims,pods {NODES} --wait=false"));
    site.await_waiting();
    let _ = site.exec(ADMIN, "claim 30980,8190 --as diego --timeout 3s").expect(4);

    site.values_mut()["maintenance"] = true.into();
    site.upgrade("farm");
    let archive = site.until("the archiver's volume can be copied", |site| {
        let archiver = site.pods("archiver").find(|pod| pod.object()["spec"]["containers"][0]["args"].is_null());
        Ok(archiver.ok_or("it still runs")?.container().source_of("/data").join("archive"))
    });
    let words = format!("admin restore {} --data restored --keys farm {}", archive.display(), sites(3));
    let _ = site.plane().cli().words(&words).expect(0);

    site.plane().uninstall();
    site.plane().kubectl("delete persistentvolumeclaims --selector=app.kubernetes.io/instance=farm");
    site.until("all pods are gone", |site| check(site.kubelet().pods().is_empty(), "some are left"));
    site.upgrade("restored");
    site.until("the nodes' pods run", |site| check(site.pods("node").count() == 3, "too few do"));
    for nth in 1..=3 {
        site.copy_to(&format!("farm-node-{nth}"), &format!("restored/n{nth}/data/."));
    }

    site.values_mut()["maintenance"] = false.into();
    site.upgrade("restored");
    site.plane().kubectl(&format!("delete pods {NODES} --wait=false"));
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

    let values = json!({
        "image": "a:1", "imagePullSecrets": [{"name": "pull"}], "user": null, "listen": "[::]", "liveSecret": "logins",
        "networkPolicy": {"enabled": true, "adminFrom": [{"namespaceSelector": {}}]},
        "nodes": {"storageClass": "fast", "nodeSelector": {"pool": "farm"}, "tolerations": [{"operator": "Exists"}]},
        "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
        "ingress": {"host": "play.example.org", "className": "front", "tlsSecret": "tls", "byArea": true},
        "history": {"replicas": 2, "databaseSecret": "database", "webhooksSecret": "webhooks", "args": ["--keep-events", 7]},
        "archiver": {"target": "s3://backups/farm", "environmentSecret": "aws", "args": ["--interval", 10], "keep": "7d",
            "keySecret": "backup"},
        "monitoring": {"enabled": true, "labels": {"release": "prometheus"}},
        "load": {"enabled": true, "parts": 3, "startAt": "2030-01-31T18:00:00Z", "args": ["--players", 900]},
    });
    let installed = plane.helm("farm", &values).expect(0);
    assert!(!installed.stderr.contains("Warning") && !installed.stderr.contains("unknown field"), "{installed:#?}");

    assert_network_policies(&plane, "gateway", &[8090]);

    let ingress = plane.get("/apis/networking.k8s.io/v1/namespaces/games/ingresses/farm-public");
    assert_eq!(ingress["metadata"]["annotations"]["nginx.ingress.kubernetes.io/upstream-hash-by"], "$icefarm_area");
    // No controller runs here, so these lines must be those of the manual's recipe, which is tested with HAProxy itself.
    let annotation = |name: &str| text(&ingress["metadata"]["annotations"][format!("haproxy.org/{name}")]);
    let backend = format!("balance {}\n{}", annotation("load-balance"), annotation("backend-config-snippet"));
    let recipe = crate::gateway::load_balancers::recipe("haproxy");
    assert!(backend.lines().all(|line| recipe.lines().any(|tested| tested.trim() == line)), "{backend}");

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
    least["networkPolicy"] = json!({"enabled": true, "quicFrom": [{"ipBlock": {"cidr": "10.0.0.0/8"}}]});
    let _ = plane.helm("farm", &least).expect(0);
    assert_network_policies(&plane, "node", &[4400]);
    assert_eq!(
        plane.kubectl("get secrets --selector=app.kubernetes.io/name=icefarm --output=name"),
        "secret/farm-node\n"
    );
    assert_eq!(
        plane.get(&format!("{CORE}/services/farm-public"))["spec"]["selector"]["app.kubernetes.io/component"],
        "node"
    );
}

/// Only the players' port of the `public` component is open to all, and only the ports `opened` are open to some outsiders.
fn assert_network_policies(plane: &ControlPlane, public: &str, opened: &[u16]) {
    let policies = "/apis/networking.k8s.io/v1/namespaces/games/networkpolicies";
    let open = plane.get(&format!("{policies}/farm-public"))["spec"].take();
    assert_eq!(open["podSelector"]["matchLabels"]["app.kubernetes.io/component"], public);
    assert_eq!(open["ingress"], json!([{"ports": [{"port": 8080, "protocol": "TCP"}]}]));

    let private = plane.get(&format!("{policies}/farm-private"))["spec"].take();
    let (inside, outside) = list(&private["ingress"]).split_first().expect("a rule");
    assert_eq!(inside["from"], json!([{"podSelector": private["podSelector"]}]));
    assert!(outside.iter().all(|rule| !list(&rule["from"]).is_empty()), "{private}");
    assert_eq!(outside.iter().map(|rule| rule["ports"][0]["port"].clone()).collect::<Vec<_>>(), opened);
}

#[test]
#[ignore = "needs Kubernetes and Helm"]
fn every_kind_of_value_in_live_reaches_live_toml_unchanged() {
    let plane = ControlPlane::start();
    let _ = plane.cli().words(&format!("cluster init farm {}", sites(3))).expect(0);
    must(fs::write(plane.folder().join("apple.p8"), must(rcgen::KeyPair::generate()).serialize_pem()));
    let key = json!({"file": plane.folder().join("apple.p8"), "id": "KEY", "team": "TEAM"});
    let mut wanted = json!({
        "log": "warn", "replace_after_s": 0,
        "http": {"requests_per_s": 5_000_000, "trusted_proxies": ["10.0.0.0/8"], "allow_origins": [], "tell_nodes": false, "drain_s": 5},
        "game_server": {"url": "http://127.0.0.1/calls?a=1&b=2", "secret": format!("whsec_{}", BASE64_STANDARD.encode([7; 32]))},
        "accounts": {"providers": [
            {"name": "Herd \"ID\" \\ 🦣 %s", "issuer": "http://127.0.0.1/herd", "client_id": "1234", "scopes": ["email", "profile"]},
            {"name": "Apple", "issuer": "http://127.0.0.1/apple", "client_id": "farm", "client_key": key},
        ]},
    });
    let mut values = json!({"image": "a:1", "listen": "[::]", "live": wanted});
    values["live"]["accounts"]["providers"][0]["tenants"] = Value::Null;
    let _ = plane.helm("farm", &values).expect(0);

    let live = plane.get(&format!("{CORE}/configmaps/farm-config"))["data"]["live.toml"].take();
    wanted["http_admin"] = "[::]:8090".into();
    assert_eq!(must(toml::from_str::<Value>(text(&live))), wanted);

    // A gateway reads its keys after `live.toml`, so this error shows that it has accepted that file.
    must(fs::write(plane.folder().join("farm/g1/live.toml"), text(&live)));
    must(fs::remove_file(plane.folder().join("farm/g1/keys/ca.crt")));
    let _ = plane.cli().words("gateway --config farm/g1/gateway.toml").expect(6).mentions(&["ca.crt"]);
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
