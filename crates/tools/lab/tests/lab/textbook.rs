//! The steps of the textbook runs: each diagram must show what its story tells.

use crate::{MANUAL, assert_steps, lines, play, variable};
use lab::{Story, Trace, diagram};

/// Asserts that the story has these steps in this protocol, and that it chooses these values and no others.
#[track_caller]
fn assert_run(story: &str, protocol: &str, chosen: &[&str], steps: &[&str]) -> Trace {
    let trace = play(&Story::builtin(story).unwrap(), protocol).trace;
    assert_steps(&trace, steps);
    let stars: Vec<&str> = trace.steps.iter().filter_map(|step| step.chosen.as_deref()).collect();
    assert_eq!(stars, chosen, "{}", diagram::text(&trace));
    trace
}

/// The nodes that have ever accepted this proposal, such as "Sid in ballot 1.n1".
fn acceptors(trace: &Trace, proposal: &str) -> Vec<u32> {
    let has_it = |(name, value): &(&str, String)| *name == "accepted" && value == proposal;
    let steps = trace.steps.iter().filter(|step| step.state.as_ref().is_some_and(|it| it.variables.iter().any(has_it)));
    let mut nodes: Vec<u32> = steps.map(|step| step.node.unwrap().0).collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

#[test]
fn the_manual_names_every_textbook_run() {
    let textbook: Vec<Story> = Story::builtins().filter(|story| story.textbook).collect();
    assert_eq!(textbook.len(), 23);
    for story in textbook {
        assert!(MANUAL.contains(&format!("`{}`", story.name)), "{}", story.name);
    }
}

#[test]
fn without_locks_the_first_replica_votes_against_scrat_and_sid_wins() {
    let steps = [
        "Sid asks n1; votes for Sid, syncs",
        "Scrat asks n2; votes for Scrat, syncs",
        "n2 > n1: prepare Scrat; votes against Scrat*",
        "n1 > n2: vote no on Scrat; aborts Scrat",
        "n1 > n2: prepare Sid; votes for Sid, syncs",
        "n2 > n1: vote yes on Sid; syncs, commits Sid; Sid is chosen",
    ];
    assert_run("first-come", "2pc-no-locks", &["Sid"], &steps);
}

#[test]
fn one_acceptor_takes_sid_ballot_2_chooses_scrat_and_ballot_3_must_propose_scrat() {
    let steps = [
        "n2 > n1: promise 1.n1; proposes Sid, accepts Sid itself, syncs",
        "n3 > n2: accept Scrat in ballot 2.n3; syncs; Scrat is chosen",
        "n2 > n1: refused 1.n1, promised 2.n3",
        "n1 times out; starts ballot 3.n1, syncs",
        "n2 > n1: promise 3.n1, accepted Scrat in ballot 2.n3; must propose Scrat*",
        "n2 > n1: accepted Scrat in ballot 3.n1; decides Scrat",
    ];
    let trace = assert_run("sid-and-scrat", "basic-paxos", &["Scrat"], &steps);
    assert_eq!(acceptors(&trace, "Sid in ballot 1.n1"), [1]);
    assert_eq!(acceptors(&trace, "Scrat in ballot 2.n3"), [2, 3]);
    assert_eq!(variable(&trace, 1, "request"), "Sid");
}

#[test]
fn after_lost_accepts_ballot_3_chooses_the_highest_value_that_it_hears_of() {
    let check = |story, winner, promise, choice| {
        let steps = ["*accepts Sid itself, syncs", "*accepts Scrat itself, syncs", "n1 times out*", promise, choice];
        let trace = assert_run(story, "basic-paxos", &[winner], &steps);
        assert_eq!(acceptors(&trace, "Sid in ballot 1.n1"), [1]);
        assert_eq!(acceptors(&trace, "Scrat in ballot 2.n3"), [3]);
    };
    check(
        "lost-accepts",
        "Sid",
        "n2 > n1: promise 3.n1; proposes Sid*",
        "n1 > n2: accept Sid in ballot 3.n1; syncs; Sid is chosen",
    );
    check(
        "higher-ballot-wins",
        "Scrat",
        "n3 > n1: promise 3.n1, accepted Scrat in ballot 2.n3; must propose Scrat*",
        "n1 > n2: accept Scrat in ballot 3.n1; syncs; Scrat is chosen",
    );
}

#[test]
fn an_acceptor_that_was_away_finds_the_chosen_value() {
    let found = "n2 > n3: promise 1.n3, accepted Sid in ballot 1.n1; must propose Sid*";
    assert_run("acceptor-away", "basic-paxos", &["Sid"], &["n3 crashes", "*Sid is chosen", "n3 restarts*", found]);
}

#[test]
fn an_acceptor_that_forgets_its_promise_lets_two_values_be_chosen() {
    let run = |protocol, chosen, end| {
        let steps = ["n3 > n2: prepare 2.n3*", "n2 restarts*", "n1 > n2: accept Sid in ballot 1.n1*", end];
        assert_run("promise-survives", protocol, chosen, &steps);
    };
    run("basic-paxos", &["Scrat"], "n2 > n1: refused 1.n1, promised 2.n3");
    run("forgetful-paxos", &["Sid", "Scrat"], "n2 > n1: accepted Sid in ballot 1.n1; decides Sid");
}

#[test]
fn an_acceptor_that_forgets_its_vote_lets_two_values_be_chosen() {
    let run = |protocol, chosen, promise| {
        assert_run("vote-survives", protocol, chosen, &["n1 > n2: accept*Sid is chosen", "n2 restarts*", promise]);
    };
    run("basic-paxos", &["Sid"], "n2 > n3: promise 2.n3, accepted Sid in ballot 1.n1; must propose Sid*");
    run("forgetful-paxos", &["Sid", "Scrat"], "n2 > n3: promise 2.n3; proposes Scrat*");
}

#[test]
fn five_acceptors_decide_with_two_down_but_not_with_three() {
    let steps = [
        "n5 crashes",
        "n1 > n4: prepare 1.n1; syncs",
        "n4 crashes",
        "*Sid is chosen",
        "n1 crashes",
        "n2 crashes",
        "n3 > n4: promise 2.n4, accepted Sid in ballot 1.n1",
        "n5 > n4: promise 2.n4; must propose Sid*",
    ];
    let trace = assert_run("two-of-five-down", "basic-paxos", &["Sid"], &steps);
    assert_eq!(acceptors(&trace, "Sid in ballot 1.n1"), [1, 2, 3]);

    let steps = ["n2 > n1: promise 1.n1", "n4 restarts*", "n4 > n1: promise 2.n1; proposes Sid*"];
    let trace = assert_run("three-of-five-down", "basic-paxos", &["Sid"], &steps);
    assert!(acceptors(&trace, "Sid in ballot 1.n1").is_empty());
}

#[test]
fn a_proposer_that_dies_before_phase_2_binds_nobody() {
    let free = "n3 > n2: promise 2.n2; proposes Scrat*";
    let steps = ["n1 crashes", "n1 > n2: prepare 1.n1; syncs", free];
    let trace = assert_run("dies-in-phase-1", "basic-paxos", &["Scrat"], &steps);
    assert_eq!(trace.messages.iter().filter(|message| message.from.0 == 1).count(), 1);

    let steps = ["n1 > n2: prepare 1.n1; syncs", "n1 > n3: prepare 1.n1; syncs", "n1 crashes", free];
    assert_run("dies-between-phases", "basic-paxos", &["Scrat"], &steps);
}

#[test]
fn the_value_of_a_proposer_that_dies_in_phase_2_wins_only_if_the_next_ballot_hears_of_it() {
    let run = |story, winner, steps| {
        let trace = assert_run(story, "basic-paxos", &[winner], steps);
        assert_eq!(acceptors(&trace, "Sid in ballot 1.n1"), [1, 2]);
    };
    let reported = "n2 > n3: promise 2.n3, accepted Sid in ballot 1.n1";
    let found = ["n1 crashes", reported, "n4 > n3: promise 2.n3; must propose Sid*", "n3 > n4: accept*Sid is chosen"];
    run("orphan-found", "Sid", &found);
    run("orphan-missed", "Scrat", &["n1 crashes", "n4 > n3: promise 2.n3", "n5 > n3: promise 2.n3; proposes Scrat*"]);
}

#[test]
fn a_chosen_value_stands_although_nobody_has_learned_it() {
    let found = "n2 > n3: promise 2.n3, accepted Sid in ballot 1.n1; must propose Sid*";
    let trace = assert_run("chosen-unawares", "basic-paxos", &["Sid"], &["*Sid is chosen", "n1 crashes", found]);
    let first_decision = lines(&trace).into_iter().find(|line| line.contains("decides"));
    assert_eq!(first_decision.as_deref(), Some("n2 > n3: accepted Sid in ballot 2.n3; decides Sid"));
}

#[test]
fn a_restarted_proposer_takes_a_new_ballot_and_ignores_the_old_promises() {
    let steps = [
        "n1 restarts*",
        "Sid retries at n1; starts ballot 2.n1, syncs",
        "n2 > n1: promise 1.n1",
        "n3 > n1: promise 1.n1",
        "n2 > n1: promise 2.n1; proposes Sid*",
    ];
    assert_run("proposer-restarts", "basic-paxos", &["Sid"], &steps);
}

#[test]
fn a_learner_catches_up_from_another_or_from_the_acceptors() {
    let steps = ["*Sid is chosen", "n3 restarts*", "n3 > n1: prepare 1.n3", "n1 > n3: chosen Sid; decides Sid"];
    assert_run("learner-away", "basic-paxos", &["Sid"], &steps);

    let steps = [
        "n2 > n1: accepted Sid in ballot 1.n1; decides Sid",
        "n1 restarts*",
        "n2 > n1: promise 2.n1, accepted Sid in ballot 1.n1*",
        "n2 > n1: accepted Sid in ballot 2.n1",
        "n1 > n2: chosen Sid; decides Sid",
    ];
    assert_run("learner-forgets", "basic-paxos", &["Sid"], &steps);
}

#[test]
fn the_heavy_acceptor_and_one_other_are_a_quorum_and_so_are_the_three_light_ones() {
    let steps = [
        "n3 > n1: promise 1.n1; proposes Sid*",
        "n1 > n4: accept*Sid is chosen",
        "n3 > n2: promise 2.n2",
        "n4 > n2: promise 2.n2, accepted Sid in ballot 1.n1; must propose Sid*",
    ];
    let trace = assert_run("heavy-quorum", "weighted-paxos", &["Sid"], &steps);
    assert_eq!(acceptors(&trace, "Sid in ballot 1.n1"), [1, 4]);

    let steps = [
        "n3 > n2: promise 1.n2",
        "n4 > n2: promise 2.n2; proposes Sid*",
        "n2 > n3: accept Sid in ballot 2.n2; syncs",
        "n2 > n4: accept*Sid is chosen",
    ];
    assert_run("light-quorum", "weighted-paxos", &["Sid"], &steps);
}

#[test]
fn with_flexible_quorums_four_promise_and_two_accept() {
    let steps = [
        "n3 > n1: promise 1.n1",
        "n3 > n1: promise 2.n1",
        "n4 > n1: promise 2.n1; proposes Sid*",
        "n1 > n5: accept*Sid is chosen",
        "n5 > n2: promise 3.n2, accepted Sid in ballot 2.n1; must propose Sid*",
    ];
    let trace = assert_run("flexible-quorums", "flexible-paxos", &["Sid"], &steps);
    assert_eq!(acceptors(&trace, "Sid in ballot 2.n1"), [1, 5]);
}

#[test]
fn multi_paxos_runs_phase_1_once_for_several_decisions() {
    let steps = [
        "n1 > n2: accept Sid at slot 2 in ballot 1.n1*",
        "n1 > n2: accept Manny at slot 3 in ballot 1.n1*",
        "n1 > n3: accept Diego at slot 4 in ballot 1.n1*",
        "n1 crashes",
        "Scrat asks n2",
        "n3 > n2: promise 2.n2, accepted Diego*",
        "n3 > n2: ack*decides Diego for field 3",
        "n2 > n3: accept Ellie at slot 6 in ballot 2.n2*",
    ];
    let trace = assert_run("several-decisions", "multi-paxos", &["Sid", "Manny", "Diego", "Ellie"], &steps);
    assert_eq!(lines(&trace).iter().filter(|line| line.contains(": prepare")).count(), 1);
    assert_eq!([2, 3].map(|node| variable(&trace, node, "log")), ["no-op, Sid, Manny, Diego, no-op, Ellie"; 2]);
}

#[test]
fn raft_steps_back_through_a_long_log_and_replaces_it() {
    let steps = [
        "n3 > n2: vote granted in term 2; leads term 2*",
        "n2 crashes",
        "the partition heals",
        "n1 > n3: vote granted in term 3; leads term 3*",
        "n1 > n3: rejected: no match at 5",
        "n1 > n3: rejected: no match at 4",
        "n1 > n3: rejected: no match at 3",
        "n1 > n3: rejected: no match at 2",
        "n1 > n3: rejected: no match at 1",
        "n3 > n1: append no-op/2*decides Scrat for field 1; Buck is chosen",
    ];
    let trace = assert_run("log-repair", "raft", &["each of Diego, Ellie, Manny, Scrat", "Buck"], &steps);
    assert!(trace.steps.iter().any(|step| step.notes == ["discards Sid/1, Manny/1, Diego/1, Ellie/1"]));
    let log = "no-op/2, Diego/2, Ellie/2, Manny/2, Scrat/2, no-op/3, Buck/3";
    assert_eq!([1, 3].map(|node| variable(&trace, node, "log")), [log; 2]);
}

#[test]
fn flooding_needs_a_second_round_at_the_nodes_that_a_crashed_sender_has_missed() {
    let steps = [
        "n1 crashes",
        "n1 > n2: proposal Diego in round 1",
        "n4 > n2: proposal Manny in round 1; decides Diego*",
        "n3 suspects n1; begins round 2",
        "n4 suspects n1; begins round 2",
        "n2 > n3: decided Diego; decides Diego",
        "n2 > n4: decided Diego; decides Diego",
        "n3 > n4: proposal Manny, Scrat, Sid in round 2",
    ];
    let trace = assert_run("crash-in-mid-send", "flooding", &["Diego"], &steps);
    assert_eq!(trace.messages.iter().filter(|message| message.from.0 == 1).count(), 1);
}
