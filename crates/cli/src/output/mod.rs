//! What the program prints, and how it exits.

mod failure;
pub mod json_log;
pub mod log;
pub mod map;
pub mod stdout;
pub mod text;

pub use failure::{Exit, Failure};
