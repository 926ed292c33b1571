//! Maps idempotency keys and WebSocket clients to the cluster's client ids, and detects keys or numbers that are reused for another
//! command.

use super::key_places::{KeyPlaces, RETENTION};
use crate::protocol::problem::{Kind, Problem};
use actions::Binding;
use api_json::as_requested;
use bytes::Bytes;
use client::{Client, Error, Reply};
use foldhash::HashMap;
use gateway_proto::keys::{for_key, hash_parts};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::time::timeout;
use wire::{ClientId, Envelope, RequestNo, codec};
use world::{Bucket, Command, Deed, PlayerName};
use xxhash_rust::xxh3::xxh3_64;

/// Detects an `Idempotency-Key` that came with another command before, at any gateway.
#[derive(Debug)]
pub struct IdempotencyKeys {
    recent: ReuseDetector,
    places: Arc<KeyPlaces>,
}

impl IdempotencyKeys {
    pub fn new(places: Arc<KeyPlaces>) -> Self {
        Self { recent: ReuseDetector::default(), places }
    }

    /// Records the command for `key` in a first-wins binding. Fails if another command was first.
    ///
    /// The check only reports a client's mistake. So a command goes ahead without it if the binding's shard does not answer in time.
    pub async fn claim(&self, client: &Client, player: PlayerName, key: &str, command: &[u8]) -> Result<(), Problem> {
        let (name, command_hash) = key_use(player, key, command);
        self.recent.record_all(Instant::now(), player, &[(name, command_hash)]).map_err(|_| key_reused())?;

        let binding = Binding { player, tag: xxh3_64(&command_hash.0.to_le_bytes()) };
        for id in self.places.of(name.0, Bucket::of_player(client.seed(), &player), Instant::now()) {
            // Another player's binding is of a key with the same hash, and must not block this one.
            if let Ok(Ok(first)) = timeout(CLAIM_TIMEOUT, client.service().bind(id, binding)).await
                && first.player == player
                && first != binding
            {
                self.recent.forget(player, name);
                return Err(key_reused());
            }
        }
        Ok(())
    }
}

/// Remembers which command came with each recent key or request number on this node.
#[derive(Debug, Default)]
pub struct ReuseDetector(Mutex<Generations>);

/// The current and the previous generation. Memory is bounded, and each entry survives at least one generation.
#[derive(Debug, Default)]
struct Generations([HashMap<(PlayerName, ClientId), FirstUse>; 2]);

#[derive(Clone, Copy, Debug)]
struct FirstUse {
    command_hash: ClientId,
    at: Instant,
}

const GENERATION_SIZE: usize = 32_768;
/// How long a command waits for the binding of its key.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(1);

impl ReuseDetector {
    /// Records the command for each number. Fails, and records nothing, if a number came with another command before.
    pub fn record_numbers(
        &self,
        player: PlayerName,
        client: ClientId,
        commands: &[(RequestNo, Command)],
    ) -> Result<(), Problem> {
        let entry = |(number, command): &(RequestNo, Command)| {
            (number_key(client, *number), hash_parts(&[b"command", &fingerprint(&unconditional(command))]))
        };
        let entries: Vec<_> = commands.iter().map(entry).collect();
        self.record_all(Instant::now(), player, &entries).map_err(|nth| number_reused(commands[nth].0))
    }

    /// Forgets a number that another gateway has used for a different command, so that this command can be retried here.
    pub fn forget_number(&self, player: PlayerName, client: ClientId, number: RequestNo) {
        self.forget(player, number_key(client, number));
    }

    fn forget(&self, player: PlayerName, name: ClientId) {
        let Generations(both) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for generation in both {
            generation.remove(&(player, name));
        }
    }

    /// Records pairs of key and command hash. On a conflict it records nothing, and returns the index of the first one.
    fn record_all(&self, now: Instant, player: PlayerName, entries: &[(ClientId, ClientId)]) -> Result<(), usize> {
        let Generations([latest, before]) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_reused = |&(name, command_hash): &(ClientId, ClientId)| {
            let first = latest.get(&(player, name)).or_else(|| before.get(&(player, name)));
            first.is_some_and(|first| first.command_hash != command_hash && now < first.at + RETENTION)
        };
        if let Some(nth) = entries.iter().position(is_reused) {
            return Err(nth);
        }

        for &(name, command_hash) in entries {
            if latest.len() >= GENERATION_SIZE {
                std::mem::swap(latest, before);
                latest.clear();
            }
            latest.insert((player, name), FirstUse { command_hash, at: now });
        }
        Ok(())
    }
}

/// The hash of a player's key, and that of the key with its command.
fn key_use(player: PlayerName, key: &str, command: &[u8]) -> (ClientId, ClientId) {
    (hash_parts(&[b"name", player.as_str().as_bytes(), key.as_bytes()]), for_key(player, key, command).1.client)
}

fn key_reused() -> Problem {
    Problem::new(Kind::KeyReused, "use a new key for each command, and the same key only to repeat that command")
}

/// A WebSocket client has used one request number for two different commands.
pub fn number_reused(RequestNo(number): RequestNo) -> Problem {
    let hint = "draw a `client` at random for each program, and count on with each command";
    Problem::new(Kind::KeyReused, format!("number {number} of this `client` is another command's: {hint}"))
}

