//! Runs the fuzzer: many seeds find no violation, and each injected bug is found.

use crate::{fuzz_events::Seen, fuzzer::Fuzzer, injected_bugs::InjectedBug};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Steps with faults per seed. (Few long runs find more than many short ones: most mistakes need a log and a history.)
const STEPS: u64 = 4_000;
/// How many seeds must find nothing. (`STORM_SEEDS`, set in the environment of the build, overrides it.)
const SEEDS: u64 = 4_000;

/// The outcome of a seed; a panic from a replica's own assertions is a finding like any other.
fn run(seed: u64, bug: InjectedBug) -> Result<Seen, String> {
    let run = || {
        let mut fuzzer = Fuzzer::new(seed, bug);
        fuzzer.blow(STEPS)?;
        if bug == InjectedBug::Nothing { fuzzer.clear_up() } else { Ok(Seen::default()) }
    };
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(result) => result.map_err(|violation| violation.to_string()),
        Err(panic) => Err(match (panic.downcast_ref::<String>(), panic.downcast_ref::<&str>()) {
            (Some(text), _) => text.clone(),
            (None, text) => (*text.unwrap_or(&"a panic")).to_owned(),
        }),
    }
}

/// Repeats a run and records it step by step.
fn tell(seed: u64, bug: InjectedBug) -> String {
    let mut fuzzer = Fuzzer::recorded(seed, bug);
    let _ = catch_unwind(AssertUnwindSafe(|| fuzzer.blow(STEPS).and_then(|()| fuzzer.clear_up())));
    fuzzer.into_record()
}

fn run_all(seeds: std::ops::Range<u64>) -> Seen {
    let mut total = Seen::default();
    for seed in seeds {
        match run(seed, InjectedBug::Nothing) {
            Ok(seen) => total = total + seen,
            Err(found) => panic!("seed {seed}: {found}\n\n{}", tell(seed, InjectedBug::Nothing)),
        }
    }
    total
}

#[test]
fn three_to_five_replicas_agree_under_all_network_faults_and_then_converge() {
    let seeds = option_env!("STORM_SEEDS").map_or(SEEDS, |wanted| wanted.parse().expect("a number of seeds"));
    let seen = run_all(0..seeds);
    println!("{seen:?}");
    assert!(seen.steps == seeds * STEPS, "too few steps: {seen:?}");
    let rates = [seen.chosen, seen.elections, seen.crashes, seen.learns, seen.log_reads, seen.reads, seen.gaps];
    let changes = [seen.stops, seen.transfers, seen.snapshots];
    assert!(changes.iter().all(|&count| count > seeds / 16), "hardly anything changed: {seen:?}");
    assert!(rates.iter().all(|&count| count > seeds / 4), "something hardly ever happened: {seen:?}");
}

macro_rules! found_out {
    ($($name:ident: $bug:ident;)*) => {
        $(#[test]
        fn $name() {
            let mut seeds = 0..30_000u64;
            let (seed, found) = seeds
                .find_map(|seed| run(seed, InjectedBug::$bug).err().map(|found| (seed, found)))
                .expect("a fuzzer must find a broken rule");
            println!("seed {seed}: {found}");
        })*
    };
}

found_out! {
    disk_that_says_durable_too_early_is_found_out: PretendsDurable;
    answers_that_do_not_wait_for_the_disk_are_found_out: AnswersBeforeDurable;
    node_that_comes_back_with_an_empty_disk_is_found_out: Amnesia;
    node_that_comes_back_without_its_promises_is_found_out: ForgottenPromises;
    disk_that_loses_a_record_and_keeps_a_later_one_is_found_out: HolesOnDisk;
    acknowledgement_over_one_slot_too_many_is_found_out: ForgedAck;
    acknowledgement_that_counts_under_any_ballot_is_found_out: AckWithoutBallot;
    watermark_that_counts_under_any_ballot_is_found_out: WatermarkWithoutBallot;
    accept_that_claims_to_be_its_ballots_first_is_found_out: AcceptWithoutStart;
    promise_that_hides_what_was_accepted_is_found_out: HiddenVotes;
    promise_that_hides_under_which_ballot_it_was_accepted_is_found_out: VotesWithoutBallot;
    promise_that_hides_what_is_chosen_is_found_out: HiddenWatermark;
    promise_that_counts_under_any_ballot_is_found_out: PromiseWithoutBallot;
    log_served_beyond_what_was_chosen_is_found_out: LogReadBeyondChosen;
    quorums_that_do_not_meet_are_found_out: DisjointQuorums;
    message_that_counts_in_any_configuration_is_found_out: AnyConfiguration;
    read_confirmed_by_voters_that_know_better_is_found_out: ConfirmsAnything;
}
