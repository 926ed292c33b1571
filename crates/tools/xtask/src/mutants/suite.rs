//! The crates that are mutated, and the tests that must notice.

use super::TOOL;
use crate::{Failure, tidy::tree::Tree};
use std::hash::{DefaultHasher, Hash, Hasher};

/// A crate, and the tests that must notice a mistake in it.
#[derive(Debug, PartialEq, Eq)]
pub struct Suite {
    pub package: &'static str,
    /// The packages whose tests run, starting with the crate itself.
    pub tests: &'static [&'static str],
    /// Tests are skipped if their name contains one of these: they take long, and check the tests or the storage rather than the crate's
    /// code.
    pub skipped: &'static [&'static str],
    pub environment: &'static [(&'static str, &'static str)],
}

impl Suite {
    /// The tests in stages, each run only against the mutants that the earlier stages missed. The crate's own tests notice most mistakes,
    /// and building and running them takes a fraction of the time.
    pub fn stages(&self) -> impl Iterator<Item = &'static [&'static str]> {
        [&self.tests[..1], self.tests].into_iter().skip(usize::from(self.tests.len() == 1))
    }

    /// A fingerprint of everything that the mutants are made from: as long as it is the same, the mutants are too. (Test files are not
    /// mutated.)
    pub fn fingerprint(&self, tree: &Tree) -> String {
        let sources = format!("/{}/src/", self.package);
        let mutated = |path: &str| path.contains(&sources) && !path.ends_with("/tests.rs");
        let mut files: Vec<_> = tree.files.iter().filter(|file| mutated(&file.path)).collect();
        files.sort_by_key(|file| &file.path);
        let mut hasher = DefaultHasher::new();
        TOOL.hash(&mut hasher);
        for file in files {
            (&file.path, &file.text).hash(&mut hasher);
        }
        format!("{:016x}", hasher.finish())
    }
}

/// Tests of the simulator that do not check the crate's code: they check that its own checks work, that a run can be repeated exactly, and
/// how the log handles a torn tail.
const SIMULATOR_SELF_TESTS: &[&str] = &["sabotage", "played_twice", "tails_torn"];

/// The crates that hold the project's guarantees and do no I/O.
const SUITES: [Suite; 3] = [
    Suite { package: "paxos", tests: &["paxos"], skipped: &["found_out"], environment: &[("STORM_SEEDS", "400")] },
    Suite { package: "shard", tests: &["shard", "sim"], skipped: SIMULATOR_SELF_TESTS, environment: &[] },
    Suite { package: "host", tests: &["host", "sim"], skipped: SIMULATOR_SELF_TESTS, environment: &[] },
];

pub fn all() -> Vec<&'static Suite> {
    SUITES.iter().collect()
}

/// The suites of these packages, or all suites if none is named.
pub fn choose(names: &[String]) -> Result<Vec<&'static Suite>, Failure> {
    let known = |name: &String| SUITES.iter().any(|suite| suite.package == *name);
    if let Some(unknown) = names.iter().find(|name| !known(name)) {
        let packages = SUITES.each_ref().map(|suite| suite.package).join(", ");
        return Err(Failure::Usage(format!("mutants are made in {packages}, not in '{unknown}'")));
    }
    let chosen = |suite: &&Suite| names.is_empty() || names.iter().any(|name| name == suite.package);
    Ok(SUITES.iter().filter(chosen).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::tree::File;

    #[test]
    fn fingerprint_changes_with_the_sources_of_the_package_alone() {
        let tree = |sources: &[(&str, &str)]| {
            let file = |(path, text): &(&str, &str)| File { path: (*path).to_owned(), text: (*text).to_owned() };
            Tree { files: sources.iter().map(file).collect(), ..Tree::default() }
        };
        let of = |sources: &[(&str, &str)]| SUITES[0].fingerprint(&tree(sources));
        let (code, test) =
            (("crates/engine/paxos/src/lib.rs", "fn f() {}"), ("crates/engine/paxos/tests/a.rs", "fn t() {}"));
        assert_eq!(of(&[code]), of(&[test, ("crates/engine/paxos/src/quorum/tests.rs", "fn t() {}"), code]));
        assert_ne!(of(&[code]), of(&[(code.0, "fn g() {}")]));
    }

    #[test]
    fn its_own_tests_come_first_and_alone() {
        assert!(SUITES.iter().all(|suite| suite.tests[0] == suite.package));
        let stages = SUITES.each_ref().map(|suite| suite.stages().map(<[_]>::len).collect::<Vec<_>>());
        assert_eq!(stages, [vec![1], vec![1, 2], vec![1, 2]]);
    }

    #[test]
    fn packages_are_chosen_by_name_and_all_without() {
        let packages = |names: &[&str]| {
            let names: Vec<_> = names.iter().map(|&name| name.to_owned()).collect();
            choose(&names).map(|suites| suites.iter().map(|suite| suite.package).collect::<Vec<_>>())
        };
        assert_eq!(packages(&[]).unwrap(), ["paxos", "shard", "host"]);
        assert_eq!(packages(&["host"]).unwrap(), ["host"]);
        let failure = packages(&["--all"]).unwrap_err();
        assert!(failure.status() == 2 && failure.to_string().contains("not in '--all'"), "{failure}");
    }
}
