//! Access control: who the caller is, and how much it may request.

pub mod admission;
pub mod answer_bytes;
pub mod known_services;
pub mod limits;
mod proxies;
pub mod rate_limits;
pub mod return_queue;
pub mod tokens;
