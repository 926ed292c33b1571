//! Keeps the frozen types of earlier releases at the edge: only modules called `released` may use them.

use super::{Finding, tree::Tree};

/// The adapters, the programs of the releases, the files that export the SDK, and the tests of encodings.
const ALLOWED: [&str; 7] = [
    "/released/",
    "/released.rs",
    "tests/releases/",
    "icefarm-client/src/api.rs",
    "icefarm-client/src/lib.rs",
    "formats/tests/formats.rs",
    "codec/packed/tests.rs",
];

pub fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree
        .files
        .iter()
        .filter(|file| file.extension() == "rs" && !ALLOWED.iter().any(|part| file.path.contains(part)))
    {
        for line in file.lines().filter(|line| line.paths().any(is_released)) {
            findings.push(Finding::error(
                file.path.as_str(),
                line.number,
                "released types are frozen: use the current ones",
            ));
        }
    }
    findings
}

fn is_released(path: &str) -> bool {
    let mut parts = path.split("::");
    if parts.next() == Some("icefarm_client") {
        return !matches!(parts.next(), Some("api" | "tokio"));
    }
    path.rsplit("::").skip(1).any(|part| part == "released")
}

#[test]
fn only_adapters_may_name_released_types() {
    let text = "use icefarm_client::{Client};\nuse world::released::Purchase;\nuse icefarm_client::api::Client;\nmod released;";
    let lines = |path| check(&super::tree::File::alone(path, text)).iter().map(|it| it.line).collect::<Vec<_>>();
    assert_eq!(lines("load/src/run.rs"), [1, 2]);
    assert!(lines("crates/engine/wire/src/released/writes.rs").is_empty());
}
