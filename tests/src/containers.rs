//! Ordinary processes that see what they would see in a container: a root that they cannot write, their mounts, a user without a name, and
//! an address of their own that a name resolves to. The addresses are loopback addresses, and the programs are this machine's.

use crate::admission::Admission;
use crate::{Answer, Program, TempDir, cli, must, program};
use harness::Ports;
use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::net::Ipv4Addr;
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Mounts the triples of options, source and target before `--`, and executes the words after it.
const ENTER: &str = r#"while [ "$1" != -- ]; do mount -n -o "$1" "$2" "$3"; shift 3; done; shift; exec "$@""#;
/// The folders that a container shares with this machine.
const SHARED: [&str; 7] = ["/usr", "/bin", "/lib", "/lib64", "/dev", "/proc", "/sys"];

/// Creates containers and volumes, and resolves names.
#[derive(Debug)]
pub struct Engine {
    folder: TempDir,
    /// The address of the latest container.
    last_address: [u8; 4],
    // No concurrent test has the same ports, so their number makes the addresses unique.
    _ports: Ports,
    _admission: Admission,
}

impl Engine {
    /// Needs root.
    pub fn start(name: &str) -> Self {
        program::run_to_end("`unshare`, which needs root,", Command::new("unshare").args(["--mount", "true"]));

        let (admission, ports, folder) = (Admission::shared(), must(Ports::lease()), must(TempDir::new(name)));
        let [high, low] = must(ports.spare()).port().to_be_bytes();
        let engine = Self { folder, last_address: [127, high, low, 0], _ports: ports, _admission: admission };
        create_folder(&engine.folder().join("names"), 0o755);
        engine.publish(&BTreeMap::new());
        engine
    }

    /// A directory for the test's own files.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// From now on, these names resolve in all containers, and no others.
    pub fn publish(&self, names: &BTreeMap<String, Ipv4Addr>) {
        let lines: Vec<String> = names.iter().map(|(name, address)| format!("{address} {name}\n")).collect();
        let next = self.folder().join("names/next");
        write(&next, lines.concat().as_bytes(), 0o644);
        must(fs::rename(&next, next.with_file_name("hosts")));
    }

    /// The volume of this name. A new one is a fresh file system, which belongs to root and may be written by `group`.
    pub fn volume(&self, name: &str, group: u32) -> PathBuf {
        let path = self.folder().join("volumes").join(name);
        if !path.exists() {
            create_folder(&path.join("lost+found"), 0o700);
            must(chown(&path, None, Some(group)));
            create_folder(&path, 0o2775);
        }
        path
    }

    /// A container with a new address, whose processes have `user` as their user and group.
    pub fn container(&mut self, user: u32) -> Container {
        self.last_address[3] = self.last_address[3].checked_add(1).expect("at most 255 containers");
        let address = Ipv4Addr::from(self.last_address);
        let root = self.folder().join(format!("container-{address}"));
        for folder in ["", "etc", "opt", "data"] {
            create_folder(&root.join(folder), 0o755);
        }

        // Without a name server, no look-up leaves this machine.
        write(&root.join("etc/nsswitch.conf"), b"hosts: files\n", 0o644);
        must(symlink("/names/hosts", root.join("etc/hosts")));

        let environment = [("PATH", "/opt:/usr/sbin:/usr/bin:/bin".to_owned()), ("HOSTNAME", address.to_string())];
        let environment = environment.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let mut container = Container { address, environment, user, root, mounts: BTreeMap::new() };
        for shared in SHARED.into_iter().filter(|shared| Path::new(shared).exists()) {
            container.add_mount(Path::new(shared), shared, "rbind");
        }
        container.mount(&self.folder().join("names"), "/names", Access::ReadOnly);
        container.mount(&program::icefarm(), "/opt/icefarm", Access::ReadOnly);
        container
    }
}

/// Whether a mount can be written.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// Not even by root.
    ReadOnly,
    /// As far as the files' modes allow.
    Writable,
}

/// The surroundings of processes. They start in `/data`, as in the image.
#[derive(Debug)]
pub struct Container {
    address: Ipv4Addr,
    environment: BTreeMap<String, String>,
    user: u32,
    root: PathBuf,
    /// Options and source, by target.
    mounts: BTreeMap<PathBuf, (&'static str, PathBuf)>,
}

impl Container {
    /// Its address.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// Sets a variable for the processes that start from now on.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.environment.insert(name.to_owned(), value.to_owned());
    }

