//! `cargo xtask dist`: the archive that operators unpack. The same sources, compiler and cargo registry give the same bytes, so that anyone
//! can verify what is in it.
//!
//! | module | what it holds |
//! |---|---|
//! | [`smoke_test`] | runs the archive in a bare Debian |
//! | [`glibc`] | the oldest glibc that runs the programs |

mod glibc;
mod smoke_test;

use crate::{
    Failure, page, setup,
    workspace::{Workspace, capture, create_folder, metadata, succeed},
};
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

const PROGRAMS: [&str; 2] = ["icefarm", "icefarm-load"];

/// Files that are included unchanged: the path in the workspace, and the path in the archive.
const FILES: [(&str, &str); 15] = [
    ("crates/icefarm/package/README.md", "README.md"),
    ("crates/icefarm/package/Containerfile", "Containerfile"),
    ("crates/icefarm/package/compose.yaml", "compose.yaml"),
    ("crates/icefarm/package/chart", "share/icefarm/chart"),
    ("crates/icefarm/package/icefarm@.service", "icefarm@.service"),
    ("crates/icefarm/package/icefarm-backup.service", "icefarm-backup.service"),
    ("crates/icefarm/package/icefarm-gateway@.service", "icefarm-gateway@.service"),
    ("crates/icefarm/package/icefarm-history.service", "icefarm-history.service"),
    ("crates/icefarm/package/monitoring", "share/icefarm/monitoring"),
    ("docs", "docs"),
    ("LICENSE", "LICENSE"),
    ("maps/worlds", "share/icefarm/worlds"),
    ("load/profiles", "share/icefarm/profiles"),
    ("maps/policies", "share/icefarm/policies"),
    ("maps/regions", "share/icefarm/regions"),
];

/// The shells, and where each looks for completions below a `share` folder.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "bash-completion/completions/icefarm"),
    ("zsh", "zsh/site-functions/_icefarm"),
    ("fish", "fish/vendor_completions.d/icefarm.fish"),
];

/// Makes the archive; with `--try`, also follows its Containerfile and plays in the image.
pub fn run(arguments: &[String]) -> Result<(), Failure> {
    let tried = match arguments {
        [] => false,
        [word] if word == "--try" => true,
        _ => return Err(Failure::Usage(format!("dist takes --try and nothing else, not '{}'", arguments.join(" ")))),
    };
    setup::programs()?;
    setup::dist_programs()?;
    if tried {
        setup::smoke_test_programs()?;
    }

    let workspace = Workspace::find()?;
    page::build(&workspace)?;
    succeed(&mut workspace.cargo(&[
        "build",
        "--release",
        "--locked",
        "--workspace",
        "--bin=icefarm",
        "--bin=icefarm-load",
    ]))?;

    let name = format!("icefarm-{}-{}", version()?, env::consts::ARCH);
    let folder = workspace.target.join("dist");
    let unpacked = folder.join(&name);
    stage(&workspace, &unpacked)?;
    let archive = pack(&workspace, &folder, &name)?;
    let size = fs::metadata(&archive).map_err(|source| Failure::Read { path: archive.clone(), source })?.len();
    println!("{}: {}.{} MB", archive.display(), size / 1_000_000, size / 100_000 % 10);
    if tried { smoke_test::run(&unpacked, &folder.join("bare")) } else { Ok(()) }
}

/// Puts all files in the places where they will be unpacked.
fn stage(workspace: &Workspace, to: &Path) -> Result<(), Failure> {
    if to.exists() {
        fs::remove_dir_all(to).map_err(|source| Failure::Write { path: to.to_owned(), source })?;
    }
    let program = to.join("bin/icefarm");
    create_parent(&program)?;
    for name in PROGRAMS {
        succeed(Command::new("strip").arg("-o").arg(to.join("bin").join(name)).arg(workspace.program(name)))?;
    }
    for (from, name) in FILES {
        let target = to.join(name);
        create_parent(&target)?;
        // The chart has a link to the alert rules.
        succeed(Command::new("cp").args(["-r", "--dereference"]).arg(workspace.root.join(from)).arg(target))?;
    }
    glibc::state(&PROGRAMS.map(|name| to.join("bin").join(name)), &to.join("README.md"))?;
    succeed(Command::new(&program).arg("man").arg(to.join("share/man/man1")))?;
    for (shell, name) in COMPLETIONS {
        let target = to.join("share").join(name);
        create_parent(&target)?;
        let script = capture(Command::new(&program).args(["completions", shell]))?;
        fs::write(&target, script).map_err(|source| Failure::Write { path: target, source })?;
    }
    let sums = "find * -type f | LC_ALL=C sort | xargs -d '\\n' sha256sum > ../sums && mv ../sums SHA256SUMS";
    succeed(Command::new("sh").current_dir(to).args(["-c", sums]))
}

/// Creates the folder that will contain `path`.
fn create_parent(path: &Path) -> Result<(), Failure> {
    create_folder(path.parent().unwrap_or(path))
}

/// Packs the staged folder next to it. The result does not depend on who packs it, or when.
fn pack(workspace: &Workspace, folder: &Path, name: &str) -> Result<PathBuf, Failure> {
    let last_commit = ["log", "-1", "--format=%ct"];
    let when = capture(Command::new("git").current_dir(&workspace.root).args(last_commit))?;
    let archive = format!("{name}.tar.gz");
    let same = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mode=u=rwX,go=rX"];
    let mut tar = Command::new("tar");
    tar.current_dir(folder).args(same).arg(format!("--mtime=@{}", when.trim()));
    succeed(tar.args(["--use-compress-program=gzip -9n", "-cf", &archive, name]))?;
    let sum = capture(Command::new("sha256sum").current_dir(folder).arg(&archive))?;
    let path = folder.join(format!("{archive}.sha256"));
    fs::write(&path, sum).map_err(|source| Failure::Write { path, source })?;
    Ok(folder.join(archive))
}

/// The program's version.
fn version() -> Result<String, Failure> {
    let metadata = metadata(&["--no-deps"])?;
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let mut versions =
        packages.filter(|package| package["name"] == "icefarm").filter_map(|package| package["version"].as_str());
    versions.next().map(str::to_owned).ok_or_else(|| Failure::Cargo("no package 'icefarm'".to_owned()))
}
