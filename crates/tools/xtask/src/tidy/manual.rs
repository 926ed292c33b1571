//! The manual agrees with the tree: its links lead somewhere, and it explains every reason of a rejection.

use super::Finding;
use super::tree::{File, Tree};

const REFUSALS: &str = "docs/reference/refusals.md";
/// The files in which a function `reason` names the reasons.
const REASONS: [&str; 2] = ["crates/model/world/src/rejection.rs", "crates/model/actions/src/outcome.rs"];
/// The links to files with these extensions are checked.
const CHECKED: [&str; 4] = [".md", ".rs", ".toml", ".ts"];
/// Pages whose links are meant for another folder: the archive's README, templates, and a copy that `npm pack` makes.
const MOVED: [&str; 3] =
    ["crates/icefarm/package/README.md", "load/figures/tables.md", "game-client/packages/sdk/protocol.md"];

pub fn links(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for page in tree.files.iter().filter(|file| file.extension() == "md" && !MOVED.contains(&file.path.as_str())) {
        for (number, line) in prose(&page.text) {
            let targets = line.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
            let problems = targets.filter_map(|target| broken(tree, page, target));
            findings.extend(problems.map(|problem| Finding::error(&page.path, number, problem)));
        }
    }
    findings
}

pub fn reasons(tree: &Tree) -> Vec<Finding> {
    let Some(table) = tree.text(REFUSALS) else { return Vec::new() };
    let functions =
        REASONS.iter().filter_map(|path| tree.text(path)?.split_once("fn reason(")?.1.split("\n    }").next());
    let words = functions.flat_map(|function| function.split('"').skip(1).step_by(2));
    let missing = words.filter(|word| !table.contains(&format!("\n| `{word}` |")));
    missing.map(|word| Finding::error(REFUSALS, 0, format!("the reason `{word}` has no row"))).collect()
}

/// The lines outside of code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_code = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        is_code ^= line.trim_start().starts_with("```");
        !is_code
    })
}

fn broken(tree: &Tree, page: &File, target: &str) -> Option<String> {
    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    let text = match path {
        "" => Some(page.text.as_str()),
        _ if path.contains("://") || !CHECKED.iter().any(|extension| path.ends_with(extension)) => return None,
        _ => tree.text(&resolve(&page.path, path)),
    };
    let Some(text) = text else { return Some(format!("the link {target} leads to no file")) };

    let is_found = anchor.is_empty() || prose(text).any(|(_, line)| line.starts_with('#') && anchor_of(line) == anchor);
    (!is_found).then(|| format!("the link {target} leads to no heading"))
}

fn resolve(page: &str, link: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." => {}
            name => parts.push(name),
        }
    }
    parts.join("/")
}

/// The anchor that GitHub gives a heading.
fn anchor_of(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|sign| sign.is_alphanumeric() || "-_".contains(*sign)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> Tree {
        let mut tree = File::alone("README.md", "");
        tree.files =
            files.iter().map(|(path, text)| File { path: (*path).to_owned(), text: (*text).to_owned() }).collect();
        tree
    }

    #[test]
    fn a_link_to_a_missing_file_or_heading_is_found() {
        let page = "# A player's `land`\n[a](#a-players-land) [b](../README.md#limits) [c](https://example.org/x.md)\n\
                    [d](gone.md) [e](../README.md#run)\n```\n[f](code.md)\n```\n";
        let found = links(&tree(&[("README.md", "## Limits\n```\n# run\n```\n"), ("docs/a.md", page)]));
        let found: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert_eq!(
            found,
            [
                "docs/a.md:3: the link gone.md leads to no file",
                "docs/a.md:3: the link ../README.md#run leads to no heading"
            ]
        );
    }

    #[test]
    fn a_reason_without_a_row_is_found() {
        let source =
            "fn reason(&self) {\n        A => \"ripe\",\n        B => \"locked\",\n    }\n fn other() { \"word\" }";
        let found = reasons(&tree(&[(REASONS[0], source), (REFUSALS, "\n| `ripe` | not `locked` |")]));
        assert_eq!(found, [Finding::error(REFUSALS, 0, "the reason `locked` has no row")]);
    }
}
