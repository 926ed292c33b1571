//! Checks that the sources of pure crates name no clock, thread, environment, file, socket or map with a random order. Clippy can ban only
//! single items (`pure-clippy.toml`); this rule bans whole modules of `std`.

use super::Finding;
use super::layers::{self, Kind};
use super::tree::{File, Tree};

/// Names that may not appear anywhere.
const NAMES: &str = "HashMap HashSet RandomState Instant SystemTime OsRng getrandom tokio thread_rng dashmap";
/// Modules of `std` that may not be named.
const STD_MODULES: &str = "env fs net os process thread";

pub fn check(tree: &Tree) -> Vec<Finding> {
    let is_pure = |name| layers::of(name).is_some_and(|layer| layer.kind == Kind::Pure);
    let pure = tree.members.iter().filter(|member| is_pure(&member.name));
    let sources: Vec<String> = pure.map(|member| format!("{}/src/", member.folder)).collect();
    let is_source = |file: &&File| file.extension() == "rs" && sources.iter().any(|src| file.path.starts_with(src));
    tree.files.iter().filter(is_source).flat_map(impure_names).collect()
}

fn impure_names(file: &File) -> Vec<Finding> {
    let lists = |list: &str, word: &str| list.split(' ').any(|listed| listed == word);
    let (mut findings, mut in_std_group) = (Vec::new(), false);
    for line in file.lines() {
        in_std_group |= line.code.contains("std::{");
        let is_std = |word: &str| in_std_group || line.code.contains(&format!("std::{word}"));
        for word in line.code.split(|c: char| !c.is_alphanumeric() && c != '_') {
            if lists(NAMES, word) || lists(STD_MODULES, word) && is_std(word) {
                findings.push(Finding::error(&file.path, line.number, format!("a pure crate must not name `{word}`")));
            }
        }
        in_std_group &= !line.code.contains(';');
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::tree::Member;

    fn lines(path: &str, text: &str) -> Vec<usize> {
        let world = Member { name: "world".to_owned(), folder: "crates/model/world".to_owned(), ..Member::default() };
        check(&Tree { members: vec![world], ..File::alone(path, text) }).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn impure_names_are_found_in_the_sources_of_pure_crates() {
        for text in [
            "use std::{collections::{BTreeMap, HashSet}, fmt};",
            "let now = Instant::now();",
            "std::fs::remove_file(path);",
            "use std::{fmt, net::TcpStream};",
            "use std::thread as t;",
            "getrandom::fill(&mut bytes);",
        ] {
            assert_eq!(lines("crates/model/world/src/lib.rs", text), [1], "{text}");
            assert!(lines("crates/model/world/tests/golden.rs", text).is_empty(), "{text}");
        }
        assert_eq!(lines("crates/model/world/src/lib.rs", "use std::{\n    env,\n};\nlet process = 1;"), [2]);
    }

    #[test]
    fn comments_literals_and_similar_names_pass() {
        let text = "// a HashMap\nlet s = \"std::fs\";\nstruct InstantCoffee;\nuse crate::thread::Needle;";
        assert!(lines("crates/model/world/src/lib.rs", text).is_empty());
    }
}
