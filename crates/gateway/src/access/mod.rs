//! Access control: who the caller is, and how much it may request.
//!
//! | module | contents |
//! |---|---|
//! | `tokens` | verifies bearer tokens and issues those of players |
//! | `rate_limits` | limits per address, player and connection |
//! | `proxies` | the client address behind trusted proxies |
//! | `player_names` | which names new players may register |

pub mod player_names;
mod proxies;
pub mod rate_limits;
pub mod tokens;
