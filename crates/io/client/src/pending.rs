//! A client that another task is still connecting.

use crate::Client;
use tokio::sync::watch;

/// Receives a client once it has connected. Clones share the client.
#[derive(Clone, Debug)]
pub struct PendingClient(pub watch::Receiver<Option<Client>>);

impl PendingClient {
    /// Waits for the client; `None` if there will never be one.
    pub async fn client(&self) -> Option<Client> {
        self.0.clone().wait_for(Option::is_some).await.ok()?.clone()
    }

    /// The client, if it has connected.
    pub fn try_client(&self) -> Option<Client> {
        self.0.borrow().clone()
    }
}
