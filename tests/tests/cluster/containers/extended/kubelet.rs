//! Does for the pods of a control plane what the kubelet and the cluster's DNS would: it mounts their volumes, runs their commands, probes
//! them, reports their state, and resolves their names.

use super::control_plane::{CORE, ControlPlane};
use super::*;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The pause before a process that has ended is started again.
const BACK_OFF: Duration = Duration::from_secs(2);

pub struct Pod {
    /// What the API server last said of it.
    object: Value,
    container: Container,
    process: Program,
    /// What the API server was last told.
    is_ready: Option<bool>,
    /// What its processes wrote before they ended by themselves.
    crashes: Vec<String>,
    command: Vec<String>,
    started: Instant,
    /// When SIGKILL follows SIGTERM.
    deadline: Option<Instant>,
}

impl Pod {
    pub fn object(&self) -> &Value {
        &self.object
    }

    pub fn container(&self) -> &Container {
        &self.container
    }

    pub fn is_ready(&self) -> bool {
        self.is_ready == Some(true)
    }

    pub fn crashes(&self) -> &[String] {
        &self.crashes
    }

    pub fn log(&self) -> String {
        self.process.stderr()
    }

    fn spec(&self) -> &Value {
        &self.object["spec"]["containers"][0]
    }

    pub fn component(&self) -> &str {
        text(&self.spec()["name"])
    }

    /// The address of the port with this name.
    pub fn address(&self, port: &Value) -> String {
        let named = list(&self.spec()["ports"]).iter().find(|known| known["name"] == *port).expect("a named port");
        format!("{}:{}", self.container.address(), named["containerPort"])
    }

    /// The body of the answer to a probe, which is an error unless the probe succeeds. A probe that the pod lacks does.
    pub fn probe(&self, kind: &str) -> Result<String, String> {
        let Some(request) = self.spec()[kind].get("httpGet") else { return Ok(String::new()) };
        match http::get(&self.address(&request["port"]), text(&request["path"]))? {
            (200, body) => Ok(body),
            (_, body) => Err(body),
        }
    }

    pub fn is_selected_by(&self, selector: &Value) -> bool {
        let labels = &self.object["metadata"]["labels"];
        selector.as_object().is_some_and(|wanted| wanted.iter().all(|(key, value)| labels[key] == *value))
    }

    /// Stops the process step by step. Returns whether it has ended.
    fn terminate(&mut self) -> bool {
        let grace = self.object["spec"]["terminationGracePeriodSeconds"].as_u64().expect("a grace period");
        let deadline = *self.deadline.get_or_insert_with(|| {
            self.process.signal(Signal::TERM);
            Instant::now() + Duration::from_secs(grace)
        });
        let has_ended = self.process.check_running().is_err();
        assert!(has_ended || Instant::now() < deadline, "its grace period is too short: {}", self.process.stderr());
        has_ended
    }

    /// Restarts the process if it has ended. Returns whether the pod is ready.
    fn keep_running(&mut self) -> bool {
        let Err(ended) = self.process.check_running() else { return self.probe("readinessProbe").is_ok() };
        if self.started.elapsed() >= BACK_OFF {
            self.crashes.push(ended.to_string());
            (self.process, self.started) = (self.container.start(&self.command), Instant::now());
        }
        false
    }
}

pub struct Kubelet {
    // Fields are dropped in order: the processes end before their files are removed.
    pods: BTreeMap<String, Pod>,
    /// The files of each projected volume.
    projected: BTreeMap<PathBuf, Files>,
    /// The pod that is not started.
    pending: Option<&'static str>,
    engine: Engine,
}

impl Kubelet {
    pub fn new(engine: Engine) -> Self {
        Self { pods: BTreeMap::new(), projected: BTreeMap::new(), pending: None, engine }
    }

    pub fn pods(&self) -> &BTreeMap<String, Pod> {
        &self.pods
    }

    /// New pods of this name stay pending, as if their volume could not be attached.
    pub fn set_pending(&mut self, pod: Option<&'static str>) {
        self.pending = pod;
    }

