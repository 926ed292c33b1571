//! Installs the system packages and toolchain components that a command needs. The network is used only if something is missing.

use crate::{Failure, workspace::succeed};
use std::{
    env,
    path::Path,
    process::{Command, Stdio},
};

/// A program that the build calls, and the Debian packages that contain it.
struct Needed {
    program: &'static str,
    why: &'static str,
    packages: &'static [&'static str],
}

const NEEDED: [Needed; 2] = [
    Needed {
        program: "cc",
        why: "it links every program, and compiles the cryptography in `ring`",
        packages: &["gcc", "libc6-dev"],
    },
    Needed { program: "make", why: "it builds the memory allocator `jemalloc`", packages: &["make"] },
];

/// The programs that build the web page.
const FOR_THE_PAGE: [Needed; 2] = [
    Needed { program: "node", why: "it builds and checks the web page", packages: &["nodejs"] },
    Needed { program: "npm", why: "it brings what the web page is built with", packages: &["npm"] },
];
/// The lowest version of Node.js that the page's build tool supports.
const NODE: (u32, u32) = (20, 19);

/// The browser that the web page is tested in.
const FOR_BROWSING: [Needed; 1] = [Needed {
    program: "chromium-headless-shell",
    why: "the web page is tested in it",
    packages: &["chromium-headless-shell"],
}];

/// The other two browser engines, and the screen that `WebKit` needs.
const FOR_ENGINES: [Needed; 3] = [
    Needed { program: "firefox-esr", why: "the web page is tested in it", packages: &["firefox-esr"] },
    Needed { program: "WebKitWebDriver", why: "the web page is tested in WebKit", packages: &["webkit2gtk-driver"] },
    Needed { program: "xvfb-run", why: "WebKit needs a screen", packages: &["xvfb", "xauth"] },
];

/// The programs for testing the gateway behind a proxy.
const FOR_PROXYING: [Needed; 3] = [
    Needed { program: "/usr/sbin/nginx", why: "the gateway is tested behind it", packages: &["nginx-light"] },
    Needed { program: "/usr/sbin/haproxy", why: "the gateway is tested behind it", packages: &["haproxy"] },
    Needed { program: "openssl", why: "it makes the certificate that nginx shows", packages: &["openssl"] },
];

/// The language of the tool that tests the API.
const FOR_API_TESTS: [Needed; 1] =
    [Needed { program: "python3", why: "the API is checked with a tool written in it", packages: PYTHON }];
/// The packages with Python and its virtual environments.
const PYTHON: &[&str] = &["python3", "python3-venv"];

/// The runtime from which Unity's descends. Only `mono-devel` has the facade that loads a library for .NET Standard.
const FOR_MONO: [Needed; 1] = [Needed {
    program: "/usr/lib/mono/4.5/Facades/netstandard.dll",
    why: "the C# SDK is tested under Mono",
    packages: &["mono-devel"],
}];

/// Programs that only root can use.
const FOR_ROOT: [Needed; 2] = [
    Needed { program: "ip", why: "tests make networks of their own with it", packages: &["iproute2"] },
    Needed { program: "/usr/sbin/mkfs.ext4", why: "it formats the disk that a test freezes", packages: &["e2fsprogs"] },
];

/// The programs that extract earlier releases from the repository.
const FOR_RELEASES: [Needed; 1] =
    [Needed { program: "git", why: "earlier releases are built from the repository's history", packages: &["git"] }];

/// The programs that make the archive.
const FOR_DIST: [Needed; 3] = [
    Needed { program: "objdump", why: "it says which glibc a program needs", packages: &["binutils"] },
    Needed { program: "strip", why: "it makes programs small", packages: &["binutils"] },
    Needed { program: "git", why: "it knows how old the sources are", packages: &["git"] },
];

/// The program that `dist --try` needs. It is only on root's `PATH`.
const FOR_THE_SMOKE_TEST: [Needed; 1] = [Needed {
    program: "debootstrap",
    why: "it makes a bare Debian to try the archive in",
    packages: &["debootstrap"],
}];

/// The program that counts instructions in CI.
const FOR_COUNTING: [Needed; 1] =
    [Needed { program: "valgrind", why: "CI counts instructions with it", packages: &["valgrind"] }];

/// The library that gives a process a wrong clock, and the standard tool for encrypted archives.
const FOR_DRILLING: [Needed; 2] = [
    Needed { program: "faketime", why: "tests start nodes with a wrong clock", packages: &["faketime"] },
    Needed { program: "age", why: "a test opens an encrypted archive with it", packages: &["age"] },
];

/// The programs that check the alerts and the dashboard.
const FOR_MONITORING: [Needed; 2] = [
    Needed { program: "prometheus", why: "it runs the dashboard's queries", packages: &["prometheus"] },
    Needed { program: "promtool", why: "it tests the alerts", packages: &["prometheus"] },
];

/// The pooler in front of PostgreSQL.
const FOR_POOLING: [Needed; 1] = [Needed {
    program: "/usr/sbin/pgbouncer",
    why: "the history service is tested behind it",
    packages: &["pgbouncer"],
}];

