//! Random stories and edits. They reach larger clusters and longer runs than the exhaustive search does.

use crate::story;
use lab::{Experiment, Outcome, Protocol, diagram};
use rand_core::{Rng, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use std::fmt::Write;

/// These keep agreement under every fault but lies.
const SAFE: &str = "basic-paxos multi-paxos weighted-paxos weighted-multi-paxos fast-paxos cheap-paxos raft 2pc \
                    paxos-commit eager-anywhere flexible-paxos 2pc-no-locks";

/// These decide once all faults have ended.
const LIVE: &str = "basic-paxos multi-paxos weighted-paxos weighted-multi-paxos cheap-paxos raft 2pc paxos-commit \
                    flexible-paxos 2pc-no-locks";

struct Dice(Xoshiro256PlusPlus);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound
    }
}

/// The text of a story whose faults all end before its last request.
fn random_story(dice: &mut Dice, nodes: u64, liars: u64) -> String {
    // No protocol promises progress with a time-out below two round trips.
    let jitter = dice.below(3);
    let timeout = 4 * (1 + jitter) + dice.below(4);
    let mut text =
        format!("nodes = {nodes}\nbackoff = 'random'\nretries = 30\njitter = {jitter}\ntimeout = {timeout}\n");
    for (player, at) in [("anna", 0), ("ben", dice.below(4)), ("cleo", dice.below(30)), ("dan", 9000)] {
        writeln!(text, "[[request]]\nplayer = '{player}'\nnode = 'n{}'\nat = {at}", 1 + dice.below(nodes)).unwrap();
    }
    for _ in 0..dice.below(6) {
        let node = 1 + dice.below(nodes);
        let kind = match dice.below(4) {
            0 => format!("crash = 'n{node}'\nafter = {}", dice.below(20)),
            1 => format!("pause = 'n{node}'\nat = {}", dice.below(20)),
            2 => format!("partition = ['n{node}']\nafter = {}", dice.below(20)),
            _ => format!("loss_percent = {}\nat = {}", 1 + dice.below(70), dice.below(10)),
        };
        writeln!(text, "[[fault]]\n{kind}\nlasts = {}", 1 + dice.below(60)).unwrap();
    }
    for _ in 0..liars {
        let [node, victim] = [(); 2].map(|()| 1 + dice.below(nodes));
        writeln!(text, "[[liar]]\nnode = 'n{node}'\ndeceives = ['n{victim}']\nsays = 'ben'").unwrap();
    }
    text
}

fn play_random_stories(seeds: impl Iterator<Item = u64>) {
    for seed in seeds {
        let mut dice = Dice(Xoshiro256PlusPlus::seed_from_u64(seed));
        let (nodes, liars) = (2 + dice.below(4), dice.below(4).saturating_sub(1));
        let text = random_story(&mut dice, nodes, liars);
        let story = story(&text);
        let edits = (0..dice.below(3)).map(|k| format!("{}.drop.{}", 4 * k + dice.below(4), dice.below(12)));
        let edits = edits.map(|edit| edit.parse().unwrap()).collect();
        let experiment = Experiment { seed, edits, ..Experiment::new(&story) };
        for protocol in Protocol::all() {
            let run = experiment.play(protocol).unwrap();
            let is_in = |names: &str| names.split_whitespace().any(|name| name == protocol.name);
            let tolerated = match protocol.name {
                "pbft" => nodes >= 4 && liars <= 1 && !text.contains("crash"),
                _ => liars == 0 && is_in(SAFE),
            };
            let stars = run.trace.steps.iter().filter(|step| step.chosen.is_some()).count();
            assert!(stars <= 1 || !tolerated, "{} chooses twice with seed {seed}", protocol.name);
            let must_decide = liars == 0 && is_in(LIVE);
            assert!(
                (run.report.agreement || !tolerated) && (run.report.outcome == Outcome::Decide || !must_decide),
                "{} in {} with seed {seed}:\n{text}\n{}",
                run.report.outcome,
                protocol.name,
                diagram::text(&run.trace)
            );
        }
    }
}

#[test]
fn no_story_crashes_the_lab_or_breaks_a_protocol_that_tolerates_its_faults() {
    play_random_stories(0..40);
}

#[test]
fn a_log_gives_each_of_several_fields_one_owner_under_any_faults() {
    for seed in 0..150 {
        let mut dice = Dice(Xoshiro256PlusPlus::seed_from_u64(seed));
        let nodes = 3 + dice.below(3);
        let text = random_story(&mut dice, nodes, 0).replace("'cleo'", "'cleo'\nfield = 2");
        let story = story(&text.replace("'dan'", "'dan'\nfield = 3"));
        for protocol in story.protocols() {
            let run = Experiment { seed, ..Experiment::new(&story) }.play(protocol).unwrap();
            let decisions = || run.trace.steps.iter().flat_map(|step| &step.decisions);
            let is_decided = |field| decisions().any(|decision| decision.ends_with(field));
            assert!(
                run.report.outcome == Outcome::Decide && ["field 1", "field 2", "field 3"].into_iter().all(is_decided),
                "{} with seed {seed}:\n{text}\n{}",
                protocol.name,
                diagram::text(&run.trace)
            );
        }
    }
}

mod extended {
    #[test]
    #[ignore = "takes a long time"]
    #[expect(clippy::disallowed_methods, reason = "each seed is played by one thread")]
    fn the_same_holds_for_many_more_seeds() {
        let cores = std::thread::available_parallelism().unwrap().get();
        std::thread::scope(|scope| {
            for core in 0..cores {
                scope.spawn(move || super::play_random_stories((40..10_000).skip(core).step_by(cores)));
            }
        });
    }
}
