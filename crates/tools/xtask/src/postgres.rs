//! Provides Debian's PostgreSQL server. Root installs it. Other users unpack it in `target/postgresql`, where the harness finds it.

use crate::{
    Failure, setup,
    workspace::{Workspace, create_folder, succeed, write},
};
use std::{fs, path::Path, process::Command};

const PACKAGE: &str = "postgresql";
const OLDEST_VERSION: u32 = 15;

/// Installs or unpacks the server, unless it is there.
pub fn provide() -> Result<(), Failure> {
    let unpacked = Workspace::find()?.target.join(PACKAGE);
    if has_server(Path::new("/")) || has_server(&unpacked) {
        return Ok(());
    }

    if setup::is_root() || !setup::on_path("apt-get") {
        return setup::apt_install(&[PACKAGE], "PostgreSQL (the history service is tested on it)");
    }
    unpack(&unpacked)
}

fn has_server(root: &Path) -> bool {
    fs::read_dir(root.join("usr/lib/postgresql")).into_iter().flatten().flatten().any(|entry| {
        let version = entry.file_name().to_str().and_then(|name| name.parse().ok());
        version >= Some(OLDEST_VERSION) && entry.path().join("bin/postgres").exists()
    })
}

fn unpack(destination: &Path) -> Result<(), Failure> {
    eprintln!("xtask: unpacking {PACKAGE} in {}", destination.display());
    let work = destination.with_extension("partial");
    let (archives, tree) = (work.join("archives"), work.join("tree"));
    download(&work)?;

    let files = fs::read_dir(&archives).map_err(|source| Failure::Read { path: archives, source })?;
    for file in files.flatten().map(|entry| entry.path()).filter(|file| file.extension() == Some("deb".as_ref())) {
        succeed(Command::new("dpkg-deb").arg("--extract").arg(file).arg(&tree))?;
    }
    if !has_server(&tree) {
        return Err(Failure::Missing(format!(
            "apt has no PostgreSQL {OLDEST_VERSION} or later: install one, then run this again"
        )));
    }

    // An interrupted run must not leave a tree that looks complete.
    let moved = fs::rename(tree, destination).and_then(|()| fs::remove_dir_all(work));
    moved.map_err(|source| Failure::Write { path: destination.to_owned(), source })
}

/// Downloads the package, and the dependencies that this machine lacks, to `work/archives`.
fn download(work: &Path) -> Result<(), Failure> {
    create_folder(&work.join("lists/partial"))?;
    create_folder(&work.join("archives/partial"))?;

    // Only root may update the system's lists, which a fresh machine lacks, or run the hooks that follow an update.
    let (config, folder) = (work.join("apt.conf"), work.display());
    let settings = format!(
        "Dir::State::Lists \"{folder}/lists\";\nDir::Cache \"{folder}\";\nDebug::NoLocking true;\n#clear APT::Update;\n"
    );
    write(&config, settings.as_bytes())?;

    let apt =
        |words: &[&str]| succeed(Command::new("apt-get").args(["--quiet", "--config-file"]).arg(&config).args(words));
    apt(&["update"])?;
    apt(&["install", "--download-only", "--yes", "--no-install-recommends", PACKAGE])?;

    // The harness takes `psql` from the server's tree, even if the machine has a client already.
    let files = fs::read_dir(work.join("archives")).into_iter().flatten().flatten();
    let version = |name: &str| name.strip_prefix("postgresql-")?.split_once('_')?.0.parse::<u32>().ok();
    files.filter_map(|file| version(file.file_name().to_str()?)).max().map_or(Ok(()), |version| {
        let client = format!("postgresql-client-{version}");
        apt(&["install", "--reinstall", "--download-only", "--yes", "--no-install-recommends", &client])
    })
}