    /// Shows `source` at `target` to the processes that start from now on.
    pub fn mount(&mut self, source: &Path, target: &str, access: Access) {
        let options = match access {
            Access::ReadOnly => "bind,ro",
            Access::Writable => "bind",
        };
        self.add_mount(source, target, options);
    }

    fn add_mount(&mut self, source: &Path, target: &str, options: &'static str) {
        assert!(source.exists(), "{} cannot be mounted: it does not exist", source.display());
        let point = self.root.join(target.trim_start_matches('/'));
        if source.is_dir() {
            create_folder(&point, 0o755);
        } else {
            write(&point, b"", 0o644);
        }
        self.mounts.insert(point, (options, source.to_owned()));
    }

    /// What is mounted at `target`.
    pub fn source_of(&self, target: &str) -> &Path {
        &self.mounts[&self.root.join(target.trim_start_matches('/'))].1
    }

    /// `text` with the container's address in place of the wildcard: all containers share this machine's network.
    pub fn localize(&self, text: &str) -> String {
        text.replace("0.0.0.0:", &format!("{}:", self.address))
    }

    /// Starts a process; returns at once.
    pub fn start<S: AsRef<str>>(&self, words: &[S]) -> Program {
        Program::start(&format!("the container at {}", self.address), &mut self.command(words))
    }

    /// Runs a process to its end.
    pub fn run<S: AsRef<str>>(&self, words: &[S]) -> Answer {
        let answer = cli::run(&mut self.command(words));
        Answer { words: words.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(" "), ..answer }
    }

    /// Runs `icefarm` with `words`, split at blanks.
    pub fn icefarm(&self, words: &str) -> Answer {
        self.run(&["icefarm"].into_iter().chain(words.split_whitespace()).collect::<Vec<_>>())
    }

    fn command<S: AsRef<str>>(&self, words: &[S]) -> Command {
        // The mounts are private to the process, so they end with it.
        let mut command = Command::new("unshare");
        command.args(["--mount", "--propagation=private", "sh", "-ec", ENTER, "sh"]);
        for (point, (options, source)) in &self.mounts {
            command.arg(options).args([source, point]);
        }

        command.args(["--", "chroot", &format!("--userspec=+{0}:+{0}", self.user), "--groups="]).arg(&self.root);
        command.args(["/usr/bin/env", "--ignore-environment", "--chdir=/data"]);
        command.args(self.environment.iter().map(|(name, value)| format!("{name}={value}")));
        command.args(words.iter().map(|word| self.localize(word.as_ref())));
        command
    }
}

/// Fills `volume` with `files` as the kubelet does for a Secret: they belong to root and `group`, and each entry is a link through
/// `..data`, which one rename points to the new files.
pub fn project(volume: &Path, files: &BTreeMap<String, Vec<u8>>, mode: u32, group: u32) {
    let previous = fs::read_link(volume.join("..data")).ok();
    let number = previous.as_ref().and_then(|name| name.to_str()?.strip_prefix("..")?.parse().ok()).unwrap_or(0_u32);
    let name = format!("..{}", number + 1);
    create_folder(volume, 0o755);
    create_folder(&volume.join(&name), 0o755);
    for (path, content) in files {
        let path = volume.join(&name).join(path);
        for folder in path.ancestors().skip(1).take_while(|folder| *folder != volume) {
            create_folder(folder, 0o755);
        }
        write(&path, content, mode);
        must(chown(&path, None, Some(group)));
    }

    must(symlink(&name, volume.join("..data_tmp")));
    must(fs::rename(volume.join("..data_tmp"), volume.join("..data")));
    for top in files.keys().filter_map(|path| path.split('/').next()).filter(|top| !volume.join(top).is_symlink()) {
        must(symlink(Path::new("..data").join(top), volume.join(top)));
    }

    for entry in must(fs::read_dir(volume)).flatten().filter(|entry| !entry.path().exists()) {
        must(fs::remove_file(entry.path()));
    }
    if let Some(previous) = previous {
        must(fs::remove_dir_all(volume.join(previous)));
    }
}

fn create_folder(path: &Path, mode: u32) {
    must(fs::create_dir_all(path).and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode))));
}

fn write(path: &Path, content: &[u8], mode: u32) {
    must(fs::write(path, content).and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode))));
}