    /// Runs the pod of a Job, which `sync` leaves alone. It must succeed. Returns its output.
    pub fn run_job(&mut self, plane: &ControlPlane, object: &Value) -> String {
        let mut pod = self.start(plane, object).expect("its claims exist");
        assert!(pod.process.wait_ended(LONG).success(), "{}", pod.log());
        pod.process.stdout()
    }

    /// Brings the processes one step closer to the pods. Returns whether every pod runs, and none is being deleted.
    pub fn sync(&mut self, plane: &ControlPlane) -> bool {
        let objects = plane.get(&format!("{CORE}/pods"))["items"].take();
        let uids: BTreeSet<&str> = list(&objects).iter().map(|object| text(&object["metadata"]["uid"])).collect();
        self.pods.retain(|_, pod| uids.contains(text(&pod.object["metadata"]["uid"])));

        let mut is_settled = true;
        for object in list(&objects) {
            is_settled &= object["spec"]["nodeName"].is_string() && self.sync_pod(plane, object);
        }
        self.publish_names(plane);
        is_settled
    }

    fn sync_pod(&mut self, plane: &ControlPlane, object: &Value) -> bool {
        let name = text(&object["metadata"]["name"]);
        if object["metadata"]["deletionTimestamp"].is_string() {
            if self.pods.get_mut(name).is_none_or(Pod::terminate) {
                let options = json!({"gracePeriodSeconds": 0, "preconditions": {"uid": object["metadata"]["uid"]}});
                plane.request(&format!("DELETE {CORE}/pods/{name}"), &options);
            }
            return false;
        }

        if !self.pods.contains_key(name) {
            if self.pending == Some(name) || object["spec"]["restartPolicy"] == "Never" {
                return true;
            }
            let Some(pod) = self.start(plane, object) else { return false };
            self.pods.insert(name.to_owned(), pod);
        }
        let pod = self.pods.get_mut(name).expect("it was started");
        pod.object = object.clone();

        let is_ready = pod.keep_running();
        if pod.is_ready.replace(is_ready) != Some(is_ready) {
            let now = humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string();
            let ready =
                json!({"type": "Ready", "status": if is_ready { "True" } else { "False" }, "lastTransitionTime": now});
            let status = json!({"status": {"phase": "Running", "conditions": [ready]}});
            plane.request(&format!("PATCH {CORE}/pods/{name}/status"), &status);
        }
        true
    }

    /// Returns `None` while a claim is missing.
    fn start(&mut self, plane: &ControlPlane, object: &Value) -> Option<Pod> {
        let (spec, user) = (&object["spec"]["containers"][0], user_of(object));
        let mut container = self.engine.container(user);
        for mount in list(&spec["volumeMounts"]) {
            let volume = volume_of(object, mount);
            let own = format!("{}-{}", text(&object["metadata"]["uid"]), text(&volume["name"]));
            let source = if let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() {
                let claim = plane.get(&format!("{CORE}/persistentvolumeclaims/{claim}"));
                self.engine.volume(claim["metadata"]["uid"].as_str()?, user)
            } else {
                self.engine.volume(&own, user)
            };
            let access = if mount["readOnly"] == true { Access::ReadOnly } else { Access::Writable };
            container.mount(&source, text(&mount["mountPath"]), access);
        }
        update_volumes(plane, object, &container, &mut self.projected);

        let mut command = if spec["command"].is_null() { entrypoint() } else { words(&spec["command"]) };
        command.extend(words(&spec["args"]));
        for variable in list(&spec["env"]) {
            let name = text(&variable["name"]);
            let value = variable_value(plane, object, variable);
            for word in &mut command {
                *word = word.replace(&format!("$({name})"), &value);
            }
            container.set_variable(name, &value);
        }

        let (object, process, started) = (object.clone(), container.start(&command), Instant::now());
        Some(Pod { object, container, process, is_ready: None, crashes: Vec::new(), command, started, deadline: None })
    }

    /// Swaps the files of Secrets and `ConfigMap`s that have changed.
    pub fn update_volumes(&mut self, plane: &ControlPlane) {
        for pod in self.pods.values() {
            update_volumes(plane, &pod.object, &pod.container, &mut self.projected);
        }
    }

