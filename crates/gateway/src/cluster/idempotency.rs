//! The commands that clients give over HTTP and the WebSocket, and the client that a command's number belongs to.

use crate::protocol::problem::{Kind, Problem};
use client::{Done, Error, Given};
use json::as_said;
use serde::Serialize;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use wire::{ClientId, RequestNo, codec};
use world::{Command, PlayerName};
use xxhash_rust::xxh3::xxh3_128;

/// The client that an `Idempotency-Key` stands for. Each player, key and command has its own, so the same key with
/// another command is another request and never gets this one's answer.
pub fn keyed(player: PlayerName, key: &str, command: &impl Serialize) -> (RequestNo, Given) {
    let client = identity(&[b"key", player.as_str().as_bytes(), key.as_bytes(), &codec::encode(command)]);
    (RequestNo(1), Given { client, floor: RequestNo(1) })
}

/// The command that came with each key, or with each number of a WebSocket's client, as far as this node remembers: one that comes again
/// with another command is a mistake.
#[derive(Debug, Default)]
pub struct Keys(Mutex<Generations>);

/// The latest generation of keys, and the one before it: both together are bounded, and each key is remembered for at
/// least a generation.
#[derive(Debug, Default)]
struct Generations([HashMap<ClientId, ClientId>; 2]);

/// The most keys in a generation.
const KEYS: usize = 32_768;

impl Keys {
    /// Notes that `player` gives this command with this key. Fails if the key came with another command before.
    pub fn note(&self, player: PlayerName, key: &str, command: &impl Serialize) -> Result<(), Problem> {
        let name = identity(&[b"name", player.as_str().as_bytes(), key.as_bytes()]);
        let meant = keyed(player, key, command).1.client;
        let hint = "use a new key for each command, and the same key only to repeat that command";
        self.note_all(&[(name, meant)]).map_err(|_| Problem::new(Kind::KeyReused, hint))
    }

    /// Notes that `client` gives these commands under these numbers. Fails, and notes none of them, if one of the numbers came with another
    /// command before.
    pub fn note_numbers(&self, client: ClientId, commands: &[(RequestNo, Command)]) -> Result<(), Problem> {
        let note = |(number, command): &(RequestNo, Command)| {
            (numbered(client, *number), identity(&[b"command", &codec::encode(&as_said(*command))]))
        };
        let notes: Vec<_> = commands.iter().map(note).collect();
        self.note_all(&notes).map_err(|nth| number_reused(commands[nth].0))
    }

    /// Forgets a number that came with another command elsewhere: that command may be repeated here.
    pub fn forget_number(&self, client: ClientId, number: RequestNo) {
        let Generations(both) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for generation in both {
            generation.remove(&numbered(client, number));
        }
    }

    /// Notes what was meant by each name. Fails with the first name that meant something else before, and then notes nothing.
    fn note_all(&self, notes: &[(ClientId, ClientId)]) -> Result<(), usize> {
        let Generations([latest, before]) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = |name| latest.get(name).or_else(|| before.get(name));
        if let Some(nth) = notes.iter().position(|(name, meant)| known(name).is_some_and(|known| known != meant)) {
            return Err(nth);
        }
        for &(name, meant) in notes {
            if latest.len() >= KEYS {
                *before = std::mem::take(latest);
            }
            latest.insert(name, meant);
        }
        Ok(())
    }
}

/// A WebSocket client has used one request number for two different commands.
pub fn number_reused(RequestNo(number): RequestNo) -> Problem {
    let hint = "draw a `client` at random for each program, and count on with each command";
    Problem::new(Kind::KeyReused, format!("number {number} of this `client` is another command's: {hint}"))
}

/// The name of a client's number among the notes.
fn numbered(client: ClientId, number: RequestNo) -> ClientId {
    identity(&[b"number", &client.0.to_le_bytes(), &number.0.to_le_bytes()])
}

/// The same for many commands.
pub fn all_as_said(commands: &[Command]) -> Vec<Command> {
    commands.iter().copied().map(as_said).collect()
}

