//! Checks that the top-level modules of the large crates do not import each other in a cycle.
//!
//! A top-level module is a file or a folder directly under `src/`. An import is a path `crate::module` outside comments and test code.

use super::{
    Finding,
    tree::{File, Tree},
};
use std::collections::{BTreeMap, BTreeSet};

const CRATES: [&str; 5] = ["model/land", "engine/host", "engine/shard", "services/gateway", "cli"];

pub fn check(tree: &Tree) -> Vec<Finding> {
    CRATES.iter().flat_map(|name| cycles(tree, &format!("crates/{name}/src/"))).collect()
}

/// Reports each import that is part of a cycle, once for each pair of modules.
fn cycles(tree: &Tree, sources: &str) -> Vec<Finding> {
    let files = || tree.files.iter().filter(|file| file.path.starts_with(sources) && file.extension() == "rs");
    let test_modules: Vec<String> = files().flat_map(test_modules).collect();
    let mut imports: BTreeMap<(&str, String), &str> = BTreeMap::new();
    for file in files().filter(|file| !test_modules.iter().any(|prefix| file.path.starts_with(prefix))) {
        let from = file.path[sources.len()..].split(['/', '.']).next().unwrap_or_default();
        for to in imported(&without_tests(file)).into_iter().filter(|to| to != from) {
            imports.entry((from, to)).or_insert(&file.path);
        }
    }
    let reaches = |start: &str, goal: &str| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![start]);
        while let Some(module) = open.pop() {
            let next = imports.keys().filter(|(from, _)| *from == module).map(|(_, to)| to.as_str());
            open.extend(next.filter(|to| seen.insert(*to)));
        }
        seen.contains(goal)
    };
    let cyclic = imports.iter().filter(|((from, to), _)| reaches(to, from));
    let problem = |from, to| format!("import cycle: `{from}` imports `{to}`, which depends on `{from}`");
    cyclic.map(|((from, to), path)| Finding::error(*path, 0, problem(from, to))).collect()
}

/// The path prefixes of the modules that a file declares for tests only.
fn test_modules(file: &File) -> Vec<String> {
    let stem = file.path.trim_end_matches(".rs");
    let folder = ["/mod", "/lib", "/main"].iter().find_map(|root| stem.strip_suffix(root)).unwrap_or(stem);
    let items = file.text.split("#[cfg(test)]\n").skip(1).filter_map(|rest| rest.lines().next());
    let names = items.filter_map(|item| item.strip_suffix(';')?.split_once("mod "));
    names.flat_map(|(_, name)| [format!("{folder}/{name}.rs"), format!("{folder}/{name}/")]).collect()
}

/// The code without the items under `#[cfg(test)]`. Such an item ends at a `;`, `,` or `}` that is indented like its attribute.
fn without_tests(file: &File) -> String {
    let (mut code, mut test_indent) = (String::new(), None);
    for line in file.lines() {
        let (indent, text) = (line.code.len() - line.code.trim_start().len(), line.code.trim());
        match test_indent {
            Some(item) if item == indent && text.ends_with([';', ',', '}']) => test_indent = None,
            Some(_) => {}
            None if text == "#[cfg(test)]" => test_indent = Some(indent),
            None => code.extend([text, " "]),
        }
    }
    code
}

/// The first segment of each `crate::` path, also within a group such as `crate::{a::X, b::{Y, Z}}`.
fn imported(code: &str) -> Vec<String> {
    let name = |path: &str| path.trim_start().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    let mut names = Vec::new();
    for path in code.split("crate::").skip(1) {
        names.push(name(path));
        let mut depth = 0;
        for (at, next) in path.char_indices() {
            depth += i32::from(next == '{') - i32::from(next == '}');
            match (depth, next) {
                (..=0, _) => break,
                (1, '{' | ',') => names.push(name(&path[at + 1..])),
                _ => {}
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The files with findings, if `a` imports `b`, `b` imports `c`, and `c.rs` has this text.
    fn found(c: &str) -> Vec<String> {
        let files = [
            ("a.rs", "use crate::{\n    d::{c, X},\n    b::Y,\n};"),
            ("b/inner.rs", "fn f() { crate::c::g(crate::b::Z) }"),
            ("c.rs", c),
            ("c/fixture.rs", if c.contains("mod fixture") { "use crate::a;" } else { "" }),
        ];
        let files =
            files.map(|(path, text)| File { path: format!("crates/engine/host/src/{path}"), text: text.to_owned() });
        let findings = check(&Tree { files: files.into(), ..Tree::default() });
        findings.iter().map(|finding| finding.path.replace("crates/engine/host/src/", "")).collect()
    }

    #[test]
    fn every_import_of_a_cycle_is_found() {
        for c in ["use crate::a::X;", "mod fixture;", "#[cfg(test)]\nfn t() {\n    g();\n}\nuse crate::{d, a};"] {
            assert_eq!(found(c).len(), 3, "{c}");
        }
        assert_eq!(found("use crate::b;"), ["b/inner.rs", "c.rs"]);
    }

    #[test]
    fn comments_strings_and_test_code_import_nothing() {
        let tests = "#[cfg(test)]\nmod tests {\n    use super::*;\n    use crate::a;\n}";
        for c in ["/// [`crate::a`]", "f(\"crate::a\");", "#[cfg(test)]\nmod fixture;", tests] {
            assert_eq!(found(c), [""; 0], "{c}");
        }
    }
}