    /// A pod has a name if a headless Service of its subdomain selects it, and it is ready or the Service does not care.
    fn publish_names(&self, plane: &ControlPlane) {
        let mut names = BTreeMap::new();
        for service in list(&plane.get(&format!("{CORE}/services"))["items"]) {
            let (spec, domain) = (&service["spec"], text(&service["metadata"]["name"]));
            for pod in self.pods.values().filter(|pod| pod.object["spec"]["subdomain"] == domain) {
                let is_published = pod.is_ready() || spec["publishNotReadyAddresses"] == true;
                if is_published && spec["clusterIP"] == "None" && pod.is_selected_by(&spec["selector"]) {
                    names
                        .insert(format!("{}.{domain}", text(&pod.object["spec"]["hostname"])), pod.container.address());
                }
            }
        }
        self.engine.publish(&names);
    }
}

pub fn user_of(pod: &Value) -> u32 {
    let context = &pod["spec"]["securityContext"];
    assert!(context["fsGroup"] == context["runAsUser"] && context["runAsGroup"] == context["runAsUser"], "{context}");
    must(serde_json::from_value(context["runAsUser"].clone()))
}

fn volume_of<'a>(pod: &'a Value, mount: &Value) -> &'a Value {
    list(&pod["spec"]["volumes"]).iter().find(|volume| volume["name"] == mount["name"]).expect("a volume")
}

fn variable_value(plane: &ControlPlane, pod: &Value, variable: &Value) -> String {
    if let Some(reference) = variable["valueFrom"].get("secretKeyRef") {
        let mut secret = decode(&plane.get(&format!("{CORE}/secrets/{}", text(&reference["name"])))["data"]);
        let value = secret.remove(text(&reference["key"])).unwrap_or_else(|| panic!("{reference} is missing"));
        return must(String::from_utf8(value));
    }

    let value = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
        None => text(&variable["value"]),
        Some("metadata.name") => text(&pod["metadata"]["name"]),
        Some("spec.nodeName") => text(&pod["spec"]["nodeName"]),
        Some(path) => {
            let label = path.strip_prefix("metadata.labels['").and_then(|rest| rest.strip_suffix("']"));
            pod["metadata"]["labels"][label.expect("a label")].as_str().unwrap_or_default()
        }
    };
    value.to_owned()
}

fn update_volumes(plane: &ControlPlane, pod: &Value, container: &Container, known: &mut BTreeMap<PathBuf, Files>) {
    for mount in list(&pod["spec"]["containers"][0]["volumeMounts"]) {
        let volume = volume_of(pod, mount);
        let Some(settings) = volume.get("projected").or(volume.get("secret")) else { continue };
        let sources = settings.get("sources").map_or(std::slice::from_ref(volume), list);
        let files: Files = sources.iter().flat_map(|source| source_files(plane, source, container)).collect();

        // With an fsGroup, the kubelet lets owner and group read whatever the mode says.
        let mode = must(serde_json::from_value::<u32>(settings["defaultMode"].clone())) | 0o440;
        let folder = container.source_of(text(&mount["mountPath"]));
        if known.get(folder) != Some(&files) {
            project(folder, &files, mode, user_of(pod));
            known.insert(folder.to_owned(), files);
        }
    }
}

/// The files that one Secret or `ConfigMap` adds to a volume.
fn source_files(plane: &ControlPlane, source: &Value, container: &Container) -> Files {
    let (reference, data) = if let Some(secret) = source.get("secret") {
        let name = text(secret.get("secretName").unwrap_or(&secret["name"]));
        (secret, decode(&plane.get(&format!("{CORE}/secrets/{name}"))["data"]))
    } else {
        let map = plane.get(&format!("{CORE}/configmaps/{}", text(&source["configMap"]["name"])));
        let entries = map["data"].as_object().into_iter().flatten();
        (
            &source["configMap"],
            entries.map(|(key, file)| (key.clone(), container.localize(text(file)).into())).collect(),
        )
    };

    let Some(items) = reference.get("items") else { return data };
    let file = |item: &Value| {
        let content = data.get(text(&item["key"]));
        assert!(content.is_some() || reference["optional"] == true, "{item} is missing");
        Some((text(&item["path"]).to_owned(), content?.clone()))
    };
    list(items).iter().filter_map(file).collect()
}
