//! The lab's tables and diagrams for the terminal.

use crate::output::text;
use lab::{Check, Experiment, Finding, Protocol, Report, Run, Story, Sweep, diagram};
use std::fmt::Write;

const WIDTH: usize = 110;

/// A story's table, and with `diagrams` the diagram of each run.
pub fn story(experiment: &Experiment<'_>, runs: &[Run], diagrams: bool) -> String {
    let story = experiment.story;
    let mut out = format!("{} ({}, seed {})\n{}", story.title, story.name, experiment.seed, wrap(&story.about));
    if let Some(latencies) = experiment.latencies {
        let nodes = runs.iter().map(|run| run.report.nodes).max().unwrap_or(0);
        let homes = (1..=nodes).zip(latencies.regions()).map(|(node, region)| format!("n{node} is in {region}"));
        out += &wrap(&format!("{}.", text::list(homes)));
    }
    let mut header = vec!["protocol", "nodes", "decided", "agreement", "blocked", "delays", "messages", "syncs"];
    header.extend(experiment.latencies.map(|_| "ms"));
    header.push("outcome");
    let mut rows = vec![header.into_iter().map(str::to_owned).collect()];
    rows.extend(runs.iter().map(|run| row(experiment, &run.report)));
    let _ = write!(out, "\n{}", text::table(&rows));
    if story.swept_node().is_some() && experiment.after.is_none() {
        out += "\nEach row is the protocol's worst run. --after N shows another.\n";
    }
    if diagrams {
        for run in runs {
            let _ = write!(out, "\n{}\n{}", caption(story, &run.report), diagram::text(&run.trace));
        }
    } else {
        out += "\nName a protocol to see its messages. `icefarm lab --list` has the other stories.\n";
    }
    out
}

fn row(experiment: &Experiment<'_>, report: &Report) -> Vec<String> {
    // Capitals mark the bad answer.
    let flag = |value: bool, good: bool| {
        let word = if value { "yes" } else { "no" };
        if value == good { word.to_owned() } else { word.to_uppercase() }
    };
    let mut row = vec![
        report.protocol.to_owned(),
        report.nodes.to_string(),
        flag(report.decided, true),
        flag(report.agreement, true),
        flag(report.blocked, false),
        if report.decided { report.delays.to_string() } else { String::new() },
        report.messages.to_string(),
        report.syncs.to_string(),
    ];
    row.extend(experiment.latencies.map(|_| report.time_ms.map_or(String::new(), |ms| format!("{ms:7.1}"))));
    let mut outcome = outcome(report);
    if let Some(Sweep { outcomes, aborts, truncated }) = &report.sweep {
        let alike = outcomes.iter().filter(|&&outcome| outcome == report.outcome).count();
        outcome = format!(
            "{} in {alike} of {}{} runs",
            report.outcome,
            if *truncated { "the first " } else { "" },
            outcomes.len()
        );
        if *aborts > 0 {
            let _ = write!(outcome, "; {aborts} for nobody");
        }
    } else if experiment.after.is_some() && report.after.is_none() {
        outcome += " (the run ends before the fault)";
    }
    if report.cut_off && !report.decided {
        outcome += " (cut off)";
    }
    if let Some(expected) = report.expected.filter(|_| report.is_surprising()) {
        let _ = write!(outcome, " (the story expects: {expected})");
    }
    row.push(outcome);
    row
}

fn outcome(report: &Report) -> String {
    match &report.winner {
        Some(winner) if report.agreement => format!("{}: {winner}", report.outcome),
        _ => report.outcome.to_string(),
    }
}

/// The heading of a run's diagram.
pub fn caption(story: &Story, report: &Report) -> String {
    let fault = story
        .swept_node()
        .zip(report.after)
        .map(|(node, after)| format!(", with the fault after {} of {node}", text::count(after as u64, "action")));
    format!("{} in {}{} ({})", report.protocol, story.name, fault.unwrap_or_default(), outcome(report))
}

/// One line about a search, and with `detail` its trace and its lesson.
pub fn finding(check: &Check, finding: &Finding, detail: bool) -> String {
    let verdict = match (finding.fault, &finding.trace) {
        (Some(fault), Some(trace)) => format!("{fault} in {}", text::count(trace.steps.len() as u64, "step")),
        _ => "no fault".to_owned(),
    };
    let states = text::count(finding.states as u64, "state");
    let mut out = format!("{:20}  {verdict:19}  {states:>16}  {}\n", finding.name, finding.bound);
    if let (Some(trace), Some(explanation), true) = (&finding.trace, &finding.explanation, detail) {
        let lesson = check.mistake.map(|(_, lesson)| wrap(lesson)).unwrap_or_default();
        let _ = write!(out, "\n{}\nThe fault: {explanation}.\n{lesson}\n", diagram::text(trace));
    }
    out
}

/// The heading of a search's diagram.
pub fn finding_caption(finding: &Finding) -> String {
    format!("{}: {}", finding.name, finding.explanation.as_deref().unwrap_or("no fault"))
}

/// What `--list` prints.
pub fn catalogue(stories: &[Story]) -> String {
    fn section<'a>(heading: &str, rows: impl Iterator<Item = (&'a str, &'a str)>) -> String {
        let rows: Vec<Vec<String>> = rows.map(|(name, text)| vec![format!("  {name:20}"), text.to_owned()]).collect();
        format!("{heading}\n{}", text::table(&rows))
    }
    let first_sentence = |lesson: &'static str| lesson.split_inclusive('.').next().unwrap_or(lesson);
    let mistakes = super::mistakes().map(|(check, lesson)| (check.name, first_sentence(lesson)));
    let titles = |textbook: bool| {
        stories.iter().filter(move |story| story.textbook == textbook).map(|story| (&*story.name, &*story.title))
    };
    [
        section("Stories (--story NAME)", titles(false)),
        section("Textbook runs (--story NAME)", titles(true)),
        section("Protocols", Protocol::all().iter().map(|protocol| (protocol.name, protocol.summary))),
        section("Famous mistakes (--search NAME)", mistakes),
    ]
    .join("\n")
}

/// A paragraph as lines that end with a line feed.
fn wrap(text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut().filter(|line| line.len() + word.len() < WIDTH) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines.into_iter().map(|line| line + "\n").collect()
}
