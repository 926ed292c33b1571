//! Checks the subjects of commits: an imperative, short enough to be read in a list.

use super::Finding;
use std::process::Command;

/// Earlier commits stay as they are.
const SINCE: &str = "--since=2026-12-20";
/// The number of characters that a list shows of a subject.
const MAX_SUBJECT: usize = 72;
/// Imperatives that end like other forms of a verb.
const IMPERATIVES: [&str; 10] =
    ["Bring", "Embed", "Exceed", "Feed", "Need", "Proceed", "Ring", "Seed", "Speed", "String"];

/// Checks the commits of this repository, if this is one.
pub fn check() -> Vec<Finding> {
    let log = Command::new("git").args(["log", SINCE, "--no-merges", "--format=%h %s"]).output();
    let log = log.ok().filter(|log| log.status.success()).map(|log| String::from_utf8_lossy(&log.stdout).into_owned());
    log.unwrap_or_default().lines().filter_map(check_subject).collect()
}

fn check_subject(line: &str) -> Option<Finding> {
    let (commit, subject) = line.split_once(' ')?;
    let length = subject.chars().count();
    let problem = if length > MAX_SUBJECT {
        format!("its subject has {length} characters, at most {MAX_SUBJECT} are allowed")
    } else if !is_imperative(subject) || subject.ends_with('.') {
        format!("'{subject}': a subject is an imperative, such as 'Add ...', without a full stop")
    } else {
        return None;
    };
    Some(Finding::error(format!("commit {commit}"), 0, problem))
}

/// Whether a subject begins with an imperative, as far as its ending tells.
fn is_imperative(subject: &str) -> bool {
    let word = subject.split_whitespace().next().unwrap_or_default();
    let other = word.ends_with("ed") || word.ends_with("ing") || word.ends_with('s') && !word.ends_with("ss");
    word.starts_with(char::is_uppercase) && (!other || IMPERATIVES.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_imperative_is_accepted() {
        for subject in ["Let nodes join", "Address a review", "Feed the bots", &format!("Add {}", "x".repeat(68))] {
            assert_eq!(check_subject(&format!("a1b2c3 {subject}")), None, "{subject}");
        }
    }

    #[test]
    fn anything_else_is_found() {
        for subject in ["Added nodes", "Fixes a bug", "Adding things", "let nodes join", "Let nodes join."] {
            assert!(
                check_subject(&format!("a1b2c3 {subject}")).is_some_and(|finding| finding.path == "commit a1b2c3"),
                "{subject}"
            );
        }
        assert!(
            check_subject(&format!("a1b2c3 Add {}", "x".repeat(69)))
                .is_some_and(|finding| finding.problem.contains("73"))
        );
    }
}
