//! The Helm chart and the compose file, with the commands of `docs/kubernetes.md`. No container engine takes part.
//!
//! | module | what it holds |
//! |---|---|
//! | `control_plane` | etcd, the API server, the controllers and the scheduler of Kubernetes |
//! | `kubelet` | runs their pods as processes |
//! | `site` | a release of the chart on both |
//! | `chart` | a world's life on them; the chart's other settings |
//! | `upgrades` | upgrades from the released chart, while a node is down, and to larger volumes |
//! | `services` | the history's database, and the job that prunes the archive |
//! | `compose` | the compose file's services as processes |

mod chart;
mod compose;
mod control_plane;
mod kubelet;
mod services;
mod site;
mod upgrades;

use super::*;
use cluster_tests::program::icefarm;
use std::process::Command;

/// A program that `cargo xtask test --all` has installed, or found on `PATH`. It sees none of the user's settings for real clusters.
fn tool(name: &str, home: &Path) -> Command {
    let installed = icefarm().with_file_name("../orchestrators/bin").join(name);
    let mut command = Command::new(if installed.exists() { installed } else { name.into() });
    command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command.current_dir(home).env("HOME", home).env("KUBECONFIG", home.join("kubeconfig"));
    command
}

/// The Containerfile's `ENTRYPOINT`.
fn entrypoint() -> Vec<String> {
    let file = must(fs::read_to_string(packaged("Containerfile")));
    must(serde_json::from_str(file.lines().find_map(|line| line.strip_prefix("ENTRYPOINT ")).expect("an entry point")))
}

fn words(value: &Value) -> Vec<String> {
    list(value).iter().map(|word| text(word).to_owned()).collect()
}

fn assert_encrypted(archiver: &Container) {
    let record = must(fs::read(archiver.source_of("/data").join("archive/records/000000/000/001")));
    assert!(record.starts_with(b"age-encryption.org/v1"));
}