/// The peers that `race` compares with, except Redis, of which Debian 12 has too old a version.
const FOR_THE_RACE: [Needed; 4] = [
    Needed { program: "etcd", why: "a peer of the race", packages: &["etcd-server"] },
    Needed { program: "java", why: "ZooKeeper runs in it", packages: &["default-jre-headless"] },
    Needed { program: "/usr/share/java/zookeeper.jar", why: "a peer of the race", packages: &["zookeeper"] },
    Needed { program: "/usr/lib/postgresql/15/bin/postgres", why: "a peer of the race", packages: &["postgresql-15"] },
];

/// What building the peers' clients needs.
const FOR_BUILDING_THE_RACE: [Needed; 2] = [
    Needed { program: "protoc", why: "etcd's client is built with it", packages: &["protobuf-compiler"] },
    Needed {
        program: "/usr/include/google/protobuf/descriptor.proto",
        why: "etcd's client is built with it",
        packages: &["libprotobuf-dev"],
    },
];

/// The peers that `bench fanout` compares with.
const FOR_FANOUT: [Needed; 3] = [
    Needed { program: "/usr/sbin/nats-server", why: "a peer of the fan-out race", packages: &["nats-server"] },
    Needed { program: "/usr/sbin/nginx", why: "Nchan runs in it", packages: &["nginx-light"] },
    Needed {
        program: "/usr/lib/nginx/modules/ngx_nchan_module.so",
        why: "a peer of the fan-out race",
        packages: &["libnginx-mod-nchan"],
    },
];

/// The program that `race profile` samples processes with.
const FOR_PROFILING: [Needed; 1] =
    [Needed { program: "perf", why: "stacks and system calls are seen with it", packages: &["linux-perf"] }];

/// The compiler that `fuzz --guided` needs.
const FOR_FUZZING: [Needed; 1] = [Needed { program: "c++", why: "it compiles libFuzzer", packages: &["g++"] }];

/// Parts of the Rust toolchain that only the checks need.
const COMPONENTS: [(&str, &str); 2] = [("cargo-fmt", "rustfmt"), ("cargo-clippy", "clippy")];

/// Checks the programs that the build needs, and installs missing ones if it may.
pub fn programs() -> Result<(), Failure> {
    install(&NEEDED)
}

/// Installs the programs that only the tests need. All at once, because the package manager reads its lists anew for each call.
pub fn test_programs() -> Result<(), Failure> {
    let needed =
        FOR_COUNTING.into_iter().chain(FOR_BROWSING).chain(FOR_PROXYING).chain(FOR_RELEASES).chain(FOR_DRILLING);
    let needed: Vec<_> = needed.chain(FOR_ROOT.into_iter().filter(|_| is_root())).collect();
    install(&needed)
}

/// Installs the programs that the extended tests of the monitoring need.
pub fn monitoring_programs() -> Result<(), Failure> {
    install(&FOR_MONITORING)
}

/// Installs Firefox and `WebKit`.
pub fn engines() -> Result<(), Failure> {
    install(&FOR_ENGINES)
}

/// Installs Mono, for the tests of the C# SDK.
pub fn mono() -> Result<(), Failure> {
    install(&FOR_MONO)
}

/// Installs the pooler that the extended tests of the database need.
pub fn pooler_programs() -> Result<(), Failure> {
    install(&FOR_POOLING)
}

/// Installs the programs that build the coverage-guided fuzzer.
pub fn fuzz_programs() -> Result<(), Failure> {
    install(&NEEDED)?;
    install(&FOR_FUZZING)
}

/// Installs the programs that the drill needs.
pub fn drill_programs() -> Result<(), Failure> {
    install(&FOR_DRILLING)
}

/// Installs the programs that build and unpack earlier releases.
pub fn release_programs() -> Result<(), Failure> {
    install(&FOR_RELEASES)
}

/// Installs the programs that make the archive.
pub fn dist_programs() -> Result<(), Failure> {
    install(&FOR_DIST)
}

/// Installs the program that makes the bare Debian for the archive's smoke test.
pub fn smoke_test_programs() -> Result<(), Failure> {
    if !is_root() {
        return Err(Failure::Missing("dist --try needs root, because it runs the archive in a chroot".to_owned()));
    }
    install(&FOR_THE_SMOKE_TEST)
}

/// Installs the programs that build the web page.
pub fn page_programs() -> Result<(), Failure> {
    install(&FOR_THE_PAGE)?;
    let output = Command::new("node").arg("--version").output();
    let output = output.map_err(|source| Failure::Start { program: "node".to_owned(), source })?;
    let found = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if version(&found).is_some_and(|found| found >= NODE) {
        return Ok(());
    }
    let (major, minor) = NODE;
    Err(Failure::Missing(format!(
        "node is {found}, and the web page is built with {major}.{minor} or newer: put that first on PATH, then run this again"
    )))
}

