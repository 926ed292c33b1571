//! Checks that `shard` and `host` reach the game only through `shard::game`. Their tests may use the game's crates directly.

use super::{Finding, tree::Tree};

const ENGINE: [&str; 2] = ["crates/engine/shard/src/", "crates/engine/host/src/"];
const GAME: [&str; 4] = ["world::", "actions::", "intershard::", "land::"];
const INTERFACE: &str = "crates/engine/shard/src/game/";
/// The paths of test files contain one of these.
const TESTS: [&str; 2] = ["/tests/", "/tests.rs"];

pub fn check(tree: &Tree) -> Vec<Finding> {
    let is_engine = |path: &str| {
        ENGINE.iter().any(|folder| path.starts_with(folder))
            && !path.starts_with(INTERFACE)
            && !TESTS.iter().any(|part| path.contains(part))
    };
    let mut findings = Vec::new();
    for file in tree.files.iter().filter(|file| is_engine(&file.path)) {
        for line in file.lines().take_while(|line| line.code != "mod tests {") {
            if line.paths().any(|path| GAME.iter().any(|name| path.starts_with(name)))
                || line.code.contains(".land()")
                || line.code.contains("Game::land")
            {
                findings.push(Finding::error(
                    file.path.as_str(),
                    line.number,
                    "the engine reaches the game only through `shard::game`",
                ));
            }
        }
    }
    findings
}

/// The crates that carry writes see only their envelope.
pub fn verbs(tree: &Tree) -> Vec<Finding> {
    const CARRIERS: [&str; 3] = ["/host/src/", "/node/src/", "/client-proto/src/"];
    const VERBS: [&str; 7] =
        ["Command::", "Verb::", "Deed::", "Bargain::", "KeyedCommand::", "OwnAction::", "Rejection::"];
    let is_in = |path: &str, parts: &[&str]| parts.iter().any(|part| path.contains(part));

    let mut findings = Vec::new();
    for file in tree.files.iter().filter(|file| is_in(&file.path, &CARRIERS) && !is_in(&file.path, &TESTS)) {
        for line in file.lines().take_while(|line| line.code != "mod tests {") {
            if VERBS.iter().any(|verb| line.code.contains(verb)) {
                findings.push(Finding::error(
                    file.path.as_str(),
                    line.number,
                    "this crate names no verb: ask the `Envelope`",
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::tree::File;

    #[test]
    fn carriers_name_no_verb() {
        let tree = File::alone("crates/services/node/src/a.rs", "Envelope::Command(..)\nCommand::Buy { .. }");
        assert_eq!(verbs(&tree).iter().map(|finding| finding.line).collect::<Vec<_>>(), [2]);
    }

    #[test]
    fn only_the_interface_and_tests_may_name_the_game() {
        let text =
            "use world::Land;\nlet x = game.land();\nlet y = other_world::id();\nmod tests {\nuse world::Land;\n";
        let lines = |path| check(&File::alone(path, text)).iter().map(|finding| finding.line).collect::<Vec<_>>();
        assert_eq!(lines("crates/engine/host/src/routing.rs"), [1, 2]);
        assert_eq!(
            [lines("crates/engine/shard/src/game/apply.rs"), lines("crates/engine/shard/src/reads/tests.rs")],
            [[0; 0]; 2]
        );
    }
}
