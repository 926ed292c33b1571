//! Message counts against published figures. `docs/lab.md` lists the sources.

use crate::{ANNA, count, manual_table, play, story};
use lab::{Run, Story};

/// Clusters of 2f + 1 nodes, as (n, f).
const SIZES: [(usize, usize); 2] = [(3, 1), (5, 2)];
const BYZANTINE_SIZES: [(usize, usize); 2] = [(4, 1), (7, 2)];

fn calm(protocol: &str, n: usize, f: usize) -> Run {
    play(&story(&format!("nodes = {n}\nf = {f}\n{ANNA}")), protocol)
}

/// Messages, and delays until every node knows.
fn cost(run: &Run) -> (usize, usize) {
    (run.report.messages, run.report.delays_to_all)
}

#[test]
fn two_phase_commit_and_paxos_commit_cost_what_gray_and_lamport_count_for_colocated_roles() {
    for (n, f) in SIZES {
        let (two_phase, paxos) = (calm("2pc", n, f), calm("paxos-commit", n, f));
        assert_eq!((cost(&two_phase), two_phase.report.syncs), ((3 * n - 3, 3), n + 1));
        assert_eq!((cost(&paxos), paxos.report.syncs), ((n * (f + 3) - 3, 4), n + f + 1));
    }
}

#[test]
fn three_phase_commit_takes_five_messages_for_each_other_participant() {
    for (n, f) in SIZES {
        assert_eq!(cost(&calm("3pc", n, f)), (5 * (n - 1), 5));
    }
}

#[test]
fn an_established_leader_takes_three_delays_and_three_messages_for_each_follower_plus_a_last_ack() {
    for (n, f) in SIZES {
        let paxos = calm("multi-paxos", n, f);
        assert_eq!(
            [count(&paxos, "accept"), count(&paxos, "chosen"), count(&paxos, "ack")],
            [1, 1, 2].map(|k| k * (n - 1))
        );
        assert_eq!((paxos.report.delays, cost(&paxos)), (2, (4 * (n - 1), 3)));
        let raft = calm("raft", n, f);
        assert_eq!((raft.report.delays, cost(&raft)), (2, cost(&paxos)));
        assert_eq!(cost(&calm("basic-paxos", n, f)), (5 * (n - 1), 5));
    }
}

#[test]
fn fast_paxos_learns_in_two_delays_and_cheap_paxos_leaves_its_auxiliary_nodes_alone() {
    for (n, f) in BYZANTINE_SIZES {
        assert_eq!(calm("fast-paxos", n, f).report.delays, 2);
    }
    for (n, f) in SIZES {
        let highest = calm("cheap-paxos", n, f).trace.messages.iter().map(|message| message.to.0 as usize).max();
        assert_eq!(highest, Some(f + 1));
    }
}

#[test]
fn flooding_protocols_send_one_message_for_each_pair_and_round() {
    for (n, f) in SIZES {
        assert_eq!(cost(&calm("flood-set", n, f)), ((f + 1) * n * (n - 1), f + 1));
        assert_eq!(calm("flooding", n, f).report.messages, 2 * n * (n - 1));
    }
}

#[test]
fn round_k_of_the_oral_message_algorithm_sends_the_product_of_n_minus_1_to_n_minus_k() {
    for (n, f) in BYZANTINE_SIZES {
        let round = |k: usize| (1..=k).map(|i| n - i).product::<usize>();
        assert_eq!(cost(&calm("oral-messages", n, f)), ((1..=f + 1).map(round).sum(), f + 1));
    }
}

#[test]
fn dolev_strong_takes_f_plus_1_rounds_and_at_most_two_messages_for_each_edge() {
    for (n, f) in SIZES {
        assert_eq!(cost(&calm("dolev-strong", n, f)), ((n - 1) * (n - 1), f + 1));
        let liar = r#"liar = [{ node = "n1", deceives = ["n3"], says = "ben" }]"#;
        let messages = play(&story(&format!("f = {f}\n{ANNA}\n{liar}")), "dolev-strong").trace.messages;
        let on_edge = |from, to| messages.iter().filter(|other| (other.from, other.to) == (from, to)).count();
        assert!(messages.iter().all(|message| on_edge(message.from, message.to) <= 2));
    }
}

#[test]
fn pbft_has_three_phases_of_which_two_are_all_to_all() {
    for (n, f) in BYZANTINE_SIZES {
        let run = calm("pbft", n, f);
        let phases = [count(&run, "pre-prepare"), count(&run, "prepare"), count(&run, "commit")];
        assert_eq!((phases, cost(&run)), ([n - 1, (n - 1) * (n - 1), n * (n - 1)], (2 * n * (n - 1), 3)));
    }
}

#[test]
fn elections_match_the_ring_s_worst_case_and_the_bully_s_best() {
    for n in 3..=7 {
        assert_eq!(calm("ring", n, 1).report.messages, 3 * n - 1);
        let request = format!(r#"request = [{{ player = "anna", node = "n{}", at = 20 }}]"#, n - 1);
        let crash = format!(r#"fault = [{{ crash = "n{n}" }}]"#);
        assert_eq!(play(&story(&format!("nodes = {n}\n{request}\n{crash}")), "bully").report.messages, n - 2);
    }
}

#[test]
fn mutual_exclusion_costs_three_messages_with_a_coordinator_and_two_for_each_peer_without() {
    for n in 2..=7 {
        let remote = story(&format!("nodes = {n}\n{}", ANNA.replace("n1", "n2")));
        assert_eq!(cost(&play(&remote, "mutex-coordinator")), (3, 2));
        assert_eq!(cost(&play(&remote, "ricart-agrawala")), (2 * (n - 1), 2));
    }
}

#[test]
fn the_manual_s_base_costs_are_those_of_the_story_with_one_player() {
    let story = Story::builtin("one-player").unwrap();
    for row in manual_table("| protocol | published figure |") {
        let documented = row[2].split(':').next().unwrap();
        assert_eq!(play(&story, row[0]).report.messages.to_string(), documented, "{}", row[0]);
    }
}

#[test]
fn the_manual_s_comparison_has_the_measured_costs_and_outcomes() {
    for row in manual_table("| | `one-player`") {
        let report = |name| play(&Story::builtin(name).unwrap(), row[0]).report;
        let calm = report("one-player");
        assert_eq!(format!("{}, {}, {}", calm.nodes, calm.delays, calm.messages), row[1], "{}", row[0]);
        let outcomes = ["coordinator-dies", "partition", "liar"].map(|name| format!("{}s", report(name).outcome));
        assert_eq!(outcomes, row[3..6], "{}", row[0]);
    }
}

#[test]
fn the_story_with_one_player_explains_the_costs_that_differ_from_the_textbooks() {
    let story = Story::builtin("one-player").unwrap();
    let messages = |protocol| play(&story, protocol).report.messages;
    assert!(messages("mutex-coordinator") == 0 && story.about.contains("mutex-coordinator needs none here, and 3"));
    assert!(messages("2pc") == 6 && story.about.contains("2pc does not acknowledge its commits"));
}
