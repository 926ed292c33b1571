//! Agreement among nodes that may lie.
//!
//! | module | protocol |
//! |---|---|
//! | [`dolev_strong`] | the generals with signed messages |
//! | [`oral_messages`] | the generals with oral messages |
//! | [`pbft`] | PBFT with view changes |

pub mod dolev_strong;
pub mod oral_messages;
pub mod pbft;
