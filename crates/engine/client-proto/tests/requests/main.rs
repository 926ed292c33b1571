//! Requests under faults, simulated call by call: there is no clock and no network.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod batches;
mod bounds;
mod cheers;
mod commands;
mod dialling;
mod forwarding;
mod harness;
mod moved;
mod on_behalf;
mod reads;
mod routing;
mod silence;
mod slas;
mod subscriptions;
mod unknown;
