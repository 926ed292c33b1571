//! Checks that a table of modules lists exactly the modules that exist, because readers who are looking for something start there.

use super::{
    Finding,
    tree::{File, Tree},
};
use std::collections::BTreeSet;

/// The first line of such a table.
const HEAD: &str = "//! | module |";
pub fn check(tree: &Tree) -> Vec<Finding> {
    tree.files
        .iter()
        .filter(|file| file.extension() == "rs" && file.text.contains(HEAD))
        .flat_map(differences)
        .collect()
}

fn differences(file: &File) -> Vec<Finding> {
    let listed: BTreeSet<&str> = rows(&file.text).flat_map(names).collect();
    let before = std::iter::once("").chain(file.text.lines());
    let declared =
        file.text.lines().zip(before).filter(|(_, before)| *before != "#[cfg(test)]").filter_map(|(line, _)| {
            let (before, name) = line.strip_suffix(';')?.split_once("mod ")?;
            (before.is_empty() || before.starts_with("pub")).then_some(name)
        });
    let declared: BTreeSet<&str> = declared.collect();
    let missing = declared.difference(&listed).map(|name| format!("the table of modules leaves out `{name}`"));
    let gone =
        listed.difference(&declared).map(|name| format!("the table of modules names `{name}`, which is not there"));
    missing.chain(gone).map(|problem| Finding::error(file.path.as_str(), 1, problem)).collect()
}

/// The first cell of each row of the tables of modules.
fn rows(text: &str) -> impl Iterator<Item = &str> {
    let mut inside = false;
    text.lines().filter_map(move |line| {
        inside = line.starts_with(HEAD) || inside && line.starts_with("//! |");
        (inside && !line.starts_with(HEAD)).then(|| line.split('|').nth(1)).flatten()
    })
}

/// The names in backticks: one module or several.
fn names(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(modules: &str) -> Vec<String> {
        let table = "//! A crate.\n//!\n//! | module | what it holds |\n//! |---|---|\n//! | [`one`] | this |\n//! | `two`, `three` | that |\n\n";
        check(&File::alone("src/lib.rs", &format!("{table}{modules}")))
            .into_iter()
            .map(|finding| finding.problem)
            .collect()
    }

    #[test]
    fn a_table_that_names_every_module_is_fine() {
        assert_eq!(problems("mod one;\npub mod two;\npub(crate) mod three;\n#[cfg(test)]\nmod tests;\n"), [""; 0]);
    }

    #[test]
    fn missing_modules_and_modules_that_are_gone_are_found() {
        let found = problems("mod one;\nmod two;\nmod four;\n");
        assert!(
            found.len() == 2 && found[0].contains("leaves out `four`") && found[1].contains("`three`"),
            "{found:?}"
        );
    }
}
