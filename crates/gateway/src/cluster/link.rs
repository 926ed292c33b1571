//! The gateway's SDK client, which connects to the cluster in the background.

use crate::access::tokens;
use crate::protocol::problem::Problem;
use auth::{SignedToken, TokenKeyError};
use client::{Client, ConnectError, NodeEntry, Options, Profile};
use paxos::NodeId;
use placement::ClusterId;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use transport::WanSite;

/// The interval between two attempts to find the cluster.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// What the gateway needs to connect to the cluster.
#[derive(Clone, Debug)]
pub struct LinkConfig {
    pub cluster: ClusterId,
    /// This node's id: requests that any replica may answer are sent to this node.
    pub node: NodeId,
    pub nodes: Vec<NodeEntry>,
    /// The directory with the node's keys.
    pub keys: PathBuf,
    /// The node's position in an emulated network.
    pub far: Option<WanSite>,
}

/// The connection to the cluster. Clones share the client.
#[derive(Clone, Debug)]
pub struct Link {
    client: watch::Receiver<Option<Client>>,
    /// `None` only in tests.
    connector: Option<Arc<Connector>>,
}

#[derive(Clone, Debug)]
struct Connector {
    profile: Profile,
    options: Options,
    far: Option<WanSite>,
}

impl Link {
    /// Connects in the background, and retries until it succeeds.
    pub fn connect(config: LinkConfig) -> Result<Self, TokenKeyError> {
        let token = tokens::load_gateway_token(&config.keys)?;
        let LinkConfig { cluster, node, nodes, keys, far } = config;
        let profile = Profile { cluster, ca: keys.join("ca.crt"), token, nodes, player: None };
        let requests = client::RequestOptions { home: Some(node), ..client::RequestOptions::default() };
        let options = Options { requests, ..Options::default() };
        Ok(Self::spawn(Arc::new(Connector { profile, options, far })))
    }

    fn spawn(connector: Arc<Connector>) -> Self {
        let (found, client) = watch::channel(None);
        let link = Self { client, connector: Some(connector.clone()) };
        tokio::spawn(async move {
            loop {
                match connector.connect().await {
                    Ok(client) => {
                        found.send_replace(Some(client));
                        // The client lives as long as any clone of the link.
                        found.closed().await;
                        return;
                    }
                    Err(error) => {
                        tracing::debug!(%error, "the gateway cannot connect to its cluster yet");
                        tokio::time::sleep(RETRY_INTERVAL).await;
                    }
                }
                if found.is_closed() {
                    return;
                }
            }
        });
        link
    }

    /// A second link with its own client. A client limits its requests in flight, so slow requests must not share one with fast ones.
    #[must_use]
    pub fn with_own_client(&self) -> Self {
        self.connector.clone().map_or_else(|| self.clone(), Self::spawn)
    }

    /// A link without a cluster: no request gets an answer.
    #[cfg(test)]
    pub(crate) fn disconnected() -> Self {
        Self { client: watch::channel(None).1, connector: None }
    }

    /// Waits for the client; `None` if there will never be one.
    pub async fn client(&self) -> Option<Client> {
        let mut link = self.client.clone();
        link.wait_for(Option::is_some).await.ok()?.clone()
    }

    /// The client, if it is connected.
    pub fn try_client(&self) -> Option<Client> {
        self.client.borrow().clone()
    }

    pub async fn client_with(&self, token: SignedToken) -> Result<Client, Problem> {
        let (Some(connector), Some(known)) = (&self.connector, self.try_client()) else {
            return Err(Problem::starting());
        };
        // The nodes of the profile may have left since.
        let profile = Profile { token, nodes: known.known_nodes(), ..connector.profile.clone() };
        let connector = Connector { profile, options: Options::default(), far: connector.far.clone() };
        connector.connect().await.map_err(|error| {
            tracing::warn!(%error, "cannot connect for an operator");
            Problem::starting()
        })
    }
}

impl Connector {
    async fn connect(&self) -> Result<Client, ConnectError> {
        let Self { profile, options, far } = self.clone();
        match far {
            Some(far) => Client::connect_from(far, profile, options).await,
            None => Client::connect(profile, options).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::{Subject, Token, TokenKey};

    #[tokio::test]
    async fn a_clone_shares_the_client_and_a_second_link_does_not() {
        let cluster = ClusterId(7);
        let token = Token { cluster, subject: Subject::Observer, issued: world::Millis(0), expires: None, birth: None };
        let token = TokenKey::create().unwrap().issue(&token);
        // Without a certificate, no client calls anyone.
        let profile = Profile { cluster, ca: PathBuf::new(), token, nodes: Vec::new(), player: None };
        let link = Link::spawn(Arc::new(Connector { profile, options: Options::default(), far: None }));
        assert!(link.client.same_channel(&link.clone().client));
        assert!(!link.client.same_channel(&link.with_own_client().client));
    }
}
