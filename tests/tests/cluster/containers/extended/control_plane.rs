//! A Kubernetes control plane on loopback ports, with three zones of two machines. Its namespace enforces the `restricted` Pod Security
//! Standard.

use super::*;
use cluster_tests::TempDir;
use cluster_tests::cli::run;
use cluster_tests::program::run_to_end;
use harness::Ports;
use std::net::{SocketAddr, TcpStream};

/// The core API of the namespace.
pub const CORE: &str = "/api/v1/namespaces/games";
const TOKEN: &str = "woolly-mammoth";

pub struct ControlPlane {
    // Fields are dropped in order: the processes end before their files are removed.
    processes: Vec<Program>,
    /// `kubectl proxy`, which takes plain HTTP.
    proxy: SocketAddr,
    chart: PathBuf,
    folder: TempDir,
    _ports: Ports,
}

impl ControlPlane {
    /// Starts etcd and the API server.
    pub fn start() -> Self {
        let (ports, folder) = (must(Ports::lease()), must(TempDir::new("control-plane")));
        let [etcd, peers, api, proxy] = [(); 4].map(|()| must(ports.spare()));
        let mut plane = Self { processes: Vec::new(), proxy, chart: packaged("chart"), folder, _ports: ports };
        run_to_end("openssl", plane.tool("openssl").args(["genrsa", "-out", "accounts.key", "2048"]));
        must(plane.folder.write("tokens.csv", format!("{TOKEN},admin,admin,system:masters\n")));
        plane.write(
            "kubeconfig",
            &json!({
                "apiVersion": "v1", "kind": "Config", "current-context": "test",
                "clusters": [{"name": "test", "cluster": {"server": format!("https://{api}"), "certificate-authority": "apiserver.crt"}}],
                "users": [{"name": "test", "user": {"token": TOKEN}}],
                "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "games"}}],
            }),
        );

        plane.spawn(&format!(
            "etcd --data-dir=etcd --listen-client-urls=http://{etcd} --advertise-client-urls=http://{etcd} \
             --listen-peer-urls=http://{peers} --initial-advertise-peer-urls=http://{peers} --initial-cluster=default=http://{peers}"
        ));
        // No controller would lift the taints of new machines, the protection of claims, or the lack of a service account.
        plane.spawn(&format!(
            "kube-apiserver --etcd-servers=http://{etcd} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port={} \
             --cert-dir=. --token-auth-file=tokens.csv --endpoint-reconciler-type=none --service-cluster-ip-range=10.0.0.0/24 \
             --service-account-issuer=test --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
             --disable-admission-plugins=TaintNodesByCondition,StorageObjectInUseProtection,ServiceAccount \
             --feature-gates=PodTopologyLabelsAdmission=true",
            api.port()
        ));
        until("the API server listens", 3 * LONG, || {
            plane.processes.iter_mut().for_each(|process| must(process.check_running()));
            TcpStream::connect(api).map(drop).map_err(|error| error.to_string())
        });
        plane.spawn(&format!("kubectl proxy --port={}", proxy.port()));
        until("the API server is ready", 3 * LONG, || {
            let (status, body) = plane.try_request("GET /readyz", &Value::Null)?;
            check(status == 200, body)
        });

        let labels = json!({"pod-security.kubernetes.io/enforce": "restricted", "pod-security.kubernetes.io/warn": "restricted"});
        plane.create("/api/v1/namespaces", &json!({"metadata": {"name": "games", "labels": labels}}));
        plane.define_monitoring();
        plane
    }

