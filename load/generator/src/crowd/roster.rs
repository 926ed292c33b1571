//! Which gateway serves which player, and what becomes of the players of gateways that end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// A player who has lost the ending gateway, and plays again.
#[derive(Debug)]
pub struct Move {
    pub lost: Instant,
    pub restored: Instant,
    /// The name of the new gateway.
    pub to: String,
}

#[derive(Debug, Default)]
pub struct Roster {
    /// The name of the gateway of each open socket, by player.
    seats: BTreeMap<u32, String>,
    /// The gateways that are about to end, and the players who have a socket to one that is ending.
    ending: BTreeSet<String>,
    followed: BTreeSet<u32>,
    loses_answers: bool,
    lost_answers: u32,
    /// Since when each player of the ending gateway cannot play.
    stranded: BTreeMap<u32, Instant>,
    moves: Vec<Move>,
    /// Since when each moved player plays again.
    restored: BTreeMap<u32, Instant>,
    restored_answers: Vec<(Instant, Duration)>,
}

impl Roster {
    /// Follows the players of these gateways from now on. With `loses_answers`, they miss the answers to their commands.
    pub fn follow(&mut self, gateways: BTreeSet<String>, loses_answers: bool) {
        self.followed = self.seats.iter().filter(|(_, name)| gateways.contains(*name)).map(|(it, _)| *it).collect();
        self.ending = gateways;
        self.loses_answers = loses_answers;
    }

    /// The gateways have had their signal. Later welcomes under their names are from their successors.
    pub fn note_signal(&mut self) {
        self.ending.clear();
        self.loses_answers = false;
    }

    /// The players who have a socket.
    pub fn online(&self) -> usize {
        self.seats.len()
    }

    /// The players who have a socket to the gateway of this name.
    pub fn seated_at(&self, name: &str) -> usize {
        self.seats.values().filter(|gateway| *gateway == name).count()
    }

    pub fn lost_answers(&self) -> u32 {
        self.lost_answers
    }

    /// The players who have a socket to the ending gateway.
    pub fn seated(&self) -> usize {
        self.followed.len()
    }

    /// The players who have lost the ending gateway, and do not play yet.
    pub fn stranded(&self) -> usize {
        self.stranded.len()
    }

    pub fn moves(&self) -> &[Move] {
        &self.moves
    }

    /// The commands that moved players have given since they play again: when each was due, and how long its answer took.
    pub fn restored_answers(&self) -> &[(Instant, Duration)] {
        &self.restored_answers
    }

    pub(super) fn note_answer(&mut self, player: u32, due: Instant) {
        if self.restored.get(&player).is_some_and(|since| *since <= due) {
            self.restored_answers.push((due, due.elapsed()));
        }
    }

    /// Returns whether the player gets this answer.
    pub(super) fn passes_answer(&mut self, player: u32) -> bool {
        let is_lost = self.loses_answers && self.followed.contains(&player);
        self.lost_answers += u32::from(is_lost);
        !is_lost
    }

    pub(super) fn note_welcome(&mut self, player: u32, gateway: &str) {
        self.seats.insert(player, gateway.to_owned());
        if self.ending.contains(gateway) {
            self.followed.insert(player);
        } else {
            self.followed.remove(&player);
        }
    }

    pub(super) fn note_departure(&mut self, player: u32) {
        self.seats.remove(&player);
        self.followed.remove(&player);
    }

    pub(super) fn note_loss(&mut self, player: u32) {
        self.seats.remove(&player);
        if self.followed.remove(&player) {
            self.stranded.entry(player).or_insert_with(Instant::now);
        }
    }

    /// The player is welcomed, has its view, and waits for no answer.
    pub(super) fn note_playing(&mut self, player: u32) {
        if let Some((lost, to)) = self.stranded.remove(&player).zip(self.seats.get(&player)) {
            self.moves.push(Move { lost, restored: Instant::now(), to: to.clone() });
            self.restored.insert(player, Instant::now());
        }
    }
}
