//! Checks that `shard` and `host` reach the game only through `shard::game`. Their tests may use `world` directly.

use super::{Finding, tree::Tree};

const ENGINE: [&str; 2] = ["crates/engine/shard/src/", "crates/engine/host/src/"];
const INTERFACE: &str = "crates/engine/shard/src/game/";
/// The paths of test files contain one of these.
const TESTS: [&str; 3] = ["/tests/", "/tests.rs", "/formats.rs"];

pub fn check(tree: &Tree) -> Vec<Finding> {
    let is_engine = |path: &str| {
        ENGINE.iter().any(|folder| path.starts_with(folder))
            && !path.starts_with(INTERFACE)
            && !TESTS.iter().any(|part| path.contains(part))
    };
    let mut findings = Vec::new();
    for file in tree.files.iter().filter(|file| is_engine(&file.path)) {
        for line in file.lines().take_while(|line| line.code != "mod tests {") {
            if line
                .code
                .split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':')
                .any(|path| path.starts_with("world::"))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::tree::File;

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