/// Installs the tool that tests the API.
pub fn python() -> Result<(), Failure> {
    install(&FOR_API_TESTS)?;
    let mut whole = Command::new("python3");
    let whole = whole.args(["-c", "import venv, ensurepip"]).stderr(Stdio::null()).status();
    if whole.is_ok_and(|status| status.success()) {
        return Ok(());
    }
    apt_install(PYTHON, "python3's venv (the API is checked with a tool that it keeps apart)")
}

/// The first two numbers of a version: 20 and 19 of `v20.19.2`.
fn version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text.strip_prefix('v')?.split('.').map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

/// Installs the programs that only the race needs.
pub fn race_programs() -> Result<(), Failure> {
    race_build_programs()?;
    install(&FOR_THE_RACE)
}

/// Installs the programs that compile the race.
pub fn race_build_programs() -> Result<(), Failure> {
    install(&NEEDED)?;
    install(&FOR_BUILDING_THE_RACE)
}

/// Installs the peers of `bench fanout`.
pub fn fanout_programs() -> Result<(), Failure> {
    install(&FOR_FANOUT)
}

/// Installs the programs that `race profile` needs. (It is built together with the race, so it needs the same programs.)
pub fn profile_programs() -> Result<(), Failure> {
    race_programs()?;
    install(&FOR_PROFILING)
}

fn install(needed: &[Needed]) -> Result<(), Failure> {
    let missing: Vec<_> = needed.iter().filter(|needed| !is_installed(needed.program)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let packages: Vec<_> = missing.iter().flat_map(|needed| needed.packages).copied().collect();
    let list: Vec<_> = missing.iter().map(|needed| format!("{} ({})", needed.program, needed.why)).collect();
    apt_install(&packages, &list.join(", "))
}

/// Installs these packages, because `missing` was not found.
pub fn apt_install(packages: &[&str], missing: &str) -> Result<(), Failure> {
    if !on_path("apt-get") || !is_root() {
        let packages = packages.join(" ");
        return Err(Failure::Missing(format!(
            "missing: {missing}. On Debian, as root: apt-get install {packages}; then run this again"
        )));
    }
    eprintln!("xtask: installing {}", packages.join(" "));
    // (At this run level the packages of servers do not start them.)
    let environment = [("DEBIAN_FRONTEND", "noninteractive"), ("RUNLEVEL", "1")];
    let apt = |arguments: &[&str]| succeed(Command::new("apt-get").envs(environment).args(arguments));
    apt(&["update", "--quiet"])?;
    apt(&[&["install", "--yes", "--quiet", "--no-install-recommends"][..], packages].concat())
}

/// Installs these packages of conda-forge in `prefix`, because `missing` was not found.
pub fn conda_install(prefix: &Path, packages: &[&str], missing: &str) -> Result<(), Failure> {
    if !on_path("micromamba") {
        return Err(Failure::Missing(format!(
            "missing on PATH: {missing}. Install that, or micromamba, which fetches it from conda-forge; then run this again"
        )));
    }

    eprintln!("xtask: installing {} in {}", packages.join(", "), prefix.display());
    let verb = if prefix.join("conda-meta").exists() { "install" } else { "create" };
    let mut micromamba = Command::new("micromamba");
    succeed(micromamba.args([verb, "--yes", "--quiet", "-c", "conda-forge", "--prefix"]).arg(prefix).args(packages))
}

/// Checks the parts of the toolchain that the checks need, and installs missing ones.
pub fn components() -> Result<(), Failure> {
    for (program, component) in COMPONENTS {
        if on_path(program) {
            continue;
        }
        if !on_path("rustup") {
            return Err(Failure::Missing(format!("{program} is missing: install it beside cargo, as {component}")));
        }
        succeed(Command::new("rustup").args(["component", "add", component]))?;
    }
    Ok(())
}

/// Whether a program, given by name, or a file, given by path, is on this machine.
fn is_installed(program: &str) -> bool {
    if program.starts_with('/') { Path::new(program).exists() } else { on_path(program) }
}

/// Whether `PATH` has this program.
pub fn on_path(program: &str) -> bool {
    env::var_os("PATH").is_some_and(|path| env::split_paths(&path).any(|folder| is_program(&folder.join(program))))
}

fn is_program(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Whether this process runs as root.
pub fn is_root() -> bool {
    use std::os::unix::fs::MetadataExt;
    // The owner of our entry in /proc is the user that this process runs as.
    Path::new("/proc/self").metadata().is_ok_and(|process| process.uid() == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        assert_eq!(version("v20.19.2"), Some((20, 19)));
        assert!(version("v9.100.0") < Some(NODE) && version("v100.0.0") > Some(NODE));
        assert_eq!(version("no version"), None);
    }

    #[test]
    fn a_program_is_on_the_path_only_if_it_can_be_run() {
        assert!(on_path("sh"));
        assert!(!on_path("no-such-program-anywhere"));
        assert!(!is_program(Path::new("/etc/passwd")), "a file that is no program");
        assert!(!is_program(Path::new("/")), "a folder");
        assert!(is_installed("sh") && is_installed("/etc/passwd") && !is_installed("/etc/no-such-file"));
    }
}
