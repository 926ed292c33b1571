//! The settings of nodes and gateways: their files, and the validated values that a process runs with.
//!
//! | module | what it holds |
//! |---|---|
//! | `node_toml`, `node_config` | the schema of `node.toml`, and its validated form |
//! | `gateway_toml` | `gateway.toml`, for a standalone gateway |
//! | `live_toml` | `live.toml`, which a running process reloads |
//! | `reloadable`, `provider` | its validated form |
//! | [`stored`] | its keys that the directory can store for all processes |
//! | `live` | the settings in force, from the files and the directory |
//! | `file_keys`, `secret_files` | which keys the files set; which secrets a setting may name |
//! | `accounts_table`, `game_server_table` | the tables `[accounts]` and `[game_server]` of `live.toml` |
//! | `origins` | the entries of `http.allow_origins` |
//! | `shared_settings` | the settings that should be equal in all processes |
//! | `share` | a node's part of its machine |
//! | `parsing` | what `node.toml` and `gateway.toml` read alike |
//! | `bounds` | the upper bound of numbers in both files |
//! | `error` | errors in the files |

mod accounts_table;
mod bounds;
mod error;
mod file_keys;
mod game_server_table;
mod gateway_toml;
mod live;
mod live_toml;
mod node_config;
mod node_toml;
mod origins;
mod parsing;
mod provider;
mod reloadable;
mod secret_files;
mod share;
mod shared_settings;
pub mod stored;

pub use error::ConfigError;
pub use game_server_table::GameServerTable;
pub use gateway_toml::{GatewayConfig, GatewayFile};
pub use live::LiveSettings;
pub use live_toml::ServingConfig;
pub use node_config::NodeConfig;
pub use node_toml::{FormerRow, Http, Layout, NodeFile, NodeList, NodeRow, Storage, Threads, Timing, read_text};
pub use provider::{ClientAuth, ClientKey, ClientSecret, Provider};
pub use reloadable::{AccountSettings, CertificateFiles, GameServerSettings, ReloadableSettings};
pub use shared_settings::SharedSettings;
