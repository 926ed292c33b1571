//! The oldest glibc that runs the programs. It depends on the machine that builds them, so the archive's README gets the measured version.

use crate::{
    Failure,
    workspace::{capture, read, write},
};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// What the README says in the repository: the result of a build on Debian 12.
const STATED: &str = "glibc 2.34 or later";

/// Makes `readme` state the highest version that any of the `programs` needs.
pub fn state(programs: &[PathBuf], readme: &Path) -> Result<(), Failure> {
    let headers = capture(Command::new("objdump").arg("--private-headers").args(programs))?;
    let text = read(readme)?;
    let problem = || Failure::Missing("objdump finds no glibc version in the programs".to_owned());
    write(readme, stating(&text, &headers).ok_or_else(problem)?.as_bytes())
}

/// `readme` with the highest version among the references in objdump's `headers`.
fn stating(readme: &str, headers: &str) -> Option<String> {
    let numbers = |version: &str| version.split('.').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>();
    let versions = headers.split_whitespace().filter_map(|word| word.strip_prefix("GLIBC_"));
    let (_, needed) = versions.filter_map(|version| Some((numbers(version)?, version))).max()?;
    Some(readme.replace(STATED, &format!("glibc {needed} or later")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_readme_states_the_highest_version_that_the_program_refers_to() {
        let readme = include_str!("../../../../icefarm/package/README.md");
        let headers = "  required from libc.so.6:\n 0x0d696919 0x00 17 GLIBC_2.9\n 0x069691b9 0x00 02 GLIBC_2.39\n \
                       0x09691a75 0x00 03 GLIBC_2.2.5\n 0x0963cf85 0x00 04 GLIBC_PRIVATE\n";
        let stated = stating(readme, headers).expect("a version");
        assert!(stated.contains("glibc 2.39 or later") && !stated.contains("2.34"), "{stated}");
        assert_eq!(stating(readme, ""), None);
    }
}
