//! Which gateway serves which player, and what becomes of the players of a gateway that ends.

use std::collections::BTreeMap;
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
    ending: Option<String>,
    loses_answers: bool,
    lost_answers: u32,
    /// Since when each player of the ending gateway cannot play.
    stranded: BTreeMap<u32, Instant>,
    moves: Vec<Move>,
}

impl Roster {
    /// Follows the players of this gateway from now on. With `loses_answers`, they miss its answers to their commands.
    pub fn follow(&mut self, gateway: &str, loses_answers: bool) {
        (self.ending, self.loses_answers) = (Some(gateway.to_owned()), loses_answers);
    }

    /// Ends the loss of answers: a node's gateway comes back under the same name.
    pub fn deliver_answers(&mut self) {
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
        self.ending.as_ref().map_or(0, |name| self.seated_at(name))
    }

    /// The players who have lost the ending gateway, and do not play yet.
    pub fn stranded(&self) -> usize {
        self.stranded.len()
    }

    pub fn moves(&self) -> &[Move] {
        &self.moves
    }

    /// Returns whether the player gets this answer.
    pub(super) fn passes_answer(&mut self, player: u32) -> bool {
        let is_lost = self.loses_answers && self.seats.get(&player) == self.ending.as_ref();
        self.lost_answers += u32::from(is_lost);
        !is_lost
    }

    pub(super) fn note_welcome(&mut self, player: u32, gateway: &str) {
        self.seats.insert(player, gateway.to_owned());
    }

    pub(super) fn note_departure(&mut self, player: u32) {
        self.seats.remove(&player);
    }

    pub(super) fn note_loss(&mut self, player: u32) {
        if self.seats.remove(&player).is_some_and(|gateway| Some(gateway) == self.ending) {
            self.stranded.entry(player).or_insert_with(Instant::now);
        }
    }

    /// The player is welcomed, has its view, and waits for no answer.
    pub(super) fn note_playing(&mut self, player: u32) {
        if let Some((lost, to)) = self.stranded.remove(&player).zip(self.seats.get(&player)) {
            self.moves.push(Move { lost, restored: Instant::now(), to: to.clone() });
        }
    }
}
