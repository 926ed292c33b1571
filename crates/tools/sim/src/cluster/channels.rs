//! The workload of channels: players and a service post to a town, a guild and each other, and support removes lines and deletes
//! authors.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::{Operation, ServiceAction};
use crate::test_world::{self, SEED};
use actions::{AccessChange, Action, ActionOutcome};
use client_proto::Success;
use std::collections::{BTreeMap, BTreeSet};
use world::channel::{ChannelAddress, ChannelId, LineId, Post};
use world::{Command, Json, Outcome, PlayerName};

/// The probability that a client also uses a channel when it acts.
const CHANNEL_PPM: u32 = 400_000;
/// The probability that it then deletes a player. Only the access list learns of that, so the player goes on farming.
const DELETION_PPM: u32 = 5_000;

/// Keeps a player's posts before the player's deletion. A real node refuses later ones, and sweeps again when the deletion ends; the
/// simulator has neither that gate nor that end.
#[derive(Debug, Default)]
pub(super) struct Authors {
    /// The number of each player's posts whose outcome is unknown.
    open_posts: BTreeMap<PlayerName, u32>,
    deleted: BTreeSet<PlayerName>,
}

impl Cluster {
    /// A post whose value no other has.
    pub fn new_post(&mut self, channel: ChannelAddress) -> Box<Post> {
        Box::new(Post { channel, value: Json::parse(&self.oracle.next_post().to_string()).expect("a number") })
    }

    /// All channels of the run.
    pub(super) fn channels(&self) -> Vec<ChannelAddress> {
        let towns = self.hot.iter().map(|field| test_world::town(field.chunk()));
        let mailboxes = self.players.iter().map(|player| test_world::mail(player.name()));
        towns.chain(test_world::guilds().map(test_world::board)).chain(mailboxes).collect()
    }

    pub(super) fn channel_with(&self, id: ChannelId) -> ChannelAddress {
        self.channels().into_iter().find(|channel| channel.id(SEED) == id).expect("a channel of the run")
    }

    /// Now and then enqueues a post, a report or a removal.
    pub(super) fn play_channels(&mut self, number: PlayerNo) {
        if !self.random.chance(CHANNEL_PPM) {
            return;
        }

        let (author, channel) = (self.players[number].name(), *self.random.pick(&self.channels()));
        let line = Box::new(LineId { channel, number: self.oracle.lines_of(&channel).len() as u64 });
        let operation = match self.random.below(10) {
            _ if self.random.chance(DELETION_PPM) => {
                let player = self.random.pick(&self.players).name();
                if self.authors.open_posts.get(&player).is_some_and(|open| *open > 0) {
                    return;
                }
                self.authors.deleted.insert(player);
                Operation::Action(ServiceAction::Access(AccessChange::Delete(player), self.random.bits()))
            }
            0 => Operation::Command(Command::ReportLine(line)),
            1 => Operation::Channel(Action::RemoveLine(line)),
            2..5 => Operation::Channel(Action::Post(self.new_post(channel))),
            _ if self.authors.deleted.contains(&author) => return,
            _ => Operation::Command(Command::Post(self.new_post(channel))),
        };
        let is_post = matches!(operation, Operation::Command(Command::Post(_)));
        if self.enqueue_op(number, operation, None).is_some() && is_post {
            *self.authors.open_posts.entry(author).or_default() += 1;
        }
    }

    /// Passes the result of a post to the oracle.
    pub(super) fn check_post(&mut self, number: PlayerNo, operation: &Operation, success: &Success) {
        match (operation, success) {
            (Operation::Command(Command::Post(post)), Success::Command { outcome, .. }) => {
                // A scenario's own posts are not counted.
                self.authors
                    .open_posts
                    .entry(self.players[number].name())
                    .and_modify(|open| *open = open.saturating_sub(1));
                if let Outcome::Posted(stamp) = outcome {
                    self.oracle.on_posted(self.now, post, *stamp);
                }
            }
            (Operation::Channel(Action::Post(post)), Success::Acted(acted, _)) => {
                if let Ok(ActionOutcome::Posted(stamp)) = acted.outcome {
                    self.oracle.on_posted(self.now, post, stamp);
                }
            }
            _ => {}
        }
    }
}
