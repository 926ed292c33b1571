//! Builds test executables with cargo, and runs them without it: `cargo test` would wait while another step holds the build lock.

use crate::{
    Failure,
    workspace::{PROGRAMS_BUILT, capture, succeed},
};
use serde_json::Value;
use std::{
    fmt,
    path::{Path, PathBuf},
    process::Command,
};

/// The test targets whose tests start real clusters.
pub const CLUSTER_TESTS: [&str; 2] = ["cluster", "smoke"];

/// The tests of one cargo target.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TestExecutable {
    /// The folder of its package, in which it runs.
    folder: PathBuf,
    /// The name of the target.
    target: String,
    path: PathBuf,
}

impl TestExecutable {
    pub fn starts_clusters(&self) -> bool {
        CLUSTER_TESTS.contains(&self.target.as_str())
    }

    /// Prints which tests come next, and returns the command that runs them.
    pub fn announce(&self, threads: Option<&str>) -> Command {
        println!("-- {self}");
        let mut command = Command::new(&self.path);
        command.current_dir(&self.folder).env(PROGRAMS_BUILT, "1");
        command.envs(threads.map(|count| ("RUST_TEST_THREADS", count)));
        command
    }
}

impl fmt::Display for TestExecutable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.target, self.folder.file_name().unwrap_or_default().display())
    }
}

/// Runs a cargo command that compiles, and returns the test executables among its artifacts.
pub fn build(cargo: &mut Command) -> Result<Vec<TestExecutable>, Failure> {
    let messages = capture(cargo.arg("--message-format=json-render-diagnostics"))?;
    let mut executables: Vec<_> = messages.lines().filter_map(parse).collect();
    executables.sort();
    Ok(executables)
}

fn parse(message: &str) -> Option<TestExecutable> {
    let message: Value = serde_json::from_str(message).ok()?;
    if message["reason"] != "compiler-artifact" || message["profile"]["test"] != true {
        return None;
    }
    Some(TestExecutable {
        folder: Path::new(message["manifest_path"].as_str()?).parent()?.to_owned(),
        target: message["target"]["name"].as_str()?.to_owned(),
        path: message["executable"].as_str()?.into(),
    })
}

/// Runs all executables even if some fail, so that one run reports every failure.
pub fn run<'a>(
    executables: impl Iterator<Item = &'a TestExecutable>,
    threads: Option<&str>,
    arguments: &[&str],
) -> Result<(), Failure> {
    let result =
        executables.map(|executable| succeed(executable.announce(threads).args(arguments))).reduce(Result::and);
    result.unwrap_or_else(|| Err(Failure::Cargo("the build reported no test executable".to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_test_executables_are_taken_from_cargo_s_messages() {
        let artifact = |test: bool| {
            let (target, profile) = (json!({ "name": "sdk" }), json!({ "test": test }));
            json!({ "reason": "compiler-artifact", "manifest_path": "/a/Cargo.toml", "target": target, "profile": profile, "executable": "/b" })
        };
        let expected = TestExecutable { folder: "/a".into(), target: "sdk".into(), path: "/b".into() };
        assert_eq!(parse(&artifact(true).to_string()), Some(expected));
        assert_eq!(parse(&artifact(false).to_string()), None);
        assert_eq!(parse(r#"{"reason": "build-finished", "success": true}"#), None);
    }

    #[test]
    fn a_run_fails_if_any_executable_fails_or_if_there_is_none() {
        let executable = |path: &str| TestExecutable { folder: "/".into(), target: path.into(), path: path.into() };
        assert!(run([executable("true"), executable("true")].iter(), None, &[]).is_ok());
        assert!(run([executable("false"), executable("true")].iter(), None, &[]).is_err());
        assert!(run([].iter(), None, &[]).is_err());
    }
}
