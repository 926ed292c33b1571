//! `--check`: reads every file that a start reads, apart from the data, and starts nothing.

use crate::error::NodeError;
use crate::keys::KeySource;
use settings::{GatewayConfig, NodeConfig};
use transport::WanSite;

/// Fails as the start of this node would because of its files.
pub fn check_node(config: &NodeConfig) -> Result<(), NodeError> {
    config.world()?;
    KeySource { node: Some(config.node), directory: config.keys.clone(), configured: config.tokens.clone() }.load()?;
    config.wan.as_ref().map(|wan| WanSite::new(wan, &config.region)).transpose()?;
    Ok(gateway::check_certificate(&config.public.live)?)
}

/// The same for a standalone gateway.
pub fn check_gateway(config: &GatewayConfig) -> Result<(), NodeError> {
    KeySource { node: None, directory: config.keys.clone(), configured: config.tokens.clone() }.load()?;
    config.wan.as_ref().map(|wan| WanSite::new(wan, &config.region)).transpose()?;
    Ok(gateway::check_certificate(&config.public.live)?)
}
