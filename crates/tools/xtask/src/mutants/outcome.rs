//! The outcome of each mutant so far. The tool keeps the results of its last run only. With `--iterate` it leaves out mutants that were
//! caught before, but no longer reports why, so the settled ones are recorded here before each run.

use super::unwritable;
use crate::Failure;
use crate::workspace::read;
use std::{collections::BTreeSet, fs, path::Path};

/// The mutants of a crate by outcome, under the names that the tool gives them.
#[derive(Debug, Default)]
pub struct Outcomes {
    /// A test failed.
    pub killed: BTreeSet<String>,
    /// It does not compile.
    pub unviable: BTreeSet<String>,
    /// The tests did not end in time.
    pub timed_out: BTreeSet<String>,
    /// No test failed.
    pub survived: BTreeSet<String>,
}

/// The file with the fingerprint of the sources that the results belong to.
const FINGERPRINT: &str = "sources";
/// The files with what earlier runs have settled.
const KILLED: &str = "killed";
const UNVIABLE: &str = "unviable";

/// Prepares `folder` for a run that starts from nothing.
pub fn begin(folder: &Path) -> Result<(), Failure> {
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(unwritable(folder))?;
    }
    fs::create_dir_all(folder).map_err(unwritable(folder))
}

/// Prepares `folder` for continuing the last run, if the code is still the same. (A killed mutant counts as killed from then on, even if
/// the tests have become weaker since.)
pub fn resume(folder: &Path, fingerprint: &str) -> Result<(), Failure> {
    let path = folder.join(FINGERPRINT);
    if fs::read_to_string(&path).is_ok_and(|known| known == fingerprint) {
        return Outcomes::read(folder).map(drop);
    }
    begin(folder)?;
    fs::write(&path, fingerprint).map_err(unwritable(&path))
}

impl Outcomes {
    /// Reads all outcomes, and records those that are settled.
    pub fn read(folder: &Path) -> Result<Self, Failure> {
        Ok(Self {
            killed: accumulate(&folder.join(KILLED), &folder.join("mutants.out/caught.txt"))?,
            unviable: accumulate(&folder.join(UNVIABLE), &folder.join("mutants.out/unviable.txt"))?,
            timed_out: lines(&folder.join("mutants.out/timeout.txt"))?,
            survived: lines(&folder.join("mutants.out/missed.txt"))?,
        })
    }
}

/// Adds the findings of the tool's last run to those of earlier runs.
fn accumulate(kept: &Path, news: &Path) -> Result<BTreeSet<String>, Failure> {
    let mut names = lines(kept)?;
    names.append(&mut lines(news)?);
    let text: String = names.iter().flat_map(|name| [name, "\n"]).collect();
    fs::write(kept, text).map_err(unwritable(kept))?;
    Ok(names)
}

/// The lines of a file; none if it does not exist, because the tool never ran or found nothing to do.
fn lines(path: &Path) -> Result<BTreeSet<String>, Failure> {
    if !path.exists() {
        return Ok(BTreeSet::new());
    }
    let text = read(path)?;
    Ok(text.lines().map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes the files that the tool leaves behind after a run.
    fn ran(folder: &Path, caught: &str, missed: &str) {
        let out = folder.join("mutants.out");
        fs::create_dir_all(&out).unwrap();
        fs::write(out.join("caught.txt"), caught).unwrap();
        fs::write(out.join("missed.txt"), missed).unwrap();
    }

    #[test]
    fn mutants_killed_before_an_interruption_stay_killed_until_the_code_changes() {
        let folder = std::env::temp_dir().join(format!("xtask-outcomes-{}", std::process::id()));
        let sizes =
            || Outcomes::read(&folder).map(|outcomes| (outcomes.killed.len(), outcomes.survived.len())).unwrap();
        resume(&folder, "v1").unwrap();
        ran(&folder, "a\nb\n", "c\nd\n");
        resume(&folder, "v1").unwrap();
        ran(&folder, "c\n", "d\n");
        assert_eq!(sizes(), (3, 1), "a and b were left out, c was killed by a new test");
        resume(&folder, "v2").unwrap();
        assert_eq!(sizes(), (0, 0));
        fs::remove_dir_all(&folder).unwrap();
    }
}
