//! The web page (`game-client`): its packages, its checks, and the build that is embedded in the gateway. The build is kept in the
//! repository, so that `cargo install` needs nothing but Rust.

use crate::{
    Failure, setup,
    workspace::{Workspace, once, succeed},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The folder that a build first goes to. Only files that differ from the last build are copied to `dist`, so that the gateway is not
/// recompiled without need.
const FRESH: &str = "node_modules/.built";
/// Each page's npm script, and the folder with the build that the program embeds.
const BUILDS: [(&str, &str); 2] = [("build", "dist"), ("build:lab", "lab/dist")];
/// Both folders, for messages.
const BUILT: &str = "{dist,lab/dist}";

/// Runs the lints, type checks and unit tests, then checks that the build matches the sources.
pub fn check(workspace: &Workspace) -> Result<(), Failure> {
    lint_and_test(workspace)?;
    if build(workspace)? {
        let problem = "it was built from other sources and has now been rebuilt: commit it with them".to_owned();
        return Err(Failure::Malformed { path: format!("game-client/{BUILT}"), problem });
    }
    Ok(())
}

/// Runs the lints, type checks and unit tests, then brings the build up to date.
pub fn refresh(workspace: &Workspace) -> Result<(), Failure> {
    lint_and_test(workspace)?;
    if build(workspace)? {
        println!("game-client/{BUILT} has been rebuilt: commit it with its sources");
    }
    Ok(())
}

fn lint_and_test(workspace: &Workspace) -> Result<(), Failure> {
    npm_packages(workspace)?;
    npm(workspace, &["run", "check"])?;
    npm(workspace, &["test"])
}

/// Tests the page in a browser, against clusters of this build.
pub fn browse(workspace: &Workspace, extended: bool) -> Result<(), Failure> {
    npm_packages(workspace)?;
    let skip = (!extended).then_some(("ICEFARM_SKIP_EXTENDED", "1"));
    succeed(command(workspace, &["run", "e2e"]).envs(skip).env("ICEFARM", workspace.tested_program("icefarm")))
}

/// Plays the page in Firefox and `WebKit`.
pub fn browse_in_other_engines(workspace: &Workspace) -> Result<(), Failure> {
    npm_packages(workspace)?;
    setup::engines()?;

    let mut screen = Command::new("xvfb-run");
    screen.current_dir(folder(workspace)).args(["--auto-servernum", "npm", "run", "bench", "--", "browsers"]);
    screen.env("GECKODRIVER", geckodriver(workspace)?);
    succeed(screen.env("ICEFARM", workspace.tested_program("icefarm")))
}

/// Finds or installs Firefox's driver, which Debian lacks.
fn geckodriver(workspace: &Workspace) -> Result<PathBuf, Failure> {
    if setup::on_path("geckodriver") {
        return Ok(PathBuf::from("geckodriver"));
    }

    let prefix = workspace.target.join("geckodriver");
    let installed = prefix.join("bin/geckodriver");
    if !installed.exists() {
        setup::conda_install(&prefix, &["geckodriver"], "geckodriver (it drives Firefox)")?;
    }
    Ok(installed)
}

/// Builds the game's page and the lab's for the program to embed; returns whether either has changed.
pub fn build(workspace: &Workspace) -> Result<bool, Failure> {
    npm_packages(workspace)?;
    let (folder, mut changed) = (folder(workspace), false);
    let fresh = folder.join(FRESH);
    for (script, built) in BUILDS {
        let build = ["run", "--silent", script, "--", "--emptyOutDir", "--logLevel", "warn", "--outDir"];
        succeed(command(workspace, &build).arg(&fresh))?;
        changed |= mirror(&fresh, &folder.join(built))?;
    }
    Ok(changed)
}

/// Installs the SDK among the packages of `folder`, from an archive as a user would.
pub fn pack_sdk(workspace: &Workspace, folder: &Path) -> Result<(), Failure> {
    npm_packages(workspace)?;
    let pack = ["pack", "--silent", "--workspace", "@icefarm/sdk", "--pack-destination"];
    succeed(command(workspace, &pack).arg(folder))?;
    let names = names(folder)?;
    let archive =
        names.iter().map(|(name, _)| folder.join(name)).find(|path| path.extension().is_some_and(|end| end == "tgz"));
    let archive = archive.ok_or_else(|| Failure::Missing("npm made no archive of the SDK".to_owned()))?;
    let install = ["install", "--no-save", "--no-audit", "--no-fund"];
    succeed(Command::new("npm").current_dir(folder).args(install).arg(archive))
}

fn folder(workspace: &Workspace) -> PathBuf {
    workspace.root.join("game-client")
}

fn command(workspace: &Workspace, arguments: &[&str]) -> Command {
    let mut npm = Command::new("npm");
    npm.current_dir(folder(workspace)).args(arguments);
    npm
}

fn npm(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    succeed(&mut command(workspace, arguments))
}

/// Installs the packages of the lock file, unless they are already there.
pub fn npm_packages(workspace: &Workspace) -> Result<(), Failure> {
    setup::page_programs()?;
    let folder = folder(workspace);
    let install = |_: &Path| npm(workspace, &["ci", "--no-audit", "--no-fund"]);
    once(&folder.join("node_modules"), &folder.join("package-lock.json"), install)
}

/// Makes `to` hold exactly the files of `from`, without touching those that are the same already; returns whether any differed.
fn mirror(from: &Path, to: &Path) -> Result<bool, Failure> {
    fs::create_dir_all(to).map_err(|source| Failure::Write { path: to.to_owned(), source })?;
    let wanted = names(from)?;
    let mut changed = false;
    for (name, is_folder) in names(to)? {
        if !wanted.contains(&(name.clone(), is_folder)) {
            changed = true;
            let path = to.join(name);
            let gone = if is_folder { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
            gone.map_err(|source| Failure::Write { path, source })?;
        }
    }
    for (name, is_folder) in wanted {
        let (source, target) = (from.join(&name), to.join(&name));
        if is_folder {
            changed |= mirror(&source, &target)?;
            continue;
        }
        let bytes = fs::read(&source).map_err(|error| Failure::Read { path: source, source: error })?;
        if fs::read(&target).is_ok_and(|known| known == bytes) {
            continue;
        }
        changed = true;
        fs::write(&target, bytes).map_err(|source| Failure::Write { path: target, source })?;
    }
    Ok(changed)
}

/// The entries of a folder, each with whether it is a folder.
fn names(folder: &Path) -> Result<Vec<(std::ffi::OsString, bool)>, Failure> {
    let unreadable = |source| Failure::Read { path: folder.to_owned(), source };
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        names.push((entry.file_name(), entry.file_type().map_err(unreadable)?.is_dir()));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mirror_copies_what_differs_drops_what_is_gone_and_touches_nothing_else() {
        let folder = std::env::temp_dir().join(format!("icefarm-mirror-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let (from, to) = (folder.join("from"), folder.join("to"));
        for name in ["from/assets", "to/assets", "to/old"] {
            fs::create_dir_all(folder.join(name)).unwrap();
        }
        for (name, text) in [
            ("from/same", "same"),
            ("to/same", "same"),
            ("from/assets/new", "new"),
            ("to/assets/gone", "gone"),
            ("to/old/file", "gone too"),
        ] {
            fs::write(folder.join(name), text).unwrap();
        }
        let touched = || fs::metadata(to.join("same")).unwrap().modified().unwrap();
        let before = touched();
        assert!(mirror(&from, &to).unwrap());
        assert_eq!(fs::read(to.join("assets/new")).unwrap(), b"new");
        assert!(!to.join("assets/gone").exists() && !to.join("old").exists());
        assert!(!mirror(&from, &to).unwrap(), "nothing is left to do");
        assert_eq!(touched(), before);
        fs::remove_dir_all(&folder).unwrap();
    }
}
