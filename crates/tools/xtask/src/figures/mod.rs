//! `cargo xtask figures`: measures every published figure on one build, and writes the tables.
//!
//! The benchmarks' reports are committed. The tables are generated from them, so `cargo xtask test generated` notices a figure that was
//! typed by hand, and reports of different builds.
//!
//! | module | what it holds |
//! |---|---|
//! | [`runs`] | the benchmarks and their arguments |
//! | [`reports`] | their results, with the build and the machine |
//! | [`template`] | fills a table with values from the reports |

mod reports;
mod runs;
mod template;

use crate::workspace::{Workspace, capture, read, write};
use crate::{Failure, page, run};
use reports::{Origin, Report};
use runs::{RUNS, Run};
use std::collections::BTreeSet;
use std::ops::Range;
use std::process::Command;
use std::time::Instant;

/// The reports of the published figures.
const REPORTS: &str = "load/figures/reports.jsonl";
/// The template of each table.
const TEMPLATES: &str = "load/figures/tables.md";
/// The pages that have these tables.
const PAGES: [&str; 2] = ["README.md", "load/PERFORMANCE.md"];
/// The sizing guide, and the measurements from which `bench slice` computes it.
const SIZING: (&str, &str) = ("docs/sizing.md", "load/slice.json");
/// In the output of `bench slice`, the start of the tables that the guide leaves out: the fit and the runs.
const AFTER_PROJECTION: &str = "\n| fitted CPU";

/// `figures [RUN ...]`: measures what the present build has no report of yet, and the named runs in any case.
pub fn run(again: &[String]) -> Result<(), Failure> {
    if let Some(unknown) = again.iter().find(|name| RUNS.iter().all(|run| run.name != *name)) {
        let known = RUNS.each_ref().map(|run| run.name).join(", ");
        return Err(Failure::Usage(format!("figures has no run '{unknown}', only {known}")));
    }

    let workspace = Workspace::find()?;
    check_marks(&workspace)?;

    // Build first, so that no compiler disturbs a measurement.
    page::build(&workspace)?;
    run::build_for_figures(&workspace)?;
    let origin = Origin::here(&workspace)?;

    let unfinished = workspace.target.join("figures.jsonl");
    let mut reports = if unfinished.exists() { reports::read(&unfinished)? } else { Vec::new() };
    reports.retain(|report| report.origin == origin && !again.contains(&report.run));
    reports.retain(|report| RUNS.iter().any(|run| report.is_of(run)));

    let mut failed = Vec::new();
    for (nth, run) in (1..).zip(&RUNS) {
        if reports.iter().any(|report| report.is_of(run)) {
            continue;
        }
        eprintln!("\n== {nth} of {}: {}", RUNS.len(), run.command());
        match measure(&workspace, run, &origin) {
            Ok(report) => reports.push(report),
            Err(failure) => failed.push(format!("{}: {failure}", run.name)),
        }
        reports::write(&unfinished, &reports)?;
    }

    if !failed.is_empty() {
        let failed = failed.join("\n  ");
        return Err(Failure::Missing(format!(
            "no table was written; the same command repeats what failed:\n  {failed}"
        )));
    }
    publish(&workspace, reports)
}

fn measure(workspace: &Workspace, run: &Run, origin: &Origin) -> Result<Report, Failure> {
    let xtask = std::env::current_exe().map_err(|source| Failure::Start { program: "xtask".to_owned(), source })?;
    let begun = Instant::now();
    let output =
        capture(Command::new(xtask).current_dir(&workspace.root).args(run.arguments.split(' ')).arg("--json"))?;
    Report::new(run, origin, begun.elapsed(), &output)
}

fn publish(workspace: &Workspace, mut reports: Vec<Report>) -> Result<(), Failure> {
    let minutes = reports.iter().map(|report| report.seconds).sum::<u64>() / 60;
    reports.sort_by_key(|report| RUNS.iter().position(|run| report.is_of(run)));
    let (slices, reports): (Vec<Report>, Vec<Report>) = reports.into_iter().partition(|report| report.run == "slice");
    reports::write(&workspace.root.join(REPORTS), &reports)?;
    generate(workspace)?;

    let (guide, input) = (workspace.root.join(SIZING.0), workspace.root.join(SIZING.1));
    let lines: Vec<String> = slices.iter().map(|report| report.result.to_string() + "\n").collect();
    write(&input, lines.concat().as_bytes())?;
    let tables =
        capture(Command::new(workspace.program("icefarm-load")).args(["bench", "slice", "--from"]).arg(&input))?;
    let projection = tables.split_once(AFTER_PROJECTION).map_or(tables.as_str(), |(projection, _)| projection);
    let text = fill(&read(&guide)?, |_| Ok(projection.to_owned())).map_err(|problem| malformed(SIZING.0, problem))?;
    write(&guide, text.as_bytes())?;

    println!("{} and {} have new figures, measured in {minutes} minutes", PAGES.join(", "), SIZING.0);
    Ok(())
}

