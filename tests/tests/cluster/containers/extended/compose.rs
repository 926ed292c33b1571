//! The compose file, as `docker-compose config` understands it.

use super::*;
use cluster_tests::program::run_to_end;

/// The image's user, whose number `useradd --system` chooses.
const USER: u32 = 999;

struct Project {
    // Fields are dropped in order: the processes end before their files are removed.
    running: BTreeMap<String, (Program, Container)>,
    services: Value,
    engine: Engine,
}

impl Project {
    fn container(&mut self, name: &str) -> Container {
        let (service, mut container) = (&self.services[name], self.engine.container(USER));
        for mount in list(&service["volumes"]) {
            let volume = self.engine.volume(text(&mount["source"]), USER);
            let source = volume.join(mount["volume"]["subpath"].as_str().unwrap_or_default());
            let access = if mount["read_only"] == true { Access::ReadOnly } else { Access::Writable };
            container.mount(&source, text(&mount["target"]), access);
        }
        for (name, value) in service["environment"].as_object().into_iter().flatten() {
            container.set_variable(name, text(value));
        }
        container
    }

    /// The service's command line, with `arguments` in place of its `command` if there are any.
    fn command(&self, name: &str, arguments: &str) -> Vec<String> {
        let service = &self.services[name];
        let mut line = if service["entrypoint"].is_null() { entrypoint() } else { unescape(&service["entrypoint"]) };
        if arguments.is_empty() {
            line.extend(unescape(&service["command"]));
        }
        line.extend(arguments.split_whitespace().map(str::to_owned));
        line
    }

    /// `docker compose run`.
    fn run(&mut self, name: &str, arguments: &str) -> Answer {
        self.container(name).run(&self.command(name, arguments))
    }

    /// `docker compose up`, after `down`.
    fn up(&mut self) {
        self.running.clear();
        let services = self.services.as_object().into_iter().flatten();
        let names: Vec<_> = services.filter(|(_, it)| it["profiles"].is_null()).map(|(name, _)| name.clone()).collect();
        for name in names {
            let container = self.container(&name);
            self.running.insert(name.clone(), (container.start(&self.command(&name, "")), container));
        }
        self.engine.publish(&self.running.iter().map(|(name, (_, it))| (name.clone(), it.address())).collect());
    }

    /// Restarts the services that have ended, as their policy demands.
    fn restart_ended(&mut self) {
        for name in ["history", "archiver"] {
            assert_eq!(self.services[name]["restart"], "unless-stopped");
            let command = self.command(name, "");
            let (process, container) = self.running.get_mut(name).expect("it is a service");
            if process.check_running().is_err() {
                *process = container.start(&command);
            }
        }
    }

    fn health(&self, name: &str) -> Result<String, String> {
        let (process, container) = &self.running[name];
        let checked = succeeded(container.run(&unescape(&self.services[name]["healthcheck"]["test"])[1..]));
        checked.map_err(|why| format!("{why}\n{}", process.stderr()))
    }

    fn await_health(&self) {
        for name in ["n1", "n2", "n3", "gateway"] {
            until(&format!("{name} is healthy"), LONG, || self.health(name));
        }
    }

    /// The feed has only what happens after the history service's first round.
    fn await_history(&mut self) {
        until("the history service answers", LONG, || {
            self.restart_ended();
            succeeded(self.run("cli", "events --timeout 2s"))
        });
    }

    /// Where the published port leads.
    fn public(&self) -> String {
        format!("{}:{}", self.running["gateway"].1.address(), self.services["gateway"]["ports"][0]["target"])
    }
}

/// `config` prints a file that could be read again, so it doubles each dollar sign.
fn unescape(line: &Value) -> Vec<String> {
    words(line).iter().map(|word| word.replace("$$", "$")).collect()
}

#[test]
#[ignore = "needs root and docker-compose"]
fn three_commands_lead_to_a_world_that_outlives_its_containers() {
    let engine = Engine::start("compose");
    let mut compose = tool("docker-compose", engine.folder());
    compose.env("ICEFARM_KEY_FILE", "/etc/icefarm/backup.key");
    compose.arg("--file").arg(packaged("compose.yaml")).args(["--profile=tools", "config", "--format=json"]);
    let services = must(serde_json::from_str::<Value>(&run_to_end("docker-compose", &mut compose)))["services"].take();
    let build = &services["setup"]["build"];
    assert!(Path::new(text(&build["context"])).join(text(&build["dockerfile"])).exists(), "{build}");
    let mut project = Project { running: BTreeMap::new(), services, engine };

    let _ = project.run("setup", "--shards 8").expect(0);
    let _ = project.run("setup", "").expect(6).mentions(&["holds a cluster already"]);
    project.up();
    project.running["n1"].0.wait_stderr(WAITING);
    assert!(project.health("n1").is_err());
    let _ = project.run("found", "").expect(0);
    project.await_health();
    project.await_history();
    claim(&project.public(), "scrat", 0);
    for (name, (_, container)) in &project.running {
        let found = container.run(&["find", "/etc/icefarm/", "-name", "*.key", "-printf", "%f\n"]).stdout;
        let expected = if name.starts_with('n') { 2 } else { 1 };
        assert!(found.lines().count() == expected && !found.contains("ca.key"), "{name} has {found}");
    }

    project.up();
    project.await_health();
    assert_eq!(owner(&project.public(), 0), "scrat");
    claim(&project.public(), "sid", 1);
    until("the feed and the archive have the claim", LONG, || {
        project.restart_ended();
        let events = succeeded(project.run("cli", "events --timeout 2s"))?;
        check(events.contains("\"sid\""), events)?;
        let verified = succeeded(project.run("archiver", "admin backup verify /data/archive --json"))?;
        check_archive(&verified, 2)
    });
    assert_encrypted(&project.running["archiver"].1);
}
