//! An in-process cluster with memory for disks: the minimal embedder, for reading, experiments and benchmarks.

use crate::liveness::nobody;
use crate::quorum::QuorumError;
use crate::replica::NotLeader;
use crate::{Configuration, Effect, Message, NodeId, QuorumSystem, Recovered, Replica, Slot, Token, Value};
use std::collections::VecDeque;

/// A few replicas, of which the first leads.
///
/// ```
/// use paxos::{Value, local::Local};
///
/// let mut local = Local::new([1, 2, 3].map(paxos::NodeId))?;
/// local.propose(Value::Command("one acorn".into()))?;
/// let mut decided = Vec::new();
/// while !local.is_quiet() {
///     local.turn(|node, slot, value| decided.push((node, slot, value)));
/// }
/// assert!(decided.iter().any(|(_, _, value)| *value == Value::Command("one acorn".into())));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Local {
    replicas: Vec<Replica>,
    in_transit: VecDeque<InFlight>,
}

/// A message on its way.
#[derive(Debug)]
struct InFlight {
    from: NodeId,
    to: NodeId,
    configuration: u64,
    message: Message,
}

impl Local {
    /// Replicas on `nodes`, a majority of which decides. Returns once the first of them leads.
    pub fn new(nodes: impl IntoIterator<Item = NodeId> + Clone) -> Result<Self, QuorumError> {
        let quorum = QuorumSystem::majority(nodes.clone())?;
        let replica = |node| Replica::new(node, Configuration::first(quorum.clone()), Recovered::fresh());
        let mut local = Self { replicas: nodes.into_iter().map(replica).collect(), in_transit: VecDeque::new() };
        if let Some(first) = local.replicas.first_mut() {
            first.campaign(&mut nobody);
        }
        local.drain_effects();
        while !local.is_quiet() {
            local.turn(|_, _, _| {});
        }
        Ok(local)
    }

    /// Has the leader propose a value. Nothing is decided before the next turns.
    pub fn propose(&mut self, value: Value) -> Result<Slot, NotLeader> {
        let slot = self.replicas.first_mut().ok_or(NotLeader)?.propose(value)?;
        self.drain_effects();
        Ok(slot)
    }

    /// Whether no message is on its way.
    pub fn is_quiet(&self) -> bool {
        self.in_transit.is_empty()
    }

    /// Delivers the messages that are on their way now, and calls `chosen` with each value that a replica has learned
    /// to be chosen.
    pub fn turn(&mut self, mut chosen: impl FnMut(NodeId, Slot, Value)) {
        for _ in 0..self.in_transit.len() {
            let Some(InFlight { from, to, configuration, message }) = self.in_transit.pop_front() else { break };
            if let Some(replica) = self.replicas.iter_mut().find(|replica| replica.me() == to) {
                replica.handle_message(from, configuration, message, &mut nobody);
            }
        }
        self.drain_effects();
        for replica in &mut self.replicas {
            while let Some((slot, value)) = replica.poll_chosen() {
                chosen(replica.me(), slot, value);
            }
        }
    }

    /// Carries out what the replicas want done. Memory is durable at once.
    fn drain_effects(&mut self) {
        for replica in &mut self.replicas {
            let from = replica.me();
            loop {
                let mut written: Option<Token> = None;
                while let Some(effect) = replica.poll_effect() {
                    match effect {
                        Effect::Persist { token, .. } => written = Some(token),
                        Effect::Send { to, configuration, message, .. } => {
                            self.in_transit.push_back(InFlight { from, to, configuration, message });
                        }
                        // No message is lost, so no replica lags; and there are no reads.
                        Effect::ReadLog { .. } | Effect::WantSnapshot { .. } | Effect::ReadsConfirmed { .. } => {}
                    }
                }
                let Some(token) = written else { break };
                replica.handle_persisted(token);
            }
        }
    }
}
