//! What each player is waiting for, and the steps that have ended since the runner last asked.

use crate::profile::ActionKind;
use std::collections::BTreeMap;
use tokio::time::Instant;

#[derive(Debug)]
pub struct EndedStep {
    pub player: u32,
    pub due: Instant,
    pub at: Instant,
    pub end: StepEnd,
}

#[derive(Debug)]
pub enum StepEnd {
    Answered {
        kind: ActionKind,
        is_rejected: bool,
    },
    /// The player has given the page up. Between two steps, there is no `kind`.
    Failed {
        kind: Option<ActionKind>,
        reason: String,
    },
}

#[derive(Debug, Default)]
pub struct Steps {
    current: BTreeMap<u32, (ActionKind, Instant)>,
    /// `None` until the first [`Steps::take_ended`], so that nothing piles up in a benchmark.
    ended: Option<Vec<EndedStep>>,
}

impl Steps {
    pub(super) fn begin(&mut self, player: u32, kind: ActionKind, due: Instant) {
        self.current.insert(player, (kind, due));
    }

    pub(super) fn end(&mut self, player: u32, is_rejected: bool) {
        if let Some((kind, due)) = self.current.remove(&player) {
            self.push(player, due, StepEnd::Answered { kind, is_rejected });
        }
    }

    pub fn fail(&mut self, player: u32, reason: &str) {
        let (kind, due) = self.current.remove(&player).unzip();
        self.push(player, due.unwrap_or_else(Instant::now), StepEnd::Failed { kind, reason: reason.to_owned() });
    }

    /// A command was due while the player had no page.
    pub(super) fn skip(&mut self, player: u32, due: Instant) {
        self.push(player, due, StepEnd::Failed { kind: None, reason: "not_begun".to_owned() });
    }

    pub fn is_waiting(&self, player: u32) -> bool {
        self.current.contains_key(&player)
    }

    /// The players who wait for something.
    pub fn waiting(&self) -> impl ExactSizeIterator<Item = (u32, ActionKind)> {
        self.current.iter().map(|(player, (kind, _))| (*player, *kind))
    }

    pub fn take_ended(&mut self) -> Vec<EndedStep> {
        self.ended.replace(Vec::new()).unwrap_or_default()
    }

    fn push(&mut self, player: u32, due: Instant, end: StepEnd) {
        if let Some(ended) = &mut self.ended {
            ended.push(EndedStep { player, due, at: Instant::now(), end });
        }
    }
}
