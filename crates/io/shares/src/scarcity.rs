//! What a gateway and its driver tell each other about shortages.

use super::HeavyCallers;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

/// The task, buffers and subscriptions of a signed-in page, without its land.
const SOCKET_BYTES: usize = 16 << 10;

/// The state that both share.
#[derive(Debug, Default)]
pub struct Scarcity {
    /// Both record their callers here.
    pub heavy_callers: HeavyCallers,
    are_nodes_saturated: AtomicBool,
    is_memory_short: AtomicBool,
    connections: AtomicUsize,
    scene_bytes: AtomicUsize,
    socket_buffer_bytes: AtomicUsize,
}

impl Scarcity {
    /// While the nodes are saturated, newcomers wait.
    pub fn set_nodes_saturated(&self, are_saturated: bool) {
        self.are_nodes_saturated.store(are_saturated, Relaxed);
    }

    /// Whether the driver has last reported the nodes as saturated.
    pub fn are_nodes_saturated(&self) -> bool {
        self.are_nodes_saturated.load(Relaxed)
    }

    /// While memory is short, each address has a share of the registrations.
    pub fn set_memory_short(&self, is_short: bool) {
        self.is_memory_short.store(is_short, Relaxed);
    }

    /// Whether the driver has last reported memory as short.
    pub fn is_memory_short(&self) -> bool {
        self.is_memory_short.load(Relaxed)
    }

    /// Reports the gateway's open connections.
    pub fn set_connections(&self, count: usize) {
        self.connections.store(count, Relaxed);
    }

    /// Reports the memory of the cached land.
    pub fn set_scene_bytes(&self, bytes: usize) {
        self.scene_bytes.store(bytes, Relaxed);
    }

    /// Reports the kernel's buffers of the gateway's sockets.
    pub fn set_socket_buffer_bytes(&self, bytes: usize) {
        self.socket_buffer_bytes.store(bytes, Relaxed);
    }

    /// What the kernel holds for the connections to the public address.
    pub fn socket_buffer_bytes(&self) -> usize {
        self.socket_buffer_bytes.load(Relaxed)
    }

    /// An estimate of the gateway's memory, by kind.
    pub fn memory(&self) -> [(&'static str, usize); 3] {
        [
            ("sockets", self.connections.load(Relaxed) * SOCKET_BYTES),
            ("socket_buffers", self.socket_buffer_bytes()),
            ("scenes", self.scene_bytes.load(Relaxed)),
        ]
    }
}
