//! Mutual exclusion. Each player enters the critical section once, for one message delay. Agreement means that no two
//! players are inside at the same time. None of these protocols tolerates a failure or a lost message.
//!
//! | module | protocol |
//! |---|---|
//! | [`coordinator`] | a central coordinator |
//! | [`players`] | the players of one node, shared by the three protocols |
//! | [`ricart_agrawala`] | the algorithm of Ricart and Agrawala |
//! | [`token_ring`] | a token that circulates |

pub mod coordinator;
pub mod players;
pub mod ricart_agrawala;
pub mod token_ring;
