//! The episodes of a seed. Each has a few waves of overlapping requests about very few names and identities, and its own mix of faults.

use super::invariants::{LOOKALIKES, PAST_EXPIRY};
use super::{Episode, Fate, Faults, Identity, Request, Violation};
use crate::clock::{MS, Micros, SECOND};
use crate::random::Random;
use crate::stats::Stats;
use crate::trace::Trace;
use actions::AccessChange;
use gateway_proto::logins::First;
use world::{FeatureLevel, PlayerName};

const EPISODES: usize = 24;
const MAX_WAVES: u64 = 4;
const MAX_REQUESTS: u64 = 8;
/// How long a shard protects a reservation or an intent.
const EXPIRY: Micros = Micros(600 * SECOND.0);
/// The longest pause of a gateway, and delay of a write. It exceeds the grace period of a deletion, and a command's deadline.
const MAX_DELAY: Micros = Micros(12 * SECOND.0);
/// The cleanup job relies on no gateway's copy of the access list being older.
const MAX_LAG: Micros = Micros(5 * SECOND.0);

/// Plays the episodes of `seed`, up to the first that breaks an invariant. Returns the counters, and that episode's violation and trace.
pub fn run(seed: u64) -> (Stats, Option<(Violation, Vec<String>)>) {
    let (mut seeds, mut stats) = (Random::new(seed), Stats::default());
    for seed in std::iter::repeat_with(|| seeds.bits()).take(EPISODES) {
        let mut episode = play(seed, false);
        if let Err(violation) = episode.check() {
            let mut traced = play(seed, true);
            assert_eq!(traced.check().as_ref(), Err(&violation), "a seed determines its episode");
            let trace = std::mem::replace(&mut traced.shared.lock().trace, Trace::new(false));
            return (stats, Some((violation, trace.into_lines())));
        }
        stats = stats.plus(&episode.shared.lock().stats);
    }
    (stats, None)
}

/// What one episode has much of.
#[derive(Clone, Copy)]
struct Mix {
    /// The probabilities that a step fails, that it kills its gateway, and that it is slow.
    failure_ppm: u32,
    death_ppm: u32,
    pause_ppm: u32,
    /// The kinds of requests, as in [`draw`].
    kinds: &'static [u8],
    names: &'static [&'static str],
    identities: u64,
}

fn play(seed: u64, traced: bool) -> Episode {
    let random = &mut Random::new(seed);
    let levels = [FeatureLevel::FOURTH, FeatureLevel::SIXTH, FeatureLevel::NEWEST, FeatureLevel::NEWEST];
    let mut episode = Episode::new(random.bits(), *random.pick(&levels), traced);
    let rates = [0, 10_000, 40_000, 100_000];
    let (latin, greek) = LOOKALIKES.as_flattened().split_at(2);
    let mix = Mix {
        failure_ppm: *random.pick(&rates),
        death_ppm: *random.pick(&rates[..3]),
        pause_ppm: *random.pick(&rates),
        kinds: random.pick::<&[u8]>(&[b"rrtfx", b"ffftl", b"flkkkuuj", b"ffrlkudbj", b"rtflkudbjxc", b"c"]),
        names: random.pick::<&[&str]>(&[latin, greek, &["Anna", "Sid", "Manny"]]),
        identities: random.between(1, 3),
    };

    for wave in 0..random.between(1, MAX_WAVES) {
        let began = episode.now();
        for _ in 0..random.between(2, MAX_REQUESTS) {
            draw(&mut episode, random, mix, wave);
            let pause = *random.pick(&[2 * MS, 30 * MS, SECOND, MAX_DELAY]);
            episode.run_for(random.duration(pause));
        }
        episode.settle();

        match random.below(4) {
            0 => episode.run_for(PAST_EXPIRY),
            1 => {
                episode.has_met_expiry = true;
                episode.run_for(began.plus(EXPIRY).since(episode.now().plus(random.duration(100 * MS))));
            }
            _ => {}
        }
    }
    episode
}

/// Begins one request, or changes the access list.
fn draw(episode: &mut Episode, random: &mut Random, mix: Mix, wave: u64) {
    let text = *random.pick(mix.names);
    let name = PlayerName::new(text).expect("a name");
    let identity = Identity(u8::try_from(random.below(mix.identities)).expect("there are few"));
    // A key is remembered for ten minutes, so each wave has its own.
    let key = 10 * wave + random.below(3);

    let shared = episode.shared.lock();
    let account = shared.ledger.accounts().get(random.index(shared.ledger.accounts().len())).map(|it| it.0);
    let account = account.map(|player| (player, shared.ledger.land().access().standing(player)));
    drop(shared);

    let request = match (*random.pick(mix.kinds), account) {
        (b'r', _) => Request::Register { name, is_tagged: false, key },
        (b't', _) if random.chance(500_000) => Request::Register { name, is_tagged: true, key },
        (b't', _) => Request::Login(identity, Some(First::Register(text, Some("")))),
        (b'l', _) => Request::Login(identity, None),
        (b'x', _) => Request::Release(name),
        (b'c', _) => Request::Call(key),
        (b'j', _) => Request::Cleanup,
        (b'k', Some((player, standing))) if standing.may_play() => {
            Request::Login(identity, Some(First::Link(player, standing.generation)))
        }
        (b'u', Some((player, _))) => {
            episode.change_access(AccessChange::Unlink(player, random.chance(500_000).then(|| identity.id().login())));
            Request::Cleanup
        }
        (b'b', Some((player, _))) => {
            episode.change_access(AccessChange::Ban(player));
            return;
        }
        // An operator can also delete a name that has no account yet.
        (b'd', _) => {
            episode.change_access(AccessChange::Delete(
                account.filter(|_| random.chance(800_000)).map_or(name, |it| it.0),
            ));
            Request::Cleanup
        }
        _ => Request::Login(identity, Some(First::Register(text, None))),
    };
    let lag = if random.chance(300_000) { random.duration(MAX_LAG) } else { Micros(0) };
    episode.start(request, lag, faults(Random::new(random.bits()), mix));
}

fn faults(mut random: Random, mix: Mix) -> Faults {
    Box::new(move |_| {
        let longest = *random.pick(&[10 * MS, 300 * MS, MAX_DELAY]);
        let delay = random.duration(longest);
        let arrival = random.chance(750_000).then_some(delay);
        if random.chance(mix.death_ppm) {
            Fate::Death(arrival)
        } else if random.chance(mix.failure_ppm) {
            *random.pick(&[Fate::Refused, Fate::Unknown(arrival)])
        } else if random.chance(mix.pause_ppm) {
            Fate::Served(delay)
        } else {
            Fate::Served(random.duration(4 * MS))
        }
    })
}
