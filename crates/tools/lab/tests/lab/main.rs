//! The lab through its public interface.
//!
//! | module | what it checks |
//! |---|---|
//! | [`diagrams`] | the two kinds of diagram |
//! | [`files`] | mistakes in story files |
//! | [`messages`] | single messages that a story delivers, delays or drops |
//! | [`papers`] | message counts against published figures |
//! | [`players`] | players' names and fields |
//! | [`random`] | random stories and edits |
//! | [`search`] | the famous mistakes and the sound protocols |
//! | [`stories`] | the built-in stories |
//! | [`textbook`] | the steps of the textbook runs |
#![expect(clippy::unwrap_used, reason = "helpers of tests")]

mod diagrams;
mod files;
mod messages;
mod papers;
mod players;
mod random;
mod search;
mod stories;
mod textbook;

use lab::{Experiment, Protocol, Run, Story, Trace, diagram, trace::Fate};

const ANNA: &str = r#"request = [{ player = "anna", node = "n1" }]"#;

const MANUAL: &str = include_str!("../../../../../docs/lab.md");

fn story(text: &str) -> Story {
    Story::parse("test", "test.toml", text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn play(story: &Story, protocol: &str) -> Run {
    Experiment::new(story).play(Protocol::find(protocol).unwrap()).unwrap()
}

/// Each step in words, such as "n1 > n2: accept anna; syncs; anna is chosen".
fn lines(trace: &Trace) -> Vec<String> {
    let line = |(number, step): (usize, &lab::trace::Step)| {
        let message = trace.messages.iter().find(|message| message.fate == Fate::Delivered(number));
        let route = message.map(|message| format!("{} > {}: ", message.from, message.to)).unwrap_or_default();
        let lie = message.filter(|message| message.forged).map(|_| "a lie".to_owned());
        let effects = Some(step.effects()).filter(|effects| !effects.is_empty());
        let chosen = step.chosen.as_ref().map(|value| format!("{value} is chosen"));
        [Some(route + &step.text), lie, effects, chosen].into_iter().flatten().collect::<Vec<_>>().join("; ")
    };
    (1..).zip(&trace.steps).map(line).collect()
}

/// Asserts that these [`lines`] occur in this order. A `*` stands for any text.
#[track_caller]
fn assert_steps(trace: &Trace, expected: &[&str]) {
    let mut lines = lines(trace).into_iter();
    for pattern in expected {
        let matches = |line: String| match pattern.split_once('*') {
            Some((start, end)) => line.starts_with(start) && line.ends_with(end),
            None => line == *pattern,
        };
        assert!(lines.any(matches), "'{pattern}' is missing or too early in\n{}", diagram::text(trace));
    }
}

/// The last value of a variable of the node with this number.
fn variable<'a>(trace: &'a Trace, node: u32, name: &str) -> &'a str {
    let last = trace.steps.iter().rfind(|step| step.node.is_some_and(|it| it.0 == node)).unwrap();
    &last.state.as_ref().unwrap().variables.iter().find(|(known, _)| *known == name).unwrap().1
}

/// The cells of each row of the manual's table whose header starts like this.
fn manual_table(header: &str) -> Vec<Vec<&'static str>> {
    let rows = MANUAL.lines().skip_while(|line| !line.starts_with(header)).skip(2);
    let cells = |row: &'static str| row.split('|').skip(1).map(|cell| cell.trim_matches([' ', '`', '*'])).collect();
    let table: Vec<_> = rows.take_while(|line| line.starts_with('|')).map(cells).collect();
    assert!(!table.is_empty(), "the manual has no table that starts with '{header}'");
    table
}

/// The number of messages whose label starts with `kind`.
fn count(run: &Run, kind: &str) -> usize {
    run.trace.messages.iter().filter(|message| message.label.starts_with(kind)).count()
}
