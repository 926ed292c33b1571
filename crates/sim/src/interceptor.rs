//! Interferes in the network, for scenarios that need one message to go astray and not another.

use crate::oracle::PlayerNo;
use paxos::NodeId;
use wire::peer::Frame;
use wire::{Answer, Request};

/// What happens to a message on its way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Delivery {
    /// Whatever the network does to it.
    #[default]
    Normal,
    /// It never arrives.
    Drop,
    /// It arrives this many microseconds later.
    Delay(u64),
    /// It arrives, and once more this many microseconds later.
    Duplicate(u64),
}

/// Decides about a `What` that a `From` sends to a `To`.
type Hook<From, To, What> = Box<dyn FnMut(From, To, &What) -> Delivery>;

/// Decides the fate of messages.
#[derive(Default)]
pub struct Interceptor {
    frames: Option<Hook<NodeId, NodeId, Frame>>,
    requests: Option<Hook<PlayerNo, NodeId, [Request]>>,
    answers: Option<Hook<NodeId, PlayerNo, [Answer]>>,
}

impl Interceptor {
    /// From now on `judge` decides about frames from one node to another.
    pub fn frames(&mut self, hook: impl FnMut(NodeId, NodeId, &Frame) -> Delivery + 'static) {
        self.frames = Some(Box::new(hook));
    }

    /// From now on `judge` decides about clients' requests.
    pub fn requests(&mut self, hook: impl FnMut(PlayerNo, NodeId, &[Request]) -> Delivery + 'static) {
        self.requests = Some(Box::new(hook));
    }

    /// From now on `judge` decides about answers.
    pub fn answers(&mut self, hook: impl FnMut(NodeId, PlayerNo, &[Answer]) -> Delivery + 'static) {
        self.answers = Some(Box::new(hook));
    }

    /// Everything passes again.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn on_frame(&mut self, from: NodeId, to: NodeId, frame: &Frame) -> Delivery {
        self.frames.as_mut().map_or(Delivery::Normal, |hook| hook(from, to, frame))
    }

    pub(crate) fn on_requests(&mut self, player: PlayerNo, node: NodeId, requests: &[Request]) -> Delivery {
        self.requests.as_mut().map_or(Delivery::Normal, |hook| hook(player, node, requests))
    }

    pub(crate) fn on_answers(&mut self, node: NodeId, player: PlayerNo, answers: &[Answer]) -> Delivery {
        self.answers.as_mut().map_or(Delivery::Normal, |hook| hook(node, player, answers))
    }
}

impl std::fmt::Debug for Interceptor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Meddler")
    }
}
