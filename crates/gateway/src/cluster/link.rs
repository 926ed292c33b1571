//! The gateway's own connection to the cluster: an SDK client, which exists once the cluster was found.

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
    /// The cluster's id.
    pub cluster: ClusterId,
    /// This node's id: requests that any replica may answer are sent to this node.
    pub node: NodeId,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeEntry>,
    /// The directory with the node's keys.
    pub keys: PathBuf,
    /// Where the node stands in an emulated network.
    pub far: Option<WanSite>,
}

/// The connection to the cluster. Clones share the client.
#[derive(Clone, Debug)]
pub struct Link {
    client: watch::Receiver<Option<Client>>,
    /// How the client connects; without it there is no cluster.
    connector: Option<Arc<Connector>>,
}

/// How a client connects.
#[derive(Clone, Debug)]
struct Connector {
    profile: Profile,
    options: Options,
    far: Option<WanSite>,
}

impl Link {
    /// Connects in the background, for as long as it takes.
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
                        tracing::debug!(%error, "the gateway has not found its cluster yet");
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

    /// Another connection, with a client of its own. A client has only so many requests under way, and the rest waits: so what may wait
    /// long must not share a client with what may not.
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

    /// The client, if it exists already.
    pub fn try_client(&self) -> Option<Client> {
        self.client.borrow().clone()
    }

    /// Another client, with a token of its own.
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
    async fn another_link_has_a_client_of_its_own_and_a_clone_has_not() {
        let cluster = ClusterId(7);
        let token = Token { cluster, subject: Subject::Observer, issued: world::Millis(0), expires: None };
        let token = TokenKey::create().unwrap().issue(&token);
        // Without a certificate, no client calls anyone.
        let profile = Profile { cluster, ca: PathBuf::new(), token, nodes: Vec::new(), player: None };
        let link = Link::spawn(Arc::new(Connector { profile, options: Options::default(), far: None }));
        assert!(link.client.same_channel(&link.clone().client));
        assert!(!link.client.same_channel(&link.with_own_client().client));
    }
}
