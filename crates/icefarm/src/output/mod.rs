//! What the program prints, and how it exits.
//!
//! | module | contents |
//! |---|---|
//! | `failure` | errors, with exit status, hint and JSON form |
//! | `stdout` | writes text and JSON |
//! | `text` | formats numbers, durations, lists and tables |
//! | `map` | draws the land |

pub mod failure;
pub mod map;
pub mod stdout;
pub mod text;
