//! What the program prints, and how it exits.

mod failure;
pub mod json_log;
mod line_queue;
pub mod log;
pub mod map;
pub mod stdout;
pub mod streams;
pub mod text;

pub use failure::{Exit, Failure};
