//! The interface of releases 0.2 and 0.3, as wrappers of the current one. Nothing of ours uses it, and nothing here gains a variant, a
//! field or a method. `tests/releases` has programs that pin it.
#![expect(missing_docs, reason = "the current types and methods describe them")]

pub mod actions;
pub mod client;
pub mod commands;
mod convert;
pub mod errands;
pub mod errors;
pub mod land;
pub mod player;
pub mod reads;
pub mod reports;
pub mod rules;
pub mod services;
pub mod world;
