//! The formats that only the gateway speaks. Those shared with the command line are in the `json` crate.

pub mod messages;
pub mod problem;
#[cfg(test)]
mod vectors;
