//! Requests that a node passes on to a shard's leader, for a client that cannot reach that leader.

use crate::{Answer, ClientId, RequestBody, UntrustedSource};
use serde::{Deserialize, Serialize};

/// A message between the forwarding node, called the *relay*, and the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForwardMessage {
    /// A request that the relay has authorized. Its receiver never forwards it again.
    Request {
        /// The relay's label for the request.
        id: u64,
        /// The request.
        body: RequestBody,
        /// Set if a player may have chosen the client id.
        scope: Option<ScopedClient>,
    },
    /// The answer, under the relay's label.
    Answer(Answer),
}

/// The client id that replaces one which a player may have chosen. Only the leader's state says from when on it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScopedClient {
    /// Who has supplied the original id.
    pub source: UntrustedSource,
    /// An id that no other player can name.
    pub client: ClientId,
}
