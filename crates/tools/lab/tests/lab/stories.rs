//! The built-in stories.

use crate::{ANNA, count, play, story, variable};
use lab::{Experiment, Latencies, Outcome, Protocol, Run, Story, trace::Fate};
use placement::Regions;

fn builtin(name: &str) -> Story {
    Story::builtin(name).unwrap()
}

#[test]
fn every_story_ends_as_it_expects_in_every_protocol_that_it_names() {
    for story in Story::builtins() {
        for protocol in story.protocols() {
            let report = Experiment::new(&story).play(protocol).unwrap().report;
            assert_eq!(Some(report.outcome), report.expected, "{} in {}", protocol.name, story.name);
        }
    }
}

#[test]
fn the_seed_changes_nothing_in_a_story_without_randomness() {
    for story in ["two-players", "proposer-dies", "coordinator-dies", "partition", "liar"].map(builtin) {
        for protocol in Protocol::all() {
            let play = |seed| Experiment { seed, ..Experiment::new(&story) }.play(protocol).unwrap();
            assert!(play(0) == play(u64::MAX), "{} in {}", protocol.name, story.name);
        }
    }
}

#[test]
fn the_seed_determines_a_lossy_run_and_back_off_ends_the_duel_for_every_seed() {
    let paxos = Protocol::find("basic-paxos").unwrap();
    let (lossy, duel) = (builtin("lossy-rounds"), builtin("duel-with-backoff"));
    let play = |story, seed| Experiment { seed, ..Experiment::new(story) }.play(paxos).unwrap();
    assert!(play(&lossy, 7) == play(&lossy, 7) && play(&lossy, 7) != play(&lossy, 8));
    for seed in 0..100 {
        assert_eq!([&lossy, &duel].map(|story| play(story, seed).report.outcome), [Outcome::Decide; 2], "seed {seed}");
    }
}

#[test]
fn two_phase_commit_blocks_exactly_from_its_last_prepare_to_its_first_outcome() {
    use Outcome::{Block, Decide};
    // n1 handles the request, sends two prepares, handles two votes, and sends two commits.
    let sweep = play(&builtin("coordinator-dies"), "2pc").report.sweep.unwrap();
    assert_eq!(sweep.outcomes, [Decide, Decide, Decide, Block, Block, Block, Decide, Decide]);
}

#[test]
fn a_value_is_chosen_before_any_node_knows_and_survives_its_proposer() {
    let story = builtin("proposer-dies");
    let mut winners = Vec::new();
    for after in 0..play(&story, "basic-paxos").report.sweep.unwrap().outcomes.len() {
        let experiment = Experiment { after: Some(after), ..Experiment::new(&story) };
        let Run { report, trace } = experiment.play(Protocol::find("basic-paxos").unwrap()).unwrap();
        let chosen = trace.steps.iter().position(|step| step.chosen.is_some()).unwrap();
        assert!(chosen < trace.steps.iter().position(|step| !step.decisions.is_empty()).unwrap());
        assert_eq!(trace.steps[chosen].chosen, report.winner);
        winners.push(report.winner.unwrap());
    }
    winners.dedup();
    assert_eq!(winners, ["ben", "anna"]);
}

#[test]
fn raft_replaces_a_deposed_leader_s_entry_and_steps_back_for_a_follower_that_lacks_entries() {
    let requests = r#"request = [{ player = "anna", node = "n1" }, { player = "ben", node = "n2" }]"#;
    let log = |run: &Run, node| variable(&run.trace, node, "log").to_owned();
    let deposed = play(&story(&format!("{requests}\nfault = [{{ partition = ['n1'], lasts = 40 }}]")), "raft");
    assert_eq!(log(&deposed, 1), log(&deposed, 2));
    assert!(log(&deposed, 1).starts_with("no-op/2"), "n1 had anna/1 there");

    let faults = "fault = [{ crash = 'n3', lasts = 8 }, { crash = 'n1', at = 1.5 }]";
    let lagging = play(&story(&format!("{ANNA}\n{faults}")), "raft");
    assert!(count(&lagging, "rejected: no match") > 0);
    assert_eq!((log(&lagging, 3), lagging.report.winner.as_deref()), (log(&lagging, 2), Some("anna")));
}

#[test]
fn a_raft_follower_starts_no_election_while_appends_arrive() {
    // The followers always have an uncommitted entry, for longer than their time-outs.
    let request = |nth| format!("{{ player = 'p{nth}', node = 'n1', field = {nth}, at = {nth} }}");
    let requests: Vec<String> = (1..=16).map(request).collect();
    let run = play(&story(&format!("timeout = 5\nrequest = [{}]", requests.join(", "))), "raft");

    assert_eq!(count(&run, "request-vote"), 0);
    assert_eq!(variable(&run.trace, 2, "commit index"), "16");
}

#[test]
fn a_view_change_of_pbft_carries_a_prepared_request_into_the_new_view() {
    // n2, the next primary, has a request of its own, and every commit of view 0 is lost.
    let requests = r#"request = [{ player = "anna", node = "n1" }, { player = "ben", node = "n2" }]"#;
    let faults = "fault = [{ loss_percent = 100, at = 1.5, lasts = 2 }, { crash = 'n1', at = 3 }]";
    let run = play(&story(&format!("{requests}\n{faults}")), "pbft");
    assert_eq!((count(&run, "new-view with anna in view 1"), run.report.outcome), (3, Outcome::Decide));
}