/// The table key of a client's request number.
fn number_key(client: ClientId, number: RequestNo) -> ClientId {
    hash_parts(&[b"number", &client.0.to_le_bytes(), &number.0.to_le_bytes()])
}

/// The bytes that identify a command among its retries.
pub fn fingerprint(command: &Command) -> Bytes {
    Envelope::fingerprint(&as_requested(command))
}

/// The same for the commands of one request.
pub fn fingerprint_all(commands: &[Command]) -> Bytes {
    codec::encode(&commands.iter().map(as_requested).collect::<Vec<_>>())
}

/// The command without the version that its field must have.
pub fn unconditional(command: &Command) -> Command {
    match *command {
        Command::Buy { field, at_most, .. } => Command::Buy { field, at_most, version: None },
        _ => command.clone(),
    }
}

/// Whether `answer` belongs to a different command. The cluster answers a repeated number with the first result, and this gateway has no
/// record of the first command if another gateway submitted it.
pub fn answers_other_command(command: &Command, answer: &Result<Reply, Error>) -> bool {
    match answer {
        Ok(reply) => {
            command.field() != reply.field().ok().map(|view| view.field)
                || command.verb() != reply.deed().ok().map(Deed::verb)
        }
        Err(Error::Rejected(rejection, _)) => rejection.field().is_some_and(|place| command.field() != Some(place)),
        Err(_) => false,
    }
}

/// The client id of one instance of a WebSocket client.
pub fn for_instance(player: PlayerName, instance: &str) -> ClientId {
    hash_parts(&[b"page", player.as_str().as_bytes(), instance.as_bytes()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::FieldId;

    fn field() -> FieldId {
        "5,6".parse().unwrap()
    }

    #[test]
    fn a_reused_key_is_refused_and_still_serves_its_first_command() {
        let (keys, scrat, sid) = (ReuseDetector::default(), "scrat".parse().unwrap(), "sid".parse().unwrap());
        let (first, other) = (b"abandon", b"tend");
        let record = |player, key: &str, command: &[u8]| {
            keys.record_all(Instant::now(), player, &[key_use(player, key, command)]).is_ok()
        };
        assert!(record(scrat, "a", first) && record(scrat, "a", first) && !record(scrat, "a", other));
        assert!(record(scrat, "a", first) && record(sid, "a", other));
        assert!((0..3 * GENERATION_SIZE).all(|nth| record(sid, &nth.to_string(), first)));
        let Generations([latest, before]) = &*keys.0.lock().unwrap();
        assert!(latest.len() + before.len() <= 2 * GENERATION_SIZE);
    }

    #[test]
    fn a_key_is_free_after_ten_minutes_without_other_traffic() {
        let keys = ReuseDetector::default();
        let scrat = "scrat".parse().unwrap();
        let start = Instant::now();
        let record = |at, command: &[u8]| keys.record_all(at, scrat, &[key_use(scrat, "a", command)]).is_ok();
        assert!(record(start, b"abandon") && !record(start + RETENTION / 2, b"tend"));
        assert!(record(start + RETENTION, b"tend"));
    }

    #[test]
    fn a_number_that_comes_with_another_command_is_refused_and_a_repetition_is_not() {
        let scrat = "scrat".parse().unwrap();
        let (keys, page) = (ReuseDetector::default(), for_instance(scrat, "one"));
        let (tend, abandon) = (Command::Tend { field: field() }, Command::Abandon { field: field() });
        let both = [(RequestNo(1), tend.clone()), (RequestNo(2), tend.clone())];
        assert_eq!(
            (keys.record_numbers(scrat, page, &both), keys.record_numbers(scrat, page, &both)),
            (Ok(()), Ok(()))
        );
        let refused = keys
            .record_numbers(scrat, page, &[(RequestNo(3), abandon.clone()), (RequestNo(2), abandon.clone())])
            .unwrap_err();
        assert!(refused.details().sentence().contains("number 2 "), "{refused:?}");
        assert!(keys.record_numbers(scrat, page, &[(RequestNo(3), tend)]).is_ok(), "a refusal records nothing");
        assert!(keys.record_numbers("sid".parse().unwrap(), page, &[(RequestNo(1), abandon)]).is_ok());
        // The same request, before and after the building's price has changed.
        let build = |costs| (RequestNo(4), Command::build(field(), world::BuildingId(0), world::Acorns(costs)));
        assert!([0, 5, 6].iter().all(|costs| keys.record_numbers(scrat, page, &[build(*costs)]).is_ok()));
    }

    #[test]
    fn a_key_names_one_request_of_one_player_and_no_other() {
        let (scrat, sid): (PlayerName, PlayerName) = ("scrat".parse().unwrap(), "sid".parse().unwrap());
        let (claim, tend) = (b"abandon", b"tend");
        let of = |player, key, command: &[u8]| for_key(player, key, command).1.client;
        assert_eq!(of(scrat, "a", claim), of(scrat, "a", claim));
        let peers = [of(scrat, "b", claim), of(sid, "a", claim), of(scrat, "a", tend), for_instance(scrat, "a")];
        assert!(peers.iter().all(|other| *other != of(scrat, "a", claim)));
        // The boundaries between parts affect the hash.
        assert_ne!(hash_parts(&[b"ab", b"c"]), hash_parts(&[b"a", b"bc"]));
    }
}
