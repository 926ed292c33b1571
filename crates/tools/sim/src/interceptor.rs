//! Hooks that let a scenario drop, delay or duplicate individual messages.

use crate::clock::Micros;
use crate::oracle::PlayerNo;
use paxos::NodeId;
use wire::peer::Frame;
use wire::{Answer, Request, RequestBody};

/// How a message is delivered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Delivery {
    /// As the network decides, including its faults.
    #[default]
    Normal,
    /// Never.
    Drop,
    /// After this duration.
    Delay(Micros),
    /// Normally, and again after this duration.
    Duplicate(Micros),
}

/// Decides how a message is delivered.
type Hook<From, To, What> = Box<dyn FnMut(From, To, &What) -> Delivery>;

/// The installed hooks.
#[derive(Default)]
pub struct Interceptor {
    frames: Option<Hook<NodeId, NodeId, Frame>>,
    requests: Option<Hook<PlayerNo, NodeId, [Request]>>,
    answers: Option<Hook<NodeId, PlayerNo, [Answer]>>,
    calls: Option<Hook<(), NodeId, RequestBody>>,
}

impl Interceptor {
    /// Sets the hook for frames between nodes.
    pub fn frames(&mut self, hook: impl FnMut(NodeId, NodeId, &Frame) -> Delivery + 'static) {
        self.frames = Some(Box::new(hook));
    }

    /// Sets the hook for clients' requests.
    pub fn requests(&mut self, hook: impl FnMut(PlayerNo, NodeId, &[Request]) -> Delivery + 'static) {
        self.requests = Some(Box::new(hook));
    }

    /// Sets the hook for answers to clients.
    pub fn answers(&mut self, hook: impl FnMut(NodeId, PlayerNo, &[Answer]) -> Delivery + 'static) {
        self.answers = Some(Box::new(hook));
    }

    /// Sets the hook for the tools' requests.
    pub fn calls(&mut self, mut hook: impl FnMut(NodeId, &RequestBody) -> Delivery + 'static) {
        self.calls = Some(Box::new(move |(), node, body| hook(node, body)));
    }

    /// Removes all hooks.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn on_frame(&mut self, from: NodeId, to: NodeId, frame: &Frame) -> Delivery {
        self.frames.as_mut().map_or(Delivery::Normal, |hook| hook(from, to, frame))
    }

    pub(crate) fn on_requests(&mut self, player: PlayerNo, node: NodeId, requests: &[Request]) -> Delivery {
        self.requests.as_mut().map_or(Delivery::Normal, |hook| hook(player, node, requests))
    }

    pub(crate) fn on_call(&mut self, node: NodeId, body: &RequestBody) -> Delivery {
        self.calls.as_mut().map_or(Delivery::Normal, |hook| hook((), node, body))
    }

    pub(crate) fn on_answers(&mut self, node: NodeId, player: PlayerNo, answers: &[Answer]) -> Delivery {
        self.answers.as_mut().map_or(Delivery::Normal, |hook| hook(node, player, answers))
    }
}

impl std::fmt::Debug for Interceptor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Interceptor")
    }
}
