//! A cluster in containers, with the files of `icefarm cluster helm-values` in read-only volumes. The test is the orchestrator.

use super::*;

pub const USER: u32 = 10_001;
const NODE: &str = "icefarm node --config=/etc/icefarm/own/node.toml --listen=0.0.0.0:4400 --listen-http=0.0.0.0:8080";
const GATEWAY: &str =
    "icefarm gateway --config=/etc/icefarm/own/gateway.toml --listen-http=0.0.0.0:8080 --watch-config";

struct Pod {
    process: Program,
    container: Container,
}

impl Pod {
    fn http(&self) -> String {
        format!("{}:8080", self.container.address())
    }
}

pub struct Pods {
    // Fields are dropped in order: the processes end before their files are removed.
    running: BTreeMap<String, Pod>,
    engine: Engine,
    /// What follows the usual arguments of a node.
    node_flags: &'static str,
    live: &'static str,
    mode: u32,
    values: Value,
    is_dns_frozen: bool,
}

impl Pods {
    /// Creates the files of nodes whose host names are `n1`, `n2`, ...; starts nothing.
    pub fn prepare(name: &str, nodes: u32) -> Self {
        let (engine, node_flags) = (Engine::start(name), "--await-founding --watch-config");
        let mut pods = Self {
            running: BTreeMap::new(),
            engine,
            node_flags,
            live: "",
            mode: 0o440,
            values: Value::Null,
            is_dns_frozen: false,
        };
        let sites: Vec<String> = (1..=nodes).map(|nth| format!("--node n{nth}:4400,8080")).collect();
        let _ = pods.cli().words(&format!("cluster init farm --shards 4 {}", sites.join(" "))).expect(0);
        pods.update_files();
        pods
    }

    /// A world of these nodes, in which `scrat` owns field 0.
    pub fn founded(name: &str, nodes: &[&str]) -> Self {
        let mut pods = Self::prepare(name, must(nodes.len().try_into()));
        pods.start_nodes(nodes);
        pods.found(nodes);
        pods.await_ready(nodes);
        claim(&pods.http("n1"), "scrat", 0);
        pods
    }

    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// For the nodes that start from now on.
    pub fn set_node_flags(&mut self, flags: &'static str) {
        self.node_flags = flags;
    }

    /// For the files that are written from now on.
    pub fn set_mode(&mut self, mode: u32) {
        self.mode = mode;
    }

    /// From now on, names keep their addresses when pods move.
    pub fn freeze_dns(&mut self) {
        self.is_dns_frozen = true;
    }

    /// Swaps `live.toml` in all pods.
    pub fn set_live(&mut self, live: &'static str) {
        self.live = live;
        self.update_files();
    }

    /// The command line outside the containers, beside the cluster's folder `farm`.
    pub fn cli(&self) -> Cli {
        Cli::new(&self.engine.folder().join("farm/client.toml"), self.engine.folder())
    }

    /// A container of root's that has the cluster's folder.
    pub fn operator(&mut self) -> Container {
        let mut container = self.engine.container(0);
        container.mount(&self.engine.folder().join("farm"), "/data", Access::Writable);
        container.set_variable("ICEFARM_CLUSTER", "/data/client.toml");
        container
    }

    /// Swaps the files of all running pods for those that the cluster's folder has now.
    pub fn update_files(&mut self) {
        self.values = self.cli().words("cluster helm-values farm").expect(0).json()["cluster"].take();
        for name in self.running.keys() {
            self.project(name);
        }
    }

    fn project(&self, name: &str) -> PathBuf {
        let own = match name {
            "gateway" => &self.values["gateway"],
            "history" | "archiver" => &self.values["services"],
            node => &self.values["nodes"][format!("{node}:4400")],
        };
        let mut files: Files = decode(own).into_iter().map(|(path, bytes)| (format!("own/{path}"), bytes)).collect();
        files.insert("own/live.toml".to_owned(), self.live.into());
        files.insert("world.toml".to_owned(), text(&self.values["world"]).into());

        let volume = self.engine.folder().join(format!("config-{name}"));
        project(&volume, &files, self.mode, USER);
        volume
    }

    /// A new container with the volumes of the pod `name`.
    pub fn container(&mut self, name: &str) -> Container {
        let mut container = self.engine.container(USER);
        container.mount(&self.project(name), "/etc/icefarm", Access::ReadOnly);
        container.mount(&self.engine.volume(name, USER), "/data", Access::Writable);
        container.set_variable("ICEFARM_CLUSTER", "/etc/icefarm/own/client.toml");
        container
    }

    /// Starts the pod `name` in `container`, with more arguments; returns at once.
    pub fn start_in(&mut self, name: &str, container: Container, more: &str) {
        let line = match name {
            "gateway" => GATEWAY.to_owned(),
            "history" => "icefarm history --data=/data".to_owned(),
            "archiver" => "icefarm admin backup create /data/archive --follow".to_owned(),
            _ => format!("{NODE} {}", self.node_flags),
        };
        let process = container.start(&line.split_whitespace().chain(more.split_whitespace()).collect::<Vec<_>>());
        self.running.insert(name.to_owned(), Pod { process, container });
        if !self.is_dns_frozen {
            self.engine
                .publish(&self.running.iter().map(|(name, pod)| (name.clone(), pod.container.address())).collect());
        }
    }

    /// Starts a pod at a new address; returns at once.
    pub fn start(&mut self, name: &str) {
        let container = self.container(name);
        self.start_in(name, container, "");
    }

    pub fn start_nodes(&mut self, names: &[&str]) {
        for name in names {
            self.start(name);
        }
    }

    pub fn kill(&mut self, names: &[&str]) {
        self.running.retain(|name, _| !names.contains(&name.as_str()));
    }

    /// Gives pods that are not running empty volumes.
    pub fn wipe(&self, names: &[&str]) {
        for name in names {
            must(fs::remove_dir_all(self.engine.volume(name, USER)));
        }
    }

    pub fn found(&self, names: &[&str]) {
        for name in names {
            let _ = self.exec(name, "cluster found /data --timeout 1m").expect(0);
        }
    }

    /// Runs `icefarm` in a running pod.
    pub fn exec(&self, name: &str, words: &str) -> Answer {
        self.running[name].container.icefarm(words)
    }

    pub fn process(&mut self, name: &str) -> &mut Program {
        &mut self.running.get_mut(name).expect("it was started").process
    }

    pub fn http(&self, name: &str) -> String {
        self.running[name].http()
    }

    pub fn log(&self, name: &str) -> String {
        self.running[name].process.stderr()
    }

    pub fn await_ready(&mut self, names: &[&str]) {
        self.await_readiness(names, "ready\n");
    }

    /// Waits until the answer of `/readyz` contains `wanted`.
    pub fn await_readiness(&mut self, names: &[&str], wanted: &str) {
        for name in names {
            let pod = self.running.get_mut(*name).expect("it was started");
            until(&format!("{name} says '{wanted}'"), LONG, || {
                must(pod.process.check_running());
                let (_, body) = http::get(&pod.http(), "/readyz")?;
                check(body.contains(wanted), format!("{body}\n{}", pod.process.stderr()))
            });
        }
    }
}
