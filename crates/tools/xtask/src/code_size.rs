//! The budgets for the machine code of `icefarm`. The time of a build grows with it, and one generic call can add a megabyte.

use crate::{Failure, workspace::capture};
use std::{path::Path, process::Command};

/// The budget of the build that the tests run, in bytes. CI checks it.
pub const DEV_BUDGET: u64 = 60_000_000;
/// The budget of the release build, in bytes. `dist` checks it.
pub const RELEASE_BUDGET: u64 = 34_000_000;

/// Fails if the `.text` section of `program` exceeds `budget`.
pub fn check(program: &Path, budget: u64) -> Result<(), Failure> {
    let malformed = |problem| Failure::Malformed { path: program.display().to_string(), problem };
    let sections = capture(Command::new("size").args(["--format=sysv", "--radix=10"]).arg(program))?;
    let text = sections.lines().find_map(|line| line.strip_prefix(".text ")?.split_whitespace().next()?.parse().ok());
    let bytes: u64 = text.ok_or_else(|| malformed("`size` finds no section .text".to_owned()))?;

    let summary = format!("{bytes} bytes of machine code; the budget is {budget}");
    if bytes > budget {
        return Err(malformed(format!("{summary}. CONTRIBUTING.md says how to find what has grown")));
    }
    println!("{summary}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_above_its_budget_fails() {
        let program = std::env::current_exe().unwrap();
        assert!(check(&program, program.metadata().unwrap().len()).is_ok());
        let failure = check(&program, 100_000).unwrap_err().to_string();
        assert!(failure.contains("bytes of machine code; the budget is 100000"), "{failure}");
    }
}