#[test]
fn fast_paxos_recovers_from_a_collision_with_a_classic_ballot() {
    let requests =
        "[{ player = 'anna', node = 'n1' }, { player = 'ben', node = 'n2' }, { player = 'cleo', node = 'n3' }]";
    let run = play(&story(&format!("request = {requests}")), "fast-paxos");
    assert!(count(&run, "prepare") > 0 && run.report.outcome == Outcome::Decide);
}

#[test]
fn an_acceptor_that_restarts_keeps_only_what_it_has_synced() {
    let requests = r#"request = [{ player = "anna", node = "n1" }, { player = "ben", node = "n3", at = 20 }]"#;
    let faults =
        "fault = [{ partition = ['n3'], lasts = 10 }, { crash = 'n1', at = 10 }, { crash = 'n2', at = 10, lasts = 1 }]";
    let story = story(&format!("timeout = 100\n{requests}\n{faults}"));
    assert_eq!(play(&story, "basic-paxos").report.outcome, Outcome::Decide);
    assert_eq!(play(&story, "forgetful-paxos").report.outcome, Outcome::Diverge);
}

#[test]
fn consensus_waits_for_the_nearest_majority_and_two_phase_commit_for_the_farthest_node() {
    let file = "local_rtt_ms = 1\n[regions.a]\nname = 'A'\n[regions.b]\nname = 'B'\n[regions.c]\nname = 'C'\n\
                [rtt_ms]\na = { b = 200, c = 30 }\nb = { c = 190 }";
    let (story, latencies) = (story(ANNA), Latencies::new(&Regions::parse("regions", file).unwrap()));
    let experiment = Experiment { latencies: Some(&latencies), ..Experiment::new(&story) };
    let time = |name| experiment.play(Protocol::find(name).unwrap()).unwrap().report.time_ms;
    assert_eq!(["multi-paxos", "basic-paxos", "2pc", "3pc"].map(time), [30.0, 60.0, 200.0, 400.0].map(Some));
}

#[test]
fn an_edit_changes_only_what_follows_its_step() {
    let (story, two_phase) = (story(ANNA), Protocol::find("2pc").unwrap());
    let edited = |edits: &[&str]| {
        let edits = edits.iter().map(|edit| edit.parse().unwrap()).collect();
        Experiment { edits, ..Experiment::new(&story) }.play(two_phase).unwrap()
    };
    let (plain, killed) = (edited(&[]), edited(&["3.kill.1"]));
    assert_eq!(killed.trace.steps[..3], plain.trace.steps[..3]);
    assert!(killed.trace.steps[3].by_hand && killed.report.blocked);
    assert_eq!(edited(&["3.kill.1", "6.restart.1"]).report.winner.as_deref(), Some("nobody"));
    let dropped = edited(&["1.drop.1"]);
    assert_eq!((dropped.trace.messages[1].fate, dropped.report.winner.as_deref()), (Fate::Lost(2), Some("nobody")));
    assert!(edited(&["1.kill.0", "1.kill.99", "2.restart.99", "2.drop.0", "2.drop.999", "999.kill.1"]) == plain);
}

#[test]
fn a_crash_that_is_over_before_anybody_suspects_it_stops_no_protocol_with_a_disk() {
    for node in ["n1", "n2"] {
        let fault = format!("fault = [{{ crash = '{node}', after = 'each', lasts = 5 }}]");
        let story = story(&format!("{}\n{fault}", ANNA.replace("n1", node)));
        for protocol in ["basic-paxos", "multi-paxos", "raft", "1pc", "2pc", "3pc", "paxos-commit", "pbft"] {
            assert_eq!(play(&story, protocol).report.outcome, Outcome::Decide, "{protocol} with {node}");
        }
    }
}

#[test]
fn a_run_that_fails_for_its_timing_is_not_blocked_although_a_node_is_dead() {
    let outcome = |settings: &str, protocol| {
        let requests = "request = [{ player = 'anna', node = 'n1' }, { player = 'ben', node = 'n2', at = 0.5 }]";
        let report = play(&story(&format!("{requests}\nfault = [{{ crash = 'n3' }}]\n{settings}")), protocol).report;
        (report.outcome, report.blocked, report.cut_off)
    };
    assert_eq!(
        outcome("timeout = 1\nbackoff = 'none'\nretries = 50\nuntil = 20", "basic-paxos"),
        (Outcome::Livelock, false, true)
    );
    assert_eq!(outcome("retries = 0", "paxos-commit"), (Outcome::Deadlock, false, false));
    assert_eq!(outcome("until = 1", "raft"), (Outcome::Unfinished, false, true));
    assert_eq!(outcome("", "ricart-agrawala"), (Outcome::Block, true, false));
}

#[test]
fn synchronous_rounds_begin_with_the_first_request() {
    let late = story(&ANNA.replace(" }", ", at = 7 }"));
    assert_eq!(play(&late, "flood-set").report.winner.as_deref(), Some("anna"));
}
