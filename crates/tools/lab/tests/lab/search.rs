//! The famous mistakes and the sound protocols.

use lab::{Check, Family, Outcome, Protocol};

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
        ("three-generals", 11),
        ("pbft-two-liars", 14),
    ];
    assert_eq!(lengths.collect::<Vec<_>>(), known);
}

fn finds_no_fault(in_family: impl Fn(Family) -> bool) {
    let sound = Check::all().iter().filter(|check| check.mistake.is_none());
    for check in sound.filter(|check| in_family(Protocol::find(check.name).unwrap().family)) {
        let finding = check.run();
        let diagram = finding.trace.as_ref().map(lab::diagram::text).unwrap_or_default();
        assert_eq!(finding.fault, None, "{} with {}:\n{diagram}", check.name, finding.bound);
    }
}

#[test]
fn no_fault_is_found_in_a_sound_consensus_protocol() {
    finds_no_fault(|family| family == Family::Consensus);
}

#[test]
fn no_fault_is_found_in_the_other_sound_protocols() {
    finds_no_fault(|family| family != Family::Consensus);
}

#[test]
fn every_protocol_that_promises_agreement_has_a_search() {
    let searched = |protocol: &&Protocol| Check::all().iter().any(|check| check.name == protocol.name);
    let others = Protocol::all().iter().filter(|protocol| !searched(protocol) && protocol.family != Family::Mistake);
    assert_eq!(others.map(|protocol| protocol.name).collect::<Vec<_>>(), ["1pc", "lazy-anywhere"]);
}
