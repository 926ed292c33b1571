//! The gateway's SDK client, which connects to the cluster in the background.

use crate::config::Secrets;
use crate::protocol::problem::Problem;
use auth::SignedToken;
use client::{Client, ConnectError, NodeEntry, Options, PendingClient, Profile};
use paxos::NodeId;
use placement::ClusterId;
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
    /// The gateway's own node, which gets the requests that any replica may answer.
    pub node: Option<NodeId>,
    /// The nodes to dial first.
    pub nodes: Vec<NodeEntry>,
    /// The gateway's credentials.
    pub secrets: watch::Receiver<Secrets>,
    /// The node's position in an emulated network.
    pub far: Option<WanSite>,
    /// The way to the gateway's own node that skips the network.
    pub local_port: Option<transport::LocalPort>,
}

/// The connection to the cluster. Clones share the client.
#[derive(Clone, Debug)]
pub struct Link {
    client: watch::Receiver<Option<Client>>,
    /// Why the last attempt to connect has failed.
    failure: watch::Receiver<Option<String>>,
    config: Arc<LinkConfig>,
}

impl Link {
    /// Connects in the background, and retries until it succeeds.
    pub fn connect(config: LinkConfig) -> Self {
        Self::spawn(Arc::new(config), None)
    }

    fn spawn(config: Arc<LinkConfig>, carrier: Option<PendingClient>) -> Self {
        let (found, client) = watch::channel(None);
        let (failed, failure) = watch::channel(None);
        let link = Self { client, failure, config: config.clone() };
        tokio::spawn(async move {
            // The client lives as long as any clone of the link.
            tokio::select! {
                () = config.maintain(carrier, &found, &failed) => found.closed().await,
                () = found.closed() => {}
            }
        });
        link
    }

    /// A second link with its own client. A client limits its requests in flight, so slow requests must not share one with fast ones.
    /// Its subscriptions use this link's connections, where a stream's window bounds the pushes ahead of an answer.
    #[must_use]
    pub fn with_own_client(&self) -> Self {
        Self::spawn(self.config.clone(), Some(self.pending()))
    }

    /// The client, for users that need not know how it connects.
    pub(crate) fn pending(&self) -> PendingClient {
        PendingClient(self.client.clone())
    }

    /// Waits for the client; `None` if there will never be one.
    pub async fn client(&self) -> Option<Client> {
        self.pending().client().await
    }

    /// The client, if it is connected.
    pub fn try_client(&self) -> Option<Client> {
        self.client.borrow().clone()
    }

    /// Why the last attempt to connect has failed.
    pub fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }

    /// A client of its own for an operator's `token`. The audit log gives `reason` for its changes.
    pub(crate) async fn client_with(&self, token: SignedToken, reason: Option<String>) -> Result<Client, Problem> {
        let known = self.try_client().ok_or_else(Problem::starting)?;
        // The nodes of the configuration may have left since.
        self.config.connect((token, reason), known.known_nodes(), Options::default()).await.map_err(|error| {
            tracing::warn!(%error, "cannot connect for an operator");
            Problem::starting()
        })
    }
}

impl LinkConfig {
    /// Connects, and then passes on the secrets of each rotation.
    async fn maintain(
        &self,
        carrier: Option<PendingClient>,
        found: &watch::Sender<Option<Client>>,
        failed: &watch::Sender<Option<String>>,
    ) {
        let mut secrets = self.secrets.clone();
        let requests = client::RequestOptions { home: self.node, ..client::RequestOptions::default() };
        // A node's gateway waits for its own process; a standalone one must not flood the nodes with handshakes that they refuse.
        let pause = if self.node.is_some() { RETRY_INTERVAL } else { 10 * RETRY_INTERVAL };
        let mut client = loop {
            let (token, options) = (
                secrets.borrow_and_update().token.clone(),
                Options { requests: requests.clone(), ..Options::default() },
            );
            match self.connect((token, None), self.nodes.clone(), options).await {
                Ok(client) => break client.sharing_reads(),
                Err(error) => {
                    tracing::debug!(%error, "the gateway cannot connect to its cluster yet");
                    failed.send_replace(Some(error.to_string()));
                }
            }
            tokio::time::sleep(pause).await;
        };
        if let Some(carrier) = carrier {
            let Some(carrier) = carrier.client().await else { return };
            client = client.subscribing_through(carrier);
        }

        found.send_replace(Some(client.clone()));
        while secrets.changed().await.is_ok() {
            let Secrets { authority, token, .. } = secrets.borrow_and_update().clone();
            if let Err(error) = client.set_credentials(&authority, &token) {
                tracing::error!(%error, "the gateway cannot use the new secrets");
            }
        }
    }

    async fn connect(
        &self,
        (token, reason): (SignedToken, Option<String>),
        nodes: Vec<NodeEntry>,
        options: Options,
    ) -> Result<Client, ConnectError> {
        let Secrets { authority, authority_file: ca, .. } = self.secrets.borrow().clone();
        let profile = Profile { cluster: self.cluster, ca, token: token.clone(), nodes, player: None };
        let client =
            Client::connect_as_gateway(profile, options, self.far.clone(), reason, self.local_port.clone()).await?;
        // During a rotation, other nodes may have another authority than this one.
        client.set_credentials(&authority, &token).map(|()| client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::secrets::PlayerKeys;
    use auth::{Subject, Token, TokenKey};
    use std::path::PathBuf;
    use transport::ClusterCa;

    #[tokio::test]
    async fn a_clone_shares_the_client_and_a_second_link_does_not() {
        let cluster = ClusterId(7);
        let token = TokenKey::create().unwrap().issue(&Token::new(cluster, Subject::Observer, world::Millis(0)));
        let (players, authority) = (PlayerKeys::create().unwrap(), ClusterCa::create(cluster).unwrap().cert().clone());
        // Without a certificate's file, no client calls anyone.
        let secrets = watch::channel(Secrets { players, token, authority, authority_file: PathBuf::new() }).1;
        let link =
            Link::connect(LinkConfig { cluster, node: None, nodes: Vec::new(), secrets, far: None, local_port: None });
        assert!(link.client.same_channel(&link.clone().client));
        assert!(!link.client.same_channel(&link.with_own_client().client));
    }
}