    /// Adds the machines, and starts what creates pods and places them.
    pub fn start_controllers(&mut self) {
        for (nth, zone) in ["a", "a", "b", "b", "c", "c"].into_iter().enumerate() {
            let (name, room) = (format!("machine-{nth}"), json!({"cpu": "8", "memory": "32Gi", "pods": "100"}));
            let labels = json!({"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone});
            let status = json!({"capacity": room, "allocatable": room});
            self.create("/api/v1/nodes", &json!({"metadata": {"name": name, "labels": labels}, "status": status}));
        }

        // Nothing provisions volumes, so the scheduler must not wait for them.
        self.write(
            "scheduler.json",
            &json!({
                "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
                "clientConnection": {"kubeconfig": "kubeconfig"}, "leaderElection": {"leaderElect": false},
                "profiles": [{"plugins": {"multiPoint": {"disabled": [{"name": "VolumeBinding"}, {"name": "VolumeZone"}]}}}],
            }),
        );
        self.spawn("kube-scheduler --config=scheduler.json --secure-port=0");
        self.spawn(
            "kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false \
             --controllers=statefulset,deployment,replicaset,job,disruption,garbagecollector",
        );
    }

    /// Stand-ins for the Prometheus Operator's definitions, which accept any fields.
    fn define_monitoring(&self) {
        for kind in ["PodMonitor", "PrometheusRule"] {
            let plural = format!("{}s", kind.to_lowercase());
            let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
            let spec = json!({
                "group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
            });
            let definition = json!({"metadata": {"name": format!("{plural}.monitoring.coreos.com")}, "spec": spec});
            self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", &definition);
        }
        self.kubectl("wait --for=condition=Established customresourcedefinitions --all");
    }

    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The command line, beside the cluster's folder `farm`.
    pub fn cli(&self) -> Cli {
        Cli::new(&self.folder().join("farm/client.toml"), self.folder())
    }

    /// For the installations and upgrades from now on.
    pub fn set_chart(&mut self, chart: PathBuf) {
        self.chart = chart;
    }

    /// Installs or upgrades the release `farm` from the cluster's folder `dir`, with more values.
    pub fn helm(&self, dir: &str, values: &Value) -> Answer {
        self.write("values.json", values);
        self.write("cluster.json", &self.cli().words(&format!("cluster helm-values {dir}")).expect(0).json());
        let mut helm = self.tool("helm");
        helm.args(["upgrade", "--install", "farm"]).arg(&self.chart);
        run(helm.args(["--values=values.json", "--values=cluster.json"]))
    }

    pub fn uninstall(&self) {
        run_to_end("helm uninstall", self.tool("helm").args(["uninstall", "farm"]));
    }

    pub fn kubectl(&self, words: &str) -> String {
        run_to_end(&format!("kubectl {words}"), self.tool("kubectl").args(words.split_whitespace()))
    }

    /// The object at `path`, or else the server's complaint.
    pub fn get(&self, path: &str) -> Value {
        must(serde_json::from_str(&self.request(&format!("GET {path}"), &Value::Null).1))
    }

    pub fn create(&self, path: &str, object: &Value) {
        let (status, body) = self.request(&format!("POST {path}"), object);
        assert_eq!(status, 201, "{body}");
    }

    /// Returns the status and the body.
    pub fn request(&self, line: &str, body: &Value) -> (u16, String) {
        must(self.try_request(line, body))
    }

    fn try_request(&self, line: &str, body: &Value) -> Result<(u16, String), String> {
        let body = (!body.is_null()).then(|| body.to_string());
        let kind = if line.starts_with("PATCH") { "application/merge-patch+json" } else { "application/json" };
        let headers = [("Host", "localhost"), ("Content-Type", kind)];
        cluster_tests::http::ask(&self.proxy.to_string(), line, &headers, body.as_deref())
            .map(|reply| (reply.status, reply.body))
    }

    fn tool(&self, name: &str) -> Command {
        tool(name, self.folder())
    }

    fn spawn(&mut self, line: &str) {
        let (name, arguments) = line.split_once(' ').expect("arguments");
        self.processes.push(Program::start(name, self.tool(name).args(arguments.split_whitespace())));
    }

    fn write(&self, name: &str, value: &Value) {
        must(self.folder.write(name, value.to_string()));
    }
}
