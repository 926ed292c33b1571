//! Single messages that a story delivers, delays or drops.

use crate::{ANNA, MANUAL, assert_steps, play, story};
use lab::{Experiment, Outcome, Protocol, Story, diagram, trace::Fate};

/// anna's story with these messages, the first of which is on line 3.
fn with_messages(messages: &[&str], rest: &str) -> Story {
    let tables: Vec<String> = messages.iter().map(|keys| format!("{{ from = 'n1', to = 'n2', {keys} }},")).collect();
    story(&format!("{ANNA}\nmessage = [\n{}\n]\n{rest}", tables.join("\n")))
}

#[test]
fn only_the_named_message_is_dropped() {
    let lost = |keys: &str| {
        let messages = play(&with_messages(&[&format!("{keys}drop = true")], ""), "basic-paxos").trace.messages;
        let lost = messages.into_iter().filter(|message| matches!(message.fate, Fate::Lost(_)));
        lost.map(|message| format!("{}: {}", message.to, message.label)).collect::<Vec<_>>()
    };
    assert_eq!(lost(""), ["n2: prepare 1.n1"]);
    assert_eq!(lost("label = 'prepare 1', "), ["n2: prepare 1.n1"]);
    assert_eq!(lost("label = ' Accept  ANNA', "), ["n2: accept anna in ballot 1.n1"]);
    assert_eq!(lost("nth = 3, "), ["n2: chosen anna"]);
}

#[test]
fn a_delayed_message_is_overtaken_and_the_diagram_says_when_it_was_sent() {
    let trace = play(&with_messages(&["label = 'prepare', delay = 2.5"], ""), "basic-paxos").trace;
    assert_steps(&trace, &["n1 > n2: accept anna*", "n1 > n2: prepare 1.n1", "n2 > n1: accepted anna*"]);
    assert!(diagram::text(&trace).contains("prepare 1.n1 (sent in step 1)"));
}

#[test]
fn a_partition_loses_a_delayed_message_but_not_one_that_the_story_delivers() {
    let fate = |keys| play(&with_messages(&[keys], "fault = [{ partition = ['n1'] }]"), "2pc").trace.messages[0].fate;
    assert_eq!((fate("delay = 3"), fate("deliver_at = 3")), (Fate::Lost(2), Fate::Delivered(3)));
}

#[test]
fn a_message_that_never_occurs_is_an_error_with_its_line_and_its_cause() {
    let cases: [(&[&str], _); 4] = [
        (
            &["label = 'prep', drop = true"],
            "3: 2pc sends no 'prep' message from n1 to n2; it sends 'prepare anna', 'commit anna'",
        ),
        (&["nth = 3, drop = true"], "3: nth is 3, but in 2pc the last message from n1 to n2 is number 2"),
        (
            &["label = 'commit', deliver_at = 1"],
            "3: 2pc sends this 'commit' message from n1 to n2 later than its 'deliver_at'",
        ),
        (
            &["delay = 1", "label = 'prepare', drop = true"],
            "4: in 2pc, line 3 already names this 'prepare' message from n1 to n2",
        ),
    ];
    let error = |story: &Story| Experiment::new(story).play(Protocol::find("2pc").unwrap()).unwrap_err().to_string();
    for (messages, expected) in cases {
        assert_eq!(error(&with_messages(messages, "")), format!("test.toml:{expected}"));
    }

    let unused_link = story(&format!("{ANNA}\nmessage = [{{ from = 'n2', to = 'n3', drop = true }}]"));
    assert_eq!(error(&unused_link), "test.toml:2: 2pc sends no message from n2 to n3; nothing goes that way");
}

#[test]
fn a_message_may_be_missing_from_an_edited_run_and_from_some_runs_of_a_sweep() {
    let story = with_messages(&["label = 'commit', delay = 1"], "");
    let edited = Experiment { edits: vec!["3.kill.1".parse().unwrap()], ..Experiment::new(&story) };
    assert_eq!(edited.play(Protocol::find("2pc").unwrap()).unwrap().report.outcome, Outcome::Block);

    let swept = with_messages(&["label = 'abort', delay = 1"], "fault = [{ crash = 'n3', after = 'each' }]");
    assert_eq!(play(&swept, "2pc").report.outcome, Outcome::Decide);
}

#[test]
fn the_manual_s_story_ends_as_it_expects() {
    let story = story(MANUAL.split("```toml").nth(1).unwrap().split("```").next().unwrap());
    for protocol in story.protocols() {
        let report = play(&story, protocol.name).report;
        assert_eq!(Some(report.outcome), report.expected, "{}", protocol.name);
    }
}
