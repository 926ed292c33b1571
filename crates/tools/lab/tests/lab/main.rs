//! The lab through its public interface.
//!
//! | module | what it checks |
//! |---|---|
//! | [`diagrams`] | the two kinds of diagram |
//! | [`files`] | mistakes in story files |
//! | [`papers`] | message counts against published figures |
//! | [`random`] | random stories and edits |
//! | [`search`] | the famous mistakes and the sound protocols |
//! | [`stories`] | the built-in stories |
#![expect(clippy::unwrap_used, reason = "helpers of tests")]

mod diagrams;
mod files;
mod papers;
mod random;
mod search;
mod stories;

use lab::{Experiment, Protocol, Run, Story};

const ANNA: &str = r#"request = [{ player = "anna", node = "n1" }]"#;

fn story(text: &str) -> Story {
    Story::parse("test", "test.toml", text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn play(story: &Story, protocol: &str) -> Run {
    Experiment::new(story).play(Protocol::find(protocol).unwrap())
}

/// The number of messages whose label starts with `kind`.
fn count(run: &Run, kind: &str) -> usize {
    run.trace.messages.iter().filter(|message| message.label.starts_with(kind)).count()
}
