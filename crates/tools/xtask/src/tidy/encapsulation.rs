//! Checks that every piece of state has one owner: no file changes another file's fields.
//!
//! A type with methods that change it (`&mut self`) keeps its fields private. Plain data has no such methods, and its fields may be public.

use super::{
    Finding,
    tree::{File, Tree},
};
use std::collections::BTreeSet;

pub fn check(tree: &Tree) -> Vec<Finding> {
    let is_test = |file: &File| file.path.ends_with("tests.rs") || file.path.ends_with("/tests/mod.rs");
    let is_source = |file: &&File| file.extension() == "rs" && !is_test(file);
    tree.files.iter().filter(is_source).flat_map(shared_fields).collect()
}

/// Public fields of types that have methods that change them.
fn shared_fields(file: &File) -> Vec<Finding> {
    let code = file.lines().map(|line| line.code).collect::<Vec<_>>().join("\n");
    let mutable_types = mutable_types(&code);
    let mut findings = Vec::new();
    let mut inside: Option<&str> = None;
    for (at, line) in code.lines().enumerate() {
        if line.starts_with('}') {
            inside = None;
        } else if let Some(name) = after(line, "struct ").filter(|_| !line.starts_with(' ') && line.ends_with('{')) {
            inside = Some(name);
        } else if let Some(name) = inside.filter(|name| mutable_types.contains(name))
            && ["pub ", "pub("].iter().any(|visibility| line.trim_start().starts_with(visibility))
        {
            let problem =
                format!("`{name}` has methods that change it: keep its fields private, so that no other file does");
            findings.push(Finding::error(file.path.as_str(), at + 1, problem));
        }
    }
    findings
}

/// The types with a method that takes `&mut self`.
fn mutable_types(code: &str) -> BTreeSet<&str> {
    let mut of = None;
    let mut mutable_types = BTreeSet::new();
    for line in code.lines() {
        if line.starts_with("impl") {
            // `impl<T> Trait for Name<T> {` also belongs to `Name`.
            let rest = line
                .split_once(" for ")
                .map_or_else(|| line.split_once(' ').map_or("", |(_, rest)| rest), |(_, rest)| rest);
            of = name(rest);
        } else if line.contains("&mut self,") || line.contains("&mut self)") && line.contains("fn ") {
            mutable_types.extend(of);
        }
    }
    mutable_types
}

fn after<'a>(line: &'a str, word: &str) -> Option<&'a str> {
    name(line.split_once(word)?.1)
}

fn name(text: &str) -> Option<&str> {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    Some(&text[..end]).filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(path: &str, text: &str) -> Vec<usize> {
        check(&File::alone(path, text)).iter().map(|finding| finding.line).collect()
    }

    const OPEN: &str = "pub(crate) struct Queue {\n    pub(crate) next: u64,\n    kept: u64,\n}\n";

    #[test]
    fn a_public_field_of_a_type_with_mutating_methods_is_found() {
        let changes = format!("{OPEN}impl Queue {{\n    fn grow(&mut self) {{}}\n}}\n");
        assert_eq!(lines("crates/engine/host/src/queue.rs", &changes), [2]);
        let drops = format!("{OPEN}impl Drop for Queue {{\n    fn drop(&mut self) {{}}\n}}\n");
        assert_eq!(lines("crates/engine/host/src/queue.rs", &drops), [2]);
    }

    #[test]
    fn plain_data_may_have_public_fields() {
        let reads = format!("{OPEN}impl Queue {{\n    fn len(&self) -> u64 {{ 0 }}\n}}\n");
        assert!(lines("crates/engine/host/src/queue.rs", &reads).is_empty());
    }
}
