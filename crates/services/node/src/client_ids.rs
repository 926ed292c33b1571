//! Which client ids a player may have chosen, and their replacement by ids that no other player can name.

use ring::digest;
use shard::UntrustedSource;
use wire::{ClientId, RequestBody, Ticket};

/// Where the client ids on a connection come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// The player chooses them.
    Player,
    /// The gateway derives them from what players choose, except for its `own`. That one serves many players, and stays one client.
    Gateway { own: Option<ClientId> },
    /// An operator or a service draws them at random.
    Trusted,
}

impl IdSource {
    /// `None` if the request's client id stays as it is.
    #[inline]
    pub fn source_to_scope(self, request: &RequestBody) -> Option<UntrustedSource> {
        let RequestBody::Write { envelope, .. } = request else { return None };
        let client = envelope.ticket()?.client;
        match self {
            Self::Player => Some(UntrustedSource::Player),
            Self::Gateway { own } => (own != Some(client)).then_some(UntrustedSource::Gateway),
            Self::Trusted => None,
        }
    }
}

/// The hash is cryptographic, so no player can choose an id that another has.
pub fn scoped_client(ticket: &Ticket) -> ClientId {
    let mut hash = digest::Context::new(&digest::SHA256);
    hash.update(&ticket.client.0.to_be_bytes());
    hash.update(ticket.player.as_bytes());
    ClientId(u128::from_be_bytes(*hash.finish().as_ref().first_chunk().expect("it has 32 bytes")))
}