/// Writes the tables from the committed reports.
pub fn generate(workspace: &Workspace) -> Result<(), Failure> {
    pages(workspace)?.iter().try_for_each(|(page, text)| write(&workspace.root.join(page), text.as_bytes()))
}

/// Fails unless the tables are those of the committed reports.
pub fn verify(workspace: &Workspace) -> Result<(), Failure> {
    for (page, text) in pages(workspace)? {
        if read(&workspace.root.join(page))? != text {
            return Err(malformed(
                page,
                format!("a table differs from {TEMPLATES}: edit that, and run `cargo xtask generate`"),
            ));
        }
    }
    Ok(())
}

/// Each page, with the tables that it should have.
fn pages(workspace: &Workspace) -> Result<Vec<(&'static str, String)>, Failure> {
    check_marks(workspace)?;
    let (reports, templates) = (reports::read(&workspace.root.join(REPORTS))?, read(&workspace.root.join(TEMPLATES))?);
    if reports.windows(2).any(|pair| pair[0].origin != pair[1].origin) {
        return Err(malformed(REPORTS, "the reports are not of one build: run `cargo xtask figures`".to_owned()));
    }

    let table = |name: &str| template::render(&templates[block(&templates, name)?], &reports);
    let page = |page: &'static str| {
        let text = fill(&read(&workspace.root.join(page))?, table).map_err(|problem| malformed(page, problem))?;
        Ok((page, text))
    };
    PAGES.into_iter().map(page).collect()
}

/// Fails unless each template has a place on a page, and each place a template.
fn check_marks(workspace: &Workspace) -> Result<(), Failure> {
    let pages = PAGES.iter().map(|page| read(&workspace.root.join(page))).collect::<Result<String, _>>()?;
    let templates = read(&workspace.root.join(TEMPLATES))?;
    let (placed, known): (BTreeSet<&str>, BTreeSet<&str>) = (names(&pages).collect(), names(&templates).collect());
    match placed.symmetric_difference(&known).next() {
        Some(name) => Err(malformed(TEMPLATES, format!("the table '{name}' must be both here and on a page"))),
        None => Ok(()),
    }
}

/// The names of the tables in a text.
fn names(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| line.strip_prefix("<!-- figures: ")?.strip_suffix(" -->"))
}

/// Replaces what is between each pair of marks by the `table` of that name.
fn fill(page: &str, table: impl Fn(&str) -> Result<String, String>) -> Result<String, String> {
    let mut filled = page.to_owned();
    for name in names(page) {
        filled.replace_range(block(&filled, name)?, &table(name)?);
    }
    Ok(filled)
}

/// What is between the marks of the table `name`.
fn block(text: &str, name: &str) -> Result<Range<usize>, String> {
    let (begin, end) = (format!("<!-- figures: {name} -->\n"), format!("<!-- end of {name} -->"));
    let from = text.find(&begin).ok_or_else(|| format!("{TEMPLATES} has no table '{name}'"))? + begin.len();
    let length = text[from..].find(&end).ok_or_else(|| format!("{end} is missing"))?;
    Ok(from..from + length)
}

fn malformed(path: &str, problem: String) -> Failure {
    Failure::Malformed { path: path.to_owned(), problem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_go_between_their_marks_and_nowhere_else() {
        let page = |a, b| {
            format!(
                "Text.\n<!-- figures: a -->\n{a}<!-- end of a -->\nMore.\n<!-- figures: b -->\n{b}<!-- end of b -->\n"
            )
        };
        assert_eq!(fill(&page("old\n", ""), |name| Ok(format!("new {name}\n"))), Ok(page("new a\n", "new b\n")));
        assert_eq!(
            fill("<!-- figures: a -->\n", |_| Ok(String::new())),
            Err("<!-- end of a --> is missing".to_owned())
        );
    }
}
