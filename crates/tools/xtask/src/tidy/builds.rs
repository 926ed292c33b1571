//! Checks the build settings that tests rely on: assertions are on, CI reaches every target, and `cargo run`, `cargo test` and `check`
//! share their dependencies.

use super::{Finding, tree::Tree};
use crate::{
    Failure,
    workspace::{FEATURE_ANCHORS, OPTIMIZED, Workspace, capture},
};
use std::collections::BTreeSet;

const MANIFEST: &str = "Cargo.toml";
/// The simulator runs in `dev`, which `test` inherits, and in `mutants`.
const SIMULATED: [&str; 2] = ["dev", "mutants"];
const CHECKS: [&str; 2] = ["debug-assertions", "overflow-checks"];

/// The simulator's profiles enable debug assertions and overflow checks, and no override disables them for a crate.
pub fn assertions(tree: &Tree) -> Vec<Finding> {
    let (mut findings, mut enabled, mut section) = (Vec::new(), BTreeSet::new(), "");
    let lines = |path| (1..).zip(tree.text(path).unwrap_or_default().lines()).map(move |(at, line)| (path, at, line));
    for (path, at, line) in lines(MANIFEST).chain(lines(OPTIMIZED)) {
        if line.starts_with('[') {
            section = line.trim_matches(['[', ']']);
        }
        let setting = line.replace(' ', "");
        for check in CHECKS {
            if setting.starts_with(&format!("{check}=true")) {
                enabled.insert((section.to_owned(), check));
            } else if !line.starts_with('#') && setting.contains(&format!("{check}=false")) {
                findings.push(Finding::error(path, at, format!("the simulator needs {check} in all crates")));
            }
        }
    }
    for profile in SIMULATED {
        for check in CHECKS.into_iter().filter(|check| !enabled.contains(&(format!("profile.{profile}"), *check))) {
            findings.push(Finding::error(MANIFEST, 0, format!("the profile {profile} needs `{check} = true`")));
        }
    }
    findings
}

/// CI selects tests by `test` or `bench`, so no target may lack both. `bench` is on by default, except for a `[[test]]`.
pub fn reachable_tests(tree: &Tree) -> Vec<Finding> {
    let is_unreachable = |table: &str| {
        let has = |setting| table.lines().any(|line| line.replace(' ', "").starts_with(setting));
        has("test=false") && (has("bench=false") || has("[test]]") && !has("bench=true"))
    };
    let manifests = tree.files.iter().filter(|file| file.path.ends_with(MANIFEST));
    let broken = manifests.filter(|file| file.text.split("\n[").any(is_unreachable));
    broken
        .map(|file| Finding::error(&file.path, 0, "CI skips a target with `test = false`: add `bench = true`"))
        .collect()
}

/// The anchors enable every feature that the whole workspace enables in their dependencies, and tests enable no further one.
pub fn features(workspace: &Workspace) -> Result<Vec<Finding>, Failure> {
    let resolve = |packages: &[String]| {
        // Without a target, cargo merges a crate's copies for macros and for programs, and shows the dependencies of only one.
        let mut tree = workspace.cargo(&["tree", "--target=host-tuple", "--prefix=none", "--format={p} [{f}]"]);
        let text = capture(tree.args(packages))?;
        Ok(text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect::<BTreeSet<_>>())
    };
    let anchored = resolve(&FEATURE_ANCHORS.map(|name| format!("--package={name}")))?;
    let whole = resolve(&["--workspace".to_owned()])?;
    let anchors = FEATURE_ANCHORS.join(" and ");
    let problem =
        |line| format!("{anchors} resolve {line}, but the workspace enables more features: enable them there");
    let mut problems: Vec<String> = anchored.difference(&whole).map(problem).collect();

    let without_tests = resolve(&["--workspace", "--edges=no-dev"].map(str::to_owned))?;
    let problem = |line| {
        format!("a dev-dependency adds features to {line}, so `cargo test` would compile it again after `cargo run`")
    };
    problems.extend(without_tests.difference(&whole).map(problem));
    Ok(problems.into_iter().map(|problem| Finding::error(MANIFEST, 0, problem)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::tree::File;

    const ON: &str = "debug-assertions = true\noverflow-checks = true\n";

    fn problems(manifest: &str) -> Vec<String> {
        assertions(&File::alone(MANIFEST, manifest)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_profile_without_a_check_and_an_override_that_disables_one_are_found() {
        let good = format!("[profile.dev]\n{ON}[profile.mutants]\n{ON}");
        assert_eq!(problems(&good), [""; 0]);
        let one_crate = good.replace("[profile.dev]", "[profile.dev.package.host]");
        assert_eq!(problems(&one_crate).len(), 2);
        let disabled = format!("{good}[profile.dev.package]\nworld = {{ overflow-checks = false }}\n");
        assert_eq!(problems(&disabled), ["Cargo.toml:8: the simulator needs overflow-checks in all crates"]);
    }

    #[test]
    fn a_target_with_neither_test_nor_bench_is_found() {
        let found = |table| reachable_tests(&File::alone(MANIFEST, &format!("[package]\n{table}"))).len();
        assert_eq!(["[[test]]\ntest = false", "[lib]\ntest = false\nbench = false"].map(found), [1, 1]);
        assert_eq!(["[[test]]\ntest = false\nbench = true", "[lib]\ntest = false"].map(found), [0, 0]);
    }
}
