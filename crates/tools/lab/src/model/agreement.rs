//! The properties that every run is checked for.

use super::{
    NodeSet, Status,
    machine::{Machine, State, StateId},
};

/// The nodes' states, as the checks see them.
#[derive(Clone, Copy, Debug)]
pub struct Snapshot<'a> {
    pub machine: &'a Machine,
    pub states: &'a [StateId],
    pub dead: NodeSet,
    /// Nodes whose decisions do not count, such as liars.
    pub ignored: NodeSet,
}

impl<'a> Snapshot<'a> {
    fn counted(self) -> impl Iterator<Item = &'a State> {
        self.states.iter().map(|&id| self.machine.state(id)).filter(move |state| !self.ignored.contains(state.view.me))
    }

    /// Describes a violation of agreement, if there is one. The decisions of dead nodes count, because players have
    /// been told of them.
    pub fn conflict(self) -> Option<String> {
        let decisions = || self.counted().flat_map(|state| state.decisions.iter().map(|&it| (state.view.me, it)));
        for (a, first) in decisions() {
            if let Some((b, second)) = decisions().find(|&(_, second)| first.contradicts(second)) {
                return Some(format!("{a} {first}, but {b} {second}"));
            }
        }
        let mut holders = self.counted().filter(|state| state.exclusive && !self.dead.contains(state.view.me));
        let (a, b) = (holders.next()?.view.me, holders.next()?.view.me);
        Some(format!("{a} and {b} hold the same exclusive role"))
    }

    /// The live nodes that have this status.
    pub fn with_status(self, status: Status) -> NodeSet {
        let nodes = self.counted().filter(|state| state.status == status).map(|state| state.view.me);
        nodes.collect::<NodeSet>().minus(self.dead)
    }
}
