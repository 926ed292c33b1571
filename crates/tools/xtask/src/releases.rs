//! Prepares earlier releases for the tests that compare this version with them.
//!
//! `tests/releases/N` describes the release that introduced feature level N. `target/releases/N` gets its TypeScript SDK in `sdk`, and on
//! request its `icefarm`, built from the repository's history.

use crate::{
    Failure, setup,
    workspace::{Workspace, create_folder, once, read, succeed, write},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The folder that describes the releases, relative to the workspace's root.
const RELEASES: &str = "tests/releases";
/// A released SDK needs a WebSocket package when it runs on Node.js.
const WEBSOCKET: &str = "ws@8";

/// Installs each release's SDK, and builds its program if `with_programs`. Work that was done before is not repeated.
pub fn prepare(workspace: &Workspace, with_programs: bool) -> Result<(), Failure> {
    setup::release_programs()?;
    for level in levels(workspace)? {
        let sdk = kept(workspace, level).join("sdk.tgz");
        once(&home(workspace, level).join("sdk"), &sdk, |folder| install_sdk(&sdk, folder))?;
        if with_programs {
            program(workspace, level)?;
        }
    }
    Ok(())
}

/// Returns the program of the last release, and builds it the first time.
pub fn last_program(workspace: &Workspace) -> Result<PathBuf, Failure> {
    setup::release_programs()?;
    let last = levels(workspace)?.into_iter().max();
    program(workspace, last.ok_or_else(|| Failure::Missing(format!("{RELEASES} has no release")))?)
}

fn levels(workspace: &Workspace) -> Result<Vec<u32>, Failure> {
    let folder = workspace.root.join(RELEASES);
    let entries = fs::read_dir(&folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|source| Failure::Read { path: folder, source })?;
    Ok(entries.iter().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect())
}

fn kept(workspace: &Workspace, level: u32) -> PathBuf {
    workspace.root.join(RELEASES).join(level.to_string())
}

fn home(workspace: &Workspace, level: u32) -> PathBuf {
    workspace.target.join("releases").join(level.to_string())
}

fn program(workspace: &Workspace, level: u32) -> Result<PathBuf, Failure> {
    let home = home(workspace, level);
    let commit = kept(workspace, level).join("commit");
    once(&home, &commit, |home| build(workspace, &commit, home))?;
    Ok(home.join("icefarm"))
}

fn build(workspace: &Workspace, commit: &Path, home: &Path) -> Result<(), Failure> {
    let commit = read(commit)?;
    println!("building the release {}", commit.trim());
    let source = home.join("source");
    let _ = fs::remove_dir_all(&source);
    create_folder(&source)?;
    unpack(workspace, commit.trim(), &source)?;
    // The releases share a target folder and a profile, so that their common dependencies are compiled once.
    let target = home.with_file_name("target");
    let mut cargo = workspace.cargo(&["build", "--profile=earlier", "--locked", "--package=icefarm", "--bin=icefarm"]);
    cargo.current_dir(&source).env("CARGO_TARGET_DIR", &target);
    for setting in ["inherits='release'", "opt-level=0", "debug=false", "package.'*'.opt-level=1"] {
        cargo.arg("--config").arg(format!("profile.earlier.{setting}"));
    }
    succeed(&mut cargo)?;
    let program = home.join("icefarm");
    fs::copy(target.join("earlier/icefarm"), &program)
        .map(drop)
        .map_err(|source| Failure::Write { path: program, source })
}

/// Unpacks the release's files from the repository.
fn unpack(workspace: &Workspace, commit: &str, to: &Path) -> Result<(), Failure> {
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        git.current_dir(&workspace.root).args(arguments);
        git
    };
    if succeed(&mut git(&["cat-file", "-e", &format!("{commit}^{{commit}}")])).is_err() {
        return Err(Failure::Missing(format!(
            "the release {commit} is not in this copy of the repository: `git fetch --unshallow`, then run this again"
        )));
    }
    let archive = to.with_extension("tar");
    succeed(git(&["archive", "--output"]).arg(&archive).arg(commit))?;
    // Fresh timestamps keep cargo from reusing another release's build of a crate with the same name and version.
    succeed(Command::new("tar").args(["--touch", "-xf"]).arg(&archive).arg("-C").arg(to))
}

/// Installs the SDK for TypeScript as it was packed, where Node.js finds it.
fn install_sdk(package: &Path, to: &Path) -> Result<(), Failure> {
    setup::page_programs()?;
    create_folder(to)?;
    write(&to.join("package.json"), b"{\"private\": true, \"type\": \"module\"}\n")?;
    let install = ["install", "--silent", "--no-audit", "--no-fund", WEBSOCKET];
    succeed(Command::new("npm").current_dir(to).args(install).arg(package))
}