/// Whether this is the answer to another command than `command`. The cluster gives whoever repeats a number the first answer, also if the
/// first command came to another node, so that this one has no note of it.
pub fn is_to_another(command: &Command, answer: &Result<Done, Error>) -> bool {
    match answer {
        Ok(done) => (command.field(), command.verb()) != (Some(done.field.field), Some(done.deed.verb())),
        Err(Error::Rejected(rejection, _)) => {
            json::place(rejection).is_some_and(|place| command.field() != Some(place))
        }
        Err(_) => false,
    }
}

/// The client that stands for one instance of a page.
pub fn instance(player: PlayerName, instance: &str) -> ClientId {
    identity(&[b"page", player.as_str().as_bytes(), instance.as_bytes()])
}

/// A client id of 128 bits that follows from these parts. No player can pass for another player's client, since the
/// player's name is among the parts.
fn identity(parts: &[&[u8]]) -> ClientId {
    let mut all = Vec::new();
    for part in parts {
        all.extend_from_slice(&(part.len() as u64).to_le_bytes());
        all.extend_from_slice(part);
    }
    ClientId(xxh3_128(&all))
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::FieldId;

    fn field() -> FieldId {
        "5,6".parse().unwrap()
    }

    #[test]
    fn a_key_that_comes_with_another_command_is_refused_and_stays_the_first_ones() {
        let (keys, scrat, sid) = (Keys::default(), "scrat".parse().unwrap(), "sid".parse().unwrap());
        let (first, other) = (Command::Abandon { field: field() }, Command::Tend { field: field() });
        assert_eq!((keys.note(scrat, "a", &first), keys.note(scrat, "a", &first)), (Ok(()), Ok(())));
        assert_eq!(keys.note(scrat, "a", &other).unwrap_err().status().as_u16(), 422);
        assert!(keys.note(scrat, "a", &first).is_ok() && keys.note(sid, "a", &other).is_ok());
        assert!((0..3 * KEYS).all(|nth| keys.note(sid, &nth.to_string(), &first).is_ok()));
        let Generations([latest, before]) = &*keys.0.lock().unwrap();
        assert!(latest.len() + before.len() <= 2 * KEYS);
    }

    #[test]
    fn a_number_that_comes_with_another_command_is_refused_and_a_repetition_is_not() {
        let (keys, page) = (Keys::default(), instance("scrat".parse().unwrap(), "one"));
        let (tend, abandon) = (Command::Tend { field: field() }, Command::Abandon { field: field() });
        let both = [(RequestNo(1), tend), (RequestNo(2), tend)];
        assert_eq!((keys.note_numbers(page, &both), keys.note_numbers(page, &both)), (Ok(()), Ok(())));
        let refused = keys.note_numbers(page, &[(RequestNo(3), abandon), (RequestNo(2), abandon)]).unwrap_err();
        assert!(refused.details().sentence().contains("number 2 "), "{refused:?}");
        assert!(keys.note_numbers(page, &[(RequestNo(3), tend)]).is_ok(), "nothing was noted of what was refused");
        assert!(keys.note_numbers(instance("sid".parse().unwrap(), "one"), &[(RequestNo(1), abandon)]).is_ok());
        // The same words, before and after the building's price has changed.
        let build = |costs| (RequestNo(4), Command::build(field(), world::BuildingId(0), world::Acorns(costs)));
        assert!([0, 5, 6].iter().all(|costs| keys.note_numbers(page, &[build(*costs)]).is_ok()));
    }

    #[test]
    fn a_key_names_one_request_of_one_player_and_no_other() {
        let (scrat, sid): (PlayerName, PlayerName) = ("scrat".parse().unwrap(), "sid".parse().unwrap());
        let (claim, tend) = (Command::Abandon { field: field() }, Command::Tend { field: field() });
        let of = |player, key, command: &Command| keyed(player, key, command).1.client;
        assert_eq!(of(scrat, "a", &claim), of(scrat, "a", &claim));
        let others = [of(scrat, "b", &claim), of(sid, "a", &claim), of(scrat, "a", &tend), instance(scrat, "a")];
        assert!(others.iter().all(|other| *other != of(scrat, "a", &claim)));
        // The parts cannot run into each other.
        assert_ne!(identity(&[b"ab", b"c"]), identity(&[b"a", b"bc"]));
    }
}
