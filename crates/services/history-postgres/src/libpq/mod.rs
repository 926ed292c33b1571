//! Connection settings, from the places where libpq finds them. No message and no `Debug` output has a password.
//!
//! | module | content |
//! |---|---|
//! | `error` | why settings are refused |
//! | `keywords` | every keyword of libpq 18, its variable, and the values that are accepted |
//! | `syntax` | URLs, and `keyword=value` pairs |
//! | `files` | the service file and the password file |
//! | `settings` | which source wins |

mod error;
mod files;
mod keywords;
mod settings;
mod syntax;

pub use error::SettingsError;
pub(crate) use files::{Login, read};
pub(crate) use settings::{Environment, Settings};
