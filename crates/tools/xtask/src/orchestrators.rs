//! Provides the programs against which `test --all` checks the Helm chart and the compose file. Those that `PATH` lacks are installed in
//! `target/orchestrators`, where the tests look first.

use crate::{Failure, setup, workspace::Workspace};

/// Each program, and its package in conda-forge. Debian has no Kubernetes server.
const PROGRAMS: [(&str, &str); 8] = [
    ("kube-apiserver", "kubernetes-server"),
    ("kube-controller-manager", "kubernetes-server"),
    ("kube-scheduler", "kubernetes-server"),
    ("kubectl", "kubernetes-client"),
    ("helm", "kubernetes-helm"),
    ("etcd", "etcd"),
    ("openssl", "openssl"),
    ("docker-compose", "docker-compose"),
];

/// Installs the programs that are missing.
pub fn provide(workspace: &Workspace) -> Result<(), Failure> {
    let prefix = workspace.target.join("orchestrators");
    let is_missing = |program: &str| !setup::on_path(program) && !prefix.join("bin").join(program).exists();
    let (programs, mut packages): (Vec<_>, Vec<_>) =
        PROGRAMS.into_iter().filter(|(program, _)| is_missing(program)).unzip();
    packages.dedup();
    if programs.is_empty() {
        return Ok(());
    }

    let missing = format!("{} (for the tests of the Helm chart and the compose file)", programs.join(", "));
    setup::conda_install(&prefix, &packages, &missing)
}
