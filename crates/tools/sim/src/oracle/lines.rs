//! Checks that each post becomes one line, and that the log, the author and every reader agree on its number.
//!
//! Every post has an id of its own as its value.

use super::Oracle;
use crate::clock::Time;
use actions::{AccessChange, Acted, Action, ActionOutcome};
use shard::game::Output;
use std::collections::{BTreeMap, BTreeSet};
use wire::Envelope;
use world::channel::{ChannelAddress, Line, Post, Stamp};
use world::{Command, Outcome, PlayerName};

/// The lines of a run, as the logs have decided them.
#[derive(Debug, Default)]
pub(super) struct LineLog {
    last_id: u64,
    /// Each channel's lines. The first has number 1.
    channels: BTreeMap<ChannelAddress, Vec<Line>>,
    values: BTreeSet<String>,
    removed: BTreeSet<(ChannelAddress, u64)>,
    deleted: BTreeSet<PlayerName>,
}

impl LineLog {
    /// Follows a write that a chosen slot has applied for the first time.
    pub fn follow(&mut self, envelope: &Envelope, output: &Output) -> Result<(), String> {
        let action = if let Envelope::Action(call) = envelope { Some(&call.request.action) } else { None };
        match (envelope.command(), action, output) {
            (Some(Command::Post(post)), _, Output::Outcome(Outcome::Posted(stamp))) => {
                self.append(post, Line::new(*stamp, envelope.player(), post.value.clone()))
            }
            (_, Some(action), Output::Acted(acted)) => match (action, &**acted) {
                (Action::Post(post), Acted { outcome: Ok(ActionOutcome::Posted(stamp)), repeated: false, .. }) => {
                    self.append(post, Line::new(*stamp, None, post.value.clone()))
                }
                (Action::RemoveLine(id), Acted { outcome: Ok(_), .. }) => {
                    self.removed.insert((id.channel, id.number));
                    Ok(())
                }
                (Action::Access(AccessChange::Delete(player)), Acted { outcome: Ok(_), .. }) => {
                    self.deleted.insert(*player);
                    Ok(())
                }
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn append(&mut self, post: &Post, line: Line) -> Result<(), String> {
        if !self.values.insert(post.value.as_str().to_owned()) {
            return Err(format!("{post:?} has been appended twice"));
        }

        let lines = self.channels.entry(post.channel).or_default();
        if line.number != lines.len() as u64 + 1 {
            return Err(format!("{line:?} follows {:?} in {}", lines.last(), post.channel));
        }
        lines.push(line);
        Ok(())
    }

    /// Whether a line was removed, has a deleted author, or is in a mailbox where a later line of its author may have displaced it.
    fn may_be_missing(&self, channel: &ChannelAddress, number: u64) -> bool {
        let author = self.line(channel, number).and_then(|line| line.player);
        let mut later = (number + 1..).map_while(|later| self.line(channel, later));
        let may_be_displaced = channel.holder.player().is_some() && later.any(|line| line.player == author);
        self.removed.contains(&(*channel, number))
            || author.is_some_and(|it| may_be_displaced || self.deleted.contains(&it))
    }

    fn line(&self, channel: &ChannelAddress, number: u64) -> Option<&Line> {
        self.channels.get(channel)?.get(usize::try_from(number.checked_sub(1)?).ok()?)
    }
}

impl Oracle {
    /// An id that no post has.
    pub fn next_post(&mut self) -> u64 {
        self.lines.last_id += 1;
        self.lines.last_id
    }

    /// The lines that the log has appended to a channel, removed and dropped ones included.
    pub fn lines_of(&self, channel: &ChannelAddress) -> &[Line] {
        self.lines.channels.get(channel).map_or(&[], Vec::as_slice)
    }

    /// Whether the log has begun the deletion of `player`.
    pub fn is_deleted(&self, player: PlayerName) -> bool {
        self.lines.deleted.contains(&player)
    }

    /// Checks the answer to a post.
    pub fn on_posted(&mut self, time: Time, post: &Post, stamp: Stamp) {
        self.stats.lines += 1;
        let logged = self.lines.line(&post.channel, stamp.number);
        if !self.is_history_lost() && logged.is_none_or(|line| line.value != post.value || line.time != stamp.time) {
            self.report(time, "lines", format!("{post:?} got {stamp:?}, where the log has {logged:?}"));
        }
    }

    /// Checks that `lines` are exactly the log's lines with these `numbers`, in order, except those that may be missing.
    pub fn on_lines(
        &mut self,
        time: Time,
        channel: &ChannelAddress,
        numbers: std::ops::RangeInclusive<u64>,
        lines: &[Line],
    ) {
        if self.is_history_lost() {
            return;
        }

        let is_shown = |number: &u64| {
            !self.lines.may_be_missing(channel, *number) || lines.iter().any(|line| line.number == *number)
        };
        let expected: Vec<_> =
            numbers.clone().filter(is_shown).map(|number| self.lines.line(channel, number)).collect();
        if !lines.iter().map(Some).eq(expected.iter().copied()) {
            let what = format!("lines {numbers:?} of {channel} arrived as {lines:?}, but the log has {expected:?}");
            self.report(time, "lines", what);
        }
    }
}
