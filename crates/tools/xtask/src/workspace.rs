//! Finds the workspace, and runs programs in it.

use crate::Failure;
use serde_json::Value;
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Packages that together enable every feature of the workspace's dependencies, and that have no library. `cargo xtask tidy` checks the
/// features.
pub const FEATURE_ANCHORS: [&str; 2] = ["icefarm", "icefarm-load"];

/// Selects the tests of every target. `--tests` alone skips a target with `test = false`, and cargo ignores a `--test=NAME` beside it.
pub const ALL_TESTS: [&str; 2] = ["--tests", "--benches"];

/// The cargo configuration that optimizes the pure crates, relative to the root.
pub const OPTIMIZED: &str = ".cargo/optimized.toml";

/// Enables the examples of the cluster tests, such as the drill, which a plain `cargo test` does not build.
pub const WITH_EXAMPLES: &str = "--features=cluster-tests/examples";

/// Tells the cluster tests not to run cargo, because the programs that they start have just been built.
pub const PROGRAMS_BUILT: &str = "ICEFARM_PROGRAMS_BUILT";

/// The workspace that this tool belongs to.
#[derive(Debug)]
pub struct Workspace {
    /// The folder with the root manifest.
    pub root: PathBuf,
    /// The folder for cargo's build output.
    pub target: PathBuf,
}

impl Workspace {
    /// Asks cargo where the workspace is.
    pub fn find() -> Result<Self, Failure> {
        let metadata = metadata(&["--no-deps"])?;
        let path = |key: &str| {
            let text = metadata[key].as_str().ok_or_else(|| Failure::Cargo(format!("no '{key}'")))?;
            Ok(PathBuf::from(text))
        };
        Ok(Self { root: path("workspace_root")?, target: path("target_directory")? })
    }

    /// The path of a program that is built for use.
    pub fn program(&self, name: &str) -> PathBuf {
        self.target.join("release").join(name)
    }

    /// The path of a program that is built for the tests.
    pub fn tested_program(&self, name: &str) -> PathBuf {
        self.target.join("debug").join(name)
    }

    /// The command for an example of the cluster tests. The caller has built it and `icefarm`.
    pub fn example(&self, name: &str) -> Command {
        let mut command = Command::new(self.tested_program("examples").join(name));
        command.env(PROGRAMS_BUILT, "1");
        command
    }

    /// The command `cargo ARGUMENTS` at the workspace's root.
    pub fn cargo(&self, arguments: &[&str]) -> Command {
        let mut command = cargo();
        command.current_dir(&self.root).args(arguments);
        command
    }

    /// The command `cargo VERB ARGUMENTS` for all packages. Always for all of them, because cargo chooses the
    /// features of dependencies for the packages that it builds together: for one package alone it would compile many once more.
    pub fn cargo_for_all(&self, verb: &str, arguments: &[&str]) -> Command {
        let mut command = self.cargo(&[verb, "--workspace"]);
        command.args(arguments);
        command
    }

    /// The command `cargo VERB TARGETS` in the tests' build, which is [`OPTIMIZED`].
    pub fn cargo_for_tests(&self, verb: &str, targets: &[&str]) -> Command {
        let mut command = self.cargo_for_all(verb, &["--config", OPTIMIZED, WITH_EXAMPLES]);
        command.args(targets);
        command
    }

    /// The command that builds `targets` for the tests.
    pub fn build_for_tests(&self, targets: &[&str]) -> Command {
        self.cargo_for_tests("build", targets)
    }

    /// The command `cargo VERB` for some packages, in the tests' build and with the same features as for all. The caller must select
    /// targets (`--lib`, `--test=NAME`), or the [`FEATURE_ANCHORS`] are built too.
    pub fn cargo_for(&self, verb: &str, packages: &[&str]) -> Command {
        let mut command = self.cargo(&[verb, "--config", OPTIMIZED]);
        command.args(packages.iter().chain(&FEATURE_ANCHORS).map(|name| format!("--package={name}")));
        command
    }
}

/// The output of `cargo metadata` for this workspace, from any folder in it.
pub fn metadata(arguments: &[&str]) -> Result<Value, Failure> {
    let manifest = env::var_os("CARGO_MANIFEST_DIR").map(|folder| Path::new(&folder).join("Cargo.toml"));
    let mut command = cargo();
    command.args(["metadata", "--format-version", "1"]).args(arguments);
    if let Some(manifest) = manifest {
        command.arg("--manifest-path").arg(manifest);
    }
    serde_json::from_str(&capture(&mut command)?).map_err(|error| Failure::Cargo(error.to_string()))
}

/// The same cargo that runs this tool, so that a `+toolchain` applies to everything.
fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Cargo has set variables about this package. Crates whose build scripts read them (`ring`) would be recompiled because of that, and
    // once more when cargo is next run by hand.
    for (name, _) in env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            cargo.env_remove(name);
        }
    }
    // The profiles decide: incremental compilation affects inlining, and so the instruction counts that CI compares.
    cargo.env_remove("CARGO_INCREMENTAL");
    cargo
}

/// Runs a command to its end; fails unless it succeeds.
pub fn succeed(command: &mut Command) -> Result<(), Failure> {
    let status = command.status().map_err(|source| Failure::Start { program: shown(command), source })?;
    if status.success() { Ok(()) } else { Err(Failure::Ended { command: shown(command), status }) }
}

/// Like [`succeed`], and returns the stdout.
pub fn capture(command: &mut Command) -> Result<String, Failure> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|source| Failure::Start { program: shown(command), source })?;
    if !output.status.success() {
        return Err(Failure::Ended { command: shown(command), status: output.status });
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Has `install` fill `folder`, unless it has already done so for the present content of the file `wanted`.
pub fn once(folder: &Path, wanted: &Path, install: impl FnOnce(&Path) -> Result<(), Failure>) -> Result<(), Failure> {
    let wanted = fs::read(wanted).map_err(|source| Failure::Read { path: wanted.to_owned(), source })?;
    let stamp = folder.join(".installed");
    if fs::read(&stamp).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }
    install(folder)?;
    write(&stamp, &wanted)
}

/// Creates a folder and its parents.
pub fn create_folder(path: &Path) -> Result<(), Failure> {
    fs::create_dir_all(path).map_err(|source| Failure::Write { path: path.to_owned(), source })
}

/// Reads a text file.
pub fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(|source| Failure::Read { path: path.to_owned(), source })
}

/// Creates or replaces a file.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    fs::write(path, bytes).map_err(|source| Failure::Write { path: path.to_owned(), source })
}

pub fn shown(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let words = std::iter::once(program).chain(command.get_args());
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}
