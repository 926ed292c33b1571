//! Access control: who the caller is, and how much it may request.

pub mod player_names;
mod proxies;
pub mod rate_limits;
mod token_cache;
pub mod tokens;
