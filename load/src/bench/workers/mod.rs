//! `bench-workers`: what a node gains from more workers. It runs one node in this process, so that no other node competes for the cores.

mod lone_node;

use crate::bench::args::WorkersArgs;
use crate::bench::drive::PER_CHUNK;
use crate::bench::report::figures;
use crate::bench::testbed::alternate;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{figure, median, ratio};
use generator::population::names::Names;
use generator::{Failure, WrongAnswer};
use host::Micros;
use lone_node::LoneNode;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};
use wire::{Answer, AnswerBody, ClientId, Envelope, Request, RequestBody, RequestNo, Ticket};
use world::name::MAX_NAME;
use world::{Bucket, CharacterId, Command, Outcome, TerrainMap, World};

const SHARDS: u32 = 64;
const PLAYERS: u64 = 1_000_000;
/// The simulated time between two turns.
const TURN: Micros = Micros::from_ms(5);

/// Claims per second in one run.
#[derive(Clone, Copy, Debug)]
struct Rates {
    /// Counting only the turns that apply, answer and checkpoint.
    applying: f64,
    /// Counting also admission and proposals, which only a leader has.
    whole: f64,
}

/// Makes `claims` claims on a new node, `per_turn` at a time.
fn measure(workers: NonZeroUsize, claims: u64, per_turn: u64) -> Result<Rates, Failure> {
    let world = World::ice_age().without_mechanics();
    let (seed, names) = (world.seed, Names::new(0, MAX_NAME));
    let mut land = FreshLand::new(&TerrainMap::new(seed), 0);
    let mut node = LoneNode::start(world, SHARDS, pool::start(workers, pool::MIN_BYTES)?)?;
    let (mut proposing, mut applying, mut done) = (Duration::ZERO, Duration::ZERO, 0);
    while done < claims {
        let (client, floor, deadline) = (ClientId(1), RequestNo(done + 1), node.wall().plus(10_000));
        let request = |id: u64| {
            let (field, player) = (land.next(PER_CHUNK), names.of(u32::try_from(id % PLAYERS)?));
            let command = Command::Claim { field, character: CharacterId(0) };
            let envelope =
                Envelope::Command(Ticket { client, number: RequestNo(id), floor, deadline, player }, command);
            let shard = node.map().shard_of(Bucket::of_chunk(seed, field.chunk())).shard;
            Ok(Request::new(id, RequestBody::Write { shard, envelope }))
        };
        let requests = (done + 1..=done + per_turn).map(request).collect::<Result<Vec<_>, Failure>>()?;

        let begin = Instant::now();
        for request in requests {
            node.request(request);
        }
        node.turn(TURN)?;
        let proposed = Instant::now();
        let answers = node.turn(TURN)?;
        applying += proposed.elapsed();
        proposing += proposed - begin;

        let is_done =
            |answer: &&Answer| matches!(answer.body, AnswerBody::Applied { outcome: Outcome::Done { .. }, .. });
        let claimed = answers.iter().filter(is_done).count() as u64;
        if claimed != per_turn {
            return Err(WrongAnswer(format!("{claimed} of {per_turn} claims of free fields succeeded")).into());
        }
        node.reuse(answers);
        done += claimed;
    }
    let per_s = |time: Duration| figure(done) / time.as_secs_f64();
    Ok(Rates { applying: per_s(applying), whole: per_s(applying + proposing) })
}

/// Runs the rounds and prints the result.
pub fn bench(args: &WorkersArgs) -> Result<(), Failure> {
    let mut runs = vec![Vec::new(); args.workers.len()];
    for (round, nth) in alternate(args.rounds, runs.len()) {
        eprintln!("workers: {}, round {round} of {}", args.workers[nth], args.rounds);
        runs[nth].push(measure(args.workers[nth], args.claims, args.per_turn)?);
    }

    let row = |(&workers, these): (&NonZeroUsize, &Vec<Rates>)| {
        figures!(
            workers,
            applying_per_s = median(these.iter().map(|rates| rates.applying)),
            applying_speed_up = ratio(these, &runs[0], |rates| rates.applying),
            whole_per_s = median(these.iter().map(|rates| rates.whole)),
            whole_speed_up = ratio(these, &runs[0], |rates| rates.whole),
        )
    };
    let rows: Vec<_> = args.workers.iter().zip(&runs).map(row).collect();
    figures!(rounds = args.rounds, per_turn = args.per_turn, workers = rows).print(args.json)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_claim_succeeds_inline_and_on_the_pool() {
        for workers in [1, 3] {
            let rates = measure(workers.try_into().unwrap(), 4_096, 2_048).unwrap();
            assert!(0.0 < rates.whole && rates.whole < rates.applying, "{rates:?}");
        }
    }
}
