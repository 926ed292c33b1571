//! The race in a few figures, as JSON: what `cargo xtask figures` publishes.

use super::{Race, Subject, System};
use crate::common::stats::Estimate;
use crate::work::{Peer, Work, word};
use serde_json::{Value, json};

/// For each peer, the medians over the rounds. A rate is the best of a round at any depth, and a ratio is taken within a round.
pub fn summary(race: &Race) -> Value {
    let median = |figure: &dyn Fn(u32) -> Option<f64>| {
        let figures: Vec<f64> = (1..=race.rounds).filter_map(figure).collect();
        (!figures.is_empty()).then(|| Estimate::of(figures).median)
    };
    let best = |round, peer, works: &[Work]| {
        let rates = works.iter().filter_map(|work| race.best(round, System::Peer(peer), Subject::Work(*work)));
        rates.max_by(f64::total_cmp)
    };
    let rates = |peer, works: &[Work]| {
        json!({
            "per_s": median(&|round| best(round, peer, works)),
            "ours_to_it": median(&|round| Some(best(round, Peer::Ours, works)? / best(round, peer, works)?)),
        })
    };

    let peers = Peer::ALL.map(|peer| {
        let single = |round| race.sample(round, System::Peer(peer), Subject::Work(Work::Claims), 1);
        json!({
            "peer": word(peer),
            "version": race.versions.get(peer.title()),
            "writes": rates(peer, &[Work::Claims, Work::Puts]),
            "strong_reads": rates(peer, &[Work::StrongReads]),
            "single_claim_p50_ms": median(&|round| Some(single(round)?.p50_ms)),
            "single_claim_p99_ms": median(&|round| Some(single(round)?.p99_ms)),
        })
    });
    json!({ "peers": peers })
}
