//! The famous mistakes and the sound protocols.

use crate::{assert_steps, manual_table};
use lab::{Check, Family, Outcome, Protocol, Trace, diagram};

#[test]
fn every_famous_mistake_is_found_with_a_trace_of_the_known_shortest_length() {
    let lengths = Check::all().iter().filter(|check| check.mistake.is_some()).map(|check| {
        let finding = check.run();
        assert_eq!(finding.fault, finding.expected, "{}", check.name);
        let steps = finding.trace.unwrap().steps;
        // The replay must arrive at the very conflict that the search saw, and in its last step.
        let conflict = finding.explanation.filter(|_| finding.fault == Some(Outcome::Diverge));
        assert_eq!(steps.last().unwrap().conflict, conflict, "{}", check.name);
        (check.name, steps.len())
    });
    let known = [
        ("one-acceptor", 4),
        ("accept-first", 3),
        ("accept-all", 6),
        ("check-first", 10),
        ("forgetful-acceptor", 12),
        ("2pc-crash", 8),
        ("3pc-partition", 11),
        ("three-generals", 12),
        ("pbft-two-liars", 14),
    ];
    assert_eq!(lengths.collect::<Vec<_>>(), known);
    let documented = manual_table("| name | mistake |").into_iter().map(|row| (row[0], row[3].parse().unwrap()));
    assert_eq!(documented.collect::<Vec<_>>(), known);
}

/// Asserts that the lesson of a mistake has these words, and its trace these steps.
#[track_caller]
fn assert_shown(name: &str, words: &str, steps: &[&str]) -> Trace {
    let check = Check::all().iter().find(|check| check.name == name).unwrap();
    assert!(check.mistake.unwrap().1.contains(words), "the lesson of {name} has changed");
    let trace = check.run().trace.unwrap();
    assert_steps(&trace, steps);
    trace
}

#[test]
fn the_traces_of_the_mistakes_that_lead_to_paxos_show_what_their_lessons_say() {
    assert_shown("one-acceptor", "single point of failure", &["n1 crashes", "anna asks n2"]);
    assert_shown("accept-first", "can split", &["anna asks n1; syncs", "ben asks n2; syncs", "cleo asks n3; syncs"]);
    assert_shown("accept-all", "two values can be chosen", &["*anna is chosen", "*ben is chosen"]);
    assert_shown(
        "check-first",
        "both find nothing accepted",
        &["n2 > n1: checked, accepted none*", "*anna is chosen", "n3 > n2: checked, accepted none*", "*ben is chosen"],
    );
    assert_shown(
        "forgetful-acceptor",
        "forgets its promise in a restart accepts an older ballot",
        &[
            "ben asks n2; starts ballot 2.n2*",
            "*ben is chosen",
            "n2 restarts from its disk",
            "n1 > n2: accept anna in ballot 1.n1; anna is chosen",
        ],
    );
}

#[test]
fn the_traces_of_the_commit_protocols_show_what_their_lessons_say() {
    let steps = ["n1 crashes", "n1 > n2: prepare anna; syncs", "n1 > n3: prepare anna; syncs"];
    let blocked = assert_shown("2pc-crash", "Prepared participants cannot know whether a dead coordinator", &steps);
    assert!(blocked.steps.iter().all(|step| step.decisions.is_empty()));

    let steps = ["partition: n1, n2 | n3", "n3 suspects n1", "n3 suspects n2*aborts anna", "n1 suspects n3*is chosen"];
    assert_shown("3pc-partition", "takes the other side for dead, and finishes alone", &steps);
}

#[test]
fn the_traces_with_traitors_name_them_and_show_their_lies() {
    let generals = assert_shown(
        "three-generals",
        "hears two orders cannot tell who lies. Here n2 is the traitor",
        &["n1 > n3: order: n1 says anna", "n2 > n3: order: n2 says n1 says ben; a lie", "n3 ends*decides nobody"],
    );
    assert!(diagram::text(&generals).lines().next().unwrap().ends_with("the traitor is n2"));

    let replicas = assert_shown(
        "pbft-two-liars",
        "share two replicas. If both lie",
        &[
            "n2 > n3: commit anna in view 0",
            "n1 > n3: commit anna in view 0",
            "n2 > n4: commit ben in view 0; a lie",
            "n1 > n4: commit ben in view 0; a lie",
        ],
    );
    assert!(diagram::text(&replicas).lines().next().unwrap().ends_with("the traitors are n1, n2"));
}

fn finds_no_fault(is_chosen: impl Fn(&Protocol) -> bool) {
    let sound = Check::all().iter().filter(|check| check.mistake.is_none());
    for check in sound.filter(|check| is_chosen(Protocol::find(check.name).unwrap())) {
        let finding = check.run();
        let diagram = finding.trace.as_ref().map(diagram::text).unwrap_or_default();
        assert_eq!(finding.fault, None, "{} with {}:\n{diagram}", check.name, finding.bound);
    }
}

#[test]
fn no_fault_is_found_in_two_phase_commit_or_multi_paxos() {
    finds_no_fault(|protocol| ["2pc", "multi-paxos"].contains(&protocol.name));
}

#[test]
fn every_protocol_that_promises_agreement_has_a_search() {
    let searched = |protocol: &&Protocol| Check::all().iter().any(|check| check.name == protocol.name);
    let others = Protocol::all().iter().filter(|protocol| !searched(protocol) && protocol.family != Family::Mistake);
    assert_eq!(others.map(|protocol| protocol.name).collect::<Vec<_>>(), ["1pc", "lazy-anywhere"]);
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn no_fault_is_found_in_a_sound_consensus_protocol() {
        finds_no_fault(|protocol| protocol.family == Family::Consensus);
    }

    #[test]
    #[ignore = "takes a long time"]
    fn no_fault_is_found_in_the_other_sound_protocols() {
        finds_no_fault(|protocol| protocol.family != Family::Consensus);
    }
}
